"""Reads the terminal sessions of the manual, and compares their output with that of the real commands.

A session is a block marked `console`. In its output, `…` stands for any text, and on a line of its own for any number
of lines. A page may omit notes, because they depend on what ran before.
"""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

DOCS = Path(__file__).absolute().parents[2] / "docs"

AGES = {r"(?<=, )[\w ]+ ago\b": "AGE"}
# What differs between two runs of a command that generates ids, or that uses a store.
VARYING = AGES | {
    r"\d{4}-\d\d-\d\dT[\d:.]+Z": "TIME",
    r"\b\d+(\.\d+)? m?s\b": "DURATION",
    r"\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b": "UUID",
    r"\b\d{16,19}\b": "NUMBER",
    r"\b[0-9A-Z]{26}\b|\b0[0-9A-Z]{12}\b": "BASE32",
    r"(?<=_)\w{22,26}\b": "SUFFIX",
    r"(?<=-)20\d{6}(?=-)": "DATE",
    r"(?<=fleet=)\w+|(?<=place=)\w+": "HEX",
    r"^\d+(?= (process|free) )|(?<=^node id )\d+": "NODE",
    r"process \d+ on \S+": "HOLDER",
}
# These commands print the same ids in every run, so those are compared too.
REPEATABLE = re.compile(r"idgen (convert|inspect|plan|range|validate) ")


class Command(NamedTuple):
    line: str
    # The output, as the page shows it.
    shown: str

    def compare(self, printed: str) -> None:
        masks = AGES if REPEATABLE.match(self.line) else VARYING
        pattern = NOTES + "".join(line_pattern(line) for line in masked(self.shown, masks))
        actual = "".join(f"{line}\n" for line in masked(printed, masks))
        assert re.fullmatch(pattern, actual), f"the page shows\n$ {self.line}\n{self.shown}\nbut it printed\n{printed}"


NOTES = r"(?:note: .*\n)*"


def masked(output: str, masks: dict[str, str]) -> Iterator[str]:
    """Yields the lines that are not blank. Their spaces are collapsed, because column widths depend on the values."""
    for line in output.splitlines():
        text = " ".join(line.split())
        for pattern, mask in masks.items():
            text = re.sub(pattern, mask, text)
        if text:
            yield text


def line_pattern(line: str) -> str:
    if line == "…":
        return r"(?:.*\n)*"
    return ".*".join(map(re.escape, line.split("…"))) + r"\n" + NOTES


def sessions_of(page: Path) -> list[list[Command]]:
    blocks = re.findall(r"^```console\n(.*?)^```", page.read_text(), re.DOTALL | re.MULTILINE)
    commands = re.compile(r"^\$ (.*)\n((?:(?!\$ ).*\n)*)", re.MULTILINE)
    return [[Command(*found) for found in commands.findall(block)] for block in blocks]
