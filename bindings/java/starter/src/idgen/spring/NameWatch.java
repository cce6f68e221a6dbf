package idgen.spring;

import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import io.micrometer.core.instrument.config.MeterFilter;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.springframework.beans.factory.config.BeanPostProcessor;

/**
 * Reports that the application is about to register a meter under one of our names, so that ours can make room.
 *
 * <p>Only a filter runs before a registration, and a registry must get its filters before its first meter. So this adds
 * one to each registry bean.
 */
final class NameWatch implements BeanPostProcessor {
    /**
     * Marks our meters until the filter removes it. A registry skips its filters for an id that it has seen before, so
     * ours must differ from the application's.
     */
    private static final Tag MARK = Tag.of("idgen.own", "true");

    private final Map<MeterRegistry, Filter> filters = new ConcurrentHashMap<>();

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        // A test's mock of a registry has no configuration.
        if (bean instanceof MeterRegistry registry && registry.config() != null && registry.getMeters().isEmpty()) {
            var filter = new Filter();
            filters.put(registry, filter);
            registry.config().meterFilter(filter);
        }
        return bean;
    }

    /**
     * Returns the registries that should get our meters. An application can bypass a composite, for example through the
     * global registry. So these are its parts, if we watch them all.
     */
    Set<MeterRegistry> targets(MeterRegistry registry) {
        if (registry instanceof CompositeMeterRegistry composite) {
            Set<MeterRegistry> parts = composite.getRegistries();
            if (!parts.isEmpty() && filters.keySet().containsAll(parts)) {
                return parts;
            }
        }
        return Set.of(registry);
    }

    /**
     * Calls the listener with the id of each meter that the application registers under an idgen name from now
     * on, before the meter is created. Returns the tags that the caller must add to its own meters.
     */
    Tags listen(MeterRegistry registry, Consumer<Meter.Id> listener) {
        Filter filter = filters.get(registry);
        if (filter == null) {
            return Tags.empty();
        }
        filter.listener = filter.listener.andThen(listener);
        return Tags.of(MARK);
    }

    private static final class Filter implements MeterFilter {
        private volatile Consumer<Meter.Id> listener = id -> { };

        @Override
        public Meter.Id map(Meter.Id id) {
            // A timer registers its synthetic gauges under the registry's lock, where the listener could deadlock.
            if (!id.getName().startsWith("idgen") || id.syntheticAssociation() != null) {
                return id;
            }
            if (id.getTags().contains(MARK)) {
                return id.replaceTags(id.getTags().stream().filter(tag -> !tag.equals(MARK)).toList());
            }

            listener.accept(id);
            return id;
        }
    }
}
