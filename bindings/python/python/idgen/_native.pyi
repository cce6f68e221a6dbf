# The types of the native module. `help()` shows the documentation of each name.

from datetime import datetime, timedelta
from os import PathLike
from types import GenericAlias
from typing import Any, Generic, Literal, SupportsIndex, TypeAlias, final, overload
from uuid import UUID

from typing_extensions import Self, TypeVar

from idgen._types import Health, Inspection

__all__ = [
    "Call",
    "Ids",
    "PublicIds",
    "Scheme",
    "Sequence",
    "__version__",
    "after_restore",
    "close_all",
    "end_log",
    "flush_log",
    "read_typeid",
    "ulid",
    "uuid4",
    "uuid7",
    "uuid_of_name",
    "write_typeid",
]
__version__: str

_T = TypeVar("_T")
_U = TypeVar("_U", int, str, UUID)
_Decoded = TypeVar("_Decoded", default=Any)
_Array = TypeVar("_Array")
_AnyId: TypeAlias = SupportsIndex | str | UUID
_Form: TypeAlias = Literal["decimal", "hex", "base32", "base58", "base62", "uuid"]
_Source: TypeAlias = str | PathLike[str]
_IntScheme: TypeAlias = Literal[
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
    "lamport",
    "unix-snowflake",
    "yitter",
    "yitter-dotnet",
    "pgedge",
    "pgedge-node-last",
    "edb",
    "edb-timeshard",
]
_UuidScheme: TypeAlias = Literal["uuid-v1", "uuid-v3", "uuid-v4", "uuid-v5", "uuid-v6", "uuid-v7"]
_StrScheme: TypeAlias = Literal["nano128", "ulid", "hlc"]

@final
class Ids(Generic[_T]):
    @overload
    def __new__(
        cls,
        scheme: _Source,
        store: _Source | None = None,
        *,
        id_type: type[_U],
        node: int | None = None,
        max_wait: float | None = None,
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
        max_wait: float | None = None,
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
        max_wait: float | None = None,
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
        max_wait: float | None = None,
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
        max_wait: float | None = None,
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
        max_wait: float | None = None,
        spread: bool = False,
        reserve: bool = True,
        block_bits: int = 0,
        pickle_password: bool = False,
    ) -> Ids[_U]: ...
    @overload
    @staticmethod
    async def open_async(
        scheme: _IntScheme,
        store: _Source | None = None,
        *,
        id_type: None = None,
        node: int | None = None,
        max_wait: float | None = None,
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
        max_wait: float | None = None,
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
        max_wait: float | None = None,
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
        max_wait: float | None = None,
        spread: bool = False,
        reserve: bool = True,
        block_bits: int = 0,
        pickle_password: bool = False,
    ) -> Ids[Any]: ...
    @overload
    @staticmethod
    def for_test(scheme: _Source, seed: int = 0, *, id_type: type[_U]) -> Ids[_U]: ...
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
    def generate(self) -> _T: ...
    async def generate_async(self) -> _T: ...
    def generate_batch(self, count: int) -> list[_T]: ...
    async def generate_batch_async(self, count: int) -> list[_T]: ...
    def fill(self, array: _Array) -> _Array: ...
    @property
    def scheme(self) -> Scheme[_T]: ...
    @property
    def _source(self) -> str: ...
    def __class_getitem__(cls, key: Any) -> GenericAlias: ...
    def parse(self, text: str, form: _Form | None = None) -> _T: ...
    def format(self, id: _AnyId, form: _Form | None = None) -> str: ...
    def inspect(self, id: _AnyId) -> Inspection: ...
    def between(self, start: datetime, end: datetime) -> tuple[_T, _T] | None: ...
    def health(self) -> Health: ...
    def can_generate(self) -> bool: ...
    def clock_gap(self) -> timedelta: ...
    @property
    def closed(self) -> bool: ...
    def close(self) -> None: ...
    async def aclose(self) -> None: ...
    def __enter__(self) -> Self: ...
    def __exit__(self, *_exception: object) -> None: ...
    async def __aenter__(self) -> Self: ...
    async def __aexit__(self, *_exception: object) -> None: ...
    @property
    def _is_local(self) -> bool: ...
    def _install(self) -> None: ...
    @staticmethod
    def _open_copy(scheme: str, origin: str | None, settings: tuple[Any, ...]) -> Ids[Any]: ...
    def _share(self, id_type: type) -> Ids[Any] | None: ...
    def __reduce__(self) -> tuple[Any, ...]: ...
    def __getnewargs_ex__(self) -> tuple[tuple[str, str | None], dict[str, Any]]: ...
    def __copy__(self) -> Self: ...
    def __deepcopy__(self, _memo: object) -> Self: ...

