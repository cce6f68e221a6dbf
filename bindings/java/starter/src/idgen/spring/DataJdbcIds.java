package idgen.spring;

import idgen.hibernate.GeneratedId;
import idgen.hibernate.IdSource;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.core.Ordered;
import org.springframework.data.jdbc.core.mapping.JdbcMappingContext;
import org.springframework.data.mapping.MappingException;
import org.springframework.data.mapping.PersistentEntity;
import org.springframework.data.mapping.PersistentProperty;
import org.springframework.data.mapping.PersistentPropertyAccessor;
import org.springframework.data.relational.core.mapping.event.BeforeConvertCallback;
import org.springframework.util.function.SingletonSupplier;

/** Implements {@link GeneratedId} in Spring Data JDBC, for the root of an aggregate and all its parts. */
final class DataJdbcIds implements BeforeConvertCallback<Object>, SmartInitializingSingleton, Ordered {
    private final Generators generators;
    private final SingletonSupplier<List<JdbcMappingContext>> mappings;

    DataJdbcIds(Generators generators, ObjectProvider<JdbcMappingContext> mappings) {
        this.generators = generators;
        this.mappings = SingletonSupplier.of(() -> mappings.orderedStream().toList());
    }

    /** Stops the start if a field of a known entity cannot hold its ids. */
    @Override
    public void afterSingletonsInstantiated() {
        for (JdbcMappingContext mapping : mappings.obtain()) {
            mapping.getPersistentEntities().forEach(entity -> entity.forEach(DataJdbcIds::sourceOf));
        }
    }

    /** Auditing must come first, because it takes an entity without an id for a new one. */
    @Override
    public int getOrder() {
        return Ordered.LOWEST_PRECEDENCE;
    }

    @Override
    public Object onBeforeConvert(Object aggregate) {
        for (JdbcMappingContext mapping : mappings.obtain()) {
            if (mapping.hasPersistentEntityFor(aggregate.getClass())) {
                return withIds(mapping, aggregate);
            }
        }
        return aggregate;
    }

    /** Returns the entity itself, or a copy if it is immutable and has got an id. */
    private Object withIds(JdbcMappingContext mapping, Object entity) {
        PersistentEntity<?, ?> type = entity == null ? null : mapping.getPersistentEntity(entity.getClass());
        if (type == null) {
            return entity;
        }
        PersistentPropertyAccessor<Object> fields = type.getPropertyAccessor(entity);
        for (PersistentProperty<?> property : type) {
            IdSource source = sourceOf(property);
            if (source == null && !property.isEntity()) {
                continue;
            }
            Object value = fields.getProperty(property);
            if (source == null) {
                Object filled = partsWithIds(mapping, value);
                if (filled != value) {
                    fields.setProperty(property, filled);
                }
            } else if (value == null || source.type().isPrimitive() && value.equals(0L)) {
                fields.setProperty(property, source.next(generators));
            }
        }
        return fields.getBean();
    }

    /** Returns the same collection or map, unless one of its entities had to be copied. */
    private Object partsWithIds(JdbcMappingContext mapping, Object value) {
        if (value instanceof Map<?, ?> parts) {
            Map<Object, Object> filled = new LinkedHashMap<>();
            parts.forEach((key, part) -> filled.put(key, withIds(mapping, part)));
            return parts.keySet().stream().allMatch(key -> parts.get(key) == filled.get(key)) ? value : filled;
        }
        if (value instanceof Collection<?> parts) {
            Collection<Object> filled = parts instanceof Set ? new LinkedHashSet<>() : new ArrayList<>();
            boolean isCopied = false;
            for (Object part : parts) {
                Object next = withIds(mapping, part);
                filled.add(next);
                isCopied |= next != part;
            }
            return isCopied ? filled : value;
        }
        return withIds(mapping, value);
    }

    /** Returns null for a property without the annotation. */
    private static IdSource sourceOf(PersistentProperty<?> property) {
        GeneratedId annotation = property.findAnnotation(GeneratedId.class);
        if (annotation == null) {
            return null;
        }
        var source = new IdSource(annotation.value(), annotation.sequence(), property.getType());
        if (!source.fits()) {
            throw new MappingException(property.getOwner().getName() + "." + property.getName()
                + " cannot hold these ids; make it a Long or a String");
        }
        return source;
    }
}
