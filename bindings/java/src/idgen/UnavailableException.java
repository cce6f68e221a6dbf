package idgen;

/**
 * Thrown if no id is available at the moment: the store is unreachable, no node id is free, or the clock is behind.
 * A retry may help. An interrupt also ends a wait with this exception, and the thread's interrupt flag stays set.
 *
 * <p>It is also thrown if the store refuses this process, for example after losing its records. In that case,
 * {@link #needsOperator} returns true.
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
