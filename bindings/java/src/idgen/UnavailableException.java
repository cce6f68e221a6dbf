package idgen;

/**
 * There is no id at the moment: the store is away, no node id is free, or the clock is behind. A
 * retry may help. An interrupt ends a wait with this exception too, and stays set on the thread.
 *
 * <p>A store that refuses, for example because it has lost its records, can cause this exception too. Then
 * {@link #needsOperator} is true.
 */
public final class UnavailableException extends IdgenException {
    private static final long serialVersionUID = 1;

    /** Whether the store has refused. */
    private final boolean needsOperator;

    UnavailableException(String message, boolean needsOperator) {
        super(message);
        this.needsOperator = needsOperator;
    }

    @Override
    public boolean needsOperator() {
        return needsOperator;
    }
}
