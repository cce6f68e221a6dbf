"""Takes the app to its next version with the manual's recipes, rolls back, and then migrates to the end.

Both ways end where the app is ordinary again: it can change its schema, and load its own dump.

This process is the operator and the old version. The next version runs in child processes.

usage: deployment.py IDGEN ADDRESS SCHEME
"""

import copy
import os
import re
import shlex
import sys
from pathlib import Path
from typing import Any

import manual
from django.apps import apps
from django.db import IntegrityError, connection
from project import ANSWERS, install, migrate, migrate_json, run_next_version

IDGEN, ADDRESS, SCHEME = sys.argv[1:]
HAS_VIEWS = ADDRESS.startswith("postgres")
TEXT_TABLES = ("notes", "django_admin_log")
HAS_TAGS = SCHEME == "snowflake"
PRINT_REPAIR, _, ADD_SPARE = manual.blocks("references.md", "Ids stored as text")
ADD_HISTORY, FILL_HISTORY, REVERSE_HISTORY = manual.blocks("references.md", "History tables")
MERGE_SPARE, MERGE_HISTORY, ARCHIVE = manual.blocks("references.md", "Restoring the tables")
UUID_TYPES = {"postgresql": "uuid", "mysql": "BINARY(16)", "sqlite": "BLOB"}

# The fields that are NOT NULL, except while their table has a second column.
REQUIRED_FIELDS = {"notes": ("Note", "object_id"), "history": ("History", "user")}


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
    run_next_version(SCHEME, *functions)


def user_type() -> str:
    [(content_type,)] = rows("SELECT id FROM django_content_type WHERE model = 'user'")
    return str(content_type)


def check_advice() -> None:
    plan = migrate_json("plan", "users", "--to", SCHEME)
    unlinked = [finding["what"] for finding in plan["plan"]["findings"] if finding["name"] == "unlinked"]
    stops = {what.split(".")[0]: what for what in unlinked}
    assert stops.keys() == {*TEXT_TABLES, "history", *(["tags"] if HAS_TAGS else [])}, stops
    assert all("idgen migrate repair" in stops[table] for table in TEXT_TABLES), stops
    assert "#history-tables" in stops["history"], stops
    if SCHEME == "uuid-v7":
        assert f"{UUID_TYPES[connection.vendor]} columns" in str(plan["breakages"])


def columns(table: str) -> dict[str, bool]:
    """Returns whether each column of a table is nullable."""
    with connection.cursor() as cursor:
        return {column.name: column.null_ok for column in connection.introspection.get_table_description(cursor, table)}


def set_nullable(table: str, is_nullable: bool) -> None:
    """On SQLite this rebuilds the table from its model, so the table must have no second column."""
    if table not in REQUIRED_FIELDS:
        return

    name, field_name = REQUIRED_FIELDS[table]
    model = apps.get_model("people", name)
    required = model._meta.get_field(field_name)
    nullable = copy.copy(required)
    nullable.null = True
    with connection.schema_editor() as editor:
        editor.alter_field(model, *((required, nullable) if is_nullable else (nullable, required)))


def add_spare(table: str) -> None:
    set_nullable(table, True)
    run(ADD_SPARE.replace("notes", table))


def prepare_history() -> None:
    set_nullable("history", True)
    run(ADD_HISTORY.replace("bigint", UUID_TYPES[connection.vendor]) if SCHEME == "uuid-v7" else ADD_HISTORY)


def archive(table: str, suffix: str) -> None:
    recipe = ARCHIVE.replace("notes_archive", f"notes_archive_{suffix}").replace("notes", table)
    if table == "history":
        recipe = recipe.replace("object_id", "user_id").replace("spare_id", "new_user_id")
    run(recipe)
    set_nullable(table, False)


def answer_file() -> str:
    return str(Path(os.environ["PEOPLE_MIGRATIONS"], "ids.toml"))


def prepare() -> None:
    notes = migrate("prepare", "users", "--to", SCHEME, "--answers", answer_file()).stderr
    # The to-dos name each repair, and so do the warnings about the views.
    assert notes.count("idgen migrate repair") == len(TEXT_TABLES) * (2 if HAS_VIEWS else 1), notes
    run(FILL_HISTORY)

    lookup = "idgen_migrate.lookup_users" if HAS_VIEWS else "idgen_migrate_lookup_users"
    old_ids, new_ids = zip(*rows(f"SELECT old_id, new_id FROM {lookup}"), strict=True)
    assert set(old_ids).isdisjoint(new_ids)


def repair_command(table: str) -> list[str]:
    """Returns the manual's arguments of `idgen migrate` for a table with a text reference."""
    command = PRINT_REPAIR.removeprefix("idgen migrate").split(">")[0].replace("=7", f"={user_type()}")
    return shlex.split(command.replace("notes", table))


def repair_scripts(*flags: str) -> dict[str, str]:
    scripts = {}
    for table in TEXT_TABLES:
        spare = ["--spare", "spare_id"] if "spare_id" in columns(table) else []
        scripts[table] = migrate(*repair_command(table), *spare, *flags).stdout
    return scripts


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


