import com.fasterxml.uuid.Generators;
import com.fasterxml.uuid.Logger;
import com.fasterxml.uuid.NoArgGenerator;
import idgen.Ids;
import idgen.Uuids;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.UUID;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Measures idgen beside other generators, in turns, and prints a table of medians. The arguments are a
 * configuration file, and a folder for the lease.
 */
final class Compare {
    private static final int ROUNDS = 21;
    /** A turn counts with the median of its bursts, so a burst that the system interrupts does no harm. */
    private static final int BURSTS = 51;
    private static final int BURST_CALLS = 2_000;
    private static final int PACED_CALLS = 15;
    private static final int KEPT = 1023;
    private static final long[] LONGS = new long[KEPT + 1];
    private static final Object[] OBJECTS = new Object[KEPT + 1];

    /** Each case has a loop of its own, so that the compiler sees one call target, as in a program. */
    private record Case(String name, Supplier<?> next, IntConsumer loop) {
    }

    /** The usual snowflake of Java programs, with 18 bits of sequence. */
    private static final class Baseline {
        private long last;
        private long sequence;

        synchronized long next() {
            long now = Math.max(System.currentTimeMillis(), last);
            sequence = now == last ? sequence + 1 : 0;
            last = now;
            return (now - 1_704_067_200_000L) << 22 | 1 << 18 | sequence;
        }
    }

    private Compare() {
    }

    public static void main(String[] arguments) {
        System.out.println("| id | generator | ns, tight loop | ratio | ns, 1,000 a second | ratio |");
        try (Ids ids = Ids.builder(arguments[0]).store(arguments[1]).open()) {
            compareLongs(ids, new Baseline());
        }
        // java-uuid-generator prints a warning for each tick that it uses up.
        Logger.setLogLevel(Logger.LOG_NOTHING);
        compareUuids(Generators.timeBasedGenerator());
    }

    private static void compareLongs(Ids ids, Baseline baseline) {
        compare("long", List.of(
            new Case("idgen", ids::nextLong, calls -> {
                for (int call = 0; call < calls; call++) {
                    LONGS[call & KEPT] = ids.nextLong();
                }
            }),
            new Case("a lock and a clock", baseline::next, calls -> {
                for (int call = 0; call < calls; call++) {
                    LONGS[call & KEPT] = baseline.next();
                }
            })));
    }

    private static void compareUuids(NoArgGenerator timeBased) {
        compare("UUID", List.of(
            new Case("idgen", Uuids::v7, calls -> {
                for (int call = 0; call < calls; call++) {
                    OBJECTS[call & KEPT] = Uuids.v7();
                }
            }),
            new Case("UUID.randomUUID", UUID::randomUUID, calls -> {
                for (int call = 0; call < calls; call++) {
                    OBJECTS[call & KEPT] = UUID.randomUUID();
                }
            }),
            new Case("java-uuid-generator, version 1", timeBased::generate, calls -> {
                for (int call = 0; call < calls; call++) {
                    OBJECTS[call & KEPT] = timeBased.generate();
                }
            })));
    }

    private static void compare(String task, List<Case> cases) {
        for (Case each : cases) {
            if (Stream.generate(each.next()).limit(200_000).distinct().count() != 200_000) {
                throw new AssertionError(each.name() + " has repeated an id");
            }
            IntStream.range(0, 50_000).forEach(warmUp -> time(each.loop(), 20));
        }
        double[][] tight = new double[cases.size()][ROUNDS];
        double[][] paced = new double[cases.size()][ROUNDS];
        for (int round = 0; round < ROUNDS; round++) {
            for (int at = 0; at < cases.size(); at++) {
                tight[at][round] = tight(cases.get(at).loop());
            }
        }
        // The thread that caches the time for a tight loop ends.
        LockSupport.parkNanos(2_000_000_000);
        for (int round = 0; round < ROUNDS; round++) {
            for (int at = 0; at < cases.size(); at++) {
                IntConsumer loop = cases.get(at).loop();
                paced[at][round] = paced(loop, 1) - paced(loop, 0);
            }
        }
        for (int at = 0; at < cases.size(); at++) {
            System.out.printf(Locale.ROOT, "| %s | %s | %.1f | %.1f | %.0f | %.1f |%n", task, cases.get(at).name(),
                median(tight[at]), ratio(tight[at], tight[0]), median(paced[at]), ratio(paced[at], paced[0]));
        }
    }

    private static double time(IntConsumer loop, int calls) {
        long begun = System.nanoTime();
        loop.accept(calls);
        return System.nanoTime() - begun;
    }

    private static double tight(IntConsumer loop) {
        return median(IntStream.range(0, BURSTS).mapToDouble(burst -> time(loop, BURST_CALLS)).toArray()) / BURST_CALLS;
    }

    private static double paced(IntConsumer loop, int calls) {
        double[] times = new double[PACED_CALLS];
        for (int at = 0; at < times.length; at++) {
            LockSupport.parkNanos(1_000_000);
            times[at] = time(loop, calls);
        }
        return median(times);
    }

    private static double ratio(double[] times, double[] ours) {
        return median(IntStream.range(0, ROUNDS).mapToDouble(round -> times[round] / ours[round]).toArray());
    }

    private static double median(double[] values) {
        return Arrays.stream(values).sorted().toArray()[values.length / 2];
    }
}
