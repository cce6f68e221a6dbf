"""Checks that the libraries keep their public paths. OLD and NEW are folders with rustdoc's JSON.

names.py check OLD NEW   prints each path that NEW lacks, of those in the list and of all in OLD
names.py record OLD      adds the documented paths of OLD to the list

cargo-semver-checks sees only one release, and skips hidden items and those from other crates.
"""

import gc
import json
import sys
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

LIST = Path(__file__).with_name("released-paths.txt")
HEADER = "# Each path that a release has documented, as `PARENT NAME...`. `scripts/release paths` adds to it."


class Item(NamedTuple):
    library: str
    json: dict[str, Any]

    @property
    def is_hidden(self) -> bool:
        return "doc(hidden)" in str(self.json["attrs"])


class Libraries:
    """The libraries of one version of the workspace."""

    def __init__(self, folder: str) -> None:
        self.all = {path.stem: json.loads(path.read_text()) for path in Path(folder).glob("*.json")}
        self.definitions = {
            (entry["kind"], *entry["path"]): Item(name, library["index"][id])
            for name, library in self.all.items()
            for id, entry in library["paths"].items()
            if entry["crate_id"] == 0 and id in library["index"]
        }

    def paths(self, everything: bool) -> set[str]:
        """All public paths. Unless `everything`, only the documented ones, and a re-export from another
        library comes without its members, because that library lists them."""
        roots = (Item(name, library["index"][str(library["root"])]) for name, library in self.all.items())
        return {path for root in roots for path in self.paths_below(root.library, root, everything)}

    def paths_below(self, path: str, parent: Item, everything: bool) -> Iterator[str]:
        for name, item in self.exports(parent, everything):
            yield f"{path}::{name}"
            if item and (everything or path.split("::")[0] == item.library):
                yield from self.paths_below(f"{path}::{name}", item, everything)

    def exports(self, parent: Item, with_hidden: bool) -> Iterator[tuple[str, Item | None]]:
        """The names in a module, type or trait, each with its item if one of our libraries defines it."""
        for member in self.members(parent):
            use = member.json["inner"].get("use")
            item = self.find(member.library, use["id"]) if use else member
            if not with_hidden and (member.is_hidden or (item and item.is_hidden)):
                continue
            if use and use["is_glob"]:
                yield from self.exports(item, with_hidden) if item else [(f"*({use['source']})", None)]
            elif kind_of(member) == "impl":
                yield from self.exports(member, with_hidden)
            else:
                yield (use or member.json)["name"], item

    def members(self, parent: Item) -> Iterator[Item]:
        """The public items, variants and named fields of `parent`, and its `impl` blocks without a trait."""
        kind = kind_of(parent)
        inner = parent.json["inner"][kind]
        if kind not in ("module", "struct", "enum", "trait", "impl") or inner.get("trait"):
            return
        ids = [*inner.get("items", ()), *inner.get("variants", ()), *inner.get("impls", ())]
        if kind == "struct" and "plain" in inner["kind"]:
            ids += inner["kind"]["plain"]["fields"]
        for id in ids:
            # Variants, the items of a trait and `impl` blocks have the visibility "default".
            if (item := self.find(parent.library, id)) and item.json["visibility"] in ("public", "default"):
                yield item

    def find(self, library: str, id: int | None) -> Item | None:
        """The item that has this id in the library's JSON, whichever of our libraries defines it."""
        if found := self.all[library]["index"].get(str(id)):
            return Item(library, found)
        entry = self.all[library]["paths"].get(str(id))
        return self.definitions.get((entry["kind"], *entry["path"])) if entry else None


def kind_of(item: Item) -> str:
    return str(next(iter(item.json["inner"])))


def read_list() -> set[str]:
    lines = (line.split() for line in LIST.read_text().splitlines()[1:])
    return {f"{parent}::{name}" for parent, *names in lines for name in names}


def write_list(paths: set[str]) -> None:
    names = defaultdict(list)
    for path in sorted(paths):
        parent, _, name = path.rpartition("::")
        names[parent].append(name)
    lines = (" ".join([parent, *names[parent]]) for parent in sorted(names))
    LIST.write_text("\n".join([HEADER, *lines, ""]))


def main() -> None:
    # Garbage collection would take most of the run time and free nothing, because the millions of
    # parsed JSON values all stay in use.
    gc.disable()
    match sys.argv[1:]:
        case ["check", old, new]:
            released = read_list() | Libraries(old).paths(everything=True)
            for path in sorted(released - Libraries(new).paths(everything=True)):
                print(path)
        case ["record", old]:
            write_list(read_list() | Libraries(old).paths(everything=False))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
