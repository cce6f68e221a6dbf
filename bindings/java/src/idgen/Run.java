package idgen;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.concurrent.atomic.AtomicLong;

/** Numbers of a sequence that Java issues without a native call, for a millisecond at most. */
final class Run {
    static final long NONE = -1;

    private static final ByteBuffer EPOCH = Native.epoch();
    private static final VarHandle LONGS = MethodHandles.byteBufferViewVarHandle(long[].class, ByteOrder.nativeOrder());

    final long first;
    private final long count;
    private final long step;
    private final long epoch;
    /** The first number belongs to the thread that has made the run. */
    private final AtomicLong taken = new AtomicLong(1);

    Run(long[] parts) {
        first = parts[0];
        count = parts[1];
        step = parts[2];
        epoch = parts[3];
    }

    /** Returns a number, or {@link #NONE}. */
    long next() {
        long index = (long) LONGS.getAcquire(EPOCH, 0) == epoch ? taken.getAndIncrement() : count;
        return index < count ? first + index * step : NONE;
    }

    long issued() {
        return taken.get();
    }

    /** Ends the run, and returns how many of its numbers are unused. */
    long end() {
        return Math.max(0, count - taken.getAndSet(count));
    }
}
