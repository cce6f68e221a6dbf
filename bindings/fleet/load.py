"""Plays many borrowers on two replicas and PostgreSQL, and measures the load on them.

usage: load.py SCRATCH_FOLDER BORROWERS SECONDS

Each borrower has connections of its own, and keeps the rules of docs/reference/lending.md. The test
fails if a borrower is ever without a window after all have started, or if PostgreSQL sees over 20 connections.
"""

import asyncio
import json
import os
import resource
import secrets
import statistics
import sys
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

from lenders import TOKEN, PostgresStore, Replica, output_of, set_up
from processes import running_in

BORROWERS, SECONDS = int(sys.argv[2]), int(sys.argv[3])
# How many borrowers start at the same time, as in a rollout.
STARTING = 8
MOST_CONNECTIONS = 20

# Up to 1,000 borrowers have the defaults. More need more node ids, and ask only every 15 s.
LAYOUT, WINDOW = ("41:10:12", "10s") if BORROWERS <= 1000 else ("41:14:8", "60s")

SCHEME = f"""
[scheme]
name = "crowd"
layout = "{LAYOUT}"
epoch = "2020-01-01"
tick = "1ms"
"""

# What has happened since the last report.
latencies: list[float] = []
troubles: Counter[str] = Counter()


class Borrower:
    def __init__(self, number: int, ports: list[int]) -> None:
        self.holder = f"crowd:{number}"
        self.ports, self.replica = ports, number % len(ports)
        self.links: dict[int, tuple[asyncio.StreamReader, asyncio.StreamWriter]] = {}
        self.answer: dict[str, Any] = {}
        self.node = ""
        # The Unix time at which the last window ends. The store has this machine's clock.
        self.until = 0.0

    async def post(self, body: str) -> dict[str, Any]:
        if self.replica not in self.links:
            self.links[self.replica] = await asyncio.open_connection("127.0.0.1", self.ports[self.replica])
        reader, writer = self.links[self.replica]
        writer.write(
            f"POST /v1/leases/crowd HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {TOKEN}\r\n"
            f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()
        )
        head = await reader.readuntil(b"\r\n\r\n")
        length = int(head.lower().partition(b"content-length:")[2].split()[0])
        return dict(json.loads(await reader.readexactly(length)))

    def new_request(self) -> str:
        ticket = {"ticket": self.answer["ticket"]} if self.answer else {}
        return json.dumps({"holder": self.holder, "nonce": secrets.token_hex(16), **ticket})

    async def ask(self) -> None:
        """Repeats a request until it is granted."""
        request, pause, begun = self.new_request(), 0.05, time.monotonic()
        while True:
            try:
                async with asyncio.timeout(2):
                    answer = await self.post(request)
            except (OSError, asyncio.IncompleteReadError) as error:
                answer = {"error": {"code": type(error).__name__}}
                if link := self.links.pop(self.replica, None):
                    link[1].close()
            if "error" not in answer:
                latencies.append(time.monotonic() - begun)
                return self.accept(answer)
            troubles[answer["error"]["code"]] += 1
            if answer["error"]["code"] == "ticket_refused":
                self.answer = {}
                request = self.new_request()
                continue
            self.replica = (self.replica + 1) % len(self.ports)
            await asyncio.sleep(pause)
            pause = min(2 * pause, 1)

    def accept(self, answer: dict[str, Any]) -> None:
        self.answer = answer
        if self.until and (self.until < time.time() or len(answer["windows"]) != 1):
            troubles["without a window"] += 1
        for window in answer["windows"]:
            self.node = window["node"]
            self.until = int(answer["layout"]["epoch_unix_nanos"]) / 1e9 + int(window["until"]) / 1e3

    async def keep(self) -> None:
        while True:
            await asyncio.sleep(self.answer["again_ms"] / 1000)
            await self.ask()


def processor_seconds(pid: int) -> float:
    """The processor time of a process and its running children."""
    ticks = 0
    for each in [pid, *Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]:
        with suppress(FileNotFoundError, ProcessLookupError):
            fields = Path(f"/proc/{each}/stat").read_text().rpartition(")")[2].split()
            ticks += int(fields[11]) + int(fields[12])
    return ticks / os.sysconf("SC_CLK_TCK")


class Phase:
    """Measures from its creation to its report."""

    def __init__(self, servers: dict[str, int]) -> None:
        latencies.clear()
        troubles.clear()
        self.servers, self.begun = servers, time.monotonic()
        self.before = {name: processor_seconds(pid) for name, pid in servers.items()}

    def report(self, title: str) -> None:
        seconds, percentiles = time.monotonic() - self.begun, statistics.quantiles(latencies, n=100, method="inclusive")
        print(f"{title}: {seconds:.1f} s, {len(latencies) / seconds:.0f} requests a second, troubles: {dict(troubles)}")
        figures = {"median": percentiles[49], "99th percentile": percentiles[98], "greatest": max(latencies)}
        print("  latency:", ", ".join(f"{name} {1000 * value:.1f} ms" for name, value in figures.items()))
        for name, pid in self.servers.items():
            used = processor_seconds(pid) - self.before[name]
            print(f"  {name}: {used:.2f} s of processor time, {used / seconds:.1%} of a core", flush=True)


async def count_connections(store: PostgresStore, counts: list[int]) -> None:
    query = "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()"
    while True:
        counts.append(int(await asyncio.to_thread(output_of, "psql", "-XAtc", query, store.address)))
        await asyncio.sleep(1)


async def play(store: PostgresStore, replicas: list[Replica]) -> None:
    servers = {"replica 1": replicas[0].popen.pid, "replica 2": replicas[1].popen.pid, "PostgreSQL": store.popen.pid}
    borrowers = [Borrower(number, [replica.port for replica in replicas]) for number in range(BORROWERS)]
    connections: list[int] = []
    tasks = [asyncio.create_task(count_connections(store, connections))]

    async def start_some(waiting: Iterator[Borrower]) -> None:
        for borrower in waiting:
            await borrower.ask()
            tasks.append(asyncio.create_task(borrower.keep()))

    # A first request reads all records, so it gets slower as the fleet grows.
    for first in range(0, BORROWERS, 1000):
        phase, waiting = Phase(servers), iter(borrowers[first : first + 1000])
        await asyncio.wait_for(asyncio.gather(*(start_some(waiting) for _ in range(STARTING))), 600)
        phase.report(f"borrowers {first + 1} to {min(first + 1000, BORROWERS)} start")
    phase = Phase(servers)
    ended, _ = await asyncio.wait(tasks, timeout=SECONDS, return_when=asyncio.FIRST_EXCEPTION)
    for task in ended:
        task.result()
    phase.report(f"{BORROWERS} borrowers renew")
    print(f"PostgreSQL saw at most {max(connections)} connections")

    assert not troubles["without a window"] and not troubles["ticket_refused"], "a borrower has lost its window"
    assert min(borrower.until for borrower in borrowers) > time.time(), "a borrower has no window at the end"
    assert len({borrower.node for borrower in borrowers}) == BORROWERS, "two borrowers have the same node id"
    assert max(connections) <= MOST_CONNECTIONS


def main() -> None:
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    Path("crowd.toml").write_text(SCHEME)
    store = PostgresStore()
    address = set_up(f"{store.address}?window={WINDOW}", "--for", "--config crowd.toml")
    asyncio.run(play(store, [Replica(address, "--generator", "crowd.toml") for _ in range(2)]))


with running_in(sys.argv[1]):
    main()
