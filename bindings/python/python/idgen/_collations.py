"""Gives a text column of `id_column` a binary collation, if the database's language would sort its ids wrongly.

In Danish, for example, AA comes after Z. Only the database can tell, so the choice is made when the table is created.
Any other collation stays, because a join between two collations loses an index, and MariaDB refuses such a foreign key.
"""

import string
from typing import Any
from weakref import WeakKeyDictionary, WeakSet

from sqlalchemy import CHAR, Column, Connection, MetaData, String, Table, Uuid, event, text
from sqlalchemy.exc import NoReferenceError

import idgen

# The key in a column's `info` that has the name of its scheme.
SCHEME = "idgen_scheme"
# SQLite always compares bytes.
DIALECTS = ("postgresql", "mysql", "mariadb")
UUID_DIGITS = 32

# Alembic creates tables from its own objects, which lack `info`. We find their columns here, by name.
models: WeakSet[MetaData] = WeakSet()
# The model's own types, while its table is being created.
replaced: WeakKeyDictionary[Table, dict[str, Any]] = WeakKeyDictionary()


@event.listens_for(Table, "after_parent_attach")
def note_model(table: Table, metadata: MetaData) -> None:
    if any(SCHEME in column.info for column in table.columns):
        models.add(metadata)


@event.listens_for(Table, "before_create")
def set_collations(table: Table, connection: Any, **_others: object) -> None:
    restore_types(table)
    # Alembic's offline mode has no database to ask.
    if not isinstance(connection, Connection) or connection.dialect.name not in DIALECTS:
        return

    for column in table.columns:
        scheme = find_scheme(column)
        if scheme is None or not takes_default_collation(column, connection):
            continue

        if collation := choose_collation(column, scheme, connection):
            replaced.setdefault(table, {})[column.key] = column.type
            if isinstance(column.type, String):
                column.type = type(column.type)(column.type.length, collation=collation)
            else:
                column.type = CHAR(UUID_DIGITS, collation=collation)


@event.listens_for(Table, "after_create")
def restore_types(table: Table, *_connection: object, **_others: object) -> None:
    for key, original in replaced.pop(table, {}).items():
        table.columns[key].type = original


def find_scheme(column: Column[Any]) -> str | None:
    """Returns the scheme of the column, or of the models' column with the same name."""
    tables = [metadata.tables[column.table.key] for metadata in models if column.table.key in metadata.tables]
    namesakes = [other for table in tables for other in table.columns if other.name == column.name]

    # The list grows by the columns that foreign keys refer to.
    candidates = [column, *namesakes]
    for candidate in candidates:
        if SCHEME in candidate.info:
            return str(candidate.info[SCHEME])
        candidates += [target for target in targets_of(candidate) if target not in set(candidates)]
    return None


def targets_of(column: Column[Any]) -> list[Column[Any]]:
    try:
        return [key.column for key in column.foreign_keys]
    except NoReferenceError:
        return []


def takes_default_collation(column: Column[Any], connection: Connection) -> bool:
    if not isinstance(column.type, String | Uuid):
        return False
    declared = column.type.compile(connection.dialect)
    return "CHAR" in declared and "COLLATE" not in declared


def choose_collation(column: Column[Any], scheme: str, connection: Connection) -> str | None:
    """Returns None if the column should get the database's default."""
    default_schema = connection.dialect.default_schema_name

    # A foreign key to an existing table must match that table, even if it sorts wrongly.
    for target in targets_of(column):
        query = text(
            "SELECT collation_name FROM information_schema.columns "
            "WHERE table_schema = :schema AND table_name = :table AND column_name = :column"
        )
        schema = connection.schema_for_object(target.table) or default_schema
        names = {"schema": schema, "table": target.table.name, "column": target.name}
        if existing := connection.execute(query, names).first():
            return existing[0]  # type: ignore[no-any-return]

    if connection.dialect.name == "postgresql":
        return None if sorts_like_bytes(scheme, "a.letter || b.letter", connection) else "C"

    query = text("SELECT default_collation_name FROM information_schema.schemata WHERE schema_name = :schema")
    of_schema = connection.scalar(query, {"schema": connection.schema_for_object(column.table) or default_schema})
    default = column.table.kwargs.get(f"{connection.dialect.name}_collate", of_schema)
    # MariaDB's newer collations can be named without their character set.
    charset = "utf8mb4" if default.startswith("uca") else default.partition("_")[0]
    pair = f"CONVERT(CONCAT(a.letter, b.letter) USING {charset}) COLLATE `{default}`"
    return None if sorts_like_bytes(scheme, pair, connection) else f"{charset}_bin"


def sorts_like_bytes(scheme: str, pair: str, connection: Connection) -> bool:
    """Lets the database sort all pairs of the scheme's characters. `pair` is the SQL that joins two of them."""
    alphabet = alphabet_of(scheme)
    letters = " UNION ALL ".join(f"SELECT '{letter}' AS letter" for letter in alphabet)
    query = text(f"SELECT DISTINCT {pair} FROM ({letters}) a, ({letters}) b ORDER BY 1")
    return list(connection.scalars(query)) == [first + second for first in alphabet for second in alphabet]


def alphabet_of(name: str) -> list[str]:
    scheme = idgen.Scheme(name)
    if scheme.id_type is not str:
        return sorted(set(string.hexdigits.lower()))
    if scheme._needs_data:
        return sorted(string.digits + string.ascii_letters)

    with idgen.Ids.for_test(name) as samples:
        return sorted(set("".join(samples.generate_batch(1000))))
