"""An app's database that also holds the store, and the two idgen servers that use it.

Each server requires a login. Each address has further options, and its password is in a file.
"""

import json
import os
import re
import subprocess
import threading
import time
from abc import ABC, abstractmethod
from collections import defaultdict
from itertools import pairwise
from pathlib import Path

from lenders import Replica, exchange, output_of, set_up
from operating import User, part_of
from processes import kill, time_of, wait_until
from servers import PASSWORD, MariaDb, Postgres

GUIDES = Path(__file__).absolute().parents[2] / "docs/guides"
TABLES = [f"{start}_{number}" for start in ("customers", "orders") for number in range(50)]
OUR_TABLES = "idgen_namespaces, idgen_nodes, idgen_sequences, idgen_server"
SEQUENCES = ["busy", "idle"]

Done = subprocess.CompletedProcess[str]


def from_guide(line: str, page: str = "recovery.md") -> str:
    assert line in (GUIDES / page).read_text(), f"{page} lacks {line}"
    return line


def shell(line: str, **variables: str) -> Done:
    command = ["bash", "-o", "pipefail", "-c", line]
    return subprocess.run(
        command, env=os.environ | variables, input="", capture_output=True, text=True, check=False, timeout=300
    )


def succeeded(done: Done) -> Done:
    assert done.returncode == 0, done
    return done


def follow(message: str, command: str, *answers: str) -> Done:
    """Runs an advised command as it was printed. `answers` are the flags that replace its prompts."""
    assert PASSWORD not in message
    return succeeded(shell(" ".join([part_of(message, f"`(idgen {command} [^`]*)`"), *answers])))


def printed_address(done: Done) -> str:
    return part_of(succeeded(done).stdout, "IDGEN_STORE='([^']*)'")


def password_option() -> str:
    Path("password").write_text(PASSWORD)
    return f"password-file={Path('password').absolute()}"


class Database(ABC):
    """`name` is also the name of the app's user."""

    name: str
    address: str

    @abstractmethod
    def ask(self, statements: str) -> str: ...

    def run(self, line: str) -> Done:
        """Runs an administrator's command line, in which the database is called `shop`."""
        return shell(self.renamed(line))

    def renamed(self, line: str) -> str:
        return re.sub(r"\b(shop|app)\b", self.name, line)

    def fill(self) -> None:
        rows = "(1), (2), (3)"
        self.ask(
            "".join(f"CREATE TABLE {name} (id int PRIMARY KEY); INSERT INTO {name} VALUES {rows};" for name in TABLES)
        )

    def contents(self) -> str:
        return self.ask(" UNION ALL ".join(f"SELECT '{name}', sum(id) FROM {name}" for name in TABLES) + " ORDER BY 1")


class PostgresDatabase(Database):
    def __init__(self, server: Postgres, name: str, schema: str = "idgen") -> None:
        self.server = server
        self.name = name
        self.schema = schema
        server.ask(f"ALTER ROLE admin PASSWORD '{PASSWORD}'; CREATE ROLE {name} LOGIN PASSWORD '{PASSWORD}'")
        server.ask(f"CREATE DATABASE {name} OWNER {name}")
        options = f"sslmode=disable&options[search_path]={schema}&{password_option()}"
        self.address = f"postgres://{name}@127.0.0.1:{server.port}/{name}?{options}"

    def ask(self, statements: str) -> str:
        return self.server.ask(statements, self.name)

    def ask_store(self, statements: str) -> None:
        self.ask(f"SET search_path = {self.schema}; {statements}")

    def run(self, line: str) -> Done:
        return shell(self.renamed(line), PGHOST=str(self.server.folder), PGPORT=str(self.server.port), PGUSER="admin")


