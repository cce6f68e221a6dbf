import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import jakarta.persistence.MappedSuperclass;

/** The key of a migrated table in the old version, which calls the table's sequence itself. */
@MappedSuperclass
abstract class Migrated {
    @Id
    @GeneratedValue(strategy = GenerationType.SEQUENCE)
    Integer id;
}
