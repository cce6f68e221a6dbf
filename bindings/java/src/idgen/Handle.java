package idgen;

import java.lang.ref.Reference;
import java.util.function.LongFunction;

/**
 * Owns native memory, and frees it when this object has become unreachable. A method that passes
 * {@link #address} on must call {@link Reference#reachabilityFence} afterwards.
 */
final class Handle {
    final long address;

    Handle(long address) {
        this.address = address;
        Native.freeWith(this, address);
    }

    <T> T call(LongFunction<T> method) {
        try {
            return method.apply(address);
        } finally {
            Reference.reachabilityFence(this);
        }
    }

    /** Returns the description of the store for a copy of this handle, or null if it needs no store. */
    String origin(boolean withPassword) {
        return call(handle -> Pending.strings(Native.origin(handle, withPassword)))[0];
    }

    synchronized void close() {
        Pending.finish(call(Native::close));
    }
}
