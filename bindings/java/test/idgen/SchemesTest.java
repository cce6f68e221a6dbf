package idgen;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.UUID;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

/** Shards and logical clocks. */
class SchemesTest {
    @Test
    void eachIdHasItsShard() throws Exception {
        Ids one;
        try (Ids ids = builder("sharded").open()) {
            one = ids.forShard(42);
            ids.forShard(1).close();
            // So many calls pin the handle.
            assertTrue(LongStream.range(0, 110_000).allMatch(n -> ids.nextLongFor(n % 1024) % 1024 == n % 1024));
            assertEquals(2_000, LongStream.of(one.nextLongs(2_000)).filter(id -> id % 1024 == 42).distinct().count());
            Ids copy = Traveller.read(Traveller.write(one));
            assertEquals(42, copy.nextLong() % 1024);
        }
        assertThrows(IllegalStateException.class, one::nextLong);
    }

    @Test
    void metricsCountTheIdsOfAllShards() {
        try (Ids ids = builder("sharded").measured(true).open()) {
            ids.nextLongFor(1);
            ids.forShard(2).nextLongs(76);
            assertTrue(ids.metrics().lines().anyMatch(line -> line.matches(".*_total\\{.*} 77")), ids.metrics());
        }
    }

    @Test
    void oneExpositionHasAllHandlesAndCountsTheIdsOfAPinnedOne() {
        try (Ids busy = Ids.builder("uuid-v4").measured(true).open();
            Ids quiet = Ids.builder("uuid-v4").measured(true).open()) {
            busy.nextUuids(100_123);
            quiet.nextUuids(321);

            String text = Ids.allMetrics();
            assertEquals(2, text.lines().filter(line -> line.matches("idgen_ids_total.* (100123|321)")).count(), text);
            assertEquals(1, text.lines().filter("# EOF"::equals).count());
            assertTrue(quiet.metrics().contains("idgen_ids_total{generator=\"uuid-v4\"} 321"), quiet.metrics());
        }
    }

    @Test
    void aWrongOrMissingShardIsAnIllegalArgument() {
        try (Ids ids = builder("sharded").open()) {
            assertThrows(IllegalArgumentException.class, ids::nextLong);
            assertThrows(IllegalArgumentException.class, () -> ids.forShard(1024));
            assertThrows(IllegalArgumentException.class, () -> ids.scheme().shardOfKey("\ud83e"));
            assertEquals("shard -1 is not in 0..=1023 for the sharded layout",
                assertThrows(IllegalArgumentException.class, () -> ids.nextLongFor(-1)).getMessage());
        }
    }

    @Test
    void aClockRefusesAWrongId() {
        try (Ids lamport = builder("lamport").open(); Ids hlc = Ids.open("hlc")) {
            assertThrows(IdgenException.class, () -> lamport.observe(Long.MAX_VALUE));
            assertThrows(IdgenException.class, () -> hlc.observe(new UUID(1L << 62, 0)));
            assertThrows(IllegalArgumentException.class, () -> lamport.observe("no id"));
            assertThrows(IllegalArgumentException.class, () -> lamport.observe(-1));
        }
    }

    @Test
    void adviceNamesTheCallsOfJava() {
        assertAdvice("call nextLongFor(shard), or use the handle from withField(\"shard\", value)",
            Ids.forTest("sharded", 1)::nextLong);
        assertAdvice("open a handle with the builder's node(5) for this shard, or use the scheme sharded",
            () -> Ids.forTest("instagram", 1).nextLongFor(5));
        try (Ids hlc = Ids.open("hlc")) {
            String text = hlc.nextUuid().toString();
            assertAdvice("read it with the scheme's parseUuid(text, Form.UUID)", () -> hlc.observe(text));
            hlc.observe(hlc.scheme().parseUuid(text, Form.UUID));
        }
    }

    private static void assertAdvice(String advice, Executable call) {
        String message = assertThrows(IllegalArgumentException.class, call).getMessage();
        assertTrue(message.endsWith("; " + advice), message);
    }

    private static Ids.Builder builder(String scheme) {
        return Ids.builder(scheme).maxWait(Duration.ofMinutes(1));
    }
}
