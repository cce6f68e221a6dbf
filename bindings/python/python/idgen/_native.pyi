# The types of the native module. Editors read the docstrings here, and `help()` shows those in `src/`.

from collections.abc import Callable
from datetime import datetime, timedelta
from os import PathLike
from types import GenericAlias
from typing import Any, Literal, Self, SupportsIndex, TypeVar, final, overload
from uuid import UUID

from idgen._types import Health, Inspection

__all__ = [
    "Call",
    "Ids",
    "PublicIds",
    "Scheme",
    "Sequence",
    "__version__",
    "after_restore",
    "call_in_main_thread",
    "close_all",
    "end_log",
    "flush_log",
    "integers_above",
    "is_valid",
    "metrics",
    "metrics_with_closed",
    "prometheus_metrics",
    "read_typeid",
    "time_of",
    "ulid",
    "ulid_at",
    "uuid4",
    "uuid7",
    "uuid7_at",
    "uuid_of_name",
    "write_typeid",
]
__version__: str

_U = TypeVar("_U", int, str, UUID)
_Array = TypeVar("_Array")
type _AnyId = SupportsIndex | str | UUID
type _Form = Literal["decimal", "hex", "base32", "base58", "base62", "uuid"]
type _Source = str | PathLike[str]
type _IntScheme = Literal[
    "snowflake",
    "twitter",
    "discord",
    "mastodon",
    "leaf",
    "baidu",
    "js53",
    "sonyflake",
    "sonyflake-v2",
    "instagram",
    "sharded",
    "lamport",
    "unix-snowflake",
    "yitter",
    "yitter-dotnet",
    "pgedge",
    "pgedge-node-last",
    "edb",
    "edb-timeshard",
]
type _UuidScheme = Literal[
    "uuid-v1",
    "uuid-v3",
    "uuid-v4",
    "uuid-v5",
    "uuid-v6",
    "uuid-v7",
    "uuid-v8",
]
type _StrScheme = Literal[
    "nano128",
    "ulid",
    "hlc",
]

