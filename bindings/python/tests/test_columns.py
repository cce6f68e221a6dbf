"""What the package's column types read from NULL, and from values that are no ids.

The fields of Django and SQLAlchemy add only a default to the framework's plain column, so they must
return what is stored. The types for Pydantic validate.
"""

import json
from collections.abc import Callable
from typing import Any

import idgen
import idgen.pydantic
import pydantic
import pytest
import sqlalchemy
from idgen.sqlalchemy import id_column
from sqlalchemy import orm

# A literal in SQL, and its value in Python.
VALUES = {"NULL": None, "'abc'": "abc", "7.5": 7.5, "-1": -1}


def read_with_sqlalchemy(column: orm.MappedColumn[Any], literal: str) -> object:
    class Base(orm.DeclarativeBase):
        pass

    class Order(Base):
        __tablename__ = "orders"
        key: orm.Mapped[int] = orm.mapped_column(primary_key=True)
        user_id = column

    engine = sqlalchemy.create_engine("sqlite://")
    Base.metadata.create_all(engine)
    try:
        with orm.Session(engine) as session:
            session.execute(sqlalchemy.text(f"INSERT INTO orders (key, user_id) VALUES (1, {literal})"))
            return session.get_one(Order, 1).user_id
    finally:
        engine.dispose()


@pytest.mark.parametrize("scheme", idgen.Scheme.names())
def test_sqlalchemy_reads_null_as_none(scheme: str) -> None:
    assert read_with_sqlalchemy(id_column(scheme, primary_key=False), "NULL") is None


@pytest.mark.parametrize("literal", VALUES)
def test_sqlalchemy_turns_no_other_value_into_an_id(literal: str) -> None:
    assert read_with_sqlalchemy(id_column(primary_key=False), literal) == VALUES[literal]


def test_sqlalchemy_refuses_text_that_is_no_uuid() -> None:
    with pytest.raises(ValueError, match="UUID"):
        read_with_sqlalchemy(id_column("uuid-v7", primary_key=False), "'abc'")


DJANGO = """
    import json, sys
    import django
    from django.conf import settings
    from django.db import connection, models
    from idgen.django import IdField

    settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}})
    django.setup()

    class Order(models.Model):
        user_id = IdField(null=True)

        class Meta:
            app_label = "shop"

    with connection.schema_editor() as editor:
        editor.create_model(Order)
    for literal in sys.argv[1:]:
        connection.cursor().execute(f"INSERT INTO shop_order (user_id) VALUES ({literal})")

    orders = Order.objects.order_by("pk")
    orders.get(user_id=None).save()
    queries = [orders, orders.defer("user_id"), orders.raw("SELECT id FROM shop_order WHERE user_id IS NULL")]
    print(json.dumps([[order.user_id for order in query] for query in queries]))
"""


def test_django_turns_no_other_value_into_an_id(python: Callable[..., str]) -> None:
    loaded, deferred, raw = json.loads(python(DJANGO, *VALUES))
    assert loaded == deferred == list(VALUES.values())
    assert raw == [None]


@pytest.mark.parametrize("name", idgen.pydantic.__all__)
@pytest.mark.parametrize("value", [*VALUES.values(), 1 << 64])
def test_pydantic_refuses_what_is_no_id(name: str, value: object) -> None:
    id_type = getattr(idgen.pydantic, name)
    with pytest.raises(pydantic.ValidationError):
        pydantic.TypeAdapter(id_type).validate_python(value)

    optional: pydantic.TypeAdapter[Any] = pydantic.TypeAdapter(id_type | None)
    if value is None:
        assert optional.validate_python(value) is None
    else:
        with pytest.raises(pydantic.ValidationError):
            optional.validate_python(value)
