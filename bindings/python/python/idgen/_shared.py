"""One handle for each scheme, which a whole process shares."""

import os
import sys
import threading
from typing import Any

from idgen._native import Ids, Scheme
from idgen._types import PAUSES, InvalidError, green_sleep

handles: dict[str, Ids[Any]] = {}
lock = threading.Lock()


def shared(scheme: str) -> Ids[Any]:
    """Returns the process's handle for this scheme. The first call opens it, as `Ids(scheme)` does."""
    ids = handles.get(scheme)
    if ids is None or ids.closed:
        # The lock may be older than gevent's patches, and would then block the greenlet that holds it.
        held, sleep = lock, green_sleep()
        while not held.acquire(blocking=sleep is None) and sleep:
            sleep(PAUSES[1])
        try:
            ids = handles.get(scheme)
            if ids is None or ids.closed:
                ids = handles[scheme] = Ids(scheme)
        finally:
            held.release()
    return ids


def install(ids: Ids[Any]) -> None:
    """Makes `shared` return this handle for its scheme, until the handle is closed or replaced."""
    if ids.scheme.id_type is not Scheme(ids._source).id_type:
        raise InvalidError("a shared handle must have its scheme's usual type of ids; leave out id_type")
    handles[ids._source] = ids


def renew_lock() -> None:
    """The thread that held the lock does not exist in a forked child."""
    global lock
    lock = threading.Lock()


if sys.platform != "win32":
    os.register_at_fork(after_in_child=renew_lock)
