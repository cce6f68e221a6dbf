"""Checks that everything that a page names exists.

A page is any Markdown file of the repository, except the generated reference of the command. The
script checks paths, tests and other names in the code, messages, and commands with their flags. It
also checks the other way round, that each page exists that a source names, and each command that the dashboard advises.
It reads sources and builds nothing. It also runs the checks of structure.py and settings.py.
book.sh checks the links.
"""

import json
import re
import subprocess
import sys
from collections.abc import Iterator
from fnmatch import fnmatchcase
from pathlib import Path, PurePosixPath
from typing import Any

import settings
import structure


def git(*arguments):
    return subprocess.run(["git", *arguments], capture_output=True, text=True, check=False)


def texts(pattern):
    """The text of each file whose path matches."""
    return {path: Path(path).read_text() for path in FILES if re.search(pattern, path)}


FILES = {path for path in git("ls-files", "-co", "--exclude-standard").stdout.splitlines() if Path(path).exists()}
PATHS = FILES | {str(folder) for path in FILES for folder in PurePosixPath(path).parents}
# A program imports an entry of the npm package by a name that looks like a path.
PATHS |= {f"idgen{entry[1:]}" for entry in json.loads(Path("package.json").read_text())["exports"]}
CODE = texts(r"\.rs$")
SCRIPTS = "\n".join(texts("^scripts/|^testing/(apps|fleet)/").values())
MANIFESTS = "\n".join(texts(r"Cargo\.toml$").values())
CRATES = structure.read_crates()

# The words of each file, without comments.
WORDS = {path: set(re.findall(r"\w+", re.sub(r"//.*", "", text))) for path, text in CODE.items()}
ALL_WORDS = set().union(*WORDS.values())
ALL_WORDS |= set(re.findall(r"\w+", "\n".join(texts(r"^bindings/.*\.(h|java|py|pyi|ts)$|^scripts/book/").values())))
DEFINED = set(re.findall(r"\b(?:fn|mod|as|macro_rules!) (\w+)", "\n".join(CODE.values())))

# Names that belong to database servers, and one table name that our code builds at run time.
OTHER_NAMES = {"auto_increment_increment", "auto_increment_offset", "last_insert_rowid", "pg_stat_statements"}
OTHER_NAMES |= {"synchronous_standby_names", "idgen_migrate_instance", "SSL_CERT_DIR", "model_validate_json"}
OTHER_NAMES |= {"PROPTEST_RNG_SEED", "max_wal_size", "max_slot_wal_keep_size", "binlog_expire_logs_seconds"}
OTHER_NAMES |= {"exit_on_error", "NODE_APP_INSTANCE"}

# A block of code between fences: its language and its text.
BLOCK = re.compile(r"^ *```(\w*).*?\n(.*?)^ *```$", re.DOTALL | re.MULTILINE)


def open_blocks(text):
    if len(re.findall(r"^ *```", text, re.MULTILINE)) % 2:
        yield "a block of code does not end"


def broken_tables(text: str) -> Iterator[str]:
    """Yields each table that does not begin with a header and a row of dashes. Markdown shows it as plain text."""
    for table in re.findall(r"(?:^ *\|.*\n)+", BLOCK.sub("", text), re.MULTILINE):
        first, *others = table.splitlines()
        if not others or not re.fullmatch(r"[|: -]+", others[0]):
            yield f"this table has no header: {first.strip()}"


def code_spans(text):
    return re.findall(r"`([^`]+)`", BLOCK.sub("", text))


# ---- paths ---------------------------------------------------------------------------

# A Rust source file, or a folder.
MODULE = re.compile(r"[\w*/-]+\.rs|[a-z_]+(/[a-z_]+)*/")


def exists(path):
    """Whether the repository has this path, which may contain `*` and `{one,other}`."""
    if braces := re.search(r"\{([^}]*)\}", path):
        before, after = path[: braces.start()], path[braces.end() :]
        return all(exists(before + part + after) for part in braces[1].split(","))
    path = path.rstrip("/")
    return path in PATHS or "*" in path and any(fnmatchcase(known, path) for known in PATHS)


def missing_paths(page, text):
    folders = {path.split("/")[0] for path in PATHS if "/" in path}
    # Skip TOML and Rust blocks. In those, a Cargo feature such as `idgen/uuid` looks like a path.
    text = BLOCK.sub(lambda block: "" if block[1] in ("toml", "rust") else block[2], text)
    for path in re.findall(r"(?<![\w./-])[\w.-]+/(?:[\w./*-]|\{[\w,-]+\})*", text):
        # A word in capitals, such as `NAME`, is a placeholder and matches anything.
        path = re.sub(r"\b[A-Z]{2,}\b", "*", path.rstrip("."))
        beside = PurePosixPath(page).parent / path
        is_missing = path.split("/")[0] in folders and not exists(path) and not exists(str(beside))
        # A path that git ignores need not exist, because a program writes it later.
        if is_missing and git("check-ignore", "-q", path).returncode != 0:
            yield f"there is no {path}"