@final
class Ids[T]:
    """A thread-safe id generator. Open one at startup and keep it; forked children can use it too.

    - `scheme`: a name such as "snowflake", or the path of a configuration file.
    - `store`: a server address or a folder, from which the node id is leased. The default is IDGEN_STORE.
      "this-machine" is the local state folder. Several machines or containers must share a store.
    - `id_type`: `int`, `str` or `uuid.UUID`. The default depends on the scheme.
    - `node`: lease exactly this node id, instead of any free one.
    - `max_wait`: how long a call may wait for an id, in seconds or as a `timedelta`. The default is 1 s.
    - `spread`: distribute `id % n` evenly even at low rates, for sharding.
    - `reserve`: pass `False` in batch jobs, to take no node id from the store's outage reserve.
    - `block_bits`: lease 2^`block_bits` node ids, for a higher rate.
    - `pickle_password`: include the store's password when this handle is pickled.
    """

    @overload
    def __new__(
        cls,
        scheme: _Source,
        store: _Source | None = None,
        *,
        id_type: type[_U],
        node: int | None = None,
        max_wait: float | timedelta | None = None,
        spread: bool = False,
        reserve: bool = True,
        block_bits: int = 0,
        pickle_password: bool = False,
    ) -> Ids[_U]: ...
    @overload
    def __new__(
        cls,
        scheme: _IntScheme,
        store: _Source | None = None,
        *,
        id_type: None = None,
        node: int | None = None,
        max_wait: float | timedelta | None = None,
        spread: bool = False,
        reserve: bool = True,
        block_bits: int = 0,
        pickle_password: bool = False,
    ) -> Ids[int]: ...
    @overload
    def __new__(
        cls,
        scheme: _UuidScheme,
        store: _Source | None = None,
        *,
        id_type: None = None,
        node: int | None = None,
        max_wait: float | timedelta | None = None,
        spread: bool = False,
        reserve: bool = True,
        block_bits: int = 0,
        pickle_password: bool = False,
    ) -> Ids[UUID]: ...
    @overload
    def __new__(
        cls,
        scheme: _StrScheme,
        store: _Source | None = None,
        *,
        id_type: None = None,
        node: int | None = None,
        max_wait: float | timedelta | None = None,
        spread: bool = False,
        reserve: bool = True,
        block_bits: int = 0,
        pickle_password: bool = False,
    ) -> Ids[str]: ...
    @overload
    def __new__(
        cls,
        scheme: _Source,
        store: _Source | None = None,
        *,
        id_type: None = None,
        node: int | None = None,
        max_wait: float | timedelta | None = None,
        spread: bool = False,
        reserve: bool = True,
        block_bits: int = 0,
        pickle_password: bool = False,
    ) -> Ids[Any]: ...
    @overload
    @staticmethod
    async def open_async(
        scheme: _Source,
        store: _Source | None = None,
        *,
        id_type: type[_U],
        node: int | None = None,
        max_wait: float | timedelta | None = None,
        spread: bool = False,
        reserve: bool = True,
        block_bits: int = 0,
        pickle_password: bool = False,
    ) -> Ids[_U]:
        """Opens a handle like `Ids(...)`, without blocking the event loop."""
    @overload
    @staticmethod
    async def open_async(
        scheme: _IntScheme,
        store: _Source | None = None,
        *,
        id_type: None = None,
        node: int | None = None,
        max_wait: float | timedelta | None = None,
        spread: bool = False,
        reserve: bool = True,
        block_bits: int = 0,
        pickle_password: bool = False,
    ) -> Ids[int]: ...
    @overload
    @staticmethod
    async def open_async(
        scheme: _UuidScheme,
        store: _Source | None = None,
        *,
        id_type: None = None,
        node: int | None = None,
        max_wait: float | timedelta | None = None,
        spread: bool = False,
        reserve: bool = True,
        block_bits: int = 0,
        pickle_password: bool = False,
    ) -> Ids[UUID]: ...
    @overload
    @staticmethod
    async def open_async(
        scheme: _StrScheme,
        store: _Source | None = None,
        *,
        id_type: None = None,
        node: int | None = None,
        max_wait: float | timedelta | None = None,
        spread: bool = False,
        reserve: bool = True,
        block_bits: int = 0,
        pickle_password: bool = False,
    ) -> Ids[str]: ...
    @overload
    @staticmethod
    async def open_async(
        scheme: _Source,
        store: _Source | None = None,
        *,
        id_type: None = None,
        node: int | None = None,
        max_wait: float | timedelta | None = None,
        spread: bool = False,
        reserve: bool = True,
        block_bits: int = 0,
        pickle_password: bool = False,
    ) -> Ids[Any]: ...
    @overload
    @staticmethod
    def for_test(scheme: _Source, seed: int = 0, *, id_type: type[_U]) -> Ids[_U]:
        """Returns a deterministic handle for tests, which generates the same ids in every run."""
    @overload
    @staticmethod
    def for_test(scheme: _IntScheme, seed: int = 0, *, id_type: None = None) -> Ids[int]: ...
    @overload
    @staticmethod
    def for_test(scheme: _UuidScheme, seed: int = 0, *, id_type: None = None) -> Ids[UUID]: ...
    @overload
    @staticmethod
    def for_test(scheme: _StrScheme, seed: int = 0, *, id_type: None = None) -> Ids[str]: ...
    @overload
    @staticmethod
    def for_test(scheme: _Source, seed: int = 0, *, id_type: None = None) -> Ids[Any]: ...
    def generate(self) -> T:
        """Returns the next id. If none is available, waits for up to `max_wait`, and then raises UnavailableError."""
    async def generate_async(self) -> T:
        """Returns the next id, without blocking the event loop."""
    def generate_for(self, shard: SupportsIndex) -> T:
        """Returns the next id for the given shard, in a scheme such as "sharded"."""
    async def generate_for_async(self, shard: SupportsIndex) -> T:
        """Returns the next id for the given shard, without blocking the event loop."""
    def with_field(self, name: str, value: SupportsIndex) -> Ids[T]:
        """Returns a handle that shares this one's lease, and puts `value` into the data field `name`.

        You do not need to close it: it is closed together with the original handle.
        """
    def for_shard(self, shard: SupportsIndex) -> Ids[T]:
        """Returns a handle for the given shard. It is short for `with_field("shard", shard)`."""
    def shard_of_key(self, key: str | bytes | bytearray) -> int:
        """Hashes a key to a shard, like `Scheme.shard_of_key`."""
    def observe(self, id: _AnyId) -> None:
        """Advances a "lamport" or "hlc" clock past an id from another process, so that all later ids are greater."""
    async def observe_async(self, id: _AnyId) -> None:
        """Observes an id like `observe`, without blocking the event loop."""
    def generate_batch(self, count: int) -> list[T]:
        """Returns a list of `count` ids. The maximum is 10,000,000."""
    async def generate_batch_async(self, count: int) -> list[T]:
        """Returns a list of `count` ids, without blocking the event loop while it waits."""
    def fill(self, array: _Array) -> _Array:
        """Fills a NumPy array or another writable buffer with ids, and returns it.

        64-bit ids need uint64 or int64 items. Each 128-bit id takes 16 bytes, as in `UUID.bytes`.
        """
    @property
    def scheme(self) -> Scheme[T]:
        """The scheme of the ids that this handle currently generates."""
    @property
    def _source(self) -> str: ...
    def __class_getitem__(cls, key: Any) -> GenericAlias: ...
    def parse(self, text: str, form: _Form | None = None) -> T:
        """Parses an id from a string in the encoding `form`, or in the scheme's default encoding."""
    def format(self, id: _AnyId, form: _Form | None = None) -> str:
        """Formats an id in the encoding `form`, or in the scheme's default encoding."""
    def inspect(self, id: _AnyId) -> Inspection:
        """Decodes an id into its timestamp, node id, sequence number and other fields."""
    def between(self, start: datetime, end: datetime) -> tuple[T, T] | None:
        """Returns the smallest and the largest id with `start <= time < end`, or None if there is none."""
    def health(self) -> Health:
        """Returns the state of the lease. It reports a failing store before generation stops."""
    def can_generate(self) -> bool:
        """Returns whether a call would get an id now. This can be true even if `health` is not good."""
    def clock_gap(self) -> timedelta:
        """Returns wall time minus the timestamp in new ids."""
    @property
    def closed(self) -> bool:
        """Whether the handle was closed."""
    def close(self) -> None:
        """Releases the node id. Later attempts to generate ids raise ClosedError."""
    async def aclose(self) -> None:
        """Closes the handle without blocking the event loop."""
    def __enter__(self) -> Self: ...
    def __exit__(self, *_exception: object) -> None: ...
    async def __aenter__(self) -> Self: ...
    async def __aexit__(self, *_exception: object) -> None: ...
    @property
    def _is_local(self) -> bool: ...
    @property
    def _has_all_data(self) -> bool: ...
    def _install(self) -> None: ...
    @staticmethod
    def _open_shared(scheme: str) -> Ids[Any]: ...
    @staticmethod
    def _open_copy(scheme: str, origin: str | None, settings: tuple[Any, ...]) -> Ids[Any]: ...
    def _share(self, id_type: type) -> Ids[Any] | None: ...
    def __reduce__(self) -> tuple[Any, ...]: ...
    def __copy__(self) -> Self: ...
    def __deepcopy__(self, _memo: object) -> Self: ...

