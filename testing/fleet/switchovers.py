"""An operator moves the store to another server, while the old one stays up or Sentinels are reset.

usage: switchovers.py SCRATCH_FOLDER SCENARIO

PATH must have idgen, idgen-fleet-member, redis-server, and the programs of PostgreSQL and MariaDB.
The scenarios `redis`, `sentinels`, `postgres` and `mariadb` follow docs/guides/switchover.md, on the
set-up that docs/reference/stores.md recommends.
"""

import json
import re
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import groupby, pairwise
from pathlib import Path

from lenders import AS_SERVER, SLOW_RUST, Replica, borrowing, exchange, output_of, set_up
from operating import LEVELS, User
from processes import (
    Member,
    Redis,
    check_ids,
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
from servers import PASSWORD, GuardedRedis, MariaDb, Postgres, postgres_address, tell

GUIDE = (Path(__file__).absolute().parents[2] / "docs/guides/switchover.md").read_text()


def from_guide(line: str, **values: object) -> str:
    """A line that the guide shows, with values for its placeholders."""
    assert line in GUIDE, f"the guide lacks {line}"
    for name, value in values.items():
        line = re.sub(rf"\b{name}\b", str(value), line)
    return line


def borrowers(name: str, lender: Replica, count: int) -> list[Member]:
    return [Member(f"{name}-{at}", SLOW_RUST, borrowing([lender.port]), 1) for at in range(count)]


def deployed(store: str) -> str:
    """Sets the store up, and adds the printed options to its address, which has the password."""
    return f"{store}?{set_up(f'{store}?nodes=0-15').partition('?')[2]}"


@contextmanager
def fleet_on(address: str) -> Iterator[Replica]:
    """Runs a lender during the operator's steps. Afterwards it competes with a new one for few node ids."""
    lender = Replica(address)
    members = started(*borrowers("running", lender, 2))
    yield lender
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


@contextmanager
def switchover_of(store: str) -> Iterator[None]:
    """Like `fleet_on`, with a sequence. Afterwards it takes the guide's last steps, and numbers must come again."""
    operator = User(deployed(store))
    operator.ok("sequence", "create", "orders")
    without_lease = Replica(operator.place, "--generator", "uuid-v7")
    runs: list[tuple[int, int]] = []

    def take(server: Replica) -> int:
        """Returns the last of some numbers, or 0."""
        answer = exchange(server.port, "GET", "/v1/sequences/orders/numbers?count=1000")
        if not answer or answer[0] != 200:
            return 0
        numbers = json.loads(answer[1])
        runs.append((int(numbers["first"]), int(numbers["last"])))
        return runs[-1][1]

    with fleet_on(operator.place) as lender:
        assert take(lender) and take(without_lease)
        before = operator.check()
        assert all(it.level in ("ok", "unknown") for it in before), before
        yield
    wait_until("the sequence has stopped", lambda: not take(without_lease))
    recover = from_guide("idgen store recover --issued orders=N --none-missing --yes", N=max(runs)[1])
    names_one_host = "," not in store
    operator.ok(*recover.split()[1:], *([from_guide("--moved-here")] if names_one_host else []))
    recovered = int(operator.ok("sequence", "next", "orders"))
    wait_until("numbers come again", lambda: take(lender) > recovered)
    wait_until("numbers come from the process without a lease", lambda: take(without_lease) > recovered)
    assert all(one[1] < following[0] for one, following in pairwise(sorted(runs))), "a number came twice"
    for it in operator.check():
        levels = [LEVELS.index(old.level) for old in before if old.topic == it.topic]
        assert LEVELS.index(it.level) <= max(levels, default=0), f"the check is worse than before: {it}"
    report("numbers come again, and the check is no worse")


def replica_of(primary: Redis) -> Redis:
    replica = Redis("new")
    tell([replica], f"REPLICAOF 127.0.0.1 {primary.port}")
    wait_until("the replica is in step", lambda: "master_link_status:up" in replica.ask("INFO"))
    return replica


def moved() -> None:
    """The old primary accepts writes for good, and the Sentinels name the new one at a lower epoch."""
    watched = Watched(epoch=1)
    with fleet_on(deployed(watched.address)):
        new = replica_of(watched.primary)
        tell([new], "REPLICAOF NO ONE")
        tell(watched.sentinels, "SENTINEL REMOVE ids")
        tell(watched.sentinels, f"SENTINEL MONITOR ids 127.0.0.1 {new.port} 2")
        watched.primary.ask("CLIENT KILL TYPE normal")


def recreated() -> None:
    """The Sentinels restart from their first configuration, and then fail over."""
    watched = Watched(epoch=2)
    with fleet_on(deployed(watched.address)):
        kill(watched.sentinels)
        for sentinel in watched.sentinels:
            watch = f"sentinel monitor ids 127.0.0.1 {watched.primary.port} 2"
            Path(sentinel.name, "conf").write_text(f"bind 127.0.0.1\nport {sentinel.port}\n{watch}\n")
            sentinel.start()
        watched.fail_over()
        wait_until("all name the new primary", watched.has_new_primary)


class Replicated:
    """A primary that needs one of its two replicas for a write."""

    def __init__(self) -> None:
        settings = "min-replicas-to-write 1\nmin-replicas-max-lag 3"
        self.old, self.new, self.other = (GuardedRedis(name, settings) for name in ("old", "new", "other"))
        for replica in (self.new, self.other):
            tell([replica], from_guide("REPLICAOF OLD_HOST PORT", OLD_HOST="127.0.0.1", PORT=self.old.port))
        wait_until("the replicas are in step", lambda: self.old.ask("INFO").count("state=online") == 2)

    def hand_over(self) -> None:
        new = {"NEW_IP": "127.0.0.1", "PORT": self.new.port}
        wait_until("the failover begins", lambda: "OK" in self.old.ask(from_guide("FAILOVER TO NEW_IP PORT", **new)))
        wait_until("the roles are exchanged", lambda: "master" in self.new.ask("ROLE"))
        tell([self.other], from_guide("REPLICAOF NEW_IP PORT", **new))
        wait_until("the replicas follow", lambda: self.new.ask("INFO").count("state=online") == 2)
        tell([self.old, self.new, self.other], from_guide("CONFIG REWRITE"))


def sentinels() -> None:
    servers = Replicated()
    all_three = [Redis(f"sentinel-{name}", "", "--sentinel") for name in "abc"]

    def monitor(primary: Redis) -> None:
        values = {"NAME": "ids", "NEW_IP": "127.0.0.1", "PORT": primary.port, "QUORUM": 2}
        tell(all_three, from_guide("SENTINEL MONITOR NAME NEW_IP PORT QUORUM", **values))
        settings = "SENTINEL SET NAME auth-pass PASSWORD down-after-milliseconds MS"
        tell(all_three, from_guide(settings, NAME="ids", PASSWORD=PASSWORD, MS=5000))

    def are_ready() -> bool:
        return all("slaves=2,sentinels=3" in it.ask("INFO") for it in all_three)

    monitor(servers.old)
    tell(all_three, "SENTINEL SET ids failover-timeout 5000")
    wait_until("the Sentinels know all others", are_ready)
    hosts = ",".join(f"127.0.0.1:{it.port}" for it in all_three)
    with switchover_of(f"redis+sentinel://:{PASSWORD}@{hosts}/ids"):
        tell(all_three, from_guide("SENTINEL REMOVE NAME", NAME="ids"))
        servers.hand_over()
        monitor(servers.new)
        tell(all_three, "SENTINEL SET ids failover-timeout 5000")
    wait_until("the Sentinels know all others", are_ready)
    assert "OK" in all_three[0].ask(from_guide("SENTINEL CKQUORUM NAME", NAME="ids"))
    servers.new.kill()
    wait_until(
        "a replica accepts writes", lambda: any("OK" in it.ask("SET a b") for it in (servers.old, servers.other))
    )
    report("the Sentinels have failed over")


def redis() -> None:
    servers = Replicated()
    name = Relay(servers.old.port)
    with switchover_of(f"redis://:{PASSWORD}@127.0.0.1:{name.port}"):
        servers.hand_over()
        name.store_port = servers.new.port


def postgres() -> None:
    old = Postgres("old")
    old.ask("CREATE SCHEMA app AUTHORIZATION app")
    new, other = Postgres("new", old), Postgres("other", old)

    def wait_for(primary: Postgres, names: str) -> None:
        line = from_guide("ALTER SYSTEM SET synchronous_standby_names = 'NAMES'", NAMES=names)
        primary.ask(line)
        primary.ask(from_guide("SELECT pg_reload_conf()"))

    def follow(standby: Postgres, name: str) -> None:
        line = "primary_conninfo = 'host=NEW_HOST port=PORT user=USER password=PASSWORD application_name=NAME'"
        login = {"USER": "replicator", "PASSWORD": PASSWORD, "NAME": name}
        with (standby.data / "postgresql.auto.conf").open("a") as settings:
            print(from_guide(line, NEW_HOST="127.0.0.1", PORT=new.port, **login), file=settings)

    wait_for(old, "new")
    with switchover_of(postgres_address(old, new)):
        wait_for(new, "ANY 1 (old, other)")
        old.control(*from_guide("stop -m fast").split())
        new.control(from_guide("promote"))
        follow(other, "other")
        other.control(from_guide("reload"))
        follow(old, "old")
        output_of(*AS_SERVER, "touch", str(old.data / from_guide("standby.signal")))
        old.start()
    assert new.ask(from_guide("SELECT application_name, sync_state FROM pg_stat_replication")).count("quorum") == 2


def mariadb() -> None:
    """The store's user has every right, and so may write to a read-only server."""
    semi_sync = ["--rpl-semi-sync-slave-enabled", "--rpl-semi-sync-master-timeout=4294967295"]
    old, new = MariaDb("old", *semi_sync), MariaDb("new", *semi_sync, "--read-only")

    def follow(replica: MariaDb, primary: MariaDb) -> None:
        source = "MASTER_HOST = 'NEW_HOST', MASTER_PORT = PORT, MASTER_USER = 'USER', MASTER_PASSWORD = 'PASSWORD'"
        line = f"STOP SLAVE; CHANGE MASTER TO {source}, MASTER_USE_GTID = current_pos; START SLAVE"
        replica.ask(from_guide(line, NEW_HOST="127.0.0.1", PORT=primary.port, USER="app", PASSWORD=PASSWORD))

    def catch_up(replica: MariaDb, primary: MariaDb) -> None:
        position = primary.ask(from_guide("SELECT @@gtid_binlog_pos"))
        waited = replica.ask(from_guide("SELECT MASTER_GTID_WAIT('POSITION', 60)", POSITION=position))
        assert waited == "0", "replication has broken"

    old.ask(f"CREATE DATABASE shop; CREATE USER app IDENTIFIED BY '{PASSWORD}'; GRANT ALL ON *.* TO app")
    follow(new, old)
    old.ask("SET GLOBAL rpl_semi_sync_master_enabled = 1")
    name = Relay(old.port)
    with switchover_of(f"mysql://app:{PASSWORD}@127.0.0.1:{name.port}/shop"):
        old.ask(from_guide("SET GLOBAL read_only = 1"))
        position = old.ask("SELECT @@gtid_binlog_pos")
        catch_up(new, old)
        new.ask(from_guide("STOP SLAVE; RESET SLAVE ALL"))
        old.ask(from_guide("SET GLOBAL rpl_semi_sync_master_enabled = 0, rpl_semi_sync_slave_enabled = 1"))
        new.ask(from_guide("SET GLOBAL rpl_semi_sync_master_enabled = 1, rpl_semi_sync_master_timeout = 4294967295"))
        follow(old, new)
        new.ask(from_guide("SET GLOBAL read_only = 0"))
        name.store_port = new.port
    assert position in old.ask("SELECT @@gtid_binlog_state").split(","), "the read-only server has got a write"
    catch_up(old, new)


SCENARIOS: list[Callable[[], None]] = [moved, recreated, sentinels, redis, postgres, mariadb]

with running_in(sys.argv[1]):
    {it.__name__: it for it in SCENARIOS}[sys.argv[2]]()
