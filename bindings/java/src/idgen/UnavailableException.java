package idgen;

/**
 * There is no id at the moment: the store is away, no node id is free, or the clock is behind. A
 * retry may help. An interrupt ends a wait with this exception too, and stays set on the thread.
 */
public final class UnavailableException extends IdgenException {
    private static final long serialVersionUID = 1;

    UnavailableException(String message) {
        super(message);
    }
}