@final
class Scheme[T]:
    """Parses, formats and inspects the ids of a scheme. It needs no store.

    `scheme` is a name such as "twitter", or the path of a configuration file.
    """

    @overload
    def __new__(cls, scheme: _Source, *, id_type: type[_U]) -> Scheme[_U]: ...
    @overload
    def __new__(cls, scheme: _IntScheme, *, id_type: None = None) -> Scheme[int]: ...
    @overload
    def __new__(cls, scheme: _UuidScheme, *, id_type: None = None) -> Scheme[UUID]: ...
    @overload
    def __new__(cls, scheme: _StrScheme, *, id_type: None = None) -> Scheme[str]: ...
    @overload
    def __new__(cls, scheme: _Source, *, id_type: None = None) -> Scheme[Any]: ...
    @staticmethod
    def names() -> list[str]:
        """Returns the names of the built-in schemes, except `sharded`, whose ids need a shard."""
    @property
    def name(self) -> str:
        """The scheme's name."""
    @property
    def bits(self) -> Literal[64, 128]:
        """The width of the ids: 64 or 128."""
    @property
    def _needs_data(self) -> bool: ...
    @property
    def id_type(self) -> type[T]:
        """The type of the ids that the methods return."""
    def __class_getitem__(cls, key: Any) -> GenericAlias: ...
    def parse(self, text: str, form: _Form | None = None) -> T:
        """Parses an id from a string in the encoding `form`, or in the scheme's default encoding."""
    def format(self, id: _AnyId, form: _Form | None = None) -> str:
        """Formats an id in the encoding `form`, or in the scheme's default encoding."""
    def inspect(self, id: _AnyId) -> Inspection:
        """Decodes an id into its timestamp, node id, sequence number and other fields."""
    def between(self, start: datetime, end: datetime) -> tuple[T, T] | None:
        """Returns the smallest and the largest id with `start <= time < end`, or None if there is none."""
    def format_prefixed(self, prefix: str, id: _AnyId) -> str:
        """Formats an id as `idgen generate --prefix` does, such as "order_1asd13xh1f800"."""
    def parse_prefixed(self, text: str, prefix: str) -> T:
        """Parses the result of `format_prefixed`. Any other prefix raises InvalidError."""
    def time_of(self, id: _AnyId) -> datetime:
        """Returns an id's timestamp, in UTC."""
    def at(self, time: datetime) -> T:
        """Returns an id with the given time and random bits, for a backfill. Of the built-in schemes, use "uuid-v7"
        or "ulid".
        """
    def shard_of_key(self, key: str | bytes | bytearray) -> int:
        """Hashes a key to a shard. The result is the same in every language. A str is encoded as UTF-8."""
    def is_valid(self, id: object) -> bool:
        """Returns whether the value is an id of this scheme."""
    def to_bytes(self, id: _AnyId) -> bytes:
        """Returns the id as 8 or 16 big-endian bytes."""
    def from_bytes(self, data: bytes | bytearray | memoryview) -> T:
        """Converts the result of `to_bytes` back to an id."""

