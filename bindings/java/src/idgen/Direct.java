package idgen;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BOOLEAN;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.lang.ref.Reference;
import java.nio.charset.StandardCharsets;
import java.time.Instant;

/**
 * The calls for one id that need neither a wait nor an exception. They use the foreign function API, which is faster
 * than JNI. After 0, false or null, call the method of {@link Native} that does the same.
 */
final class Direct {
    private static final int TEXT_BYTES = 40;
    private static final int LONG_TEXT_BYTES = 97;
    /** The garbage collector must wait while a name is hashed. */
    private static final int LONGEST_NAME = 4_096;
    /** Linking takes about 0.4 s of CPU time, so it begins only after this many calls, and no caller waits for it. */
    private static final int CALLS_TO_LINK = 10_000;

    private static volatile boolean isLinked;
    /** Threads may lose each other's increments, but no value is skipped. */
    private static int calls;

    private Direct() {
    }

    /** Links the functions, unless that has been done. */
    static void link() {
        isLinked = Linked.NEXT_LONG != null;
    }

    static long nextLong(Handle ids) {
        if (!isReady()) {
            return 0;
        }

        try {
            return (long) Linked.NEXT_LONG.invokeExact(ids.address);
        } catch (Throwable thrown) {
            throw asError(thrown);
        } finally {
            Reference.reachabilityFence(ids);
        }
    }

    static long[] nextHalves(Handle ids) {
        if (!isReady()) {
            return null;
        }

        long[] id = new long[2];
        try {
            return (boolean) Linked.NEXT_HALVES.invokeExact(ids.address, MemorySegment.ofArray(id)) ? id : null;
        } catch (Throwable thrown) {
            throw asError(thrown);
        } finally {
            Reference.reachabilityFence(ids);
        }
    }

    static String nextText(Handle ids) {
        if (!isReady()) {
            return null;
        }

        byte[] text = new byte[TEXT_BYTES];
        try {
            return string(text, (int) Linked.NEXT_TEXT.invokeExact(ids.address, MemorySegment.ofArray(text)));
        } catch (Throwable thrown) {
            throw asError(thrown);
        } finally {
            Reference.reachabilityFence(ids);
        }
    }

    static long[] parse(Handle scheme, String text, int form) {
        if (!isReady()) {
            return null;
        }

        byte[] bytes = bytes(text);
        long[] id = new long[2];
        try {
            boolean isParsed = (boolean) Linked.PARSE.invokeExact(
                scheme.address, MemorySegment.ofArray(bytes), bytes.length, form, MemorySegment.ofArray(id));
            return isParsed ? id : null;
        } catch (Throwable thrown) {
            throw asError(thrown);
        } finally {
            Reference.reachabilityFence(scheme);
        }
    }

    static String format(Handle scheme, long high, long low, int form) {
        if (!isReady()) {
            return null;
        }

        byte[] text = new byte[TEXT_BYTES];
        try {
            int length = (int) Linked.FORMAT.invokeExact(scheme.address, high, low, form, MemorySegment.ofArray(text));
            return string(text, length);
        } catch (Throwable thrown) {
            throw asError(thrown);
        } finally {
            Reference.reachabilityFence(scheme);
        }
    }

    /** If the prefix is null, any prefix is accepted. */
    static long[] parsePrefixed(Handle scheme, String text, String prefix) {
        if (!isReady()) {
            return null;
        }

        byte[] bytes = bytes(text);
        byte[] prefixBytes = prefix == null ? new byte[0] : bytes(prefix);
        int prefixLength = prefix == null ? -1 : prefixBytes.length;
        long[] id = new long[2];
        try {
            boolean isParsed = (boolean) Linked.PARSE_PREFIXED.invokeExact(scheme.address, MemorySegment.ofArray(bytes),
                bytes.length, MemorySegment.ofArray(prefixBytes), prefixLength, MemorySegment.ofArray(id));
            return isParsed ? id : null;
        } catch (Throwable thrown) {
            throw asError(thrown);
        } finally {
            Reference.reachabilityFence(scheme);
        }
    }

