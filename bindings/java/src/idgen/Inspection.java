package idgen;

import java.math.BigInteger;
import java.time.Instant;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * The decoded parts of an id. The numbers are unsigned.
 *
 * @param scheme the name of the id's scheme
 * @param text the id in the scheme's default encoding
 * @param time the id's timestamp, which is the start of its tick; empty if the scheme has none
 * @param node the node id; empty if the layout has none
 * @param sequence the sequence number within the tick; empty if the layout has none
 * @param fields the fields of the layout, from the highest bits to the lowest
 */
public record Inspection(
    String scheme,
    String text,
    Optional<Instant> time,
    OptionalLong node,
    OptionalLong sequence,
    Map<String, Long> fields
) {
    private static final int FIRST_FIELD = 5;

    static Inspection of(String[] parts) {
        var fields = new LinkedHashMap<String, Long>();
        for (int at = FIRST_FIELD; at < parts.length; at += 2) {
            fields.put(parts[at], Long.parseUnsignedLong(parts[at + 1]));
        }
        return new Inspection(
            parts[0],
            parts[1],
            Optional.ofNullable(parts[2]).map(Inspection::instant),
            unsigned(parts[3]),
            unsigned(parts[4]),
            Collections.unmodifiableMap(fields));
    }

    static OptionalLong unsigned(String digits) {
        return digits == null ? OptionalLong.empty() : OptionalLong.of(Long.parseUnsignedLong(digits));
    }

    private static Instant instant(String nanos) {
        BigInteger[] parts = new BigInteger(nanos).divideAndRemainder(BigInteger.valueOf(1_000_000_000));
        return Instant.ofEpochSecond(parts[0].longValueExact(), parts[1].longValueExact());
    }
}
