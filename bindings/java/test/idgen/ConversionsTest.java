package idgen;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

/** Times, bytes and prefixes, beyond what the vectors cover. */
class ConversionsTest {
    private final Scheme snowflake = Scheme.of("snowflake");
    private final Scheme ulid = Scheme.of("ulid");
    private final Scheme v7 = Scheme.of("uuid-v7");

    @Test
    void anIdForAGivenTimeHasThatTime() {
        // The first is 0, and the last does not fit a long of nanoseconds.
        for (String text : List.of("1970-01-01T00:00:00Z", "2022-02-22T19:22:22.123Z", "9999-12-31T23:59:59.999Z")) {
            Instant time = Instant.parse(text);
            UUID id = Uuids.v7At(time.plusNanos(999_999));
            assertEquals(7, id.version());
            assertEquals(time, Uuids.timeOf(id));
            assertEquals(time, ulid.timeOf(ulid.uuidAt(time)));
            assertNotEquals(id, Uuids.v7At(time));
        }

        UUID firstV1 = UUID.fromString("00000001-0000-1000-8000-000000000000");
        assertEquals(Instant.parse("1582-10-15T00:00:00.0000001Z"), Uuids.timeOf(firstV1));
    }

    @Test
    void wrongValuesAreRefused() {
        UUID v4 = UUID.randomUUID();
        List<Executable> calls = List.of(
            () -> Uuids.timeOf(v4),
            () -> v7.timeOf(v4),
            () -> snowflake.timeOf(-1),
            () -> Uuids.v7At(Instant.ofEpochMilli(-1)),
            () -> Uuids.v7At(Instant.MAX),
            () -> Scheme.of("uuid-v4").uuidAt(Instant.now()),
            () -> snowflake.toBytes(-1),
            () -> v7.toBytes(v4),
            () -> snowflake.longFromBytes(new byte[9]),
            () -> snowflake.longFromBytes(HexFormat.of().parseHex("8000000000000000")),
            () -> ulid.uuidFromBytes(new byte[8]),
            () -> v7.uuidFromBytes(ulid.toBytes(v4)),
            () -> snowflake.formatPrefixed("order", -1),
            () -> snowflake.formatPrefixed("\u0161", 1), // its low byte is the letter a
            () -> snowflake.parsePrefixedLong("a_0000000000001", "\u0161"),
            () -> snowflake.parsePrefixedLong("a_0000000000001", "\u00e9"),
            () -> Uuids.typeId("a".repeat(64), v4),
            () -> Uuids.parseTypeId(v4.toString()));
        for (int at = 0; at < calls.size(); at++) {
            assertThrows(IllegalArgumentException.class, calls.get(at), "call " + at);
        }

        assertThrows(UnsupportedOperationException.class, () -> snowflake.uuidAt(Instant.now()));
        assertThrows(UnsupportedOperationException.class, () -> ulid.longFromBytes(new byte[8]));
        assertThrows(NullPointerException.class, () -> snowflake.parsePrefixedLong("a_0000000000001", null));
    }
}
