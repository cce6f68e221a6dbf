"""The reference of the command: a page for each subcommand, with its help."""

import re
from collections.abc import Callable, Iterator

# Runs the command with these arguments, and returns what it prints.
Idgen = Callable[..., str]

NOTE = "<!-- Generated from the command's help by scripts/book/generate.py. Do not edit. -->"


def subcommands(help_text: str) -> list[str]:
    lists = re.findall(r"^Commands.*:\n((?:  .*\n)+)", help_text, re.MULTILINE)
    return [name for name in re.findall(r"^  (\S+)", "".join(lists), re.MULTILINE) if name != "help"]


def section(command: list[str], help_text: str, level: int) -> str:
    lines = "\n".join(line.rstrip() for line in help_text.splitlines())
    return f"{'#' * level} `{' '.join(['idgen', *command])}`\n\n```text\n{lines}\n```\n"


def sections(idgen: Idgen, command: list[str]) -> Iterator[str]:
    """The help of a subcommand, and of all that are below it."""
    help_text = idgen(*command, "--help")
    yield section(command, help_text, level=len(command))
    for name in subcommands(help_text):
        yield from sections(idgen, [*command, name])


def files(idgen: Idgen) -> Iterator[tuple[str, str]]:
    help_text = idgen("--help")
    names = subcommands(help_text)
    links = ",\n".join(f"[{name}]({name}.md)" for name in sorted(names))
    yield "README.md", f"{NOTE}\n\n{section([], help_text, level=1)}\nEach subcommand has a page:\n{links}.\n"
    for name in names:
        yield f"{name}.md", "\n".join([f"{NOTE}\n", *sections(idgen, [name])])
