package idgen;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Java compares a {@code long}, and each half of a {@link UUID}, as a signed number. */
@Timeout(500)
class OrderTest {
    private static final Instant YEAR_9999 = Instant.parse("9999-01-01T00:00:00Z");

    @TempDir
    static Path folder;

    @TestFactory
    Stream<DynamicTest> idsSortInOrderOfGenerationInEachType() {
        List<String> names = Scheme.names().stream().filter(OrderTest::isTimeOrdered).toList();
        assertTrue(names.containsAll(List.of("snowflake", "discord", "ulid", "uuid-v6", "uuid-v7")), names.toString());

        // Each new lease waits before its first id, so open them all at once.
        List<CompletableFuture<Ids>> handles = names.stream()
            .map(name -> Ids.builder(name).maxWait(Duration.ofMinutes(1)))
            .map(builder -> CompletableFuture.supplyAsync(builder::open, Thread::startVirtualThread))
            .toList();
        return DynamicTest.stream(handles.stream().map(CompletableFuture::join).iterator(),
            ids -> ids.scheme().name(), OrderTest::checkOrderAndClose);
    }

    @Test
    void aRangeThatEndsInTheFarFutureHasTheIdsOfToday() {
        Instant yesterday = Instant.now().minus(Duration.ofDays(1));
        Scheme discord = Scheme.of("discord");
        long first = discord.longsBetween(yesterday, Instant.now()).orElseThrow().first();
        assertEquals(new Range<>(first, Long.MAX_VALUE), discord.longsBetween(yesterday, YEAR_9999).orElseThrow());

        Range<Long> later = discord.longsBetween(Instant.parse("2080-01-01T00:00:00Z"), YEAR_9999).orElseThrow();
        assertTrue(later.first() > first && later.last() == Long.MAX_VALUE, later.toString());

        UUID id = Uuids.v7();
        Range<UUID> uuids = Scheme.of("uuid-v7").uuidsBetween(yesterday, YEAR_9999).orElseThrow();
        assertTrue(uuids.first().compareTo(id) < 0 && id.compareTo(uuids.last()) < 0, uuids.toString());
        assertEquals(UUID.fromString("7fffffff-ffff-7fff-bfff-ffffffffffff"), uuids.last());
    }

    @Test
    void aRangeWithPositiveAndNegativeIdsMustBeSplit() throws IOException {
        // The top bit of these ids has been set since 2^39 ms after their epoch.
        String text =
            "[scheme]\nname = 'old'\nlayout = 'tick=40:node=12:sequence=12'\nepoch = 2005-01-01\ntick = '1ms'";
        Scheme scheme = Scheme.of(Files.writeString(folder.resolve("old.toml"), text).toString());
        Instant from = Instant.parse("2020-01-01T00:00:00Z");
        Instant split = Instant.parse("2005-01-01T00:00:00Z").plusMillis(1L << 39);

        var refusal = assertThrows(IllegalArgumentException.class, () -> scheme.longsBetween(from, YEAR_9999));
        assertTrue(refusal.getMessage().contains(split.toString()), refusal.getMessage());

        assertEquals(Long.MAX_VALUE, scheme.longsBetween(from, split).orElseThrow().last());
        assertEquals(new Range<>(Long.MIN_VALUE, -1L), scheme.longsBetween(split, YEAR_9999).orElseThrow());
    }

    private static void checkOrderAndClose(Ids ids) {
        try (ids) {
            Scheme scheme = ids.scheme();
            if (scheme.bits() == Long.SIZE) {
                List<Long> made = LongStream.of(ids.nextLongs(2_000)).boxed().toList();
                assertAscending(made, Comparator.naturalOrder());
                assertAscending(made.stream().map(scheme::toBytes).toList(), Arrays::compareUnsigned);
                assertStringsAscend(made, scheme::format, scheme::formatPrefixed);
            } else {
                List<UUID> made = ids.nextUuids(10_000);
                assertAscending(made, Comparator.naturalOrder());
                assertAscending(made.stream().map(scheme::toBytes).toList(), Arrays::compareUnsigned);
                assertStringsAscend(made, scheme::format, scheme::formatPrefixed);
            }

            // Decimal strings differ in length, so they have no order.
            List<String> texts = ids.nextStrings(2_000);
            if (!texts.getFirst().matches("\\d{1,20}")) {
                assertAscending(texts, Comparator.naturalOrder());
            }
        }
    }

    private static <T> void assertStringsAscend(
        List<T> ids, BiFunction<T, Form, String> format, BiFunction<String, T, String> formatPrefixed) {
        for (Form form : List.of(Form.HEX, Form.BASE32, Form.BASE58, Form.BASE62)) {
            assertAscending(ids.stream().map(id -> format.apply(id, form)).toList(), Comparator.naturalOrder());
        }
        assertAscending(ids.stream().map(id -> formatPrefixed.apply("order", id)).toList(), Comparator.naturalOrder());
    }

    private static <T> void assertAscending(List<T> values, Comparator<T> order) {
        for (int at = 1; at < values.size(); at++) {
            T value = values.get(at);
            assertTrue(order.compare(values.get(at - 1), value) < 0, () -> value + " is not above the previous value");
        }
    }

    /** Only a time-ordered scheme that has not ended has a range of ids for the next hour. */
    private static boolean isTimeOrdered(String name) {
        Scheme scheme = Scheme.of(name);
        Instant now = Instant.now();
        Instant later = now.plus(Duration.ofHours(1));
        try {
            return scheme.bits() == Long.SIZE
                ? scheme.longsBetween(now, later).isPresent()
                : scheme.uuidsBetween(now, later).isPresent();
        } catch (IllegalArgumentException unordered) {
            return false;
        }
    }
}
