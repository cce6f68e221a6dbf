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
 * Gives a field an id when its entity is stored, unless it has one. The field is the key, a part of the key,
 * or another column. Jackson writes the id as a string. This works in Hibernate and, with the starter for
 * Spring Boot, in Spring Data JDBC.
 *
 * <p>The id is a {@code Long}, a {@code String} or a {@code UUID}. If the default generator has 64 bits,
 * a {@code UUID} gets version 7. The handles come from {@link Handles}.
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
}
