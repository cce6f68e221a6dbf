package idgen;

import java.io.Serializable;

/**
 * A call of {@link Ids#withField}, and the serialised form of its result. Streams wait in queues and files, so a
 * component must keep its name and its meaning.
 */
record WithField(Ids ids, String name, long value) implements Serializable {
    Ids call() {
        return ids.withField(name, value);
    }

    private Object readResolve() {
        return Shared.derived(ids.derive(name, value, true));
    }
}
