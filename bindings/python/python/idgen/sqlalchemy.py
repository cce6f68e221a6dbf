"""Columns of SQLAlchemy 2 that get their ids from `idgen.shared`."""

import uuid
from collections.abc import Callable
from typing import Any

from sqlalchemy import BigInteger, String, Uuid
from sqlalchemy.orm import MappedColumn, mapped_column
from sqlalchemy.types import TypeEngine

import idgen

__all__ = ["default", "id_column"]

# The longest text of an id: 128 bits in decimal.
LONGEST_TEXT = 39


def default(scheme: str = "snowflake") -> Callable[[], Any]:
    """Returns a function for `Column(default=...)`. Its first call opens the process's handle."""
    idgen.Scheme(scheme)  # A wrong name fails here, not at the first insert.
    return lambda: idgen.shared(scheme).generate()


def id_column(scheme: str = "snowflake", **kwargs: Any) -> MappedColumn[Any]:
    """Returns a primary key of the type that fits the scheme. Keywords go to `mapped_column`."""
    types: dict[type, TypeEngine[Any]] = {int: BigInteger(), uuid.UUID: Uuid(), str: String(LONGEST_TEXT)}
    usual: dict[str, Any] = {"primary_key": True, "autoincrement": False, "insert_default": default(scheme)}
    return mapped_column(types[idgen.Scheme(scheme).id_type], **(usual | kwargs))
