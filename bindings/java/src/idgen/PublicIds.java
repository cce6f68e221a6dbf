package idgen;

import java.util.Objects;
import java.util.UUID;

/**
 * Encrypts the ids of one entity, for use in URLs. All threads can share it. Any wrong text causes the
 * same {@link IllegalArgumentException}.
 */
public final class PublicIds {
    private final Handle handle;
    private final Scheme scheme;

    private PublicIds(String prefix, String scheme, String keys) {
        handle = new Handle(Native.publicIds(Objects.requireNonNull(prefix), Objects.requireNonNull(scheme), keys));
        this.scheme = new Scheme(handle);
    }

    /** Takes the keys from {@code IDGEN_PUBLIC_KEYS}. The scheme may also be {@code number} or {@code uuid}. */
    public static PublicIds fromEnv(String prefix, String scheme) {
        return new PublicIds(prefix, scheme, null);
    }

    /** Takes these keys: hexadecimal, separated by commas, the newest first. */
    public static PublicIds of(String prefix, String scheme, String keys) {
        return new PublicIds(prefix, scheme, Objects.requireNonNull(keys, "keys"));
    }

    /** Returns the scheme, which converts ids such as ULIDs from and to their own texts. */
    public Scheme scheme() {
        return scheme;
    }

    /** Returns the public text of an id with 64 bits. */
    public String encode(long id) {
        scheme.require(Long.SIZE);
        return handle.call(ids -> Native.encode(ids, 0, id));
    }

    /** Returns the public text of an id with 128 bits. */
    public String encode(UUID id) {
        scheme.require(2 * Long.SIZE);
        return handle.call(ids -> Native.encode(ids, id.getMostSignificantBits(), id.getLeastSignificantBits()));
    }

    /** Returns the id with 64 bits in a text. */
    public long decodeLong(String text) {
        return decode(Long.SIZE, text)[1];
    }

    /** Returns the id with 128 bits in a text. */
    public UUID decodeUuid(String text) {
        long[] halves = decode(2 * Long.SIZE, text);
        return new UUID(halves[0], halves[1]);
    }

    private long[] decode(int width, String text) {
        scheme.require(width);
        return handle.call(ids -> Native.decode(ids, Objects.requireNonNull(text, "text")));
    }
}
