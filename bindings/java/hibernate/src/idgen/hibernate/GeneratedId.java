package idgen.hibernate;

import com.fasterxml.jackson.annotation.JacksonAnnotationsInside;
import com.fasterxml.jackson.annotation.JsonFormat;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.hibernate.annotations.IdGeneratorType;
import org.hibernate.annotations.ValueGenerationType;

/**
 * Generates an id for this field when its entity is inserted. The field can be the key, a part of the key, or any
 * other column. Jackson writes the id as a string. This works in Hibernate, and with the Spring Boot starter also in
 * Spring Data JDBC.
 *
 * <p>The field must be a {@code Long}, a {@code String} or a {@code UUID}. If the default generator is a 64-bit
 * one, a {@code UUID} field gets a UUIDv7. Generators are looked up through {@link Handles}.
 */
@IdGeneratorType(IdgenGenerator.class)
@ValueGenerationType(generatedBy = IdgenGenerator.BesideKey.class)
@JacksonAnnotationsInside
@JsonFormat(shape = JsonFormat.Shape.STRING)
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.FIELD, ElementType.METHOD})
public @interface GeneratedId {
    /** The name of a generator. Empty means the default one. */
    String value() default "";

    /** The name of a sequence, to use instead of a generator. */
    String sequence() default "";

    /**
     * Whether Hibernate may insert an entity whose key the application has set. It then cannot tell from the key
     * whether an entity is new, so saving a stale copy of a deleted row inserts it again, unless the entity has a
     * boxed {@code @Version}. A field beside the key always keeps a value that the application has set.
     */
    boolean allowAssigned() default false;
}
