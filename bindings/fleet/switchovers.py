"""An operator moves the store to another server, while the old one stays up or Sentinels are reset.

usage: switchovers.py SCRATCH_FOLDER SCENARIO

PATH must have idgen, idgen-fleet-member, redis-server, and the programs of PostgreSQL and MariaDB.
The scenarios `redis`, `sentinels`, `postgres` and `mariadb` follow docs/guides/switchover.md.
"""

import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import groupby, pairwise
from pathlib import Path

from lenders import AS_SERVER, SLOW_RUST, PostgresStore, Replica, borrowing, output_of, set_up
from processes import (
    Member,
    Process,
    Redis,
    check_ids,
    cleanup,
    free_port,
    kill,
    node_of,
    report,
    running_in,
    see_ids_after,
    started,
    time_of,
    wait_until,
)
from routes import Relay, Watched


def borrowers(name: str, lender: Replica, count: int) -> list[Member]:
    return [Member(f"{name}-{at}", SLOW_RUST, borrowing([lender.port]), 1) for at in range(count)]


@contextmanager
def fleet_on(store: str) -> Iterator[None]:
    """Runs a lender during the operator's steps. Afterwards it competes with a new one for few node ids."""
    address = set_up(f"{store}?nodes=0-15")
    lender = Replica(address)
    members = started(*borrowers("running", lender, 2))
    yield
    report("the operator is done")
    done = time.time()
    late = borrowers("of-the-running-lender", lender, 4)
    late += borrowers("of-a-new-lender", Replica(address), 4)
    members += started(*late)
    see_ids_after(time.time() + 3, members)
    kill(members)
    check_ids()
    # Ids repeat only if two borrowers happen to meet in one millisecond. These checks need less luck.
    runs = [list(ids) for member in members for _, ids in groupby(member.ids(), node_of)]
    for one, following in pairwise(sorted(runs, key=lambda ids: (node_of(ids[0]), ids[0]))):
        assert node_of(one[0]) != node_of(following[0]) or one[-1] < following[0], "a node id was lent twice"
    assert min(time_of(it.ids()[0]) for it in late) > done + 5, "the old server has granted a window"


def tell(servers: list[Redis], command: str) -> None:
    for server in servers:
        assert "OK" in server.ask(command), f"the {server.name} refuses {command}"


def replica_of(primary: Redis) -> Redis:
    replica = Redis("new")
    tell([replica], f"REPLICAOF 127.0.0.1 {primary.port}")
    wait_until("the replica is in step", lambda: "master_link_status:up" in replica.ask("INFO"))
    return replica


def hand_over(old: Redis, new: Redis) -> None:
    wait_until("the failover begins", lambda: "OK" in old.ask(f"FAILOVER TO 127.0.0.1 {new.port}"))
    wait_until("the roles are exchanged", lambda: "master" in new.ask("ROLE"))


def moved() -> None:
    """The old primary accepts writes for good, and the Sentinels name the new one at a lower epoch."""
    watched = Watched(epoch=1)
    with fleet_on(watched.address):
        new = replica_of(watched.primary)
        tell([new], "REPLICAOF NO ONE")
        tell(watched.sentinels, "SENTINEL REMOVE ids")
        tell(watched.sentinels, f"SENTINEL MONITOR ids 127.0.0.1 {new.port} 2")
        watched.primary.ask("CLIENT KILL TYPE normal")


def recreated() -> None:
    """The Sentinels restart from their first configuration, and then fail over."""
    watched = Watched(epoch=2)
    with fleet_on(watched.address):
        kill(watched.sentinels)
        for sentinel in watched.sentinels:
            watch = f"sentinel monitor ids 127.0.0.1 {watched.primary.port} 2"
            Path(sentinel.name, "conf").write_text(f"bind 127.0.0.1\nport {sentinel.port}\n{watch}\n")
            sentinel.start()
        watched.fail_over()
        wait_until("all name the new primary", watched.has_new_primary)


