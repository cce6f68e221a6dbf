"""Keeps the slot of this process up to date, and gives each forked child a slot of its own."""

import atexit
import logging
import os
import threading
from pathlib import Path

from idgen import _process  # noqa: F401 - its hooks call `close_all` when a process ends without exit handlers
from idgen._shared import before_closing
from idgen._slots import Slot

# The seconds between two publications. A process that is killed loses the counts of this long.
INTERVAL = 2


class Publisher:
    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.slot: Slot | None = None
        self.is_failing = False
        self.reset()

        # The first publication raises its error, so that a wrong directory is noticed at startup.
        self.write()
        self.start_thread()
        before_closing.append(self.publish)
        atexit.register(self.publish)
        os.register_at_fork(after_in_child=self.follow_fork)

    def publish(self) -> None:
        self.follow_fork()
        try:
            self.write()
        except OSError as error:
            if not self.is_failing:
                logging.getLogger("idgen").warning("cannot publish the metrics in %s: %s", self.directory, error)
            self.is_failing = True
        else:
            self.is_failing = False

    def follow_fork(self) -> None:
        """Starts over in a forked child. Some servers fork without running Python's hooks."""
        if self.pid != os.getpid():
            self.reset()
            self.start_thread()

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
            if self.slot and not self.slot.is_held():
                self.leave_slot()
            self.slot = self.slot or Slot(self.directory)
            self.slot.publish()

    def start_thread(self) -> None:
        threading.Thread(target=self.keep_publishing, args=[self.pid], name="idgen-metrics", daemon=True).start()

    def keep_publishing(self, pid: int) -> None:
        never_set = threading.Event()
        # Under gevent, this is a greenlet, and so would also continue in a forked child.
        while pid == os.getpid():
            self.publish()
            never_set.wait(INTERVAL)
