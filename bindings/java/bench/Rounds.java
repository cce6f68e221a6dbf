package bench;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.openjdk.jmh.results.RunResult;
import org.openjdk.jmh.runner.Runner;
import org.openjdk.jmh.runner.RunnerException;
import org.openjdk.jmh.runner.options.OptionsBuilder;
import org.openjdk.jmh.runner.options.VerboseMode;

/**
 * Runs the cases of {@link Compare}, and prints their medians. All cases take turns in each round, so that a change
 * in the host's speed affects them equally.
 */
public final class Rounds {
    private static final int WARMUP_ROUNDS = 5;
    private static final int ROUNDS = 21;
    private static final String COMPARISONS = "Compare\\.\\w+$";

    private Rounds() {
    }

    public static void main(String[] arguments) throws RunnerException {
        report("Compare\\.FullLayout", 1);

        for (int round = 0; round < WARMUP_ROUNDS; round++) {
            runner(COMPARISONS).run();
        }
        report(COMPARISONS, ROUNDS);
    }

    private static void report(String cases, int rounds) throws RunnerException {
        Map<String, List<Double>> scores = new TreeMap<>();
        for (int round = 0; round < rounds; round++) {
            for (RunResult run : runner(cases).run()) {
                var result = run.getPrimaryResult();
                String name = result.getLabel() + ", " + result.getScoreUnit();
                scores.computeIfAbsent(name, absent -> new ArrayList<>()).add(result.getScore());
            }
        }

        scores.forEach((name, all) -> {
            all.sort(null);
            System.out.printf("%s: median %.1f%n", name, all.get(rounds / 2));
        });
    }

    private static Runner runner(String cases) {
        var options = new OptionsBuilder().include(cases).shouldFailOnError(true).verbosity(VerboseMode.SILENT);
        return new Runner(options.build());
    }
}
