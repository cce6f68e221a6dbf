"""The text columns of `id_column` sort by id in any database, and keep a collation that already does."""

import os
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from typing import Any

import idgen
import pytest
from alembic.autogenerate import compare_metadata, produce_migrations, render_python_code
from alembic.migration import MigrationContext
from alembic.operations import Operations
from idgen.sqlalchemy import id_column
from sqlalchemy import Engine, ForeignKey, String, create_engine, insert, make_url, orm, select, text

DRIVERS = {"IDGEN_TEST_POSTGRES": "postgresql+psycopg", "IDGEN_TEST_MYSQL": "mysql+pymysql"}
ICU = "TEMPLATE template0 ENCODING 'UTF8' LOCALE_PROVIDER icu ICU_LOCALE"
# The server, and the options of CREATE DATABASE.
DANISH = [("IDGEN_TEST_POSTGRES", f"{ICU} 'da'"), ("IDGEN_TEST_MYSQL", "COLLATE utf8mb4_danish_ci")]
ENGLISH = [("IDGEN_TEST_POSTGRES", f"{ICU} 'en'"), ("IDGEN_TEST_MYSQL", "COLLATE utf8mb4_general_ci")]
TEXT_SCHEMES = [name for name in idgen.Scheme.names() if idgen.Scheme(name).id_type is str]

Create = Callable[[tuple[str, str]], Engine]


@pytest.fixture
def create() -> Iterator[Create]:
    """Creates an empty database."""

    def create(kind: tuple[str, str]) -> Engine:
        variable, options = kind
        url = make_url(os.environ[variable]).set(drivername=DRIVERS[variable])
        name = f"idgen_collations_{idgen.uuid4().hex}"

        server = create_engine(url, isolation_level="AUTOCOMMIT")
        cleanup.callback(server.dispose)
        connection = cleanup.enter_context(server.connect())
        connection.execute(text(f"CREATE DATABASE {name} {options}"))
        cleanup.callback(connection.execute, text(f"DROP DATABASE {name}"))

        engine = create_engine(url.set(database=name))
        cleanup.callback(engine.dispose)
        return engine

    with ExitStack() as cleanup:
        yield create


def models(scheme: str = "ulid") -> Any:
    """Returns a table of orders, whose metadata also has a table with two foreign keys to it."""

    class Base(orm.DeclarativeBase):
        pass

    class Keyed:
        id = id_column(scheme)

    class Order(Keyed, Base):
        __tablename__ = "orders"

    class Item(Keyed, Base):
        __tablename__ = "items"
        order_id = orm.mapped_column(ForeignKey("orders.id"))
        if idgen.Scheme(scheme).id_type is str:
            return_id = orm.mapped_column(String(39), ForeignKey("orders.id"))

    return Order.__table__


def collations(engine: Engine) -> set[str | None]:
    query = text("SELECT collation_name FROM information_schema.columns WHERE table_schema = :schema")
    with engine.connect() as connection:
        return set(connection.scalars(query, {"schema": engine.dialect.default_schema_name}))


def assert_sorted(engine: Engine, orders: Any, scheme: str = "ulid") -> None:
    with idgen.Ids.for_test(scheme) as ids, engine.begin() as connection:
        keys = ids.generate_batch(3000)
        connection.execute(insert(orders), [{"id": key} for key in keys])
        assert connection.scalars(select(orders).order_by(orders.c.id)).all() == keys


@pytest.mark.parametrize("kind", DANISH)
@pytest.mark.parametrize("scheme", [*TEXT_SCHEMES, "uuid-v7"])
def test_ids_sort_in_a_danish_database(create: Create, kind: tuple[str, str], scheme: str) -> None:
    engine, orders = create(kind), models(scheme)
    orders.metadata.create_all(engine)
    assert_sorted(engine, orders, scheme)
    assert len(collations(engine)) == 1
    assert getattr(orders.c.id.type, "collation", None) is None


@pytest.mark.parametrize("kind", DANISH)
def test_ids_sort_in_tables_that_alembic_creates(create: Create, kind: tuple[str, str]) -> None:
    engine, orders = create(kind), models()
    with engine.begin() as connection:
        context = MigrationContext.configure(connection)
        script = render_python_code(produce_migrations(context, orders.metadata).upgrade_ops)
        exec(f"import sqlalchemy as sa\nif True:\n    {script}", {"op": Operations(context)})  # noqa: S102
        assert compare_metadata(context, orders.metadata) == []
    assert_sorted(engine, orders)


@pytest.mark.parametrize("kind", ENGLISH)
def test_a_collation_that_sorts_ids_stays(create: Create, kind: tuple[str, str]) -> None:
    engine, orders = create(kind), models()
    with engine.begin() as connection:
        connection.execute(text("CREATE TABLE notes (words VARCHAR(9))"))
    orders.metadata.create_all(engine)
    assert_sorted(engine, orders)
    assert len(collations(engine)) == 1


@pytest.mark.parametrize("kind", DANISH + ENGLISH)
def test_a_foreign_key_gets_the_collation_of_an_existing_table(create: Create, kind: tuple[str, str]) -> None:
    engine, orders = create(kind), models()
    with engine.begin() as connection:
        connection.execute(text("CREATE TABLE orders (id VARCHAR(39) PRIMARY KEY)"))
    orders.metadata.create_all(engine)

    items = orders.metadata.tables["items"]
    with engine.begin() as connection:
        key = idgen.ulid()
        connection.execute(insert(orders).values(id=key))
        connection.execute(insert(items).values(id=idgen.ulid(), order_id=key, return_id=key))
        assert connection.scalar(select(orders).join(items, items.c.order_id == orders.c.id)) == key
