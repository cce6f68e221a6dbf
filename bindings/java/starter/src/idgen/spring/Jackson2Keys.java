package idgen.spring;

import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.BeanProperty;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.PropertyName;
import com.fasterxml.jackson.databind.SerializationConfig;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.BeanPropertyWriter;
import com.fasterxml.jackson.databind.ser.BeanSerializerModifier;
import com.fasterxml.jackson.databind.ser.ContextualSerializer;
import com.fasterxml.jackson.databind.ser.std.NumberSerializers.LongSerializer;
import com.fasterxml.jackson.databind.ser.std.ToStringSerializer;
import java.util.ArrayList;
import java.util.List;

/** Makes Jackson 2 write our keys, and the references to them, as strings. */
final class Jackson2Keys extends BeanSerializerModifier {
    private static final long serialVersionUID = 1;

    static SimpleModule module() {
        var module = new SimpleModule("idgen");
        JsonKeys.MARKERS.forEach((type, marker) -> module.addSerializer(marker, new KeySerializer(type)));
        return module.setSerializerModifier(new Jackson2Keys());
    }

    @Override
    public List<BeanPropertyWriter> changeProperties(
        SerializationConfig config, BeanDescription bean, List<BeanPropertyWriter> writers) {
        List<BeanPropertyWriter> changed = new ArrayList<>(writers);
        changed.replaceAll(writer -> change(config, bean, writer));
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
    private static final class KeySerializer extends ToStringSerializer implements ContextualSerializer {
        private static final long serialVersionUID = 1;

        KeySerializer(Class<?> type) {
            super(type);
        }

        @Override
        public JsonSerializer<?> createContextual(SerializerProvider context, BeanProperty property)
            throws JsonMappingException {
            JsonSerializer<?> usual = context.findPrimaryPropertySerializer(handledType(), property);
            return usual.getClass() == LongSerializer.class ? ToStringSerializer.instance : usual;
        }
    }

    /** Reports one of {@link JsonKeys#MARKERS} as its type. */
    private static final class KeyWriter extends BeanPropertyWriter {
        private static final long serialVersionUID = 1;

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