    static String formatPrefixed(Handle scheme, String prefix, long high, long low) {
        if (!isReady()) {
            return null;
        }

        byte[] bytes = bytes(prefix);
        byte[] text = new byte[LONG_TEXT_BYTES];
        try {
            int length = (int) Linked.FORMAT_PREFIXED.invokeExact(
                scheme.address, MemorySegment.ofArray(bytes), bytes.length, high, low, MemorySegment.ofArray(text));
            return string(text, length);
        } catch (Throwable thrown) {
            throw asError(thrown);
        } finally {
            Reference.reachabilityFence(scheme);
        }
    }

    static boolean isValid(Handle scheme, long high, long low) {
        if (!isReady()) {
            return false;
        }

        try {
            return (boolean) Linked.IS_VALID.invokeExact(scheme.address, high, low);
        } catch (Throwable thrown) {
            throw asError(thrown);
        } finally {
            Reference.reachabilityFence(scheme);
        }
    }

    /** Returns nanoseconds since 1970. */
    static long timeOf(Handle scheme, long high, long low) {
        if (!isReady()) {
            return 0;
        }

        try {
            return (long) Linked.TIME_OF.invokeExact(scheme.address, high, low);
        } catch (Throwable thrown) {
            throw asError(thrown);
        } finally {
            Reference.reachabilityFence(scheme);
        }
    }

    /** Returns nanoseconds since 1970. */
    static long timeOfUuid(long high, long low) {
        if (!isReady()) {
            return 0;
        }

        try {
            return (long) Linked.TIME_OF_UUID.invokeExact(high, low);
        } catch (Throwable thrown) {
            throw asError(thrown);
        }
    }

    static long[] at(Handle scheme, long seconds, int nanos) {
        if (!isReady()) {
            return null;
        }

        long[] id = new long[2];
        try {
            boolean isMade = (boolean) Linked.AT.invokeExact(scheme.address, seconds, nanos, MemorySegment.ofArray(id));
            return isMade ? id : null;
        } catch (Throwable thrown) {
            throw asError(thrown);
        } finally {
            Reference.reachabilityFence(scheme);
        }
    }

    static boolean inspect(Handle scheme, long high, long low, long[] numbers) {
        if (!isReady()) {
            return false;
        }

        try {
            return (boolean) Linked.INSPECT.invokeExact(scheme.address, high, low, MemorySegment.ofArray(numbers));
        } catch (Throwable thrown) {
            throw asError(thrown);
        } finally {
            Reference.reachabilityFence(scheme);
        }
    }

    /** Returns the halves of the first and the last id. */
    static long[] between(Handle scheme, Instant from, Instant to) {
        if (!isReady()) {
            return null;
        }

        long[] ends = new long[4];
        try {
            boolean isFound = (boolean) Linked.BETWEEN.invokeExact(scheme.address,
                from.getEpochSecond(), from.getNano(), to.getEpochSecond(), to.getNano(), MemorySegment.ofArray(ends));
            return isFound ? ends : null;
        } catch (Throwable thrown) {
            throw asError(thrown);
        } finally {
            Reference.reachabilityFence(scheme);
        }
    }

    static long[] uuidOfName(int version, String namespace, byte[] name) {
        if (name.length > LONGEST_NAME || !isReady()) {
            return null;
        }

        byte[] space = bytes(namespace);
        long[] id = new long[2];
        try {
            boolean isMade = (boolean) Linked.UUID_OF_NAME.invokeExact(version, MemorySegment.ofArray(space),
                space.length, MemorySegment.ofArray(name), name.length, MemorySegment.ofArray(id));
            return isMade ? id : null;
        } catch (Throwable thrown) {
            throw asError(thrown);
        }
    }

    static String encode(Handle ids, long high, long low) {
        if (!isReady()) {
            return null;
        }

        byte[] text = new byte[LONG_TEXT_BYTES];
        try {
            return string(text, (int) Linked.ENCODE.invokeExact(ids.address, high, low, MemorySegment.ofArray(text)));
        } catch (Throwable thrown) {
            throw asError(thrown);
        } finally {
            Reference.reachabilityFence(ids);
        }
    }

