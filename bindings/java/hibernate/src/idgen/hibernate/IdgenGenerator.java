package idgen.hibernate;

import idgen.Ids;
import java.lang.reflect.Field;
import java.lang.reflect.Member;
import java.lang.reflect.Method;
import java.util.EnumSet;
import org.hibernate.MappingException;
import org.hibernate.engine.spi.SharedSessionContractImplementor;
import org.hibernate.generator.AnnotationBasedGenerator;
import org.hibernate.generator.BeforeExecutionGenerator;
import org.hibernate.generator.EventType;
import org.hibernate.generator.GeneratorCreationContext;
import org.hibernate.id.IdentifierGenerationException;
import org.hibernate.mapping.Property;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.type.CompositeType;

/** Implements {@link GeneratedId}. It holds no handle, so a restart of the application leaves none behind. */
public class IdgenGenerator implements BeforeExecutionGenerator, AnnotationBasedGenerator<GeneratedId> {
    private static final long serialVersionUID = 3;

    private IdSource source;
    private String name;
    private boolean allowsAssigned;

    @Override
    @SuppressWarnings("removal") // Its replacement needs Hibernate 7.3, and Spring Boot 4.0 has 7.2.
    public void initialize(GeneratedId annotation, Member member, GeneratorCreationContext context) {
        Property property = context.getProperty();
        // Unlike the member, the property knows the type in a generic superclass.
        Class<?> type = property != null && !property.isComposite() ? property.getType().getReturnedClass()
            : member instanceof Field field ? field.getType() : ((Method) member).getReturnType();
        source = new IdSource(annotation.value(), annotation.sequence(), type);
        name = member instanceof Field ? member.getName() : member.getName().replaceFirst("^get", "");
        allowsAssigned = annotation.allowAssigned();
        if (!source.fits()) {
            throw new MappingException(member + " cannot hold these ids; make it a Long or a String");
        }
    }

    @Override
    public Object generate(SharedSessionContractImplementor session, Object entity, Object value, EventType event) {
        // An insert of HQL or criteria has no entity.
        Object preset = entity == null ? null : preset(session, entity, value);
        // A primitive id that was never set is 0.
        if (preset != null && !preset.equals(0L)) {
            // Hibernate itself refuses most entities that have a key, but not those with a composite one.
            if (!allowAssignedIdentifiers()) {
                throw new IdentifierGenerationException("this " + entity.getClass().getName() + " already has the "
                    + name + " " + preset + ", so it may be a copy of a deleted row; to insert it as a new row,"
                    + " clear the field, or if the application assigns keys, use @GeneratedId(allowAssigned = true)");
            }
            return preset;
        }

        Object setting = session.getFactory().getProperties().get(Handles.SETTING);
        if (setting instanceof Handles handles) {
            return source.next(handles);
        }
        if (setting instanceof Ids ids && source.generator().isEmpty() && source.sequence().isEmpty()) {
            return source.next(ids);
        }
        throw new MappingException("@GeneratedId has no generator; add idgen-spring-boot-starter, or set "
            + Handles.SETTING + " to an Ids (for named generators, to a " + Handles.class.getName() + ")");
    }

    @Override
    public EnumSet<EventType> getEventTypes() {
        return EnumSet.of(EventType.INSERT);
    }

    @Override
    public boolean allowAssignedIdentifiers() {
        return allowsAssigned;
    }

    /** Reads the key, or this member's part of it. Hibernate passes no value for a key. */
    Object preset(SharedSessionContractImplementor session, Object entity, Object value) {
        EntityPersister persister = session.getEntityPersister(null, entity);
        Object key = persister.getIdentifier(entity, session);
        if (key == null || !(persister.getIdentifierType() instanceof CompositeType parts)) {
            return key;
        }
        String[] names = parts.getPropertyNames();
        for (int at = 0; at < names.length; at++) {
            if (names[at].equalsIgnoreCase(name)) {
                return parts.getPropertyValue(key, at, session);
            }
        }
        return null;
    }

    /** Implements {@link GeneratedId} on a field beside the key. */
    public static final class BesideKey extends IdgenGenerator {
        private static final long serialVersionUID = 1;

        /** Without this, Hibernate would leave the column out of updates. */
        @Override
        public boolean allowMutation() {
            return true;
        }

        @Override
        public boolean allowAssignedIdentifiers() {
            return true;
        }

        @Override
        Object preset(SharedSessionContractImplementor session, Object entity, Object value) {
            return value;
        }
    }
}
