"""SQLAlchemy 2 columns that get their ids from `idgen.shared`."""

import sys
import uuid
import warnings
from collections.abc import Callable
from typing import Any
from weakref import WeakSet

from sqlalchemy import BigInteger, ColumnDefault, String, Uuid, event
from sqlalchemy.orm import MappedColumn, mapped_column
from sqlalchemy.types import TypeEngine

import idgen

__all__ = ["default", "id_column"]

# The longest text of an id: 128 bits in decimal.
LONGEST_TEXT = 39
ONE_ID = (
    "SQLAlchemy computes a default only once for insert().from_select(), so all its rows get the same id; "
    "fetch the rows and insert them as a list, or let the database generate the ids (see `idgen sql`)"
)

# The executions of INSERT ... SELECT that have taken an id.
selects: WeakSet[Any] = WeakSet()


def default(scheme: str = "snowflake") -> Callable[[], Any]:
    """Returns a callable for `Column(default=...)`. Its first call opens the process-wide handle."""
    idgen.Scheme(scheme)  # A wrong name fails here, not at the first insert.

    def generate() -> Any:
        # SQLAlchemy passes its context only to a function that cannot be called without one.
        caller = sys._getframe(1)
        if caller.f_globals.get("__name__") == "sqlalchemy.sql.schema":
            watch_select(caller.f_locals.get("ctx"))
        return idgen.shared(scheme).generate()

    return generate


def watch_select(context: Any) -> None:
    """Warns of an INSERT ... SELECT. It is right for one row, so it fails only once it has had more."""
    statement = getattr(getattr(context, "compiled", None), "statement", None)
    if getattr(statement, "is_insert", False) and getattr(statement, "select", None) is not None:
        warnings.warn(ONE_ID, RuntimeWarning, stacklevel=1)
        selects.add(context)
        if not event.contains(context.root_connection, "after_cursor_execute", refuse_many_rows):
            event.listen(context.root_connection, "after_cursor_execute", refuse_many_rows, named=True)


def refuse_many_rows(*, cursor: Any, context: Any, **_others: object) -> None:
    if context in selects and cursor.rowcount > 1:
        raise idgen.InvalidError(f"{ONE_ID}. Roll back the {cursor.rowcount} rows of this statement")


def id_column(scheme: str = "snowflake", **kwargs: Any) -> MappedColumn[Any]:
    """Returns a primary key column whose type fits the scheme. Keyword arguments are passed to `mapped_column`."""
    types: dict[type, TypeEngine[Any]] = {int: BigInteger(), uuid.UUID: Uuid(), str: String(LONGEST_TEXT)}
    # As a keyword, our default would exclude the `default=None` of a dataclass.
    has_own = "insert_default" in kwargs or kwargs.get("default") is not None
    ours = [] if has_own else [ColumnDefault(default(scheme))]
    usual: dict[str, Any] = {"primary_key": True, "autoincrement": False}
    return mapped_column(types[idgen.Scheme(scheme).id_type], *ours, **(usual | kwargs))
