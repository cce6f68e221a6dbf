package idgen;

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
    // The array of numbers that the native library writes. `inspected_numbers` in scheme.rs describes it.
    static final int KEY = 0;
    static final int NUMBERS = 18;
    private static final int PRESENT = 1;
    private static final int SECONDS = 2;
    private static final int NANOS = 3;
    private static final int NODE = 4;
    private static final int SEQUENCE = 5;
    private static final int FIRST_FIELD = 6;

    // The bits of the number PRESENT.
    private static final int HAS_TIME = 1;
    private static final int HAS_NODE = 2;
    private static final int HAS_SEQUENCE = 4;

    /** The first name is that of the scheme. */
    static Inspection of(String[] names, String text, long[] numbers) {
        var fields = new LinkedHashMap<String, Long>();
        for (int field = 1; field < names.length; field++) {
            fields.put(names[field], numbers[FIRST_FIELD + field - 1]);
        }

        long present = numbers[PRESENT];
        return new Inspection(
            names[0],
            text,
            (present & HAS_TIME) == 0
                ? Optional.empty() : Optional.of(Instant.ofEpochSecond(numbers[SECONDS], numbers[NANOS])),
            (present & HAS_NODE) == 0 ? OptionalLong.empty() : OptionalLong.of(numbers[NODE]),
            (present & HAS_SEQUENCE) == 0 ? OptionalLong.empty() : OptionalLong.of(numbers[SEQUENCE]),
            Collections.unmodifiableMap(fields));
    }

    static OptionalLong unsigned(String digits) {
        return digits == null ? OptionalLong.empty() : OptionalLong.of(Long.parseUnsignedLong(digits));
    }
}
