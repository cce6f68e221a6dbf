"""Checks the structure of the manual for pages.py: the length of pages, the contents and the code map.

Each check yields pairs of a page and a problem.
"""

import os
import re
import tomllib
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, NamedTuple

Problems = Iterator[tuple[str, str]]

MOST_WORDS = 4000
# These pages are single lists, which readers search.
LISTS = ("CHANGELOG.md", "contributing/guarantees.md")
INDEX = "docs/SUMMARY.md"
COMMANDS = "docs/reference/commands/"
ARCHITECTURE = "contributing/architecture.md"
# The layers of the diagram in the architecture, lowest first. Each has a pattern for the folders of
# each of its boxes.
LAYERS = [
    ["platform/.*"],
    ["idgen-core"],
    ["idgen-.*", "fleet/.*"],
    ["tools/.*"],
    ["adapters/.*"],
    ["idgen"],
    ["programs/.*", "bindings/.*"],
    ["testing/.*|benches.*|examples"],
]


def problems(pages: Mapping[str, str]) -> Problems:
    """Runs all checks. `pages` has the text of each page by its path."""
    crates = read_crates()
    yield from long_pages(pages)
    yield from unlisted_pages(pages)
    yield from unlisted_crates(pages[ARCHITECTURE], crates)
    yield from wrong_layers(crates)


def long_pages(pages: Mapping[str, str]) -> Problems:
    for page, text in pages.items():
        if not page.startswith((*LISTS, COMMANDS)) and (words := len(text.split())) > MOST_WORDS:
            yield page, f"it has {words} words, more than {MOST_WORDS}; split it by topic"


def unlisted_pages(pages: Mapping[str, str]) -> Problems:
    linked = {os.path.normpath(f"docs/{link}") for link in re.findall(r"\]\(([^)#\s]+)", pages[INDEX])}
    for page in pages:
        if page.startswith("docs/") and page != INDEX and page not in linked:
            yield INDEX, f"the contents do not list {page}, so the book lacks it"


class Crate(NamedTuple):
    folder: str
    # The crates of ours that this crate uses outside its tests.
    dependencies: set[str]


def read_manifest(folder: str) -> dict[str, Any]:
    return tomllib.loads(Path(folder, "Cargo.toml").read_text())


def read_crates() -> dict[str, Crate]:
    """The crates of the workspace, by name."""
    workspace = read_manifest(".")["workspace"]
    folders = (str(folder) for member in workspace["members"] for folder in Path().glob(member))
    manifests = {folder: read_manifest(folder) for folder in folders if folder not in workspace["exclude"]}
    ours = {manifest["package"]["name"] for manifest in manifests.values()}
    crates = {}
    for folder, manifest in manifests.items():
        dependencies: set[str] = set()
        for table in (manifest, *manifest.get("target", {}).values()):
            for key, entry in table.get("dependencies", {}).items():
                if isinstance(entry, dict) and (name := entry.get("package", key)) in ours:
                    dependencies.add(name)
        crates[manifest["package"]["name"]] = Crate(folder, dependencies)
    return crates


def unlisted_crates(text: str, crates: Mapping[str, Crate]) -> Problems:
    for name, crate in crates.items():
        start = f"| `{crate.folder}` | `{name}` |"
        if not any(line.startswith(start) for line in text.splitlines()):
            yield ARCHITECTURE, f"the code map lacks the row {start} … |"


def box_of(crate: Crate) -> tuple[int, str] | None:
    """The number of the crate's layer, and the pattern of its box."""
    boxes = ((layer, pattern) for layer, patterns in enumerate(LAYERS) for pattern in patterns)
    return next((box for box in boxes if re.fullmatch(box[1], crate.folder)), None)


def wrong_layers(crates: Mapping[str, Crate]) -> Problems:
    for name, crate in crates.items():
        if (own := box_of(crate)) is None:
            yield ARCHITECTURE, f"{crate.folder} is in no layer of the diagram"
            continue
        for used in sorted(crate.dependencies):
            other = box_of(crates[used])
            if other and other != own and other[0] >= own[0]:
                yield ARCHITECTURE, f"{name} depends on {used}, which is not below it in the diagram"
