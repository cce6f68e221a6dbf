package idgen.spring;

import com.fasterxml.jackson.annotation.JsonFormat;
import java.util.ArrayList;
import java.util.List;
import tools.jackson.core.JsonGenerator;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.BeanProperty;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.SerializationConfig;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.jsonFormatVisitors.JsonObjectFormatVisitor;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.module.SimpleSerializers;
import tools.jackson.databind.ser.BeanPropertyWriter;
import tools.jackson.databind.ser.BeanSerializerFactory;
import tools.jackson.databind.ser.ValueSerializerModifier;
import tools.jackson.databind.ser.bean.BeanSerializerBase;
import tools.jackson.databind.ser.jdk.NumberSerializers.LongSerializer;
import tools.jackson.databind.ser.std.ToStringSerializer;
import tools.jackson.databind.ser.std.ToStringSerializerBase;
import tools.jackson.databind.type.SimpleType;
import tools.jackson.databind.util.NameTransformer;

/** Makes Jackson 3 write our keys, and the references to them, as strings. {@link JsonKeys} explains how. */
final class Jackson3Keys extends ValueSerializerModifier {
    private static final long serialVersionUID = 1;

    static SimpleModule module() {
        var module = new SimpleModule("idgen");
        module.setSerializers(new KeySerializers());
        return module.setSerializerModifier(new Jackson3Keys());
    }

    /** Jackson calls this after the {@code changeProperties} of all modules, so their order does not matter. */
    @Override
    public List<BeanPropertyWriter> orderProperties(
        SerializationConfig config, BeanDescription.Supplier bean, List<BeanPropertyWriter> writers) {
        List<BeanPropertyWriter> changed = new ArrayList<>(writers);
        changed.replaceAll(writer -> change(bean.get(), writer));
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

        private final transient BeanPropertyWriter key;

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
        public ValueSerializer<?> findSerializer(
            SerializationConfig config, JavaType type, BeanDescription.Supplier bean, JsonFormat.Value format) {
            return type instanceof KeyType found ? new KeySerializer(found.key) : null;
        }
    }

    /**
     * Chooses the serializer of a key, or of a reference to it. If a module of the application wraps it and does not
     * ask for that choice, it writes a string.
     */
    private static final class KeySerializer extends ToStringSerializerBase {
        private final BeanPropertyWriter key;

        KeySerializer(BeanPropertyWriter key) {
            super(Object.class);
            this.key = key;
        }

        @Override
        public String valueToString(Object id) {
            return id.toString();
        }

        /** The key is a string, unless the application has its own serializer for the key's type. */
        @Override
        public ValueSerializer<?> createContextual(SerializationContext context, BeanProperty property) {
            if (!(property instanceof KeyWriter)) {
                return new ReferenceSerializer(key);
            }
            ValueSerializer<?> usual = context.findPrimaryPropertySerializer(key.getType(), key);
            return usual.getClass() == LongSerializer.class ? ToStringSerializer.instance : usual;
        }
    }

    /** Writes a reference with the serializer of its key. */
    private static final class ReferenceSerializer extends ValueSerializer<Object> {
        private final BeanPropertyWriter key;

        ReferenceSerializer(BeanPropertyWriter key) {
            this.key = key;
        }

        @Override
        public void serialize(Object id, JsonGenerator out, SerializationContext context) {
            ValueSerializer<Object> own = key.getSerializer();
            boolean isString = own == null || own == ToStringSerializer.instance;
            if (isString || !out.streamWriteContext().inObject() && addsProperties(id, out, context)) {
                ToStringSerializer.instance.serialize(id, out, context);
            } else {
                own.serialize(id, out, context);
            }
        }

        /** Whether the key's serializer writes a property such as {@code id_str} even in a list, which holds none. */
        private boolean addsProperties(Object id, JsonGenerator out, SerializationContext context) {
            try (var trial = context.bufferForValueConversion()) {
                trial.writeStartArray(out.currentValue());
                key.getSerializer().serialize(id, trial, context);
                return trial.streamWriteContext().getEntryCount() > 1;
            } catch (RuntimeException needsRealOutput) {
                // If the serializer fails on the real output too, the application gets that exception.
                return false;
            }
        }
    }

    /** Tells Jackson a {@link KeyType}. All work is left to the key's writer, which may be the application's. */
    private static final class KeyWriter extends BeanPropertyWriter {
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
        public void assignSerializer(ValueSerializer<Object> serializer) {
            super.assignSerializer(serializer);
            key.assignSerializer(serializer);
        }

        @Override
        public void assignNullSerializer(ValueSerializer<Object> serializer) {
            super.assignNullSerializer(serializer);
            key.assignNullSerializer(serializer);
        }

        @Override
        public void serializeAsProperty(Object bean, JsonGenerator out, SerializationContext context) throws Exception {
            key.serializeAsProperty(bean, out, context);
        }

        @Override
        public void serializeAsElement(Object bean, JsonGenerator out, SerializationContext context) throws Exception {
            key.serializeAsElement(bean, out, context);
        }

        @Override
        public void serializeAsOmittedProperty(Object bean, JsonGenerator out, SerializationContext context)
            throws Exception {
            key.serializeAsOmittedProperty(bean, out, context);
        }

        @Override
        public void serializeAsOmittedElement(Object bean, JsonGenerator out, SerializationContext context)
            throws Exception {
            key.serializeAsOmittedElement(bean, out, context);
        }

        @Override
        public void depositSchemaProperty(JsonObjectFormatVisitor visitor, SerializationContext context) {
            key.depositSchemaProperty(visitor, context);
        }
    }
}
