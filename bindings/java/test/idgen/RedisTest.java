package idgen;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.File;
import java.io.IOException;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.logging.Level;
import java.util.logging.Logger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;

@Timeout(500)
class RedisTest {
    private static final URI REDIS = URI.create(System.getenv("IDGEN_TEST_REDIS"));
    private static final String STORE = REDIS + "?idgen=java_" + ProcessHandle.current().pid() + "&window=2s";

    @Test
    @ResourceLock("redis")
    void anOutageIsLoggedAndAWaitCanBeInterrupted() throws Exception {
        List<Level> levels = new CopyOnWriteArrayList<>();
        Logger logger = Logger.getLogger("idgen");
        logger.setFilter(event -> !levels.add(event.getLevel()));
        try (Ids patient = Ids.builder("snowflake").store(STORE).maxWait(Duration.ofDays(1)).open();
             Ids hasty = Ids.builder("snowflake").store(STORE).maxWait(Duration.ZERO).open()) {
            long before = patient.nextLong();
            tellRedis("CLIENT PAUSE 60000 WRITE");
            try {
                until(() -> fails(hasty) && patient.health().state() != Health.State.GOOD);
                Thread.currentThread().interrupt();
                assertThrows(UnavailableException.class, () -> patient.nextLongs(10_000_000));
                assertTrue(Thread.interrupted());
            } finally {
                tellRedis("CLIENT UNPAUSE");
            }
            assertTrue(patient.nextLong() > before);
            until(() -> levels.contains(Level.WARNING));
        } finally {
            logger.setFilter(null);
        }
    }

    @Test
    void eachWayToEndGivesBackTheNodeIdAfterTheHooks() throws Exception {
        for (String ending : List.of("return", "exit", "sigterm")) {
            Process process = java(List.of(), Ending.class, STORE, ending);
            var output = process.inputReader();
            long first = Long.parseLong(output.readLine());
            if (ending.equals("sigterm")) {
                process.toHandle().destroy();
            }
            assertTrue(Long.parseLong(output.readLine()) > first);
            process.waitFor();
            Ids.builder("snowflake").store(STORE).node(Ending.NODE).open().close();
        }
    }

    @Test
    void memoryThreadsAndDescriptorsStayFlat(@TempDir Path folder) throws Exception {
        // The heap is in memory from the start, so growth is native. It is large enough that no
        // collection frees the closed handles.
        var heap = List.of("-Xms256m", "-Xmx256m", "-Xmn200m", "-XX:+AlwaysPreTouch", "-XX:TieredStopAtLevel=1");
        Process process = java(heap, Growth.class, STORE, folder.toString());
        List<String> lines = process.inputReader().lines().toList();
        assertEquals(3, lines.size());
        for (String line : lines) {
            String[] growth = line.split(" ");
            assertTrue(Long.parseLong(growth[1]) < 6_000, line);
            assertTrue(Long.parseLong(growth[2]) <= 2 && Long.parseLong(growth[3]) <= 2, line);
        }
    }

    @Test
    void reloadsLeaveNothingBehind(@TempDir Path folder) throws Exception {
        Path library = folder.resolve("library.so");
        String resource = java(List.of(), Library.class).inputReader().readLine();
        Files.copy(Ids.class.getResourceAsStream("/" + resource), library);
        var options = List.of("-Xms256m", "-Xmx256m", "-XX:+AlwaysPreTouch", "-XX:TieredStopAtLevel=1",
            "-Didgen.library=" + library);
        // Leaked node ids would use up the range.
        String store = STORE.replace("java_", "reloads_") + "&nodes=0-31";
        String line = java(options, Reloads.class, store).inputReader().readLine();
        long[] left = Stream.of(line.split(" ")).mapToLong(Long::parseLong).toArray();
        assertTrue(left[0] == 0 && left[1] < 12_000 && left[2] <= 2 && left[3] <= 2, line);
    }

    @Test
    void threadsNeedNoDirectMemoryOfTheirOwn() throws Exception {
        assertEquals(0, java(List.of("-XX:MaxDirectMemorySize=128k", "-Xmx256m"), Crowd.class).waitFor());
    }

    @Test
    void theWaitOnANewServerIsLogged() throws Exception {
        List<String> shown = new CopyOnWriteArrayList<>();
        Logger logger = Logger.getLogger("idgen");
        logger.setFilter(event -> !shown.add(event.getLevel() + " " + event.getMessage()));
        try {
            Ids.builder("js53").store(STORE).open().close();
            until(() -> shown.stream().anyMatch(line -> line.matches("INFO waiting .*js53.*")));
        } finally {
            logger.setFilter(null);
        }
    }

    static Process java(List<String> options, Class<?> main, String... arguments) throws IOException {
        var command = new ArrayList<>(List.of(System.getProperty("java.home") + File.separator + "bin/java"));
        command.addAll(options);
        command.addAll(List.of("-cp", System.getProperty("java.class.path"), main.getName()));
        command.addAll(List.of(arguments));
        return new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    }

    static void tellRedis(String command) throws IOException {
        try (var socket = new Socket(REDIS.getHost(), REDIS.getPort())) {
            socket.getOutputStream().write((command + "\r\n").getBytes(StandardCharsets.US_ASCII));
            assertEquals('+', socket.getInputStream().read());
        }
    }

    private static boolean fails(Ids ids) {
        try {
            ids.nextLong();
            return false;
        } catch (UnavailableException expected) {
            return true;
        }
    }

    static void until(BooleanSupplier condition) throws InterruptedException {
        while (!condition.getAsBoolean()) {
            TimeUnit.MILLISECONDS.sleep(10);
        }
    }
}
