package idgen;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;

/**
 * Slots of memory, through which Java and the native library pass what does not fit into a long. A thread
 * locks one for a call, so their number does not grow with the threads.
 */
final class Scratch {
    static final int NONE = -1;
    /** How many bytes of a slot the library reads or writes. */
    static final int CAPACITY = 64;

    private static final int SLOTS = 256;
    /** The bytes after the lock keep two slots out of one cache line. */
    private static final int BYTES = 192;
    private static final int LOCK = CAPACITY;
    private static final int TEXT_BYTES = 40;
    private static final ByteBuffer BUFFER = ByteBuffer.allocateDirect(SLOTS * BYTES).order(ByteOrder.nativeOrder());
    private static final long ADDRESS = Native.scratchAddress(BUFFER);
    private static final VarHandle INTS = MethodHandles.byteBufferViewVarHandle(int[].class, ByteOrder.nativeOrder());
    /** The same slots, because a string can be made only from an array. */
    private static final byte[] ON_HEAP = new byte[SLOTS * BYTES];
    private static final VarHandle LONGS = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.nativeOrder());

    private Scratch() {
    }

    /** Returns a slot, or {@link #NONE} if another thread has it. */
    static int lock() {
        int slot = ((int) Thread.currentThread().threadId() & (SLOTS - 1)) * BYTES;
        return INTS.compareAndSet(BUFFER, slot + LOCK, 0, 1) ? slot : NONE;
    }

    static void unlock(int slot) {
        INTS.setRelease(BUFFER, slot + LOCK, 0);
    }

    static long address(int slot) {
        return ADDRESS + slot;
    }

    static long firstLong(int slot) {
        return BUFFER.getLong(slot);
    }

    static long secondLong(int slot) {
        return BUFFER.getLong(slot + Long.BYTES);
    }

    /**
     * Writes a text of at most {@link #CAPACITY} characters, and returns the number of bytes. A character that is not
     * ASCII becomes a byte that no id contains.
     */
    static int putText(int slot, String text) {
        byte[] bytes = text.getBytes(StandardCharsets.US_ASCII);
        BUFFER.put(slot, bytes);
        return bytes.length;
    }

    @SuppressWarnings("deprecation") // This constructor is right for ASCII, and small enough to be inlined.
    static String text(int slot, int length) {
        // A text has at most 39 bytes. A loop of a fixed length is unrolled, and checks its bounds once.
        for (int at = 0; at < TEXT_BYTES; at += Long.BYTES) {
            LONGS.set(ON_HEAP, slot + at, BUFFER.getLong(slot + at));
        }
        return new String(ON_HEAP, 0, slot, length);
    }
}
