"""Runs the terminal sessions of the manual, and compares their output.

production.py runs those of its own page, and the step `tutorial` follows the migration tutorial.

usage: guides.py SCRATCH_FOLDER [PAGE...]

A page is a path in docs/. PATH must have idgen, redis-server and the programs of PostgreSQL. IDGEN_TEST_DISK
names a folder on a disk.
"""

import os
import re
import subprocess
import sys
import tomllib
from collections.abc import Callable
from pathlib import Path
from tempfile import TemporaryDirectory

from lenders import exchange
from processes import Process, Redis, cleanup, free_port, report, running_in, wait_until
from servers import PASSWORD, Postgres
from sessions import DOCS, Command, sessions_of

SHOP = """
    CREATE TABLE users (id serial PRIMARY KEY, name text);
    CREATE TABLE orders (id serial PRIMARY KEY, user_id int REFERENCES users);
    CREATE INDEX ON orders (user_id);
    INSERT INTO users (name) SELECT 'name' FROM generate_series(1, 1000);
    INSERT INTO orders (user_id) SELECT id FROM users;
    ANALYZE users, orders
"""


class Terminal:
    """The shell of one page's reader, with its own home folder, database and port."""

    def __init__(self, page: str, server: Postgres) -> None:
        self.text = (DOCS / page).read_text()
        self.server = server
        self.name = re.sub(r"\W", "_", page.removesuffix(".md").lower())
        self.home = Path(self.name).absolute()
        self.home.mkdir()
        # As on an ordinary machine, the state folder is on a disk. The scratch folder can be in memory.
        (self.home / ".local").symlink_to(cleanup.enter_context(TemporaryDirectory(dir=os.environ["IDGEN_TEST_DISK"])))
        self.port = free_port()
        self.background: list[Process] = []
        self.variables = {
            "PATH": os.environ["PATH"],
            "HOME": str(self.home),
            "CURL_HOME": str(self.home),
            "PGUSER": "app",
            "PGPASSWORD": PASSWORD,
            "IDGEN_LISTEN": f"127.0.0.1:{self.port}",
        }
        # As on a terminal, curl shows no progress meter.
        (self.home / ".curlrc").write_text('no-progress-meter\nnoproxy = "*"\n')

        # Each place that a page names, and the real one.
        database = f"127.0.0.1:{server.port}/{self.name}"
        self.places = {
            "db/shop": database,
            "localhost/shop": database,
            "--confirm shop": f"--confirm {self.name}",
            "localhost:7474": f"127.0.0.1:{self.port}",
            "/home/app": str(self.home),
        }
        server.ask(f"CREATE DATABASE {self.name} OWNER app")

    def real(self, line: str) -> str:
        for shown, real in self.places.items():
            line = line.replace(shown, real)
        return line

    def run(self, line: str, *, should_fail: bool = False) -> str:
        """Returns the output as the page would show it. Exported variables last until the next command."""
        script = f"{self.real(line)}\nstatus=$?; env -0 > ~/variables; exit $status"
        done = subprocess.run(
            ["bash", "-o", "pipefail", "-c", script],
            cwd=self.home,
            env=self.variables,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
            timeout=300,
        )
        assert (done.returncode != 0) == should_fail, f"{line} ended with {done.returncode}:\n{done.stdout}"
        exported = (self.home / "variables").read_text().split("\0")[:-1]
        self.variables = dict(variable.split("=", 1) for variable in exported)

        printed = done.stdout
        for shown, real in self.places.items():
            printed = printed.replace(real, shown)
        return printed

    def serve(self, line: str) -> None:
        variables = [f"{name}={value}" for name, value in self.variables.items()]
        command = ["env", "-i", "-C", str(self.home), *variables, "bash", "-c", self.real(line)]
        self.background.append(Process(self.name, command))
        wait_until("the server is ready", lambda: (exchange(self.port, "GET", "/health/ready") or [0])[0] == 200)

    def enter(self, command: Command) -> None:
        if in_background := re.fullmatch(r"(.*) &( +#.*)?", command.line):
            self.serve(in_background[1])
            return
        # The page's output says whether the command fails: with an error, or by reporting duplicates.
        should_fail = bool(re.search(r"^error: |^ +duplicates +\d", command.shown, re.MULTILINE))
        command.compare(self.run(command.line, should_fail=should_fail))
        if drafted := re.search(r"migrate plan .*--answers (\S+)", command.line):
            self.answer(self.home / drafted[1])

    def answer(self, draft: Path) -> None:
        """Replaces each "?" as the page shows. The draft must ask for nothing else."""
        shown = self.text.split("```toml\n")[1].split("```")[0]
        text = draft.read_text()
        for key, value in re.findall(r"^(\S+) = (.*)$", shown, re.MULTILINE):
            text = text.replace(f'{key} = "?"', f"{key} = {value}")
        assert tomllib.loads(text) == tomllib.loads(shown), text
        draft.write_text(text)

    def ask(self, statements: str) -> None:
        self.server.ask(f"SET ROLE app; {statements}", self.name)


