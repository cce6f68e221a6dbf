package idgen;

import static idgen.Traveller.read;
import static idgen.Traveller.write;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.lang.ref.WeakReference;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.ThrowingConsumer;
import org.junit.jupiter.api.io.TempDir;

/** The life of a handle: closing, copying and collecting. A derived handle lives as a plain one does. */
@Timeout(500)
class LivesTest {
    /** What 0.1.3 writes for {@code forShard(1).forShard(42)} of "sharded", without the description of its store. */
    private static final String RELEASED_CHAIN =
        "rO0ABXNyAA9pZGdlbi5XaXRoRmllbGQAAAAAAAAAAAIAA0oABXZhbHVlTAADaWRzdAALTGlkZ2VuL0lkcztMAARuYW1ldAASTGphdmEv"
        + "bGFuZy9TdHJpbmc7eHAAAAAAAAAAKnNxAH4AAAAAAAAAAAABc3IADmlkZ2VuLlNldHRpbmdzAAAAAAAAAAACAApJAAlibG9ja0JpdHNa"
        + "AA9kZWNsaW5lc1Jlc2VydmVKAAxtYXhXYWl0TmFub3NaAAhtZWFzdXJlZEoABG5vZGVaAA1zZW5kc1Bhc3N3b3JkWgAGc3ByZWFkTAAG"
        + "b3JpZ2lucQB+AAJMAAZzY2hlbWVxAH4AAkwABXN0b3JlcQB+AAJ4cAAAAAAA//////////8A//////////8AAHB0AAdzaGFyZGVkcHQA"
        + "BXNoYXJkcQB+AAg=";

    @TempDir
    static Path folder;

    enum Kind {
        PLAIN("tick=41:node=6:sequence=16"),
        DERIVED("tick=41:node=6:sequence=6:kind(data)=2:shard(data)=8");

        private final String layout;

        Kind(String layout) {
            this.layout = layout;
        }

        Ids.Builder builder(long node) throws IOException {
            String text = "[scheme]\nname = 'lives%d'\nlayout = '%s'\nepoch = 2024-01-01\ntick = '1ms'";
            Path file = Files.writeString(folder.resolve(this + ".toml"), text.formatted(ordinal(), layout));
            return Ids.builder(file.toString()).node(node).maxWait(Duration.ofMinutes(1));
        }

        /** Returns the handle that makes the ids. */
        Ids of(Ids opened) {
            return this == PLAIN ? opened : opened.forShard(1).withField("kind", 2).forShard(42);
        }
    }

    @TestFactory
    Stream<DynamicTest> aClosedHandleIsAnError() {
        return each(kind -> {
            Ids kept;
            try (Ids opened = kind.builder(1).open()) {
                Ids ids = kind.of(opened);
                kept = kind.of(opened);
                ids.close();
                ids.close();
                assertThrows(IllegalStateException.class, ids::nextLong);
            }
            assertThrows(IllegalStateException.class, kept::nextLong);
            assertThrows(IllegalStateException.class, () -> write(kept));
            kind.builder(1).open().close();
        });
    }

    @TestFactory
    Stream<DynamicTest> allCopiesAreOneHandleThatStaysOpen() {
        return each(kind -> {
            Ids copy;
            try (Ids opened = kind.builder(2).open()) {
                String sent = write(kind.of(opened));
                copy = read(sent);
                assertSame(copy, read(sent));
            }
            for (int task = 0; task < 2; task++) {
                try (copy) {
                    long id = copy.nextLong();
                    assertEquals(2, copy.scheme().inspect(id).node().orElseThrow());
                    assertFalse(kind == Kind.DERIVED && id % 1024 != (2 << 8 | 42));
                }
            }
            assertSame(copy, read(write(copy)));
        });
    }

    @TestFactory
    Stream<DynamicTest> aHandleKeepsItsNodeIdUntilItIsCollected() {
        return each(kind -> {
            Ids.Builder builder = kind.builder(3);
            Ids[] kept = {kind.of(builder.open())};
            System.gc();
            assertFalse(opens(builder));
            kept[0].nextLong();
            kept[0] = null;
            RedisTest.until(() -> {
                System.gc();
                return opens(builder);
            });
        });
    }

    @Test
    void aDerivedHandleKeepsNoParent() throws Exception {
        try (Ids opened = Ids.open("sharded")) {
            Ids ids = opened.forShard(0);
            int size = write(ids).length();
            var forgotten = List.of(new WeakReference<>(ids), new WeakReference<Ids>(read(write(ids))));
            for (int shard = 0; shard < 10_000; shard++) {
                ids = ids.forShard(shard % 1024);
            }
            RedisTest.until(() -> {
                System.gc();
                return forgotten.stream().allMatch(handle -> handle.get() == null);
            });
            assertEquals(size, write(ids).length());
        }
    }

    @Test
    void theChainInAReleasedStreamLoads() throws Exception {
        assertEquals(42, Traveller.<Ids>read(RELEASED_CHAIN).nextLong() % 1024);
    }

    private static boolean opens(Ids.Builder builder) {
        try {
            builder.open().close();
            return true;
        } catch (UnavailableException held) {
            return false;
        }
    }

    private static Stream<DynamicTest> each(ThrowingConsumer<Kind> test) {
        return DynamicTest.stream(Stream.of(Kind.values()).iterator(), Kind::name, test);
    }
}
