"""Takes an app with an ORM through a migration while both of its versions write, as the guide describes.

Each client keeps a ledger of the writes that the app has acknowledged. No request may fail. Both versions must show
what the ledger says, and so must the tables in the end.

usage: ledger.py IDGEN ADDRESS FOLDER [bigint]

FOLDER is a copy of `rails`, or of `hibernate` with its file `classpath`. On PostgreSQL, the app follows the steps
with views, and two tables that a join table links change together. On MariaDB, it follows the steps without views.
With `bigint`, a process of the old version starts during a widening, and must keep working after it.
"""

import os
import random
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path
from urllib.parse import urlsplit

from answers import answer

IDGEN, SERVER, FOLDER = sys.argv[1], urlsplit(sys.argv[2]), Path(sys.argv[3])
WIDENS = sys.argv[4:] == ["bigint"]
ON_POSTGRES = SERVER.scheme != "mysql"
IS_RAILS = FOLDER.name == "rails"
ANSWERS = FOLDER / f"ids_{os.getpid()}.toml"
ACCEPT = '"accept"'
# The models of the Rails app pin their keys, which the operator has to confirm.
PINNED_KEYS = {'orm."all tables"': ACCEPT} if IS_RAILS else {}
NAME = f"idgen_{FOLDER.name}_{os.getpid()}"
OWNER = NAME if ON_POSTGRES else str(SERVER.username)
TEAMS = ["team-1", "team-2", "team-3"]
SEEDS = 500
# No old id of this test is as great, and no snowflake is as small.
LEAST_NEW_ID = 1 << 32


def address(role: str) -> str:
    return SERVER._replace(netloc=f"{role}@{SERVER.hostname}:{SERVER.port}", path=NAME).geturl()


def run(*command: str, text: str = "") -> str:
    done = subprocess.run(
        command, cwd=FOLDER, env=environment("old", OWNER), input=text, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def environment(version: str, role: str) -> dict[str, str]:
    return os.environ | {
        "VERSION": version,
        "WIDENS": str(WIDENS),
        "DATABASE_URL": address(role).replace("mysql:", "mysql2:"),
        "IDGEN": IDGEN,
        "IDGEN_DATABASE": address(OWNER),
        "IDGEN_STATE": str(FOLDER / "state"),
    }


def sql(statements: str, database: str = address(OWNER)) -> list[str]:
    """Runs statements in the server's own client, and returns the rows."""
    url = urlsplit(database)
    client = ["psql", "-XqAt", "-F", "\t", "-v", "ON_ERROR_STOP=1", database]
    if not ON_POSTGRES:
        client = ["mariadb", "-BN", f"-h{url.hostname}", f"-P{url.port}", f"-u{url.username}", url.path[1:]]
    return run(*client, text=statements).splitlines()


def command_of(version: str) -> list[str]:
    if IS_RAILS:
        return ["ruby", "app.rb"]
    classes = f"{version}:{(FOLDER / 'classpath').read_text()}"
    if not (FOLDER / version / "Club.class").exists():
        run("javac", "-cp", classes, "-d", version, "Club.java", f"{version}/Migrated.java")
    return ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classes, "Club"]


class App:
    """A process of one version. It answers each line of its input with one line."""

    def __init__(self, stack: ExitStack, version: str, role: str) -> None:
        self.version = version
        self.lock = threading.Lock()
        self.requests = 0
        pipe = subprocess.PIPE
        variables = environment(version, role)
        process = subprocess.Popen(command_of(version), cwd=FOLDER, env=variables, stdin=pipe, stdout=pipe, text=True)
        self.process = stack.enter_context(process)
        self.call("show seed-1")

    def call(self, line: str) -> str:
        assert self.process.stdin and self.process.stdout
        with self.lock:
            self.requests += 1
            print(line, file=self.process.stdin, flush=True)
            reply: str = self.process.stdout.readline()
        assert reply, f"the {self.version} version has failed at `{line}`"
        return reply.strip()


@dataclass
class Entry:
    """What the ledger says about a user, and about the ticket that is named after that user."""

    assignee: str
    visits: int = 0
    teams: set[str] = field(default_factory=set)
    # The id that each version has shown.
    ids: dict[str, int] = field(default_factory=dict)


