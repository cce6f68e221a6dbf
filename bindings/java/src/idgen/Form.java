package idgen;

/** A string encoding for ids. */
public enum Form {
    // The native library lists these in the same order.

    /** Digits, without a sign. */
    DECIMAL,
    /** Hexadecimal digits. */
    HEX,
    /** Crockford's base 32, as in a ULID. */
    BASE32,
    /** Base 58, with Bitcoin's alphabet. */
    BASE58,
    /** Digits and letters. */
    BASE62,
    /** Five groups of hexadecimal digits. */
    UUID
}
