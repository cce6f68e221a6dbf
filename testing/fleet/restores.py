"""An operator restores the dump of a database that holds an app's tables and the store.

usage: restores.py SCRATCH_FOLDER SCENARIO

PATH must have idgen, sqlite3, and the programs of PostgreSQL and MariaDB. The steps are those of
docs/guides/recovery.md.
"""

import shlex
import sys
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from lenders import Replica
from operating import User
from processes import kill, report, running_in, wait_until
from servers import MariaDb, Postgres
from shops import (
    OUR_TABLES,
    TABLES,
    Database,
    Fleet,
    MariaDatabase,
    PostgresDatabase,
    SqliteDatabase,
    deploy,
    follow,
    from_guide,
    printed_address,
    succeeded,
)

# The commands that dump and restore.
Form = tuple[str, str]

CUSTOM = "pg_dump -Fc -f shop.dump shop"
CLEAN = from_guide("pg_restore --clean --if-exists -d shop shop.dump")
RECREATE = "dropdb --force shop && createdb -O app shop"
POSTGRES_FORMS = {
    "clean": (CUSTOM, CLEAN),
    "one_transaction": (CUSTOM, f"{CLEAN} --single-transaction"),
    "jobs": (CUSTOM, f"{CLEAN} --jobs 4"),
    "plain": ("pg_dump --clean --if-exists -f shop.sql shop", "psql -Xq -f shop.sql shop"),
    "recreated": (CUSTOM, f"{RECREATE} && pg_restore --single-transaction -d shop shop.dump"),
    "recreated_plain": ("pg_dump -f shop.sql shop", f"{RECREATE} && psql -Xq -f shop.sql shop"),
}

# Each setup writes the files that starting servers read.
STARTING = threading.Lock()


def backed_up(database: Database, dump: str) -> tuple[Fleet, str]:
    """Returns a fleet that has issued more since the dump, and the app's data in that dump."""
    with STARTING:
        fleet = Fleet(deploy(database))
    contents = database.contents()
    succeeded(database.run(dump))

    database.ask(f"DELETE FROM {TABLES[0]}")
    fleet.next_number("idle")
    for server in fleet.servers:
        fleet.see_serving(server)
    return fleet, contents


@contextmanager
def kept_away(database: Database, fleet: Fleet) -> Iterator[User]:
    """Disconnects the servers during the block, and yields the user who can recover the store."""
    if isinstance(database, SqliteDatabase):
        kill(fleet.servers)
        yield fleet.user
        for server in fleet.servers:
            server.start()
        return

    if isinstance(database, PostgresDatabase):
        end = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'app'"
        block = ["ALTER ROLE app NOLOGIN", end]
        allow = "ALTER ROLE app LOGIN"
    else:
        block = ["ALTER USER app ACCOUNT LOCK", "KILL USER app"]
        allow = "ALTER USER app ACCOUNT UNLOCK"

    for statement in block:
        database.ask(database.renamed(from_guide(statement)))
    yield fleet.user.changed(f"//{database.name}@", "//admin@")
    database.ask(database.renamed(from_guide(allow)))


def restore_and_recover(database: Database, restore: str, fleet: Fleet, operator: User, *declared: str) -> None:
    errors = succeeded(database.run(restore)).stderr
    assert not errors, errors
    assert "a restore with errors can lose any" in operator.run("store", "recover").stderr
    operator.ok("store", "recover", *declared, *fleet.answers())


def by_the_guide(database: Database, form: Form) -> None:
    fleet, contents = backed_up(database, form[0])
    with kept_away(database, fleet) as operator:
        restore_and_recover(database, form[1], fleet, operator)

    assert database.contents() == contents
    fleet.see_resumed()
    report(f"{database.name}: restored by the guide")


def left_connected(database: Database, form: Form) -> None:
    """A server can recreate a dropped table, or deadlock with the restore. The guide then says to start over."""
    fleet, contents = backed_up(database, form[0])
    errors = database.run(form[1]).stderr
    assert "could not create unique index" not in errors, errors

    # The servers can overwrite the evidence that the dump went into the same server.
    if errors:
        report(f"{database.name}: starting over after {errors.splitlines()[0]}")
        with kept_away(database, fleet) as operator:
            restore_and_recover(database, form[1], fleet, operator, "--same-server")
    else:
        fleet.user.ok("store", "recover", "--same-server", *fleet.answers())

    assert database.contents() == contents
    fleet.see_resumed()
    report(f"{database.name}: restored with the servers connected")


def in_each_form(server: Postgres, test: Callable[[Database, Form], None]) -> None:
    databases = [PostgresDatabase(server, name) for name in POSTGRES_FORMS]
    with ThreadPoolExecutor(3) as pool:
        list(pool.map(test, databases, POSTGRES_FORMS.values()))


def postgres() -> None:
    in_each_form(Postgres("postgres"), by_the_guide)


def postgres_connected() -> None:
    server = Postgres("postgres")
    slow_restore(PostgresDatabase(server, "slow"))
    in_each_form(server, left_connected)


def slow_restore(database: PostgresDatabase) -> None:
    """The rows and the keys arrive only after both servers have seen the empty tables."""
    fleet, contents = backed_up(database, CUSTOM)
    with kept_away(database, fleet):
        succeeded(database.run(f"{CLEAN} --section pre-data"))

    def have_noticed() -> bool:
        assert database.ask("SELECT count(*) FROM idgen.idgen_namespaces") == "0", "a server has written"
        return all("if a restore is running" in server.log.read_text() for server in fleet.servers)

    wait_until("both servers wait for the restore", have_noticed)
    for section in ("data", "post-data"):
        fleet.user.finding("fault", "primary key is missing.*if a restore is running, wait")
        assert fleet.user.run("generate").returncode == 1
        succeeded(database.run(f"pg_restore -d shop shop.dump --section {section}"))

    fleet.user.ok("store", "recover", "--same-server", *fleet.answers())
    assert database.contents() == contents
    fleet.see_resumed()
    report("servers wait for a slow restore")