class Client:
    """Writes its own users through all running versions in turn."""

    def __init__(self, number: int, apps: list[App]) -> None:
        self.number = number
        self.apps = apps
        self.random = random.Random(number)
        self.ledger: dict[str, Entry] = {}

    def write(self, line: str) -> None:
        assert self.random.choice(self.apps).call(line) == "done"

    def turn(self) -> None:
        name = f"user-{self.number}-{len(self.ledger)}"
        self.write(f"add {name}")
        self.ledger[name] = Entry(assignee=name)
        name, other = self.random.choices(list(self.ledger), k=2)
        entry = self.ledger[name]
        self.write(f"visit {name}")
        entry.visits += 1
        entry.assignee = self.random.choice([other, other, "none"])
        self.write(f"assign {name} {entry.assignee}")
        team = self.random.choice(TEAMS)
        self.write(f"{'leave' if team in entry.teams else 'join'} {name} {team}")
        entry.teams ^= {team}
        for app in self.apps:
            self.check(app, name)

    def check(self, app: App, name: str) -> None:
        entry = self.ledger[name]
        tickets = sorted(note for note, other in self.ledger.items() if other.assignee == name)
        shown_id, *shown = app.call(f"show {name}").split()
        assert shown == ["free", str(entry.visits), *tickets, *sorted(entry.teams)], (name, shown, entry)
        assert entry.ids.setdefault(app.version, int(shown_id)) == int(shown_id), (name, shown_id, entry)
        assert (int(shown_id) >= LEAST_NEW_ID) == (app.version == "next"), (name, shown_id)


class Load:
    """Keeps two clients busy."""

    def __init__(self, stack: ExitStack, app: App) -> None:
        self.clients = [Client(number, [app]) for number in range(2)]
        self.stop = threading.Event()
        threads = stack.enter_context(ThreadPoolExecutor(len(self.clients)))
        stack.callback(self.stop.set)
        self.running = [threads.submit(self.work, client) for client in self.clients]

    def work(self, client: Client) -> None:
        while not self.stop.wait(0.1):
            client.turn()

    def wait(self, turns: int = 3) -> None:
        goals = [len(client.ledger) + turns for client in self.clients]
        while any(len(client.ledger) < goal for client, goal in zip(self.clients, goals)):
            for running in self.running:
                assert not running.done(), running.result()
            time.sleep(0.02)

    def deploy(self, *apps: App) -> None:
        for client in self.clients:
            client.apps = list(apps)
        self.wait(10)

    def migrate(self, *arguments: str) -> str:
        output = run(IDGEN, "migrate", *arguments)
        self.wait()
        return output

    def end(self) -> dict[str, Entry]:
        self.stop.set()
        for running in self.running:
            running.result()
        return {name: entry for client in self.clients for name, entry in client.ledger.items()}


def create_tables() -> None:
    create = f"CREATE ROLE {NAME} LOGIN; CREATE DATABASE {NAME} OWNER {NAME}"
    sql(create if ON_POSTGRES else f"CREATE DATABASE {NAME}", SERVER.geturl())
    run(*command_of("old"), "create")
    if not IS_RAILS:
        for table in "users", "teams":
            sql(f"ALTER TABLE {table} ALTER id SET DEFAULT nextval('{table}_seq')")
    seeds = [f"seed-{number}" for number in range(SEEDS)]
    for table, names in ("users", seeds), ("teams", TEAMS):
        sql(f"INSERT INTO {table} (name) VALUES " + ", ".join(f"('{name}')" for name in names))


