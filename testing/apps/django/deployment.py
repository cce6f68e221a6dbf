"""Takes the app to its next version with the manual's recipes, rolls back, and then migrates to the end.

This process is the operator and the old version. The next version runs in child processes.

usage: deployment.py IDGEN ADDRESS SCHEME
"""

import copy
import os
import re
import shlex
import subprocess
import sys
from pathlib import Path
from typing import Any

import manual
from django.apps import apps
from django.db import IntegrityError, connection
from project import DISMISSALS, install, migrate, migrate_json

IDGEN, ADDRESS, SCHEME = sys.argv[1:]
HAS_VIEWS = ADDRESS.startswith("postgres")
TEXT_TABLES = ("notes", "django_admin_log")
HAS_TAGS = SCHEME == "snowflake"
ADD_SPARE, PRINT_REPAIR = manual.blocks("references.md", "Ids stored as text")
ADD_HISTORY, FILL_HISTORY, REVERSE_HISTORY = manual.blocks("references.md", "History tables")
UUID_TYPES = {"postgresql": "uuid", "mysql": "BINARY(16)", "sqlite": "BLOB"}


def run(script: str) -> None:
    if HAS_VIEWS:
        script = script.replace("idgen_migrate_lookup", "idgen_migrate.lookup")
    for statement in script.split(";")[:-1]:
        connection.cursor().execute(statement)


def rows(query: str) -> set[tuple[Any, ...]]:
    with connection.cursor() as cursor:
        cursor.execute(query)
        return set(cursor.fetchall())


def next_version(*functions: str) -> None:
    # The search path stands for the role that `views` prints, which the step `orm` tests.
    environment = {**os.environ, "PGOPTIONS": "-c search_path=next,public"}
    script = Path(__file__).with_name("next_version.py")
    subprocess.run([sys.executable, script, IDGEN, SCHEME, *functions], env=environment, check=True)


def user_type() -> str:
    [(content_type,)] = rows("SELECT id FROM django_content_type WHERE model = 'user'")
    return str(content_type)


def check_advice() -> None:
    plan = migrate_json("plan", "users", "--to", SCHEME)
    stops = {finding["what"].split(".")[0]: finding["what"] for finding in plan["plan"]["findings"] if finding["name"]}
    assert stops.keys() == {*TEXT_TABLES, "history", *(["tags"] if HAS_TAGS else [])}, stops
    assert all("idgen migrate repair" in stops[table] for table in TEXT_TABLES), stops
    assert "#history-tables" in stops["history"], stops
    if SCHEME == "uuid-v7":
        assert f"{UUID_TYPES[connection.vendor]} columns" in str(plan["breakages"])


def prepare_tables() -> None:
    for name, field_name in (("Note", "object_id"), ("History", "user")):
        model = apps.get_model("people", name)
        field = model._meta.get_field(field_name)
        nullable = copy.copy(field)
        nullable.null = True
        with connection.schema_editor() as editor:
            editor.alter_field(model, field, nullable)

    for table in TEXT_TABLES:
        run(ADD_SPARE.replace("notes", table))
    run(ADD_HISTORY.replace("bigint", UUID_TYPES[connection.vendor]) if SCHEME == "uuid-v7" else ADD_HISTORY)


def advance_for_deployment() -> None:
    migrate("advance", "users", "--to", "verified" if HAS_VIEWS else "swapped", "--accept=shadow")
    if HAS_VIEWS:
        assert migrate("views", "users").stderr.count("idgen migrate repair") == len(TEXT_TABLES)
    run(FILL_HISTORY)

    lookup = "idgen_migrate.lookup_users" if HAS_VIEWS else "idgen_migrate_lookup_users"
    old_ids, new_ids = zip(*rows(f"SELECT old_id, new_id FROM {lookup}"), strict=True)
    assert set(old_ids).isdisjoint(new_ids)


