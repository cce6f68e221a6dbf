package idgen;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.lang.ref.Reference;
import java.nio.ByteOrder;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;

/**
 * Parses, formats and inspects the ids of one scheme. It needs no store, and never waits.
 *
 * <p>A 64-bit id is a {@code long}, and a 128-bit id is a {@link UUID}, even if it is a ULID. Methods for the wrong
 * width throw {@link UnsupportedOperationException}. A string or number that is not a valid id of the scheme causes
 * an {@link IllegalArgumentException}.
 */
public final class Scheme {
    /** Takes the place of a {@link Form}'s ordinal in a native call. */
    static final int DEFAULT_FORM = -1;

    private final Handle handle;
    private final int bits;
    /** The names for the id that was last inspected. Threads may replace each other's value, which is immutable. */
    private Names lastNames;

    /** The names of a scheme and its fields. After a change of layout, they depend on the id. */
    private record Names(long key, String[] all) {
    }

    Scheme(Handle handle) {
        this.handle = handle;
        // A process that only generates ids links no lambda, because the first one takes longer than loading idgen.
        this.bits = Native.bits(handle.address);
        Reference.reachabilityFence(handle);
    }

    /** Looks up a scheme by name, or reads it from the configuration file at this path. */
    public static Scheme of(String scheme) {
        return new Scheme(new Handle(Native.findScheme(Objects.requireNonNull(scheme, "scheme"))));
    }

    /** Returns the names of the built-in schemes, except {@code sharded}, whose ids need a shard. */
    public static List<String> names() {
        return List.of(Native.schemeNames());
    }

    /** Returns the name. */
    public String name() {
        return handle.call(Native::name);
    }

    /** Returns the width of the ids: 64 or 128. */
    public int bits() {
        return bits;
    }

    /** Parses a 64-bit id in the scheme's default encoding. */
    public long parseLong(String text) {
        return parse(Long.SIZE, text, DEFAULT_FORM)[1];
    }

    /** Parses a 64-bit id in the given encoding. */
    public long parseLong(String text, Form form) {
        return parse(Long.SIZE, text, form.ordinal())[1];
    }

    /** Parses a 128-bit id in the scheme's default encoding. */
    public UUID parseUuid(String text) {
        return uuid(parse(2 * Long.SIZE, text, DEFAULT_FORM), 0);
    }

    /** Parses a 128-bit id in the given encoding. */
    public UUID parseUuid(String text, Form form) {
        return uuid(parse(2 * Long.SIZE, text, form.ordinal()), 0);
    }

    /** Formats a 64-bit id in the scheme's default encoding. */
    public String format(long id) {
        return write(halves(id), DEFAULT_FORM);
    }

    /** Formats a 64-bit id in the given encoding. */
    public String format(long id, Form form) {
        return write(halves(id), form.ordinal());
    }

    /** Formats a 128-bit id in the scheme's default encoding. */
    public String format(UUID id) {
        return write(halves(id), DEFAULT_FORM);
    }

    /** Formats a 128-bit id in the given encoding. */
    public String format(UUID id, Form form) {
        return write(halves(id), form.ordinal());
    }

    /** Formats a 64-bit id as {@code idgen generate --prefix} does, such as {@code order_0p1gwy0000w00}. */
    public String formatPrefixed(String prefix, long id) {
        return writePrefixed(prefix, halves(id));
    }

    /** Formats a 128-bit id with a prefix. For a UUID, the result is a TypeID. */
    public String formatPrefixed(String prefix, UUID id) {
        return writePrefixed(prefix, halves(id));
    }

    /** Parses a 64-bit id that must have this prefix. */
    public long parsePrefixedLong(String text, String prefix) {
        return parsePrefixed(Long.SIZE, text, Objects.requireNonNull(prefix, "prefix"))[1];
    }

    /** Parses a 128-bit id that must have this prefix. */
    public UUID parsePrefixedUuid(String text, String prefix) {
        return uuid(parsePrefixed(2 * Long.SIZE, text, Objects.requireNonNull(prefix, "prefix")), 0);
    }

    /** Returns the 8 bytes of a 64-bit id, in big-endian order. */
    public byte[] toBytes(long id) {
        require(Long.SIZE);
        check(0, id);

        byte[] bytes = new byte[Long.BYTES];
        Bytes.LONGS.set(bytes, 0, id);
        return bytes;
    }

    /** Returns the 16 bytes of a 128-bit id, in big-endian order. */
    public byte[] toBytes(UUID id) {
        require(2 * Long.SIZE);
        check(id.getMostSignificantBits(), id.getLeastSignificantBits());

        byte[] bytes = new byte[2 * Long.BYTES];
        Bytes.LONGS.set(bytes, 0, id.getMostSignificantBits());
        Bytes.LONGS.set(bytes, Long.BYTES, id.getLeastSignificantBits());
        return bytes;
    }