def with_scheme_file(terminal: Terminal) -> None:
    (terminal.home / "order.toml").write_text(terminal.text.split("```toml\n")[1].split("```")[0])


def with_times(terminal: Terminal) -> None:
    rows = "created_at,item\n2022-02-22 09:15:00,tea\n2022-02-22 09:15:00,milk\n"
    (terminal.home / "orders.csv").write_text(rows)


def with_uuid_column(terminal: Terminal) -> None:
    terminal.ask("CREATE TABLE orders (id uuid PRIMARY KEY)")
    terminal.run("export DATABASE=postgres://app@db/shop")


def with_shop(terminal: Terminal) -> None:
    terminal.ask(SHOP)


def with_copy(terminal: Terminal) -> None:
    terminal.ask(SHOP)
    terminal.server.ask(f"CREATE DATABASE {terminal.name}_copy TEMPLATE {terminal.name} OWNER app")
    (terminal.home / "app.sql").write_text("SELECT count(*) FROM orders;")


def with_full_key(terminal: Terminal) -> None:
    terminal.ask("CREATE TABLE orders (id bigserial PRIMARY KEY); SELECT setval('orders_id_seq', 2000000000)")
    terminal.ask("CREATE TABLE order_lines (order_id int REFERENCES orders)")
    terminal.run("export IDGEN_DATABASE=postgres://app@db/shop")


def with_used_folder(terminal: Terminal) -> None:
    terminal.run("idgen sequence create orders")


def with_redis_fleet(terminal: Terminal) -> None:
    terminal.places["redis://cache"] = f"redis://127.0.0.1:{Redis('redis').port}"
    terminal.run("idgen store setup redis://cache --no-reserve")
    terminal.serve("idgen serve --store redis://cache")


def with_store(terminal: Terminal, flags: str = "") -> None:
    terminal.run(f'eval "export $(idgen store setup postgres://app@db/shop --schema idgen {flags})"')


def with_crashed_store(terminal: Terminal) -> None:
    with_store(terminal)
    terminal.run("idgen sequence create orders && idgen sequence next orders")
    terminal.server.control("stop", "-m", "immediate")
    terminal.server.start()

    # Each further host of the page is an empty database.
    for host in "green", "staging":
        terminal.server.ask(f"CREATE DATABASE {host}_{terminal.name} OWNER app")
        terminal.places[f"{host}/shop"] = f"127.0.0.1:{terminal.server.port}/{host}_{terminal.name}"
        address = terminal.variables["IDGEN_STORE"].replace(terminal.name, f"{host}_{terminal.name}")
        terminal.variables[host.upper()] = address


# What a page assumes that its reader already has.
PREPARATIONS: dict[str, Callable[[Terminal], None]] = {
    "guides/fleet-changes.md": with_used_folder,
    "guides/given-time.md": with_times,
    "guides/migration.md": with_shop,
    "guides/migration/bigint.md": with_full_key,
    "guides/migration/rehearsal.md": with_copy,
    "guides/outages.md": lambda terminal: with_store(terminal, "--no-reserve"),
    "guides/own-scheme.md": with_scheme_file,
    "guides/recovery.md": with_crashed_store,
    "guides/sql.md": with_uuid_column,
    "guides/voting.md": with_redis_fleet,
}


def main(pages: list[str]) -> None:
    server = Postgres("postgres")
    server.ask(f"CREATE ROLE postgres SUPERUSER LOGIN PASSWORD '{PASSWORD}'")

    count = 0
    for page in pages:
        sessions = sessions_of(DOCS / page)
        terminal = Terminal(page, server)
        if prepare := PREPARATIONS.get(page):
            prepare(terminal)
        for session in sessions:
            for command in session:
                terminal.enter(command)
        for process in terminal.background:
            process.kill()
        count += len(sessions)
        report(page)
    report(f"{count} sessions print what their pages show")


def all_pages() -> list[str]:
    pages = {page.relative_to(DOCS).as_posix() for page in DOCS.rglob("*.md") if sessions_of(page)}
    assert pages >= PREPARATIONS.keys(), f"no session is left in {PREPARATIONS.keys() - pages}"
    return sorted(pages - {"start/production.md", "guides/migration/tutorial.md"})


with running_in(sys.argv[1]):
    main(sys.argv[2:] or all_pages())
