package idgen;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** Numbers of a sequence that Java issues without a native call, for a millisecond at most. */
final class Run {
    private static final ByteBuffer EPOCH = Native.epoch();
    private static final VarHandle LONGS = MethodHandles.byteBufferViewVarHandle(long[].class, ByteOrder.nativeOrder());
    /** An {@code AtomicLong} would be one more object to load for each number. */
    private static final VarHandle TAKEN = takenField();

    final long first;
    private final long count;
    private final long step;
    private final long epoch;
    /** The first number belongs to the thread that has made the run. */
    private volatile long taken = 1;

    Run(long[] parts) {
        first = parts[0];
        count = parts[1];
        step = parts[2];
        epoch = parts[3];
    }

    /** Returns a number, or {@link Native#NONE}. */
    long next() {
        if ((long) LONGS.getAcquire(EPOCH, 0) != epoch) {
            return Native.NONE;
        }
        long index = (long) TAKEN.getAndAdd(this, 1L);
        return index < count ? first + index * step : Native.NONE;
    }

    long issued() {
        return taken;
    }

    /** Ends the run, and returns how many of its numbers are unused. */
    long end() {
        return Math.max(0, count - (long) TAKEN.getAndSet(this, count));
    }

    private static VarHandle takenField() {
        try {
            return MethodHandles.lookup().findVarHandle(Run.class, "taken", long.class);
        } catch (ReflectiveOperationException error) {
            throw new AssertionError(error);
        }
    }
}
