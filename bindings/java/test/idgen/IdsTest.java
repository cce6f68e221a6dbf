package idgen;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

class IdsTest {
    @TempDir
    static Path folder;

    record Order(@JsonFormat(shape = JsonFormat.Shape.STRING) long id, UUID token) {
    }

    @Test
    void anIdHasThePresentTimeAndTheNodeId() {
        try (Ids ids = snowflakes().node(5).open()) {
            Inspection found = ids.scheme().inspect(ids.nextLong());
            assertTrue(Duration.between(found.time().orElseThrow(), Instant.now()).abs().toSeconds() < 10);
            assertEquals(5, found.node().orElseThrow());
            assertEquals(found.node(), ids.health().node());
            assertEquals(Health.State.GOOD, ids.health().state());
            assertTrue(ids.canGenerate() && ids.clockGap().abs().toSeconds() == 0);
        }
    }

    @Test
    void rareIdsAreSpread() throws InterruptedException {
        HashSet<Long> shards = new HashSet<>();
        try (Ids ids = snowflakes().spread(true).open()) {
            for (int made = 0; made < 100; made++) {
                shards.add(ids.nextLong() % 64);
                Thread.sleep(2);
            }
        }
        assertTrue(shards.size() > 32);
    }

    @Test
    void allCallsShareOneOrderAlsoBeyondTheLayoutsRate() {
        try (Ids ids = snowflakes().open()) {
            long[] made = Stream.of(
                LongStream.generate(ids).limit(200_000).toArray(),
                ids.nextLongs(200_000),
                ids.nextStrings(1_000).stream().mapToLong(ids.scheme()::parseLong).toArray()
            ).flatMapToLong(LongStream::of).toArray();
            assertArrayEquals(LongStream.of(made).sorted().distinct().toArray(), made);
        }
    }

    @Test
    void threadsGetWholeUuidsInOrder() throws Exception {
        Callable<List<String>> make = () -> Stream.generate(Uuids::v7).limit(50_000).map(UUID::toString).toList();
        var all = new HashSet<String>();
        for (Future<List<String>> thread : Stream.generate(() -> inThread(make)).limit(4).toList()) {
            assertEquals(thread.get().stream().sorted().toList(), thread.get());
            all.addAll(thread.get());
        }
        assertEquals(200_000, all.size());
        assertEquals(List.of(7, 4), List.of(Uuids.v7().version(), Uuids.v4().version()));
    }

    @Test
    void aConfigurationFileIsAScheme() throws IOException {
        String settings = "[scheme]\nname = \"orders\"\nlike = \"snowflake\"\n";
        String file = Files.writeString(folder.resolve("orders.toml"), settings).toString();
        try (Ids ids = Ids.builder(file).store(folder.toString()).open()) {
            assertEquals("orders", Scheme.of(file).inspect(ids.nextLong()).scheme());
        }
    }

    @Test
    void aClosedHandleIsAnErrorAndItsNodeIdIsFree() {
        Ids ids = snowflakes().node(9).open();
        assertThrows(UnavailableException.class, snowflakes().node(9)::open);
        ids.close();
        ids.close();
        assertEach(IllegalStateException.class, ids::nextLong, ids::nextString, () -> ids.nextLongs(1), ids::health);
        snowflakes().node(9).open().close();
    }

    @Test
    void closingStopsThreadsThatUseTheHandle() throws InterruptedException {
        // The native library frees a handle in another way after 100,000 calls, and in a third if it is measured.
        for (int calls : new int[] {10, 1_000, 60_000, 150_000}) {
            closeWhileInUse(Ids.builder("uuid-v7").measured(false).open(), calls);
            closeWhileInUse(Ids.builder("uuid-v7").measured(true).open(), calls);
        }
    }

