package idgen;

import java.time.Instant;
import java.util.Objects;
import java.util.UUID;

/** Makes and reads UUIDs. They need no node id, and so no handle. */
public final class Uuids {
    /** The length of a TypeID without a prefix. */
    private static final int TYPE_ID_DIGITS = 26;

    private Uuids() {
    }

    /** Returns a UUID of version 7. Those of one process are in the order of their texts. */
    public static UUID v7() {
        return V7.IDS.nextUuid();
    }

    /** Returns a UUID of version 7 with this time, for a backfill. Those of one millisecond have no order. */
    public static UUID v7At(Instant time) {
        return Schemes.V7.uuidAt(time);
    }

    /** Returns a random UUID, of version 4. */
    public static UUID v4() {
        return V4.IDS.nextUuid();
    }

    /**
     * Returns the UUID of a name, which is the same every time.
     *
     * @param version 3 for MD5, 5 for SHA-1, or 8 for SHA-256
     * @param namespace {@code dns}, {@code url}, {@code oid}, {@code x500}, or the text of a UUID
     * @param name the name, which is hashed as UTF-8; an unpaired surrogate causes an
     *     {@link IllegalArgumentException}
     */
    public static UUID ofName(int version, String namespace, String name) {
        Objects.requireNonNull(namespace, "namespace");
        byte[] bytes = Utf8.encode(name, "name");

        long[] direct = Direct.uuidOfName(version, namespace, bytes);
        long[] halves = direct != null ? direct : Native.uuidOfName(version, namespace, bytes);
        return new UUID(halves[0], halves[1]);
    }

    /** Returns the timestamp of a UUID of version 1, 6 or 7. Any other causes an {@link IllegalArgumentException}. */
    public static Instant timeOf(UUID id) {
        long high = id.getMostSignificantBits();
        long low = id.getLeastSignificantBits();
        long seconds = 0;
        long nanos = Direct.timeOfUuid(high, low);
        if (nanos == 0) {
            long[] parts = Native.timeOfUuid(high, low);
            seconds = parts[0];
            nanos = parts[1];
        }

        return Instant.ofEpochSecond(seconds, nanos);
    }

    /** Returns the TypeID of a UUID of any version, such as {@code user_01h455vb4pex5vsknk084sn02q}. */
    public static String typeId(String prefix, UUID id) {
        return Schemes.ANY.formatPrefixed(prefix, id);
    }

    /** Returns the UUID of a TypeID that must have this prefix. */
    public static UUID parseTypeId(String text, String prefix) {
        return Schemes.ANY.parsePrefixedUuid(text, prefix);
    }

    /** Splits a TypeID with any prefix into that prefix and its UUID. */
    public static TypeId parseTypeId(String text) {
        UUID id = Scheme.uuid(Schemes.ANY.parsePrefixed(2 * Long.SIZE, text, null), 0);
        int separator = text.length() - TYPE_ID_DIGITS - 1;
        return new TypeId(separator < 0 ? "" : text.substring(0, separator), id);
    }

    private static final class Schemes {
        static final Scheme V7 = Scheme.of("uuid-v7");
        /** Every 128-bit number is a ULID, so this scheme accepts any UUID. */
        static final Scheme ANY = Scheme.of("ulid");
    }

    private static final class V7 {
        static final Ids IDS = Ids.open("uuid-v7");
    }

    private static final class V4 {
        static final Ids IDS = Ids.open("uuid-v4");
    }
}
