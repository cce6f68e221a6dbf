package idgen;

import java.lang.foreign.MemorySegment;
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

    static {
        // The JIT inlines the read of the epoch only if the classes of memory segments are loaded.
        MemorySegment.ofBuffer(EPOCH);
    }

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

    /**
     * Returns a number, or {@link Native#NONE}. The JIT profiles a handle before it has a run, and then inlines only
     * methods of up to 35 bytes, so this one is in three parts.
     */
    long next() {
        return isCurrent() ? numberAt((long) TAKEN.getAndAdd(this, 1L)) : Native.NONE;
    }

    private boolean isCurrent() {
        return (long) LONGS.getAcquire(EPOCH, 0) == epoch;
    }

    private long numberAt(long index) {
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