def plan(*flags: str) -> None:
    of_users = f"object_id:content_type_id={user_type()}"
    declared = [f"--text-reference={table}.{of_users}" for table in TEXT_TABLES]
    declared += ["--keep-old-ids=history.user_id", "--dismiss=history.new_user_id"]
    if HAS_TAGS:
        # The next version's model makes this column a BigIntegerField.
        declared += [f"--reference=tags.{of_users}", "--accept=orm"]

    # The plan records these flags in the file, and the operator answers what is left.
    file = Path(answer_file())
    file.write_text("[views]\nused = true\n" if HAS_VIEWS else "")
    planned = migrate_json("plan", "users", "--to", SCHEME, "--answers", str(file), *declared, *flags, *ANSWERS)
    text = file.read_text().replace('key-default = "?"', 'key-default = "accept"')
    file.write_text(re.sub(r'(_archive_rollback\..*) = "\?"', r'\1 = "dismiss"', text))

    findings = str(planned["plan"]["findings"])
    assert findings.count("idgen migrate repair") == len(TEXT_TABLES)
    assert ("BigIntegerField" in findings) == (HAS_TAGS and connection.vendor != "sqlite"), findings


def records_of_deleted_users() -> set[tuple[str, int, str]]:
    """Returns what must never be lost: each record of a deleted user with its id, wherever that is now."""
    living = {name for (name,) in rows("SELECT username FROM users UNION SELECT name FROM auth_group")}
    found = set()
    for table in connection.introspection.table_names():
        origin = table.split("_archive_")[0]
        if origin not in (*TEXT_TABLES, "history"):
            continue

        subject = "object_repr" if origin == "django_admin_log" else "subject_name"
        id_columns = ("user_id", "new_user_id") if origin == "history" else ("object_id", "spare_id")
        present = ", ".join(column for column in id_columns if column in columns(table))
        for key, name, *ids in rows(f"SELECT id, {subject}, {present} FROM {table}"):
            # Some entries of the log have no subject.
            if name and name not in living:
                found.add((origin, key, str(next(held for held in ids if held is not None))))
    return found


def check_other_type_is_refused() -> None:
    [(group_type,)] = rows("SELECT id FROM django_content_type WHERE model = 'group'")
    error = migrate("repair", "users", f"notes.object_id:content_type_id={group_type}", status=1).stderr
    assert "is not declared" in error, error


def roll_back() -> None:
    """Follows "If something goes wrong", after a rollback that comes too early."""
    error = migrate("rollback", "users", "--to", "planned", "--yes", status=1).stderr
    for table in TEXT_TABLES:
        assert f"`idgen migrate {shlex.join(repair_command(table))} --undo`" in error, error

    # The log has the new ids of users whom the next version has created and deleted.
    if "spare_id" not in columns("django_admin_log"):
        add_spare("django_admin_log")
    apply_twice(repair_scripts("--undo"), REVERSE_HISTORY)

    if HAS_VIEWS:
        migrate("views", "--drop", "--yes")
    migrate("rollback", "users", "--to", "planned", "--yes")
    migrate("forget", "users")

    for table in (*TEXT_TABLES, "history"):
        if table == "history" or "spare_id" in columns(table):
            archive(table, "rollback")


def finish() -> None:
    migrate("finish", "users", "--answers", answer_file(), "--yes", "--quiet=0s")
    if HAS_VIEWS:
        migrate("views", "--drop")


def restore_tables() -> None:
    if SCHEME == "uuid-v7":
        # The app's own models declare their second columns. The log's model belongs to Django.
        archive("django_admin_log", "end")
        return

    run(MERGE_SPARE)
    set_nullable("notes", False)
    run(manual.variant(MERGE_HISTORY, connection.vendor, SCHEME))
    # The old version's model would make the column narrow again.
    if connection.vendor == "mysql":
        run("ALTER TABLE history MODIFY user_id bigint NOT NULL;")
    else:
        set_nullable("history", False)


def main() -> None:
    install(IDGEN, ADDRESS)
    import records as old_version  # Models can be imported only now.

    old_version.write_old_users()
    old_version.write()
    if HAS_TAGS:
        old_version.write_tag()
    check_advice()
    original = {table: columns(table) for table in (*TEXT_TABLES, "history")}

    # With snowflakes, the first attempt begins without spare columns.
    prepare_history()
    for table in TEXT_TABLES if SCHEME == "uuid-v7" else ():
        add_spare(table)
    plan()

    prepare()
    next_version("write", "copy_user", "delete_old_user", *(["write_tag"] if HAS_TAGS else []))
    kept = records_of_deleted_users()
    check_other_type_is_refused()
    apply_twice(repair_scripts(), FILL_HISTORY, duplicates=1)
    next_version("check")

    roll_back()
    assert {table: columns(table) for table in original} == original
    old_version.check()
    old_version.dump_and_load()

    prepare_history()
    for table in TEXT_TABLES if SCHEME == "uuid-v7" else ("notes",):
        add_spare(table)
    # The archives hold ids of the first attempt, which a backfill in time order could repeat.
    order = ["--key-order"] if SCHEME == "snowflake" else []
    plan("--reference=django_admin_log_archive_rollback.user_id", *order)

    prepare()
    next_version("write")
    old_version.write()
    kept |= records_of_deleted_users()
    apply_twice(repair_scripts(), FILL_HISTORY, duplicates=1)
    finish()
    next_version("write", "check")

    # The newest users are not in the lookup, and a late repair must leave their records alone.
    apply_twice(repair_scripts(), FILL_HISTORY)
    restore_tables()
    os.environ["PEOPLE_ENDED"] = "1"
    next_version("check", "update_history")

    os.environ["PEOPLE_LATER_FIELDS"] = "1"
    next_version("add_foreign_key", "check_later_fields", "write", "dump_and_load", "check")
    lost = kept - records_of_deleted_users()
    assert not lost, lost
    print(f"{connection.vendor}, {SCHEME}: every record leads to its subject, and {len(kept)} of deleted users remain")


main()
