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
INDEX = "docs/SUMMARY.md"
COMMANDS = "docs/reference/commands/"
ARCHITECTURE = "docs/concepts/architecture.md"
# The layers of the diagram in the architecture, lowest first. Each has a pattern for the folders of
# each of its boxes.
LAYERS = [
    ["platform/.*"],
    ["idgen-core"],
    ["idgen-.*", "fleet/.*"],
    ["tools/.*"],
    ["idgen"],
    ["programs/.*", "bindings/.*"],
    ["testing/.*|benches.*|examples"],
]


def problems(pages: Mapping[str, str]) -> Problems:
    """Runs all checks. `pages` has the text of each page by its path."""
    crates = read_crates()
    yield from long_pages(pages)
    yield from unlisted_pages(pages)
    yield from wrong_dependencies(pages[ARCHITECTURE], crates)
    yield from wrong_layers(crates)


def long_pages(pages: Mapping[str, str]) -> Problems:
    for page, text in pages.items():
        if not page.startswith(("CHANGELOG.md", COMMANDS)) and (words := len(text.split())) > MOST_WORDS:
            yield page, f"it has {words} words, more than {MOST_WORDS}; split it by topic"


def unlisted_pages(pages: Mapping[str, str]) -> Problems:
    linked = {os.path.normpath(f"docs/{link}") for link in re.findall(r"\]\(([^)#\s]+)", pages[INDEX])}
    for page in pages:
        if page.startswith("docs/") and page != INDEX and page not in linked:
            yield INDEX, f"the contents do not list {page}, so the book lacks it"


class Crate(NamedTuple):
    folder: str
    # The crates of ours that this crate uses outside its tests, and whether each is optional.
    dependencies: dict[str, bool]


def read_manifest(folder: str) -> dict[str, Any]:
    return tomllib.loads(Path(folder, "Cargo.toml").read_text())


def read_crates() -> dict[str, Crate]:
    """The crates of the workspace, by name."""
    folders = (str(folder) for member in read_manifest(".")["workspace"]["members"] for folder in Path().glob(member))
    manifests = {folder: read_manifest(folder) for folder in folders}
    ours = {manifest["package"]["name"] for manifest in manifests.values()}
    crates = {}
    for folder, manifest in manifests.items():
        dependencies: dict[str, bool] = {}
        for table in (manifest, *manifest.get("target", {}).values()):
            for key, entry in table.get("dependencies", {}).items():
                if isinstance(entry, dict) and (name := entry.get("package", key)) in ours:
                    dependencies[name] = dependencies.get(name, True) and entry.get("optional", False)
        crates[manifest["package"]["name"]] = Crate(folder, dependencies)
    return crates


def dependency_cell(crate: Crate) -> str:
    """The text of the column `depends on`, such as `core, lease; optional: range`."""

    def names(optional: bool) -> str:
        chosen = (name for name, is_optional in crate.dependencies.items() if is_optional == optional)
        return ", ".join(sorted(name.removeprefix("idgen-") for name in chosen))

    parts = [names(optional=False), names(optional=True) and f"optional: {names(optional=True)}"]
    return "; ".join(part for part in parts if part) or "no crate of ours"


def wrong_dependencies(text: str, crates: Mapping[str, Crate]) -> Problems:
    for name, crate in crates.items():
        start, cell = f"| `{crate.folder}` | `{name}` |", dependency_cell(crate)
        row = next((line for line in text.splitlines() if line.startswith(start)), None)
        if row is None:
            yield ARCHITECTURE, f"the code map lacks the row {start} … | {cell} |"
        elif not row.endswith(f"| {cell} |"):
            yield ARCHITECTURE, f"by its manifest, the row of {name} must end with | {cell} |"


def box_of(crate: Crate) -> tuple[int, str] | None:
    """The number of the crate's layer, and the pattern of its box."""
    boxes = ((layer, pattern) for layer, patterns in enumerate(LAYERS) for pattern in patterns)
    return next((box for box in boxes if re.fullmatch(box[1], crate.folder)), None)


def wrong_layers(crates: Mapping[str, Crate]) -> Problems:
    for name, crate in crates.items():
        if (own := box_of(crate)) is None:
            yield ARCHITECTURE, f"{crate.folder} is in no layer of the diagram"
            continue
        for used in crate.dependencies:
            other = box_of(crates[used])
            if other and other != own and other[0] >= own[0]:
                yield ARCHITECTURE, f"{name} depends on {used}, which is not below it in the diagram"
