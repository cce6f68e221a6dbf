"""A key from `id_column` behaves like one that the database counts, in each kind of mapping."""

import dataclasses
import uuid

import idgen
import pytest
import sqlalchemy
from idgen.sqlalchemy import default, id_column
from sqlalchemy import BigInteger, Column, ForeignKey, Integer, Table, insert, orm, select
from sqlalchemy.orm import Mapped, mapped_column, relationship

# The base classes, and the options of the key.
STYLES = {
    "declarative": ((), {}),
    "declarative with None": ((), {"default": None}),
    "dataclass with None": ((orm.MappedAsDataclass,), {"default": None}),
    "dataclass without init": ((orm.MappedAsDataclass,), {"init": False}),
    "dataclass with both": ((orm.MappedAsDataclass,), {"init": False, "default": None}),
}


def counted_key(**options):
    return mapped_column(Integer, primary_key=True, **options)


def story(bases, id_type, key):
    """Uses each relation and each way to insert. Returns what it reads back."""
    keywords = {"kw_only": True} if bases else {}

    class Base(*bases, orm.DeclarativeBase, **keywords):
        pass

    class Keyed(*bases, **keywords):
        id: Mapped[id_type] = key()
        name: Mapped[str]

    links = Table("links", Base.metadata, Column("a", ForeignKey("orders.id")), Column("b", ForeignKey("tags.id")))

    class Tag(Keyed, Base):
        __tablename__ = "tags"

    class Order(Keyed, Base):
        __tablename__ = "orders"
        parent_id = Column(ForeignKey("orders.id"))
        children = relationship("Order", enable_typechecks=False)
        tags = relationship(Tag, secondary=links)

    class Gift(Order):
        __tablename__ = "gifts"
        gift_id = Column(ForeignKey("orders.id"), primary_key=True)
        __mapper_args__ = {"inherit_condition": gift_id == Order.id}  # noqa: RUF012 - SQLAlchemy reads it

    engine = sqlalchemy.create_engine("sqlite://")
    Base.metadata.create_all(engine)
    with orm.Session(engine) as session:
        order = Order(name="a")
        seen = [order.id]
        order.children += [Order(name="b"), Gift(name="c")]
        order.tags += [Tag(name="d"), Tag(name="e")]
        session.add(order)
        session.merge(Tag(name="f"))
        session.flush()
        session.execute(insert(Tag), [{"name": "g"}, {"name": "h"}])
        session.execute(insert(Tag).values([{"name": "i"}, {"name": "j"}]))
        session.bulk_save_objects([Tag(name="k"), Tag(name="l")])
        returned = session.scalars(insert(Tag).returning(Tag), [{"name": "m"}, {"name": "n"}]).all()
        session.commit()
        seen += [[tag.name for tag in tags] for tags in (returned, session.scalars(select(Tag).order_by(Tag.id)))]
        seen += [sorted(it.name for it in [*order.children, *order.tags]), session.get(Order, order.id) is order]
        seen += [session.scalars(select(Gift)).one().parent_id == order.id, type(order.id) is id_type]
        seen += [dataclasses.asdict(order) == {"id": order.id, "name": "a"}] if bases else []
    engine.dispose()
    return seen


@pytest.mark.parametrize("style", STYLES)
@pytest.mark.parametrize(("scheme", "id_type"), [("snowflake", int), ("uuid-v7", uuid.UUID), ("ulid", str)])
def test_a_key_behaves_like_a_counted_one(style, scheme, id_type):
    bases, options = STYLES[style]
    with idgen.Ids.for_test(scheme) as ids:
        idgen.install(ids)
        ours = story(bases, id_type, lambda: id_column(scheme, **options))
    assert ours == story(bases, int, lambda: counted_key(**options))


def test_a_default_of_the_app_wins():
    assert id_column(default=5).column.default.arg == id_column(insert_default=5).column.default.arg == 5


@pytest.mark.parametrize("bases", [(), (orm.MappedAsDataclass,)])
@pytest.mark.parametrize("key", [id_column, counted_key])
def test_a_default_of_zero_is_inserted_as_in_a_counted_key(bases, key):
    class Base(*bases, orm.DeclarativeBase):
        pass

    class Order(Base):
        __tablename__ = "orders"
        id: Mapped[int] = key(default=0)

    engine = sqlalchemy.create_engine("sqlite://")
    Base.metadata.create_all(engine)
    with orm.Session(engine) as session:
        session.add(Order())
        assert session.scalars(select(Order.id)).all() == [0]
    engine.dispose()


def test_one_id_for_the_rows_of_a_select_is_refused():
    tables = sqlalchemy.MetaData()
    events = Table("events", tables, Column("id", BigInteger, default=default()), Column("n", Integer))
    engine = sqlalchemy.create_engine("sqlite://")
    tables.create_all(engine)
    copy = insert(events).from_select(["n"], select(events.c.n))

    with idgen.Ids.for_test("snowflake") as ids, engine.begin() as connection:
        idgen.install(ids)
        connection.execute(insert(events), [{"n": 1}, {"n": 2}])
        with pytest.raises(sqlalchemy.exc.StatementError, match="insert them as a list"):
            connection.execute(copy)

        one_row = select(sqlalchemy.literal(default()()), events.c.n).limit(1)
        connection.execute(insert(events).from_select(["id", "n"], one_row))
        stored = connection.scalars(select(events.c.id)).all()
    assert len(stored) == len(set(stored)) == 3
    engine.dispose()
