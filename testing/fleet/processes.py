"""The processes of a fleet's test, and the check of their ids. All files go into the working folder.

A member prints `PID ID` about once a millisecond, with one write for each line. One that never forks
may leave out the process id. It prints `error: …` on standard error for each call that fails.
"""

import os
import signal
import socket
import subprocess
import sys
import threading
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

BEGUN = time.monotonic()
SNOWFLAKE_EPOCH = 1_577_836_800

# The ids of each process, by its member's name and its process id.
made: dict[tuple[str, int], list[int]] = defaultdict(list)
cleanup = ExitStack()


@contextmanager
def running_in(folder: str) -> Iterator[None]:
    """Enters the folder, and afterwards ends all processes."""
    os.chdir(folder)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    with cleanup:
        yield


def wait_until(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline, f"waited in vain until {what}"
        time.sleep(0.05)


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        return int(probe.getsockname()[1])


def report(step: str) -> None:
    print(f"{time.monotonic() - BEGUN:5.1f} s  {step}", flush=True)


class Process:
    """A process and its children."""

    is_piped = False

    def __init__(self, name: str, command: Sequence[str], variables: Mapping[str, str] = {}) -> None:
        self.name, self.command, self.variables = name, command, variables
        self.log = Path(f"{name}.log")
        self.start()

    def start(self) -> None:
        with self.log.open("a") as log:
            self.popen = subprocess.Popen(
                self.command,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE if self.is_piped else log,
                stderr=log,
                env={**os.environ, **self.variables},
                start_new_session=True,
            )
        cleanup.callback(self.kill)

    def signal(self, number: signal.Signals) -> None:
        os.killpg(self.popen.pid, number)

    def has_ended(self) -> bool:
        # This does not reap the process, so `kill` still finds its children.
        return bool(os.waitid(os.P_PID, self.popen.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT))

    def kill(self) -> None:
        if self.popen.returncode is None:
            self.signal(signal.SIGKILL)
            self.popen.wait()
            if "FAKETIME" in self.variables:
                # libfaketime leaves these if its process is killed.
                for name in ("sem.faketime_sem", "faketime_shm"):
                    Path(f"/dev/shm/{name}_{self.popen.pid}").unlink(missing_ok=True)


class Redis(Process):
    def __init__(self, name: str, settings: str = "", *flags: str) -> None:
        self.port = free_port()
        folder = Path(name).absolute()
        folder.mkdir()
        (folder / "conf").write_text(f'bind 127.0.0.1\nport {self.port}\ndir "{folder}"\n{settings}\n')
        super().__init__(name, ["redis-server", str(folder / "conf"), *flags])

    def start(self) -> None:
        super().start()
        wait_until(f"the {self.name} answers", lambda: "PONG" in self.ask("PING"))

    def ask(self, command: str) -> str:
        with suppress(ConnectionRefusedError), socket.create_connection(("127.0.0.1", self.port), 10) as link:
            link.sendall(f"{command}\r\n".encode())
            link.shutdown(socket.SHUT_WR)
            return link.makefile().read()
        return ""


class Member(Process):
    """A program that prints ids in this many processes."""

    is_piped = True

    def __init__(self, name: str, command: Sequence[str], variables: Mapping[str, str], processes: int) -> None:
        self.processes = processes
        super().__init__(name, command, variables)

    def start(self) -> None:
        super().start()
        self.pids: set[int] = set()
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self) -> None:
        assert self.popen.stdout
        rest = b""
        while chunk := os.read(self.popen.stdout.fileno(), 1 << 16):
            *lines, rest = (rest + chunk).split(b"\n")
            for line in lines:
                *_, pid, made_id = self.popen.pid, *map(int, line.split())
                made[self.name, pid].append(made_id)
                self.pids.add(pid)
            # Readers that wake up for each line would starve the test's other threads.
            time.sleep(0.05)

    def kill(self) -> None:
        super().kill()
        self.reader.join()

    def counts(self) -> Counter[int]:
        assert not self.has_ended(), f"the {self.name} member has ended:\n{self.log.read_text()[-2000:]}"
        return Counter({pid: len(made[self.name, pid]) for pid in self.pids.copy()})

    def ids(self) -> list[int]:
        """The ids of its first process."""
        return made[self.name, self.popen.pid]

    def wait_for_ids(self, before: Counter[int]) -> None:
        def is_working() -> bool:
            return sum(new >= 300 for new in (self.counts() - before).values()) == self.processes

        wait_until(f"each {self.name} process makes ids", is_working)

    def errors(self) -> list[str]:
        """The failed calls of all members with this name."""
        return [line for line in self.log.read_text().splitlines() if line.startswith("error: ")]


def see_working(step: str, members: list[Member]) -> None:
    for member, before in [(member, member.counts()) for member in members]:
        member.wait_for_ids(before)
    report(step)


def kill(processes: Sequence[Process]) -> None:
    for process in processes:
        process.kill()


def send(number: signal.Signals, processes: Sequence[Process]) -> None:
    for process in processes:
        process.signal(number)


def node_of(snowflake: int) -> int:
    """A snowflake has 12 bits of sequence, and above them 10 bits of node id."""
    return snowflake >> 12 & 1023


def time_of(snowflake: int) -> float:
    """In seconds since 1970."""
    return SNOWFLAKE_EPOCH + (snowflake >> 22) / 1000


def started(*members: Member) -> list[Member]:
    """Waits for each member's first id. Like a supervisor, restarts a member whose start has failed."""

    def has_started(member: Member) -> bool:
        if not member.pids and member.has_ended():
            member.kill()
            member.start()
        return bool(member.pids)

    wait_until("all members have a first id", lambda: sum(map(has_started, members)) == len(members))
    return list(members)


def see_started(members: list[Member]) -> None:
    wait_until("all members have a first id", lambda: all(member.counts() for member in members))


def see_ids_after(moment: float, members: list[Member]) -> None:
    """Waits until each member has made an id after this time, in seconds since 1970."""

    def has_passed(member: Member) -> bool:
        return bool(member.counts()) and time_of(member.ids()[-1]) > moment

    wait_until("all members go on", lambda: all(map(has_passed, members)))


def check_no_failure(team: list[Member]) -> None:
    kill(team)
    for member in team:
        assert not member.errors(), f"a call of the {member.name} member has failed: {member.errors()[0]}"
    check_ids()
    print("no call has failed")


def check_ids() -> dict[int, set[str]]:
    """Checks that no id came twice. Returns the names of the members that have used each node id."""
    counts = Counter(made_id for ids in made.values() for made_id in ids)
    repeated = [made_id for made_id, count in counts.items() if count > 1]
    assert not repeated, f"{len(repeated)} of {len(counts)} ids came twice, such as {repeated[0]}"
    holders = defaultdict(set)
    for (name, pid), ids in made.items():
        assert ids == sorted(ids), f"the ids of the {name} process {pid} are out of order"
        for node in set(map(node_of, ids)):
            holders[node].add(name)
    print(f"{len(counts)} ids of {len(made)} processes, none twice")
    return holders
