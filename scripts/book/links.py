"""A preprocessor of mdBook, which makes the manual's links work in the book as they do in the repository.

A link that leaves docs/ leads to the code, the benchmarks or a page for maintainers. It gets the base
IDGEN_BOOK_REPOSITORY, such as https://example.org/idgen/blob/main. Without that variable, the book gets a copy of each
such file, because a page from `mdbook serve` cannot open a local one. book.css hides the copies in the sidebar.
"""

import json
import os
import re
import sys
from base64 import b64encode
from pathlib import Path
from typing import Any

Chapter = dict[str, Any]

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
BASE = os.environ.get("IDGEN_BOOK_REPOSITORY", "").rstrip("/")
# The folder of the copies in the book.
COPIES = Path("repository")

# Matches code too, so that nothing in it is taken for a link.
CODE_OR_LINK = re.compile(r"```.*?```|`[^`]*`|\]\((?P<path>[^):#\s]+)(?P<anchor>#[^)\s]*)?\)", re.DOTALL)


def page_of(file: Path) -> Path:
    """The path in the book of a file or folder of the repository."""
    path = file.relative_to(DOCS) if file.is_relative_to(DOCS) else COPIES / file.relative_to(ROOT)
    if file == DOCS / "SUMMARY.md":
        return Path("toc.html")
    if file.is_dir():
        return path / "index.md"
    # mdBook renames each README.md to index.md, but does not change the links to it.
    if file.name == "README.md":
        return path.with_name("index.md")
    if file.is_relative_to(DOCS) or file.suffix == ".md":
        return path
    return path.with_name(f"{file.name}.md")


class Links:
    """Rewrites links, and collects the files outside docs/ that they lead to."""

    def __init__(self) -> None:
        self.outside: list[Path] = []

    def rewrite(self, text: str, file: Path) -> str:
        def replace(found: re.Match[str]) -> str:
            if not found["path"]:
                return found[0]
            return f"]({self.address(found['path'], file)}{found['anchor'] or ''})"

        return CODE_OR_LINK.sub(replace, text)

    def address(self, link: str, file: Path) -> str:
        """Where a relative link in `file` must lead in the book."""
        target = (file.parent / link).resolve()
        if not target.is_relative_to(DOCS):
            if BASE:
                return f"{BASE}/{target.relative_to(ROOT).as_posix()}"
            if target.suffix == ".svg":
                return f"data:image/svg+xml;base64,{b64encode(target.read_bytes()).decode()}"
            if (target / "README.md").exists():
                target /= "README.md"
            if target not in self.outside:
                self.outside.append(target)
        return Path(os.path.relpath(page_of(target), page_of(file).parent)).as_posix()

    def rewrite_all(self, items: list[Any]) -> None:
        for item in items:
            if isinstance(item, dict) and (chapter := item.get("Chapter")):
                chapter["content"] = self.rewrite(chapter["content"], DOCS / chapter["source_path"])
                self.rewrite_all(chapter["sub_items"])

    def copy(self, file: Path) -> Chapter:
        if file.suffix == ".md":
            return hidden_page(file, self.rewrite(file.read_text(), file))
        text = "\n".join(sorted(os.listdir(file))) if file.is_dir() else file.read_text()
        fence = "~" * 8
        return hidden_page(file, f"# `{file.relative_to(ROOT).as_posix()}`\n\n{fence}text\n{text}\n{fence}\n")


def hidden_page(file: Path, content: str) -> Chapter:
    name = file.relative_to(ROOT).as_posix()
    # book.toml excludes this source folder from the search.
    source = (COPIES / name).as_posix()
    return chapter(name, [0, 0]) | {"content": content, "path": page_of(file).as_posix(), "source_path": source}


def chapter(name: str, number: list[int]) -> Chapter:
    """An empty chapter. The length of its number is its depth in the sidebar."""
    return {"name": name, "number": number, "content": "", "sub_items": [], "parent_names": []}


def main() -> None:
    _, book = json.load(sys.stdin)
    links = Links()
    links.rewrite_all(book["items"])

    # The list grows during the loop, because a copied page has links too.
    pages = [links.copy(file) for file in links.outside]

    hidden = chapter("Files outside the manual", [0]) | {"sub_items": [{"Chapter": page} for page in pages]}
    book["items"].append({"Chapter": hidden})
    json.dump(book, sys.stdout)


# mdBook first calls `links.py supports RENDERER`, which only has to succeed.
if len(sys.argv) == 1:
    main()
