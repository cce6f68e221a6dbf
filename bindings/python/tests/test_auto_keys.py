"""The guide lists each write that has another outcome with our key than with an auto-increment key."""

import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

import guide
import idgen
import psycopg
import pytest
from idgen.sqlalchemy import id_column
from psycopg.conninfo import make_conninfo
from sqlalchemy import BigInteger, Engine, ForeignKey, create_engine, delete, func, orm, select, text, update
from sqlalchemy.dialects.postgresql import insert


@pytest.fixture
def postgres() -> Iterator[str]:
    """The connection string of an empty schema."""
    server = os.environ["IDGEN_TEST_POSTGRES"]
    schema = f"keys_{idgen.uuid4().hex}"
    with psycopg.connect(server, autocommit=True) as connection:
        connection.execute(f"CREATE SCHEMA {schema}")
        yield make_conninfo(server, options=f"-c search_path={schema}")
        connection.execute(f"DROP SCHEMA {schema} CASCADE")


def test_django_behaves_as_the_guide_says(postgres: str, tmp_path: Path) -> None:
    program = Path(__file__).with_name("django_keys.py")
    subprocess.run([sys.executable, program, postgres], cwd=tmp_path, check=True, timeout=180)


def operations(session: orm.Session, Order: Any) -> dict[str, Callable[[Any], Any]]:
    """Each operation gets the only row of the table, whose name is "old"."""
    run = session.execute
    table = Order.__table__
    conflicting = insert(table).values(name="old", count=1)
    upsert = conflicting.on_conflict_do_update(index_elements=["name"], set_={"count": 1})
    overwrite = conflicting.on_conflict_do_update(index_elements=["name"], set_=dict(conflicting.excluded))

    def two() -> list[dict[str, Any]]:
        return [{"name": "a"}, {"name": "b"}]

    def describe(key: int | None) -> str:
        if key is None:
            return "no key"
        return "the row's key" if session.scalar(select(Order.id).filter_by(id=key)) else "a key that matches no row"

    def inserted_key(statement: Any) -> str:
        key = run(statement).inserted_primary_key
        return describe(key[0] if key else None)

    def add(row: Any) -> str:
        session.add(row)
        session.flush()
        return describe(row.id)

    def add_copy(old: Any) -> str:
        orm.make_transient(old)
        old.id = None
        old.name = "copy"
        return add(old)

    def merge_deleted(old: Any) -> None:
        session.expunge(old)
        run(delete(table))
        old.count = 1
        session.merge(old)

    def add_after_rollback(_: Any) -> str:
        row = Order()
        add(row)
        session.rollback()
        return add(row)

    def bulk_save(**options: Any) -> str:
        row = Order()
        session.bulk_save_objects([row], **options)
        return describe(row.id)

    def bulk_insert(**options: Any) -> str:
        rows = two()
        session.bulk_insert_mappings(Order, rows, **options)
        return describe(rows[0].get("id"))

    in_order = insert(Order).returning(Order.name, sort_by_parameter_order=True)
    in_cte = select(insert(table).values(name="a").returning(table.c.id).cte())
    from_select = insert(Order).from_select(["name"], select(func.concat(func.generate_series(1, 2))))
    return {
        "`Order()`": lambda _: describe(Order().id),
        "`add`": lambda _: add(Order()),
        "`add` with `id=None`": lambda _: add(Order(id=None)),
        "`add` with an id": lambda _: add(Order(id=9999)),
        "`add` with a cascade": lambda _: add(Order(children=[Order(name="a")])),
        "`add` after a rollback": add_after_rollback,
        "`add_all`": lambda _: session.add_all(Order(**row) for row in two()),
        "changing an attribute": lambda old: setattr(old, "count", 1),
        "copying with `make_transient`": add_copy,
        "`merge` without an id": lambda _: session.merge(Order()),
        "`merge` with an unused id": lambda _: session.merge(Order(id=9999)),
        "`merge` with an existing id": lambda old: session.merge(Order(id=old.id, count=1)),
        "`merge` of a deleted row": merge_deleted,
        "`bulk_save_objects`": lambda _: bulk_save(),
        "`bulk_save_objects` with `return_defaults`": lambda _: bulk_save(return_defaults=True),
        "`bulk_insert_mappings`": lambda _: bulk_insert(),
        "`bulk_insert_mappings` with `return_defaults`": lambda _: bulk_insert(return_defaults=True),
        "`bulk_update_mappings`": lambda old: session.bulk_update_mappings(Order, [{"id": old.id, "count": 1}]),
        "`update` by primary key": lambda old: run(update(Order), [{"id": old.id, "count": 1}]),
        "`insert` of one row": lambda _: inserted_key(insert(table)),
        "`insert` of a list": lambda _: run(insert(Order), two()),
        "`insert` of a list into a table": lambda _: run(insert(table), two()),
        "`insert` of several `values`": lambda _: run(insert(Order).values(two())),
        "`insert` with `returning`": lambda _: str(session.scalars(in_order, two()).all()),
        "`insert` in a CTE": lambda _: describe(session.scalar(in_cte)),
        "`from_select` without an id": lambda _: run(from_select),
        "the same in a CTE": lambda _: run(select(from_select.returning(Order.id).cte())),
        "the same in `add_cte`": lambda _: run(select(1).add_cte(from_select.cte())),
        "`inserted_primary_key` after `on_conflict_do_nothing`": lambda _: inserted_key(
            conflicting.on_conflict_do_nothing()
        ),
        "`inserted_primary_key` after `on_conflict_do_update`": lambda _: inserted_key(upsert),
        "an upsert with `returning`": lambda _: describe(session.scalar(upsert.returning(Order.id))),
        "an upsert of all columns": lambda _: run(overwrite),
        "raw `INSERT` without an id": lambda _: run(text("INSERT INTO orders (name) VALUES ('a')")),
    }


def outcomes(engine: Engine, key: orm.MappedColumn[int]) -> dict[str, str]:
    class Base(orm.DeclarativeBase):
        pass

    class Order(Base):
        __tablename__ = "orders"
        id: orm.Mapped[int] = key
        name: orm.Mapped[str] = orm.mapped_column(unique=True, server_default="new")
        count: orm.Mapped[int | None]
        parent_id: orm.Mapped[int | None] = orm.mapped_column(ForeignKey("orders.id"))
        children = orm.relationship("Order")

    session = orm.Session(engine)

    def read_rows() -> dict[int, Any]:
        with session.begin():
            return {row.id: row for row in session.execute(select(Order.__table__))}

    def commit(operation: Callable[[Any], Any]) -> Any:
        with session:
            result = operation(session.scalars(select(Order)).one())
            session.commit()
            return result

    Base.metadata.create_all(engine)
    found = {}
    for name, operation in operations(session, Order).items():
        with session.begin():
            session.execute(delete(Order))
            session.add(Order(name="old"))
        found[name] = guide.outcome(partial(commit, operation), read_rows)

    Base.metadata.drop_all(engine)
    return found


def test_sqlalchemy_behaves_as_the_guide_says(postgres: str) -> None:
    engine = create_engine("postgresql+psycopg://", creator=lambda: psycopg.connect(postgres))
    automatic = outcomes(engine, orm.mapped_column(BigInteger, primary_key=True))

    with idgen.Ids.for_test("snowflake") as ids:
        idgen.install(ids)
        ours = outcomes(engine, id_column())

    engine.dispose()
    guide.check_differences("Differences from an auto-increment column", automatic, ours)
