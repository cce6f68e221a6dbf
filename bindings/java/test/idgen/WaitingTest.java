package idgen;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Calls that wait. There are more of them than carrier threads, so each must leave its carrier. */
@Timeout(500)
@ResourceLock("redis")
class WaitingTest {
    private static final String STORE =
        System.getenv("IDGEN_TEST_REDIS") + "?idgen=waiting_" + ProcessHandle.current().pid() + "&window=2s";
    private static final int CALLERS = Runtime.getRuntime().availableProcessors() + 12;

    /** A call on a virtual thread. */
    private record Caller(Thread thread, FutureTask<Long> result) {
        /** Starts the call, and returns when its thread has parked. */
        static Caller waiting(Callable<Long> call) throws InterruptedException {
            var result = new FutureTask<>(call);
            Thread thread = Thread.startVirtualThread(result);
            RedisTest.until(() -> thread.getState() == Thread.State.TIMED_WAITING || result.isDone());
            assertFalse(result.isDone(), "the call has ended without parking its thread");
            return new Caller(thread, result);
        }
    }

    @Test
    void theCallersOfASequenceParkAndAreServedInOrderOfArrival() throws Exception {
        String store = MetricsTest.setUp(STORE.replace("waiting_", "tickets_"));
        var create = new ProcessBuilder(
            System.getenv("IDGEN_TEST_COMMAND"), "sequence", "create", "tickets", "--ordered", "--store", store);
        assertEquals(0, create.redirectError(Redirect.INHERIT).start().waitFor());
        List<Caller> callers = new ArrayList<>();

        try (Sequence tickets = Sequence.builder("tickets").store(store).open()) {
            Callable<Long> asText = () -> Long.valueOf(tickets.nextString());
            RedisTest.tellRedis("CLIENT PAUSE 60000 WRITE");
            try {
                while (callers.size() < CALLERS) {
                    callers.add(Caller.waiting(callers.size() % 2 == 0 ? tickets::nextLong : asText));
                }
                assertAnInterruptEnds(Caller.waiting(tickets::nextLong));
            } finally {
                RedisTest.tellRedis("CLIENT UNPAUSE");
            }

            for (int at = 0; at < CALLERS; at++) {
                assertEquals(at + 1, callers.get(at).result().get());
            }
        }
    }

    @Test
    void theCallersOfASequenceShareTheFailureOfTheRequestAheadOfThem() throws Exception {
        var queue = new CallerQueue("tickets");
        var hasFailed = new AtomicBoolean();
        Caller first = Caller.waiting(() -> queue.take(() -> null, () -> {
            while (!hasFailed.get()) {
                LockSupport.parkNanos(1_000_000);
            }
            throw new UnavailableException("the store is down");
        }));
        Caller second = Caller.waiting(() -> queue.take(() -> null, () -> 2L));

        hasFailed.set(true);
        for (Caller caller : List.of(first, second)) {
            Throwable failure = assertThrows(ExecutionException.class, caller.result()::get).getCause();
            assertEquals("the store is down", failure.getMessage());
        }
        assertEquals(3, queue.take(() -> null, () -> 3));
    }

    @Test
    void theCallersOfAGeneratorPark() throws Exception {
        List<Caller> callers = new ArrayList<>();

        try (Ids ids = Ids.builder("snowflake").store(STORE).maxWait(Duration.ofDays(1)).open()) {
            List<Callable<Long>> calls =
                List.of(ids::nextLong, () -> Long.valueOf(ids.nextString()), () -> ids.nextLongs(2_000)[1_999]);
            RedisTest.tellRedis("CLIENT PAUSE 60000 WRITE");
            try {
                RedisTest.until(() -> !ids.canGenerate());
                while (callers.size() < CALLERS) {
                    callers.add(Caller.waiting(calls.get(callers.size() % calls.size())));
                }
                assertAnInterruptEnds(Caller.waiting(ids::nextLong));
            } finally {
                RedisTest.tellRedis("CLIENT UNPAUSE");
            }

            var made = new HashSet<Long>();
            for (Caller caller : callers) {
                assertTrue(made.add(caller.result().get()));
            }
        }
    }

    @Test
    void aBatchWaitsForTheClockAndAnInterruptedThreadStillCloses(@TempDir Path folder) throws Exception {
        String text =
            "[scheme]\nname = 'narrow'\nlayout = 'tick=41:node=18:sequence=4'\nepoch = 2024-01-01\ntick = '1ms'";
        String file = Files.writeString(folder.resolve("narrow.toml"), text).toString();
        Ids.Builder builder = Ids.builder(file).node(1).maxWait(Duration.ofMinutes(1));
        Ids ids = builder.open();

        long[] made = ids.nextLongs(20_000);
        assertArrayEquals(LongStream.of(made).sorted().distinct().toArray(), made);

        Thread.currentThread().interrupt();
        ids.close();
        assertTrue(Thread.interrupted());
        builder.open().close();
    }

    private static void assertAnInterruptEnds(Caller caller) {
        caller.thread().interrupt();
        Throwable failure = assertThrows(ExecutionException.class, caller.result()::get).getCause();
        assertInstanceOf(UnavailableException.class, failure);
        assertTrue(failure.getMessage().contains("interrupted"), failure.getMessage());
    }
}
