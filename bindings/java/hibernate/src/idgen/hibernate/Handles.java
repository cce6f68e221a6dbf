package idgen.hibernate;

import idgen.Ids;
import idgen.Sequence;

/**
 * Finds generators and sequences by their names.
 *
 * <p>Hibernate's setting {@value #SETTING} holds one of these, or a single {@link Ids}. The starter for
 * Spring Boot sets it. There is no default, because a handle that misses the fleet's store repeats ids.
 */
public interface Handles {
    /** The name of Hibernate's setting. */
    String SETTING = "idgen.ids";

    /** Returns the generator with this name. The empty name means the default one. */
    Ids ids(String name);

    /** Returns the sequence with this name. */
    Sequence sequence(String name);
}
