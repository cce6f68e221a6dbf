package idgen.spring;

import idgen.Ids;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import io.micrometer.core.instrument.Tags;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * The meters of the generators and sequences that have no measured handle in {@link Generators}: the application's own
 * beans, and all other handles of the JVM. They read {@link Ids#allMetrics}. If the application has a meter of its own
 * with one of their names, ours are left out.
 */
final class OtherHandles {
    /** How long one reading serves. A scrape reads many meters, and each would otherwise encode all metrics. */
    private static final long READING_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private final MeterRegistry registry;
    /** The names that Spring uses as labels. */
    private final Set<String> names;
    /** The library's labels of the handles that already have meters. */
    private final Set<Tag> measured = ConcurrentHashMap.newKeySet();
    /** The stems of the names of the application's own meters. */
    private final Set<String> taken = new HashSet<>();
    /** Tells our meters from the application's. */
    private final Tags mark;
    /** Spring's name for each of its unmeasured handles, by the library's label. */
    private final Map<String, String> unmeasured = new HashMap<>();
    /** The meters, by the library's label. */
    private final Map<Tag, HandleMeters> meters = new HashMap<>();
    private volatile Reading reading = new Reading(Map.of(), System.nanoTime());

    private record Reading(Map<Tag, String> texts, long nanoTime) {
    }

    OtherHandles(MeterRegistry registry, Map<String, Ids> named, Set<String> sequences, NameWatch watch) {
        this.registry = registry;
        names = named.keySet();
        named.forEach(this::addNamed);
        sequences.forEach(this::leaveSequence);

        mark = watch.listen(registry, this::beforeRegistration);
        MeterNames.of(registry, id -> !isOfMeasuredHandle(id)).forEach(this::giveUp);
    }

    /** Adds the meters of new handles and series, and removes those of closed handles. */
    synchronized void update(Samples process) {
        Map<Tag, String> texts = process.byHandle();
        texts.keySet().removeAll(measured);
        // Without a filter, ours could not make way for an application that exports its sequences itself.
        if (mark.equals(Tags.empty())) {
            texts.keySet().removeIf(label -> label.getKey().equals("sequence"));
        }
        reading = new Reading(texts, System.nanoTime());

        for (Tag label : Set.copyOf(meters.keySet())) {
            if (!texts.containsKey(label)) {
                meters.remove(label).remove();
            }
        }
        texts.keySet().forEach(label -> meters.computeIfAbsent(label, this::newMeters).register(process, taken));
    }

    synchronized void remove() {
        meters.values().forEach(HandleMeters::remove);
    }

    /** Leaves this sequence to {@link Generators}, which has opened it too. */
    synchronized void leaveSequence(String name) {
        Tag label = Tag.of("sequence", name);
        measured.add(label);
        if (meters.containsKey(label)) {
            meters.remove(label).remove();
        }
    }

    private void beforeRegistration(Meter.Id id) {
        if (!isOfMeasuredSequence(id)) {
            giveUp(MeterNames.stem(id.getName()));
        }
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
                // A mocked handle has no label.
                measured.add(Tag.of("generator", String.valueOf(ids.metricsLabel())));
            }
        } catch (IllegalStateException closed) {
            // A closed handle has no series.
        }
    }

    private boolean isOfMeasuredHandle(Meter.Id id) {
        String name = id.getTag("generator");
        return name == null ? isOfMeasuredSequence(id) : names.contains(name) && !unmeasured.containsValue(name);
    }

    private boolean isOfMeasuredSequence(Meter.Id id) {
        String name = id.getTag("sequence");
        return name != null && measured.contains(Tag.of("sequence", name));
    }

    private HandleMeters newMeters(Tag label) {
        String name = label.getKey().equals("generator") ? generatorName(label.getValue()) : label.getValue();
        return new HandleMeters(registry, mark.and(label.getKey(), name), () -> read(label));
    }

    private String generatorName(String label) {
        // The library never uses the suffix #1.
        String free = names.contains(label) ? label + "#1" : label;
        return unmeasured.getOrDefault(label, free);
    }

    private String read(Tag label) {
        Reading last = reading;
        if (System.nanoTime() - last.nanoTime() > READING_NANOS) {
            last = new Reading(new Samples(Ids.allMetrics()).byHandle(), System.nanoTime());
            reading = last;
        }
        return last.texts().get(label);
    }
}
