package idgen.hibernate;

import idgen.Ids;
import idgen.Sequence;
import idgen.Uuids;
import java.io.Serializable;
import java.util.UUID;

/**
 * Generates the values of one {@link GeneratedId} field. It does not need Hibernate.
 *
 * @param generator the name of a generator; empty for the default one
 * @param sequence the name of a sequence, or empty
 * @param type the field's type
 */
public record IdSource(String generator, String sequence, Class<?> type) implements Serializable {
    /** Returns whether the field's type can hold the values. */
    public boolean fits() {
        return type == Long.class || type == long.class || type == String.class
            || type == UUID.class && sequence.isEmpty();
    }

    /** Returns the next value. */
    public Object next(Handles handles) {
        if (sequence.isEmpty()) {
            return next(handles.ids(generator));
        }
        Sequence numbers = handles.sequence(sequence);
        return type == String.class ? numbers.nextString() : numbers.nextLong();
    }

    Object next(Ids ids) {
        if (type == UUID.class) {
            return generator.isEmpty() && ids.scheme().bits() == Long.SIZE ? Uuids.v7() : ids.nextUuid();
        }
        return type == String.class ? ids.nextString() : ids.nextLong();
    }
}
