package idgen;

import java.util.UUID;

/**
 * The parts of a TypeID, from {@link Uuids#parseTypeId(String)}.
 *
 * @param prefix the name of the entity, without the underscore; it can be empty
 * @param uuid the id
 */
public record TypeId(String prefix, UUID uuid) {
}