    /** Reads a 64-bit id from its 8 bytes, in big-endian order. */
    public long longFromBytes(byte[] bytes) {
        requireLength(Long.SIZE, bytes);
        long id = (long) Bytes.LONGS.get(bytes, 0);
        check(0, id);
        return id;
    }

    /** Reads a 128-bit id from its 16 bytes, in big-endian order. */
    public UUID uuidFromBytes(byte[] bytes) {
        requireLength(2 * Long.SIZE, bytes);
        long high = (long) Bytes.LONGS.get(bytes, 0);
        long low = (long) Bytes.LONGS.get(bytes, Long.BYTES);
        check(high, low);
        return new UUID(high, low);
    }

    /** Returns a 64-bit id's timestamp, which is the start of its tick. It is much faster than {@link #inspect}. */
    public Instant timeOf(long id) {
        return time(halves(id));
    }

    /** Returns a 128-bit id's timestamp, which is the start of its tick. */
    public Instant timeOf(UUID id) {
        return time(halves(id));
    }

    /** Returns the timestamp of an id in the scheme's default encoding. */
    public Instant timeOf(String text) {
        return time(halves(text));
    }

    /**
     * Returns an id with the given time and random bits, for a backfill. Of the built-in schemes, use {@code uuid-v7}
     * or {@code ulid}. Ids with the same timestamp have no order.
     */
    public UUID uuidAt(Instant time) {
        require(2 * Long.SIZE);
        long seconds = time.getEpochSecond();
        int nanos = time.getNano();

        long[] direct = Direct.at(handle, seconds, nanos);
        return uuid(direct != null ? direct : handle.call(scheme -> Native.at(scheme, seconds, nanos)), 0);
    }

    /** Decodes a 64-bit id into its timestamp, node id, sequence number and other fields. */
    public Inspection inspect(long id) {
        return takeApart(halves(id));
    }

    /** Decodes a 128-bit id into its timestamp, node id, sequence number and other fields. */
    public Inspection inspect(UUID id) {
        return takeApart(halves(id));
    }

    /** Parses an id in the scheme's default encoding, and decodes it into its fields. */
    public Inspection inspect(String text) {
        return takeApart(halves(text));
    }

    /**
     * Returns the range of 64-bit ids with {@code from <= time < to}, if there are any.
     *
     * <p>If the layout uses all 64 bits, its later ids are negative. A range that reaches them only in the future ends
     * at {@link Long#MAX_VALUE}. One that has existing ids of both signs causes an {@link IllegalArgumentException}.
     */
    public Optional<Range<Long>> longsBetween(Instant from, Instant to) {
        Optional<Range<Long>> range = between(Long.SIZE, from, to).map(ends -> new Range<>(ends[1], ends[3]));
        if (range.isEmpty() || range.get().first() <= range.get().last()) {
            return range;
        }

        if (hasReachedTopBit(from)) {
            throw new IllegalArgumentException("the ids of " + name() + " are negative from " + timeOf(Long.MIN_VALUE)
                + " onwards, so they sort before earlier ones; query the times before and after that separately");
        }
        return Optional.of(new Range<>(range.get().first(), Long.MAX_VALUE));
    }

    /**
     * Returns the range of 128-bit ids with {@code from <= time < to}, if there are any.
     *
     * <p>The bounds are for a database, which compares a UUID's bytes. {@link UUID#compareTo} takes the top bit of each
     * half for a sign, so in Java, compare {@link #timeOf(UUID)} instead. A range that reaches the first bit only in
     * the future ends before it: for a UUIDv7 or a ULID, in the year 6429.
     */
    public Optional<Range<UUID>> uuidsBetween(Instant from, Instant to) {
        return between(2 * Long.SIZE, from, to).map(ends -> {
            // Databases compare UUIDs without a sign, so a range with existing ids on both sides is right for them.
            if (ends[0] <= ends[2] || hasReachedTopBit(from)) {
                return new Range<>(uuid(ends, 0), uuid(ends, 2));
            }

            // The scheme's very last id, without its top bit, has the right version and variant.
            long[] all = between(bits, from, Instant.MAX).orElseThrow();
            return new Range<>(uuid(ends, 0), new UUID(all[2] & Long.MAX_VALUE, all[3]));
        });
    }

    /** Hashes a key's UTF-8 bytes to a shard. The result is the same in every language. */
    public long shardOfKey(String key) {
        return shardOfKey(Utf8.encode(key, "key"));
    }

    /** Hashes a key to a shard. The result is the same in every language. */
    public long shardOfKey(byte[] key) {
        Objects.requireNonNull(key, "key");
        return handle.call(scheme -> Native.shardOfKey(scheme, key));
    }

