package idgen;

import java.nio.ByteBuffer;

/**
 * The methods of the native library, and those that it calls. Its source describes each. No method waits: those that
 * would return the address of a started call, for {@link Pending}.
 */
final class Native {
    /** What a method whose name begins with {@code try} returns if it has no {@code long}. The others return null. */
    static final long NONE = -1;

    static {
        Library.load();
        connectLog();
        try {
            // The handles stay open, because other hooks may need ids. The library closes them last.
            // A hook would keep any other class loader from being unloaded.
            if (Native.class.getClassLoader() == ClassLoader.getSystemClassLoader()) {
                var hook = new ExitHook();
                hook.setContextClassLoader(null);
                Runtime.getRuntime().addShutdownHook(hook);
            }
        } catch (IllegalStateException shuttingDown) {
            disconnectLog();
        }
    }

    private Native() {
    }

    static native long openIds(String scheme, String store, long node, long maxWaitNanos, boolean spread,
        boolean isMeasured, boolean declinesReserve, int blockBits, String origin);

    static native long origin(long handle, boolean withPassword);

    static native boolean isLocal(long ids);

    static native long share(long ids);

    static native long copySequence(String name, String origin);

    static native long idsForTest(String scheme, long seed);

    static native long tryLong(long ids);

    static native long[] tryHalves(long ids);

    static native String tryText(long ids);

    static native long generate(long ids);

    static native int tryFill(long ids, long[] out, int start, int end);

    static native long generateChunk(long ids, int missing);

    static native long tryLongFor(long ids, long shard);

    static native long[] tryHalvesFor(long ids, long shard);

    static native long generateFor(long ids, long shard);

    static native long withField(long ids, String name, long value);

    static native long observe(long ids, long high, long low);

    static native String metrics(long handle);

    static native String allMetrics();

    static native String prometheusMetrics();

    static native String metricsLabel(long ids);

    static native String[] health(long ids);

    static native boolean canGenerate(long ids);

    static native long clockGapMillis(long ids);

    static native long findScheme(String scheme);

    static native String[] schemeNames();

    static native String name(long scheme);

    static native int bits(long scheme);

    static native String parse(long scheme, String text, int form, long[] id);

    static native String format(long scheme, long high, long low, int form);

    static native long[] parsePrefixed(long scheme, String text, String prefix);

    static native String formatPrefixed(long scheme, String prefix, long high, long low);

    static native void check(long scheme, long high, long low);

    static native long[] timeOf(long scheme, long high, long low);

    static native long[] timeOfUuid(long high, long low);

    static native long[] at(long scheme, long seconds, int nanos);

    static native String[] inspect(long scheme, long high, long low, long[] numbers);

    static native long[] between(long scheme, long fromSeconds, int fromNanos, long toSeconds, int toNanos);

    static native long shardOfKey(long scheme, byte[] key);

    static native long[] uuidOfName(int version, String namespace, byte[] name);

    static native long publicIds(String prefix, String scheme, String keys);

    static native String encode(long ids, long high, long low);

    static native long[] decode(long ids, String text);

    static native long openSequence(String name, String store, long createAt);

    static native long tryNumber(long sequence);

    static native long[] tryNumbers(long sequence, int count);

    static native String[] tryTexts(long sequence, int count);

    static native long takeNumbers(long sequence, int count);

    static native long takeTexts(long sequence, int count);

    static native long[] exchange(long sequence, long unused, long count);

    static native ByteBuffer epoch();

    static native void checkBatch(int count);

    static native long[] directFunctions();

    static native long close(long handle);

    static native Object poll(long call, Thread thread);

    static native void release(long call);

    static native void freeWith(Object owner, long handle);

    static native void afterRestore();

    private static native void connectLog();

    private static native void disconnectLog();

    private static void fail(String kind, String message) {
        throw switch (kind) {
            case "invalid" -> new IllegalArgumentException(message);
            case "closed" -> new IllegalStateException(message);
            case "unavailable" -> new UnavailableException(message);
            default -> new IdgenException(message);
        };
    }

    private static void log(String level, String message) {
        Log.LOGGER.log(System.Logger.Level.valueOf(level), message);
    }

    /** A lambda would take longer to link than this class takes to load. */
    private static final class ExitHook extends Thread {
        ExitHook() {
            super("idgen-exit");
        }

        @Override
        public void run() {
            disconnectLog();
        }
    }

    /** Finds the logger at the first event, so a program that only generates UUIDs does not pay for that. */
    private static final class Log {
        static final System.Logger LOGGER = System.getLogger("idgen");
    }
}
