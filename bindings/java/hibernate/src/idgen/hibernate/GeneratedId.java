package idgen.hibernate;

import com.fasterxml.jackson.annotation.JacksonAnnotationsInside;
import com.fasterxml.jackson.annotation.JsonFormat;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.hibernate.annotations.IdGeneratorType;

/**
 * Gives an entity its id when it is persisted, unless it has one. Jackson writes the id as a string.
 *
 * <p>The id is a {@code Long}, a {@code String} or a {@code UUID}. If the default generator has 64 bits,
 * a {@code UUID} gets version 7. The handles come from {@link Handles}.
 */
@IdGeneratorType(IdgenGenerator.class)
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
