package idgen.spring;

import java.util.List;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.SerializationConfig;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.ser.BeanPropertyWriter;
import tools.jackson.databind.ser.ValueSerializerModifier;
import tools.jackson.databind.ser.std.ToStringSerializer;

/** Makes Jackson 3 write the keys of MyBatis-Plus as strings. */
final class Jackson3Keys extends ValueSerializerModifier {
    private static final long serialVersionUID = 1;

    static SimpleModule module() {
        return new SimpleModule("idgen").setSerializerModifier(new Jackson3Keys());
    }

    @Override
    public List<BeanPropertyWriter> changeProperties(
        SerializationConfig config, BeanDescription.Supplier bean, List<BeanPropertyWriter> writers) {
        bean.get().findProperties().stream()
            .filter(property -> MybatisIds.isKey(bean.getBeanClass(), property.getInternalName()))
            .flatMap(key -> writers.stream().filter(it -> it.getName().equals(key.getName()) && !it.hasSerializer()))
            .forEach(writer -> writer.assignSerializer(ToStringSerializer.instance));
        return writers;
    }
}
