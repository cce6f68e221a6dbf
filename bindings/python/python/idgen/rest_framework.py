"""Makes Django REST framework serialise 64-bit ids as strings. A model with an `IdField` imports this module."""

import sys
from contextvars import ContextVar
from functools import lru_cache
from importlib.util import find_spec
from typing import Any

from django.core.exceptions import FieldDoesNotExist
from django.db.models import ForeignKey
from rest_framework import serializers
from rest_framework.request import Request

from idgen import _native
from idgen._types import ROUNDED, SAFE_INTEGER, allows_json_numbers

__all__ = ["IdField"]

LARGEST = (1 << 63) - 1
# The classes that the framework chooses for an id.
USUAL = (serializers.IntegerField, serializers.ReadOnlyField, serializers.BigIntegerField)
HAS_SPECTACULAR = find_spec("drf_spectacular") is not None
# Turns each digit into 0, and each character that can precede a JSON number into a space.
SHAPES = bytes.maketrans(b"123456789[,:\t\r\n", b"000000000      ")

# The large numbers in the last JSON body, by their identity: an equal number from Python is exact.
sent: ContextVar[dict[int, int]] = ContextVar("sent")


class IdField(serializers.CharField):
    """An int in Python and a string in JSON."""

    def __init__(self, **kwargs: Any) -> None:
        super().__init__(**kwargs)
        self.number = serializers.IntegerField(min_value=0, max_value=LARGEST)

    def to_internal_value(self, data: Any) -> Any:
        refuse_if_rounded(data)
        return self.number.run_validation(data)


class IdSlugField(serializers.SlugRelatedField):  # type: ignore[type-arg]
    """A foreign key whose `to_field` is an id."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        describe(self, str)

    def to_internal_value(self, data: Any) -> Any:
        refuse_if_rounded(data)
        number: Any = serializers.IntegerField(min_value=-LARGEST - 1, max_value=LARGEST).run_validation(data)
        return super().to_internal_value(number)

    def to_representation(self, value: Any) -> Any:
        id = super().to_representation(value)
        return None if id is None else str(id)


class IdChoiceField(serializers.ChoiceField):
    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        texts = [(text, self.choices[value]) for text, value in self.choice_strings_to_values.items()]
        describe(self, serializers.ChoiceField(texts, allow_null=self.allow_null))

    def to_representation(self, value: Any) -> Any:
        return str(super().to_representation(value))


# The other classes that the framework can choose for an id, and ours in their place.
OURS: dict[type, Any] = {serializers.SlugRelatedField: IdSlugField, serializers.ChoiceField: IdChoiceField}


def refuse_if_rounded(data: Any) -> None:
    is_sent = id(data) in sent.get({}) and not allows_json_numbers()
    if is_sent or (isinstance(data, float) and abs(data) > SAFE_INTEGER):
        raise serializers.ValidationError(ROUNDED)


def is_plain_relation(field: Any) -> bool:
    """Whether a relation leaves the conversion of its key to the framework. An override may rely on an int."""
    base = serializers.PrimaryKeyRelatedField
    if not isinstance(field, base) or field.pk_field is not None:
        return False

    conversions = ("to_representation", "to_internal_value")
    return all(getattr(type(field), name) is getattr(base, name) for name in conversions)


def describe(field: Any, like: Any) -> None:
    """Gives a field its type in drf-spectacular, which would take the integer of the model."""
    if HAS_SPECTACULAR:
        from drf_spectacular.utils import extend_schema_field

        extend_schema_field(like)(field)


@lru_cache(maxsize=10_000)
def holds_ids(model: Any, source: str) -> bool:
    """Whether this path from a model leads to an `IdField`, also through foreign keys."""
    for name in source.split("."):
        if model is None:
            return False
        reverse = {relation.get_accessor_name(): relation for relation in model._meta.related_objects}
        try:
            field = model._meta.pk if name == "pk" else reverse.get(name) or model._meta.get_field(name)
        except FieldDoesNotExist:
            return False
        model = field.related_model
    if model is None:
        return getattr(field, "is_text_in_json", False)
    return holds_ids(model, field.target_field.name if isinstance(field, ForeignKey) else "pk")


def get_fields(self: Any) -> Any:
    """Changes only the fields that the framework has built, and whose values it converts itself."""
    fields = usual_fields(self)
    built = {name: field for name, field in fields.items() if name not in self._declared_fields}
    with_ids = {name: field for name, field in built.items() if holds_ids(self.Meta.model, field.source or name)}
    if not with_ids or allows_json_numbers():
        return fields

    extra = self.get_extra_kwargs()
    for name, field in with_ids.items():
        if "coerce_to_string" in extra.get(name, ()):
            continue
        single: Any = getattr(field, "child_relation", field)
        if is_plain_relation(single):
            single.pk_field = IdField()
            single.pk_field.bind(name, self)
        elif type(field) in USUAL:
            fields[name] = as_text(field)
        elif ours := OURS.get(type(field)):
            fields[name] = ours(**vars(field)["_kwargs"])
    return fields


def build_field(self: Any, field_name: str, info: Any, model_class: Any, nested_depth: int) -> Any:
    """drf-spectacular asks a bare serializer for the type of a column. For a URL's parameter it has no direction."""
    if type(self) is serializers.ModelSerializer:
        is_parameter = sys._getframe(1).f_locals.get("direction", "") is None
        if is_parameter and holds_ids(model_class, field_name) and not allows_json_numbers():
            return IdField, {"help_text": model_class._meta.get_field(field_name).help_text}
    return usual_field(self, field_name, info, model_class, nested_depth)


def as_text(field: Any) -> IdField:
    options = {**vars(field)["_kwargs"], "read_only": field.read_only}
    least, greatest = options.pop("min_value", None), options.pop("max_value", None)
    options.pop("coerce_to_string", None)
    text = IdField(**options)
    text.number = serializers.IntegerField(
        min_value=max(least or 0, 0),
        max_value=LARGEST if greatest is None else greatest,
        error_messages=options.get("error_messages"),
    )
    return text


def may_have_large_numbers(text: bytes) -> bool:
    """Looks for 16 digits that do not begin a string. This is much faster than a search of the parsed body."""
    # Zero bytes mean UTF-16 or compression.
    if not text or b"\0" in text:
        return True
    return b" " + b"0" * 16 in (b" " + text).translate(SHAPES)


def parse(request: Request) -> Any:
    body, files = usual_parse(request)
    if "json" in (request.content_type or ""):
        # Django keeps the bytes for the framework's own parser. Other parsers may read a stream.
        text = getattr(request._request, "_body", b"")
        numbers = _native.integers_above(SAFE_INTEGER, body) if may_have_large_numbers(text) else []
        sent.set({id(number): number for number in numbers})
    return body, files


# Many views give their serializer no request, so it cannot ask where its data came from.
usual_parse = vars(Request)["_parse"]
Request._parse = parse  # type: ignore[attr-defined]

# The framework's table of field types would miss foreign keys, and names such as `pk` and `order_id`.
usual_fields = serializers.ModelSerializer.get_fields
serializers.ModelSerializer.get_fields = get_fields  # type: ignore[method-assign]

usual_field = serializers.ModelSerializer.build_field
serializers.ModelSerializer.build_field = build_field  # type: ignore[method-assign]