    void require(int width) {
        if (bits != width) {
            String type = bits == Long.SIZE ? "long" : "UUID";
            throw new UnsupportedOperationException(
                name() + " ids have " + bits + " bits; use the method for a " + type + " or a String");
        }
    }

    private long[] parse(int width, String text, int form) {
        require(width);
        Objects.requireNonNull(text, "text");
        long[] id = Direct.parse(handle, text, form);
        return id != null ? id : parseOrThrow(text, form);
    }

    private long[] parseOrThrow(String text, int form) {
        long[] id = new long[2];
        String problem = handle.call(scheme -> Native.parse(scheme, text, form, id));
        if (problem != null) {
            throw new IllegalArgumentException(problem);
        }
        return id;
    }

    String write(long[] id, int form) {
        long high = id[0];
        long low = id[1];
        String text = Direct.format(handle, high, low, form);
        return text != null ? text : handle.call(scheme -> Native.format(scheme, high, low, form));
    }

    /** If the prefix is null, any prefix is accepted. */
    long[] parsePrefixed(int width, String text, String prefix) {
        require(width);
        Objects.requireNonNull(text, "text");
        long[] id = Direct.parsePrefixed(handle, text, prefix);
        return id != null ? id : handle.call(scheme -> Native.parsePrefixed(scheme, text, prefix));
    }

    private String writePrefixed(String prefix, long[] id) {
        Objects.requireNonNull(prefix, "prefix");
        long high = id[0];
        long low = id[1];
        String text = Direct.formatPrefixed(handle, prefix, high, low);
        return text != null ? text : handle.call(scheme -> Native.formatPrefixed(scheme, prefix, high, low));
    }

    private void requireLength(int width, byte[] bytes) {
        require(width);
        if (bytes.length != width / Byte.SIZE) {
            throw new IllegalArgumentException(
                "expected " + width / Byte.SIZE + " bytes for an id of " + name() + ", found " + bytes.length);
        }
    }

    private void check(long high, long low) {
        if (Direct.isValid(handle, high, low)) {
            return;
        }

        try {
            Native.check(handle.address, high, low);
        } finally {
            Reference.reachabilityFence(handle);
        }
    }

    private Instant time(long[] id) {
        long high = id[0];
        long low = id[1];
        long seconds = 0;
        long nanos = Direct.timeOf(handle, high, low);
        if (nanos == 0) {
            long[] parts = handle.call(scheme -> Native.timeOf(scheme, high, low));
            seconds = parts[0];
            nanos = parts[1];
        }

        // With a single place that creates the instant, the compiler can do without the object.
        return Instant.ofEpochSecond(seconds, nanos);
    }

    private Inspection takeApart(long[] id) {
        long high = id[0];
        long low = id[1];
        long[] numbers = new long[Inspection.NUMBERS];

        Names names = lastNames;
        if (!Direct.inspect(handle, high, low, numbers) || names == null || names.key != numbers[Inspection.KEY]) {
            String[] found = handle.call(scheme -> Native.inspect(scheme, high, low, numbers));
            names = new Names(numbers[Inspection.KEY], found);
            lastNames = names;
        }
        return Inspection.of(names.all, write(id, DEFAULT_FORM), numbers);
    }

    private Optional<long[]> between(int width, Instant from, Instant to) {
        require(width);
        long[] direct = Direct.between(handle, Objects.requireNonNull(from, "from"), Objects.requireNonNull(to, "to"));
        long[] ends = direct != null ? direct : handle.call(scheme ->
            Native.between(scheme, from.getEpochSecond(), from.getNano(), to.getEpochSecond(), to.getNano()));
        return ends.length == 0 ? Optional.empty() : Optional.of(ends);
    }

    /** Returns whether the ids from this time until now include one whose top bit is set. */
    private boolean hasReachedTopBit(Instant from) {
        Instant now = Instant.now();
        int topOfLast = bits == Long.SIZE ? 3 : 2;
        return from.isBefore(now) && between(bits, from, now).filter(ends -> ends[topOfLast] < 0).isPresent();
    }

    long[] halves(String text) {
        return parse(bits, text, DEFAULT_FORM);
    }

    long[] halves(long id) {
        require(Long.SIZE);
        return new long[] {0, id};
    }

    long[] halves(UUID id) {
        require(2 * Long.SIZE);
        return new long[] {id.getMostSignificantBits(), id.getLeastSignificantBits()};
    }

    static UUID uuid(long[] halves, int at) {
        return new UUID(halves[at], halves[at + 1]);
    }

    /** It is a class of its own, so that only programs that convert bytes take the time to create the handle. */
    private static final class Bytes {
        static final VarHandle LONGS = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);
    }
}
