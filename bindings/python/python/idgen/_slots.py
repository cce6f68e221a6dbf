"""The files through which the processes of a service share their metrics.

Each process claims a numbered *slot*, and its series are labelled with that number. The next process in the slot
continues its counters, so Prometheus sees no reset. A slot has two files: its samples, and a file that its process
keeps locked. Neither ends in `.db`, because prometheus_client reads all such files in the same directory.
"""

import fcntl
import os
import pwd
import re
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

from idgen import _native
from idgen._samples import Samples

# How often a process tries a slot that only readers have locked, with a millisecond between the attempts.
ATTEMPTS = 100


class Slot:
    """A slot that this process holds."""

    def __init__(self, path: Path, lock_file: int) -> None:
        self.path = path
        # A bare descriptor, because a file object would close it even after the application has reused its number.
        self.lock_file = lock_file
        self.identity = os.fstat(lock_file)

        self.samples = read(path)
        self.samples.end()
        # The totals of earlier processes and of closed handles.
        self.finished = dict(self.samples.totals)
        # This fails if the files belong to another user.
        self.write()

    @classmethod
    def lowest_free(cls, directory: Path) -> Slot:
        """Skips the slots whose files this user cannot open or replace. Raises if it cannot create a new one."""
        number = 0
        try:
            directory.mkdir(parents=True, exist_ok=True)
            while not (slot := cls.try_claim(directory / f"idgen-{number}.json")):
                number += 1
        except PermissionError as error:
            raise with_owner(error, directory) from None
        return slot

    @classmethod
    def try_claim(cls, path: Path) -> Slot | None:
        is_new = not any(os.path.lexists(path.with_suffix(suffix)) for suffix in (".json", ".lock", ".tmp"))
        try:
            with ExitStack() as on_failure:
                lock_file = os.open(path.with_suffix(".lock"), os.O_WRONLY | os.O_CREAT, 0o666)
                on_failure.callback(os.close, lock_file)
                if not claim(lock_file):
                    return None

                slot = cls(path, lock_file)
                on_failure.pop_all()
                return slot
        except PermissionError:
            if is_new:
                raise
            return None

    def is_held(self) -> bool:
        """Returns false if the files were deleted, as a service may do when it starts."""
        return self.is_open() and os.fstat(self.lock_file).st_nlink > 0

    def is_open(self) -> bool:
        """Returns false if the application has closed all descriptors, as a daemon does."""
        try:
            return os.path.samestat(os.fstat(self.lock_file), self.identity)
        except OSError:
            return False

    def close(self) -> None:
        """Closes the lock file without unlocking it, so a parent that shares the lock keeps it."""
        if self.is_open():
            os.close(self.lock_file)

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

        self.write()

    def write(self) -> None:
        draft = self.path.with_suffix(".tmp")
        draft.write_text(self.samples.to_json())
        draft.replace(self.path)


def with_owner(error: PermissionError, directory: Path) -> PermissionError:
    """Adds the owner of the directory, or of the nearest parent that exists."""
    existing = next(path for path in (directory, *directory.parents) if os.path.exists(path))
    owner = user_name(existing.stat().st_uid)
    advice = f"{existing} belongs to {owner}; make {directory} writable for {user_name(os.geteuid())}"
    return PermissionError(error.errno, f"{error.strerror}: {advice}", error.filename)


def user_name(user_id: int) -> str:
    try:
        return pwd.getpwuid(user_id).pw_name
    except KeyError:
        return f"the user {user_id}"


def read_all(directory: Path) -> Iterator[tuple[str, Samples]]:
    """Returns the number and the samples of each slot that this user may read."""
    for path in sorted(directory.glob("idgen-*.json")):
        if number := re.fullmatch(r"idgen-(\d+)", path.stem):
            try:
                has_ended = not has_process(path)
                samples = read(path)
            except PermissionError:
                continue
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
            return has_owner(lock_file.fileno())
    except FileNotFoundError:
        return False


def claim(lock_file: int) -> bool:
    for _ in range(ATTEMPTS):
        if try_lock(lock_file, fcntl.LOCK_EX):
            return True
        if has_owner(lock_file):
            return False
        time.sleep(0.001)
    return False


def has_owner(lock_file: int) -> bool:
    """An owner's lock is exclusive, and this test takes a shared one. So one test never misleads another."""
    if not try_lock(lock_file, fcntl.LOCK_SH):
        return True
    # Closing the file would not unlock it if another thread has just forked.
    fcntl.flock(lock_file, fcntl.LOCK_UN)
    return False


def try_lock(lock_file: int, kind: int) -> bool:
    try:
        fcntl.flock(lock_file, kind | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True
