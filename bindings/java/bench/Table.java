package bench;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import java.io.IOException;
import java.io.InputStream;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.IntFunction;
import java.util.function.IntToLongFunction;
import java.util.function.IntUnaryOperator;
import java.util.regex.Pattern;

/**
 * Times calls beside their peers. All take turns in each round, which JMH cannot do with a table of lambdas.
 *
 * <p>The figures are medians of the thread's CPU time, in nanoseconds per call. A call's limit is the time of its best
 * peer or of two empty calls into a native library, whichever is more.
 */
final class Table {
    private static final int WARMUP_ROUNDS = 15;
    private static final int ROUNDS = 11;
    private static final long TURN_NANOS = 5_000_000;
    private static final ThreadMXBean THREADS = ManagementFactory.getThreadMXBean();

    @SuppressWarnings("restricted")
    private static final MethodHandle ABS = Linker.nativeLinker().downcallHandle(
        Linker.nativeLinker().defaultLookup().findOrThrow("abs"),
        FunctionDescriptor.of(JAVA_INT, JAVA_INT),
        Linker.Option.critical(false));

    private final Pattern chosen;
    private final List<Row> rows = new ArrayList<>();
    private final Contender emptyCall = new Contender("", null, Table::emptyCall);

    Table(String pattern) {
        chosen = Pattern.compile(pattern);
    }

    /** One of idgen's calls on one kind of input. */
    record Row(String call, String input, Contender ours, List<Contender> peers) {
        Row peer(String name, IntFunction<Object> peer) {
            peers.add(new Contender(name, peer, null));
            return this;
        }

        Row peerLong(String name, IntToLongFunction peer) {
            peers.add(new Contender(name, null, peer));
            return this;
        }
    }

    /** One library's call, and its times. */
    static final class Contender {
        private final String name;
        private final IntUnaryOperator loop;
        private final List<Double> times = new ArrayList<>();
        private int count = 1;

        Contender(String name, IntFunction<Object> ofObject, IntToLongFunction ofLong) {
            this.name = name;
            try (InputStream file = Table.class.getResourceAsStream("Loop.class")) {
                Class<?> copy = MethodHandles.lookup().defineHiddenClass(file.readAllBytes(), true).lookupClass();
                loop = (IntUnaryOperator) copy.getDeclaredConstructors()[0].newInstance(ofObject, ofLong);
            } catch (IOException | ReflectiveOperationException cause) {
                throw new IllegalStateException(cause);
            }
        }

        /** Doubles the number of calls until they fill a turn. */
        void warmUp() {
            while (turn() < TURN_NANOS) {
                count *= 2;
            }
        }

        void measure() {
            times.add((double) turn() / count);
        }

        double median() {
            return times.stream().sorted().toList().get(times.size() / 2);
        }

        private long turn() {
            long began = THREADS.getCurrentThreadCpuTime();
            loop.applyAsInt(count);
            return THREADS.getCurrentThreadCpuTime() - began;
        }
    }

    Row add(String call, String input, IntFunction<Object> ours) {
        return add(new Row(call, input, new Contender("idgen", ours, null), new ArrayList<>()));
    }

    Row addLong(String call, String input, IntToLongFunction ours) {
        return add(new Row(call, input, new Contender("idgen", null, ours), new ArrayList<>()));
    }

    static void printHeader() {
        System.out.println("| call | input | idgen | best peer | its time | share of the limit |");
        System.out.println("|---|---|--:|---|--:|--:|");
    }

    /** Measures all calls, and prints a row for each. */
    void print() {
        var all = new ArrayList<>(List.of(emptyCall));
        for (Row row : rows) {
            all.add(row.ours);
            all.addAll(row.peers);
        }

        for (int round = 0; round < WARMUP_ROUNDS + ROUNDS; round++) {
            all.forEach(round < WARMUP_ROUNDS ? Contender::warmUp : Contender::measure);
        }

        for (Row row : rows) {
            double ours = row.ours.median();
            String beside = row.peers.stream().min(Comparator.comparingDouble(Contender::median))
                .map(best -> "%s | %,.0f | %.2f".formatted(
                    best.name, best.median(), ours / Math.max(best.median(), 2 * emptyCallNanos())))
                .orElse(" | |");
            System.out.printf("| `%s` | %s | %,.0f | %s |%n", row.call, row.input, ours, beside);
        }
    }

    double emptyCallNanos() {
        return emptyCall.median();
    }

    private Row add(Row row) {
        if (chosen.matcher(row.call).find()) {
            rows.add(row);
        }
        return row;
    }

    private static long emptyCall(int sample) {
        try {
            return (int) ABS.invokeExact(sample);
        } catch (Throwable thrown) {
            throw new AssertionError(thrown);
        }
    }
}