@final
class Scheme(Generic[_T]):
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
    def names() -> list[str]: ...
    @property
    def name(self) -> str: ...
    @property
    def bits(self) -> Literal[64, 128]: ...
    @property
    def id_type(self) -> type[_T]: ...
    def __class_getitem__(cls, key: Any) -> GenericAlias: ...
    def parse(self, text: str, form: _Form | None = None) -> _T: ...
    def format(self, id: _AnyId, form: _Form | None = None) -> str: ...
    def inspect(self, id: _AnyId) -> Inspection: ...
    def between(self, start: datetime, end: datetime) -> tuple[_T, _T] | None: ...
    def at(self, time: datetime) -> _T: ...
    def is_valid(self, id: object) -> bool: ...
    def to_bytes(self, id: _AnyId) -> bytes: ...
    def from_bytes(self, data: bytes | bytearray | memoryview) -> _T: ...

@final
class Sequence:
    def __new__(
        cls, name: str, store: _Source | None = None, *, create_at: int | None = None, pickle_password: bool = False
    ) -> Self: ...
    @staticmethod
    async def open_async(
        name: str, store: _Source | None = None, *, create_at: int | None = None, pickle_password: bool = False
    ) -> Sequence: ...
    @property
    def name(self) -> str: ...
    def next(self) -> int: ...
    async def next_async(self) -> int: ...
    def take(self, count: int) -> range: ...
    async def take_async(self, count: int) -> range: ...
    def take_texts(self, count: int) -> list[str]: ...
    async def take_texts_async(self, count: int) -> list[str]: ...
    @property
    def closed(self) -> bool: ...
    def close(self) -> None: ...
    async def aclose(self) -> None: ...
    def __enter__(self) -> Self: ...
    def __exit__(self, *_exception: object) -> None: ...
    async def __aenter__(self) -> Self: ...
    async def __aexit__(self, *_exception: object) -> None: ...
    @staticmethod
    def _open_copy(name: str, origin: str) -> Sequence: ...
    def _share(self) -> Sequence | None: ...
    def __reduce__(self) -> tuple[Any, ...]: ...
    def __getnewargs_ex__(self) -> tuple[tuple[str, str | None], dict[str, Any]]: ...
    def __copy__(self) -> Self: ...
    def __deepcopy__(self, _memo: object) -> Self: ...

@final
class PublicIds(Generic[_Decoded]):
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
    def encode(self, id: _AnyId) -> str: ...
    def decode(self, text: str) -> _Decoded: ...

@final
class Call:
    def poll(self) -> tuple[Any] | None: ...
    def cancel(self) -> None: ...

def uuid4() -> UUID: ...
def uuid7() -> UUID: ...
def ulid() -> str: ...
def uuid_of_name(namespace: UUID | str, name: str | bytes, *, version: Literal[3, 5, 8] = 5) -> UUID: ...
def close_all() -> None: ...
def flush_log() -> None: ...
def end_log() -> None: ...
def after_restore() -> None: ...
def read_typeid(text: str, prefix: str | None) -> tuple[str, int]: ...
def write_typeid(prefix: str, uuid: int) -> str: ...