def with_views(stack: ExitStack, load: Load, old: App) -> App:
    tables = ["users", "teams"]
    request = [*tables, "--to", "snowflake", "--answers", str(ANSWERS)]
    # The counts of visits can look like small ids.
    ANSWERS.write_text("".join(f'[migration.{table}.columns]\n"users.visits" = "dismiss"\n' for table in tables))
    load.migrate("plan", *request)
    # An ORM names its columns, and looks ids up only in their own tables.
    used = "true" if IS_RAILS else "true\nall-tables = true"
    answer(ANSWERS, {"used": used, "column-order": ACCEPT, "shared-ids": ACCEPT, **PINNED_KEYS})
    sql(load.migrate("prepare", *request), SERVER.geturl())

    new = App(stack, "next", f"{NAME}_next")
    load.deploy(old, new)

    sql("ALTER TABLE tickets ADD reviewer_id bigint REFERENCES users (id); CREATE INDEX ON tickets (note, user_id)")
    sql("UPDATE tickets SET reviewer_id = (SELECT id FROM users WHERE name = note)")
    load.migrate("adopt", "users")
    load.migrate("views")
    reviewed = "SELECT count(*) FROM next.tickets WHERE reviewer_id IS NOT NULL"
    assert sql(reviewed) == sql(f"{reviewed} AND reviewer_id IN (SELECT id FROM next.users WHERE name = note)") != ["0"]

    load.deploy(new)
    load.migrate("finish", *tables, "--answers", str(ANSWERS), "--quiet", "1s", "--yes")
    load.deploy(new, App(stack, "next", f"{NAME}_next"))
    load.migrate("views", "--drop")
    load.deploy(new, App(stack, "next", OWNER))
    return new


def without_views(stack: ExitStack, load: Load, old: App) -> App:
    request = ["users", "--to", "snowflake", "--answers", str(ANSWERS)]
    load.migrate("plan", *request, "--dismiss", "users.visits")
    answer(ANSWERS, {"key-default": ACCEPT, **PINNED_KEYS})
    load.migrate("prepare", *request)

    new = App(stack, "next", OWNER)
    # A process of the old version that starts now finds the new key in the catalog.
    load.deploy(old, App(stack, "old", OWNER), new)
    load.deploy(new)
    load.migrate("finish", "users", "--answers", str(ANSWERS), "--quiet", "1s", "--yes")
    load.deploy(new, App(stack, "next", OWNER))
    return new


def widen() -> None:
    # Rails made 32-bit keys before version 5.1.
    sql("ALTER TABLE users ALTER id TYPE integer")
    assert "ignored_columns" in run(IDGEN, "migrate", "plan", "users", "--to", "bigint")
    run(IDGEN, "migrate", "prepare", "users", "--to", "bigint", "--accept=column-order")
    with ExitStack() as stack:
        client = Client(0, [App(stack, "old", OWNER)])
        run(IDGEN, "migrate", "finish", "users", "--yes")
        client.write("eager_load seed-1")
        for _ in range(10):
            client.turn()
    print(f"{FOLDER.name}: a process that started during the widening has written {len(client.ledger)} users after it")


def check_tables(ledger: dict[str, Entry]) -> None:
    new = "" if ON_POSTGRES else "_new"
    users = f"users u ON u.id{new} = user_id{new}"
    expected: dict[str, list[tuple[str, object]]] = {
        "SELECT name, visits FROM users WHERE name LIKE 'user-%'": [(name, it.visits) for name, it in ledger.items()],
        f"SELECT note, coalesce(name, 'none') FROM tickets LEFT JOIN {users}": [
            (name, it.assignee) for name, it in ledger.items()
        ],
        f"SELECT u.name, t.name FROM memberships JOIN {users} JOIN teams t ON t.id = team_id": [
            (name, team) for name, it in ledger.items() for team in it.teams
        ],
    }
    for query, rows in expected.items():
        assert sorted(sql(query)) == sorted(f"{first}\t{second}" for first, second in rows), query
    lookup = "idgen_migrate.lookup_users" if ON_POSTGRES else "idgen_migrate_lookup_users"
    pairs = set(sql(f"SELECT old_id, new_id FROM {lookup}"))
    assert all(f"{it.ids['old']}\t{it.ids['next']}" in pairs for it in ledger.values() if "old" in it.ids)


def main() -> None:
    create_tables()
    if WIDENS:
        widen()
        return

    # The clients stop before the processes do.
    with ExitStack() as processes, ExitStack() as clients:
        old = App(processes, "old", OWNER)
        load = Load(clients, old)
        load.wait()
        new = (with_views if ON_POSTGRES else without_views)(processes, load, old)
        ledger = load.end()
        for client in load.clients:
            for name in client.ledger:
                client.check(new, name)
    check_tables(ledger)
    print(
        f"{FOLDER.name} on {SERVER.scheme}: the tables match the ledger of {len(ledger)} users, after "
        f"{old.requests} requests to the old version and {new.requests} to the next"
    )


main()
