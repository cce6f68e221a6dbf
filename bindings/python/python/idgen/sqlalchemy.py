"""SQLAlchemy 2 columns that get their ids from `idgen.shared`."""

import sys
import uuid
from collections.abc import Callable
from typing import Any

from sqlalchemy import BigInteger, ColumnDefault, String, Uuid
from sqlalchemy.orm import MappedColumn, mapped_column
from sqlalchemy.types import TypeEngine

import idgen
from idgen._collations import SCHEME

__all__ = ["default", "id_column"]

# The longest text of an id: 128 bits in decimal.
LONGEST_TEXT = 39
ONE_ID = (
    "SQLAlchemy computes a default only once for insert().from_select(), so all its rows would get the same id; "
    "select the id too, or fetch the rows and insert them as a list"
)


def default(scheme: str = "snowflake") -> Callable[[], Any]:
    """Returns a callable for `Column(default=...)`. Its first call opens the process-wide handle."""
    idgen.Scheme(scheme)  # A wrong name fails here, not at the first insert.

    def generate() -> Any:
        # SQLAlchemy passes its context only to a function that cannot be called without one.
        caller = sys._getframe(1)
        if caller.f_globals.get("__name__") == "sqlalchemy.sql.schema":
            refuse_select(caller.f_locals.get("ctx"))
        return idgen.shared(scheme).generate()

    return generate


def refuse_select(context: Any) -> None:
    """Raises if the id is for an INSERT ... SELECT, which is the statement itself or one of its CTEs."""
    compiled = getattr(context, "compiled", None)
    if compiled is None:
        return

    for statement in (compiled.statement, *(cte.element for cte in compiled.ctes or ())):
        is_from_select = getattr(statement, "is_insert", False) and statement.select is not None
        if is_from_select and statement.table.corresponding_column(context.current_column) is not None:
            raise idgen.InvalidError(ONE_ID)


def id_column(scheme: str = "snowflake", **kwargs: Any) -> MappedColumn[Any]:
    """Returns a primary key column whose type fits the scheme. Keyword arguments are passed to `mapped_column`."""
    types: dict[type, TypeEngine[Any]] = {int: BigInteger(), uuid.UUID: Uuid(), str: String(LONGEST_TEXT)}
    # As a keyword, our default would exclude the `default=None` of a dataclass.
    has_own = "insert_default" in kwargs or kwargs.get("default") is not None
    ours = [] if has_own else [ColumnDefault(default(scheme))]
    usual: dict[str, Any] = {"primary_key": True, "autoincrement": False}
    info = {**(kwargs.pop("info", None) or {}), SCHEME: scheme}
    return mapped_column(types[idgen.Scheme(scheme).id_type], *ours, info=info, **(usual | kwargs))
