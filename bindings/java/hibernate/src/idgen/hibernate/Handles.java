package idgen.hibernate;

import idgen.Ids;
import idgen.Sequence;

/**
 * Looks up generators and sequences by name.
 *
 * <p>The Hibernate setting {@value #SETTING} holds either an implementation of this interface, or a single
 * {@link Ids}. The Spring Boot starter sets it. There is no default, because a handle that does not use your shared
 * store could repeat ids.
 */
public interface Handles {
    /** The name of Hibernate's setting. */
    String SETTING = "idgen.ids";

    /** Returns the generator with this name. The empty name means the default one. */
    Ids ids(String name);

    /** Returns the sequence with this name. */
    Sequence sequence(String name);
}
