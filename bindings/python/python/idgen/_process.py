"""The hooks for forks and for the exit. The native module imports this when it opens the first handle."""

import atexit
import os
import signal
import sys
from collections.abc import Callable
from functools import wraps
from types import ModuleType
from typing import Any

# `_log` imports `logging`, whose hooks must be older than ours, so that ours run first.
from idgen import _greenlets, _log, _native
from idgen._shared import after_closing, close_all

FATAL = [getattr(signal, name) for name in ("SIGHUP", "SIGINT", "SIGTERM") if hasattr(signal, name)]

has_ended = False


def prepare() -> bool:
    """Returns whether the native module may still call `logging`."""
    _greenlets.prepare()
    return not has_ended


def end_log() -> None:
    global has_ended
    has_ended = True
    _native.end_log()
    _log.flush()


def variables() -> list[tuple[str, str]]:
    """Returns `os.environ`, without values that are no text."""
    return [(name, str(value)) for name, value in dict(os.environ).items() if f"{name}{value}".isprintable()]


def is_fatal(number: int) -> bool:
    """Whether this signal will end the process. In doubt it will not, because a lease expires anyway."""
    if number not in FATAL or signal.getsignal(number) != signal.SIG_DFL:
        return False
    if sys.platform == "win32":
        return True
    # The first process of a container ignores a signal that has no handler.
    return os.getpid() != 1 and number not in signal.pthread_sigmask(signal.SIG_BLOCK, ()) and not is_taken(number)


def is_taken(number: int) -> bool:
    """Whether Linux knows of a handler that native code has set, as `faulthandler.register` does."""
    try:
        with open("/proc/self/status", "rb") as status:
            masks = [int(line.split()[1], 16) for line in status if line.startswith((b"SigCgt:", b"SigIgn:"))]
    except OSError:
        return False
    return any(mask >> (number - 1) & 1 for mask in masks)


def close_before(namespace: dict[str, Any], name: str, ends_process: Callable[..., bool]) -> None:
    """Wraps a function that can end the process without any exit handler."""
    original = namespace[name]

    @wraps(original)
    def closing(*arguments: Any, **keywords: Any) -> Any:
        try:
            if ends_process(*arguments, **keywords):
                close_all()
        finally:
            result = original(*arguments, **keywords)
        return result

    # pickle finds a function by its module and its name.
    closing.__module__ = namespace["__name__"]
    namespace[name] = closing


# Under pyfakefs, `os` is a proxy that lasts for one test. The hooks belong in the real module, whose
# namespace the forwarded functions still have.
os_namespace = vars(os) if isinstance(os, ModuleType) else os.execl.__globals__

# The children of multiprocessing, RQ and Celery leave by the first. uvicorn and others raise their
# signal again, after they have handled it.
close_before(os_namespace, "_exit", lambda status: True)
close_before(vars(signal), "raise_signal", is_fatal)
close_before(os_namespace, "kill", lambda pid, number: pid == os.getpid() and is_fatal(number))
after_closing.append(_log.flush)
# On Unix, the C library closes the handles later, so other exit handlers can still make ids.
atexit.register(end_log)
if sys.platform == "win32":
    atexit.register(_native.close_all)
else:
    # A child must not inherit a lock that the thread of the log holds on a stream.
    os.register_at_fork(before=_native.flush_log)
