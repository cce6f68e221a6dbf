"""Exports awkward strings with the real clients, and checks the UUIDs that `idgen name` gives them.

Each export must give Python's UUIDs, or the command must fail and say why they may differ.

usage: exports.py IDGEN, with IDGEN_TEST_POSTGRES and IDGEN_TEST_MYSQL
"""

import os
import subprocess
import sys
import tempfile
import uuid
from dataclasses import dataclass
from urllib.parse import urlsplit

ORDINARY = ["plain", "two words", "Müller", "O'Brien", "007"]
AWKWARD = [
    None,
    "",
    "NULL",
    " leading",
    "trailing ",
    "tab\there",
    "line\nbreak",
    "line\r\nbreak",
    "back\\slash",
    "a|b",
    "a,b",
    '"quoted"',
    'say "hi" twice',
    "bell\x07",
    "long " * 20 + "text",
]
QUERY = "SELECT id, n, z FROM exported ORDER BY id"


@dataclass
class Export:
    name: str
    command: list[str]
    flags: str = "--column n"
    # Awkward strings whose export equals that of another string. input.md lists them.
    undetectable: tuple[str, ...] = ()


@dataclass
class Engine:
    # The command that runs the SQL in its next argument.
    client: list[str]
    # The SQL for a string whose bytes are given in hex.
    unhex: str
    exports: list[Export]


PADDED = ("trailing ",)
SEVERAL_LINES = ("line\nbreak", "line\r\nbreak")
UNQUOTED = ('"quoted"',)


def postgres() -> Engine:
    address = os.environ["IDGEN_TEST_POSTGRES"]
    psql = ["psql", "-Xqd", address]
    dump = ["pg_dump", "-t", "exported", "-d", address]
    exports = [
        Export("psql table", [*psql, "-c", QUERY], undetectable=PADDED),
        Export("psql csv", [*psql, "--csv", "-c", QUERY]),
        Export("psql pipes", [*psql, "-Ac", QUERY], undetectable=UNQUOTED),
        Export("psql lines", [*psql, "-Atc", "SELECT n FROM exported ORDER BY id"], "", undetectable=SEVERAL_LINES),
        Export("psql listing", [*psql, "-xc", QUERY], "--key n"),
        Export("psql copy", [*psql, "-c", f"COPY ({QUERY}) TO STDOUT (HEADER)"], undetectable=UNQUOTED),
        Export("psql semicolons", [*psql, "-c", f"COPY ({QUERY}) TO STDOUT CSV HEADER DELIMITER ';'"]),
        Export("psql json lines", [*psql, "-Atc", f"SELECT row_to_json(r) FROM ({QUERY}) r"], "--key n"),
        Export("pg_dump copy", dump),
        Export("pg_dump inserts", [*dump, "--inserts"]),
    ]
    return Engine([*psql, "-c"], "convert_from(decode('{}', 'hex'), 'UTF8')", exports)


def mariadb() -> Engine:
    url = urlsplit(os.environ["IDGEN_TEST_MYSQL"])
    login = ["--no-defaults", "--default-character-set=utf8mb4", f"-h{url.hostname}", f"-P{url.port}"]
    login += [f"-u{url.username}", f"--password={url.password or ''}", url.path[1:]]
    client = ["mariadb", *login]
    exports = [
        Export("mariadb table", [*client, "-te", QUERY], undetectable=PADDED),
        Export("mariadb tabs", [*client, "-Be", QUERY], undetectable=UNQUOTED),
        Export("mariadb lines", [*client, "-NBe", "SELECT n FROM exported ORDER BY id"], ""),
        Export("mariadb listing", [*client, "-Ee", QUERY], "--key n"),
        Export("mariadb-dump", ["mariadb-dump", *login, "exported"]),
    ]
    return Engine([*client, "-e"], "CONVERT(x'{}' USING utf8mb4)", exports)


def sqlite(file: str) -> Engine:
    client = ["sqlite3", "-header", file]
    tables = ["table", "box", "column", "markdown"]
    lost = (*PADDED, "bell\x07")
    exports = [
        *(Export(f"sqlite {mode}", [*client, f".mode {mode}", QUERY], undetectable=lost) for mode in tables),
        Export("sqlite pipes", [*client, QUERY], undetectable=UNQUOTED),
        Export("sqlite csv", [*client, ".mode csv", QUERY]),
        Export("sqlite json", [*client, ".mode json", QUERY], "--key n"),
        Export("sqlite dump", [*client, ".dump"]),
    ]
    return Engine(client, "CAST(x'{}' AS text)", exports)


def fill_table(engine: Engine, names: list[str | None]) -> None:
    cells = ["NULL" if name is None else engine.unhex.format(name.encode().hex()) for name in names]
    rows = ", ".join(f"({number}, {cell}, 'z')" for number, cell in enumerate(cells, 1))
    subprocess.run([*engine.client, f"DELETE FROM exported; INSERT INTO exported VALUES {rows}"], check=True)


def problem_of(export: Export, name: str | None, names: list[str | None]) -> str | None:
    text = subprocess.check_output(export.command)
    command = [sys.argv[1], "name", "uuid-v5", "--namespace", "dns", *export.flags.split()]
    result = subprocess.run(command, input=text, capture_output=True, check=False)

    expected = [str(uuid.uuid5(uuid.NAMESPACE_DNS, each)) if each else "" for each in names]
    is_right = result.stdout.decode().splitlines() == expected
    is_refused = result.returncode != 0

    if is_right:
        return f"needless error: {result.stderr.decode()}" if is_refused and name in ORDINARY else None
    return None if is_refused or name in export.undetectable else "another UUID, with exit code 0"


def main() -> None:
    os.environ["PGCLIENTENCODING"] = "UTF8"
    problems = []
    with tempfile.TemporaryDirectory() as folder:
        for engine in [postgres(), mariadb(), sqlite(f"{folder}/exported.db")]:
            subprocess.run([*engine.client, "CREATE TABLE exported (id int, n text, z text)"], check=True)

            # Each string gets its own export, so that no message about another one covers for it.
            for name in [*ORDINARY, *AWKWARD]:
                names = ["first", name, "the-last-and-longer-name"]
                fill_table(engine, names)
                for export in engine.exports:
                    if problem := problem_of(export, name, names):
                        problems.append(f"{export.name}, {name!r}: {problem}")

            subprocess.run([*engine.client, "DROP TABLE exported"], check=True)

    if problems:
        sys.exit("\n".join(sorted(problems)))


if __name__ == "__main__":
    main()
