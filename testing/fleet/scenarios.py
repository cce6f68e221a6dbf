"""What an operator does with a SQL server. Each scenario returns results that no setting may change.

PATH must have idgen, and the example `segments` of idgen-migrate.
"""

import json
import re
import subprocess
import threading
from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import contextmanager

from lenders import SERVE, exchange
from processes import Process, free_port, wait_until
from variables import Database

ACCEPTED = ["--accept", "shadow", "--accept", "old-writers", "--accept", "key-default"]


class Failure(Exception):
    """A command has failed. The text is its error."""


def run(*command: str) -> str:
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=300)
    if done.returncode:
        raise Failure(f"{' '.join(command[:3])}: {done.stderr}{done.stdout[-2000:]}")
    return done.stdout


def set_up(address: str) -> str:
    return str(json.loads(run("idgen", "store", "setup", address, "--no-reserve", "--json"))["address"])


def sequences(store: str) -> list[tuple[str, str]]:
    listed = json.loads(run("idgen", "sequence", "list", "--json", "--store", store))
    return [(sequence["name"], sequence["next"]) for sequence in listed]


class Scenario(ABC):
    def __init__(self, database: Database) -> None:
        """Creates the app's tables, while the server still has its own defaults."""
        self.database = database
        self.address = database.address

    @abstractmethod
    def play(self) -> object: ...


class Leases(Scenario):
    def play(self) -> object:
        store = set_up(self.address)
        ids = []
        for node in ("1", "2", "3", "3"):
            # The second run on node 3 needs a renewal.
            ids += run("idgen", "generate", "-n", "5000", "--node", node, "--store", store).split()

        run("idgen", "store", "check", "--store", store)
        records = self.database.ask("SELECT first_node, stamp, term FROM idgen_nodes ORDER BY 1")
        return len(set(ids)), records, self.database.schema()


class SequenceThroughKill(Scenario):
    def play(self) -> object:
        store = set_up(self.address)
        run("idgen", "sequence", "create", "orders", "--store", store)
        numbers = self.serve_and_kill(store) + self.serve_and_kill(store)
        return len(set(numbers)), numbers == sorted(numbers)

    def serve_and_kill(self, store: str) -> list[int]:
        port = free_port()
        server = Process(f"server-{port}", [*SERVE, "--listen", str(port), "--store", store])
        try:
            wait_until("the server is ready", lambda: server.has_ended() or is_ready(port))
            answers = [exchange(port, "GET", "/v1/sequences/orders/numbers?count=1") for _ in range(3)]
        finally:
            server.kill()

        numbers = []
        for answer in answers:
            if not answer or answer[0] != 200:
                raise Failure(f"{answer} {server.log.read_text()}")
            numbers.append(int(re.findall(rb"\d+", answer[1])[0]))
        return numbers


def is_ready(port: int) -> bool:
    answer = exchange(port, "GET", "/health/ready")
    return answer is not None and answer[0] == 200


class Move(Scenario):
    def play(self) -> object:
        old = set_up(self.address)
        for number in ("1", "2", "3"):
            run("idgen", "generate", "--node", number, "--store", old)
            run("idgen", "sequence", "create", f"orders-{number}", "--first", number, "--store", old)

        moved = run("idgen", "store", "move", old, f"{self.address}&idgen=moved")
        new = re.findall("IDGEN_STORE='([^']*)'", moved)[0]
        marks = (
            "SELECT count(*) FROM idgen_nodes a JOIN moved_nodes b USING (namespace, first_node) WHERE b.mark >= a.mark"
        )
        return sequences(new), self.database.ask(marks)


class Takeover(Scenario):
    def __init__(self, database: Database) -> None:
        super().__init__(database)
        database.ask(
            "CREATE TABLE leaf_alloc (biz_tag char(20) PRIMARY KEY, max_id bigint);"
            "INSERT INTO leaf_alloc VALUES ('a', 10), ('b', 20), ('c', 30);"
            "CREATE SEQUENCE invoices START WITH 500 CACHE 1;"
            "CREATE TABLE bills (number bigint); INSERT INTO bills VALUES (499)"
        )

    def play(self) -> object:
        store = set_up(f"sqlite:{self.database.name}.db")
        run("idgen", "sequence", "from-leaf", self.address, "--store", store)
        run(
            "idgen", "sequence", "from-database", self.address, "invoices", "--column", "bills.number", "--store", store
        )
        return sequences(store), self.database.schema()


