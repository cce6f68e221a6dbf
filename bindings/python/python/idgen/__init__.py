"""Distributed unique ids: snowflakes, UUIDs, ULIDs and sequences that do not repeat after a fork.

>>> import idgen
>>> ids = idgen.Ids.for_test("snowflake", seed=7)  # in production: idgen.Ids("snowflake")
>>> ids.inspect(ids.generate()).node
7
>>> idgen.uuid7().version
7
"""

from idgen import _loading  # noqa: F401 - it must come first
from idgen._native import (
    Ids,
    PublicIds,
    Scheme,
    Sequence,
    __version__,
    after_restore,
    metrics,
    prometheus_metrics,
    ulid,
    uuid4,
    uuid7,
    uuid_of_name,
)
from idgen._shared import close_all, install, shared
from idgen._types import ClosedError, Error, Health, Inspection, InvalidError, RefusedError, UnavailableError
from idgen._values import is_valid, parse_typeid, time_of, typeid, ulid_at, uuid7_at

__all__ = [
    "ClosedError",
    "Error",
    "Health",
    "Ids",
    "Inspection",
    "InvalidError",
    "PublicIds",
    "RefusedError",
    "Scheme",
    "Sequence",
    "UnavailableError",
    "__version__",
    "after_restore",
    "close_all",
    "install",
    "is_valid",
    "metrics",
    "parse_typeid",
    "prometheus_metrics",
    "shared",
    "time_of",
    "typeid",
    "ulid",
    "ulid_at",
    "uuid4",
    "uuid7",
    "uuid7_at",
    "uuid_of_name",
]
