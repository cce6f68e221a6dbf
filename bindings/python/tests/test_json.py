"""Ids keep their digits through the real Django REST framework, Pydantic and SQLModel."""

import os
import subprocess
import sys
from pathlib import Path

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
        REST_FRAMEWORK = {"DEFAULT_SCHEMA_CLASS": "drf_spectacular.openapi.AutoSchema"}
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

        class Parcel(models.Model):
            code = IdField(unique=True)

        class Scan(models.Model):
            id = IdField(primary_key=True)
            parcel = models.ForeignKey(Parcel, models.CASCADE, to_field="code")
            kind = IdField(choices=[(2**62, "usual")], default=2**62, editable=True)
            user = models.ForeignKey(User, models.CASCADE, null=True)
    """,
    "shop/views.py": """
        from rest_framework import serializers, viewsets
        from shop.models import Parcel, Scan

        class ScanSerializer(serializers.ModelSerializer):
            user = serializers.PrimaryKeyRelatedField(read_only=True)
            class Meta:
                model, fields = Scan, "__all__"

        class Scans(viewsets.ModelViewSet):
            queryset, serializer_class = Scan.objects.all(), ScanSerializer

        class Parcels(Scans):
            queryset = Parcel.objects.all()
    """,
    "to_field.py": """
        import idgen
        from django.db import connection
        from django.test import override_settings
        from rest_framework import serializers, test
        from shop.models import Parcel, Scan, User
        from shop.views import Scans

        with connection.schema_editor() as editor:
            for model in (User, Parcel, Scan):
                editor.create_model(model)

        def post(code):
            request = test.APIRequestFactory().post("/", {"parcel": code}, format="json")
            return Scans.as_view({"post": "create"})(request).data["parcel"]

        idgen.install(idgen.Ids.for_test("snowflake"))
        for code in (2**62, 2**62 + 5, 7, -7):
            Parcel.objects.create(code=code)
            assert post(str(code)) == str(code)
        assert post(7) == "7"
        for number in (2**62, float(2**62 + 5)):
            assert "as a string" in post(number)[0]
        assert [post(wrong)[0].code for wrong in (7.5, [7], str(2**70))] == ["invalid", "invalid", "max_value"]
        with override_settings(IDGEN_JSON_NUMBERS=True):
            assert post(2**62 + 5) == 2**62 + 5

        class Related(serializers.PrimaryKeyRelatedField):
            pass

        class WithSubclass(serializers.ModelSerializer):
            serializer_related_field = Related
            class Meta:
                model, fields = Scan, ["parcel", "user"]

        def post_user(key):
            request = test.APIRequestFactory().post("/", {"parcel": 7, "user": key}, format="json")
            return Scans.as_view({"post": "create"}, serializer_class=WithSubclass)(request).data["user"]

        key = User.objects.create(id=2**62 + 5).id
        assert post_user(str(key)) == str(key)
        assert "as a string" in post_user(key)[0]
    """,
    "unrelated.py": """
        import sys
        from unittest import mock
        from django.contrib.auth.models import Permission
        from rest_framework import parsers, request, serializers, test

        def our_lines(task):
            lines = []
            def trace(frame, event, _):
                if frame.f_globals["__name__"] == "idgen.rest_framework":
                    lines.append(event)
                    return trace
            sys.settrace(trace)
            task()
            sys.settrace(None)
            return len(lines)

        def parse(size):
            post = test.APIRequestFactory().post("/", [{"count": 1}] * size, format="json")
            assert len(request.Request(post, parsers=[parsers.JSONParser()]).data) == size

        assert our_lines(lambda: parse(1000)) == our_lines(lambda: parse(1)) > 0

        def is_searched(text, encoding="utf-8"):
            content_type = f"application/json; charset={encoding}"
            post = test.APIRequestFactory().generic("POST", "/", text.encode(encoding), content_type)
            with mock.patch("idgen._native.integers_above", return_value=[]) as search:
                request.Request(post, parsers=[parsers.JSONParser()]).data
            return search.called

        large = 2**53
        assert not is_searched(f'{{"id": "{large}", "count": 999999999999999, "share": 0.{large}}}')
        for text in (f"{large}", f"[{large}]", f"[1,{large}]", f'{{"id":{large}}}', f"[\\n\\t{large}]"):
            assert is_searched(text), text
        assert is_searched(f"[{large}]", "utf-16")

        class Permissions(serializers.ModelSerializer):
            class Meta:
                model, fields = Permission, "__all__"

        first = our_lines(lambda: Permissions().fields)
        assert our_lines(lambda: Permissions().fields) < first / 2
    """,
    "schema.py": """
        from django.test import override_settings
        from django.urls import path
        from drf_spectacular.generators import SchemaGenerator
        from rest_framework import routers
        from shop.views import Parcels, Scans

        router = routers.SimpleRouter()
        router.register("scans", Scans)
        router.register("parcels", Parcels)
        urls = [*router.urls, path("own/<str:pk>/", Scans.as_view({"get": "retrieve"}))]

        for numbers, expected, choice in [(False, "string", str(2**62)), (True, "integer", 2**62)]:
            with override_settings(IDGEN_JSON_NUMBERS=numbers):
                schema = SchemaGenerator(patterns=urls).get_schema(public=True)
            types = schema["components"]["schemas"]
            scan = types["Scan"]["properties"]
            assert [scan[name]["type"] for name in ("id", "parcel", "user")] == [expected, expected, "integer"], scan
            assert (types["KindEnum"]["type"], types["KindEnum"]["enum"]) == (expected, [choice]), types
            keys = [schema["paths"][f"/{it}/{{id}}/"]["get"]["parameters"][0] for it in ("scans", "parcels", "own")]
            assert [key["schema"]["type"] for key in keys] == [expected, "integer", "string"], keys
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
    "declared.py": """
        from rest_framework import serializers
        from shop.models import Order

        class Hidden(serializers.IntegerField):
            def __init__(self, **options):
                super().__init__(write_only=True, **options)

        class Masked(serializers.ReadOnlyField):
            def to_representation(self, value):
                return "***"

        def serializer(extra={}, **declared):
            meta = type("Meta", (), {"model": Order, "fields": ["id", "user"], "extra_kwargs": extra})
            return type("Orders", (serializers.ModelSerializer,), {"Meta": meta, **declared})

        order = Order(id=5, user_id=6, short=1)
        assert serializer(id=Hidden())(order).data == {"user": "6"}
        assert serializer(id=Masked())(order).data["id"] == "***"
        assert serializer(id=serializers.IntegerField())(order).data["id"] == 5
        assert serializer(user=serializers.PrimaryKeyRelatedField(read_only=True))(order).data["user"] == 6
        assert serializer(extra={"id": {"write_only": True, "read_only": False}})(order).data == {"user": "6"}

        class Scoped(serializers.PrimaryKeyRelatedField):
            def get_queryset(self):
                return super().get_queryset().filter(is_active=True)

        class Shifted(serializers.PrimaryKeyRelatedField):
            def to_representation(self, value):
                return super().to_representation(value) + 1

        assert serializer(serializer_related_field=Scoped)(order).data["user"] == "6"
        assert serializer(serializer_related_field=Shifted)(order).data["user"] == 7
    """,
    "first.py": """
        import json
        from shop.models import Order

        first, second = Order(), Order()
        assert json.dumps(vars(second)["id"]) and type(vars(first)["id"]) is int and second.id > first.id
    """,
    "storeless.py": """
        import idgen, pytest
        from shop.models import Order

        order = Order()
        with pytest.raises(idgen.InvalidError, match="IDGEN_STORE is empty"):
            order.save()
    """,
    "exact.py": """
        import pydantic
        from django.test import override_settings
        from idgen.pydantic import Id64

        with override_settings(IDGEN_JSON_NUMBERS=True):
            assert pydantic.TypeAdapter(Id64).validate_json("1234567890123456789") == 1234567890123456789
    """,
    "graph.py": """
        import graphene
        from graphene_django import DjangoObjectType
        from shop.models import Order

        class OrderType(DjangoObjectType):
            class Meta:
                model, fields = Order, ["id", "count"]

        class Query(graphene.ObjectType):
            order = graphene.Field(OrderType, resolver=lambda *_: Order(id=2**60 + 1, short=1))

        found = graphene.Schema(Query).execute("{ order { id count } }").data
        assert found == {"order": {"id": str(2**60 + 1), "count": 3}}, found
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
    manage(tmp_path, "check", IDGEN_STATE=str(tmp_path / "unused"))
    assert not (tmp_path / "unused").exists()


def test_an_instance_gets_a_plain_id_at_once(tmp_path):
    write(tmp_path, PROJECT)
    manage(tmp_path, "shell", "--command", "import first")


def test_an_instance_without_a_store_fails_when_it_needs_its_id(tmp_path):
    write(tmp_path, PROJECT)
    manage(tmp_path, "shell", "--command", "import storeless", IDGEN_STORE="")


def test_the_rest_framework_keeps_what_the_app_declares(tmp_path):
    write(tmp_path, PROJECT)
    manage(tmp_path, "shell", "--command", "import declared")


def test_the_switch_lets_pydantic_read_exact_numbers(tmp_path, monkeypatch):
    write(tmp_path, PROJECT)
    manage(tmp_path, "shell", "--command", "import exact")
    monkeypatch.setenv("IDGEN_JSON_NUMBERS", "True")
    assert pydantic.TypeAdapter(Id64).validate_json("1234567890123456789") == 1234567890123456789


def test_the_rest_framework_writes_ids_and_references_as_strings(tmp_path):
    write(tmp_path, PROJECT)
    manage(tmp_path, "makemigrations", "shop")
    manage(tmp_path, "migrate")
    manage(tmp_path, "shell", "--command", "import use")


def test_each_kind_of_key_refuses_a_number_that_may_be_rounded(tmp_path):
    write(tmp_path, PROJECT)
    manage(tmp_path, "shell", "--command", "import to_field")


def test_endpoints_without_ids_run_next_to_none_of_our_python(tmp_path):
    write(tmp_path, PROJECT)
    manage(tmp_path, "shell", "--command", "import unrelated")


def test_the_openapi_schema_has_the_types_that_are_written(tmp_path):
    write(tmp_path, PROJECT)
    manage(tmp_path, "shell", "--command", "import schema")


def test_each_relation_behaves_as_with_a_plain_bigint(tmp_path):
    subprocess.run([sys.executable, Path(__file__).with_name("like_django.py")], cwd=tmp_path, check=True, timeout=180)


def test_django_ninja_reads_and_writes_ids_as_strings(tmp_path):
    write(tmp_path, PROJECT)
    manage(tmp_path, "shell", "--command", "import api")


def test_graphene_writes_ids_as_strings(tmp_path):
    write(tmp_path, PROJECT)
    manage(tmp_path, "shell", "--command", "import graph")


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
