"""Checks that no message advises a step that can repeat ids, without saying so.

It reads the strings in the source of all crates and packages. A string that has risky advice must name its
condition and its risk, or be listed in HARMLESS with a reason. CONTRIBUTING.md has the rule.
"""

import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

# Steps that leave records behind, or loosen a guard.
RISKY = re.compile(
    r"\b(unset|lower (its|the|it)\b|create (it with|one with|it empty|a sequence)\b|` creates (a|the)|--forget|reserve off \{"
    r"|(use|choose|pass|or) (another|a different|a new|a separate) (namespace|folder|store|file|range|layout|location|epoch"
    r"|--state|node id(?! that no other))|change the (store's )?range|IDGEN_STATE\)? to|(set|pass) .*writable folder"
    r"|\{THIS_MACHINE\}|--never-leased|to use a (state )?folder|a later epoch|with `idgen plan`|higher --limit)",
    re.IGNORECASE,
)
CONDITION = re.compile(r"\bonly (if|for|after)\b", re.IGNORECASE)
RISK = re.compile(r"\b(repeats?|duplicates?|lost|loses)\b", re.IGNORECASE)

# A part of each message that needs neither, and the reason.
HARMLESS: dict[str, str] = {
    "lower the file's key max-drift": "a smaller drift is a stricter guard",
    "no fixed node id; leave it unset": "the lender then takes a free node id from the fleet's store",
    "pass a different layout, tick, range or window": "a vote checks that new ids lie above the old ones",
    "so {} needs the same range and the same reserve": "a move carries all records to the new store",
    "choose one of these, or leave it unset": "no other store may grant this store's range",
    "which this service forbids there": "that service cannot have held a store",
    "store reserve off {": "the command waits until no process uses the reserve",
    "change the range with": "`store range` itself warns if the range gains node ids",
    "set {STATE_VARIABLE} to a writable folder": "the condition precedes it, unless the folder is unused",
    "use a separate store such as redis://cache": "the database has never held a store",
    "pass a higher --limit": "the old counter has issued that number already",
    "add a higher --limit after": "the sequence has issued that number already",
    "choose another file": "it is about a file that the command would overwrite",
    "unset it to serve without a token": "a token guards no record",
    "without a backup, create it empty": "restoring the table is advised first, and the migration then starts over",
    "is not a whole number of milliseconds": "no id can have this epoch",
    "unset {}, ": "the plain address that follows names the store that the variable has led to",
}

SOURCE = re.compile(r"\.(rs|go|py|java|ts)$|/alerts\.yml$")
NOT_SHIPPED = re.compile(r"(^|/)(tests?|testing|benches|scripts|examples|shop|shipped|engines)/|_test\.go$|tests\.rs$")
# A comment, a Python docstring, a character, or a string with the strings that are joined to it.
TOKEN = re.compile(
    r'//[^\n]*|/\*\*.*?\*/|""".*?"""|\'(?:\\.|[^\'\\\n])\'|((?:"(?:[^"\\]|\\.)*"(?:\s*\+?\s*f?(?="))?)+)', re.DOTALL
)


def messages(path: str) -> Iterator[str]:
    text = Path(path).read_text()
    if path.endswith(".yml"):
        yield from (" ".join(action.split()) for action in re.findall(r"description: >-\n((?: {12}.*\n)+)", text))
        return

    without_tests = re.split(r"\n#\[cfg\(test\)\]\nmod \w+ \{", text)[0]
    for token in TOKEN.finditer(without_tests):
        if token[1] and " " in token[1]:
            yield re.sub(r'\\\n\s*|"\s*\+?\s*f?"', "", token[1]).strip('"')


def main() -> None:
    files = subprocess.run(["git", "ls-files"], capture_output=True, text=True, check=True).stdout.splitlines()
    sources = [path for path in files if SOURCE.search(path) and not NOT_SHIPPED.search(path)]
    risky = [(path, message) for path in sources for message in messages(path) if RISKY.search(message)]

    problems = []
    for path, message in risky:
        is_explained = CONDITION.search(message) and RISK.search(message)
        if not is_explained and not any(part in message for part in HARMLESS):
            problems.append(f"{path}: this advice names no condition or no risk: {message}")
    for part in HARMLESS:
        if not any(part in message for _, message in risky):
            problems.append(f"HARMLESS lists a message that no longer exists: {part}")

    if problems:
        sys.exit("\n".join(problems))
    print(f"each of {len(risky)} messages with risky advice names its risk, or is listed as harmless")


main()