@final
class Sequence:
    """A thread-safe handle on a named sequence of plain numbers. Forked children can use it too.

    `store` and `pickle_password` are the same as for `Ids`. With `create_at`, a missing sequence is created and
    starts at that number. A blank store refuses that until `idgen store setup` has prepared it, unless `store` is a
    folder's path.
    """

    def __new__(
        cls, name: str, store: _Source | None = None, *, create_at: int | None = None, pickle_password: bool = False
    ) -> Self: ...
    @staticmethod
    async def open_async(
        name: str, store: _Source | None = None, *, create_at: int | None = None, pickle_password: bool = False
    ) -> Sequence:
        """Opens a sequence without blocking the event loop."""
    @property
    def name(self) -> str:
        """The sequence's name."""
    def next(self) -> int:
        """Returns the next number."""
    def __next__(self) -> int: ...
    async def next_async(self) -> int:
        """Returns the next number, without blocking the event loop."""
    def take(self, count: int) -> range:
        """Returns a range of `count` consecutive numbers. `count` must be at least 1."""
    async def take_async(self, count: int) -> range:
        """Returns a range of `count` consecutive numbers, without blocking the event loop."""
    def take_texts(self, count: int) -> list[str]:
        """Returns `count` numbers as strings. This is the only way to read a sequence that restarts each day, month
        or year.
        """
    async def take_texts_async(self, count: int) -> list[str]:
        """Returns `count` numbers as strings, without blocking the event loop."""
    @property
    def closed(self) -> bool:
        """Whether the handle was closed."""
    def close(self) -> None:
        """Returns unused numbers to the store if possible. Later attempts to take numbers raise ClosedError."""
    async def aclose(self) -> None:
        """Closes the handle without blocking the event loop."""
    def __enter__(self) -> Self: ...
    def __exit__(self, *_exception: object) -> None: ...
    async def __aenter__(self) -> Self: ...
    async def __aexit__(self, *_exception: object) -> None: ...
    @staticmethod
    def _open_copy(name: str, origin: str) -> Sequence: ...
    def _share(self) -> Sequence | None: ...
    def __reduce__(self) -> tuple[Any, ...]: ...
    def __copy__(self) -> Self: ...
    def __deepcopy__(self, _memo: object) -> Self: ...

