"""Checks that an ORM finds no difference but the ids' type after a migration has given the names back.

SQLAlchemy creates the tables from models, and Alembic compares the migrated database with them.
Alembic ignores primary keys, checks and the names of foreign keys, so the script also compares what
SQLAlchemy reads about those before and after.

usage: compare.py IDGEN ADDRESS

On a database server, the script creates its own databases. For SQLite, ADDRESS must name a new file.
"""

import os
import subprocess
import sys

import sqlalchemy as sa
from alembic.autogenerate import compare_metadata
from alembic.migration import MigrationContext

IDGEN, ADDRESS = sys.argv[1:]
DRIVERS = {"postgres": "postgresql+psycopg", "postgresql": "postgresql+psycopg", "mysql": "mysql+pymysql"}
IDS = {("users", "id"), ("users", "boss_id"), ("orders", "user_id"), ("parcels", "user_id")}


def models(id_type, is_partitioned):
    metadata = sa.MetaData()
    sa.Table(
        "users",
        metadata,
        sa.Column("id", id_type, primary_key=True, autoincrement=False, comment="the user's key"),
        sa.Column("boss_id", id_type, sa.ForeignKey("users.id", name="users_boss", ondelete="SET NULL"), index=True),
        sa.Column("name", sa.String(20), nullable=False, unique=True),
    )
    sa.Table(
        "orders",
        metadata,
        sa.Column("user_id", id_type, sa.ForeignKey("users.id", ondelete="CASCADE"), primary_key=True),
        sa.Column("number", sa.Integer, primary_key=True, autoincrement=False),
        sa.Column("code", sa.String(20)),
        sa.UniqueConstraint("code", "number", "user_id", name="orders_once"),
        sa.Index("orders_by_number", "number", "user_id"),
        postgresql_partition_by="HASH (number)" if is_partitioned else None,
    )
    sa.Table(
        "parcels",
        metadata,
        sa.Column("id", sa.Integer, primary_key=True),
        sa.Column("user_id", id_type, nullable=False),
        sa.Column("number", sa.Integer, nullable=False),
        sa.ForeignKeyConstraint(["user_id", "number"], ["orders.user_id", "orders.number"], name="parcels_order"),
        sa.Index("parcels_by_order", "user_id", "number"),
    )
    return metadata


def connect(address):
    scheme, rest = address.split(":", 1)
    url = f"sqlite:///{rest}" if scheme == "sqlite" else f"{DRIVERS[scheme]}:{rest}"
    return sa.create_engine(url, isolation_level="AUTOCOMMIT", poolclass=sa.NullPool).connect()


def new_database(case):
    if ADDRESS.startswith("sqlite:"):
        return ADDRESS
    name = f"idgen_orm_{os.getpid()}_{case}"
    with connect(ADDRESS) as connection:
        connection.exec_driver_sql(f"CREATE DATABASE {name}")
    return f"{ADDRESS.rsplit('/', 1)[0]}/{name}"


def differences(address, metadata):
    """Returns what Alembic would change. It ignores partitions, keys to them, and the migration's own tables."""

    def is_compared(it, name, kind, _is_reflected, _other):
        if kind == "foreign_key_constraint":
            name = it.referred_table.name
        return kind not in ("table", "foreign_key_constraint") or name in metadata.tables

    with connect(address) as connection:
        options = {"compare_type": True, "compare_server_default": True, "include_object": is_compared}
        found = compare_metadata(MigrationContext.configure(connection, opts=options), metadata)
    return [change for entry in found for change in (entry if isinstance(entry, list) else [entry])]


def constraints(address):
    with connect(address) as connection:
        read = sa.inspect(connection)
        lists = [read.get_foreign_keys, read.get_indexes, read.get_unique_constraints, read.get_check_constraints]
        tables = [table for table in read.get_table_names() if not table.startswith("idgen_migrate")]
        return {
            table: [read.get_pk_constraint(table), *(sorted(map(repr, get(table))) for get in lists)]
            for table in tables
        }


def check(case, target, is_partitioned=False):
    address = new_database(case)
    narrow = models(sa.Integer, is_partitioned)
    with connect(address) as connection:
        narrow.create_all(connection)
        for n in range(2 if is_partitioned else 0):
            bounds = f"FOR VALUES WITH (MODULUS 2, REMAINDER {n})"
            connection.exec_driver_sql(f"CREATE TABLE orders_{n} PARTITION OF orders {bounds}")
        connection.exec_driver_sql("INSERT INTO users VALUES (1, NULL, 'a'), (2, 1, 'b')")
        connection.exec_driver_sql("INSERT INTO orders VALUES (2, 70, 'c')")
        connection.exec_driver_sql("INSERT INTO parcels VALUES (90, 2, 70)")
    assert differences(address, narrow) == []
    before = constraints(address)

    commands = [
        f"start users --to {target} --accept column-order --accept deferred-key",
        "advance users --to contracted --yes --quiet 0s --accept shadow --accept key-default",
        *([] if target == "bigint" else ["rename users --yes"]),
    ]
    for command in commands:
        words = [IDGEN, "migrate", *command.split(), "--database", address]
        done = subprocess.run(words, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr

    found = differences(address, narrow)
    assert all(change[0] == "modify_type" for change in found), found
    # SQLite's INTEGER has 64 bits already.
    is_wide = address.startswith("sqlite:")
    assert {change[2:4] for change in found} == (set() if is_wide else IDS), found
    assert is_wide or differences(address, models(sa.BigInteger, is_partitioned)) == []
    after = constraints(address)
    assert after == before, f"{after}\ninstead of\n{before}"
    print(f"{ADDRESS.split(':')[0]}, {case}: {len(found)} types differ, and nothing else")


check("snowflake", "snowflake")
if ADDRESS.startswith("postgres"):
    check("bigint", "bigint")
    check("partitioned", "snowflake", is_partitioned=True)
