"""Functions on single ids that need no handle."""

import re
from datetime import datetime
from functools import cache
from typing import Any
from uuid import UUID

from idgen._native import Scheme, read_typeid, time_of_text, uuid7, write_typeid

# RFC 9562: the versions 1 to 8, and the least and the greatest UUID.
ANY_UUID = re.compile(
    r"[\da-f]{8}-[\da-f]{4}-[1-8][\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}|0{8}(-0{4}){4}0{8}|f{8}(-f{4}){4}f{8}",
    re.ASCII | re.IGNORECASE,
)
V7, ULID = Scheme("uuid-v7"), Scheme("ulid")


@cache
def named(scheme: str) -> Scheme[Any]:
    return Scheme(scheme)


def uuid7_at(time: datetime) -> UUID:
    """Returns a UUIDv7 with the given time and 74 random bits. Ids within one millisecond are unordered."""
    return V7.at(time)


def ulid_at(time: datetime) -> str:
    """Returns a ULID with the given time and 80 random bits. Ids within one millisecond are unordered."""
    return ULID.at(time)


def is_valid(id: object, scheme: str = "uuid") -> bool:
    """Returns whether the value is an id of this scheme. "uuid" accepts versions 1 to 8, and the nil and max UUIDs."""
    # Other libraries' UUIDs, such as those of uuid-utils, are not `uuid.UUID` objects, but have its attributes.
    is_uuid_object = hasattr(id, "urn")
    if scheme == "uuid":
        return (isinstance(id, str) or is_uuid_object) and bool(ANY_UUID.fullmatch(str(id)))

    if is_uuid_object and not isinstance(id, UUID) and ANY_UUID.fullmatch(str(id)):
        id = UUID(str(id))
    return named(scheme).is_valid(id)


def time_of(id: int | str | UUID, scheme: str | None = None) -> datetime:
    """Returns an id's timestamp, in UTC. You can omit `scheme` for UUIDs, ULIDs and TypeIDs."""
    if scheme is None:
        return time_of_text(str(id))  # also the types of other libraries
    return named(scheme).time_of(id)


def typeid(prefix: str, id: UUID | str | None = None) -> str:
    """Returns the TypeID of this UUID, or of a new UUIDv7, such as "order_01h455vb4pex5vsknk084sn02q"."""
    return write_typeid(prefix, (uuid7() if id is None else UUID(str(id))).int)


def parse_typeid(text: str, prefix: str | None = None) -> tuple[str, UUID]:
    """Splits a TypeID into its prefix and UUID. If you pass `prefix`, any other prefix raises InvalidError."""
    found, number = read_typeid(text, prefix)
    return found, UUID(int=number)
