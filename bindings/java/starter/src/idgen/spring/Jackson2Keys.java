package idgen.spring;

import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.BeanProperty;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializationConfig;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.jsonFormatVisitors.JsonObjectFormatVisitor;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.module.SimpleSerializers;
import com.fasterxml.jackson.databind.ser.BeanPropertyWriter;
import com.fasterxml.jackson.databind.ser.BeanSerializerFactory;
import com.fasterxml.jackson.databind.ser.BeanSerializerModifier;
import com.fasterxml.jackson.databind.ser.ContextualSerializer;
import com.fasterxml.jackson.databind.ser.std.BeanSerializerBase;
import com.fasterxml.jackson.databind.ser.std.NumberSerializers.LongSerializer;
import com.fasterxml.jackson.databind.ser.std.ToStringSerializer;
import com.fasterxml.jackson.databind.type.SimpleType;
import com.fasterxml.jackson.databind.util.NameTransformer;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** Makes Jackson 2 write our keys, and the references to them, as strings. {@link JsonKeys} explains how. */
final class Jackson2Keys extends BeanSerializerModifier {
    private static final long serialVersionUID = 1;

    static SimpleModule module() {
        var module = new SimpleModule("idgen");
        module.setSerializers(new KeySerializers());
        return module.setSerializerModifier(new Jackson2Keys());
    }

    /** Jackson calls this after the {@code changeProperties} of all modules, so their order does not matter. */
    @Override
    public List<BeanPropertyWriter> orderProperties(
        SerializationConfig config, BeanDescription bean, List<BeanPropertyWriter> writers) {
        List<BeanPropertyWriter> changed = new ArrayList<>(writers);
        changed.replaceAll(writer -> change(bean, writer));
        return changed;
    }

    private static BeanPropertyWriter change(BeanDescription bean, BeanPropertyWriter writer) {
        Class<?> entity = bean.getBeanClass();
        boolean isAssigned = bean.findProperties().stream().anyMatch(property ->
            property.couldSerialize() && property.getAccessor().equals(writer.getMember())
                && JsonKeys.isAssigned(entity, property.getInternalName()));
        if (isAssigned && !writer.hasSerializer()) {
            writer.assignSerializer(ToStringSerializer.instance);
        }
        if (!JsonKeys.isLong(writer.getType().getRawClass())) {
            return writer;
        }
        boolean isKey = isAssigned || JsonKeys.isGenerated(
            entity, writer.getAnnotation(JsonFormat.class), annotation -> writer.getAnnotation(annotation) != null);
        return isKey ? new KeyWriter(writer) : writer;
    }

    /** Stands for one key, so that Jackson's cache has a serializer for each key. */
    private static final class KeyType extends SimpleType {
        private static final long serialVersionUID = 1;

        private final BeanPropertyWriter key;

        KeyType(BeanPropertyWriter key) {
            super(JsonKeys.Marker.class);
            this.key = key;
        }

        @Override
        public boolean equals(Object other) {
            return other instanceof KeyType type && type.key == key;
        }

        @Override
        public int hashCode() {
            return System.identityHashCode(key);
        }
    }

    private static final class KeySerializers extends SimpleSerializers {
        private static final long serialVersionUID = 1;

        @Override
        public JsonSerializer<?> findSerializer(SerializationConfig config, JavaType type, BeanDescription bean) {
            return type instanceof KeyType found ? new KeySerializer(found.key) : null;
        }
    }

    /**
     * Chooses the serializer of a key, or of a reference to it. If a module of the application wraps it and does not
     * ask for that choice, it writes a string.
     */
    private static final class KeySerializer extends ToStringSerializer implements ContextualSerializer {
        private static final long serialVersionUID = 1;

        private final BeanPropertyWriter key;

        KeySerializer(BeanPropertyWriter key) {
            this.key = key;
        }

