"""A preprocessor of mdBook, which makes the manual's links work in the book as they do in the repository.

A link that leaves docs/ leads to the code or the benchmarks, which the book does not contain. It gets the base
IDGEN_BOOK_REPOSITORY, such as https://example.org/idgen/blob/main. The default is this checkout.
"""

import json
import os
import re
import sys
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
BASE = (os.environ.get("IDGEN_BOOK_REPOSITORY") or ROOT.as_uri()).rstrip("/")

# Matches code too, so that nothing in it is taken for a link.
CODE_OR_LINK = re.compile(r"```.*?```|`[^`]*`|\]\((?P<path>[^):#\s]+)(?P<anchor>#[^)\s]*)?\)", re.DOTALL)


def in_book(path: str, folder: Path) -> str:
    """Where a relative link on a page in `folder` must lead in the book."""
    target = (folder / path).resolve()
    if not target.is_relative_to(DOCS):
        return f"{BASE}/{target.relative_to(ROOT).as_posix()}"
    if target == DOCS / "SUMMARY.md":
        return path.replace("SUMMARY.md", "toc.html")
    # mdBook renames each README.md to index.md, but does not change the links to it.
    if target.is_dir():
        return f"{path.rstrip('/')}/index.md"
    return re.sub(r"README\.md$", "index.md", path)


def rewrite(chapter: dict[str, Any]) -> None:
    folder = (DOCS / chapter["source_path"]).parent

    def replace(found: re.Match[str]) -> str:
        if not found["path"]:
            return found[0]
        return f"]({in_book(found['path'], folder)}{found['anchor'] or ''})"

    chapter["content"] = CODE_OR_LINK.sub(replace, chapter["content"])


def rewrite_all(items: list[Any]) -> None:
    for item in items:
        if isinstance(item, dict) and (chapter := item.get("Chapter")):
            rewrite(chapter)
            rewrite_all(chapter["sub_items"])


# mdBook first calls `links.py supports RENDERER`, which only has to succeed.
if len(sys.argv) == 1:
    _, book = json.load(sys.stdin)
    rewrite_all(book["items"])
    json.dump(book, sys.stdout)
