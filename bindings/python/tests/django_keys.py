"""Compares `IdField` with `BigAutoField`, and runs the guide's recipes for other Django packages.

Django has one set of apps for a process, so `test_auto_keys.py` runs this file as a program.
"""

import copy
import os
import sys
import types
from collections.abc import Callable
from functools import partial
from typing import Any

import django
import guide
import idgen
import pytest
import tablib
from django import forms
from django.conf import settings
from django.core import serializers
from django.db import DataError, connection, models
from idgen.django import IdField
from psycopg.conninfo import conninfo_to_dict

APPS = ["automatic", "ours", "recipes"]
UPSERT = {"update_conflicts": True, "unique_fields": ["name"], "update_fields": ["count"]}


def configure(address: str) -> None:
    for app in APPS:
        sys.modules[app] = types.ModuleType(app)
        sys.modules[app].__path__ = [os.getcwd()]

    options = conninfo_to_dict(address)
    database = {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname"), "OPTIONS": options}
    settings.configure(INSTALLED_APPS=["django.contrib.contenttypes", "taggit", *APPS], DATABASES={"default": database})
    django.setup()


def create_tables(*classes: Any) -> None:
    with connection.schema_editor() as editor:
        for model in classes:
            editor.create_model(model)


def new_model(app: str, title: str, base: type = models.Model, **fields: Any) -> Any:
    model = type(title, (base,), {"__module__": app, **fields})
    create_tables(model)
    return model


def save_with(row: Any, **values: Any) -> None:
    for name, value in values.items():
        setattr(row, name, value)
    row.save()


def operations(Order: Any, Gift: Any) -> dict[str, Callable[[Any], Any]]:
    """Each operation gets the only row of the table, whose name is "old"."""
    orders = Order.objects
    Form = forms.modelform_factory(Order, fields=["name"])

    def key_of(row: Any) -> str:
        if row.pk is None:
            return "`pk` is `None`"
        return "`pk` is the row's" if orders.filter(pk=row.pk, name=row.name).exists() else "`pk` matches no row"

    def bulk_create(name: str, **options: Any) -> str:
        return key_of(orders.bulk_create([Order(name=name, count=1)], **options)[0])

    def save_copy(row: Any) -> None:
        row._state.adding = True
        save_with(row, pk=None, id=None, name="copy")

    def save_subclass(keyword: str) -> str:
        gift = Gift(**{keyword: 9999})
        gift.save()
        return "`pk` is kept" if gift.pk == 9999 else "`pk` is replaced"

    def copy_template(_: Any) -> None:
        template = Order()
        for name in ("a", "b"):
            save_with(copy.copy(template), name=name)

    def load(**record: Any) -> None:
        for loaded in serializers.deserialize("python", [{"model": Order._meta.label, **record}]):
            loaded.save()

    def save_formset(old: Any) -> None:
        data = {"TOTAL_FORMS": 3, "INITIAL_FORMS": 1, "0-id": old.pk, "0-name": "a", "1-name": "b", "2-name": "new"}
        Formset = forms.modelformset_factory(Order, Form)
        Formset({f"form-{name}": str(value) for name, value in data.items()}).save()

    def save_inline(parent: Any) -> None:
        Formset = forms.inlineformset_factory(Order, Order, Form)
        formset = Formset({"f-TOTAL_FORMS": "1", "f-INITIAL_FORMS": "0", "f-0-name": "a"}, instance=parent, prefix="f")
        assert formset.is_valid()
        parent.save()
        formset.save()

    def save_parent_later(_: Any) -> str:
        child = Order(name="child", parent=Order())
        child.parent.save()
        child.save()
        return key_of(orders.get(name="child").parent)

    def insert_with_sql(_: Any) -> None:
        with connection.cursor() as cursor:
            cursor.execute(f"INSERT INTO {Order._meta.db_table} (name, count) VALUES ('new', 0)")

    return {
        "`Order()`": lambda _: key_of(Order()),
        "`Order().save()`": lambda _: Order().save(),
        "`Order(pk=None).save()`": lambda _: Order(pk=None).save(),
        "`Order(pk=unused).save()`": lambda _: Order(pk=9999).save(),
        "`Order(pk=existing).save()`": lambda old: Order(pk=old.pk).save(),
        "`Order(pk=existing).save(update_fields=…)`": lambda old: Order(pk=old.pk).save(update_fields=["name"]),
        "`save(force_update=True)`": lambda old: Order(pk=old.pk).save(force_update=True),
        "`save(force_insert=True)`": lambda _: Order().save(force_insert=True),
        "saving a loaded instance": lambda old: save_with(old, count=1),
        "saving a deferred instance": lambda _: save_with(orders.only("count").get(), count=1),
        "saving after `delete()`": lambda old: (old.delete(), old.save()),
        "saving a stale instance": lambda old: (orders.all().delete(), save_with(old, count=1)),
        "`_state.adding`": lambda old: f"{Order()._state.adding} and {old._state.adding}",
        "`Order().delete()`": lambda _: Order().delete(),
        "`create`": lambda _: key_of(orders.create()),
        "`get_or_create` of a new row": lambda _: key_of(orders.get_or_create(name="new")[0]),
        "`get_or_create` of an old row": lambda _: key_of(orders.get_or_create(name="old")[0]),
        "`update_or_create` of a new row": lambda _: key_of(orders.update_or_create(pk=None)[0]),
        "`update_or_create` of an old row": lambda old: key_of(orders.update_or_create({"count": 1}, pk=old.pk)[0]),
        "`update`": lambda _: orders.update(count=1),
        "copying a row": save_copy,
        "copying a row with only `pk = None`": lambda old: save_with(old, pk=None, name="copy"),
        "copying a row of a subclass": lambda _: save_copy(Gift.objects.create()),
        "saving two copies of an unsaved instance": copy_template,
        "`Subclass(order_ptr=existing).save()`": lambda old: Gift(order_ptr=old).save(),
        "`Subclass(pk=unused).save()`": lambda _: save_subclass("pk"),
        "`Subclass(id=unused).save()`": lambda _: save_subclass("id"),
        "`bulk_create`": lambda _: bulk_create("new"),
        "`bulk_create` in batches": lambda _: orders.bulk_create([Order(name=name) for name in "abc"], batch_size=2),
        "`bulk_create(ignore_conflicts=True)`, no conflict": lambda _: bulk_create("new", ignore_conflicts=True),
        "`bulk_create(ignore_conflicts=True)`, conflict": lambda _: bulk_create("old", ignore_conflicts=True),
        "`bulk_create(update_conflicts=True)`, no conflict": lambda _: bulk_create("new", **UPSERT),
        "`bulk_create(update_conflicts=True)`, conflict": lambda _: bulk_create("old", **UPSERT),
        "`bulk_update`": lambda old: orders.bulk_update([Order(pk=old.pk)], ["name"]),
        "`bulk_update` of unsaved instances": lambda _: orders.bulk_update([Order()], ["name"]),
        "`create` through a relation": lambda old: key_of(old.order_set.create()),
        "`add(bulk=False)`": lambda old: old.order_set.add(Order(), bulk=False),
        "`create` through a many-to-many relation": lambda old: key_of(old.peers.create()),
        "saving a parent after assigning it": save_parent_later,
        "saving a reference to an unsaved instance": lambda old: save_with(old, parent=Order()),
        "a form for a new row": lambda _: key_of(Form({"name": "a"}).save()),
        "a form for an old row": lambda old: key_of(Form({"name": "a"}, instance=old).save()),
        "a formset": save_formset,
        "an inline formset of an old row": save_inline,
        "an inline formset of a new row": lambda _: save_inline(Order()),
        "a fixture with a key": lambda old: load(pk=old.pk, fields={"name": "a"}),
        "a fixture without a key": lambda _: load(fields={"name": "a"}),
        "a fixture with a natural key": lambda _: load(fields={"name": "old", "count": 1}),
        "raw `INSERT` without an id": insert_with_sql,
    }


class ByName(models.Manager):
    def get_by_natural_key(self, name: str) -> Any:
        return self.get(name=name)


def outcomes(app: str, key: type) -> dict[str, str]:
    Order = new_model(
        app,
        "Order",
        id=key(primary_key=True),
        name=models.TextField(unique=True, default="new"),
        count=models.IntegerField(default=0),
        parent=models.ForeignKey("self", models.CASCADE, null=True),
        peers=models.ManyToManyField("self"),
        objects=ByName(),
        natural_key=lambda row: (row.name,),
    )
    Gift = new_model(app, "Gift", Order)

    def read_rows() -> dict[int, Any]:
        return {row["id"]: row for row in Order.objects.values()}

    found = {}
    for name, operation in operations(Order, Gift).items():
        Order.objects.all().delete()
        old = Order.objects.create(name="old")
        found[name] = guide.outcome(partial(operation, old), read_rows)
    return found


def run_recipe(heading: str) -> dict[str, Any]:
    names = {"__name__": "recipes", "models": models, "IdField": IdField}
    exec(guide.recipe(heading), names)  # noqa: S102 - our own guide
    return names


def check_spreadsheets() -> None:
    from import_export.formats.base_formats import XLSX
    from import_export.resources import modelresource_factory

    Product = new_model(
        "recipes",
        "Product",
        id=IdField(primary_key=True),
        name=models.TextField(),
        parent=models.ForeignKey("self", models.CASCADE, null=True),
        similar=models.ManyToManyField("self", blank=True),
    )
    products = Product.objects.order_by("id")

    # The neighbours of this id are rounded to it.
    first = 925 * 10**15
    rows = [(first, "pen", None), (first + 1, "cup", first), (first + 2, "hat", first + 1)]
    products.bulk_create(Product(*row) for row in rows)
    products[0].similar.add(first + 2)

    resource = modelresource_factory(Product)()

    def import_xlsx(dataset: tablib.Dataset) -> Any:
        return resource.import_data(XLSX().create_dataset(XLSX().export_data(dataset)))

    # The admin site passes this option for spreadsheets.
    exported = resource.export(products.all(), force_native_type=True)
    assert import_xlsx(exported).totals["update"] == len(rows)
    assert list(products.values_list()) == rows
    assert [product.id for product in products[0].similar.all()] == [first + 2]

    # A spreadsheet from an earlier release, and one that someone has saved as CSV.
    for column in ("id", "parent", "similar"):
        for cell in (first + 1, "9.25E+17"):
            row = {"id": str(first + 2), "name": "wrong", "parent": "", "similar": "", column: cell}
            result = import_xlsx(tablib.Dataset([*row.values()], headers=[*row]))
            assert result.has_errors() or result.has_validation_errors(), (column, cell)
            assert "wrong" not in products.values_list("name", flat=True), (column, cell)

    # Other numbers stay numbers.
    Stock = new_model("recipes", "Stock", id=models.BigAutoField(primary_key=True), count=models.BigIntegerField())
    assert modelresource_factory(Stock)().export([Stock(7, first)], force_native_type=True)[0] == (7, first)


def check_generic_relations() -> None:
    from django.contrib.contenttypes.models import ContentType
    from taggit.managers import TaggableManager
    from taggit.models import Tag, TaggedItem

    create_tables(ContentType, Tag, TaggedItem)
    Note = new_model("recipes", "Note", id=IdField(primary_key=True), tags=TaggableManager())
    with pytest.raises(DataError, match="integer out of range"):
        Note.objects.create().tags.add("news")

    recipe = run_recipe("Generic relations")
    create_tables(recipe["BigTaggedItem"], recipe["Post"])
    post = recipe["Post"].objects.create()
    post.tags.add("news")
    assert recipe["Post"].objects.get(tags__name="news") == post


if __name__ == "__main__":
    configure(sys.argv[1])
    idgen.install(idgen.Ids.for_test("snowflake"))

    check_spreadsheets()
    check_generic_relations()
    guide.check_differences(
        "Differences from `BigAutoField`", outcomes("automatic", models.BigAutoField), outcomes("ours", IdField)
    )
