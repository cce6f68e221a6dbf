"""Checks that an app's schema tools leave the store's tables alone.

Each tool runs three times: after the setup of docs/guides/fleet.md; beside tables in the app's own schema, where it
must do its harm; and there again with the line that `idgen store check` advises.

usage: neighbours.py IDGEN POSTGRES FOLDER

FOLDER has copies of drizzle/, with its packages, and of flyway/, with the file `classpath`.
"""

import json
import os
import re
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from tempfile import mkdtemp

import psycopg

IDGEN, POSTGRES, FOLDER = sys.argv[1], sys.argv[2], Path(sys.argv[3])
# A role named idgen would have the schema idgen on its search path.
ROLE = f"shop_{os.getpid()}"

ALEMBIC_ENV = """
import sqlalchemy as sa
from alembic import context

models = sa.MetaData()
sa.Table("orders", models, sa.Column("id", sa.BigInteger, primary_key=True))
with sa.create_engine({url!r}).begin() as connection:
    context.configure(connection=connection, target_metadata=models, {lines})
    context.run_migrations()
"""


def run(*words: str, folder: Path = FOLDER) -> str:
    return subprocess.check_output(words, cwd=folder, stdin=subprocess.DEVNULL, text=True)


def sql(address: str, statement: str) -> None:
    with psycopg.connect(address, autocommit=True) as connection:
        connection.execute(statement)


def alembic(address: str, lines: list[str]) -> bool:
    folder = Path(mkdtemp(dir=FOLDER))
    run("alembic", "init", "history", folder=folder)
    url = address.replace("postgres:", "postgresql+psycopg:", 1)
    (folder / "history/env.py").write_text(ALEMBIC_ENV.format(url=url, lines=", ".join(lines)))
    run("alembic", "revision", "--autogenerate", folder=folder)
    [revision] = [file.read_text() for file in folder.glob("history/versions/*.py")]
    assert "create_table('orders'" in revision, revision
    return "idgen" not in revision


def drizzle(address: str, lines: list[str]) -> bool:
    folder = FOLDER / "drizzle"
    settings = ['dialect: "postgresql"', 'schema: "./schema.js"', f'dbCredentials: {{ url: "{address}" }}', *lines]
    (folder / "push.config.js").write_text(f"export default {{ {', '.join(settings)} }};")
    # With tables to create and others to drop, the tool would ask whether they were renamed.
    sql(address, "CREATE TABLE users (id serial PRIMARY KEY); CREATE TABLE tickets (id serial PRIMARY KEY)")
    push = ["node_modules/.bin/drizzle-kit", "push", "--config=push.config.js", "--verbose", "--force"]
    output = run(*push, folder=folder)
    assert 'ADD COLUMN "name"' in output, output
    return "idgen_" not in output and '"idgen"' not in output


def flyway(address: str, lines: list[str]) -> bool:
    folder = FOLDER / "flyway"
    url = f"jdbc:postgresql://{address.split('@')[1]}"
    words = ["java", "-cp", (folder / "classpath").read_text(), "Migrate.java", url, ROLE, *lines]
    done = subprocess.run(words, cwd=folder, capture_output=True, text=True, check=False)
    has_started = "executed: 1" in done.stdout
    assert has_started or "non-empty schema" in done.stderr, done
    return has_started


def set_up(case: str, flags: list[str]) -> tuple[str, str]:
    """Returns the app's address of a new database, and the address that the setup has printed."""
    sql(POSTGRES, f"CREATE DATABASE {ROLE}_{case} OWNER {ROLE}")
    address = f"postgres://{ROLE}@{POSTGRES.split('@')[1].split('/')[0]}/{ROLE}_{case}"
    return address, json.loads(run(IDGEN, "store", "setup", address, "--json", *flags))["address"]


def advice(address: str, store: str, tool: str) -> list[str]:
    """Returns the settings that the check names for a tool, once the app has a table."""
    sql(address, "CREATE TABLE customers (id bigint)")
    findings = json.loads(run(IDGEN, "store", "check", "--json", "--store", store))["findings"]
    sql(address, "DROP TABLE customers")
    [remedy] = [finding["remedy"] for finding in findings if finding["topic"] == "tables"]
    [part] = [part for part in remedy.split("; ") if part.lower().startswith(f"for {tool}")]
    return re.findall(r"`(\w+[=:][^`]*)`", part)


def check(is_harmless: Callable[[str, list[str]], bool], flags: list[str]) -> None:
    tool = is_harmless.__name__
    address, store = set_up(f"{tool}_apart", flags)
    assert is_harmless(address, []), f"{tool} harms the guide's store"
    run(IDGEN, "generate", "--store", store)

    address, _ = set_up(f"{tool}_exposed", [])
    assert not is_harmless(address, []), f"{tool} needs no protection"

    address, store = set_up(f"{tool}_protected", [])
    assert is_harmless(address, advice(address, store, tool)), f"the advice for {tool} does not work"
    run(IDGEN, "generate", "--store", store)
    print(f"{tool} leaves the tables alone, in their own schema and with the advice")


def main() -> None:
    guide = Path("docs/guides/fleet.md").read_text()
    [flags] = re.findall(r"^\$ idgen store setup postgres://\S+(.*)", guide, re.MULTILINE)
    sql(POSTGRES, f"CREATE ROLE {ROLE} LOGIN")
    for tool in alembic, drizzle, flyway:
        check(tool, flags.split())


main()
