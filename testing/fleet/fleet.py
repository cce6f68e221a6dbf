"""Forks, kills and pauses Rust, Python, Node, Java and C processes on one Redis, and fails it over.

usage: fleet.py SCRATCH_FOLDER WINDOW_SECONDS LANGUAGE=COMMAND...

A *team* has one member of each language. The store has only as many node ids as two teams need. So a
new process must get a node id that a killed or paused one had, and two holders of one node id repeat ids.

A short window makes the test fast. A window of 10 s outlasts the failover, and so also tests the
wait after lost writes.
"""

import shlex
import signal
import sys
import time

from processes import Member, Redis, check_ids, kill, running_in, see_working, wait_until

WINDOW_SECONDS = int(sys.argv[2])
COMMANDS = dict(argument.split("=", 1) for argument in sys.argv[3:])
PROCESSES = {"rust": 2, "python": 2, "node": 2, "java": 1, "c": 2}
NODE_IDS = 2 * sum(PROCESSES.values())


def new_team(store: str) -> list[Member]:
    return [
        Member(language, shlex.split(COMMANDS[language]), {"IDGEN_STORE": store}, processes)
        for language, processes in PROCESSES.items()
    ]


def outlast_windows() -> None:
    """A store gives away a silent holder's node id when its window and the allowed skew are over."""
    time.sleep(WINDOW_SECONDS + 1.5)


def run_faults() -> None:
    primary = Redis("primary", 'save ""\nrepl-diskless-sync-delay 0')
    replica = Redis("replica", f'save ""\nreplicaof 127.0.0.1 {primary.port}')
    wait_until("the replica is in step", lambda: "master_link_status:up" in replica.ask("INFO replication"))
    watch = f"sentinel monitor ids 127.0.0.1 {primary.port} 1\nsentinel down-after-milliseconds ids 1500"
    sentinel = Redis("sentinel", f"{watch}\nsentinel failover-timeout ids 3000", "--sentinel")
    wait_until("Sentinel knows the replica", lambda: str(replica.port) in sentinel.ask("SENTINEL replicas ids"))
    store = f"redis+sentinel://127.0.0.1:{sentinel.port}/ids?window={WINDOW_SECONDS}s&nodes=0-{NODE_IDS - 1}"

    paused, killed = new_team(store), new_team(store)
    see_working("two teams have started and forked", paused + killed)

    for member in paused:
        member.signal(signal.SIGSTOP)
    kill(killed)
    # From here on the replica misses every write, so it will not know the next team.
    replica.signal(signal.SIGSTOP)
    assert ":1" in primary.ask("CLIENT KILL TYPE replica")
    outlast_windows()
    forgotten = new_team(store)
    see_working("a third team has node ids of a killed and a paused one", forgotten)
    for member in paused:
        member.signal(signal.SIGCONT)
    see_working("the paused team goes on", paused + forgotten)

    primary.kill()
    kill(paused)
    replica.signal(signal.SIGCONT)
    promoted, question = f"\n{replica.port}\n", "SENTINEL get-master-addr-by-name ids"
    wait_until("Sentinel promotes the replica", lambda: promoted in sentinel.ask(question))
    newcomers = new_team(store)
    see_working("a fourth team works on the promoted replica", newcomers)
    see_working("the team that the replica never saw works too", forgotten + newcomers)
    kill(forgotten + newcomers)


with running_in(sys.argv[1]):
    run_faults()
shared = sum(len(languages) > 1 for languages in check_ids().values())
assert shared, "no node id has passed from one language to another"
print(f"{shared} node ids served several languages")
