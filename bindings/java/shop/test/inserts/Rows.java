package inserts;

import idgen.hibernate.GeneratedId;
import jakarta.persistence.CascadeType;
import jakarta.persistence.Embeddable;
import jakarta.persistence.EmbeddedId;
import jakarta.persistence.Entity;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import jakarta.persistence.IdClass;
import jakarta.persistence.Inheritance;
import jakarta.persistence.InheritanceType;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.MappedSuperclass;
import jakarta.persistence.Version;
import java.io.Serializable;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import org.hibernate.annotations.UuidGenerator;

/** Pairs of entities that differ only in their generator. */
final class Rows {
    record Pair(Class<? extends Row<?>> ours, Class<? extends Row<?>> theirs) {
    }

    static final List<Pair> PAIRS = List.of(
        new Pair(OurLong.class, TheirLong.class),
        new Pair(OurAssigned.class, TheirLong.class),
        new Pair(OurPrimitive.class, TheirPrimitive.class),
        new Pair(OurUuid.class, TheirUuid.class),
        new Pair(OurText.class, TheirText.class),
        new Pair(OurVersioned.class, TheirVersioned.class),
        new Pair(OurJoined.class, TheirJoined.class),
        new Pair(OurPart.class, TheirPart.class));

    /** Our key beside an auto-increment key: without a version, with a primitive one, and with a boxed one. */
    static final List<Pair> IDENTITY_PAIRS = List.of(
        new Pair(OurLong.class, Identity.class),
        new Pair(OurPrimitiveVersion.class, IdentityPrimitiveVersion.class),
        new Pair(OurBoxedVersion.class, IdentityBoxedVersion.class));

    private Rows() {
    }

    @MappedSuperclass
    abstract static class Row<T> {
        String name;
        @ManyToOne(cascade = CascadeType.ALL) T parent;
        @ManyToOne T uncascaded;
    }

    static class Key implements Serializable {
        Long tenant;
        Long id;

        @Override
        public boolean equals(Object other) {
            return other instanceof Key key && Objects.equals(tenant, key.tenant) && Objects.equals(id, key.id);
        }

        @Override
        public int hashCode() {
            return Objects.hash(tenant, id);
        }
    }

    @Entity(name = "OurLong")
    static class OurLong extends Row<OurLong> {
        @Id @GeneratedId Long id;
    }

    @Entity(name = "OurAssigned")
    static class OurAssigned extends Row<OurAssigned> {
        @Id @GeneratedId(allowAssigned = true) Long id;
    }

    @Entity(name = "OurAssignedVersioned")
    static class OurAssignedVersioned extends Row<OurAssignedVersioned> {
        @Id @GeneratedId(allowAssigned = true) Long id;
        @Version Long version;
    }

    @Entity(name = "TheirLong")
    static class TheirLong extends Row<TheirLong> {
        @Id @GeneratedValue Long id;
    }

    @Entity(name = "OurPrimitive")
    static class OurPrimitive extends Row<OurPrimitive> {
        @Id @GeneratedId long id;
    }

    @Entity(name = "TheirPrimitive")
    static class TheirPrimitive extends Row<TheirPrimitive> {
        @Id @GeneratedValue long id;
    }

    @Entity(name = "OurUuid")
    static class OurUuid extends Row<OurUuid> {
        @Id @GeneratedId UUID id;
    }

    @Entity(name = "TheirUuid")
    static class TheirUuid extends Row<TheirUuid> {
        @Id @UuidGenerator UUID id;
    }

    @Entity(name = "OurText")
    static class OurText extends Row<OurText> {
        @Id @GeneratedId String id;
    }

    @Entity(name = "TheirText")
    static class TheirText extends Row<TheirText> {
        @Id @UuidGenerator String id;
    }

    @Entity(name = "OurVersioned")
    static class OurVersioned extends Row<OurVersioned> {
        @Id @GeneratedId Long id;
        @Version Integer version;
    }

    @Entity(name = "TheirVersioned")
    static class TheirVersioned extends Row<TheirVersioned> {
        @Id @GeneratedValue Long id;
        @Version Integer version;
    }

    @Entity(name = "Identity")
    static class Identity extends Row<Identity> {
        @Id @GeneratedValue(strategy = GenerationType.IDENTITY) Long id;
    }

    @Entity(name = "OurPrimitiveVersion")
    static class OurPrimitiveVersion extends Row<OurPrimitiveVersion> {
        @Id @GeneratedId Long id;
        @Version long version;
    }

    @Entity(name = "IdentityPrimitiveVersion")
    static class IdentityPrimitiveVersion extends Row<IdentityPrimitiveVersion> {
        @Id @GeneratedValue(strategy = GenerationType.IDENTITY) Long id;
        @Version long version;
    }

    @Entity(name = "OurBoxedVersion")
    static class OurBoxedVersion extends Row<OurBoxedVersion> {
        @Id @GeneratedId Long id;
        @Version Long version;
    }

    @Entity(name = "IdentityBoxedVersion")
    static class IdentityBoxedVersion extends Row<IdentityBoxedVersion> {
        @Id @GeneratedValue(strategy = GenerationType.IDENTITY) Long id;
        @Version Long version;
    }

    @Entity(name = "OurBase")
    @Inheritance(strategy = InheritanceType.JOINED)
    static class OurBase extends Row<OurBase> {
        @Id @GeneratedId UUID id;
    }

    @Entity(name = "TheirBase")
    @Inheritance(strategy = InheritanceType.JOINED)
    static class TheirBase extends Row<TheirBase> {
        @Id @UuidGenerator UUID id;
    }

    @Entity(name = "OurJoined")
    static class OurJoined extends OurBase {
    }

    @Entity(name = "TheirJoined")
    static class TheirJoined extends TheirBase {
    }

    @Entity(name = "OurPart")
    @IdClass(Key.class)
    static class OurPart extends Row<OurPart> {
        @Id @GeneratedId Long id;
        @Id Long tenant = 7L;
    }

    @Embeddable
    static class EmbeddedKey implements Serializable {
        Long tenant = 7L;
        @GeneratedId Long serial;
    }

    @Entity(name = "OurEmbedded")
    static class OurEmbedded extends Row<OurEmbedded> {
        @EmbeddedId EmbeddedKey id = new EmbeddedKey();
    }

    @Entity(name = "TheirPart")
    @IdClass(Key.class)
    static class TheirPart extends Row<TheirPart> {
        @Id @GeneratedValue Long id;
        @Id Long tenant = 7L;
    }
}
