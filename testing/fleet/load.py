"""Runs many borrowers on two replicas and PostgreSQL, and measures the load on them.

usage: load.py SCRATCH_FOLDER SCENARIO BORROWERS

PATH must have idgen, go-crowd, haproxy and PostgreSQL's programs. A scenario fails if a running borrower is
ever without a window. It prints its times, and does not judge them.
"""

import http.client
import json
import resource
import secrets
import signal
import statistics
import sys
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path

from lenders import HEADERS, KEY, Balancer, PostgresStore, Replica, borrowing, output_of, set_up
from processes import Process, report, running_in, wait_until

MOST_CONNECTIONS = 20

SCHEME = """
[scheme]
name = "crowd"
layout = "41:14:8"
epoch = "2020-01-01"
tick = "1ms"
"""


def processor_seconds(pid: int) -> float:
    """The processor time of a process and its running children."""
    seconds = 0.0
    for each in [pid, *map(int, Path(f"/proc/{pid}/task/{pid}/children").read_text().split())]:
        # Linux numbers a process's clock thus, and Python lacks clock_getcpuclockid.
        with suppress(OSError):
            seconds += time.clock_gettime(~each << 3 | 2)
    return seconds


class Fleet:
    """Two replicas on PostgreSQL."""

    def __init__(self, window: str) -> None:
        Path("crowd.toml").write_text(SCHEME)
        Path("second.key").write_text("")
        self.store = PostgresStore()
        self.address = set_up(f"{self.store.address}?window={window}", "--for", "--config crowd.toml")
        flags = ["--generator", "crowd.toml", "--lend-second-key-file", "second.key"]
        self.replicas = [Replica(self.address, *flags) for _ in range(2)]
        self.ports = [replica.port for replica in self.replicas]

    def processor_seconds(self) -> dict[str, float]:
        servers = {"replica 1": self.replicas[0], "replica 2": self.replicas[1], "PostgreSQL": self.store}
        return {name: processor_seconds(server.popen.pid) for name, server in servers.items()}

    @contextmanager
    def measured(self, title: str) -> Iterator[None]:
        begun, before = time.monotonic(), self.processor_seconds()
        yield
        seconds = time.monotonic() - begun
        shares = [f"{name} {(now - before[name]) / seconds:.0%}" for name, now in self.processor_seconds().items()]
        query = "SELECT count(*) - 1 FROM pg_stat_activity WHERE backend_type = 'client backend'"
        connections = int(output_of("psql", "-XAtc", query, self.store.address))
        report(f"{title}: {seconds:.1f} s; of a core: {', '.join(shares)}; {connections} connections to PostgreSQL")
        assert connections <= MOST_CONNECTIONS


class Crowd(Process):
    """Borrowers of the package for Go, in one process."""

    is_piped = True

    def __init__(self, name: str, ports: list[int]) -> None:
        self.size = 0
        self.nodes: set[int] = set()
        super().__init__(name, ["go-crowd"], borrowing(ports))

    def grow(self, count: int) -> None:
        """Starts more borrowers at the same moment, and waits until each has a window."""
        self.size += count
        self.check(f"start {count}")

    def check(self, command: str = "report") -> int:
        """Checks that no borrower has lost its window since the last call. Returns how many got another node id."""
        assert self.popen.stdin and self.popen.stdout
        self.popen.stdin.write(f"{command}\n".encode())
        self.popen.stdin.flush()
        line = self.popen.stdout.readline()
        assert line, f"the crowd has ended:\n{self.log.read_text()[-2000:]}"
        seen = json.loads(line)
        figures = f"{len(seen['latencies'])} requests granted, failed by status: {seen['failed']}"
        if len(seen["latencies"]) > 1:
            millis = [1000 * it for it in statistics.quantiles(seen["latencies"], n=100, method="inclusive")]
            figures += f"; median {millis[49]:.1f} ms, 99th percentile {millis[98]:.1f} ms"
        print(f"         {self.size} {self.name} borrowers: {figures}", flush=True)
        assert seen["lost"] == 0, f"{seen['lost']} times, a borrower has lost its window"
        assert len(seen["nodes"]) == self.size, "a borrower has no window"
        self.nodes = set(seen["nodes"])
        assert len(self.nodes) == self.size, "two borrowers have the same node id"
        return int(seen["moved"])


