package idgen;

import static idgen.Traveller.read;
import static idgen.Traveller.write;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.NotSerializableException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.api.parallel.ResourceAccessMode;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Handles in workers: shared, serialised, and without a reserve. */
@Timeout(500)
@Execution(ExecutionMode.CONCURRENT)
@ResourceLock(value = "redis", mode = ResourceAccessMode.READ)
class TravelTest {
    private static final String STORE = System.getenv("IDGEN_TEST_REDIS") + "?window=2s&idgen=travel_"
        + ProcessHandle.current().pid();

    @Test
    void tasksShareOneLeaseThatTheyCannotClose() throws Exception {
        assertSame(Ids.shared("ulid"), Ids.shared("ulid"));
        assertEquals(1, nodesOfTasks(() -> Ids.builder("snowflake").store(STORE).shared()).size());
    }

    @Test
    void copiesShareOneLease() throws Exception {
        String sent;
        try (Ids ids = Ids.builder("snowflake").store(STORE).open()) {
            sent = write(ids);
        }
        assertEquals(1, nodesOfTasks(() -> read(sent)).size());
        assertSame(read(sent), read(write(read(sent))));
    }

    @Test
    void aCopySharesTheLeaseOfItsOriginalAndOutlivesIt() throws Exception {
        Ids original = Ids.builder("snowflake").store(STORE).node(600).open();
        Ids copy = read(write(original));
        long last = original.nextLong();
        original.close();
        assertTrue(copy.nextLong() > last);
        assertEquals(600, copy.health().node().orElseThrow());
        assertThrows(IllegalStateException.class, () -> write(original));
    }

    @Test
    void aCopyStaysInItsFleetAndGetsThePasswordOnlyOnRequest() throws Exception {
        RedisTest.tellRedis("ACL SETUSER traveller on >sesame ~* &* +@all");
        String store = STORE.replace("://", "://traveller:sesame@") + "_login&nodes=300-399";
        List<String> sent = traveller(store);
        assertFalse(hasPassword(sent.get(0)));
        assertTrue(hasPassword(sent.get(1)));
        assertMatches("3\\d\\d", traveller(store, sent.get(0)));
        assertMatches("3\\d\\d", traveller(null, sent.get(1)));
        try (Ids given = Ids.builder("snowflake").store(store).open();
             Ids requested = Ids.builder("snowflake").store(store).sendPassword(true).open()) {
            assertFalse(hasPassword(write(given)));
            assertMatches("3\\d\\d", traveller(store, write(given)));
            assertTrue(hasPassword(write(requested)));
        }
    }

    @Test
    void aCopyRefusesAnotherFolderWithTheSamePath(@TempDir Path parent) throws Exception {
        Path folder = parent.resolve("state");
        String sent;
        try (Ids ids = Ids.builder("snowflake").store(folder.toString()).open()) {
            assertTrue(ids.isLocal());
            sent = write(ids);
        }
        assertMatches("\\d+", traveller(null, sent));
        Files.move(folder, parent.resolve("elsewhere"));
        Files.createDirectory(folder);
        assertMatches("refused: .*not the same store.*", traveller(null, sent));
    }

    @Test
    void copiesOfASequenceAreOneHandle(@TempDir Path folder) throws Exception {
        try (Sequence original = Sequence.builder("parcels").store(folder.toString()).createAt(500).open()) {
            long first = original.nextLong();
            Sequence copy = read(write(original));
            copy.close();
            assertSame(copy, read(write(original)));
            assertSame(copy, read(write(copy)));
            assertTrue(copy.nextLong() > first);
        }
    }

    @Test
    void aHandleWithoutAStoreTravelsUnlessItIsForTests() throws Exception {
        assertEquals(7, Traveller.<Ids>read(write(Ids.open("uuid-v7"))).nextUuid().version());
        assertThrows(NotSerializableException.class, () -> write(Ids.forTest("snowflake", 7)));
    }

    @Test
    void aBatchJobAndItsCopiesDeclineTheReserve() throws Exception {
        var builder = Ids.builder("snowflake").store(STORE + "_reserve&outage=6s").reserve(false);
        String sent;
        try (Ids original = builder.open()) {
            sent = write(original);
        }
        try (Ids job = builder.open(); Ids copy = read(sent); Ids service = builder.reserve(true).open()) {
            RedisTest.until(() -> service.nextLong() + job.nextLong() + copy.nextLong() != 0 && hasReserve(service));
            assertFalse(hasReserve(job) || hasReserve(copy));
        }
    }

    @Test
    void aBlockHasSeveralNodeIdsIfTheStoreHasRoom() {
        try (Ids ids = Ids.builder("snowflake").store(STORE).blockBits(3).maxWait(Duration.ofMinutes(1)).open()) {
            long[] made = ids.nextLongs(200_000);
            assertNotEquals(1, LongStream.of(made).map(id -> id >> 12 & 1023).distinct().count());
        }
        try (Ids ids = Ids.builder("snowflake").store(STORE + "_small&nodes=5-6").blockBits(3).open()) {
            assertTrue(Set.of(5L, 6L).contains(ids.health().node().orElseThrow()));
        }
    }

    @Test
    void handlersOfBothReleasesCatchAnEmptiedStore() {
        var builder = Sequence.builder("invoices").store(STORE + "_emptied&fleet=0123456789abcdef");
        assertTrue(assertThrows(IdgenException.class, builder::open).needsOperator());
    }

    private static boolean hasPassword(String sent) {
        return new String(Base64.getDecoder().decode(sent), ISO_8859_1).contains("sesame");
    }

    private static boolean hasReserve(Ids ids) {
        return !ids.health().reserve().orElse(Duration.ZERO).isZero();
    }

    private static Set<Long> nodesOfTasks(Callable<Ids> source) throws Exception {
        Callable<Long> task = () -> {
            try (Ids ids = source.call()) {
                return ids.scheme().inspect(ids.nextLong()).node().orElseThrow();
            }
        };
        var threads = Executors.newFixedThreadPool(4);
        try {
            Set<Long> nodes = new HashSet<>();
            for (var result : threads.invokeAll(Collections.nCopies(20, task))) {
                nodes.add(result.get());
            }
            return nodes;
        } finally {
            threads.shutdown();
        }
    }

    /** Runs another JVM, whose IDGEN_STORE is this store or unset. */
    private static List<String> traveller(String store, String... arguments) throws IOException {
        var command = new ArrayList<>(List.of(System.getProperty("java.home") + "/bin/java",
            "-XX:TieredStopAtLevel=1", "-cp", System.getProperty("java.class.path"), Traveller.class.getName()));
        command.addAll(List.of(arguments));
        var process = new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT);
        process.environment().compute("IDGEN_STORE", (name, inherited) -> store);
        return process.start().inputReader().lines().toList();
    }

    private static void assertMatches(String pattern, List<String> lines) {
        assertTrue(String.join(" ", lines).matches(pattern), lines.toString());
    }
}
