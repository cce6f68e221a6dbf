"""Distributed unique ids: snowflakes, UUIDs, ULIDs and sequences that do not repeat after a fork.

>>> import idgen
>>> ids = idgen.Ids.for_test("snowflake", seed=7)  # in production: idgen.Ids("snowflake")
>>> ids.inspect(ids.generate()).node
7
>>> idgen.uuid7().version
7
"""

# Few programs need these modules, and `typing` takes longer to load than all the rest. They must have no
# state and no exceptions, because tools such as pyfakefs unload whatever a test has imported.
# Unlike the keyword `lazy`, this list also works in Python 3.14, on which the Windows build is tested.
__lazy_modules__ = ["idgen._types", "idgen._values"]

from idgen import _loading  # noqa: F401 - it must come first
from idgen._errors import ClosedError, Error, InvalidError, RefusedError, UnavailableError
from idgen._native import (
    Ids,
    PublicIds,
    Scheme,
    Sequence,
    __version__,
    after_restore,
    is_valid,
    metrics,
    prometheus_metrics,
    time_of,
    ulid,
    ulid_at,
    uuid4,
    uuid7,
    uuid7_at,
    uuid_of_name,
)
from idgen._shared import close_all, install, shared
from idgen._types import Health, Inspection
from idgen._values import parse_typeid, typeid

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
