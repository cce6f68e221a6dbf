"""Records stores with a release's command, and checks that today's command continues them.

usage: stored.py SCRATCH_FOLDER record COMMIT [KIND...]
       stored.py SCRATCH_FOLDER open KIND...

PATH must have idgen and the clients of the SQL servers. fixtures/README.md describes the files.
"""

import json
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from dumps import KINDS, Stores
from lenders import output_of
from processes import report, running_in

FIXTURES = Path(__file__).resolve().with_name("fixtures")
# These releases recorded neither the birth times of a folder's files, nor the places of a server.
WITHOUT_PLACES = {"c8a9c35", "ec6ade7", "7f4bbe79"}

# The namespaces of each store, and their node ids. A counter has no clock that could hide a lost record.
GENERATORS = {"snowflake": "--node 40", "snowflake --namespace blocks": "--node 64 --block 3", "lamport": "--node 45"}
# After `--first`, which suggests a lost folder, a new folder would refuse a sequence without it.
PLAIN_SEQUENCES = {"odd": "--stride odd --limit 2147483647", "orders": "--first 1000"}
OTHER_SEQUENCES = {
    "codes": "--cycle 1..9999 --reuse-after 12h",
    "tickets": "--format T-{date}-{n:05} --per year --zone UTC",
    "turns": "--ordered",
}


class Store:
    def __init__(self, stores: Stores, name: str) -> None:
        self.address = stores.address(name)
        self.is_folder = self.address.startswith("/")

    def attempt(self, line: str) -> subprocess.CompletedProcess[str]:
        command = ["idgen", *line.split(), "--state" if self.is_folder else "--store", self.address]
        return subprocess.run(command, capture_output=True, text=True, timeout=300, check=False)

    def run(self, line: str) -> str:
        done = self.attempt(line)
        assert done.returncode == 0, f"`idgen {line}` has failed on {self.address}:\n{done.stderr}"
        return done.stdout

    def assert_refuses(self, line: str, words: str) -> None:
        done = self.attempt(line)
        assert done.returncode and words in done.stderr, f"`idgen {line}` on {self.address}: {done}"

    def records(self) -> dict[str, Any]:
        """Returns the first and last node id, the term and the mark of each record."""
        lists = {scheme: json.loads(self.run(f"node list {scheme} --json")) for scheme in GENERATORS}
        fields = ("node", "last", "term", "mark")
        return {scheme: [[node[field] for field in fields] for node in nodes] for scheme, nodes in lists.items()}

    def sequences(self) -> dict[str, Any]:
        listed = json.loads(self.run("sequence list --json"))
        return {status["name"]: [status["stride"], status["limit"], status.get("kind", "plain")] for status in listed}


# ---- recording -------------------------------------------------------------------------


def fill(store: Store, sequences: dict[str, str]) -> dict[str, Any]:
    """Issues ids and numbers, and returns the last of each."""
    for name, flags in sequences.items():
        store.run(f"sequence create {name} {flags}")
    generators = (f"{scheme} {nodes}" for scheme, nodes in GENERATORS.items())
    return {
        "ids": {arguments: store.run(f"generate {arguments} -n 5").split()[-1] for arguments in generators},
        "numbers": {name: store.run(f"sequence next {name} -n 3").split()[-1] for name in sequences},
    }


def record_store(stores: Stores, name: str, has_all_formats: bool) -> dict[str, Any]:
    store = Store(stores, name)
    if not store.is_folder:
        for scheme in GENERATORS:
            store.run(f"store init {scheme}")
    if name == "ranged":
        store.run("store range 32-511 --yes")

    facts = fill(store, (OTHER_SEQUENCES if has_all_formats and name != "plain" else {}) | PLAIN_SEQUENCES)
    if name == "reserved":
        store.run("store reserve 1h --yes")
    if name == "voted":
        store.run("fleet propose --new-layout 43:10:10")
        facts["vote"] = json.loads(store.run("fleet status --json"))["next"]["namespace"]
    facts |= {"records": store.records(), "sequences": store.sequences()}
    if name != "sealed":
        return {name: facts}

    # A folder cannot be the target of a move.
    if store.is_folder:
        output_of("idgen", "store", "move", store.address, "sqlite:target.db?mode=rwc")
        return {name: facts}
    target = Store(stores, "moved")
    output_of("idgen", "store", "move", store.address, target.address)
    return {name: facts, "moved": facts | {"records": target.records()}}


