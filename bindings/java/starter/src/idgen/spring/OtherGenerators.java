package idgen.spring;

import idgen.Ids;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * The meters of the generators that have no measured handle in {@link Generators}: the application's own beans, and
 * all other handles of the JVM. They read {@link Ids#allMetrics}. If the application has a meter of its own with one of
 * their names, ours are left out.
 */
final class OtherGenerators {
    /** How long one reading serves. A scrape reads many meters, and each would otherwise encode all metrics. */
    private static final long READING_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private final MeterRegistry registry;
    /** The names that Spring uses as labels. */
    private final Set<String> names;
    /** The library's labels of the handles that already have meters. */
    private final Set<String> measured = new HashSet<>();
    /** The stems of the names of the application's own meters. */
    private final Set<String> taken = new HashSet<>();
    /** Tells our meters from the application's. */
    private final Tags mark;
    /** Spring's name for each of its unmeasured handles, by the library's label. */
    private final Map<String, String> unmeasured = new HashMap<>();
    /** The meters, by the library's label. */
    private final Map<String, HandleMeters> meters = new HashMap<>();
    private volatile Reading reading = new Reading(Map.of(), System.nanoTime());

    private record Reading(Map<String, String> texts, long nanoTime) {
    }

    OtherGenerators(MeterRegistry registry, Map<String, Ids> named, NameWatch watch) {
        this.registry = registry;
        names = named.keySet();
        named.forEach(this::addNamed);

        mark = watch.listen(registry, this::giveUp);
        MeterNames.of(registry, id -> !isOfMeasuredHandle(id.getTag("generator"))).forEach(this::giveUp);
    }

    /** Adds the meters of new handles and series, and removes those of closed handles. */
    synchronized void update(Samples process) {
        Map<String, String> texts = process.byGenerator();
        texts.keySet().removeAll(measured);
        reading = new Reading(texts, System.nanoTime());

        for (String label : Set.copyOf(meters.keySet())) {
            if (!texts.containsKey(label)) {
                meters.remove(label).remove();
            }
        }
        texts.keySet().forEach(label -> meters.computeIfAbsent(label, this::newMeters).register(process, taken));
    }

    synchronized void remove() {
        meters.values().forEach(HandleMeters::remove);
    }

    /** Leaves this name to the application: removes our meters of that name, and adds none later. */
    private synchronized void giveUp(String stem) {
        taken.add(stem);
        meters.values().forEach(handle -> handle.remove(stem));
    }

    private void addNamed(String name, Ids ids) {
        try {
            String text = ids.metrics();
            if (text == null || text.isEmpty()) {
                unmeasured.put(ids.metricsLabel(), name);
            } else {
                measured.add(ids.metricsLabel());
            }
        } catch (IllegalStateException closed) {
            // A closed handle has no series.
        }
    }

    private boolean isOfMeasuredHandle(String name) {
        return name != null && names.contains(name) && !unmeasured.containsValue(name);
    }

    private HandleMeters newMeters(String label) {
        // The library never uses the suffix #1.
        String free = names.contains(label) ? label + "#1" : label;
        Tags tags = mark.and("generator", unmeasured.getOrDefault(label, free));
        return new HandleMeters(registry, tags, () -> read(label));
    }

    private String read(String label) {
        Reading last = reading;
        if (System.nanoTime() - last.nanoTime() > READING_NANOS) {
            last = new Reading(new Samples(Ids.allMetrics()).byGenerator(), System.nanoTime());
            reading = last;
        }
        return last.texts().get(label);
    }
}
