"""Forks, kills and pauses Rust, Python, Node, Java and C processes on one Redis, and fails it over.

usage: fleet.py REDIS_PROGRAM SCRATCH_FOLDER WINDOW_SECONDS LANGUAGE=COMMAND...

A member prints `PID ID` about once a millisecond, with one write for each line. A *team* has one
member of each language. The store has only as many node ids as two teams need. So a new process
must get a node id that a killed or paused one had, and two holders of one node id repeat ids.

A short window makes the test fast. A window of 10 s outlasts the failover, and so also tests the
wait after lost writes.
"""

import os
import shlex
import signal
import socket
import subprocess
import sys
import threading
import time
from collections import Counter, defaultdict
from collections.abc import Callable
from contextlib import ExitStack, suppress
from pathlib import Path

REDIS, SCRATCH, WINDOW_SECONDS = sys.argv[1], Path(sys.argv[2]), int(sys.argv[3])
COMMANDS = dict(argument.split("=", 1) for argument in sys.argv[4:])
PROCESSES = {"rust": 2, "python": 2, "node": 2, "java": 1, "c": 2}
NODE_IDS = 2 * sum(PROCESSES.values())

# The ids of each process, by its language and its process id.
made: dict[tuple[str, int], list[int]] = defaultdict(list)
cleanup = ExitStack()


def wait_until(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline, f"waited in vain until {what}"
        time.sleep(0.05)


class Process:
    """A process and its children."""

    def __init__(self, name: str, command: list[str], store: str = "") -> None:
        self.log = SCRATCH / f"{name}.log"
        with self.log.open("a") as log:
            self.popen = subprocess.Popen(
                command,
                stdout=subprocess.PIPE if store else log,
                stderr=log,
                env={**os.environ, "IDGEN_STORE": store},
                start_new_session=True,
            )
        cleanup.callback(self.kill)

    def signal(self, number: signal.Signals) -> None:
        os.killpg(self.popen.pid, number)

    def kill(self) -> None:
        if self.popen.returncode is None:
            self.signal(signal.SIGKILL)
            self.popen.wait()


class Redis(Process):
    def __init__(self, name: str, settings: str = "", *flags: str) -> None:
        with socket.create_server(("127.0.0.1", 0)) as probe:
            self.port: int = probe.getsockname()[1]
        folder = SCRATCH / name
        folder.mkdir()
        (folder / "conf").write_text(f'bind 127.0.0.1\nport {self.port}\ndir "{folder}"\n{settings}\n')
        super().__init__(name, [REDIS, str(folder / "conf"), *flags])
        wait_until(f"the {name} answers", lambda: "PONG" in self.ask("PING"))

    def ask(self, command: str) -> str:
        with suppress(ConnectionRefusedError), socket.create_connection(("127.0.0.1", self.port), 10) as link:
            link.sendall(f"{command}\r\n".encode())
            link.shutdown(socket.SHUT_WR)
            return link.makefile().read()
        return ""


class Member(Process):
    def __init__(self, language: str, store: str) -> None:
        super().__init__(language, shlex.split(COMMANDS[language]), store)
        self.language = language
        self.pids: set[int] = set()
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self) -> None:
        for line in self.popen.stdout or ():
            pid, made_id = map(int, line.split())
            made[self.language, pid].append(made_id)
            self.pids.add(pid)

    def counts(self) -> Counter[int]:
        # This does not reap the member, so `kill` still finds its children.
        has_ended = os.waitid(os.P_PID, self.popen.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT)
        assert not has_ended, f"the {self.language} member has ended:\n{self.log.read_text()[-2000:]}"
        return Counter({pid: len(made[self.language, pid]) for pid in self.pids.copy()})

    def wait_for_ids(self, before: Counter[int]) -> None:
        def is_working() -> bool:
            return sum(new >= 300 for new in (self.counts() - before).values()) == PROCESSES[self.language]

        wait_until(f"each {self.language} process makes ids", is_working)


def new_team(store: str) -> list[Member]:
    return [Member(language, store) for language in PROCESSES]


def see_working(step: str, members: list[Member]) -> None:
    for member, before in [(member, member.counts()) for member in members]:
        member.wait_for_ids(before)
    print(f"{time.monotonic() - BEGUN:5.1f} s  {step}", flush=True)


def kill(members: list[Member]) -> None:
    for member in members:
        member.kill()
        member.reader.join()


def outlast_windows() -> None:
    """A store gives away a silent holder's node id when its window and the allowed skew are over."""
    time.sleep(WINDOW_SECONDS + 1.5)


def run_faults() -> None:
    primary = Redis("primary", 'save ""\nrepl-diskless-sync-delay 0')
    replica = Redis("replica", f'save ""\nreplicaof 127.0.0.1 {primary.port}')
    wait_until("the replica is in step", lambda: "master_link_status:up" in replica.ask("INFO replication"))
    watch = f"sentinel monitor ids 127.0.0.1 {primary.port} 1\nsentinel down-after-milliseconds ids 1500"
    sentinel = Redis("sentinel", f"{watch}\nsentinel failover-timeout ids 3000", "--sentinel")
    wait_until("Sentinel knows the replica", lambda: str(replica.port) in sentinel.ask("SENTINEL replicas ids"))
    store = f"redis+sentinel://127.0.0.1:{sentinel.port}/ids?window={WINDOW_SECONDS}s&nodes=0-{NODE_IDS - 1}"

    paused, killed = new_team(store), new_team(store)
    see_working("two teams have started and forked", paused + killed)

    for member in paused:
        member.signal(signal.SIGSTOP)
    kill(killed)
    # From here on the replica misses every write, so it will not know the next team.
    replica.signal(signal.SIGSTOP)
    assert ":1" in primary.ask("CLIENT KILL TYPE replica")
    outlast_windows()
    forgotten = new_team(store)
    see_working("a third team has node ids of a killed and a paused one", forgotten)
    for member in paused:
        member.signal(signal.SIGCONT)
    see_working("the paused team goes on", paused + forgotten)

    primary.kill()
    kill(paused)
    replica.signal(signal.SIGCONT)
    promoted, question = f"\n{replica.port}\n", "SENTINEL get-master-addr-by-name ids"
    wait_until("Sentinel promotes the replica", lambda: promoted in sentinel.ask(question))
    newcomers = new_team(store)
    see_working("a fourth team works on the promoted replica", newcomers)
    see_working("the team that the replica never saw works too", forgotten + newcomers)
    kill(forgotten + newcomers)


def check_ids() -> None:
    counts = Counter(made_id for ids in made.values() for made_id in ids)
    repeated = [made_id for made_id, count in counts.items() if count > 1]
    assert not repeated, f"{len(repeated)} of {len(counts)} ids came twice, such as {repeated[0]}"
    # A snowflake has 12 bits of sequence, and above them 10 bits of node id.
    holders = defaultdict(set)
    for (language, pid), ids in made.items():
        assert ids == sorted(ids), f"the ids of the {language} process {pid} are out of order"
        for node in {made_id >> 12 & 1023 for made_id in ids}:
            holders[node].add(language)
    shared = sum(len(languages) > 1 for languages in holders.values())
    assert shared, "no node id has passed from one language to another"
    print(f"{len(counts)} ids of {len(made)} processes, none twice; {shared} node ids served several languages")


BEGUN = time.monotonic()
signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
with cleanup:
    run_faults()
check_ids()
