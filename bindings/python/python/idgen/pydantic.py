"""Pydantic 2 types for 64-bit ids. They also work in FastAPI, Django Ninja and SQLModel."""

import re
import sys
import traceback
from dataclasses import dataclass
from functools import cache
from itertools import islice
from typing import Annotated, Any, get_args

from pydantic import WithJsonSchema
from pydantic_core import core_schema

from idgen._types import ROUNDED, SAFE_INTEGER, allows_json_numbers

__all__ = ["Id64", "UnsignedId64"]

DECIMAL = "^(0|[1-9][0-9]{0,19})$"
# How many calls lie between FastAPI's reader of bodies and a validator, at most.
BODY_DEPTH = 16


def validate(value: object, bits: int = 63) -> int:
    if isinstance(value, str) and re.fullmatch(DECIMAL, value):
        value = int(value)
    # A float has lost digits already.
    if isinstance(value, bool) or not isinstance(value, int) or not 0 <= value < 1 << bits:
        raise ValueError(f"an id must be an integer below 2^{bits}, or its decimal digits as a string")
    return value


def context_has(info: object, key: str) -> bool:
    """Django Ninja reads and writes JSON by itself, and says in the context which it does."""
    context = getattr(info, "context", None)
    return "ninja" in sys.modules and isinstance(context, dict) and key in context


def is_from_request(info: core_schema.ValidationInfo) -> bool:
    if context_has(info, "request"):
        return not context_has(info, "response_status")
    # FastAPI parses JSON by itself, so only the caller shows where a number has come from.
    if "fastapi" not in sys.modules:
        return False
    callers = islice(traceback.walk_stack(sys._getframe()), BODY_DEPTH)
    return any(frame.f_code.co_name == "request_body_to_args" for frame, _ in callers)


@dataclass(frozen=True)
class Bits:
    """The annotation that validates and serializes an id."""

    bits: int

    def check(self, value: object, info: core_schema.ValidationInfo) -> int:
        is_large = isinstance(value, int) and value > SAFE_INTEGER
        if is_large and (info.mode == "json" or is_from_request(info)) and not allows_json_numbers():
            raise ValueError(ROUNDED)
        return validate(value, self.bits)

    def __get_pydantic_core_schema__(self, _source: object, _handler: object) -> core_schema.CoreSchema:
        if sqlmodel := sys.modules.get("sqlmodel.main"):
            widen_columns(sqlmodel)
        # In a union, the serializer of `int` passes the values of other members on to them.
        as_text = core_schema.wrap_serializer_function_ser_schema(
            serialize_if_int, schema=core_schema.int_schema(), info_arg=True
        )
        # A serializer of the app replaces that of the outer schema. If it wraps, it then calls the inner one.
        number = core_schema.int_schema(serialization=as_text)
        return core_schema.with_info_before_validator_function(self.check, number, serialization=as_text)


def has_bits(*annotations: object) -> bool:
    return any(isinstance(it, Bits) or has_bits(*get_args(it)) for it in annotations)


@cache
def widen_columns(sqlmodel: Any) -> None:
    """SQLModel gives 32 bits to each `int`, and has no hook for the column of a type."""
    from sqlalchemy import BigInteger, Integer

    usual = sqlmodel.get_sqlalchemy_type

    def column_type(field: Any) -> Any:
        found = usual(field)
        is_cut = found is Integer and has_bits(field.annotation, *field.metadata)
        # SQLite's INTEGER has 64 bits, and only it can count by itself.
        return BigInteger().with_variant(Integer(), "sqlite") if is_cut else found

    sqlmodel.get_sqlalchemy_type = column_type


def serialize(value: int, info: core_schema.SerializationInfo) -> Any:
    return str(value) if info.mode_is_json() or context_has(info, "response_status") else value


def serialize_if_int(
    value: object, as_int: core_schema.SerializerFunctionWrapHandler, info: core_schema.SerializationInfo
) -> object:
    if type(value) is int:
        return str(value) if info.mode_is_json() else serialize(value, info)
    # A model that was not validated, such as a table of SQLModel, may hold an integer of NumPy.
    if hasattr(value, "__index__") and not isinstance(value, int):
        value = value.__index__()
    plain = as_int(value)
    return serialize(plain, info) if type(plain) is int else plain


SCHEMA = WithJsonSchema({"type": "string", "pattern": DECIMAL})

Id64 = Annotated[int, Bits(63), SCHEMA]
"""An int in Python and a string in JSON, because JavaScript rounds numbers above 2^53. It fits a bigint."""

UnsignedId64 = Annotated[int, Bits(64), SCHEMA]
"""Like `Id64`, for a layout that uses all 64 bits."""
