"""Five replicas on PostgreSQL go through docs/start/production.md, with that page's commands and output.

usage: production.py SCRATCH_FOLDER

PATH must have idgen and the programs of PostgreSQL.
"""

import json
import re
import shlex
import signal
import sys
from functools import partial
from pathlib import Path

from lenders import exchange
from processes import Process, free_port, report, running_in, wait_until
from servers import Postgres
from sessions import DOCS, sessions_of
from shops import Done, PostgresDatabase, from_guide, password_option, printed_address, shell, succeeded

PAGE = DOCS / "start/production.md"
BLOCKS: list[str] = re.findall(r"```sh\n(.*?) *```", PAGE.read_text(), re.DOTALL)
SHOWN = {command.line: command for session in sessions_of(PAGE) for command in session}
COMMANDS = [*SHOWN, *(line.strip() for block in BLOCKS for line in block.splitlines())]
unused = set(COMMANDS)


def command(start: str) -> str:
    """The page's shortest command that begins like this."""
    found = min((line for line in COMMANDS if line.startswith(start)), key=len)
    unused.discard(found)
    return found


class Replica(Process):
    def __init__(self, store: str) -> None:
        self.port = free_port()
        line = command("idgen serve").replace("7474", str(self.port))
        super().__init__(f"replica-{self.port}", shlex.split(line), {"IDGEN_STORE": store})

    def get(self, route: str) -> str:
        """The body of the response, or nothing if the request has failed."""
        answer = exchange(self.port, "GET", route)
        return answer[1].decode() if answer and answer[0] == 200 else ""

    def serve(self) -> None:
        """Waits until the replica is ready, and adds some of its ids to ids.txt."""
        wait_until("a replica is ready", lambda: self.get("/health/ready"))
        with Path("ids.txt").open("a") as ids:
            print(*json.loads(self.get("/v1/ids?count=1000"))["ids"], sep="\n", file=ids)

    def exports(self, metric: str, value: str) -> bool:
        """`value` is a regular expression for the number's whole part."""
        return bool(re.search(rf"^{metric}{{.*}} {value}(\.\d+)?$", self.get("/metrics"), re.MULTILINE))

    def serves_from_reserve(self) -> bool:
        # Only a call makes a generator switch to its reserve.
        self.serve()
        return self.exports("idgen_reserve_in_use", "1")

    def stop(self) -> None:
        self.signal(signal.SIGTERM)
        assert self.popen.wait(60) == 0, self.log.read_text()


def all_serve_once(replicas: list[Replica], metric: str, value: str) -> None:
    for replica in replicas:
        wait_until(f"{metric} is {value}", partial(replica.exports, metric, value))
        replica.serve()


def main() -> None:
    server = Postgres("postgres")
    database = PostgresDatabase(server, "orders")

    setup = command("idgen store setup")
    place = f"orders@127.0.0.1:{server.port}/orders"
    done = shell(setup.replace("app@db/shop", place).replace("password-file=/run/secrets/db", password_option()))
    SHOWN[setup].compare(done.stderr + done.stdout.replace(place, "app@db/shop"))
    store = printed_address(done)

    def run(start: str) -> Done:
        line = command(start)
        done = succeeded(shell(f"{line} 2>&1", IDGEN_STORE=store))
        if line in SHOWN:
            SHOWN[line].compare(done.stdout)
        return done

    run("idgen store check")
    run("idgen generate")
    replicas = [Replica(store) for _ in range(5)]
    all_serve_once(replicas, "idgen_lease_healthy", "1")
    succeeded(database.run("pg_dump -Fc -f shop.dump shop"))

    for replica in replicas:
        replica.stop()
        replica.start()
        replica.serve()
    holders = run("idgen node list").stdout
    assert all(f"process {replica.popen.pid} " in holders for replica in replicas), holders
    run("idgen store check --strict")
    report("a rolling restart")

    all_serve_once(replicas, "idgen_reserve_remaining_seconds", r"\d{4}")
    server.control("stop", "-m", "immediate")
    all_serve_once(replicas, "idgen_lease_healthy", "0")
    for replica in replicas:
        wait_until("a replica serves from its reserve", replica.serves_from_reserve)
    server.start()
    run("idgen store recover")
    all_serve_once(replicas, "idgen_lease_healthy", "1")
    report("an outage after a crash")

    for replica in replicas:
        replica.stop()
    succeeded(database.run(from_guide("pg_restore --clean --if-exists -d shop shop.dump")))
    run("idgen store recover")
    # The page shows the check's output after the setup, which differs from that after a recovery.
    succeeded(shell(command("idgen store check"), IDGEN_STORE=store))
    for replica in replicas:
        replica.start()
    all_serve_once(replicas, "idgen_lease_healthy", "1")
    report("a restored dump")

    count = len(Path("ids.txt").read_text().splitlines())
    assert f"{count:,} snowflake ids" in run("idgen verify").stdout
    report(f"{count:,} ids without a duplicate")
    assert not unused, f"the test does not run {unused}"


with running_in(sys.argv[1]):
    main()
