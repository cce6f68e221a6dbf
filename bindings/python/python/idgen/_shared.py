"""What a whole process shares: a handle for each scheme, and a lease for each pickle."""

# `import idgen` loads this module, so it must not load slow ones such as `threading` or `typing`.
__lazy_modules__ = ["collections.abc", "idgen._types", "typing"]

import _thread
import os
import sys
from collections.abc import Callable
from typing import Any, overload
from uuid import UUID

from idgen import _native
from idgen._errors import InvalidError
from idgen._native import Ids, Scheme, Sequence
from idgen._types import PAUSES, green_sleep

TYPE_CHECKING = False
if TYPE_CHECKING:
    from idgen._native import _IntScheme, _StrScheme, _UuidScheme


handles: dict[str, Ids[Any]] = {}
# The first handle that was opened for each pickle. It is closed, and only leads to the lease.
loaded: dict[tuple[object, ...], Any] = {}
lock = _thread.allocate_lock()
# `close_all` calls these, because the process may end without its exit handlers.
before_closing: list[Callable[[], None]] = []
after_closing: list[Callable[[], None]] = []


class Opening:
    """Lets one thread or greenlet at a time open a handle."""

    def __enter__(self) -> None:
        # The lock may be older than gevent's patches, and would then block the greenlet that holds it.
        self.held = lock
        sleep = green_sleep()
        while not self.held.acquire(blocking=sleep is None) and sleep:
            sleep(PAUSES[1])

    def __exit__(self, *_exception: object) -> None:
        self.held.release()


if TYPE_CHECKING:

    @overload
    def shared(scheme: _IntScheme) -> Ids[int]: ...
    @overload
    def shared(scheme: _UuidScheme) -> Ids[UUID]: ...
    @overload
    def shared(scheme: _StrScheme) -> Ids[str]: ...
    @overload
    def shared(scheme: str) -> Ids[Any]: ...


def shared(scheme: str) -> Ids[Any]:
    """Returns the process-wide handle for this scheme. The first call opens it, like `Ids(scheme)`.

    `with` leaves that handle open. `close` closes it for all callers.
    """
    ids = handles.get(scheme)
    if ids is None or ids.closed:
        with Opening():
            ids = handles.get(scheme)
            if ids is None or ids.closed:
                ids = handles[scheme] = Ids._open_shared(scheme)
    return ids


def install(ids: Ids[Any]) -> None:
    """Makes `shared` return this handle for its scheme, until the handle is closed or replaced.

    A handle from `for_test` also supplies `uuid4`, `uuid7` or `ulid`, if that is its scheme.
    """
    if ids.scheme.id_type is not Scheme(ids._source).id_type:
        raise InvalidError("a shared handle must return its scheme's default type; omit id_type")
    handles[ids._source] = ids
    ids._install()


def close_all() -> None:
    """Closes all handles in this process. Call it before `os.exec`."""
    try:
        for hook in before_closing:
            hook()
    finally:
        _native.close_all()
        for hook in after_closing:
            hook()


# Stored pickles name these two functions, so their module, names and arguments must stay.
def load_ids(id_type: type, scheme: str, origin: str | None, settings: tuple[Any, ...]) -> Ids[Any]:
    key = (scheme, origin, settings)
    return load(key, lambda: Ids._open_copy(scheme, origin, settings), lambda first: first._share(id_type))


def load_sequence(name: str, origin: str) -> Sequence:
    return load((name, origin), lambda: Sequence._open_copy(name, origin), Sequence._share)


def load[Handle: (Ids[Any], Sequence)](
    key: tuple[object, ...], open: Callable[[], Handle], share: Callable[[Handle], Handle | None]
) -> Handle:
    """Returns a handle of its own to each caller, so that closing one leaves the others open."""

    def shared_copy() -> Handle | None:
        return share(loaded[key]) if key in loaded else None

    if copy := shared_copy():
        return copy
    with Opening():
        if copy := shared_copy():
            return copy
        with open() as first:
            loaded[key] = first
            # Only `close_all` can have ended the lease, and the caller then gets a closed handle.
            return share(first) or first


def renew_lock() -> None:
    """The thread that held the lock does not exist in a forked child."""
    global lock
    lock = _thread.allocate_lock()


if sys.platform != "win32":
    os.register_at_fork(after_in_child=renew_lock)
