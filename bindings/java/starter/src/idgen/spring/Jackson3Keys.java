package idgen.spring;

import com.fasterxml.jackson.annotation.JsonFormat;
import java.util.ArrayList;
import java.util.List;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.BeanProperty;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.PropertyName;
import tools.jackson.databind.SerializationConfig;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.ser.BeanPropertyWriter;
import tools.jackson.databind.ser.ValueSerializerModifier;
import tools.jackson.databind.ser.jdk.NumberSerializers.LongSerializer;
import tools.jackson.databind.ser.std.ToStringSerializer;
import tools.jackson.databind.ser.std.ToStringSerializerBase;

/** Makes Jackson 3 write our keys, and the references to them, as strings. */
final class Jackson3Keys extends ValueSerializerModifier {
    private static final long serialVersionUID = 1;

    static SimpleModule module() {
        var module = new SimpleModule("idgen");
        JsonKeys.MARKERS.forEach((type, marker) -> module.addSerializer(marker, new KeySerializer(type)));
        return module.setSerializerModifier(new Jackson3Keys());
    }

    @Override
    public List<BeanPropertyWriter> changeProperties(
        SerializationConfig config, BeanDescription.Supplier bean, List<BeanPropertyWriter> writers) {
        List<BeanPropertyWriter> changed = new ArrayList<>(writers);
        changed.replaceAll(writer -> change(config, bean.get(), writer));
        return changed;
    }

    private static BeanPropertyWriter change(
        SerializationConfig config, BeanDescription bean, BeanPropertyWriter writer) {
        Class<?> entity = bean.getBeanClass();
        boolean isAssigned = bean.findProperties().stream().anyMatch(property ->
            property.getName().equals(writer.getName()) && JsonKeys.isAssigned(entity, property.getInternalName()));
        if (isAssigned && !writer.hasSerializer()) {
            writer.assignSerializer(ToStringSerializer.instance);
        }
        Class<?> marker = JsonKeys.MARKERS.get(writer.getType().getRawClass());
        // A copy would lose what the writer of another module does.
        if (marker == null || writer.getClass() != BeanPropertyWriter.class) {
            return writer;
        }
        boolean isKey = isAssigned || JsonKeys.isGenerated(
            entity, writer.getAnnotation(JsonFormat.class), annotation -> writer.getAnnotation(annotation) != null);
        return isKey ? new KeyWriter(writer, config.constructType(marker)) : writer;
    }

    /** Writes a string, unless the application has its own serializer for the key's type. */
    private static final class KeySerializer extends ToStringSerializerBase {
        KeySerializer(Class<?> type) {
            super(type);
        }

        @Override
        public String valueToString(Object value) {
            return value.toString();
        }

        @Override
        public ValueSerializer<?> createContextual(SerializationContext context, BeanProperty property) {
            ValueSerializer<?> usual = context.findPrimaryPropertySerializer(handledType(), property);
            return usual.getClass() == LongSerializer.class ? ToStringSerializer.instance : usual;
        }
    }

    /** Reports one of {@link JsonKeys#MARKERS} as its type. */
    private static final class KeyWriter extends BeanPropertyWriter {
        private final JavaType marker;

        KeyWriter(BeanPropertyWriter base, JavaType marker) {
            super(base);
            this.marker = marker;
        }

        KeyWriter(KeyWriter base, PropertyName name) {
            super(base, name);
            marker = base.marker;
        }

        @Override
        public JavaType getType() {
            return marker;
        }

        @Override
        protected BeanPropertyWriter _new(PropertyName name) {
            return new KeyWriter(this, name);
        }
    }
}
