"""Compares `IdField` with a `BigIntegerField` that has the same ids, in each kind of relation.

Django has one set of apps for a process, so `test_json.py` runs this file as a program.
"""

import json
import os
import pickle
import re
import sys
import types

import django
import idgen
from django.conf import settings

for label in ("ours", "plain"):
    sys.modules[label] = types.ModuleType(label)
    sys.modules[label].__path__ = [os.getcwd()]
settings.configure(
    INSTALLED_APPS=["ours", "plain"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}},
)
django.setup()

# These need the settings.
from django import forms
from django.core import serializers as fixtures
from django.db import connection, models
from idgen.django import IdField
from rest_framework import renderers, serializers

CHOICE = 2**62


def plain_field(**options):
    usual = {"default": lambda: idgen.shared("snowflake").generate(), "editable": False}
    return models.BigIntegerField(**usual | options)


def define(app, field):
    """Returns models with each kind of column and relation, each after those that it refers to."""
    made = []

    def model(name, base=models.Model, meta=(), **fields):
        if base is models.Model and not any(it.primary_key for it in fields.values()):
            fields["id"] = field(primary_key=True)
        fields |= {"__module__": app, "Meta": type("Meta", (), {"app_label": app, **dict(meta)})}
        made.append(type(name, (base,), fields))
        setattr(sys.modules[app], name, made[-1])
        return made[-1]

    number = models.IntegerField(default=7, unique=True)
    root = model("Root", code=field(unique=True), given=field(editable=True), count=models.IntegerField(default=3))
    model("ByNumber", to=models.ForeignKey(model("Numbered", n=number), models.CASCADE, to_field="n"))
    model(
        "Columns",
        empty=field(null=True, default=None, editable=True, blank=True),
        own=field(editable=True, unique=True),
    )
    model("Choice", kind=field(choices=[(CHOICE, "one")], default=CHOICE, editable=True))
    targets = [
        root,
        model("Child", root),
        model("Proxy", root, {"proxy": True}),
        model("Twin", of=models.OneToOneField(root, models.CASCADE, primary_key=True)),
    ]
    for target in targets:
        name = target.__name__
        model(f"Many{name}", to=models.ForeignKey(target, models.CASCADE))
        model(f"Maybe{name}", to=models.ForeignKey(target, models.CASCADE, null=True, blank=True))
        model(f"One{name}", to=models.OneToOneField(target, models.CASCADE))
        model(f"Set{name}", to=models.ManyToManyField(target))
    model("ByCode", to=models.ForeignKey(root, models.CASCADE, to_field="code"))
    model("Tree", to=models.ForeignKey("self", models.CASCADE, null=True, blank=True))
    club = model("Club", to=models.ManyToManyField(root, through="Member"))
    pair = {"club": models.ForeignKey(club, models.CASCADE), "root": models.ForeignKey(root, models.CASCADE)}
    model("Member", meta={"unique_together": [("club", "root")]}, **pair)
    return made


def fill(made):
    """Creates the tables, and returns a row of each."""
    with connection.schema_editor() as editor:
        for model in made:
            if not model._meta.proxy:
                editor.create_model(model)
    rows = {}
    for model in made:
        keys = [it for it in model._meta.fields if it.is_relation and not it.auto_created]
        row = rows[model] = model.objects.create(**{it.name: rows.get(it.related_model) for it in keys})
        for many in model._meta.many_to_many:
            if many.remote_field.through._meta.auto_created:
                getattr(row, many.name).add(rows[many.related_model])
    return rows.values()


def in_django(row):
    model = type(row)
    form = forms.modelform_factory(model, fields="__all__")
    yield list(model.objects.values()), forms.model_to_dict(row), pickle.loads(pickle.dumps(row)).pk
    yield model.objects.only("pk").get(pk=str(row.pk)).pk, list(model.objects.in_bulk([row.pk]))
    yield str(form(instance=row)), form({name: form(instance=row)[name].value() for name in form.base_fields}).errors
    for kind in ("json", "xml", "python"):
        dumped = fixtures.serialize(kind, [row])
        yield dumped, [(it.object.pk, it.m2m_data) for it in fixtures.deserialize(kind, dumped)]


def in_rest_framework(row):
    """Yields each dump as JSON, and what the same serializer makes of it."""
    about = type(row)._meta
    reverse = [name for it in about.related_objects if hasattr(row, name := it.get_accessor_name())]
    names = ["pk", *(it.attname for it in about.fields), *reverse]
    for options in ({"fields": "__all__"}, {"fields": "__all__", "depth": 2}, {"fields": [*dict.fromkeys(names)]}):
        meta = type("Meta", (), {"model": type(row), **options})
        serializer = type("Serializer", (serializers.ModelSerializer,), {"Meta": meta})
        dumped = json.loads(renderers.JSONRenderer().render(serializer(row).data))
        loads = []
        for instance, data in [(row, dumped), (None, dumped), (row, {}), (row, dict.fromkeys(dumped))]:
            loaded = serializer(instance, data=data)
            loads.append((loaded.is_valid(), list(loaded.errors), dict(loaded.validated_data)))
        yield dumped, loads


def results(app, field):
    with idgen.Ids.for_test("snowflake") as ids:
        idgen.install(ids)
        rows = fill(define(app, field))
        return [(row, repr(list(in_django(row))).replace(app, "app"), list(in_rest_framework(row))) for row in rows]


def with_texts(dumped):
    return json.loads(re.sub(r"\d{16,}", r'"\g<0>"', json.dumps(dumped)))


differences = []
for (row, *ours), (_, *plain) in zip(results("ours", IdField), results("plain", plain_field), strict=True):
    pairs = [(ours[0], plain[0])]
    for (our_dump, our_loads), (plain_dump, plain_loads) in zip(ours[1], plain[1], strict=True):
        pairs += [(our_dump, with_texts(plain_dump)), (repr(our_loads), repr(plain_loads))]
    differences += [f"{row!r}:\n  {one}\n  {other}" for one, other in pairs if one != other]
sys.exit("\n".join(differences) or None)
