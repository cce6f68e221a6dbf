package idgen;

import java.nio.charset.StandardCharsets;

/** Encodes the strings that are hashed. */
final class Utf8 {
    private Utf8() {
    }

    /**
     * Returns the string's UTF-8 bytes. {@link String#getBytes} would write a question mark for half a character, so
     * different strings would get the same hash.
     *
     * @param name what the error calls the string
     */
    static byte[] encode(String text, String name) {
        int at = 0;
        while (at < text.length()) {
            int point = text.codePointAt(at);
            if (point >= Character.MIN_SURROGATE && point <= Character.MAX_SURROGATE) {
                throw new IllegalArgumentException(
                    "the " + name + " has an unpaired surrogate, so it cannot be encoded as UTF-8");
            }
            at += Character.charCount(point);
        }
        return text.getBytes(StandardCharsets.UTF_8);
    }
}
