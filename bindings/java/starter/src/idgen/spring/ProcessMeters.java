package idgen.spring;

import idgen.Ids;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/**
 * The metrics that belong to no handle: the number of open sequences, and the clock's skew. If the application has a
 * meter of its own with one of these names, ours is left out.
 *
 * <p>Micrometer cannot read a histogram from a function. So each reading of the gauge also copies the new samples of
 * the skew into a timer. There is at most one sample per second.
 */
final class ProcessMeters {
    private static final String SKEW = "idgen_clock_skew_seconds";
    private static final String OPEN_SEQUENCES = "idgen_sequences_open";

    private final MeterRegistry registry;
    private final List<Meter> meters = new ArrayList<>();
    /** Null if the name is taken. */
    private Timer skew;
    private Samples previous = new Samples(Ids.allMetrics());

    ProcessMeters(MeterRegistry registry) {
        this.registry = registry;
        Set<String> taken = MeterNames.of(registry, id -> true);

        if (!taken.contains(MeterNames.stem(SKEW))) {
            Duration[] bounds = previous.buckets(SKEW + "_bucket").keySet().stream().filter(Double::isFinite)
                .map(seconds -> Duration.ofNanos(nanos(seconds))).toArray(Duration[]::new);
            skew = Timer.builder("idgen.clock.skew").description(previous.help(SKEW))
                .serviceLevelObjectives(bounds).register(registry);
            meters.add(skew);
        }

        if (!taken.contains(OPEN_SEQUENCES)) {
            meters.add(Gauge.builder("idgen.sequences.open", this, ProcessMeters::readOpenSequences)
                .description(previous.help(OPEN_SEQUENCES)).strongReference(true).register(registry));
        }
    }

    /** Copies the new samples of the skew, and returns the current metrics of the process. */
    synchronized Samples read() {
        var current = new Samples(Ids.allMetrics());
        if (skew != null) {
            copySkew(current);
        }
        previous = current;
        return current;
    }

    void remove() {
        meters.forEach(registry::remove);
    }

    private double readOpenSequences() {
        // There are no samples if a test has mocked the static methods of Ids, so missing values count as 0.
        return read().ofProcess.getOrDefault(OPEN_SEQUENCES, 0.0);
    }

    /** Gives each new sample the value in its bucket that is closest to their mean. */
    private void copySkew(Samples current) {
        long mean = nanos(increase(current, SKEW + "_sum") / increase(current, SKEW + "_count"));
        long lowerBound = -1;
        int copied = 0;
        for (var bucket : current.buckets(SKEW + "_bucket").entrySet()) {
            long upperBound = nanos(bucket.getKey());
            double added = bucket.getValue() - previous.buckets(SKEW + "_bucket").getOrDefault(bucket.getKey(), 0.0);
            while (copied < added) {
                skew.record(Duration.ofNanos(Math.min(Math.max(mean, lowerBound + 1), upperBound)));
                copied++;
            }
            lowerBound = upperBound;
        }
    }

    private double increase(Samples current, String metric) {
        return current.ofProcess.getOrDefault(metric, 0.0) - previous.ofProcess.getOrDefault(metric, 0.0);
    }

    private static long nanos(double seconds) {
        return Math.round(seconds * 1e9);
    }
}
