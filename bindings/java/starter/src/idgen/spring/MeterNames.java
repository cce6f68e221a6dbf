package idgen.spring;

import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Predicate;

/** Finds the names that are taken. A second meter of one name can make the application's own meter fail. */
final class MeterNames {
    private MeterNames() {
    }

    /** Returns the {@link #stem} of each selected meter's name, in the registry and in those that it forwards to. */
    static Set<String> of(MeterRegistry registry, Predicate<Meter.Id> isSelected) {
        Set<String> names = new HashSet<>();
        for (Meter meter : registry.getMeters()) {
            if (isSelected.test(meter.getId())) {
                names.add(stem(meter.getId().getName()));
            }
        }

        if (registry instanceof CompositeMeterRegistry composite) {
            composite.getRegistries().forEach(part -> names.addAll(of(part, isSelected)));
        }
        return names;
    }

    /** Returns what the spellings of a name have in common, such as {@code idgen.ids} and {@code idgen_ids_total}. */
    static String stem(String name) {
        return name.replace('.', '_').replaceAll("_(total|seconds)$", "");
    }
}
