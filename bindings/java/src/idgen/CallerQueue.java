package idgen;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;

/**
 * The callers of a sequence that need its store. They ask it one at a time, in order of arrival. Each request occupies
 * a native thread, so thousands of virtual threads must not start theirs at once.
 */
final class CallerQueue {
    /** The same as the native library's limit for callers that wait behind another one. */
    private static final long TIMEOUT_SECONDS = 10;

    private final String sequence;
    private final ReentrantLock turn = new ReentrantLock(true);
    /** The latest failure of the store. Only the thread that has the turn sets it. */
    private volatile UnavailableException failure;

    CallerQueue(String sequence) {
        this.sequence = sequence;
    }

    /** Returns the result of {@code fromMemory}. If that is null, waits for this thread's turn to ask the store. */
    <T> T take(Supplier<T> fromMemory, Supplier<T> fromStore) {
        T numbers = fromMemory.get();
        if (numbers != null) {
            return numbers;
        }

        UnavailableException failureOnArrival = failure;
        awaitTurn();
        try {
            // The request of an earlier caller may have refilled the buffer.
            numbers = fromMemory.get();
            if (numbers != null) {
                return numbers;
            }

            // If that request has failed, share its error. Otherwise each caller would add a timeout to the next one's.
            if (failure != failureOnArrival) {
                throw new UnavailableException(failure.getMessage());
            }
            return ask(fromStore);
        } finally {
            turn.unlock();
        }
    }

    private <T> T ask(Supplier<T> fromStore) {
        try {
            return fromStore.get();
        } catch (UnavailableException unavailable) {
            // An interrupt concerns only this caller.
            if (!Thread.currentThread().isInterrupted()) {
                failure = unavailable;
            }
            throw unavailable;
        }
    }

    private void awaitTurn() {
        // An interrupted thread may still take a free turn.
        if (!turn.hasQueuedThreads() && turn.tryLock()) {
            return;
        }

        try {
            if (!turn.tryLock(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
                throw new UnavailableException(
                    "the store sent no range for '" + sequence + "' within " + TIMEOUT_SECONDS + "s");
            }
        } catch (InterruptedException interrupt) {
            Thread.currentThread().interrupt();
            throw Pending.interrupted();
        }
    }
}
