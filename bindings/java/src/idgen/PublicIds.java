package idgen;

import java.util.Objects;
import java.util.UUID;

/**
 * Encrypts the ids of one kind of entity, for use in URLs. It is thread-safe. Decoding any invalid string throws
 * the same {@link IllegalArgumentException}.
 */
public final class PublicIds {
    private final Handle handle;
    private final Scheme scheme;

    private PublicIds(String prefix, String scheme, String keys) {
        handle = new Handle(Native.publicIds(Objects.requireNonNull(prefix), Objects.requireNonNull(scheme), keys));
        this.scheme = new Scheme(handle);
    }

    /**
     * Creates an encoder with the keys in {@code IDGEN_PUBLIC_KEYS}. The scheme may also be {@code number} or
     * {@code uuid}.
     */
    public static PublicIds fromEnv(String prefix, String scheme) {
        return new PublicIds(prefix, scheme, null);
    }

    /** Creates an encoder with the given keys: hexadecimal, comma-separated, newest first. */
    public static PublicIds of(String prefix, String scheme, String keys) {
        return new PublicIds(prefix, scheme, Objects.requireNonNull(keys, "keys"));
    }

    /** Returns the scheme, which converts ids such as ULIDs to and from their usual strings. */
    public Scheme scheme() {
        return scheme;
    }

    /** Encrypts a 64-bit id, and returns its public string. */
    public String encode(long id) {
        scheme.require(Long.SIZE);
        return encode(0, id);
    }

    /** Encrypts a 128-bit id, and returns its public string. */
    public String encode(UUID id) {
        scheme.require(2 * Long.SIZE);
        return encode(id.getMostSignificantBits(), id.getLeastSignificantBits());
    }

    /** Decrypts a public string, and returns the 64-bit id. */
    public long decodeLong(String text) {
        return decode(Long.SIZE, text)[1];
    }

    /** Decrypts a public string, and returns the 128-bit id. */
    public UUID decodeUuid(String text) {
        long[] halves = decode(2 * Long.SIZE, text);
        return new UUID(halves[0], halves[1]);
    }

    private String encode(long high, long low) {
        String text = Direct.encode(handle, high, low);
        return text != null ? text : handle.call(ids -> Native.encode(ids, high, low));
    }

    private long[] decode(int width, String text) {
        scheme.require(width);
        long[] id = Direct.decode(handle, Objects.requireNonNull(text, "text"));
        return id != null ? id : handle.call(ids -> Native.decode(ids, text));
    }
}
