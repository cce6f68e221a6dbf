"""Wherever a type can stand in Pydantic, `Id64` does what `int` does, except that JSON gets a string."""

import dataclasses
import json
from collections import deque
from collections.abc import Mapping, Sequence
from decimal import Decimal
from enum import IntEnum
from itertools import product
from typing import Annotated, Any, Literal, NamedTuple, TypedDict
from uuid import UUID

import numpy
import pydantic
import pytest
from idgen.pydantic import Id64
from pydantic import BaseModel, Field, RootModel, TypeAdapter, create_model

ID = 2**62 + 5


class Author(BaseModel):
    number: int
    note: str = Field("private", exclude=True)


class Page[T](BaseModel):
    item: T


def model(hole, value):
    kind = create_model("Model", id=(hole, Field(alias="ID")), hidden=(hole, Field(value, exclude=True)))
    return kind, kind(ID=value)


def dataclass(hole, value):
    kind = dataclasses.make_dataclass("Data", [("id", hole)])
    return kind, kind(value)


def named_tuple(hole, value):
    class Pair(NamedTuple):
        id: hole
        count: int

    return Pair, Pair(value, 3)


def computed(hole, value):
    class Computed(BaseModel):
        @pydantic.computed_field
        def id(self) -> hole:
            return value

    return Computed, Computed()


def wrapped(hole, value):
    class Wrapped(BaseModel):
        id: hole

        @pydantic.field_serializer("*", mode="wrap")
        def unchanged(self, value, usual):
            return usual(value)

    return Wrapped, Wrapped(id=value)


# Each takes a type and its value, and returns a type around it and its value.
CONTAINERS = {
    "bare": lambda hole, value: (hole, value),
    "optional": lambda hole, value: (hole | None, value),
    "list": lambda hole, value: (list[hole], [value, value]),
    "sequence": lambda hole, value: (Sequence[hole], (value,)),
    "deque": lambda hole, value: (deque[hole], deque([value])),
    "tuple": lambda hole, value: (tuple[str, hole, int], ("a", value, 3)),
    "dict": lambda hole, value: (dict[str, hole], {"a": value}),
    "typed dict": lambda hole, value: (TypedDict("Typed", {"id": hole}), {"id": value}),
    "one or many": lambda hole, value: (hole | dict[str, list[hole]], {"a": [value]}),
    "generic": lambda hole, value: (Page[hole], Page[hole](item=value)),
    "root": lambda hole, value: (RootModel[hole], RootModel[hole](value)),
    "model": model,
    "dataclass": dataclass,
    "named tuple": named_tuple,
    "computed": computed,
    "wrapped": wrapped,
}

OTHERS = [
    (None, None),
    (str, "slug"),
    (bool, True),
    (float, 1.5),
    (Decimal, Decimal("1.5")),
    (UUID, UUID(int=7)),
    (Literal["me"], "me"),
    (list[int], [6, 7]),
    (Author, Author(number=5)),
]


def members(id):
    """Yields each type that has the id directly, with a value."""
    yield id, ID
    yield id | list[id], [ID, ID + 1]
    yield frozenset[id], frozenset([ID])
    yield dict[id, int], {ID: 3}
    yield Mapping[id | None, id], {ID: ID + 1}
    yield dict[id | str, int], {ID: 1, "slug": 2}
    for extra in (Field(gt=0), Field(strict=False), pydantic.AfterValidator(abs)):
        yield Annotated[id, extra], ID
    yield Annotated[id, pydantic.WrapSerializer(lambda value, usual: usual(value))], ID
    for other, value in OTHERS:
        yield from product([id | other, other | id], [ID, value])


def with_texts(value):
    if isinstance(value, dict):
        return {key: with_texts(item) for key, item in value.items()}
    if isinstance(value, list):
        return [with_texts(item) for item in value]
    return str(value) if isinstance(value, int) and value >= ID else value


def plain_data(adapter, value):
    return adapter.dump_python(value, by_alias=True)


