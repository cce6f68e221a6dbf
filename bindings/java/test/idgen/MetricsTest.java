package idgen;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.lang.ref.Reference;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;

@Timeout(500)
class MetricsTest {
    private static final URI REDIS = URI.create(System.getenv("IDGEN_TEST_REDIS"));
    /** After this many calls, a handle takes a faster path. */
    private static final int BUSY = 100_001;

    @Test
    void eachIdAndEachFailureCountsOnce(@TempDir Path folder) {
        try (Ids ids = builder("sharded", folder.toString()).open(); Ids shard = ids.forShard(3);
             Ids wide = builder("uuid-v7", folder.toString()).open()) {
            for (int round = 1; round <= 2; round++) {
                ids.nextLongFor(3);
                ids.nextStringFor(3);
                shard.nextLong();
                shard.getAsLong();
                shard.nextString();
                shard.nextStrings(5);
                shard.fill(new long[10]);
                shard.nextLongs(2_000);
                wide.nextUuid();
                wide.nextUuids(9);
                assertThrows(IllegalArgumentException.class, ids::nextLong);
                assertThrows(IllegalArgumentException.class, () -> ids.nextLongs(2));
                assertThrows(IllegalArgumentException.class, () -> ids.nextLongFor(1024));

                for (int call = 0; call < BUSY; call++) {
                    ids.nextLongFor(3);
                    shard.nextLong();
                }
                assertEquals(round * (2_020 + 2 * BUSY), value(ids.metrics(), "idgen_ids_total{"));
                assertEquals(round * 10, value(wide.metrics(), "idgen_ids_total{"));
                assertEquals(round * 3, value(ids.metrics(), "idgen_generation_errors_total{"));
                assertEquals(0, value(ids.metrics(), "idgen_collisions_detected_total{"));
            }
        }
    }

    @Test
    void numbersThatAreTakenInAdvanceDoNotCount(@TempDir Path folder) {
        try (Sequence numbers = Sequence.builder("in-advance").store(folder.toString()).createAt(1).open()) {
            for (int round = 1; round <= 20; round++) {
                for (int call = 0; call < 120_181; call++) {
                    numbers.nextLong();
                }
                String text = round % 2 == 0 ? Ids.allMetrics() : Ids.prometheusMetrics();
                assertEquals(round * 120_181, value(text, "idgen_sequence_numbers_total{sequence=\"in-advance\"}"));
            }
        }
    }

    @Test
    void prometheusFormatNamesCountersWithTheirSuffix() {
        assertTrue(Ids.prometheusMetrics().contains("# TYPE idgen_sequence_numbers_total counter\n"));
        assertFalse(Ids.prometheusMetrics().contains("# EOF"));
    }

    @Test
    @ResourceLock("redis")
    void closingABusyMeasuredHandleClosesItsConnection() throws Exception {
        try (var relay = new Relay()) {
            Ids ids = builder("snowflake", relay.store("closed")).open();
            for (int call = 0; call < BUSY; call++) {
                ids.nextLong();
            }
            assertTrue(relay.open.get() > 0);

            ids.close();
            long deadline = System.nanoTime() + Duration.ofSeconds(60).toNanos();
            RedisTest.until(() -> relay.open.get() == 0 || System.nanoTime() > deadline);
            assertEquals(0, relay.open.get());
            assertThrows(IllegalStateException.class, ids::nextLong);
            Reference.reachabilityFence(ids);
        }
    }

    @Test
    @ResourceLock("redis")
    void readingEachSequenceDoesNotCheckEachInTheStore() throws Exception {
        try (var relay = new Relay();
             Sequence numbers = Sequence.builder("read").store(setUp(relay.store("read"))).createAt(1).open()) {
            numbers.nextLong();
            int before = relay.requests.get();
            for (int reading = 0; reading < 200; reading++) {
                assertEquals(1, value(numbers.metrics(), "idgen_sequence_numbers_total{"));
                Thread.sleep(5);
            }
            assertTrue(relay.requests.get() - before < 50, relay.requests.get() - before + " requests");
        }
    }

    private static Ids.Builder builder(String scheme, String store) {
        return Ids.builder(scheme).store(store).measured(true).maxWait(Duration.ofMinutes(1));
    }

    /** Returns the address of a new fleet, in which sequences can be created. */
    static String setUp(String store) throws IOException {
        var command = new ProcessBuilder(System.getenv("IDGEN_TEST_COMMAND"), "store", "setup", store, "--json");
        Process process = command.redirectError(ProcessBuilder.Redirect.INHERIT).start();
        return new ObjectMapper().readTree(process.getInputStream()).get("address").asText();
    }

    private static long value(String text, String series) {
        String line = text.lines().filter(each -> each.startsWith(series)).findFirst().orElseThrow();
        return Long.parseLong(line.substring(line.lastIndexOf(' ') + 1));
    }

    /** Forwards connections to Redis, which other tests use too, and counts them. */
    private static final class Relay implements AutoCloseable {
        final AtomicInteger open = new AtomicInteger();
        final AtomicInteger requests = new AtomicInteger();
        private final ServerSocket listener = new ServerSocket(0, 8, InetAddress.getByName("127.0.0.1"));

        private interface Task {
            void run() throws IOException;
        }

        Relay() throws IOException {
            start(() -> {
                while (true) {
                    Socket client = listener.accept();
                    start(() -> forward(client));
                }
            });
        }

        String store(String name) {
            return "redis://127.0.0.1:%d?idgen=%s_%d&window=2s"
                .formatted(listener.getLocalPort(), name, ProcessHandle.current().pid());
        }

        @Override
        public void close() throws IOException {
            listener.close();
        }

        private void forward(Socket client) throws IOException {
            open.incrementAndGet();
            try (client; var server = new Socket(REDIS.getHost(), REDIS.getPort())) {
                start(() -> server.getInputStream().transferTo(client.getOutputStream()));
                byte[] buffer = new byte[65_536];
                for (int length; (length = client.getInputStream().read(buffer)) > 0;) {
                    requests.incrementAndGet();
                    server.getOutputStream().write(buffer, 0, length);
                }
            } finally {
                open.decrementAndGet();
            }
        }

        private static void start(Task task) {
            var thread = new Thread(() -> {
                try {
                    task.run();
                } catch (IOException closed) {
                    // Each task ends when its socket is closed.
                }
            });
            thread.setDaemon(true);
            thread.start();
        }
    }
}
