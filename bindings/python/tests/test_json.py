"""Ids keep their digits through the real Django REST framework, Pydantic and SQLModel."""

import os
import subprocess
import sys

import pydantic
import pytest
import sqlmodel
from conftest import write
from idgen.pydantic import Id64
from sqlalchemy.dialects import postgresql
from sqlalchemy.schema import CreateTable

PROJECT = {
    "settings.py": """
        INSTALLED_APPS = ["django.contrib.auth", "django.contrib.contenttypes", "shop"]
        DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "shop.db"}}
        AUTH_USER_MODEL = "shop.User"
    """,
    "shop/__init__.py": "",
    "shop/models.py": """
        from django.contrib.auth.models import AbstractUser
        from django.db import models
        from idgen.django import IdField

        class User(AbstractUser):
            id = IdField(primary_key=True)

        class Order(models.Model):
            id = IdField(primary_key=True)
            short = IdField(scheme="js53")
            user = models.ForeignKey(User, models.CASCADE)
            readers = models.ManyToManyField(User, related_name="+")
            count = models.BigIntegerField(default=3)
    """,
    "use.py": """
        import copy, json, pickle
        from rest_framework import decorators, generics, response, serializers, test
        from shop.models import Order, User

        user = User(username="first")
        copies = [copy.copy(user), copy.deepcopy(user), pickle.loads(pickle.dumps(user))]
        user.save()
        assert type(user.id) is int and [it.id for it in copies] == [user.id] * 3

        class Orders(serializers.ModelSerializer):
            class Meta:
                model, fields = Order, ["id", "pk", "short", "user", "user_id", "readers", "count"]

        def post(user):
            request = test.APIRequestFactory().post("/", {"user": user, "readers": [user]}, format="json")
            return json.loads(generics.CreateAPIView.as_view(serializer_class=Orders)(request).render().content)

        sent, order, text = post(str(user.id)), Order.objects.get(), str(user.id)
        assert [*sent.values()] == [str(order.id), str(order.id), order.short, text, text, [text], 3], sent
        assert str(post(user.id)).count("as a string") == 2
        assert Orders(data={"user": user.id, "readers": [user.id]}).is_valid()

        @decorators.api_view(["POST"])
        def bare(request):
            request.data["user"] = user.id
            checked = Orders(data=request.data)
            return response.Response([checked.is_valid(), *checked.errors])

        request = test.APIRequestFactory().post("/", {"readers": [user.id]}, format="json")
        assert bare(request).data == [False, "readers"]
    """,
    "api.py": """
        import ninja.testing
        from idgen.pydantic import Id64
        from shop.models import Order

        class Shown(ninja.ModelSchema):
            id: Id64
            class Meta:
                model, fields = Order, ["count"]

        api = ninja.NinjaAPI()

        @api.post("/", response=Shown)
        def follow(request, given: Shown):
            return Order(id=given.id + 1, short=1)

        client = ninja.testing.TestClient(api)
        assert client.post("/", json={"id": str(2**60)}).json() == {"id": str(2**60 + 1), "count": 3}
        assert client.post("/", json={"id": 2**60}).status_code == 422
    """,
}


def manage(folder, *arguments, **variables):
    command = [sys.executable, "-m", "django", *arguments, "--settings", "settings"]
    subprocess.run(command, cwd=folder, env=os.environ | variables, check=True, timeout=180)


def test_the_checks_of_django_need_no_store(tmp_path):
    write(tmp_path, PROJECT)
    manage(tmp_path, "check", IDGEN_STORE="")


def test_the_rest_framework_writes_ids_and_references_as_strings(tmp_path):
    write(tmp_path, PROJECT)
    manage(tmp_path, "makemigrations", "shop")
    manage(tmp_path, "migrate")
    manage(tmp_path, "shell", "--command", "import use")


def test_django_ninja_reads_and_writes_ids_as_strings(tmp_path):
    write(tmp_path, PROJECT)
    manage(tmp_path, "shell", "--command", "import api")


def test_pydantic_refuses_a_json_number_that_may_be_rounded():
    ids = pydantic.TypeAdapter(Id64)
    assert ids.validate_json(str(2**53 - 1)) == 2**53 - 1
    with pytest.raises(pydantic.ValidationError, match="as a string"):
        ids.validate_json("924381276358754300")


def test_sqlmodel_gives_64_bits_to_ids():
    class Row(sqlmodel.SQLModel, table=True):
        id: Id64 = sqlmodel.Field(primary_key=True)
        parent: Id64 | None = None
        count: int

    table = str(CreateTable(Row.__table__).compile(dialect=postgresql.dialect()))
    assert "id BIGSERIAL" in table and "parent BIGINT" in table and "count INTEGER" in table