@pytest.mark.parametrize("container", CONTAINERS)
def test_dumps_equal_those_of_int(container):
    for ours, plain in zip(members(Id64), members(int), strict=True):
        (our_type, our_value), (plain_type, plain_value) = CONTAINERS[container](*ours), CONTAINERS[container](*plain)
        our, original = TypeAdapter(our_type), TypeAdapter(plain_type)
        for options in ({}, {"by_alias": True}, {"exclude_none": True}, {"round_trip": True}):
            assert our.dump_python(our_value, **options) == original.dump_python(plain_value, **options), plain_type
            expected = with_texts(json.loads(original.dump_json(plain_value, **options)))
            assert json.loads(our.dump_json(our_value, **options)) == expected, plain_type
            assert our.dump_python(our_value, mode="json", **options) == expected, plain_type


@pytest.mark.parametrize("container", CONTAINERS)
def test_loads_equal_those_of_int(container):
    for ours, plain in zip(members(Id64), members(int), strict=True):
        (our_type, our_value), (plain_type, plain_value) = CONTAINERS[container](*ours), CONTAINERS[container](*plain)
        our, original = TypeAdapter(our_type), TypeAdapter(plain_type)
        expected = plain_data(original, original.validate_python(plain_data(original, plain_value)))
        assert plain_data(our, our.validate_python(plain_data(our, our_value))) == expected, plain_type
        # A key of JSON is always a string, so a plain int comes back as one.
        if plain[0] != dict[int | str, int]:
            text = our.dump_json(our_value, by_alias=True)
            expected = plain_data(original, original.validate_json(original.dump_json(plain_value, by_alias=True)))
            assert plain_data(our, our.validate_json(text)) == expected, plain_type


def test_the_differences_that_the_guide_lists():
    assert TypeAdapter(Id64 | str).validate_python("5") == 5
    assert TypeAdapter(str | Id64).validate_json('"5"') == 5
    assert Page[Id64](item=5).model_dump_json(serialize_as_any=True) == '{"item":5}'
    assert TypeAdapter(Annotated[Id64, Field(strict=True)]).validate_python("5") == 5
    assert TypeAdapter(dict[str, Any]).dump_json({"id": TypeAdapter(Id64).validate_python(5)}) == b'{"id":5}'


@pytest.mark.parametrize("value", [IntEnum("Known", {"ROOT": ID}).ROOT, type("OrderId", (int,), {})(ID)])
@pytest.mark.parametrize("strict", [False, True])
def test_a_subclass_of_int_becomes_what_it_does_in_an_int(value, strict):
    ours, plain = TypeAdapter(Id64), TypeAdapter(int)
    assert type(ours.validate_python(value, strict=strict)) is type(plain.validate_python(value, strict=strict))
    assert type(ours.dump_python(value)) is type(plain.dump_python(value))
    assert json.loads(ours.dump_json(value)) == str(ID)


def test_a_validator_in_place_of_ours_keeps_the_string():
    assert TypeAdapter(Annotated[Id64, pydantic.PlainValidator(int)]).dump_json(5) == b'"5"'


def test_a_model_that_was_not_validated_is_dumped():
    kind = create_model("Row", id=(Id64, None))
    assert kind.model_construct(id=numpy.int64(5)).model_dump_json() == '{"id":"5"}'
    assert kind.model_construct(id=None).model_dump_json() == '{"id":null}'


def test_an_excluded_field_stays_out_of_a_response():
    from fastapi import FastAPI
    from fastapi.encoders import jsonable_encoder

    post = create_model("Post", author=(Id64 | Author, ...), related=(Id64 | list[Id64], ...))
    assert jsonable_encoder(post(author=Author(number=5), related=[6, 7])) == {
        "author": {"number": 5},
        "related": ["6", "7"],
    }
    app = FastAPI()
    app.get("/", response_model=post)(lambda: None)
    assert app.openapi()["components"]["schemas"]["Post"]["properties"]["author"]["anyOf"][0]["type"] == "string"
