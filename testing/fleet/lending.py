"""Runs Go, Rust and Python borrowers through three replicas of a lender, under faults.

usage: lending.py SCRATCH_FOLDER SCENARIO STORE [GO_FLAG...]

STORE is postgres or redis. The scenario `released` needs haproxy, and the programs of a release as released-idgen
and released-go-borrower.

PATH must have idgen, idgen-fleet-member, go-borrower, the store's programs and a python with the package.
A *team* is a group of borrowers in all three languages.
"""

import re
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

from lenders import Balancer, Network, PostgresStore, RedisStore, Replica, borrowing, output_of, set_up, wrong_clock
from processes import (
    Member,
    check_ids,
    check_no_failure,
    kill,
    made,
    node_of,
    report,
    running_in,
    see_working,
    send,
    started,
    time_of,
    wait_until,
)

Store = PostgresStore | RedisStore

GO = ["go-borrower", "-batch", "1", *sys.argv[4:]]
RUST = ["idgen-fleet-member"]
PYTHON = ["python", str(Path(__file__).absolute().with_name("member.py"))]

WINDOW_SECONDS = 3
# Three replicas, three direct holders, and two teams of seven. So a third team must reuse node ids.
NODE_IDS = 3 + 3 + 2 * 7

# With two ids a millisecond, `idgen generate` keeps the pace of the other members.
SLOW_SCHEME = """
[scheme]
name = "slow"
layout = "unused=12:tick=41:node=10:sequence=1"
epoch = "2020-01-01"
tick = "1ms"
"""


def new_team(name: str, ports: list[int]) -> list[Member]:
    """Starts seven processes, of which three have a wrong clock."""
    variables = borrowing(ports)
    return started(
        Member(f"{name}-go-ahead", [*GO, "-wall-offset", "1h"], variables, 1),
        Member(f"{name}-go-behind", [*GO, "-wall-offset", "-1h"], variables, 1),
        Member(f"{name}-rust", RUST, variables, 2),
        Member(f"{name}-rust-behind", [*RUST, "--no-fork"], variables | wrong_clock("-0.6"), 1),
        Member(f"{name}-python", PYTHON, variables, 2),
    )


def see_renewing(step: str, members: list[Member], window_seconds: int = WINDOW_SECONDS) -> None:
    """Sees the members work after all their present windows have ended."""
    time.sleep(window_seconds + 1)
    see_working(step, members)


def faults(store: Store, votes: bool = False) -> None:
    """No id comes twice, whatever fails."""
    address = set_up(f"{store.address}?window={WINDOW_SECONDS}s&nodes=0-{NODE_IDS - 1}")
    replicas = [Replica(address), Replica(address, clock="+0.4"), Replica(address, clock="-0.4")]
    network, weak_network = Network(replicas), Network(replicas)
    direct = started(
        Member("direct-rust", [*RUST, "--no-fork"], {"IDGEN_STORE": address}, 1),
        Member("direct-python", PYTHON, {"IDGEN_STORE": address}, 2),
    )
    paused, cut_off = new_team("paused", network.ports), new_team("cut-off", weak_network.ports)
    see_working("two teams borrow beside direct holders", direct + paused + cut_off)

    send(signal.SIGSTOP, paused)
    weak_network.is_cut = True
    store.back_up()
    time.sleep(WINDOW_SECONDS)
    killed, forgotten = new_team("killed", network.ports), new_team("forgotten", network.ports[::-1])
    see_working("two more teams have the node ids of a paused and a cut-off one", killed + forgotten)
    send(signal.SIGCONT, paused)
    time.sleep(WINDOW_SECONDS)
    kill(killed + cut_off)
    see_working("the paused team wakes up, and takes the node ids of a killed team", direct + paused + forgotten)

    replicas[0].kill()
    replicas[2].signal(signal.SIGSTOP)
    see_renewing("one replica is killed, and one is paused", direct + paused + forgotten)
    replicas[2].signal(signal.SIGCONT)
    replicas[0].start()
    replicas[1].kill()
    replicas[1].start()
    for member in paused[:2]:
        assert member.popen.stdin
        member.popen.stdin.write(b"shift 1m\n")
        member.popen.stdin.flush()
    see_renewing("the replicas are back, and the clocks of two borrowers jump", direct + paused + forgotten)

    kill(paused)
    store.restore()
    newcomers = new_team("new", network.ports)
    everyone = direct + forgotten + newcomers
    see_renewing("the store has lost writes, and a new team starts", everyone)

    if votes:
        vote_for_other_node_ids(address, everyone)
    kill(everyone)
    check_reuse(check_ids())
    assert len(network.faults) == 2, network.faults
    print(", ".join(f"{count} {fault}" for fault, count in (network.faults + weak_network.faults).items()))


def faults_and_vote(store: Store) -> None:
    faults(store, votes=True)


def vote_for_other_node_ids(address: str, members: list[Member]) -> None:
    output_of("idgen", "store", "range", "all", "--yes", "--store", address)
    # A late copy of a request can take a node id, which then has no voter.
    flags = ["--leave-behind", "--wait", "10s", "--in", "25s"]
    votes = output_of("idgen", "fleet", "propose", "--nodes", "512-1023", *flags, "--store", address)
    assert re.search(r"lent to.* yes ", votes) and not re.search(r"lent to.* no ", votes), votes

    def have_followed() -> bool:
        return all(node_of(made[member.name, pid][-1]) >= 512 for member in members for pid in member.counts())

    wait_until("all processes use the new node ids", have_followed)
    see_renewing("all have followed a vote for other node ids", members)


