package idgen;

/**
 * Thrown if no id is available at the moment: the store is unreachable, no node id is free, or the clock is behind.
 * A retry may help. An interrupt also ends a wait with this exception, and the thread's interrupt flag stays set.
 */
public final class UnavailableException extends IdgenException {
    private static final long serialVersionUID = 1;

    UnavailableException(String message) {
        super(message);
    }

    @Override
    public boolean needsOperator() {
        return false;
    }
}
