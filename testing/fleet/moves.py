"""An operator moves the store to a replica, to an unfit server, or away from a folder.

usage: moves.py SCRATCH_FOLDER SCENARIO

PATH must have idgen, and the programs of PostgreSQL and MariaDB.
"""

import json
import re
import shlex
import sys
import time
from collections.abc import Callable
from datetime import datetime
from pathlib import Path

from lenders import Replica, exchange, set_up
from operating import User, part_of
from processes import Process, report, running_in, wait_until
from servers import PASSWORD, MariaDb, Postgres
from shops import (
    OUR_TABLES,
    TABLES,
    Done,
    MariaDatabase,
    PostgresDatabase,
    deploy,
    follow,
    from_guide,
    printed_address,
    shell,
    succeeded,
)


def move(source: User, target: str, *flags: str) -> Done:
    return shell(shlex.join(["idgen", "store", "move", source.place, target, *flags]))


def see_refused(source: User, target: str, cause: str) -> None:
    done = move(source, target)
    assert done.returncode == 1 and re.search(f"nothing was sealed.*{cause}", done.stderr), done
    source.works(f"a move is refused: {cause}")


def see_moved(source: User, target: str, *flags: str) -> Done:
    last = int(source.ok("sequence", "next", "busy"))
    done = move(source, target, *flags)
    moved = User(printed_address(done))
    assert int(moved.ok("sequence", "next", "busy")) == last + 1
    assert "is sealed" in source.failure()
    moved.works("the fleet has moved")
    return done


def publisher() -> Postgres:
    server = Postgres("old")
    server.ask("ALTER SYSTEM SET wal_level = logical")
    server.control("stop")
    server.start()
    return server


def subscribe(new: PostgresDatabase, old: PostgresDatabase) -> None:
    succeeded(old.run("pg_dump --schema-only -f shop.sql shop"))
    succeeded(new.run("psql -Xq -f shop.sql shop"))
    old.ask("CREATE PUBLICATION upgrade FOR ALL TABLES")
    source = f"host=127.0.0.1 port={old.server.port} user=admin password={PASSWORD} dbname={old.name}"
    new.ask(f"CREATE SUBSCRIPTION upgrade CONNECTION '{source}' PUBLICATION upgrade")
    copying = "SELECT count(*) FROM pg_subscription_rel WHERE srsubstate NOT IN ('s', 'r')"
    wait_until("the subscriber has all tables", lambda: new.ask(copying) == "0")


def subscriber() -> None:
    old = PostgresDatabase(publisher(), "shop")
    new = PostgresDatabase(Postgres("new"), "shop")
    source = deploy(old)
    subscribe(new, old)

    see_refused(source, new.address, "it replicates")
    assert new.ask("SELECT count(*) FROM idgen.idgen_server") == "0", "the move has written to the subscriber"
    old.ask(f"DELETE FROM {TABLES[0]}")
    wait_until("the app's replication continues", lambda: new.contents() == old.contents())

    new.ask(from_guide("DROP SUBSCRIPTION upgrade", "fleet-changes.md"))
    warnings = see_moved(source, new.address).stderr
    assert "replica" not in warnings and "recover" not in warnings, warnings

    old = PostgresDatabase(old.server, "unpublished")
    new = PostgresDatabase(new.server, "unpublished")
    source = deploy(old)
    subscribe(new, old)
    old.ask(f"DROP PUBLICATION upgrade; CREATE PUBLICATION upgrade FOR TABLE {TABLES[0]}")
    see_refused(source, new.address, "--detached")
    see_moved(source, new.address, "--detached")


def both_sealed() -> None:
    servers = [publisher(), Postgres("new")]
    for name in ("complete", "interrupted"):
        old, new = (PostgresDatabase(server, name) for server in servers)
        source = deploy(old)
        assert source.ok("sequence", "next", "busy") == "1\n"
        subscribe(new, old)

        # The operator declares a subscription detached that is only paused.
        if name == "complete":
            new.ask("ALTER SUBSCRIPTION upgrade DISABLE")
            assert "is set up as a replica" in move(source, new.address).stderr
            succeeded(move(source, new.address, "--detached"))
            new.ask("ALTER SUBSCRIPTION upgrade ENABLE")
        else:
            # The source refuses the write that names the target.
            old.ask_store("""ALTER TABLE idgen_namespaces ADD CONSTRAINT cut CHECK (realm !~ '"arrival":[0-9]')""")
            new.ask("ALTER SUBSCRIPTION upgrade DISABLE")
            assert move(source, new.address, "--detached").returncode == 1
            old.ask_store("ALTER TABLE idgen_namespaces DROP CONSTRAINT cut")
            new.ask("ALTER SUBSCRIPTION upgrade ENABLE")
        moved = lead_out(source, new, is_complete=name == "complete")

        assert int(moved.ok("sequence", "next", "busy")) > 1
        assert "is sealed" in source.failure()
        moved.works(f"the advice leads out of two seals: {name}")


def lead_out(source: User, new: PostgresDatabase, is_complete: bool) -> User:
    wait_until("the seal arrives", lambda: "sealed" in new.ask("SELECT realm FROM idgen.idgen_namespaces"))
    advice = move(source, new.address).stderr
    assert "both are sealed" in advice, advice
    assert move(User(new.address), source.place).stderr == advice

    new.ask("DROP SUBSCRIPTION upgrade")
    new.ask_store(f"TRUNCATE {OUR_TABLES}")
    if not is_complete:
        return User(printed_address(follow(advice, "store move")))
    answers = "--issued 'busy=1 --plain' --issued 'idle=0 --plain' --none-missing --yes"
    return User(printed_address(follow(advice, "store recover", answers)))