def mariadb() -> None:
    server = MariaDb("mariadb")
    form = ("mariadb-dump --single-transaction shop > shop.sql", from_guide("mariadb shop < shop.sql"))
    by_the_guide(MariaDatabase(server, "guided"), form)
    left_connected(MariaDatabase(server, "connected"), form)

    database = MariaDatabase(server, "keyless")
    user = deploy(database)
    database.ask("ALTER TABLE idgen_nodes DROP PRIMARY KEY")
    user.finding("fault", "primary key is missing from idgen_nodes;")
    database.ask("CREATE UNIQUE INDEX other ON idgen_nodes (bits, namespace, first_node)")
    user.works("any unique index on the key counts")

    database.ask("ALTER TABLE idgen_sequences RENAME COLUMN name TO NAME")
    assert not any("key is missing" in finding.fact for finding in user.check())
    database.ask(
        "ALTER TABLE idgen_sequences ADD since TIMESTAMP(6) AS ROW START, ADD till TIMESTAMP(6) AS ROW END, "
        "ADD PERIOD FOR SYSTEM_TIME (since, till), ADD SYSTEM VERSIONING"
    )
    assert not any("key is missing" in finding.fact for finding in user.check())


def sqlite() -> None:
    dump = "sqlite3 -cmd '.timeout 60000' shop.db '.backup shop.bak'"
    form = (dump, from_guide("sqlite3 shop.db '.restore shop.bak'"))
    by_the_guide(SqliteDatabase("guided"), form)
    left_connected(SqliteDatabase("connected"), form)


def wreck(database: PostgresDatabase) -> tuple[Fleet, str]:
    """Leaves the tables as a client does that fills them during a restore. Returns the check's remedy."""
    fleet, _ = backed_up(database, CUSTOM)
    kill(fleet.servers)
    succeeded(database.run(f"{CLEAN} --section pre-data"))
    database.ask_store("INSERT INTO idgen_server VALUES (1, 7); INSERT INTO idgen_sequences VALUES ('busy', '')")
    assert database.run("pg_restore -d shop shop.dump --section data --section post-data").returncode == 1

    refused = fleet.user.run("store", "recover", *fleet.answers())
    assert refused.returncode == 1 and "duplicate rows" in refused.stderr, refused
    assert len(fleet.user.at("fault")) == 1
    return fleet, fleet.user.finding("fault", "key is missing.*duplicate rows in .*idgen_server").remedy or ""


def wrecked() -> None:
    server = Postgres("postgres")
    only_ours = [
        from_guide("pg_restore -l shop.dump | grep ' idgen_' > idgen.list"),
        from_guide("pg_restore --clean --if-exists --single-transaction -L idgen.list -d shop shop.dump"),
    ]
    repairs = {"with_dump": " && ".join(only_ours), "without_dump": f"psql -Xc 'DROP TABLE {OUR_TABLES}' shop"}

    for name, repair in repairs.items():
        database = PostgresDatabase(server, name, schema="public")
        fleet, remedy = wreck(database)
        database.ask(f"DELETE FROM {TABLES[1]}")
        contents = database.contents()

        succeeded(database.run(repair))
        for _ in range(2):
            follow(remedy, "store recover", shlex.join(fleet.answers()))
        for replica in fleet.servers:
            replica.start()
        assert database.contents() == contents
        fleet.see_resumed()
        report(f"a wrecked store is repaired: {name}")

    database.ask("ALTER TABLE idgen_nodes DROP CONSTRAINT idgen_nodes_pkey")
    database.ask("CREATE UNIQUE INDEX ON idgen_nodes (bits, namespace, first_node) INCLUDE (mark)")
    fleet.user.works("any unique index on the key counts")


def staging() -> None:
    server = Postgres("postgres")
    production = deploy(PostgresDatabase(server, "production"))
    holder = Replica(production.place)
    database = PostgresDatabase(server, "staging")
    refresh = f"{RECREATE} && pg_dump -Fc production | pg_restore --no-owner --role app -d shop"

    copy = production.changed("production", "staging")
    printed = set()
    for _ in range(3):
        succeeded(database.run(refresh))
        for command in (["store", "setup"], ["generate"]):
            refused = copy.run(*command)
            assert refused.returncode == 1 and "`idgen store recover --store" in refused.stderr, refused
        copy.finding("fault", "check the address")
        assert "--new-fleet: only if" in copy.run("store", "recover").stderr

        copy = User(printed_address(follow(refused.stderr, "store recover", "--new-fleet --yes")))
        printed.add(copy.place)
        copy.ok("sequence", "next", "idle")
    assert len(printed) == 1, printed
    copy.works("staging is refreshed three times, and keeps its address")

    alias = production.changed("127.0.0.1", "localhost")
    refused = alias.run("store", "recover", "--new-fleet", "--not-original", "--yes")
    assert refused.returncode == 1 and str(holder.popen.pid) in refused.stderr, refused
    production.works("production under a second name keeps its identity")

    holder.kill()
    server.control("stop", "-m", "immediate")
    server.start()
    alias.finding("fault", "may be a copy.*check the address")
    production.ok("generate")
    alias.ok("generate")
    assert not any("may be a copy" in finding.fact for finding in alias.check())
    report("after a crash, a new host name works once a process has used the old one")


SCENARIOS: list[Callable[[], None]] = [postgres, postgres_connected, mariadb, sqlite, wrecked, staging]

with running_in(sys.argv[1]):
    {scenario.__name__: scenario for scenario in SCENARIOS}[sys.argv[2]]()