def missing_modules(page: str, text: str) -> Iterator[str]:
    """Checks the architecture and the tables of READMEs, whose paths start within a crate: `text/age.rs`."""
    is_architecture = page == structure.ARCHITECTURE
    if not is_architecture and not page.endswith("README.md"):
        return

    section = [crate.folder for crate in CRATES.values() if page.startswith(f"{crate.folder}/")]
    for line in BLOCK.sub("", text).splitlines():
        spans = code_spans(line)
        named_crates = [CRATES[span].folder for span in spans if span in CRATES]
        if is_architecture and line.startswith("#"):
            section = named_crates or ["*"]
        is_row = line.startswith("|")
        if not is_row and not is_architecture:
            continue

        # A row's first cell has whole paths, unless it is indented. Other text may omit leading folders.
        is_indented = line.startswith("| ` ")
        whole_paths = code_spans(line.split("|")[1]) if is_row and not is_indented else []
        folders = [str(PurePosixPath(page).parent), *section, *named_crates]
        for path in filter(MODULE.fullmatch, map(str.strip, spans)):
            depths = ("", "src/") if path in whole_paths and not named_crates else ("", "*/")
            candidates = [path, *(f"{folder}/{depth}{path}" for folder in folders for depth in depths)]
            if not any(map(exists, candidates)):
                yield f"there is no {path}"


# ---- names in the code -----------------------------------------------------------------


def missing_names(text):
    for span in code_spans(text):
        # Check only names that contain `::` or at least two underscores. Simpler names are often
        # not from our code, but from another language.
        if re.fullmatch(r"[\w:]+(\(\))?", span) and ("::" in span or span.count("_") > 1):
            *_, last = names = re.findall(r"\w+", span)
            unknown = set(names) - ALL_WORDS - OTHER_NAMES
            if "::" in span and last.islower() and last not in DEFINED:
                unknown.add(last)
            for name in unknown:
                yield f"no code has the name {name}"
        elif re.fullmatch(r"\w+_\*", span) and not any(word.startswith(span[:-1]) for word in ALL_WORDS):
            yield f"no code has a name like {span}"
    # A page can say where names are defined, as in "`path`: `one`, `two` and `three`". Check that
    # each name occurs in that file or folder.
    for path, names in re.findall(r"`([\w./-]+/[\w./-]*)`: (`\w+`(?:(?:, | and )`\w+`)*)", text):
        inside = set().union(*(words for file, words in WORDS.items() if file.startswith(path)))
        for name in set(re.findall(r"`(\w+)`", names)) - inside:
            yield f"{path} has no {name}"


def missing_messages(text):
    """Checks tables with a first column `message` or `error`. `…` and numbers stand for any text."""
    for table in re.findall(r"^\| (?:message|error) \|.*\n\|.*\n((?:\|.*\n)+)", text, re.MULTILINE):
        for message in re.findall(r"`([^`]+)`", "\n".join(row.split(" | ")[0] for row in table.splitlines())):
            for part in re.split(r"…|\d+|^cannot ", message):
                if part.strip() not in MESSAGES:
                    yield f"no message has “{part.strip()}”"


MESSAGES = re.sub(r"\\\n\s*", "", "\n".join(text for path, text in CODE.items() if "/src/" in path))
MESSAGES = MESSAGES.replace("{STORE_VARIABLE}", "IDGEN_STORE")


# ---- commands --------------------------------------------------------------------------


Command = dict[str, "Command | None"]


def subcommands(reference: str) -> Command:
    """The flags and subcommands in the command's generated reference: {flag: None, subcommand: {...}}."""
    found: dict[str, Any] = {}
    # After each help, a few lines name the flags that are described elsewhere.
    sections = r"^#+ `idgen(.*?)`\n\n```text\n(.*?)^```\n((?:\n(?:As in |\[Shared flags)[^\n]*\n)*)"
    for words, help_text, others in re.findall(sections, reference, re.DOTALL | re.MULTILINE):
        command = found
        for word in words.split():
            command = command.setdefault(word, {})
        for flags in re.findall(r"^(?:  -\w, |  -\w| {6}(?=--))(?:--[\w-]+)?", help_text, re.MULTILINE):
            command |= dict.fromkeys(flags.replace(",", "").split())
        command |= dict.fromkeys(re.findall(r"`(--?[\w-]+)`", others))
    return found


IDGEN = subcommands("".join(texts(f"^{structure.COMMANDS}").values()))
# The last flag is Java's.
EVERY_FLAG = set(re.findall(r"--?[a-z][a-z-]*", str(IDGEN))) | {"--enable-native-access"}
STEPS = set(re.findall(r"^step_(\w+)", SCRIPTS, re.MULTILINE)) | {"--thorough", "--list", "--help"}


