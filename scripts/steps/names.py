"""Prints the public names that new versions of libraries lack: names.py OLD NEW.

OLD and NEW are folders with rustdoc's JSON. cargo-semver-checks compares only the items that a
library defines. This script also compares its re-exports, which are most items of a facade.
"""

import gc
import json
import sys
from pathlib import Path

# Turn off garbage collection. It would take most of the run time and free nothing, because the
# millions of parsed JSON values all stay in use.
gc.disable()


class Libraries:
    def __init__(self, folder, with_hidden):
        self.with_hidden = with_hidden
        self.all = {path.stem: json.loads(path.read_text()) for path in Path(folder).glob("*.json")}

    def names(self, library, module=None, above=()):
        """The public names in a module, by default the root, and below it, as `module::Name`."""
        index = self.all[library]["index"]
        module = str(module or self.all[library]["root"])
        if (library, module) in above:
            return set()
        above = (*above, (library, module))
        found = set()
        for item in (index.get(str(id)) for id in index[module]["inner"]["module"]["items"]):
            if item is None or item["visibility"] != "public":
                continue
            if "doc(hidden)" in str(item["attrs"]) and not self.with_hidden:
                continue
            inner, name, target = item["inner"], item["name"], str(item["id"])
            if use := inner.get("use"):
                name, target = use["name"], str(use["id"])
                if use["is_glob"]:
                    found |= self.below(library, target, use["source"], above)
                    continue
            if name:
                found.add(name)
                if "module" in index.get(target, {"inner": ()})["inner"]:
                    found |= {f"{name}::{below}" for below in self.names(library, target, above)}
        return found

    def below(self, library, target, source, above):
        """The names that `pub use source::*` adds."""
        item = self.all[library]["index"].get(target)
        if item and "module" in item["inner"]:
            return self.names(library, target, above)
        other, *path = source.split("::")
        if other not in self.all:
            return {f"* of {source}"}
        prefix = "".join(part + "::" for part in path)
        names = self.names(other, above=above)
        return {name.removeprefix(prefix) for name in names if name.startswith(prefix)}


# A name that has left the documentation still compiles.
old = Libraries(sys.argv[1], with_hidden=False)
new = Libraries(sys.argv[2], with_hidden=True)
for library in sorted(old.all):
    now = new.names(library) if library in new.all else set()
    for name in sorted(old.names(library) - now):
        print(f"{library}::{name}")
