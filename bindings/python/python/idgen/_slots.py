"""The files through which the processes of a service share their metrics.

Each process claims a numbered *slot*, and its series are labelled with that number. The next process in the slot
continues its counters, so Prometheus sees no reset. A slot has two files: its samples, and a file that its process
keeps locked. Neither ends in `.db`, because prometheus_client reads all such files in the same directory.
"""

import fcntl
import os
import re
import time
from collections.abc import Iterator
from itertools import count
from pathlib import Path
from typing import BinaryIO

from idgen import _native
from idgen._samples import Samples

# How often a process tries a slot that only readers have locked, with a millisecond between the attempts.
ATTEMPTS = 100


class Slot:
    """The lowest slot that was free, which this process now holds."""

    def __init__(self, directory: Path) -> None:
        directory.mkdir(parents=True, exist_ok=True)
        for number in count():
            self.path = directory / f"idgen-{number}.json"
            self.lock_file = self.path.with_suffix(".lock").open("ab", buffering=0)
            if claim(self.lock_file):
                break
            self.lock_file.close()

        self.samples = read(self.path)
        self.samples.end()
        # The totals of earlier processes and of closed handles.
        self.finished = dict(self.samples.totals)

    def is_held(self) -> bool:
        """Returns false if the files were deleted, as a service may do when it starts."""
        return os.fstat(self.lock_file.fileno()).st_nlink > 0

    def close(self) -> None:
        """Closes the lock file without unlocking it, so a parent that shares the lock keeps it."""
        self.lock_file.close()

    def publish(self) -> None:
        of_open, of_closed = _native.metrics_with_closed()
        samples = self.samples
        published = samples.totals

        samples.totals = self.finished
        for text in of_closed:
            samples.add(text)

        samples.totals = dict(self.finished)
        samples.gauges = {}
        samples.add(of_open)
        samples.advance_to(time.time())

        # The library omits some sequences if there are very many. Their counters must not fall.
        for series, total in published.items():
            samples.totals[series] = max(total, samples.totals.get(series, 0))

        draft = self.path.with_suffix(".tmp")
        draft.write_text(samples.to_json())
        draft.replace(self.path)


def read_all(directory: Path) -> Iterator[tuple[str, Samples]]:
    """Returns the number and the samples of each slot."""
    for path in sorted(directory.glob("idgen-*.json")):
        if number := re.fullmatch(r"idgen-(\d+)", path.stem):
            has_ended = not has_process(path)
            samples = read(path)
            if has_ended:
                samples.end()
            yield number[1], samples


def read(path: Path) -> Samples:
    try:
        return Samples.from_json(path.read_bytes())
    except FileNotFoundError:
        return Samples()


def has_process(path: Path) -> bool:
    try:
        with path.with_suffix(".lock").open("rb", buffering=0) as lock_file:
            return has_owner(lock_file)
    except FileNotFoundError:
        return False


def claim(lock_file: BinaryIO) -> bool:
    for _ in range(ATTEMPTS):
        if try_lock(lock_file, fcntl.LOCK_EX):
            return True
        if has_owner(lock_file):
            return False
        time.sleep(0.001)
    return False


def has_owner(lock_file: BinaryIO) -> bool:
    """An owner's lock is exclusive, and this test takes a shared one. So one test never misleads another."""
    if not try_lock(lock_file, fcntl.LOCK_SH):
        return True
    # Closing the file would not unlock it if another thread has just forked.
    fcntl.flock(lock_file, fcntl.LOCK_UN)
    return False


def try_lock(lock_file: BinaryIO, kind: int) -> bool:
    try:
        fcntl.flock(lock_file, kind | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True
