package idgen;

import java.util.Objects;
import java.util.UUID;

/** Makes UUIDs. They need no node id, and so no handle. */
public final class Uuids {
    private Uuids() {
    }

    /** Returns a UUID of version 7. Those of one process are in the order of their texts. */
    public static UUID v7() {
        return V7.IDS.nextUuid();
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
        long[] halves = Native.uuidOfName(version, namespace, Utf8.encode(name, "name"));
        return new UUID(halves[0], halves[1]);
    }

    private static final class V7 {
        static final Ids IDS = Ids.open("uuid-v7");
    }

    private static final class V4 {
        static final Ids IDS = Ids.open("uuid-v4");
    }
}
