"""Borrowers in Go and Rust go on while one of two lenders is sick, whatever stands before the lenders.

usage: balancers.py SCRATCH_FOLDER FAULT [BALANCER...]

Each balancer gets a team of its own; without one, all do. PATH must have idgen, idgen-fleet-member, go-borrower,
redis-server and the balancers' programs, and for the fault `starved` those of PostgreSQL.
"""

import signal
import socket
import sys
import time
from collections.abc import Callable
from itertools import pairwise
from pathlib import Path
from urllib.parse import urlsplit

from lenders import (
    SLOW_GO,
    SLOW_RUST,
    Balancer,
    Nginx,
    PostgresStore,
    RedisStore,
    Replica,
    borrowing,
    output_of,
    set_up,
)
from processes import (
    Member,
    check_no_failure,
    cleanup,
    kill,
    report,
    running_in,
    see_ids_after,
    see_started,
    time_of,
    wait_until,
)
from routes import Relay

TEAM = [SLOW_GO, SLOW_RUST] * 4
WINDOW_SECONDS = 10


class Fleet:
    def __init__(self, store: PostgresStore | RedisStore) -> None:
        self.store = store
        address = set_up(store.address)
        self.healthy = Replica(address)
        port = urlsplit(address).port or 0
        self.relay = Relay(port)
        address = address.replace(f":{port}", f":{self.relay.port}")
        if isinstance(store, PostgresStore):
            self.sql("CREATE ROLE sick LOGIN IN ROLE idgen, pg_monitor")
            address = address.replace("idgen@", "sick@")
        Path("sick.toml").write_text(Path("server.toml").read_text())
        self.sick = Replica(address, config="sick.toml")

    def sql(self, statement: str) -> None:
        output_of("psql", "-Xc", statement, self.store.address)


def cut_off(fleet: Fleet) -> None:
    """The store's packets vanish."""
    fleet.relay.is_silent = True


def full(fleet: Fleet) -> None:
    """The lender is at its limit of connections, and all borrowers need a new one."""
    Path("sick.toml").write_text(
        Path("server.toml").read_text().replace("max-connections = 16384", "max-connections = 1")
    )
    fleet.sick.kill()
    fleet.sick.start()
    cleanup.enter_context(socket.create_connection(("127.0.0.1", fleet.sick.port)))
    fleet.healthy.kill()
    fleet.healthy.start()


def starved(fleet: Fleet) -> None:
    """The store leaves the lender only its oldest connection."""
    fleet.sql("ALTER ROLE sick CONNECTION LIMIT 1")
    spare = "SELECT pid FROM pg_stat_activity WHERE usename = 'sick' ORDER BY backend_start OFFSET 1"
    fleet.sql(f"SELECT pg_terminate_backend(pid) FROM ({spare}) AS spare")


FAULTS: dict[str, Callable[[Fleet], None]] = {
    "killed": lambda fleet: fleet.sick.kill(),
    "frozen": lambda fleet: fleet.sick.signal(signal.SIGSTOP),
    "cut_off": cut_off,
    "refused": lambda fleet: fleet.relay.close(),
    "full": full,
    "starved": starved,
}

BALANCERS: dict[str, Callable[[list[Replica]], list[int]]] = {
    "list": lambda replicas: [replica.port for replica in replicas],
    "tcp": lambda replicas: [Balancer(replicas, "tcp").port],
    "nginx": lambda replicas: [Nginx(replicas).port],
    "haproxy": lambda replicas: [Balancer(replicas).port],
}


def pauses(team: list[Member]) -> list[tuple[float, float]]:
    """The length and the end of each pause between two ids."""
    return [(end - start, end) for member in team for start, end in pairwise(map(time_of, member.ids()))]


def run(fault: str, balancers: list[str]) -> None:
    fleet = Fleet(PostgresStore() if fault == "starved" else RedisStore())
    teams = {}
    for balancer in balancers:
        variables = borrowing(BALANCERS[balancer]([fleet.sick, fleet.healthy]))
        teams[balancer] = [Member(f"{balancer}-{at}", command, variables, 1) for at, command in enumerate(TEAM)]
        see_started(teams[balancer])
    everyone = [member for team in teams.values() for member in team]

    FAULTS[fault](fleet)
    end = time.time() + 1.5 * WINDOW_SECONDS
    # Such a balancer leads new connections to a frozen lender too, so its borrowers may pause.
    excused = teams.get("tcp", []) if fault == "frozen" else []
    if excused:
        wait_until("the balancer drops the lender", lambda: "is DOWN" in Path("balancer-tcp.log").read_text())
    dropped = time.time()
    see_ids_after(end, everyone)
    kill(everyone)

    for balancer, team in teams.items():
        report(f"{balancer}, {fault}: the longest pause between two ids is {max(pauses(team))[0]:.2f} s")
    late = [end - dropped for length, end in pauses(excused) if length > 1 and end > dropped + 5]
    assert not late, f"a borrower went on only {max(late):.1f} s after the balancer had dropped the lender"
    check_no_failure([member for member in everyone if member not in excused])


with running_in(sys.argv[1]):
    run(sys.argv[2], sys.argv[3:] or list(BALANCERS))
