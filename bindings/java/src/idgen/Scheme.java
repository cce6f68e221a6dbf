package idgen;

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

    Scheme(Handle handle) {
        this.handle = handle;
        this.bits = handle.call(Native::bits);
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

    /** Returns the range of 64-bit ids with {@code from <= time < to}, if there are any. */
    public Optional<Range<Long>> longsBetween(Instant from, Instant to) {
        return between(Long.SIZE, from, to).map(ends -> new Range<>(ends[1], ends[3]));
    }

    /** Returns the range of 128-bit ids with {@code from <= time < to}, if there are any. */
    public Optional<Range<UUID>> uuidsBetween(Instant from, Instant to) {
        return between(2 * Long.SIZE, from, to).map(ends -> new Range<>(uuid(ends, 0), uuid(ends, 2)));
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
        return id != null ? id : handle.call(scheme -> Native.parse(scheme, text, form));
    }

    String write(long[] id, int form) {
        long high = id[0];
        long low = id[1];
        String text = Direct.format(handle, high, low, form);
        return text != null ? text : handle.call(scheme -> Native.format(scheme, high, low, form));
    }

    private Inspection takeApart(long[] id) {
        return Inspection.of(handle.call(scheme -> Native.inspect(scheme, id[0], id[1])));
    }

    private Optional<long[]> between(int width, Instant from, Instant to) {
        require(width);
        long[] ends = handle.call(scheme ->
            Native.between(scheme, from.getEpochSecond(), from.getNano(), to.getEpochSecond(), to.getNano()));
        return ends.length == 0 ? Optional.empty() : Optional.of(ends);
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

    private static UUID uuid(long[] halves, int at) {
        return new UUID(halves[at], halves[at + 1]);
    }
}
