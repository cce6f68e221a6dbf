"""Checks that each scheme does its job in Rust, Python, Node, Java, C and the command.

usage: ring.py IDGEN LANGUAGE=COMMAND...

Each language has a *relay*, which answers each line of its input with a new id of the line's scheme:

    make SCHEME -       any id
    reply SCHEME ID     an id after it has observed this one
    shard SCHEME KEY    an id for the shard of this key

To outlast a loaded machine, each handle may wait a minute. Only uuid-v4 has no such setting.
"""

import json
import re
import shlex
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

GUIDE = Path(__file__).parents[2] / "docs/guides/packages.md"
ROUNDS = 20
KEYS = ["user-42", "Zoë", "用户", "🦀", "k" * 500, *(f"order-{number}" for number in range(100))]


class Relay(subprocess.Popen[str]):
    def __init__(self, argument: str) -> None:
        self.language, command = argument.split("=", 1)
        super().__init__(shlex.split(command), stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")

    def ask(self, verb: str, scheme: str, value: str = "-") -> str:
        assert self.stdin and self.stdout
        print(verb, scheme, value, file=self.stdin, flush=True)
        answer = self.stdout.readline().strip()
        assert answer, f"{self.language} has failed at: {verb} {scheme} {value}"
        return answer


def idgen(*arguments: str) -> str:
    return subprocess.check_output([sys.argv[1], *arguments], text=True).strip()


def documented() -> dict[str, str]:
    """Returns the cell for Rust of each scheme in the guide's table."""
    section = GUIDE.read_text(encoding="utf-8").split("## Which scheme works where")[1].split("\n## ")[0]
    rows = [line.split("|") for line in section.splitlines() if line.startswith("| `")]
    return {name: cells[2].strip() for cells in rows for name in re.findall("`(.+?)`", cells[1])}


def walk_the_catalog(relays: list[Relay]) -> None:
    cells = documented()
    catalog = {scheme["name"]: scheme["generates"] for scheme in json.loads(idgen("schemes", "--json"))}
    assert catalog.keys() == cells.keys(), f"the catalog and {GUIDE} differ in {catalog.keys() ^ cells.keys()}"
    names = [name for name, generates in catalog.items() if generates or cells[name] not in ("ended", "from names")]
    # Mastodon's layout has no node id, so only one process at a time can make its ids.
    names.remove("mastodon")
    idgen("generate", "mastodon")
    relays[0].ask("make", "mastodon")

    def make_each(relay: Relay) -> list[str]:
        return [relay.ask("shard" if "shard" in cells[name] else "make", name) for name in names]

    with ThreadPoolExecutor(len(relays)) as threads:
        for name, *ids in zip(names, *threads.map(make_each, relays), strict=True):
            ids.append(idgen("generate", name, *(["--shard=1"] if "shard" in cells[name] else [])))
            assert len(set(ids)) == len(ids), (name, ids)
            idgen("inspect", "--scheme", name, *ids)


def pass_lamport_ids(relays: list[Relay]) -> None:
    message = int(relays[0].ask("make", "lamport"))
    for relay in relays * ROUNDS:
        # As if the sender had made 3,000 more ids, so that messages lie beyond the receiver's window.
        message += 3_000 << 10
        reply = int(relay.ask("reply", "lamport", str(message)))
        assert reply > message, (relay.language, message, reply)
        message = reply


def pass_hybrid_ids(relays: list[Relay]) -> None:
    for _ in range(ROUNDS):
        # As if from a machine whose clock is 400 ms ahead.
        message = f"{int(time.time() * 1_000) + 400 << 80:032x}"
        for relay in relays:
            reply = relay.ask("reply", "hlc", message)
            assert int(reply, 16) > int(message, 16), (relay.language, message, reply)
            message = reply


def compare_shards(relays: list[Relay]) -> None:
    for key in KEYS:
        shards = {relay.language: int(relay.ask("shard", "sharded", key)) % 1_024 for relay in relays}
        assert set(shards.values()) == {shards["rust"]}, (key, shards)


with ExitStack() as stack:
    running = [stack.enter_context(Relay(argument)) for argument in sys.argv[2:]]
    for check in (walk_the_catalog, pass_lamport_ids, pass_hybrid_ids, compare_shards):
        check(running)
        print(f"{check.__name__}: ok")