    private static void closeWhileInUse(Ids ids, int calls) throws InterruptedException {
        var busy = new CountDownLatch(2);
        Callable<Object> use = () -> {
            ids.nextUuids(calls);
            busy.countDown();
            return Stream.generate(ids::nextUuid).allMatch(id -> id.version() == 7);
        };
        List<Future<Object>> threads = List.of(inThread(use), inThread(use));
        busy.await();
        ids.close();
        System.gc();
        for (Future<Object> thread : threads) {
            Throwable ended = assertThrows(ExecutionException.class, thread::get).getCause();
            assertInstanceOf(IllegalStateException.class, ended);
        }
    }

    @Test
    void aTextIsNotCutOrNarrowed() {
        Direct.link();
        Scheme scheme = Scheme.of("snowflake");
        // The low byte of U+0131 is the digit 1.
        for (String text : List.of("1\u0131", "1\u00b2", "1\ud83e\udd80", "0".repeat(64) + "x", "")) {
            assertThrows(IllegalArgumentException.class, () -> scheme.parseLong(text), text);
        }
    }

    @Test
    void halfACharacterIsNeverReplaced() {
        Sequence.Builder sequence = Sequence.builder("tea\ud83c").store(folder.toString()).createAt(1);
        List<Executable> calls = List.of(
            () -> Uuids.ofName(5, "dns", "tea\ud83c"),
            () -> Uuids.ofName(5, "dns", "\udf75\ud83c"),
            () -> Scheme.of("sharded").shardOfKey("\udf75"),
            () -> Ids.builder("snowflake").store(folder + "/tea\ud83d").open(),
            sequence::open);
        for (Executable call : calls) {
            String message = assertThrows(IllegalArgumentException.class, call).getMessage();
            assertTrue(message.contains("unpaired surrogate"), message);
        }

        // This is the result of Python's uuid.uuid5.
        assertEquals("79781579-1dfa-5f71-87ee-42b394289c2e", Uuids.ofName(5, "dns", "tea\ud83c\udf75").toString());
    }

    @Test
    void aBusyHandleContinuesWithTheSameIdsAsTexts() {
        Ids texts = Ids.forTest("ulid", 1);
        Ids uuids = Ids.forTest("ulid", 1);
        Ids longs = Ids.forTest("snowflake", 1);
        Ids decimals = Ids.forTest("snowflake", 1);

        // The first 100,000 calls of a handle use JNI, and the later ones the class Direct.
        Direct.link();
        for (int call = 0; call < 101_000; call++) {
            String text = texts.nextString();
            UUID id = uuids.nextUuid();
            assertEquals(id, texts.scheme().parseUuid(text));
            assertEquals(text, uuids.scheme().format(id));
            assertEquals(decimals.nextString(), Long.toString(longs.nextLong()));
        }

        texts.close();
        assertThrows(IllegalStateException.class, texts::nextString);
    }

    @Test
    void wrongArgumentsAreRefused() {
        Ids ids = Ids.forTest("snowflake", 1);
        assertEach(IllegalArgumentException.class,
            () -> Ids.open("snowflak"),
            () -> snowflakes().node(1024).open(),
            () -> snowflakes().node(-1),
            () -> snowflakes().store("").open(),
            () -> snowflakes().maxWait(Duration.ofSeconds(-1)),
            () -> ids.nextLongs(-1),
            () -> ids.nextStrings(10_000_001),
            () -> ids.scheme().inspect(-1),
            () -> ids.scheme().inspect("1\0\ud800"),
            () -> ids.scheme().longsBetween(Instant.MAX, Instant.MIN));
        assertEach(NullPointerException.class, () -> Ids.open(null), () -> ids.fill(null));
    }

    @Test
    void noIdIsCutToFitAType() {
        Ids wide = Ids.forTest("ulid", 1);
        assertEach(UnsupportedOperationException.class,
            wide::nextLong,
            () -> wide.nextLongs(1),
            () -> wide.scheme().parseLong(wide.nextString()),
            Ids.forTest("snowflake", 1)::nextUuid);
    }