def missing_flags(line):
    """Checks the part of a command line that follows `idgen`."""
    taken = dict(IDGEN)
    for word in re.findall(r"'[^']*'|[^\s=]+", line):
        if word.startswith("-") and word not in ("--help", "-h", "--version"):
            if word not in taken and word[:2] not in taken:
                yield f"idgen {line.strip()}: there is no {word}"
        elif taken.get(word) is not None:
            taken = {flag: None for flag in taken if flag[0] == "-"} | taken[word]
        elif any(inner is not None for inner in taken.values()) and re.match("[a-z]", word):
            yield f"idgen {line.strip()}: there is no {word}"
            return


def missing_commands(text):
    lines = [inside for language, inside in BLOCK.findall(text) if language in ("sh", "text", "")]
    # The other lines of a session are its output.
    lines += re.findall(r"^\$ (.*)", text, re.MULTILINE)
    lines += re.findall(r"^ {4}\S.*", BLOCK.sub("", text), re.MULTILINE) + code_spans(text)
    for line in "\n".join(lines).replace("\\\n", " ").splitlines():
        for command in re.findall(r"(?<![\w/.-])(?<!-p )idgen ([a-z-][^|;()>#`]*)", line):
            yield from missing_flags(command)
        for steps in re.findall(r"scripts/test ((?:[a-z-]+ ?)+)", line):
            for step in set(steps.split()) - STEPS - {"first", "second"}:
                yield f"scripts/test has no step {step}"
        for package in re.findall(r"(?:-p|--package) ([\w-]+)", line):
            if f'name = "{package}"' not in MANIFESTS:
                yield f"there is no package {package}"
        # The line starts with a flag and names no command. Accept the flag if `idgen`, a script or
        # another program of the workspace has it.
        if flag := re.match("--([a-z-]+)", line):
            is_known = flag[0] in EVERY_FLAG or flag[0] in SCRIPTS or flag[1].replace("-", "_") in ALL_WORDS
            if not is_known:
                yield f"no command has {flag[0]}"


# ---- pages that other files name ---------------------------------------------------------

NAMED_PAGE = re.compile(r"\b(docs/[\w/-]+\.md)(?:#([\w-]+))?")


def anchors(text: str) -> set[str]:
    headings = re.findall(r"^#+ (.*)", BLOCK.sub("", text), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def missing_pages(pages: dict[str, str]) -> structure.Problems:
    for found in git("grep", "-I", "docs/.*[.]md", "--", ":!*.md").stdout.splitlines():
        path, line = found.split(":", 1)
        for page, anchor in NAMED_PAGE.findall(line):
            if page not in pages or anchor and anchor not in anchors(pages[page]):
                yield path, f"there is no {page}{anchor and '#'}{anchor}"


def wrong_titles(pages: dict[str, str]) -> structure.Problems:
    """Yields each page whose title is not its entry in the contents."""
    for title, link in re.findall(r"\[(.*)\]\((.*)\)", pages[structure.INDEX]):
        if f"# {title}" not in pages.get(f"docs/{link}", "").splitlines()[:3]:
            yield f"docs/{link}", f"its title is not “{title}”, as in the contents"


def dashboard_commands() -> structure.Problems:
    """Yields each command that the dashboard or its alerts advise, but that the CLI lacks."""
    for path, text in texts(r"^programs/server/dashboard/|^(programs/server|fleet/metrics)/src/.*alerts\.rs$").items():
        # A string may continue after a backslash.
        for command in re.findall(r"\bidgen ([a-z-][a-z -]*)", re.sub(r"\\\n *", "", text)):
            for problem in missing_flags(command):
                yield path, problem


def main():
    pages = texts(r"\.md$")
    count = 0
    for page, text in sorted(pages.items()):
        if page.startswith(structure.COMMANDS):
            continue
        for found in (
            open_blocks(text),
            broken_tables(text),
            missing_paths(page, text),
            missing_modules(page, text),
            # An upgrade step names what was removed.
            missing_names(text) if page != "CHANGELOG.md" else (),
            missing_messages(text),
            missing_commands(text),
        ):
            for problem in found:
                print(f"{page}: {problem}", file=sys.stderr)
                count += 1
    sources = CODE | texts(r"^bindings/.*\.(go|java|py|ts)$")
    for page, problem in (
        *missing_pages(pages),
        *wrong_titles(pages),
        *dashboard_commands(),
        *structure.problems(pages),
        *settings.problems(pages, sources),
    ):
        print(f"{page}: {problem}", file=sys.stderr)
        count += 1
    if count:
        sys.exit(f"error: {count} faults in the pages")
    print(f"everything that {len(pages)} pages name exists")


if __name__ == "__main__":
    main()
