package idgen;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Waits for a call that a method of {@link Native} has started, and frees it. The thread parks in Java, so a virtual
 * thread leaves its carrier to others.
 */
final class Pending {
    /** Takes the place of a call that had no need to wait. */
    private static final long DONE = 0;
    /** An interrupt does not end a call within this time, so an interrupted thread can still wait for the next tick. */
    private static final long GRACE_NANOS = TimeUnit.MILLISECONDS.toNanos(20);
    /** The library unparks the thread. This limit matters only if it cannot start a thread for that. */
    private static final long RECHECK_NANOS = TimeUnit.SECONDS.toNanos(1);

    private Pending() {
    }

    static long[] longs(long call) {
        return (long[]) await(call);
    }

    static String[] strings(long call) {
        return (String[]) await(call);
    }

    /** Returns the address of the handle that the call opens. */
    static long address(long call) {
        return longs(call)[0];
    }

    /** Returns the call's result, or throws {@link UnavailableException} if the thread is interrupted. */
    static Object await(long call) {
        return call == DONE ? null : poll(call, GRACE_NANOS);
    }

    /** Waits for the end of the call, even if the thread is interrupted. */
    static void finish(long call) {
        if (call != DONE) {
            poll(call, Long.MAX_VALUE);
        }
    }

    static UnavailableException interrupted() {
        return new UnavailableException("the thread was interrupted while it waited");
    }

    private static Object poll(long call, long graceNanos) {
        long began = System.nanoTime();
        boolean wasInterrupted = false;
        try {
            while (true) {
                Object result = Native.poll(call, Thread.currentThread());
                if (result != null) {
                    return result;
                }

                // A thread cannot park while its flag is set, so clear the flag until the end.
                wasInterrupted |= Thread.interrupted();
                long left = wasInterrupted ? graceNanos - (System.nanoTime() - began) : RECHECK_NANOS;
                if (left <= 0) {
                    throw interrupted();
                }
                LockSupport.parkNanos(Math.min(left, RECHECK_NANOS));
            }
        } finally {
            Native.release(call);
            if (wasInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