        /** The key is a string, unless the application has its own serializer for the key's type. */
        @Override
        public JsonSerializer<?> createContextual(SerializerProvider context, BeanProperty property)
            throws JsonMappingException {
            if (!(property instanceof KeyWriter)) {
                return new ReferenceSerializer(key);
            }
            JsonSerializer<?> usual = context.findPrimaryPropertySerializer(key.getType(), key);
            return usual.getClass() == LongSerializer.class ? ToStringSerializer.instance : usual;
        }
    }

    /** Writes a reference with the serializer of its key. */
    private static final class ReferenceSerializer extends JsonSerializer<Object> {
        private final BeanPropertyWriter key;

        ReferenceSerializer(BeanPropertyWriter key) {
            this.key = key;
        }

        @Override
        public void serialize(Object id, JsonGenerator out, SerializerProvider context) throws IOException {
            JsonSerializer<Object> own = key.getSerializer();
            boolean isString = own == null || own == ToStringSerializer.instance;
            if (isString || !out.getOutputContext().inObject() && addsProperties(id, out, context)) {
                ToStringSerializer.instance.serialize(id, out, context);
            } else {
                own.serialize(id, out, context);
            }
        }

        /** Whether the key's serializer writes a property such as {@code id_str} even in a list, which holds none. */
        private boolean addsProperties(Object id, JsonGenerator out, SerializerProvider context) {
            try (var trial = context.bufferForValueConversion()) {
                trial.writeStartArray(out.currentValue());
                key.getSerializer().serialize(id, trial, context);
                return trial.getOutputContext().getEntryCount() > 1;
            } catch (IOException | RuntimeException needsRealOutput) {
                // If the serializer fails on the real output too, the application gets that exception.
                return false;
            }
        }
    }

    /** Tells Jackson a {@link KeyType}. All work is left to the key's writer, which may be the application's. */
    private static final class KeyWriter extends BeanPropertyWriter {
        private static final long serialVersionUID = 1;

        private final BeanPropertyWriter key;

        KeyWriter(BeanPropertyWriter key) {
            super(key);
            this.key = key;
        }

        @Override
        public JavaType getType() {
            Class<?> caller = JsonKeys.STACK.getCallerClass();
            boolean isForSerializer = caller == BeanSerializerBase.class || caller == BeanSerializerFactory.class;
            return isForSerializer ? new KeyType(key) : key.getType();
        }

        @Override
        public String getName() {
            return key.getName();
        }

        @Override
        public Class<?>[] getViews() {
            return key.getViews();
        }

        @Override
        public BeanPropertyWriter rename(NameTransformer names) {
            BeanPropertyWriter renamed = key.rename(names);
            return renamed == key ? this : new KeyWriter(renamed);
        }

        @Override
        public void assignSerializer(JsonSerializer<Object> serializer) {
            super.assignSerializer(serializer);
            key.assignSerializer(serializer);
        }

        @Override
        public void assignNullSerializer(JsonSerializer<Object> serializer) {
            super.assignNullSerializer(serializer);
            key.assignNullSerializer(serializer);
        }

        @Override
        public void serializeAsField(Object bean, JsonGenerator out, SerializerProvider context) throws Exception {
            key.serializeAsField(bean, out, context);
        }

        @Override
        public void serializeAsElement(Object bean, JsonGenerator out, SerializerProvider context) throws Exception {
            key.serializeAsElement(bean, out, context);
        }

        @Override
        public void serializeAsOmittedField(Object bean, JsonGenerator out, SerializerProvider context)
            throws Exception {
            key.serializeAsOmittedField(bean, out, context);
        }

        @Override
        public void serializeAsPlaceholder(Object bean, JsonGenerator out, SerializerProvider context)
            throws Exception {
            key.serializeAsPlaceholder(bean, out, context);
        }

        @Override
        public void depositSchemaProperty(JsonObjectFormatVisitor visitor, SerializerProvider context)
            throws JsonMappingException {
            key.depositSchemaProperty(visitor, context);
        }
    }
}