def check_reuse(holders: dict[int, set[str]]) -> None:
    teams = [{name.split("-")[0] for name in names} for node, names in holders.items() if node < NODE_IDS]
    reused = sum(len(names) > 1 for names in teams)
    assert reused >= NODE_IDS // 2, f"only {reused} node ids have passed from one team to another"
    print(f"{reused} of {NODE_IDS} node ids served several teams")


def steady_team(replicas: list[Replica]) -> list[Member]:
    """Starts borrowers whose calls fail if they have to wait for a second."""
    variables = borrowing([replica.port for replica in replicas])
    team = [
        Member("go", [*GO, "-wait", "1s"], variables, 1),
        Member("rust", RUST, variables, 2),
        Member("python", PYTHON, variables, 2),
    ]
    see_working("the borrowers have started", team)
    return team


def one_left(store: Store) -> None:
    """No call fails while one replica is left."""
    address = set_up(store.address)
    first, second, third = replicas = [Replica(address) for _ in range(3)]
    team = steady_team(replicas)
    first.signal(signal.SIGSTOP)
    second.kill()
    see_renewing("only the third replica is left", team, 10)
    second.start()
    third.kill()
    see_renewing("only the second replica is left", team, 10)
    first.signal(signal.SIGCONT)
    second.signal(signal.SIGSTOP)
    see_renewing("only the first replica is left", team, 10)
    check_no_failure(team)


def outage(store: Store) -> None:
    """With a window of 60 s, no call fails while all replicas are away for 20 s."""
    address = set_up(f"{store.address}?window=60s")
    replicas = [Replica(address) for _ in range(3)]
    team = steady_team(replicas)
    kill(replicas)
    time.sleep(20)
    see_working("all replicas have been away for 20 s", team)
    for replica in replicas:
        replica.start()
    see_renewing("the windows from before the outage have ended", team, 40)
    check_no_failure(team)


def layout(store: Store) -> None:
    """Borrowers vote against a new layout. If they are left behind, they stop at the fence."""
    address = set_up(f"{store.address}?window={WINDOW_SECONDS}s")
    variables = borrowing([Replica(address).port for _ in range(3)])
    borrowers = [Member("go", GO, variables, 1), Member("rust", [*RUST, "--no-fork"], variables, 1)]
    see_working("the borrowers have started", borrowers)

    propose = ["idgen", "fleet", "propose", "--new-layout", "43:10:10", "--store", address]
    refused = subprocess.run(propose, capture_output=True, text=True, check=False)
    votes = refused.stdout + refused.stderr
    assert refused.returncode != 0 and len(re.findall(r"lent to.* no .*keeps its layout", votes)) == 2, votes
    see_renewing("the borrowers have voted against a new layout", borrowers)

    fence = int(time.time()) + 20
    output_of(*propose, "--leave-behind", "--at", time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(fence)))

    def has_stopped(member: Member) -> bool:
        return any(re.search("fleet has (changed its|replaced this) layout", error) for error in member.errors())

    wait_until("the borrowers say why they stop", lambda: all(map(has_stopped, borrowers)))
    kill(borrowers)
    for (name, _), ids in made.items():
        early = fence - time_of(ids[-1])
        assert 0 < early < WINDOW_SECONDS, f"the last id of {name} is from {early} s before the fence"
    report(f"left behind, they stop at the fence: {borrowers[0].errors()[-1]}")
    check_ids()


def released(store: Store) -> None:
    """The borrowers of a release and today's use either lender, and both in turn."""
    Path("slow.toml").write_text(SLOW_SCHEME)
    address = set_up(store.address, "--for", "--config slow.toml")
    old = Replica(address, "--generator", "slow.toml", serve=["released-idgen", "serve"])
    new = Replica(address, "--generator", "slow.toml")
    go = ["-batch", "1", "-wait", "1s", "-namespace", "slow"]
    rust = ["generate", "--config", "slow.toml", "-n", "1000000000"]
    programs = {"go-borrower": go, "released-go-borrower": go, "idgen": rust, "released-idgen": rust}
    members = [
        Member(f"{program}-at-{lender}", [program, *flags], borrowing([port]), 1)
        for lender, port in {"old": old.port, "new": new.port, "both": Balancer([old, new]).port}.items()
        for program, flags in programs.items()
    ]
    see_working("the borrowers have started", members)
    see_renewing("each has renewed three times", members, 15)
    check_no_failure(members)
    for (name, _), ids in made.items():
        assert len({made_id >> 1 & 1023 for made_id in ids}) == 1, f"a lender has refused a ticket of {name}"


SCENARIOS: dict[str, Callable[[Store], None]] = {
    "faults": faults,
    "faults_and_vote": faults_and_vote,
    "one_left": one_left,
    "outage": outage,
    "layout": layout,
    "released": released,
}

with running_in(sys.argv[1]):
    SCENARIOS[sys.argv[2]](PostgresStore() if sys.argv[3] == "postgres" else RedisStore())