def repair_scripts(*flags: str) -> dict[str, str]:
    """Runs the manual's command for each table with a text reference."""
    command = PRINT_REPAIR.removeprefix("idgen migrate").split(">")[0].replace("=7", f"={user_type()}")
    return {table: migrate(*shlex.split(command.replace("notes", table)), *flags).stdout for table in TEXT_TABLES}


def run_repair(table: str, script: str) -> int:
    """Runs a script as the manual says, and returns how many duplicates had to be deleted."""
    before = rows(f"SELECT * FROM {table}")
    try:
        connection.cursor().execute(script)
    except IntegrityError:
        # This ends the script's failed transaction.
        connection.close()
    else:
        return 0
    assert rows(f"SELECT * FROM {table}") == before

    [query] = re.findall(r"^-- (SELECT .*);$", script, re.MULTILINE)
    duplicates = rows(f"SELECT max(id) FROM ({query}) pairs GROUP BY idgen_result")
    for (key,) in duplicates:
        run(f"DELETE FROM {table} WHERE id = {key};")
    connection.cursor().execute(script)
    return len(duplicates)


def apply_twice(scripts: dict[str, str], history_recipe: str, duplicates: int = 0) -> None:
    results = []
    for expected in (duplicates, 0):
        assert sum(run_repair(table, script) for table, script in scripts.items()) == expected
        run(history_recipe)
        results.append([rows(f"SELECT * FROM {table}") for table in (*TEXT_TABLES, "history")])
    assert results[0] == results[1]


def start() -> None:
    tags = [f"--reference=tags.object_id:content_type_id={user_type()}"] if HAS_TAGS else []
    findings = str(migrate_json("start", "users", "--to", SCHEME, *DISMISSALS, *tags)["plan"]["findings"])
    assert findings.count("idgen migrate repair") == len(TEXT_TABLES)
    assert ("BigIntegerField" in findings) == (HAS_TAGS and connection.vendor != "sqlite"), findings


def history() -> set[tuple[Any, ...]]:
    """Returns what must never be lost: the old ids of the history table, and the logged ids of deleted users."""
    logged = "SELECT id, object_repr, coalesce(object_id, spare_id) FROM django_admin_log"
    of_deleted = rows(f"{logged} WHERE object_repr NOT IN (SELECT username FROM users)")
    return of_deleted | rows("SELECT id, subject_name, user_id FROM history WHERE user_id IS NOT NULL")


def main() -> None:
    install(IDGEN, ADDRESS)
    import records as old_version  # Models can be imported only now.

    old_version.write_old_users()
    old_version.write()
    if HAS_TAGS:
        old_version.write_tag()
    check_advice()
    prepare_tables()
    start()

    advance_for_deployment()
    next_version("write", "delete_old_user", *(["write_tag"] if HAS_TAGS else []))
    kept = history()
    apply_twice(repair_scripts(), FILL_HISTORY, duplicates=1)
    next_version("check")

    apply_twice(repair_scripts("--undo"), REVERSE_HISTORY)
    if HAS_VIEWS:
        migrate("views", "--drop", "--yes")
    migrate("rollback", "users", "--to", "planned", "--yes")
    old_version.check()

    advance_for_deployment()
    next_version("write")
    old_version.write()
    kept |= history()
    scripts = repair_scripts()
    apply_twice(scripts, FILL_HISTORY, duplicates=1)

    migrate("advance", "users", "--to", "contracted", "--yes", "--quiet=0s", "--accept=shadow", "--accept=key-default")
    if HAS_VIEWS:
        migrate("rename", "users", "--yes")
        migrate("views", "--drop")
    migrate("forget", "users")
    next_version("write", "check")

    # The newest users are not in the lookup, and a late repair must leave their records alone.
    apply_twice(scripts, FILL_HISTORY)
    next_version("check", "update_history")

    os.environ["PEOPLE_LATER_FIELDS"] = "1"
    next_version("add_fields", "write", "check")
    assert kept <= history(), kept - history()
    print(f"{connection.vendor}, {SCHEME}: every record leads to its subject, and {len(kept)} history rows are intact")


main()
