"""The real NumPy, Django, SQLAlchemy, Pydantic and gunicorn."""

import json
import subprocess
import sys
import urllib.request
import uuid
from concurrent.futures import ThreadPoolExecutor

import idgen
import numpy
import pydantic
import pytest
import sqlalchemy
from conftest import free_port, listens, until, write
from idgen.pydantic import Id64
from idgen.sqlalchemy import default, id_column
from sqlalchemy import orm


@pytest.mark.parametrize("dtype", [numpy.uint64, numpy.int64, numpy.ulonglong])
def test_numpy_arrays_are_filled(dtype):
    ids = idgen.Ids.for_test("snowflake")
    filled = ids.fill(numpy.empty((100, 50), dtype))
    assert filled.ravel().tolist() == idgen.Ids.for_test("snowflake").generate_batch(5000)
    assert ids.inspect(filled[0, 1]).sequence == 1


def test_numpy_arrays_hold_uuids():
    filled = idgen.Ids.for_test("uuid-v7").fill(numpy.empty(3, "V16"))
    assert [uuid.UUID(bytes=bytes(id)) for id in filled] == idgen.Ids.for_test("uuid-v7").generate_batch(3)


def test_numpy_arrays_that_would_change_the_ids_are_refused(tmp_path):
    with pytest.raises(idgen.InvalidError):
        idgen.Ids.for_test("snowflake").fill(numpy.empty(3, numpy.dtype("u8").newbyteorder()))
    write(
        tmp_path, {"high.toml": '[scheme]\nlayout = "tick=41:node=11:sequence=12"\nepoch = "1985-01-01"\ntick = "1ms"'}
    )
    with pytest.raises(idgen.InvalidError, match="uint64"):
        idgen.Ids.for_test(tmp_path / "high.toml").fill(numpy.empty(3, numpy.int64))


def test_pydantic_writes_ids_as_strings():
    class Order(pydantic.BaseModel):
        id: Id64
        parent: Id64 | None = None

    order = Order(id=2**63 - 1)
    assert order.model_dump() == {"id": 2**63 - 1, "parent": None}
    assert json.loads(order.model_dump_json()) == {"id": "9223372036854775807", "parent": None}
    assert Order.model_validate_json(order.model_dump_json()) == order
    for mode in ("validation", "serialization"):
        assert Order.model_json_schema(mode=mode)["properties"]["id"]["type"] == "string"
    for wrong in (1e18, True, -1, 2**63, "1\n", "1_000", "٣", "9" * 5000):
        with pytest.raises(pydantic.ValidationError):
            Order(id=wrong)


def test_sqlalchemy_inserts_ids():
    class Base(orm.DeclarativeBase):
        pass

    class Order(Base):
        __tablename__ = "orders"
        id: orm.Mapped[int] = id_column()
        public: orm.Mapped[uuid.UUID] = id_column("uuid-v7", primary_key=False)
        code: orm.Mapped[str] = id_column("ulid", primary_key=False)

    events = sqlalchemy.Table(
        "events", Base.metadata, sqlalchemy.Column("id", sqlalchemy.BigInteger, default=default())
    )
    engine = sqlalchemy.create_engine("sqlite://")
    Base.metadata.create_all(engine)
    with idgen.Ids.for_test("snowflake") as ids, orm.Session(engine) as session:
        idgen.install(ids)
        session.add_all(Order() for _ in range(50))
        session.commit()
        session.execute(events.insert())
        orders = session.scalars(sqlalchemy.select(Order).order_by(Order.id)).all()
        stored = [order.id for order in orders] + [session.scalar(events.select())]
        assert stored == idgen.Ids.for_test("snowflake").generate_batch(51)
        assert {(order.public.version, len(order.code)) for order in orders} == {(7, 26)}
    engine.dispose()


