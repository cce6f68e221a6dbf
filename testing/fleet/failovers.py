"""An operator's planned steps: a failover by Sentinel, restarts of lenders, and a new authority.

usage: failovers.py SCRATCH_FOLDER SCENARIO

PATH must have idgen, idgen-fleet-member, go-borrower, redis-server and openssl.
"""

import signal
import sys
import time
from collections.abc import Callable
from pathlib import Path

from lenders import SETTINGS, SLOW_GO, SLOW_RUST, TOKEN, RedisStore, Replica, borrowing, output_of, set_up
from processes import (
    Member,
    Process,
    Redis,
    check_ids,
    check_no_failure,
    free_port,
    kill,
    node_of,
    report,
    running_in,
    see_ids_after,
    see_started,
    send,
    started,
    time_of,
    wait_until,
)
from routes import Watched


def team(name: str, variables: dict[str, str]) -> list[Member]:
    return [Member(f"{name}-go", SLOW_GO, variables, 1), Member(f"{name}-rust", SLOW_RUST, variables, 1)]


def planned(settings: str = "") -> None:
    """No id comes twice, although the old primary accepts writes for another 11 s."""
    redis = Watched(settings)
    address = set_up(f"{redis.address}?nodes=0-127", has_reserve=True)
    direct = [Member(f"direct-{at}", SLOW_RUST, {"IDGEN_STORE": address}, 1) for at in range(3)]
    see_started(direct)
    time.sleep(12)  # a holder takes its reserve after 10 s
    lenders = borrowing([Replica(address).port for _ in range(2)])
    others = team("running", lenders)
    see_started(others)

    begun = time.time()
    redis.fail_over()
    late: list[Member] = []
    for step in range(40):
        group = late if redis.has_new_primary() else others
        group.append(Member(f"borrower-{step}", [SLOW_GO, SLOW_RUST][step % 2], lenders, 1))
        if step % 4 == 0 and step > 0:
            group.append(Member(f"direct-at-{step}", SLOW_RUST, {"IDGEN_STORE": address}, 1))
        time.sleep(0.5)
    # A direct holder's start can fail, for example while the new primary still lacks a replica.
    others = started(*others, *late)
    see_ids_after(time.time() + 5, direct + others)
    assert "role:slave" in redis.primary.ask("INFO")
    kill(others)
    check_no_failure(direct)
    # Ids repeat only if two processes happen to get the same node id. This check needs no such luck.
    first = min(time_of(it.ids()[0]) for it in late) - begun
    assert first > 12, f"the replaced primary has granted a window, {first:.1f} s after the failover began"
    assert all(len(set(map(node_of, it.ids()))) > 1 for it in direct), "a holder has not used its reserve"


def sentinels() -> None:
    """Running processes go on, whatever happens to the Sentinels."""
    redis = Watched()
    redis.fail_over()
    wait_until("all name the new primary", redis.has_new_primary)
    wait_until("the old primary follows", lambda: "role:slave" in redis.primary.ask("INFO"))
    address = set_up(f"{redis.address}?window=4s")
    members = [Member("direct", SLOW_RUST, {"IDGEN_STORE": address}, 1)]
    lender = borrowing([Replica(address).port])
    for at in range(8):
        members += team(f"borrower-{at}", lender)
    see_started(members)

    def see_going_on(step: str) -> None:
        see_ids_after(time.time() + 9, members)
        report(step)

    stale, forgotten = redis.sentinels[0], Redis("forgotten")
    assert "OK" in stale.ask("SENTINEL REMOVE ids")
    assert "OK" in stale.ask(f"SENTINEL MONITOR ids 127.0.0.1 {forgotten.port} 2")
    members.append(Member("newcomer", SLOW_RUST, {"IDGEN_STORE": address}, 1))
    see_going_on("the first Sentinel names another primary, at an earlier epoch")
    assert ":0" in forgotten.ask("DBSIZE")
    send(signal.SIGSTOP, redis.sentinels)
    see_going_on("all Sentinels are frozen")
    kill(redis.sentinels)
    see_going_on("all Sentinels are killed")
    check_no_failure(members)