@final
class PublicIds[Decoded = Any]:
    """Encrypts the ids of one kind of entity, for use in URLs. It holds keys, so it cannot be pickled.

    `scheme` may also be "number" or "uuid". `keys` defaults to IDGEN_PUBLIC_KEYS.
    """

    @overload
    def __new__(
        cls, prefix: str, scheme: Literal["number"] | _IntScheme = ..., *, keys: str | None = None
    ) -> PublicIds[int]: ...
    @overload
    def __new__(
        cls, prefix: str, scheme: Literal["uuid"] | _UuidScheme, *, keys: str | None = None
    ) -> PublicIds[UUID]: ...
    @overload
    def __new__(cls, prefix: str, scheme: _StrScheme, *, keys: str | None = None) -> PublicIds[str]: ...
    @overload
    def __new__(cls, prefix: str, scheme: _Source, *, keys: str | None = None) -> PublicIds[Any]: ...
    def __class_getitem__(cls, key: Any) -> GenericAlias: ...
    def encode(self, id: _AnyId) -> str:
        """Encrypts an id, and returns its public string."""
    def decode(self, text: str) -> Decoded:
        """Decrypts a public string, and returns the id. Raises InvalidError if the string is invalid."""

@final
class Call:
    def poll(self) -> tuple[Any] | None: ...
    def cancel(self) -> None: ...

def uuid4() -> UUID:
    """Returns a random UUIDv4."""

def uuid7() -> UUID:
    """Returns a UUIDv7 that is greater than the previous one."""

def ulid() -> str:
    """Returns a ULID string that is greater than the previous one."""

def uuid7_at(time: datetime) -> UUID:
    """Returns a UUIDv7 with the given time and 74 random bits. Ids within one millisecond are unordered."""

def ulid_at(time: datetime) -> str:
    """Returns a ULID with the given time and 80 random bits. Ids within one millisecond are unordered."""

def is_valid(id: object, scheme: str = "uuid") -> bool:
    """Returns whether the value is an id of this scheme. "uuid" accepts versions 1 to 8, and the nil and max UUIDs."""

def time_of(id: int | str | UUID, scheme: str | None = None) -> datetime:
    """Returns an id's timestamp, in UTC. You can omit `scheme` for UUIDs, ULIDs and TypeIDs."""

def uuid_of_name(namespace: UUID | str, name: str | bytes, *, version: Literal[3, 5, 8] = 5) -> UUID:
    """Returns a name-based UUID: version 3 (MD5), 5 (SHA-1) or 8 (SHA-256).

    `namespace` is a UUID, or one of "dns", "url", "oid" and "x500".
    """

def close_all() -> None:
    """Closes all handles in this process. Call it before `os.exec`."""

def metrics() -> str:
    """Returns the metrics of all handles and sequences, in the OpenMetrics text format.

    Set `IDGEN_METRICS=1` to include per-call metrics. The call never waits for a store.
    """

def prometheus_metrics() -> str:
    """Returns the same metrics as `metrics`, in Prometheus' own text format."""

def metrics_with_closed() -> tuple[str, list[str]]: ...
def flush_log() -> None: ...
def end_log() -> None: ...
def call_in_main_thread(function: Callable[[], object]) -> None: ...
def integers_above(least: int, body: object) -> list[int]: ...
def after_restore() -> None:
    """Tells idgen that the process was restored from a snapshot. Call it from the platform's restore hook."""

def read_typeid(text: str, prefix: str | None) -> tuple[str, UUID]: ...
def write_typeid(prefix: str, uuid: UUID) -> str: ...