class Segments(Scenario):
    def __init__(self, database: Database) -> None:
        super().__init__(database)
        database.ask(
            f"CREATE TABLE tickets (id {database.counted_key}, n int); INSERT INTO tickets (n) VALUES (1), (2)"
        )

    def play(self) -> object:
        def segments(*arguments: str) -> None:
            run("idgen", "migrate", "segments", *arguments, "--database", self.address)

        segments("start", "tickets", "--size", "10")
        segments("advance", "tickets")
        numbers = [run("segments", self.address, "tickets", "15").split() for _ in range(2)]
        segments("rollback", "tickets")
        segments("forget", "tickets")

        self.database.ask("INSERT INTO tickets (n) VALUES (3)")
        return numbers, self.database.ask("SELECT id, n FROM tickets ORDER BY n"), self.database.schema()


class Migration(Scenario):
    """Migrates under a writer: first up to `turn` and back, and then to the end."""

    target: str
    turn: str
    # The suffix of the id columns after the last phase.
    suffix: str

    def __init__(self, database: Database) -> None:
        super().__init__(database)
        customers = ", ".join(f"('old {number}', '2021-01-{number:02}')" for number in range(1, 29))
        database.ask(
            f"CREATE TABLE customers (id {database.counted_key}, name varchar(20) UNIQUE, created_at timestamp NOT NULL);"
            "CREATE TABLE orders (name varchar(20) PRIMARY KEY, customer_id int NOT NULL,"
            " CONSTRAINT buyer FOREIGN KEY (customer_id) REFERENCES customers (id) ON DELETE CASCADE);"
            "CREATE INDEX by_buyer ON orders (customer_id);"
            f"INSERT INTO customers (name, created_at) VALUES {customers};"
            "INSERT INTO orders SELECT name, id FROM customers"
        )
        self.rows = 28

    def migrate(self, command: str, *arguments: str) -> str:
        return run("idgen", "migrate", command, "customers", *arguments, "--database", self.address)

    def start_flags(self) -> tuple[str, ...]:
        return ()

    def play(self) -> object:
        self.migrate("start", "--to", self.target, "--accept", "column-order", *self.start_flags())
        with self.writing():
            self.migrate("advance", "--to", self.turn, "--chunk-rows", "10", *ACCEPTED)
            self.migrate("rollback", "--to", "planned", "--yes")
            rolled_back = self.database.schema()
            self.migrate("advance", "--to", self.turn, "--chunk-rows", "10", *ACCEPTED, "--accept", "reuse")

        self.migrate("advance", "--to", "contracted", "--yes", *ACCEPTED)
        pairs = len(self.migrate("export").splitlines()) - self.rows if self.suffix else None
        self.migrate("forget")

        self.database.ask("UPDATE customers SET name = concat(name, '!')")
        intact = self.database.ask(
            f"SELECT count(*) FROM customers c JOIN orders o ON o.customer_id{self.suffix} = c.id{self.suffix} "
            "WHERE c.name = concat(o.name, '!') AND c.created_at < '2022-01-01'"
        )
        return rolled_back, pairs, int(intact) - self.rows, self.database.schema()

    @contextmanager
    def writing(self) -> Iterator[None]:
        """Inserts customers with an order each, as an app does that knows only the old ids."""
        is_over = threading.Event()

        def write() -> None:
            while not is_over.wait(0.2):
                name = f"'new {self.rows}'"
                # A deadlock with a step rolls the transaction back.
                self.rows += self.database.succeeds(
                    f"START TRANSACTION; INSERT INTO customers (name, created_at) VALUES ({name}, '2021-06-01');"
                    f"INSERT INTO orders (name, customer_id) SELECT name, id FROM customers WHERE name = {name}; COMMIT"
                )

        writer = threading.Thread(target=write)
        writer.start()
        try:
            yield
        finally:
            is_over.set()
            writer.join()
        assert self.rows > 28, "the writer has written nothing"


class NewIds(Migration):
    target = "snowflake"
    turn = "swapped"
    suffix = "_new"

    def start_flags(self) -> tuple[str, ...]:
        return self.database.server.zone_flags


class Widening(Migration):
    target = "bigint"
    turn = "constrained"
    suffix = ""


SCENARIOS: list[type[Scenario]] = [Leases, SequenceThroughKill, Move, Takeover, Segments, NewIds, Widening]
