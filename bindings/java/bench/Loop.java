package bench;

import java.util.function.IntFunction;
import java.util.function.IntToLongFunction;
import java.util.function.IntUnaryOperator;

/**
 * Repeats one call. {@link Table} loads this class again for each call, so that each loop has one call target, as in
 * a program.
 */
final class Loop implements IntUnaryOperator {
    /** The calls take turns with this many inputs, so that neither the compiler nor the CPU can learn one result. */
    static final int SAMPLES = 256;

    private final IntFunction<Object> ofObject;
    private final IntToLongFunction ofLong;

    /** One argument is null. A call that returns a number has its own type, so that the number is not boxed. */
    Loop(IntFunction<Object> ofObject, IntToLongFunction ofLong) {
        this.ofObject = ofObject;
        this.ofLong = ofLong;
    }

    /** Makes {@code count} calls, and returns a number that depends on their results. */
    @Override
    public int applyAsInt(int count) {
        return ofObject != null ? keepObjects(count) : addLongs(count);
    }

    private int keepObjects(int count) {
        Object[] kept = new Object[SAMPLES];
        for (int call = 0; call < count; call++) {
            kept[call % SAMPLES] = ofObject.apply(call % SAMPLES);
        }
        return System.identityHashCode(kept);
    }

    private int addLongs(int count) {
        long sum = 0;
        for (int call = 0; call < count; call++) {
            sum += ofLong.applyAsLong(call % SAMPLES);
        }
        return Long.hashCode(sum);
    }
}
