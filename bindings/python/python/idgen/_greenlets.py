"""Passes work from our background threads to a greenlet, in an application that gevent or eventlet has patched.

Their locks and sockets work only within one thread. If our thread took a lock of `logging`, a greenlet that waits
for it might never wake up. An application can be patched after its first handle was opened, as gunicorn's workers are
with `--preload`, so every call looks again.
"""

import _thread
import sys
from collections.abc import Callable
from contextlib import AbstractContextManager, suppress
from typing import Any

from idgen import _native

# No other thread can wake eventlet's hub, so a greenlet looks for jobs this often, in seconds.
POLL_INTERVAL = 0.25

jobs: set[Callable[[], None]] = set()
# These belong to the main thread, once it has run `find_hub`.
gevent_loop: Any = None
polled_hub: Any = None


def library() -> str | None:
    """Returns the name of the library that has turned the application's threads into greenlets."""
    # Another thread may be in the middle of importing these modules.
    with suppress(KeyError, AttributeError):
        if sys.modules["gevent.monkey"].is_module_patched("threading"):
            return "gevent"
    with suppress(KeyError, AttributeError):
        if sys.modules["eventlet.patcher"].is_monkey_patched("thread"):
            return "eventlet"
    return None


def unpatched(name: str) -> Any:
    """Returns the real function of the module `_thread`."""
    match library():
        case "gevent":
            return sys.modules["gevent.monkey"].get_original("_thread", name)
        case "eventlet":
            return getattr(sys.modules["eventlet.patcher"].original("_thread"), name)
    return getattr(_thread, name)


def time_limit(name: str, seconds: float) -> AbstractContextManager[object]:
    """Silently leaves a `with` block that is still waiting after this long."""
    limit: AbstractContextManager[object] = sys.modules[name].Timeout(seconds, False)
    return limit


def run(job: Callable[[], None]) -> None:
    """Runs the job now, or soon in a greenlet of the main thread. A job that is already waiting runs only once."""
    if not library():
        return job()

    jobs.add(job)
    _native.call_in_main_thread(find_hub)
    # The application may have destroyed the loop. `find_hub` then finds the new one.
    with suppress(ValueError):
        if gevent_loop is not None:
            gevent_loop.run_callback_threadsafe(spawn_jobs, "gevent")


def prepare() -> None:
    """Finds the hub early. An idle main thread would not run `find_hub` before its next request."""
    if library():
        _native.call_in_main_thread(find_hub)


def find_hub() -> None:
    """Interrupts the main thread as a signal handler does, and so must not yield."""
    global gevent_loop, polled_hub
    if library() == "gevent":
        loop = sys.modules["gevent"].get_hub().loop
        if loop is not gevent_loop:
            gevent_loop = loop
            loop.run_callback_threadsafe(spawn_jobs, "gevent")
    else:
        hub = sys.modules["eventlet.hubs"].get_hub()
        if hub is not polled_hub:
            polled_hub = hub
            sys.modules["eventlet"].spawn_n(poll)


def poll() -> None:
    while True:
        spawn_jobs("eventlet")
        sys.modules["eventlet"].sleep(POLL_INTERVAL)


def spawn_jobs(name: str) -> None:
    """Gives each job its own greenlet, so that a slow log handler does not delay the metrics."""
    while jobs:
        sys.modules[name].spawn(jobs.pop())
