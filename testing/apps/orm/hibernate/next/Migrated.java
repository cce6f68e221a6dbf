import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import jakarta.persistence.MappedSuperclass;

/** The key of a migrated table in the next version, which leaves it to the database. */
@MappedSuperclass
abstract class Migrated {
    @Id
    @GeneratedValue(strategy = GenerationType.IDENTITY)
    Long id;
}
