package idgen;

import java.io.NotSerializableException;
import java.io.Serializable;
import java.lang.ref.Reference;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * A thread-safe id generator for one scheme. Open one handle at startup, and share it among all threads.
 *
 * <pre>{@code
 * try (Ids ids = Ids.open("snowflake")) {
 *     long id = ids.nextLong();
 * }
 * }</pre>
 *
 * <p>If no id is available, a call waits for up to {@link Builder#maxWait}, and then throws
 * {@link UnavailableException}. A closed handle throws {@link IllegalStateException}.
 *
 * <p>A handle can be serialised. Deserialising it connects to the same store, or throws if that is not possible.
 * All copies in one JVM are the same handle, which stays open like a {@link #shared} one.
 */
public final class Ids implements AutoCloseable, LongSupplier, Serializable {
    private static final long serialVersionUID = 1;

    private final transient Handle handle;
    private final transient Scheme scheme;
    /** Null in a handle for tests. */
    private final transient Settings settings;
    private final transient boolean isShared;
    /** Null unless {@link #withField} has made this handle. */
    final transient Derived derived;

    Ids(long address, Settings settings, boolean isShared) {
        this(address, settings, isShared, null);
    }

    private Ids(long address, Settings settings, boolean isShared, Derived derived) {
        handle = new Handle(address);
        scheme = new Scheme(handle);
        this.settings = settings;
        this.isShared = isShared;
        this.derived = derived;
    }

    /**
     * Opens a handle, and returns when the first id can be generated. The scheme is a name such as
     * {@code snowflake}, or the path of a configuration file. The node id is leased from the store in
     * {@code IDGEN_STORE}: a server that all replicas share, or {@code this-machine} for the local state folder.
     */
    public static Ids open(String scheme) {
        return builder(scheme).open();
    }

    /**
     * Returns the JVM-wide handle for the scheme, which the first call {@link #open opens}. It stays open until the
     * JVM exits, so {@link #close} does nothing.
     */
    public static Ids shared(String scheme) {
        return builder(scheme).shared();
    }

    /** Returns a builder for opening a handle with custom settings. */
    public static Builder builder(String scheme) {
        return new Builder(scheme);
    }

    /** Returns a deterministic handle for tests, which generates the same ids in every run. */
    public static Ids forTest(String scheme, long seed) {
        return new Ids(Native.idsForTest(Objects.requireNonNull(scheme, "scheme"), seed), null, false);
    }

    /**
     * Returns the next id of a 64-bit scheme. If the layout uses all 64 bits, the id is unsigned, so Java may show
     * it as negative.
     */
    public long nextLong() {
        scheme.require(Long.SIZE);
        long id = Direct.nextLong(handle);
        if (id != 0) {
            return id;
        }

        id = Native.tryLong(handle.address);
        Reference.reachabilityFence(handle);
        return id != Native.NONE ? id : awaitId()[1];
    }

    /** The same as {@link #nextLong}. */
    @Override
    public long getAsLong() {
        return nextLong();
    }

    /** Returns the next id of a 128-bit scheme. */
    public UUID nextUuid() {
        scheme.require(2 * Long.SIZE);
        long[] direct = Direct.nextHalves(handle);
        long[] id = direct != null ? direct : nextHalves();
        return new UUID(id[0], id[1]);
    }

    /** Returns the next id as a string, in the scheme's default encoding. */
    public String nextString() {
        String id = Direct.nextText(handle);
        return id != null ? id : nextText();
    }

    /** Fills the array with ids of a 64-bit scheme. This is the fastest way to get many ids. */
    public void fill(long[] ids) {
        scheme.require(Long.SIZE);
        Objects.requireNonNull(ids, "ids");

        try {
            int filled = Native.tryFill(handle.address, ids, 0, ids.length);
            while (filled < ids.length) {
                long[] chunk = Pending.longs(Native.generateChunk(handle.address, ids.length - filled));
                System.arraycopy(chunk, 0, ids, filled, chunk.length);
                filled += chunk.length;

                if (filled < ids.length) {
                    filled = Native.tryFill(handle.address, ids, filled, ids.length);
                }
            }
        } finally {
            Reference.reachabilityFence(handle);
        }
    }

    /** Returns {@code count} ids of a 64-bit scheme, up to 10,000,000. */
    public long[] nextLongs(int count) {
        Native.checkBatch(count);
        long[] ids = new long[count];
        fill(ids);
        return ids;
    }

    /** Returns {@code count} ids of a 128-bit scheme, up to 10,000,000. */
    public List<UUID> nextUuids(int count) {
        return batch(count, this::nextUuid);
    }

    /** Returns {@code count} ids as strings, up to 10,000,000. */
    public List<String> nextStrings(int count) {
        return batch(count, this::nextString);
    }

    /** Returns the next id of a 64-bit scheme for the given shard. */
    public long nextLongFor(long shard) {
        scheme.require(Long.SIZE);
        try {
            long id = Native.tryLongFor(handle.address, shard);
            return id != Native.NONE ? id : awaitIdFor(shard)[1];
        } finally {
            Reference.reachabilityFence(handle);
        }
    }

    /** Returns the next id of a 128-bit scheme for the given shard. */
    public UUID nextUuidFor(long shard) {
        scheme.require(2 * Long.SIZE);
        long[] ready = handle.call(ids -> Native.tryHalvesFor(ids, shard));
        long[] id = ready != null ? ready : awaitIdFor(shard);
        return new UUID(id[0], id[1]);
    }

    /** Returns the next id for the given shard, as a string. */
    public String nextStringFor(long shard) {
        return scheme.bits() == Long.SIZE ? scheme.format(nextLongFor(shard)) : scheme.format(nextUuidFor(shard));
    }

    /**
     * Returns a handle that shares this one's lease, and puts the value into the named data field of every id. It
     * is closed together with the original handle. Closing it earlier only frees its native memory.
     */
    public Ids withField(String name, long value) {
        return derive(Objects.requireNonNull(name, "name"), value, false);
    }

    /** Returns a handle for the given shard. It is short for {@code withField("shard", shard)}. */
    public Ids forShard(long shard) {
        return withField("shard", shard);
    }

    /**
     * Advances a {@code lamport} clock past an id from another process, so that all later ids are greater. The call
     * waits only if the id is ahead of the store's clock. Throws {@link IdgenException} if the id is too far ahead.
     */
    public void observe(long id) {
        observeHalves(scheme.halves(id));
    }

    /** Advances an {@code hlc} clock past an id from another process, like {@link #observe(long)}. */
    public void observe(UUID id) {
        observeHalves(scheme.halves(id));
    }

    /** Advances a {@code lamport} or {@code hlc} clock past an id in the scheme's default encoding. */
    public void observe(String id) {
        observeHalves(scheme.halves(id));
    }

    /**
     * Returns the scheme, which parses, formats and inspects this handle's ids until the handle is closed. It
     * reflects any change of the fleet's layout.
     */
    public Scheme scheme() {
        return scheme;
    }

    /** Returns the state of the lease, without waiting. It reports a failing store before generation stops. */
    public Health health() {
        return Health.of(handle.call(Native::health));
    }

    /** Returns whether a call would get an id now. This can be true even if {@link #health} is not good. */
    public boolean canGenerate() {
        return handle.call(Native::canGenerate);
    }

    /** Returns whether the node id comes from a folder or a file, which other machines cannot use. */
    public boolean isLocal() {
        return handle.call(Native::isLocal);
    }

    /** Returns wall time minus the timestamp in new ids. */
    public Duration clockGap() {
        return Duration.ofMillis(handle.call(Native::clockGapMillis));
    }

    /** Returns the metrics of all handles and sequences in the OpenMetrics text format. The call does not wait. */
    public static String allMetrics() {
        return Sequence.withoutRuns(Native::allMetrics);
    }

    /** Returns {@link #allMetrics} in Prometheus' own text format, {@code text/plain; version=0.0.4}. */
    public static String prometheusMetrics() {
        return Sequence.withoutRuns(Native::prometheusMetrics);
    }

    /** Returns this handle's part of {@link #allMetrics}, or an empty string without {@link Builder#measured}. */
    public String metrics() {
        return handle.call(Native::metrics);
    }

    /** Returns this handle's {@code generator} label in {@link #allMetrics}, or an empty string for a test handle. */
    public String metricsLabel() {
        return handle.call(Native::metricsLabel);
    }

    /** Tells idgen that the process was restored from a snapshot. Call it from the platform's restore hook. */
    public static void afterRestore() {
        Native.afterRestore();
    }

    /**
     * Releases the node id. This also happens when the process exits, after all shutdown hooks. It does nothing on
     * a second call, or on a shared or deserialised handle.
     */
    @Override
    public void close() {
        if (!isShared) {
            handle.close();
        }
    }

    /** Returns a shared handle on the same lease, or null if this one is closed. */
    Ids share(Settings copy) {
        if (isShared) {
            return this;
        }
        long address = handle.call(Native::share);
        return address == 0 ? null : new Ids(address, copy, true);
    }

    Ids derive(String name, long value, boolean isCopy) {
        long address = handle.call(ids -> Native.withField(ids, name, value));
        Derived base = derived != null ? derived : new Derived(this, Map.of());
        return new Ids(address, settings, isCopy, base.with(name, value));
    }

    private long[] nextHalves() {
        long[] id = Native.tryHalves(handle.address);
        Reference.reachabilityFence(handle);
        return id != null ? id : awaitId();
    }

    private String nextText() {
        String id = Native.tryText(handle.address);
        Reference.reachabilityFence(handle);
        return id != null ? id : scheme.write(awaitId(), Scheme.DEFAULT_FORM);
    }

    private long[] awaitId() {
        return handle.call(ids -> Pending.longs(Native.generate(ids)));
    }

    private long[] awaitIdFor(long shard) {
        return handle.call(ids -> Pending.longs(Native.generateFor(ids, shard)));
    }

    private void observeHalves(long[] id) {
        try {
            Pending.await(Native.observe(handle.address, id[0], id[1]));
        } finally {
            Reference.reachabilityFence(handle);
        }
    }

    private Object writeReplace() throws NotSerializableException {
        return derived != null ? derived.serialised() : Shared.serialised(this, settings, handle);
    }

    private static <T> List<T> batch(int count, Supplier<T> next) {
        Native.checkBatch(count);
        return Stream.generate(next).limit(count).toList();
    }

    /** A builder for a handle with custom settings. */
    public static final class Builder {
        private final String scheme;
        private String store;
        private long node = -1;
        private long maxWaitNanos = -1;
        private boolean spread;
        private boolean measured = Settings.isMeasuredByDefault();
        private boolean reserve = true;
        private int blockBits;
        private boolean sendPassword;

        private Builder(String scheme) {
            this.scheme = Objects.requireNonNull(scheme, "scheme");
        }

        /** Sets the store: the address of a server, or a folder whose path is absolute or begins with a dot. */
        public Builder store(String store) {
            this.store = Objects.requireNonNull(store, "store");
            return this;
        }

        /** Leases this node id. The default is any free one, or {@code IDGEN_NODE} if no store is set. */
        public Builder node(long node) {
            if (node < 0) {
                throw new IllegalArgumentException("the node id " + node + " is negative");
            }
            this.node = node;
            return this;
        }

        /** Sets how long a call may wait for an id. The default is 1 s. */
        public Builder maxWait(Duration maxWait) {
            if (maxWait.isNegative()) {
                throw new IllegalArgumentException("maxWait must not be negative, but is " + maxWait);
            }
            this.maxWaitNanos = TimeUnit.NANOSECONDS.convert(maxWait);
            return this;
        }

        /** Distributes {@code id % n} evenly even at low rates, for sharding. The default is false. */
        public Builder spread(boolean spread) {
            this.spread = spread;
            return this;
        }

        /**
         * Counts and times the handle's calls for the metrics. Of a busy thread's calls, only a sample is timed. The
         * default is true only if {@code IDGEN_METRICS} is {@code 1} or {@code true}.
         */
        public Builder measured(boolean measured) {
            this.measured = measured;
            return this;
        }

        /**
         * Sets whether to take a node id from the store's outage reserve. The default is true. Pass false in batch
         * jobs, because a killed process blocks that node id for as long as the reserve lasts.
         */
        public Builder reserve(boolean reserve) {
            this.reserve = reserve;
            return this;
        }

        /**
         * Asks for 2<sup>bits</sup> node ids, which multiplies the maximum rate by that number. The default is 0.
         * The handle takes only one if its node id is fixed, or if the scheme or store cannot provide such a block.
         */
        public Builder blockBits(int bits) {
            if (bits < 0) {
                throw new IllegalArgumentException("blockBits must not be negative, but is " + bits);
            }
            this.blockBits = bits;
            return this;
        }

        /**
         * Sets whether the serialised handle includes the store's password. By default it does not, so a copy
         * in another process needs its own {@code IDGEN_STORE}.
         */
        public Builder sendPassword(boolean sendPassword) {
            this.sendPassword = sendPassword;
            return this;
        }

        /** Opens the handle, and returns when the first id can be generated. */
        public Ids open() {
            Settings settings = settings();
            return new Ids(settings.open(), settings, false);
        }

        /** Returns the JVM-wide handle with these settings, like {@link Ids#shared}. */
        public Ids shared() {
            return Shared.ids(settings());
        }

        private Settings settings() {
            return new Settings(
                scheme, store, node, maxWaitNanos, spread, measured, !reserve, blockBits, sendPassword, null);
        }
    }
}
