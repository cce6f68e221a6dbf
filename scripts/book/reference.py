"""The reference of the command: a page for each subcommand, with its help.

The help repeats much, so that each subcommand's help is complete. The reference prints each flag and each scheme's
description once, and links to it from the other places.
"""

import re
import textwrap
from collections import Counter
from collections.abc import Callable, Iterator
from typing import NamedTuple

# Runs the command with these arguments, and returns what it prints.
Idgen = Callable[..., str]

NOTE = "<!-- Generated from the command's help by scripts/book/generate.py. Do not edit. -->"
WIDTH = 96
# A flag or an argument, with all lines of its description.
ENTRY = re.compile(
    r"^(?:  -\w, | {6}|  )(?P<name>--[\w-]+|-\w\b|[<\[][A-Z_]+[>\]]).*\n(?: {7,}\S.*\n)*",
    re.MULTILINE,
)
# The values of an entry, each with its description. Only the lists of schemes have more than eight.
SCHEMES = re.compile(r"(?:^( {7,})- [\w-]+: .*\n(?:\1[^-].*\n)*){9,}", re.MULTILINE)
DEFAULT = re.compile(r"\[default:[^]]*\]")
# A flag goes to the first page if the pages of this many subcommands have it with the same description.
SHARED_FROM = 3


class Help(NamedTuple):
    # The subcommand, such as ("node", "list").
    command: tuple[str, ...]
    text: str

    @property
    def title(self) -> str:
        return f"`{' '.join(['idgen', *self.command])}`"

    @property
    def link(self) -> str:
        return f"[{self.title}](#{'-'.join(['idgen', *self.command])})"


def subcommands(help_text: str) -> list[str]:
    lists = re.findall(r"^Commands.*:\n((?:  .*\n)+)", help_text, re.MULTILINE)
    return [name for name in re.findall(r"^  (\S+)", "".join(lists), re.MULTILINE) if name != "help"]


def help_of(idgen: Idgen, *command: str) -> Help:
    return Help(command, "".join(f"{line.rstrip()}\n" for line in idgen(*command, "--help").splitlines()))


def helps(idgen: Idgen, *command: str) -> Iterator[Help]:
    """The help of a subcommand, and of all that are below it."""
    own = help_of(idgen, *command)
    yield own
    for name in subcommands(own.text):
        yield from helps(idgen, *command, name)


def one_line(text: str) -> str:
    return " ".join(text.split())


def described_schemes(values: str) -> list[tuple[str, str]]:
    """The name and the description of each value in a match of SCHEMES."""
    items = re.split(r"^ +- ([\w-]+): ", DEFAULT.sub("", values), flags=re.MULTILINE)[1:]
    return list(zip(items[::2], map(one_line, items[1::2]), strict=True))


def only_names(values: re.Match[str]) -> str:
    names = ", ".join(name for name, _ in described_schemes(values[0]))
    indent = values[1]
    text = one_line(f"{''.join(DEFAULT.findall(values[0]))} [possible values: {names}]")
    return textwrap.fill(text, WIDTH, initial_indent=indent, subsequent_indent=indent, break_on_hyphens=False) + "\n"


def shared_flags(pages: list[list[Help]]) -> dict[str, str]:
    """The most common entry of each flag that many pages have, by the flag's name."""
    counts: Counter[tuple[str, str]] = Counter()
    for page in pages:
        entries = (entry for it in page for entry in ENTRY.finditer(it.text) if entry["name"].startswith("--"))
        counts.update(list(dict.fromkeys((entry["name"], one_line(entry[0])) for entry in entries)))
    shared: dict[str, str] = {}
    for (name, entry), count in counts.most_common():
        if count >= SHARED_FROM:
            shared.setdefault(name, entry)
    return shared


def section(own: Help, places: dict[str, str]) -> str:
    """One help. `places` has a link for each entry that is printed elsewhere, and gets this help's entries."""
    left_out: dict[str, list[str]] = {}

    def keep_if_new(entry: re.Match[str]) -> str:
        place = places.setdefault(one_line(entry[0]), f"As in {own.link}")
        is_short_argument = not entry["name"].startswith("-") and entry[0].count("\n") == 1
        if place == f"As in {own.link}" or is_short_argument:
            return entry[0]
        left_out.setdefault(place, []).append(f"`{entry['name']}`")
        return ""

    text = ENTRY.sub(keep_if_new, own.text)
    text = re.sub(r"^  help +Print this message.*\n", "", text, flags=re.MULTILINE)
    # A heading may have lost all its entries.
    text = re.sub(r"^[A-Z][\w ]+:\n(?:\n(?! )|\Z)", "", text, flags=re.MULTILINE).rstrip()
    # Every subcommand takes the flags of `idgen` itself.
    left_out.pop("", None)
    others = "".join(f"\n{place}: {', '.join(names)}.\n" for place, names in left_out.items())
    return f"{'#' * (len(own.command) or 2)} {own.title}\n\n```text\n{text}\n```\n{others}"


def listed(descriptions: dict[str, str]) -> str:
    """Names and their descriptions, in two columns as in a help."""
    column = max(map(len, descriptions)) + 2
    lines = (
        textwrap.fill(text, WIDTH, initial_indent=name.ljust(column), subsequent_indent=" " * column)
        for name, text in descriptions.items()
    )
    return "\n".join(["```text", *lines, "```\n"])


def first_page(top: Help, shared: dict[str, str], schemes: dict[str, str]) -> str:
    links = ",\n".join(f"[{name}]({name}.md)" for name in sorted(subcommands(top.text)))
    flags = dict(re.findall(r"(--[\w-]+(?: <\w+>)?) (.*)", "\n".join(sorted(shared.values()))))
    return f"""{NOTE}

# Subcommands and flags

{section(top, {})}
Every subcommand takes `--help` and `--color`, and has a page:
{links}.

## Shared flags

Several subcommands have these flags. Each page says which of them its subcommand takes.

{listed(flags)}
## Schemes and formats

Each page lists the names that its subcommand takes.

{listed(schemes)}"""


def files(idgen: Idgen) -> Iterator[tuple[str, str]]:
    top = help_of(idgen)
    pages = [list(helps(idgen, name)) for name in subcommands(top.text)]
    schemes: dict[str, str] = {}
    for values in SCHEMES.finditer("".join(it.text for page in pages for it in page)):
        for name, description in described_schemes(values[0]):
            # Some names have a shorter description in one list.
            schemes[name] = max(schemes.get(name, ""), description, key=len)
    pages = [[Help(it.command, SCHEMES.sub(only_names, it.text)) for it in page] for page in pages]

    everywhere = {one_line(entry[0]): "" for entry in ENTRY.finditer(top.text)}
    shared = {name: entry for name, entry in shared_flags(pages).items() if entry not in everywhere}
    yield "README.md", first_page(top, shared, schemes)
    for page in pages:
        places = everywhere | dict.fromkeys(shared.values(), "[Shared flags](README.md#shared-flags)")
        yield f"{page[0].command[0]}.md", "\n".join([f"{NOTE}\n", *(section(it, places) for it in page)])
