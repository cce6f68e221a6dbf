package idgen.hibernate;

import idgen.Ids;
import idgen.Sequence;
import idgen.Uuids;
import java.lang.reflect.Field;
import java.lang.reflect.Member;
import java.lang.reflect.Method;
import java.util.EnumSet;
import java.util.UUID;
import org.hibernate.MappingException;
import org.hibernate.engine.spi.SharedSessionContractImplementor;
import org.hibernate.generator.AnnotationBasedGenerator;
import org.hibernate.generator.BeforeExecutionGenerator;
import org.hibernate.generator.EventType;
import org.hibernate.generator.GeneratorCreationContext;

/** Implements {@link GeneratedId}. It holds no handle, so a restart of the application leaves none behind. */
public final class IdgenGenerator implements BeforeExecutionGenerator, AnnotationBasedGenerator<GeneratedId> {
    private static final long serialVersionUID = 1;

    private String generator;
    private String sequence;
    private Class<?> type;

    @Override
    public void initialize(GeneratedId annotation, Member member, GeneratorCreationContext context) {
        generator = annotation.value();
        sequence = annotation.sequence();
        // Unlike the member, the property knows the type in a generic superclass.
        type = context.getProperty() != null ? context.getProperty().getType().getReturnedClass()
            : member instanceof Field field ? field.getType() : ((Method) member).getReturnType();
        if (type != Long.class && type != long.class && type != String.class
            && (type != UUID.class || !sequence.isEmpty())) {
            throw new MappingException(member + " cannot hold these ids; make it a Long or a String");
        }
    }

    @Override
    public Object generate(SharedSessionContractImplementor session, Object entity, Object value, EventType event) {
        Object preset = session.getEntityPersister(null, entity).getIdentifier(entity, session);
        // A primitive id that was never set is 0.
        if (preset != null && !preset.equals(0L)) {
            return preset;
        }
        Object setting = session.getFactory().getProperties().get(Handles.SETTING);
        if (setting instanceof Handles handles) {
            return sequence.isEmpty() ? next(handles.ids(generator)) : next(handles.sequence(sequence));
        }
        if (setting instanceof Ids ids && generator.isEmpty() && sequence.isEmpty()) {
            return next(ids);
        }
        throw new MappingException("@GeneratedId has no generator; add idgen-spring-boot-starter, or set "
            + Handles.SETTING + " to an Ids, or for names to a " + Handles.class.getName());
    }

    @Override
    public EnumSet<EventType> getEventTypes() {
        return EnumSet.of(EventType.INSERT);
    }

    @Override
    public boolean allowAssignedIdentifiers() {
        return true;
    }

    private Object next(Ids ids) {
        if (type == UUID.class) {
            return generator.isEmpty() && ids.scheme().bits() == Long.SIZE ? Uuids.v7() : ids.nextUuid();
        }
        return type == String.class ? ids.nextString() : ids.nextLong();
    }

    private Object next(Sequence numbers) {
        return type == String.class ? numbers.nextString() : numbers.nextLong();
    }
}