def long_window() -> None:
    """After a loss, a borrower's start waits for as long as the store does."""
    store = RedisStore()
    lender = borrowing([Replica(set_up(f"{store.address}?window=60s")).port])
    store.back_up()
    store.restore()
    members = team("late", lender)
    see_started(members)
    report("the borrowers have started")
    check_no_failure(members)


def restarts() -> None:
    """While borrowers wait for a node id, a restarted lender gets its own back."""
    address = set_up(f"{RedisStore().address}?window=6s&nodes=0-5")
    replicas = [Replica(address) for _ in range(2)]
    lenders = borrowing([replica.port for replica in replicas])
    running = team("first", lenders) + team("second", lenders)
    see_started(running)
    waiting = [Member(f"waiting-{at}", SLOW_GO, lenders, 1) for at in range(8)]
    for replica, ending in zip(replicas, [signal.SIGTERM, signal.SIGKILL], strict=True):
        replica.signal(ending)
        wait_until("the replica has ended", replica.has_ended)
        time.sleep(2)  # each waiting borrower asks again
        replica.kill()
        replica.start()
        report(f"a replica is ready again after {ending.name}")
    assert not any(member.pids for member in waiting), "a waiting borrower has got a node id"
    see_ids_after(time.time(), running)
    assert all(len(set(map(node_of, it.ids()))) == 1 for it in running), "a borrower has lost its node id"
    check_no_failure(running)


def issue_certificate(authority: str) -> str:
    """Makes an authority, and the lender's certificate from it. Returns the authority's certificate."""
    new = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
    output_of(*new, "-subj", f"/CN={authority}", "-keyout", "ca.key", "-out", "ca.pem")
    output_of(
        *new,
        *["-subj", "/CN=lender", "-keyout", "own.key", "-out", "own.pem", "-CA", "ca.pem", "-CAkey", "ca.key"],
        *["-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:FALSE"],
    )
    return Path("ca.pem").read_text()


def new_authority() -> None:
    """Running borrowers follow a lender to a new authority. Their files are saved as on Windows."""
    address, port = set_up(f"{RedisStore().address}?window=6s"), free_port()
    Path("server.toml").write_text(f'{SETTINGS}[tls]\ncertificate = "own.pem"\nkey = "own.key"\n')
    Path("borrower.token").write_text(f"{TOKEN}\r\n", "utf-8-sig")
    authorities = issue_certificate("old")
    Path("trusted.pem").write_text(authorities, "utf-16")
    flags = ["--listen", str(port), "--store", address, "--config", "server.toml", "--lend-key-file", "lend.key"]
    lender = Process("lender", ["idgen", "serve", *flags])
    wait_until("the lender is ready", lambda: "ready" in lender.log.read_text())
    variables = {"IDGEN_STORE": f"https://127.0.0.1:{port}?ssl-ca=trusted.pem", "IDGEN_TOKEN_FILE": "borrower.token"}
    members = team("borrower", variables)
    see_started(members)

    Path("trusted.pem").write_text(authorities + issue_certificate("new"), "utf-8-sig")
    lender.kill()
    lender.start()
    see_ids_after(time.time() + 7, members)
    report("the borrowers trust the new authority")
    kill(members)
    check_ids()


SCENARIOS: dict[str, Callable[[], None]] = {
    "planned": planned,
    "planned_with_settings": lambda: planned("min-replicas-to-write 1\nmin-replicas-max-lag 5"),
    "sentinels": sentinels,
    "long_window": long_window,
    "restarts": restarts,
    "new_authority": new_authority,
}

with running_in(sys.argv[1]):
    SCENARIOS[sys.argv[2]]()
