"""TypeIDs. A Django migration names this module if a field's default calls `typeid`."""

from uuid import UUID

from idgen._native import read_typeid, uuid7, write_typeid


def typeid(prefix: str, id: UUID | str | None = None) -> str:
    """Returns the TypeID of this UUID, or of a new UUIDv7, such as "order_01h455vb4pex5vsknk084sn02q"."""
    if id is None:
        id = uuid7()
    return write_typeid(prefix, id if isinstance(id, UUID) else UUID(str(id)))


def parse_typeid(text: str, prefix: str | None = None) -> tuple[str, UUID]:
    """Splits a TypeID into its prefix and UUID. If you pass `prefix`, any other prefix raises InvalidError."""
    return read_typeid(text, prefix)