    static long[] decode(Handle ids, String text) {
        if (!isReady()) {
            return null;
        }

        byte[] bytes = bytes(text);
        long[] id = new long[2];
        try {
            boolean isDecoded = (boolean) Linked.DECODE.invokeExact(
                ids.address, MemorySegment.ofArray(bytes), bytes.length, MemorySegment.ofArray(id));
            return isDecoded ? id : null;
        } catch (Throwable thrown) {
            throw asError(thrown);
        } finally {
            Reference.reachabilityFence(ids);
        }
    }

    private static boolean isReady() {
        if (isLinked) {
            return true;
        }
        if (++calls == CALLS_TO_LINK) {
            Thread.ofPlatform().name("idgen-link").daemon().start(Direct::link);
        }
        return false;
    }

    /** A character outside Latin-1 becomes a question mark, which no id or prefix has. */
    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.ISO_8859_1);
    }

    @SuppressWarnings("deprecation") // This constructor is right for ASCII, and small enough to be inlined.
    private static String string(byte[] ascii, int length) {
        return length == 0 ? null : new String(ascii, 0, 0, length);
    }

    /** The functions throw nothing, but the JVM may run out of memory or stack. */
    private static Error asError(Throwable thrown) {
        return thrown instanceof Error ? (Error) thrown : new AssertionError(thrown);
    }

    /** The JVM links these at their first use. As constants, they are compiled into their callers. */
    private static final class Linked {
        /** The library tells the addresses, because this class loader's copy of it may not be the one in use. */
        private static final long[] ADDRESSES = Native.directFunctions();

        static final MethodHandle NEXT_LONG = function(0, JAVA_LONG, JAVA_LONG);
        static final MethodHandle NEXT_HALVES = function(1, JAVA_BOOLEAN, JAVA_LONG, ADDRESS);
        static final MethodHandle NEXT_TEXT = function(2, JAVA_INT, JAVA_LONG, ADDRESS);
        static final MethodHandle PARSE = function(3, JAVA_BOOLEAN, JAVA_LONG, ADDRESS, JAVA_INT, JAVA_INT, ADDRESS);
        static final MethodHandle FORMAT = function(4, JAVA_INT, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_INT, ADDRESS);
        static final MethodHandle PARSE_PREFIXED =
            function(5, JAVA_BOOLEAN, JAVA_LONG, ADDRESS, JAVA_INT, ADDRESS, JAVA_INT, ADDRESS);
        static final MethodHandle FORMAT_PREFIXED =
            function(6, JAVA_INT, JAVA_LONG, ADDRESS, JAVA_INT, JAVA_LONG, JAVA_LONG, ADDRESS);
        static final MethodHandle IS_VALID = function(7, JAVA_BOOLEAN, JAVA_LONG, JAVA_LONG, JAVA_LONG);
        static final MethodHandle TIME_OF = function(8, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG);
        static final MethodHandle TIME_OF_UUID = function(9, JAVA_LONG, JAVA_LONG, JAVA_LONG);
        static final MethodHandle AT = function(10, JAVA_BOOLEAN, JAVA_LONG, JAVA_LONG, JAVA_INT, ADDRESS);
        static final MethodHandle INSPECT = function(11, JAVA_BOOLEAN, JAVA_LONG, JAVA_LONG, JAVA_LONG, ADDRESS);
        static final MethodHandle BETWEEN =
            function(12, JAVA_BOOLEAN, JAVA_LONG, JAVA_LONG, JAVA_INT, JAVA_LONG, JAVA_INT, ADDRESS);
        static final MethodHandle UUID_OF_NAME =
            function(13, JAVA_BOOLEAN, JAVA_INT, ADDRESS, JAVA_INT, ADDRESS, JAVA_INT, ADDRESS);
        static final MethodHandle ENCODE = function(14, JAVA_INT, JAVA_LONG, JAVA_LONG, JAVA_LONG, ADDRESS);
        static final MethodHandle DECODE = function(15, JAVA_BOOLEAN, JAVA_LONG, ADDRESS, JAVA_INT, ADDRESS);

        @SuppressWarnings("restricted")
        private static MethodHandle function(int index, MemoryLayout result, MemoryLayout... parameters) {
            var address = MemorySegment.ofAddress(ADDRESSES[index]);
            var descriptor = FunctionDescriptor.of(result, parameters);
            return Linker.nativeLinker().downcallHandle(address, descriptor, Linker.Option.critical(true));
        }
    }
}
