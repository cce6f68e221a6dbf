"""Thirty gossiping servers, each with a state folder of its own, and a partition between them.

usage: fleet.py SERVER SCRATCH_FOLDER [--thorough]

Only the thorough form fails if a doubled node id takes over 5 s to find. The short form prints the time.
"""

import atexit
import json
import sqlite3
import subprocess
import sys
import time
import zlib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from machines import SECRET, Machine, build_sites, set_link, wait_until

SERVER, SCRATCH = sys.argv[1:3]
IS_THOROUGH = "--thorough" in sys.argv
SIZE = 30
OFFSET = "idgen_gossip_clock_offset_seconds"
UNCERTAINTY = "idgen_gossip_clock_uncertainty_seconds"
COLLISIONS = 'idgen_collisions_detected_total{generator="snowflake"}'


def machine(site):
    return Machine(SERVER, SCRATCH, site)


def copy_folder(original, copy, first_node):
    """Gives a machine a folder as from a disk image, which tries `first_node` first."""
    path = "snowflake/namespace.json"
    record = json.dumps({**json.loads((original.state / path).read_text().splitlines()[0]), "first_node": first_node})
    (copy.state / path).parent.mkdir(parents=True)
    (copy.state / path).write_text(f"{record}\ncrc32 {zlib.crc32(record.encode()):08x}\n")


def all_ready(machines):
    wait_until("the servers are ready", lambda: all(each.is_ready() for each in machines))


def all_see(machines, count):
    for each in machines:
        wait_until(f"{each.name} sees {count} members", lambda: each.metrics()["idgen_gossip_members"] == count)


def found_in(what, seconds):
    print(f"{what}: found in {seconds:.2f} s")
    assert seconds < 5 or not IS_THOROUGH


def start_fleet():
    """All but four members. Those that start last have folders that try the first one's node id first."""
    library = subprocess.check_output(["faketime", "-m", "now", "printenv", "LD_PRELOAD"], text=True).strip()
    fleet = [machine(number % 2) for number in range(SIZE - 4)]
    seeds, fast, clones = fleet[:2], fleet[2], fleet[-2:]
    for each in seeds + fleet[3:-2]:
        each.start(seeds)
    fast.start(seeds, LD_PRELOAD=library, FAKETIME="+0.2", FAKETIME_DONT_FAKE_MONOTONIC=1)
    for name in ("sem.faketime_sem", "faketime_shm"):  # libfaketime leaves these if its process is killed
        atexit.register(Path(f"/dev/shm/{name}_{fast.process.pid}").unlink, missing_ok=True)
    all_ready(fleet[:-2])
    for clone in clones:
        copy_folder(seeds[0], clone, first_node=seeds[0].node())
        clone.start(seeds)
    all_ready(clones)
    all_see(fleet, len(fleet))

    def node_ids_differ():
        return len({each.node() for each in fleet}) == len(fleet)

    wait_until("all node ids differ", node_ids_differ)
    for clone in clones:
        assert clone.conflict_with(seeds[0]) is None or not IS_THOROUGH, "a clone took a node id that was announced"
        assert "no guarantee" in clone.log.read_text().splitlines()[0]
    print(f"{len(fleet)} members have different node ids, also those with a copied folder")
    return fleet, seeds, fast


def check_clocks(fleet, fast):
    def is_measured(each, expected):
        metrics = each.metrics()
        return abs(metrics[OFFSET] - expected) < 0.02 and metrics[UNCERTAINTY] < 0.02

    def alerts(each):
        return {alert["name"] for alert in each.status()["alerts"]}

    def shown_as_off():
        members = fleet[0].status()["gossip"]["members"]
        return [it["address"] for it in members if abs(it["clock_offset_seconds"] or 0) > 0.1]

    for each in fleet:
        wait_until(f"{each.name} knows its offset", lambda: is_measured(each, 0.2 if each is fast else 0))
    wait_until("another member's dashboard shows the clock", lambda: shown_as_off() == [fast.address])
    assert "IdgenFleetClockDrift" in alerts(fast) - alerts(fleet[0])
    metrics = fast.metrics()
    print(f"a clock that is 200 ms ahead: {metrics[OFFSET] * 1e3:+.2f} ± {metrics[UNCERTAINTY] * 1e3:.2f} ms")


def check_refused_start(older, seeds):
    """A server that starts with a node id in use issues no id at all."""
    node, younger, began = older.node(), machine(1 - older.site), time.monotonic()
    younger.start(seeds, "--node", str(node))
    wait_until("the younger has ended", lambda: younger.process.poll() is not None, 0.02)
    wait_until("the older reports it", lambda: older.conflict_with(younger))
    found_in("a start with a node id in use", time.monotonic() - began)
    log = younger.log.read_text()
    assert younger.process.returncode == 1 and f"node id {node} is doubled" in log, log
    assert " ready\n" not in log and not older.conflict_with(younger)["may_have_repeated"]


