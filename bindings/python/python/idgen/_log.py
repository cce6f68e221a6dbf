"""Passes the native module's messages to `logging`."""

import logging
import os
import sys
from collections import deque

from idgen import _greenlets

# How long `flush` waits for the application's handlers, in seconds.
FLUSH_LIMIT = 1

# The messages that wait for a greenlet, with their levels.
waiting: deque[tuple[int, str]] = deque(maxlen=1000)
is_delivering = False


def receive(level: int, message: str) -> None:
    """Logs a message, at once or from a greenlet. Any thread may call this."""
    if _greenlets.library():
        waiting.append((level, message))
        _greenlets.run(deliver_in_order)
    else:
        log(level, message)


def log(level: int, message: str) -> None:
    logging.getLogger("idgen").log(level, "%s", message)


def deliver_in_order() -> None:
    """Leaves new messages to an earlier greenlet that is still waiting for a handler."""
    global is_delivering
    if is_delivering:
        return

    is_delivering = True
    try:
        deliver()
    finally:
        is_delivering = False


def deliver() -> None:
    while waiting:
        log(*waiting.popleft())


def flush() -> None:
    """Logs the waiting messages in the calling greenlet. It yields only if a handler does."""
    library = _greenlets.library()
    if library and waiting:
        with _greenlets.time_limit(library, FLUSH_LIMIT):
            deliver()


def leave_to_parent() -> None:
    global is_delivering
    is_delivering = False
    waiting.clear()
    _greenlets.jobs.clear()


if sys.platform != "win32":
    os.register_at_fork(after_in_child=leave_to_parent)
