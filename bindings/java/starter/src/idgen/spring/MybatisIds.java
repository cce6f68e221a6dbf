package idgen.spring;

import com.baomidou.mybatisplus.annotation.IdType;
import com.baomidou.mybatisplus.core.incrementer.IdentifierGenerator;
import com.baomidou.mybatisplus.core.metadata.TableInfo;
import com.baomidou.mybatisplus.core.metadata.TableInfoHelper;
import idgen.Uuids;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.Set;

/** Makes the keys of MyBatis-Plus, for ASSIGN_ID and ASSIGN_UUID. */
record MybatisIds(Generators generators) implements IdentifierGenerator {
    private static final Set<Class<?>> WIDE = Set.of(Long.class, String.class, BigInteger.class, BigDecimal.class);

    /** Whether this property of the class is a key that this generator makes. */
    static boolean isKey(Class<?> entity, String property) {
        TableInfo table = TableInfoHelper.getTableInfo(entity);
        return table != null && table.getIdType() == IdType.ASSIGN_ID && property.equals(table.getKeyProperty());
    }

    /** A primitive key is 0 if it was not set. Taking it for missing lets {@link #nextId} refuse it. */
    @Override
    public boolean assignId(Object key) {
        return key instanceof Number number ? number.longValue() == 0 : IdentifierGenerator.super.assignId(key);
    }

    @Override
    public Number nextId(Object entity) {
        TableInfo table = entity == null ? null : TableInfoHelper.getTableInfo(entity.getClass());
        if (table != null && table.havePK()) {
            Class<?> type = table.getKeyType();
            // A row with the key 0 is meant, if the key could also be null.
            if (!type.isPrimitive() && table.getPropertyValue(entity, table.getKeyProperty()) instanceof Number key
                && key.longValue() == 0) {
                return key;
            }
            if (!WIDE.contains(type) && !type.isAssignableFrom(Long.class)) {
                throw new IllegalArgumentException("the key " + table.getKeyProperty() + " of " + entity.getClass()
                    + " has the type " + type.getSimpleName() + ", which would lose the id; make it a Long");
            }
        }
        return generators.ids("").nextLong();
    }

    @Override
    public String nextUUID(Object entity) {
        return Uuids.v7().toString().replace("-", "");
    }
}
