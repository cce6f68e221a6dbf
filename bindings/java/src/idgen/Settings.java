package idgen;

import java.io.Serializable;

/**
 * What an {@link Ids} is opened with, and its serialised form. Streams wait in queues and files, so a
 * component must keep its name and its meaning.
 *
 * @param scheme a name or a path
 * @param store null for that of the environment, and in a copy
 * @param node negative for any free one
 * @param maxWaitNanos negative for the default
 * @param spread see {@link Ids.Builder#spread}
 * @param measured see {@link Ids.Builder#measured}
 * @param declinesReserve the opposite of {@link Ids.Builder#reserve}
 * @param blockBits see {@link Ids.Builder#blockBits}
 * @param sendsPassword whether the origin of copies has the store's password
 * @param origin in a copy, the native library's description of the fleet; otherwise null
 */
record Settings(
    String scheme,
    String store,
    long node,
    long maxWaitNanos,
    boolean spread,
    boolean measured,
    boolean declinesReserve,
    int blockBits,
    boolean sendsPassword,
    String origin) implements Serializable {

    static boolean isMeasuredByDefault() {
        String value = System.getenv("IDGEN_METRICS");
        return "1".equals(value) || Boolean.parseBoolean(value);
    }

    /** Returns the address of a new native handle. */
    long open() {
        try {
            return open(blockBits);
        } catch (IdgenException | IllegalArgumentException failure) {
            if (blockBits == 0) {
                throw failure;
            }
            // A crowded or a small range may still have one node id. Any other failure comes again.
            long address = open(0);
            System.getLogger("idgen").log(System.Logger.Level.WARNING,
                "using one node id instead of a block: " + failure.getMessage());
            return address;
        }
    }

    Settings forCopy(String origin) {
        return new Settings(
            scheme, null, node, maxWaitNanos, spread, measured, declinesReserve, blockBits, sendsPassword, origin);
    }

    /** Leaves out the store, whose address may have a password. */
    @Override
    public String toString() {
        return "Settings[" + scheme + "]";
    }

    private long open(int bits) {
        long call = Native.openIds(scheme, store, node, maxWaitNanos, spread, measured, declinesReserve, bits, origin);
        return Pending.address(call);
    }

    private Object readResolve() {
        return Shared.ids(this);
    }
}