def renewals(count: int) -> None:
    """The load of borrowers that have started. More than 1,000 ask only every 15 s."""
    fleet = Fleet("10s" if count <= 1000 else "60s")
    crowd = Crowd("running", fleet.ports)
    with fleet.measured("all have started"):
        crowd.grow(count)
    with fleet.measured("all renew"):
        time.sleep(30)
        assert crowd.check() == 0


def storm(count: int) -> None:
    """All borrowers start at the same moment, beside a tenth as many that run."""
    fleet = Fleet("60s")
    running, starting = Crowd("running", fleet.ports), Crowd("starting", fleet.ports)
    running.grow(count // 10)
    # The renewals come every 15 s, and should fall into the storm.
    time.sleep(12)
    with fleet.measured("all have a window"):
        starting.grow(count)
    running.check()
    with fleet.measured("the windows from before the storm have ended"):
        time.sleep(50)
        assert running.check() == starting.check() == 0
    assert not running.nodes & starting.nodes


def changes(count: int) -> None:
    """A new key, a rolling restart and a vote on the window cost no window, behind a balancer."""
    fleet = Fleet("10s")
    balancer = Balancer(fleet.replicas)
    crowd = Crowd("running", [balancer.port])
    crowd.grow(count)

    new_key = secrets.token_hex(16)
    for key, second in [(KEY, new_key), (new_key, KEY), (new_key, "")]:
        Path("lend.key").write_text(key)
        Path("second.key").write_text(second)
        for replica in fleet.replicas:
            replica.reload()
            time.sleep(6)  # each borrower asks once
    assert crowd.check() == 0
    report("the replicas have got a new key, one after the other")

    for replica in fleet.replicas:
        replica.signal(signal.SIGTERM)
        replica.popen.wait()
        time.sleep(6)
        replica.start()
        balancer.wait_for(replica)
    assert crowd.check() == 0
    report("the replicas have restarted, one after the other")

    scheme = ["--config", "crowd.toml", "--store", fleet.address]
    fence = int(time.time()) + 45
    at = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(fence))
    output_of("idgen", "fleet", "propose", "--window", "20s", "--at", at, *scheme)
    wait_until("the first windows after the vote have ended", lambda: time.time() > fence + 21)
    crowd.check()
    report("the borrowers have followed a vote on the window")


def cost(count: int) -> None:
    """The processor time of a start with 100 holders, and with all. The holders do not renew."""
    fleet = Fleet("10m")

    def millis_of_starts(starts: int, pause: float = 0) -> float:
        before = sum(fleet.processor_seconds().values())
        with closing(http.client.HTTPConnection("127.0.0.1", fleet.ports[0], timeout=60)) as link:
            for _ in range(starts):
                time.sleep(pause)
                body = json.dumps({"holder": "crowd:1", "nonce": secrets.token_hex(16)})
                link.request("POST", "/v1/leases/crowd", body, HEADERS)
                answer = link.getresponse()
                text = answer.read()
                assert answer.status == 200, text
        return 1000 * (sum(fleet.processor_seconds().values()) - before) / starts

    holders, figures = 0, []
    for size in (100, count):
        millis_of_starts(size - holders)
        figures.append((millis_of_starts(100), millis_of_starts(5, pause=2)))
        holders = size + 105
        report(f"with {size} holders, a start costs {figures[-1][0]:.2f} ms, and after a pause {figures[-1][1]:.2f} ms")
    report("ratios: " + ", ".join(f"{large / small:.2f}" for small, large in zip(*figures, strict=True)))


SCENARIOS = {scenario.__name__: scenario for scenario in (renewals, storm, changes, cost)}

with running_in(sys.argv[1]):
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    SCENARIOS[sys.argv[2]](int(sys.argv[3]))
