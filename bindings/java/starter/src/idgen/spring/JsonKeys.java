package idgen.spring;

import com.fasterxml.jackson.annotation.JsonFormat;
import idgen.hibernate.GeneratedId;
import jakarta.persistence.Id;
import jakarta.persistence.MapsId;
import java.lang.annotation.Annotation;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.HashSet;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.springframework.core.ResolvableType;
import org.springframework.util.ClassUtils;

/**
 * Decides which properties are strings in JSON, for both versions of Jackson.
 *
 * <p>Jackson chooses the serializer for the references of {@code @JsonIdentityInfo} by the key's type alone.
 * So a key looks up its caller on the stack, and reports a {@link Marker} to the two classes of Jackson that choose.
 * Every other caller gets the real type, because modules and filters of applications select properties by it.
 *
 * <p>Jackson 2 does have a hook for references: {@code modifySerializer} can return a {@code BeanSerializer} that
 * overrides {@code withObjectIdWriter}. It does not give the same output, though. Some XML differs, and an
 * application's global serializer for {@code Long} would no longer reach the keys that {@code @MapsId} copies.
 */
final class JsonKeys {
    static final StackWalker STACK = StackWalker.getInstance(StackWalker.Option.RETAIN_CLASS_REFERENCE);

    private static final boolean HAS_JPA = isPresent("jakarta.persistence.MapsId");
    private static final boolean HAS_MYBATIS =
        isPresent("com.baomidou.mybatisplus.core.incrementer.IdentifierGenerator");

    /** It must be final. Otherwise Jackson chooses the key's serializer by the class of each value. */
    static final class Marker {
    }

    private JsonKeys() {
    }

    static boolean isLong(Class<?> type) {
        return type == Long.class || type == long.class;
    }

    /** Whether MyBatis-Plus fills this property with our ids. */
    static boolean isAssigned(Class<?> entity, String property) {
        return HAS_MYBATIS && MybatisIds.isKey(entity, property);
    }

    /** Whether a property holds a {@link GeneratedId}, and the application wants no other shape than a string. */
    static boolean isGenerated(
        Class<?> entity, JsonFormat format, Predicate<Class<? extends Annotation>> hasAnnotation) {
        if (format != null && format.shape() != JsonFormat.Shape.STRING) {
            return false;
        }
        return hasAnnotation.test(GeneratedId.class)
            || HAS_JPA && hasAnnotation.test(Id.class) && hasGeneratedKey(entity, new HashSet<>());
    }

    /** Follows {@code @MapsId} to the entity that the key comes from. */
    private static boolean hasGeneratedKey(Class<?> entity, Set<Class<?>> seen) {
        if (!seen.add(entity) || members(entity, Id.class).count() != 1) {
            return false;
        }
        return members(entity, Id.class).anyMatch(key -> key.isAnnotationPresent(GeneratedId.class))
            || members(entity, MapsId.class).anyMatch(parent -> hasGeneratedKey(typeOf(parent, entity), seen));
    }

    private static Stream<AnnotatedElement> members(Class<?> entity, Class<? extends Annotation> annotation) {
        return Stream.<Class<?>>iterate(entity, Objects::nonNull, Class::getSuperclass)
            .flatMap(type -> Stream.<AnnotatedElement>concat(
                Stream.of(type.getDeclaredFields()), Stream.of(type.getDeclaredMethods()).filter(it -> !it.isBridge())))
            .filter(member -> member.isAnnotationPresent(annotation));
    }

    private static Class<?> typeOf(AnnotatedElement member, Class<?> entity) {
        return member instanceof Field field ? ResolvableType.forField(field, entity).toClass()
            : ResolvableType.forMethodReturnType((Method) member, entity).toClass();
    }

    private static boolean isPresent(String name) {
        return ClassUtils.isPresent(name, JsonKeys.class.getClassLoader());
    }
}