class MariaDatabase(Database):
    def __init__(self, server: MariaDb, name: str) -> None:
        self.server = server
        self.name = name
        server.ask(f"CREATE DATABASE {name}")
        for user in (name, "admin"):
            server.ask(f"GRANT ALL ON {name}.* TO {user} IDENTIFIED BY '{PASSWORD}'")
        self.address = f"mysql://{name}@127.0.0.1:{server.port}/{name}?charset=utf8mb4&{password_option()}"

    def ask(self, statements: str) -> str:
        return self.server.ask(f"USE {self.name}; {statements}")

    def run(self, line: str) -> Done:
        # Newer clients warn if they encrypt a login without a password.
        return super().run(line.replace(" ", f" --no-defaults --skip-ssl -h127.0.0.1 -P{self.server.port} -uroot ", 1))


class SqliteDatabase(Database):
    def __init__(self, name: str) -> None:
        self.name = name
        self.address = f"sqlite:{name}.db?mode=rwc"

    def ask(self, statements: str) -> str:
        return output_of("sqlite3", "-cmd", ".timeout 60000", f"{self.name}.db", f"BEGIN; {statements}; COMMIT")


def deploy(database: Database) -> User:
    """Creates the app's tables, the store and its sequences."""
    database.fill()
    user = User(set_up(database.address, has_reserve=True))
    for name in SEQUENCES:
        user.ok("sequence", "create", name)
    return user


class Fleet:
    """Two servers, from which a thread keeps taking ids, and numbers of the sequence `busy`."""

    def __init__(self, user: User) -> None:
        self.user = user
        self.ids: list[int] = []
        self.runs: dict[str, list[tuple[int, int]]] = defaultdict(list)
        self.servers = [Replica(user.place), Replica(user.place)]
        self.next_number("idle")

        self.is_over = threading.Event()
        self.load = threading.Thread(target=self.keep_taking, daemon=True)
        self.load.start()
        wait_until("numbers are issued", lambda: self.runs["busy"])

    def keep_taking(self) -> None:
        while not self.is_over.wait(0.2):
            for server in self.servers:
                self.take_id(server)
                self.take_numbers(server, 100)

    def take_id(self, server: Replica) -> int:
        answer = exchange(server.port, "GET", "/v1/ids")
        if not answer or answer[0] != 200:
            return 0
        self.ids.append(made := int(json.loads(answer[1])["ids"][0]))
        return made

    def take_numbers(self, server: Replica, count: int) -> int:
        answer = exchange(server.port, "GET", f"/v1/sequences/busy/numbers?count={count}")
        if not answer or answer[0] != 200:
            return 0
        numbers = json.loads(answer[1])
        self.runs["busy"].append((int(numbers["first"]), int(numbers["last"])))
        return int(numbers["last"])

    def next_number(self, name: str) -> int:
        number = int(self.user.ok("sequence", "next", name))
        self.runs[name].append((number, number))
        return number

    def answers(self) -> list[str]:
        """The flags for `idgen store recover`."""
        issued = [f"--issued={name}={max(self.runs[name])[1]} --plain" for name in SEQUENCES]
        return [*issued, "--none-missing", "--yes"]

    def see_resumed(self) -> None:
        """Sees new processes and both servers get ids and numbers from the store, and ends the fleet."""
        self.ids.append(int(self.user.ok("generate")))
        self.next_number("idle")
        for server in self.servers:
            self.see_serving(server)
        assert not self.user.at("fault"), self.user.at("fault")

        self.is_over.set()
        self.load.join()
        kill(self.servers)
        assert len(set(self.ids)) == len(self.ids), "an id came twice"
        for name, runs in self.runs.items():
            assert all(one[1] < later[0] for one, later in pairwise(sorted(runs))), f"a number of {name} came twice"

    def see_serving(self, server: Replica) -> None:
        number = self.next_number("busy")
        now = time.time()
        wait_until("a server gets new numbers", lambda: self.take_numbers(server, 1000) > number)
        wait_until("a server makes new ids", lambda: time_of(self.take_id(server)) > now)
