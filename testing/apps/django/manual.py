"""Reads the recipes of the manual, so that the tests run them as they are printed."""

import re
from pathlib import Path

GUIDES = Path(__file__).parents[3] / "docs/guides/migration"
ENGINES = {"postgresql": "PostgreSQL", "mysql": "MariaDB", "sqlite": "SQLite"}
SCHEMES = {"snowflake": "snowflakes", "uuid-v7": "UUIDs"}


def blocks(page: str, heading: str) -> list[str]:
    """Returns the code blocks of a section and its subsections."""
    section = (GUIDES / page).read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"```\w+\n(.*?)```", section, re.DOTALL)


def variant(block: str, vendor: str, scheme: str) -> str:
    """Omits the paragraphs whose comment names other engines or other ids."""
    kept = []
    for paragraph in block.split("\n\n"):
        label = re.match(r"(?:#|--) ([^:\n]+)(?:: (.+))?", paragraph)
        if label is None or (ENGINES[vendor] in label[1] and label[2] in (None, SCHEMES[scheme])):
            kept.append(paragraph)
    return "\n".join(kept)
