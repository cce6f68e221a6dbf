package idgen.spring;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.FunctionTimer;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;
import java.util.function.ToLongFunction;

/** The meters of one generator or sequence in one registry. In Prometheus they get their usual names back. */
final class HandleMeters {
    private static final String LATENCY = "idgen_generation_latency_seconds";
    /** The threshold of the rule IdgenLatencyHigh. */
    private static final double SLOW_SECONDS = 1e-5;

    private final MeterRegistry registry;
    private final Tags tags;
    private final Supplier<String> source;
    /** The meters, by the metric that they read. */
    private final Map<String, Meter> meters = new HashMap<>();
    /** A counter must not fall when its handle is closed, so it then reads this text. */
    private volatile String lastText;

    /** The source returns the handle's metrics. Once the handle is closed, it returns null or throws. */
    HandleMeters(MeterRegistry registry, Tags tags, Supplier<String> source) {
        this.registry = registry;
        this.tags = tags;
        this.source = source;
    }

    /**
     * Adds a meter for each metric that the handle has now, with the help texts from {@code described}. Leaves out
     * the names whose stems are {@code taken}.
     */
    synchronized void register(Samples described, Set<String> taken) {
        for (String metric : new Samples(currentText()).handleMetrics) {
            if (!taken.contains(MeterNames.stem(meterName(metric)))) {
                meters.computeIfAbsent(metric, missing -> newMeter(metric, described.help(metric)));
            }
        }
    }

    synchronized void remove() {
        meters.values().forEach(registry::remove);
        meters.clear();
    }

    /** Removes the meters whose name has this stem. */
    synchronized void remove(String stem) {
        for (String metric : Set.copyOf(meters.keySet())) {
            if (MeterNames.stem(meterName(metric)).equals(stem)) {
                registry.remove(meters.remove(metric));
            }
        }
    }

    private static String meterName(String metric) {
        if (metric.equals(LATENCY + "_count")) {
            // A function timer has no buckets, so the rule reads idgen_generation_slow_calls_total instead.
            return "idgen.generation.slow.calls";
        }
        return metric.replaceAll("_(total|seconds_sum)$", "").replace('_', '.');
    }

    private Meter newMeter(String metric, String help) {
        String name = meterName(metric);
        ToDoubleFunction<HandleMeters> total = handle -> Samples.read(handle.latestText(), metric);
        if (metric.endsWith("_total")) {
            return FunctionCounter.builder(name, this, total).description(help).tags(tags).register(registry);
        }
        if (metric.equals(LATENCY + "_sum")) {
            ToLongFunction<HandleMeters> calls = handle -> (long) Samples.read(handle.latestText(), LATENCY + "_count");
            return FunctionTimer.builder(name, this, calls, total, TimeUnit.SECONDS)
                .description(help).tags(tags).register(registry);
        }
        if (metric.equals(LATENCY + "_count")) {
            return FunctionCounter.builder(name, this, HandleMeters::slowCalls)
                .description("Calls that took more than 10 microseconds per id.").tags(tags).register(registry);
        }
        return Gauge.builder(name, this, handle -> Samples.read(handle.currentText(), metric))
            .description(help).tags(tags).register(registry);
    }

    private double slowCalls() {
        var buckets = new Samples(latestText()).buckets(LATENCY + "_bucket");
        return buckets.isEmpty() ? Double.NaN : buckets.lastEntry().getValue() - buckets.get(SLOW_SECONDS);
    }

    /** Returns the handle's metrics, or null if it is closed. */
    private String currentText() {
        try {
            String text = source.get();
            if (text != null) {
                lastText = text;
            }
            return text;
        } catch (IllegalStateException closed) {
            return null;
        }
    }

    private String latestText() {
        String text = currentText();
        return text != null ? text : lastText;
    }
}
