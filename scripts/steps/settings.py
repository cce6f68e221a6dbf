"""Compares the page of settings with the source, for pages.py."""

import re
from collections.abc import Iterator, Mapping

PAGE = "docs/reference/settings.md"
# A test generates this page's tables from the variables of database clients that idgen knows.
ADDRESSES = "docs/reference/addresses.md"

# Each section of the page, and the file and the constant that have its keys.
TABLES = {
    "`[scheme]`": ("idgen/src/config/read.rs", "SCHEME_KEYS"),
    "`fields`": ("idgen/src/config/read.rs", "FIELD_KEYS"),
    "`[generator]`": ("idgen/src/config/read.rs", "GENERATOR_KEYS"),
    "`[predecessor]`": ("idgen/src/config/predecessor.rs", "KEYS"),
}

PRODUCT = re.compile(r"(?!testing/|benches/|examples/)(.*/src/|bindings/(go|python/python)/)")
TEST = re.compile(r"/tests?/|tests\.rs$|_test\.go$|bindings/java/shop/")
READERS = r"\bvar|var_os|text|variable|folder|is_set|[Gg]etenv|environ\.get"
# One of our own names in quotes, or any name that is passed to a function that reads the environment.
VARIABLE = re.compile(rf'"(IDGEN_[A-Z_]+)"|(?:{READERS})\((?:\w+, )?"([A-Z_]{{4,}})"')
# Only the compiler or a test reads these.
NOT_AT_RUN_TIME = re.compile(r"IDGEN_(COMMIT|COMPILER|TEST_\w+|WRITE_\w+)")
# Our dependencies read the first three, and idgen/src/state.rs takes the last from a list.
READ_INDIRECTLY = {"NO_COLOR", "SSL_CERT_FILE", "SSL_CERT_DIR", "USERPROFILE"}


def listed(text: str) -> set[str]:
    """The names in the first column of these tables."""
    cells = re.findall(r"^\| (.*?) \|", text, re.MULTILINE)
    return {name for cell in cells for name in re.findall(r"`([\w-]+)`", cell)}


def keys_in(source: str, constant: str) -> set[str]:
    """The keys in a constant's list. Each entry is a pair that begins with the key, or a constant for such a pair."""
    entries = source.split(f"const {constant}: ")[1].split("= ", 1)[1].split("];")[0]
    keys = set(re.findall(r'\("([\w-]+)", ', entries))
    for name, key in re.findall(r'const (\w+): Key = \("([\w-]+)"', source):
        if re.search(rf"\b{name}\b", entries):
            keys.add(key)
    return keys


def variables_in(sources: Mapping[str, str]) -> set[str]:
    code = "\n".join(text for path, text in sources.items() if PRODUCT.match(path) and not TEST.search(path))
    names = {own or other for own, other in VARIABLE.findall(code)}
    return {name for name in names if not NOT_AT_RUN_TIME.fullmatch(name)}


def differences(on_page: set[str], in_source: set[str], what: str) -> Iterator[tuple[str, str]]:
    for name in sorted(in_source - on_page):
        yield PAGE, f"it lacks the {what} {name}"
    for name in sorted(on_page - in_source):
        yield PAGE, f"the source has no {what} {name}"


def problems(pages: Mapping[str, str], sources: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    for heading, (path, constant) in TABLES.items():
        section = pages[PAGE].split(f"### {heading}\n")[1].split("\n#")[0]
        yield from differences(listed(section), keys_in(sources[path], constant), f"key of {heading}")

    of_clients = set(re.findall(r"`((?:PG|MYSQL_)\w+)`", pages[ADDRESSES]))
    read = (variables_in(sources) - of_clients) | READ_INDIRECTLY
    yield from differences(listed(pages[PAGE].split("## Environment variables")[1]), read, "variable")
