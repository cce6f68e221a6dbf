package idgen.spring;

import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.SerializationConfig;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.BeanPropertyWriter;
import com.fasterxml.jackson.databind.ser.BeanSerializerModifier;
import com.fasterxml.jackson.databind.ser.std.ToStringSerializer;
import java.util.List;

/** Makes Jackson 2 write the keys of MyBatis-Plus as strings. */
final class Jackson2Keys extends BeanSerializerModifier {
    private static final long serialVersionUID = 1;

    static SimpleModule module() {
        return new SimpleModule("idgen").setSerializerModifier(new Jackson2Keys());
    }

    @Override
    public List<BeanPropertyWriter> changeProperties(
        SerializationConfig config, BeanDescription bean, List<BeanPropertyWriter> writers) {
        bean.findProperties().stream()
            .filter(property -> MybatisIds.isKey(bean.getBeanClass(), property.getInternalName()))
            .flatMap(key -> writers.stream().filter(it -> it.getName().equals(key.getName()) && !it.hasSerializer()))
            .forEach(writer -> writer.assignSerializer(ToStringSerializer.instance));
        return writers;
    }
}
