package idgen.spring;

import idgen.Ids;
import idgen.Sequence;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.FunctionTimer;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.ToDoubleFunction;
import java.util.function.ToLongFunction;

/** Passes the library's metrics to Micrometer. In Prometheus they get their usual names back. */
record Meters(Generators generators, boolean includesProcess) implements MeterBinder {
    private static final String LATENCY = "idgen_generation_latency_seconds";
    /** The threshold of the rule IdgenLatencyHigh. */
    private static final double SLOW_SECONDS = 1e-5;

    @Override
    public void bindTo(MeterRegistry registry) {
        if (includesProcess) {
            ProcessMeters.bindTo(registry);
        }
        generators.all().forEach((name, ids) -> bind(registry, Tags.of("generator", name), ids, Ids::metrics));
        generators.watchSequences((name, it) -> bind(registry, Tags.of("sequence", name), it, Sequence::metrics));
    }

    private static <T> void bind(MeterRegistry registry, Tags tags, T handle, Function<T, String> text) {
        new Samples(text.apply(handle)).handleMetrics.forEach(metric -> {
            String name = metric.replaceAll("_(total|seconds_sum)$", "").replace('_', '.');
            ToDoubleFunction<T> value = it -> Samples.read(text.apply(it), metric);
            if (metric.endsWith("_total")) {
                FunctionCounter.builder(name, handle, value).tags(tags).register(registry);
            } else if (metric.endsWith("_sum")) {
                String count = metric.replace("_sum", "_count");
                ToLongFunction<T> calls = ids -> (long) Samples.read(text.apply(ids), count);
                FunctionTimer.builder(name, handle, calls, value, TimeUnit.SECONDS).tags(tags).register(registry);
            } else if (metric.equals(LATENCY + "_count")) {
                // A function timer has no buckets, so the rule reads idgen_generation_slow_calls_total instead.
                FunctionCounter.builder("idgen.generation.slow.calls", handle, ids -> slowCalls(text.apply(ids)))
                    .tags(tags).register(registry);
            } else if (!metric.endsWith("_count")) {
                Gauge.builder(name, handle, value).tags(tags).register(registry);
            }
        });
    }

    private static double slowCalls(String text) {
        var buckets = new Samples(text).buckets(LATENCY + "_bucket");
        return buckets.lastEntry().getValue() - buckets.get(SLOW_SECONDS);
    }
}
