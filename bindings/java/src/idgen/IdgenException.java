package idgen;

/**
 * Thrown if idgen cannot issue an id. Unless this is an {@link UnavailableException}, retrying does not help: an
 * operator must act, for example because a sequence is stopped. The message says how.
 */
public class IdgenException extends RuntimeException {
    private static final long serialVersionUID = 1;

    IdgenException(String message) {
        super(message);
    }

    /** Returns true if retrying will not help until an operator has acted. */
    public boolean needsOperator() {
        return true;
    }
}