def record(release: str, kind: str) -> None:
    stores = KINDS[kind](kind, f"r{release}")
    stores.create()
    has_all_formats = " move " in output_of("idgen", "store", "--help")
    names = ["plain", "ranged", "voted", "sealed", "reserved"] if has_all_formats else ["plain"]

    facts: dict[str, Any] = {}
    for name in names:
        # A folder has no reserve.
        if (kind, name) != ("folder", "reserved"):
            facts |= record_store(stores, name, has_all_formats)

    folder = FIXTURES / release
    folder.mkdir(parents=True, exist_ok=True)
    (folder / f"{kind}.{stores.suffix}").write_text(stores.save().replace(str(Path.cwd()), "/srv"))
    (folder / f"{kind}-facts.json").write_text(json.dumps(facts, sort_keys=True) + "\n")
    report(f"recorded {kind}")


# ---- opening ---------------------------------------------------------------------------


def assert_numbers_continue(store: Store, numbers: dict[str, str]) -> None:
    for name, last in numbers.items():
        # The parts of a dated number are its year and its count.
        before, after = ([*map(int, re.findall(r"\d+", text))] for text in (last, store.run(f"sequence next {name}")))
        is_next = after == [*before[:-1], before[-1] + (2 if name == "odd" else 1)]
        assert is_next or after[:-1] > before[:-1], f"{name} of {store.address} continues at {after}, after {last}"


def continue_store(store: Store, release: str, name: str, facts: dict[str, Any]) -> None:
    if name == "sealed":
        store.assert_refuses("generate", "moved")
        store.assert_refuses("sequence next orders", "moved")
        return

    # The vote has taken effect since, and its namespace has no record yet.
    records = facts["records"] | ({"snowflake": []} if name == "voted" else {})
    assert store.records() == records, f"{store.address}: {store.records()}"
    # A store notices that it was loaded from a dump, and stops the sequences.
    if not store.is_folder or release not in WITHOUT_PLACES:
        old_server = "" if store.is_folder else "--from unknown --moved-here"
        store.run(f"store recover --nothing-was-lost --none-missing --yes {old_server}")
    assert store.sequences() == facts["sequences"], f"{store.address}: {store.sequences()}"
    assert_numbers_continue(store, facts["numbers"])

    if name == "ranged":
        store.address += "" if store.is_folder else "&nodes=32-511"
        store.assert_refuses("generate --node 7", "32..=511")
    if name == "reserved":
        store.assert_refuses("generate", "add outage=1h")
        store.address += "&outage=1h"
    if name == "voted":
        assert facts["vote"] in store.run("fleet status --json")
    for arguments, last in facts["ids"].items():
        first = store.run(f"generate {arguments}")
        assert int(first) > int(last), f"{arguments} on {store.address} continues at {first}, after {last}"


def open_all(kinds: list[str]) -> None:
    releases = sorted(folder for folder in FIXTURES.iterdir() if folder.is_dir())
    assert releases and kinds, "there is nothing to open"

    # Each store mostly waits, because a loaded dump may be older than a window.
    with ThreadPoolExecutor(24) as pool:
        runs = []
        for release in releases:
            for kind in kinds:
                stores = KINDS[kind](kind, f"r{release.name}")
                stores.create()
                stores.load((release / f"{kind}.{stores.suffix}").read_text())
                for name, facts in json.loads((release / f"{kind}-facts.json").read_text()).items():
                    runs.append(pool.submit(continue_store, Store(stores, name), release.name, name, facts))
    for run in runs:
        run.result()
    report(f"{len(runs)} stores of {len(releases)} releases continue")


if __name__ == "__main__":
    with running_in(sys.argv[1]):
        if sys.argv[2] == "record":
            with ThreadPoolExecutor(len(KINDS)) as pool:
                list(pool.map(lambda kind: record(sys.argv[3], kind), sys.argv[4:] or KINDS))
        else:
            open_all(sys.argv[3:])