class Pair:
    """Two servers with one node id, which are asked for ids at the same moments."""

    def __init__(self, what, older, younger):
        self.what, self.members, self.node = what, (older, younger), older.node()
        assert younger.node() == self.node
        self.collected, self.is_loaded = (set(), set()), True

    def load(self):
        with ThreadPoolExecutor(2) as threads:
            while self.is_loaded:
                for ids, new in zip(self.collected, threads.map(lambda it: it.ids(2_000), self.members)):
                    ids.update(new)
                time.sleep(0.02)

    def duplicates(self):
        return self.collected[0] & self.collected[1]

    def is_reported(self):
        return all(" may have repeated: " in each.log.read_text() for each in self.members)

    def check_span(self):
        older, younger = self.members
        reports, duplicates = (older.conflict_with(younger), younger.conflict_with(older)), self.duplicates()
        assert [it["has_yielded"] for it in reports] == [False, True], reports
        assert reports[0]["sql"] == reports[1]["sql"], reports
        database, sql = sqlite3.connect(":memory:"), reports[0]["sql"]
        database.execute("CREATE TABLE twice (id INTEGER)")
        database.executemany("INSERT INTO twice VALUES (?)", ((each,) for each in duplicates))
        inside = database.execute(f"SELECT count(*) FROM twice WHERE {sql}").fetchone()[0]
        print(f"{self.what}: {inside} of {len(duplicates)} duplicates have {sql}")
        assert inside == len(duplicates) > 0
        # The range must also be useful: it ends while the older member goes on.
        last = int(sql.split()[-1])
        wait_until("new ids lie beyond the span", lambda: any(each > last for each in older.ids(1)))
        assert older.node() == self.node
        for each in self.members:
            assert sql in each.log.read_text() and each.metrics()[COLLISIONS] >= 1


def check_partition(fleet, seeds):
    set_link("down")
    free = sorted(set(range(1024)) - {each.node() for each in fleet})
    fixed, movable = (machine(0), machine(1)), (machine(1), machine(0))
    for turn in (0, 1):
        fixed[turn].start(seeds, "--node", str(free[0]))
        copy_folder(seeds[0], movable[turn], first_node=free[1])
        all_ready([fixed[turn], movable[turn].start(seeds)])
    fleet += [*fixed, *movable]
    pairs = [Pair("a fixed node id", *fixed), Pair("a copied folder", *movable)]
    with ThreadPoolExecutor(2) as threads:
        loads = [threads.submit(pair.load) for pair in pairs]
        try:
            # The thorough form waits until each site has given up on all members of the other.
            all_see(fleet if IS_THOROUGH else [], SIZE // 2)
            wait_until("a member is down", lambda: seeds[0].metrics()["idgen_gossip_members_down"])
            wait_until("ids have repeated", lambda: all(pair.duplicates() for pair in pairs))
            assert not any(pair.is_reported() for pair in pairs)
            set_link("up")
            seconds = wait_until("all four report", lambda: all(pair.is_reported() for pair in pairs), 0.02)
            wait_until("the younger has another node id", lambda: movable[1].node() != free[1])
            wait_until("the younger has stopped", lambda: fixed[1].get("/health/ready")[0] == 503)
        finally:
            for pair in pairs:
                pair.is_loaded = False
    for load in loads:
        load.result()
    found_in("two doubled node ids after the partition", seconds)
    assert not fixed[1].ids(1)

    def rate_of_younger():
        members = seeds[1].status()["gossip"]["members"]
        return movable[1].ids(100) and next((it["rate"] for it in members if it["address"] == movable[1].address), 0)

    wait_until("a dashboard shows a rate from the other site", rate_of_younger)
    for pair in pairs:
        pair.check_span()
    all_see(fleet, SIZE)


def measure(fleet, seconds):
    began, before = time.monotonic(), [each.usage() for each in fleet]
    time.sleep(seconds)
    after, seconds = [each.usage() for each in fleet], time.monotonic() - began
    sent, packets, processor = (sum(b[i] - a[i] for a, b in zip(before, after)) / seconds / SIZE for i in range(3))
    print(f"each of {SIZE} members: {sent:.0f} bytes/s sent in {packets:.1f} packets/s, {processor:.3%} of a core")
    assert 0 < sent < 50_000, "the traffic is far above the documented figure"


def main():
    build_sites()
    fleet, seeds, fast = start_fleet()
    check_clocks(fleet, fast)
    check_refused_start(fleet[5], seeds)
    check_partition(fleet, seeds)
    if IS_THOROUGH:
        time.sleep(15)  # until the news of the partition has died down
    measure(fleet, 60 if IS_THOROUGH else 3)
    for each in fleet:
        assert each.process.poll() is None and SECRET not in each.log.read_text()


try:
    main()
except BaseException:
    for log in sorted(Path(SCRATCH).glob("machine*.log")):
        print(f"---- {log.name}", *log.read_text().splitlines()[-8:], sep="\n", file=sys.stderr)
    raise
