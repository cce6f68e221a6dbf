package idgen;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;

/** Memory of one thread, in which the native library returns what does not fit into a long. */
final class Scratch {
    private static final int BYTES = 64;
    private static final ThreadLocal<Scratch> OF_THREAD = ThreadLocal.withInitial(Scratch::new);

    private final ByteBuffer buffer = ByteBuffer.allocateDirect(BYTES).order(ByteOrder.nativeOrder());
    private final long address = Native.scratchAddress(buffer);
    private final byte[] copy = new byte[BYTES];

    private Scratch() {
    }

    static Scratch ofThread() {
        return OF_THREAD.get();
    }

    long address() {
        return address;
    }

    long firstLong() {
        return buffer.getLong(0);
    }

    String text(int length) {
        buffer.get(0, copy, 0, length);
        return new String(copy, 0, length, StandardCharsets.ISO_8859_1);
    }
}
