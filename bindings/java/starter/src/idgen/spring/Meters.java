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
import java.util.regex.Pattern;

/** Passes the library's metrics to Micrometer. In Prometheus they get their usual names back. */
record Meters(Generators generators) implements MeterBinder {
    /** A sample whose only label is the generator or the sequence. */
    private static final Pattern SAMPLE = Pattern.compile("(?m)^(\\w+)\\{(?:generator|sequence)=\"[^\"]*\"} (\\S+)");

    @Override
    public void bindTo(MeterRegistry registry) {
        generators.all().forEach((name, ids) -> bind(registry, Tags.of("generator", name), ids, Ids::metrics));
        generators.watchSequences((name, it) -> bind(registry, Tags.of("sequence", name), it, Sequence::metrics));
    }

    private static <T> void bind(MeterRegistry registry, Tags tags, T handle, Function<T, String> text) {
        SAMPLE.matcher(text.apply(handle)).results().map(sample -> sample.group(1)).forEach(metric -> {
            String name = metric.replaceAll("_(total|seconds_sum)$", "").replace('_', '.');
            ToDoubleFunction<T> value = it -> read(text.apply(it), metric);
            if (metric.endsWith("_total")) {
                FunctionCounter.builder(name, handle, value).tags(tags).register(registry);
            } else if (metric.endsWith("_sum")) {
                String count = metric.replace("_sum", "_count");
                FunctionTimer.builder(name, handle, it -> (long) read(text.apply(it), count), value, TimeUnit.SECONDS)
                    .tags(tags).register(registry);
            } else if (!metric.endsWith("_count")) {
                Gauge.builder(name, handle, value).tags(tags).register(registry);
            }
        });
    }

    private static double read(String text, String metric) {
        return SAMPLE.matcher(text).results().filter(sample -> sample.group(1).equals(metric))
            .mapToDouble(sample -> Double.parseDouble(sample.group(2).replaceAll("(?i)inf$", "Infinity")))
            .findFirst().orElse(Double.NaN);
    }
}