def sentinels() -> None:
    watched = Watched(epoch=1)
    with fleet_on(watched.address):
        new = replica_of(watched.primary)
        tell(watched.sentinels, "SENTINEL REMOVE ids")
        hand_over(watched.primary, new)
        tell(watched.sentinels, f"SENTINEL MONITOR ids 127.0.0.1 {new.port} 2")


def redis() -> None:
    old = Redis("old", "repl-diskless-sync-delay 0")
    name = Relay(old.port)
    with fleet_on(f"redis://127.0.0.1:{name.port}"):
        new = replica_of(old)
        hand_over(old, new)
        name.store_port = new.port


def postgres() -> None:
    old = PostgresStore()
    port = free_port()
    control = [*AS_SERVER, "pg_ctl", "-D", "store/new"]
    output_of(*AS_SERVER, "pg_basebackup", "-D", "store/new", "-d", old.address, "-R", "-c", "fast", "--no-sync")
    output_of(*control, "start", "-l", "store/log", "-o", f"-h 127.0.0.1 -p {port} -k '' -c fsync=off")
    cleanup.callback(output_of, *control, "stop", "-m", "immediate")
    with fleet_on(old.address.removesuffix("/postgres") + f",127.0.0.1:{port}/postgres"):
        output_of(*AS_SERVER, "pg_ctl", "-D", "store/data", "stop", "-m", "fast")
        output_of(*control, "promote")


class MariaDb(Process):
    def __init__(self, name: str) -> None:
        self.port = free_port()
        folder = Path(name).absolute()
        folder.mkdir()
        if AS_SERVER:
            shutil.chown(folder, "nobody")
        flags = ["--no-defaults", f"--datadir={folder}/data", f"--tmpdir={folder}", "--innodb-log-file-size=8M"]
        output_of(*AS_SERVER, "mariadb-install-db", *flags, "--auth-root-authentication-method=normal")
        flags += ["--bind-address=127.0.0.1", f"--port={self.port}", "--socket=socket"]
        flags += ["--log-bin=log", "--log-slave-updates", f"--server-id={self.port}"]
        super().__init__(name, [*AS_SERVER, "mariadbd", *flags])
        self.client = ["mariadb", "--no-defaults", "-h127.0.0.1", f"-P{self.port}", "-uroot", "-Ne"]
        wait_until("MariaDB answers", lambda: subprocess.call([*self.client, "DO 1"], stderr=subprocess.DEVNULL) == 0)

    def ask(self, statements: str) -> str:
        return output_of(*self.client, statements).strip()

    def follow(self, primary: "MariaDb") -> None:
        source = f"MASTER_HOST = '127.0.0.1', MASTER_PORT = {primary.port}, MASTER_USER = 'root'"
        self.ask(f"CHANGE MASTER TO {source}, MASTER_USE_GTID = current_pos; START SLAVE")

    def catch_up(self, primary: "MariaDb") -> None:
        position = primary.ask("SELECT @@gtid_binlog_pos")
        assert self.ask(f"SELECT MASTER_GTID_WAIT('{position}', 60)") == "0", "replication has broken"


def mariadb() -> None:
    """The store's user is root, and so may write to a read-only server."""
    old = MariaDb("old")
    new = MariaDb("new")
    new.ask("SET GLOBAL read_only = 1")
    new.follow(old)
    old.ask("CREATE DATABASE shop")
    name = Relay(old.port)
    with fleet_on(f"mysql://root@127.0.0.1:{name.port}/shop"):
        old.ask("SET GLOBAL read_only = 1")
        position = old.ask("SELECT @@gtid_binlog_pos")
        new.catch_up(old)
        new.ask("STOP SLAVE; RESET SLAVE ALL; SET GLOBAL read_only = 0")
        old.follow(new)
        name.store_port = new.port
    assert position in old.ask("SELECT @@gtid_binlog_state").split(","), "the read-only server has got a write"
    old.catch_up(new)


SCENARIOS: list[Callable[[], None]] = [moved, recreated, sentinels, redis, postgres, mariadb]

with running_in(sys.argv[1]):
    {it.__name__: it for it in SCENARIOS}[sys.argv[2]]()