    @Test
    void anInternalErrorIsAnException() {
        Handle scheme = new Handle(Native.findScheme("ulid"));
        Direct.link();
        assertEquals(0, Direct.nextLong(scheme));

        String message = assertThrows(IdgenException.class, () -> scheme.call(Native::tryLong)).getMessage();
        assertTrue(message.contains("the handle has another type"), message);
    }

    @Test
    void aSequenceGoesOnAfterClose() {
        Sequence.Builder orders = Sequence.builder("orders").store(folder.toString());
        assertThrows(IllegalArgumentException.class, orders::open);
        Sequence first = orders.createAt(1000).open();
        assertEquals(1000, first.getAsLong());
        assertArrayEquals(LongStream.range(1001, 6001).toArray(), first.nextLongs(5_000));
        first.close();
        assertEach(IllegalStateException.class, first::nextLong, first::nextString);
        try (Sequence second = orders.open()) {
            assertEquals(List.of("6001", "6002"), second.nextStrings(2));
        }
    }

    @Test
    void aBusySequenceRepeatsAndSkipsNothing() throws Exception {
        Sequence.Builder busy = Sequence.builder("busy").store(folder.toString()).createAt(1);
        try (Sequence numbers = busy.open()) {
            Callable<long[]> take = () -> LongStream.range(0, 500_000)
                .map(call -> call % 9_999 == 0 ? numbers.nextLongs(1)[0] : numbers.nextLong()).toArray();
            Future<long[]> other = inThread(take);
            long[] own = take.call();
            assertArrayEquals(LongStream.of(own).sorted().toArray(), own);
            assertArrayEquals(LongStream.rangeClosed(1, 1_000_000).toArray(),
                LongStream.concat(LongStream.of(own), LongStream.of(other.get())).sorted().toArray());
        }
        try (Sequence numbers = busy.open()) {
            assertEquals(1_000_001, numbers.nextLong());
        }
    }

    @Test
    void errorsIgnoreTheContextLoader() throws Exception {
        URL[] jar = {Ids.class.getProtectionDomain().getCodeSource().getLocation()};
        Handle scheme = new Handle(Native.findScheme("ulid"));
        inThread(() -> {
            Thread.currentThread().setContextClassLoader(new URLClassLoader(jar, null));
            return assertThrows(IdgenException.class, () -> scheme.call(Native::tryLong));
        }).get();
    }

    @Test
    void aRelocationIsNamed() {
        // A name of the same length leaves a class file valid.
        var relocating = new ClassLoader(null) {
            @Override
            protected Class<?> findClass(String name) throws ClassNotFoundException {
                try (var file = Ids.class.getResourceAsStream(name.replace("moved.", "") + ".class")) {
                    String text = new String(file.readAllBytes(), ISO_8859_1);
                    byte[] moved = text.replace("idgen/", "moved/").getBytes(ISO_8859_1);
                    return defineClass(name, moved, 0, moved.length);
                } catch (IOException cause) {
                    throw new ClassNotFoundException(name, cause);
                }
            }
        };
        var error = assertThrows(UnsatisfiedLinkError.class, () -> Class.forName("moved.Native", true, relocating));
        assertTrue(error.getMessage().contains("idgen was relocated to moved"), error.getMessage());
    }

    @Test
    void jacksonWritesAnIdAsAString() throws IOException {
        var order = new Order(Ids.forTest("snowflake", 7).nextLong(), Uuids.v7());
        String json = new ObjectMapper().writeValueAsString(order);
        assertEquals("{\"id\":\"" + order.id() + "\",\"token\":\"" + order.token() + "\"}", json);
        assertEquals(order, new ObjectMapper().readValue(json, Order.class));
    }

    private static Ids.Builder snowflakes() {
        return Ids.builder("snowflake").store(folder.toString());
    }

    private static void assertEach(Class<? extends Throwable> expected, Executable... calls) {
        for (int at = 0; at < calls.length; at++) {
            assertThrows(expected, calls[at], "call " + at);
        }
    }

    private static <T> Future<T> inThread(Callable<T> call) {
        var task = new FutureTask<>(call);
        new Thread(task).start();
        return task;
    }
}
