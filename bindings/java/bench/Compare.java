package bench;

import com.fasterxml.uuid.Generators;
import com.fasterxml.uuid.NoArgGenerator;
import com.github.f4b6a3.ulid.UlidCreator;
import com.github.f4b6a3.uuid.UuidCreator;
import idgen.Ids;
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

/** idgen beside its peers. Both snowflakes have 18 sequence bits, so neither waits for the clock. */
@State(Scope.Benchmark)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.NANOSECONDS)
@Warmup(iterations = 2, time = 1)
@Measurement(iterations = 7, time = 300, timeUnit = TimeUnit.MILLISECONDS)
@Fork(1)
public class Compare {
    private static final int BATCH = 64;

    private final Ids snowflakes = Ids.open("bindings/roomy.toml");
    private final Ids measured = Ids.builder("bindings/roomy.toml").measured(true).open();
    private final Ids ulids = Ids.open("ulid");
    private final Ids uuids = Ids.open("uuid-v7");
    private final Sequence numbers = Sequence.builder("bench").createAt(1).open();
    private final long[] batch = new long[BATCH];
    private final IdGenerator cosId = new MillisecondSnowflakeId(CosId.COSID_EPOCH, 41, 4, 18, 1);
    /** Its segments come from memory, and ours from a folder. */
    private final IdGenerator chain = new SegmentChainId(new Segments("bench", "bench", 100_000, new AtomicLong()));
    private final TSID.Factory tsids = TSID.Factory.builder().withNodeBits(4).withNode(1).build();
    private final NoArgGenerator generator = Generators.timeBasedEpochGenerator();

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
