package bench;

import com.fasterxml.uuid.Generators;
import com.fasterxml.uuid.NoArgGenerator;
import com.github.f4b6a3.ulid.Ulid;
import com.github.f4b6a3.ulid.UlidCreator;
import com.github.f4b6a3.uuid.UuidCreator;
import idgen.Ids;
import idgen.Scheme;
import idgen.Sequence;
import idgen.Uuids;
import io.hypersistence.tsid.TSID;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.LongStream;
import me.ahoo.cosid.CosId;
import me.ahoo.cosid.IdGenerator;
import me.ahoo.cosid.segment.IdSegmentDistributor;
import me.ahoo.cosid.segment.SegmentChainId;
import me.ahoo.cosid.snowflake.MillisecondSnowflakeId;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Fork;
import org.openjdk.jmh.annotations.Measurement;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OperationsPerInvocation;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.TearDown;
import org.openjdk.jmh.annotations.Threads;
import org.openjdk.jmh.annotations.Warmup;

/**
 * idgen beside its peers. Both snowflakes have 18 sequence bits, so neither waits for the clock. {@link Rounds} runs
 * the cases.
 */
@State(Scope.Benchmark)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.NANOSECONDS)
@Warmup(iterations = 0)
@Measurement(iterations = 1, time = 100, timeUnit = TimeUnit.MILLISECONDS)
@Fork(0)
public class Compare {
    private static final int BATCH = 64;

    // JMH creates a state for each case in each round. These are static, so that they are opened and warmed up once.
    private static Ids snowflakes = Ids.open("bindings/roomy.toml");
    private static Ids measured = Ids.builder("bindings/roomy.toml").measured(true).open();
    private static Ids ulids = Ids.open("ulid");
    private static Ids uuids = Ids.open("uuid-v7");
    private static Scheme ulidScheme = Scheme.of("ulid");
    private static Sequence numbers = Sequence.builder("bench").createAt(1).open();
    private static IdGenerator cosId = new MillisecondSnowflakeId(CosId.COSID_EPOCH, 41, 4, 18, 1);
    /** Its segments come from memory, and ours from a folder. */
    private static IdGenerator chain = new SegmentChainId(new Segments("bench", "bench", 100_000, new AtomicLong()));
    private static TSID.Factory tsids = TSID.Factory.builder().withNodeBits(4).withNode(1).build();
    private static NoArgGenerator generator = Generators.timeBasedEpochGenerator();

    private final long[] batch = new long[BATCH];
    private final String ulidText = ulids.nextString();
    private final UUID ulid = ulids.nextUuid();

    private record Segments(String getNamespace, String getName, long getStep, AtomicLong last)
        implements IdSegmentDistributor {
        @Override
        public long nextMaxId(long step) {
            return last.addAndGet(step);
        }
    }

    /** The usual layout has room for 4,096 ids a millisecond. A call that fails ends the benchmark. */
    @State(Scope.Benchmark)
    @BenchmarkMode(Mode.Throughput)
    @OutputTimeUnit(TimeUnit.MILLISECONDS)
    @Warmup(iterations = 1, time = 1)
    @Measurement(iterations = 3, time = 2)
    @Fork(1)
    public static class FullLayout {
        private final Ids ids = Ids.open("snowflake");

        @Benchmark
        @Threads(8)
        public long on8Threads() {
            return ids.nextLong();
        }

        @Benchmark
        @Threads(32)
        public long on32Threads() {
            return ids.nextLong();
        }

        @Benchmark
        @Threads(200)
        public long on200Threads() {
            return ids.nextLong();
        }
    }

    @Benchmark
    public long snowflakeIdgen() {
        return snowflakes.nextLong();
    }

    @Benchmark
    public long snowflakeMeasuredIdgen() {
        return measured.nextLong();
    }

    @Benchmark
    public long snowflakeCosId() {
        return cosId.generate();
    }

    @Benchmark
    public long snowflakeTsid() {
        return tsids.generate().toLong();
    }

    @Benchmark
    public UUID uuid7Idgen() {
        return Uuids.v7();
    }

    @Benchmark
    public UUID uuid7JavaUuidGenerator() {
        return generator.generate();
    }

    @Benchmark
    public UUID uuid7UuidCreator() {
        return UuidCreator.getTimeOrderedEpochFast();
    }

    @Benchmark
    public String uuid7TextIdgen() {
        return uuids.nextString();
    }

    @Benchmark
    public String uuid7ToStringIdgen() {
        return Uuids.v7().toString();
    }

    @Benchmark
    public String uuid7TextJavaUuidGenerator() {
        return generator.generate().toString();
    }

    @Benchmark
    public String ulidIdgen() {
        return ulids.nextString();
    }

    @Benchmark
    public String ulidUlidCreator() {
        return UlidCreator.getMonotonicUlid().toString();
    }

    @Benchmark
    @Threads(2)
    public String ulidTwoThreadsIdgen() {
        return ulidIdgen();
    }

    @Benchmark
    @Threads(2)
    public String ulidTwoThreadsUlidCreator() {
        return ulidUlidCreator();
    }

    @Benchmark
    public UUID ulidParseIdgen() {
        return ulidScheme.parseUuid(ulidText);
    }

    @Benchmark
    public UUID ulidParseUlidCreator() {
        return Ulid.from(ulidText).toUuid();
    }

    @Benchmark
    public String ulidFormatIdgen() {
        return ulidScheme.format(ulid);
    }

    @Benchmark
    public String ulidFormatUlidCreator() {
        return Ulid.from(ulid).toString();
    }

    @Benchmark
    public String sequenceTextIdgen() {
        return numbers.nextString();
    }

    @Benchmark
    public long sequenceIdgen() {
        return numbers.nextLong();
    }

    @Benchmark
    public long sequenceCosId() {
        return chain.generate();
    }

    @Benchmark
    @OperationsPerInvocation(BATCH)
    public long[] fillIdgen() {
        snowflakes.fill(batch);
        return batch;
    }

    @TearDown
    public void check() {
        if (LongStream.of(fillIdgen()).distinct().count() != BATCH || batch[BATCH - 1] >= snowflakeIdgen()) {
            throw new AssertionError("the ids repeat, or are out of order");
        }
    }
}