def replica() -> None:
    old = MariaDb("old", "--sync-binlog=1", "--binlog-ignore-db=unlogged")
    new = MariaDb("new", "--sync-binlog=1")
    primary = f"MASTER_HOST = '127.0.0.1', MASTER_PORT = {old.port}, MASTER_USER = 'root'"
    new.ask(f"CHANGE MASTER TO {primary}, MASTER_USE_GTID = slave_pos; START SLAVE")
    database = MariaDatabase(old, "shop")
    target = database.address.replace(f":{old.port}/", f":{new.port}/")
    source = User(f"{deploy(database).place}&durable=true")

    def catch_up() -> None:
        assert new.ask(f"SELECT MASTER_GTID_WAIT('{old.ask('SELECT @@gtid_binlog_pos')}', 100)") == "0"

    catch_up()
    see_refused(source, target, "it replicates")

    new.ask("STOP SLAVE; CHANGE MASTER TO MASTER_DELAY = 3600; START SLAVE")
    wait_until("the replica runs", lambda: new.ask("SHOW STATUS LIKE 'Slaves_running'").endswith("1"))
    see_refused(source, target, "it replicates")

    # With a filter, only the probe shows whether our tables are replicated.
    new.ask("STOP SLAVE; CHANGE MASTER TO MASTER_DELAY = 0; SET GLOBAL replicate_ignore_db = other; START SLAVE")
    for _ in range(2):
        catch_up()
        see_refused(source, target, "or replicates it")
    catch_up()
    assert f"-{new.port}-" not in new.ask("SELECT @@gtid_binlog_state"), "the move has written to the replica"

    # The replica shows no filter, but the primary keeps this database out of its log.
    new.ask("STOP SLAVE; SET GLOBAL replicate_ignore_db = ''; START SLAVE")
    unlogged = deploy(MariaDatabase(old, "unlogged"))
    catch_up()
    see_moved(unlogged, MariaDatabase(new, "unlogged").address, "--detached")

    new.ask(from_guide("STOP SLAVE; RESET SLAVE ALL", "fleet-changes.md"))
    see_refused(source, target, "does not show whether it is a replica")
    done = see_moved(source, target, "--detached")
    assert "durable" not in printed_address(done)
    assert "durable=true" in printed_address(follow(done.stderr, "store setup --durable"))


def unfit() -> None:
    old = PostgresDatabase(Postgres("old"), "shop")
    new = PostgresDatabase(Postgres("new"), "other")
    PostgresDatabase(old.server, "other")
    source = deploy(old)

    see_refused(source, f"{new.address}&durable=true", "fsync is off")
    see_refused(source, new.address.replace("@", f"@127.0.0.1:{old.server.port},"), "separate servers")
    new.server.ask("ALTER ROLE other SET default_transaction_read_only = on")
    see_refused(source, new.address, "read-only")
    new.server.ask("ALTER ROLE other RESET ALL")
    moved = User(printed_address(see_moved(source, new.address)))

    # An interrupted move can finish, whatever the target's check finds.
    succeeded(move(source, f"{new.address}&durable=true"))

    # The holder blocks on its full pipe.
    line = f"idgen generate -n 1000000000 --node 8 --block 2 --store {shlex.quote(moved.place)} | sleep 600"
    holder = Process("holder", ["sh", "-c", line])
    wait_until("the block is held", lambda: new.ask("SELECT 1 FROM idgen.idgen_nodes WHERE bits = 2"))
    follow(moved.run("node", "release", "9", "--yes").stderr, "node release")
    holder.kill()
    new.ask("DROP SCHEMA idgen CASCADE")
    follow(moved.failure(), "store recover", "--none-missing --yes")
    report("advised commands can log in")


def folder() -> None:
    source = User(str(Path("state").absolute()))
    left = Process("left", ["idgen", "serve", "--listen", "0", "--state", source.place])
    wait_until("the server has a node id", lambda: list(Path(source.place).glob("snowflake/node-*.json")))
    succeeded(move(source, "sqlite:ids.db?mode=rwc"))
    wait_until("the log names the move", lambda: "has moved to" in left.log.read_text())
    assert "removed or replaced" not in left.log.read_text()

    opened = User(set_up("sqlite:ids.db")).run("store", "reserve", "1h", "--yes")
    usable = part_of(opened.stderr, r"reserve from (\S+) on")
    assert datetime.fromisoformat(usable).timestamp() > time.time() + 3000, usable

    moved = User(printed_address(opened))
    moved.finding("ok", f"usable before {usable}")
    server = Replica(moved.place)

    def names_the_cause() -> bool:
        answer = exchange(server.port, "GET", "/v1/status")
        alerts = json.loads(answer[1])["alerts"] if answer else []
        return any(alert["name"] == "IdgenReserveLow" and alert["detail"] for alert in alerts)

    wait_until("the dashboard says why there is no reserve", names_the_cause)
    report("the reserve's wait is announced")


SCENARIOS: list[Callable[[], None]] = [subscriber, both_sealed, replica, unfit, folder]

with running_in(sys.argv[1]):
    {scenario.__name__: scenario for scenario in SCENARIOS}[sys.argv[2]]()
