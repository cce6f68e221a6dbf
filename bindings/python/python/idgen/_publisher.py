"""Keeps the slot of this process up to date, and gives each forked child a slot of its own."""

import atexit
import logging
import os
import threading
from pathlib import Path

from idgen import (
    _greenlets,
    _log,
    _process,  # noqa: F401 - its hooks call `close_all` when a process ends without exit handlers
)
from idgen._shared import before_closing
from idgen._slots import Slot

# The seconds between two publications. A process that is killed loses the counts of this long.
INTERVAL = 2

# A greenlet would also continue in each forked child, and `Thread.start` waits for the new thread.
start_new_thread = _greenlets.unpatched("start_new_thread")
allocate_lock = _greenlets.unpatched("allocate_lock")


class Publisher:
    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.slot: Slot | None = None
        self.is_failing = False
        self.reset()

        # The first publication raises its error, so that a wrong directory is noticed at startup.
        self.write()
        self.start_thread()
        _greenlets.prepare()
        before_closing.append(self.publish)
        atexit.register(self.publish)
        os.register_at_fork(after_in_child=self.follow_fork)

    def follow_fork(self) -> None:
        """Starts over in a forked child. Some servers fork without running Python's hooks, so scrapes call this too.

        The child may be about to exec, with all of its parent's greenlets ready to run. So this never yields or waits.
        """
        if self.threaded_pid != os.getpid():
            self.reset_if_forked()
            self.start_thread()

    def publish(self) -> None:
        """Starts no thread, because Python refuses that at exit."""
        self.reset_if_forked()
        try:
            self.write()
        except OSError as error:
            if not self.is_failing:
                _log.receive(logging.WARNING, f"cannot publish the metrics in {self.directory}: {error}")
            self.is_failing = True
        else:
            self.is_failing = False

    def reset_if_forked(self) -> None:
        if self.pid != os.getpid():
            self.reset()

    def reset(self) -> None:
        self.pid = os.getpid()
        # A signal handler may end the process while its own thread is publishing.
        self.lock = threading.RLock()
        self.leave_slot()

    def leave_slot(self) -> None:
        if self.slot:
            self.slot.close()
        self.slot = None

    def write(self) -> None:
        with self.lock:
            if self.slot and self.slot.is_held():
                try:
                    return self.slot.publish()
                except PermissionError:
                    # The process has changed its user since it took the slot.
                    pass

            self.leave_slot()
            self.slot = Slot.lowest_free(self.directory)
            self.slot.publish()

    def start_thread(self) -> None:
        self.threaded_pid = os.getpid()
        start_new_thread(self.keep_publishing, ())

    def keep_publishing(self) -> None:
        never_released = allocate_lock()
        never_released.acquire()
        # It waits first, so that a child can exec, daemonise or change its user before any file is opened.
        while not never_released.acquire(timeout=INTERVAL):
            _greenlets.run(self.publish)