DJANGO_PROJECT = {
    "settings.py": """
        INSTALLED_APPS = ["shop"]
        DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "shop.db"}}
    """,
    "shop/__init__.py": "",
    "shop/models.py": """
        import idgen
        from django.db import models
        from idgen.django import IdField

        class Base(models.Model):
            id = IdField(primary_key=True)
            class Meta:
                abstract = True

        class Order(Base):
            public = models.UUIDField(default=idgen.uuid7)

        class Item(models.Model):
            id = IdField(primary_key=True, scheme="sonyflake")
            order = models.ForeignKey(Order, models.CASCADE)

        class Photo(models.Model):
            id = IdField(primary_key=True, scheme="sharded")
            owner = models.CharField(max_length=20)

            def save(self, *args, **kwargs):
                if self.id is None:
                    ids = idgen.shared("sharded")
                    self.id = ids.generate_for(ids.shard_of_key(self.owner))
                super().save(*args, **kwargs)

        class Ticket(models.Model):
            number = IdField(scheme="sharded")
            spare = IdField(scheme="sharded", null=True)
    """,
    "use.py": """
        import idgen
        from shop.models import Item, Order
        orders = [Order.objects.create(), *Order.objects.bulk_create(Order() for _ in range(99))]
        item = Item.objects.create(order=orders[7])
        assert [*Order.objects.order_by("id")] == orders and Order.objects.first().public.version == 7
        assert Item.objects.get(order=orders[7].id).id == item.id
        for id, ids in [(orders[0].id, idgen.shared("snowflake")), (item.id, idgen.shared("sonyflake"))]:
            assert ids.inspect(id).node == ids.health().node
    """,
    "use_shards.py": """
        import idgen, pytest
        from django.forms import modelform_factory
        from shop.models import Photo, Ticket
        Form = modelform_factory(Photo, fields=["owner"])
        for _ in range(3):
            assert Form().as_p() and Photo().id is None
            for photo in Photo.objects.create(owner="user-42"), Form({"owner": "user-42"}).save():
                assert photo.id % 1024 == 938
        assert Photo.objects.count() == 6
        with pytest.raises(idgen.InvalidError, match="generate_for"):
            Photo.objects.bulk_create([Photo()])
        with pytest.raises(idgen.InvalidError, match="generate_for"):
            Ticket.objects.bulk_create([Ticket()], ignore_conflicts=True)
        assert Ticket.objects.create(number=1).spare is None
        early = Ticket()
        idgen.install(idgen.shared("sharded").for_shard(7))
        early.save()
        assert Photo().id % 1024 == early.number % 1024 == 7
    """,
}


def test_django_migrates_and_inserts_ids(tmp_path):
    def manage(*arguments):
        command = [sys.executable, "-m", "django", *arguments, "--settings", "settings"]
        subprocess.run(command, cwd=tmp_path, check=True, timeout=90)

    write(tmp_path, DJANGO_PROJECT)
    manage("makemigrations", "shop")
    migration = (tmp_path / "shop/migrations/0001_initial.py").read_text()
    assert "idgen.django.IdField(" in migration and "default=idgen.uuid7" in migration
    manage("migrate")
    manage("makemigrations", "--check")
    manage("shell", "--command", "import use, use_shards")


def test_the_workers_of_gunicorn_repeat_nothing_after_preload(tmp_path):
    application = """
        import json, os, time, idgen
        ids = idgen.Ids("snowflake", max_wait=20)
        ids.generate(), idgen.uuid7()
        def app(_, respond):
            respond("200 OK", [])
            time.sleep(0.01)
            made = ids.generate_batch(500) + [idgen.uuid7().int for _ in range(500)]
            return [json.dumps([os.getpid(), made]).encode()]
    """
    write(tmp_path, {"web.py": application})
    port = free_port()
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def ask(_):
        with opener.open(f"http://127.0.0.1:{port}/", timeout=60) as response:
            return json.load(response)

    command = [sys.executable, "-m", "gunicorn", "--preload", "--workers=3", "--max-requests=20", "web:app"]
    with subprocess.Popen([*command, f"--bind=127.0.0.1:{port}", "--no-control-socket"], cwd=tmp_path) as server:
        try:
            until(lambda: listens(port))
            with ThreadPoolExecutor(6) as pool:
                answers = list(pool.map(ask, range(100)))
        finally:
            server.terminate()
    assert len({pid for pid, _ in answers}) >= 5
    assert len({id for _, made in answers for id in made}) == 100_000


def test_the_types_follow_the_scheme(tmp_path):
    program = """
        from uuid import UUID
        from typing import assert_type
        import idgen
        assert_type(idgen.Ids("snowflake").generate(), int)
        assert_type(idgen.Ids("uuid-v7").generate_batch(1), list[UUID])
        assert_type(idgen.Ids.for_test("ulid").generate(), str)
        assert_type(idgen.Ids("orders.toml", id_type=str).generate(), str)
        assert_type(idgen.shared("snowflake").generate(), int)
        assert_type(idgen.shared("uuid-v7").generate(), UUID)
        assert_type(idgen.shared("ulid").generate(), str)
        assert_type(idgen.PublicIds("order").decode(""), int)
        assert_type(idgen.PublicIds("order", "uuid").decode(""), UUID)
        assert_type(idgen.PublicIds("order", "ulid").decode(""), str)
        public: idgen.PublicIds = idgen.PublicIds("order", "snowflake")
    """
    write(tmp_path, {"typed.py": program})
    subprocess.run([sys.executable, "-m", "mypy", "--strict", "typed.py"], cwd=tmp_path, check=True)
    assert idgen.Ids[int].__origin__ is idgen.Ids
