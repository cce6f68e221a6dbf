"""A model field for 64-bit ids. For UUIDs, use `models.UUIDField(default=idgen.uuid7)`."""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from django.db import models

import idgen

__all__ = ["IdField"]

if TYPE_CHECKING:
    Base = models.BigIntegerField[int, int]
else:
    Base = models.BigIntegerField


class IdField(Base):
    """A bigint that gets its id from `idgen.shared(scheme)` when the model instance is made."""

    def __init__(self, *args: Any, scheme: str = "snowflake", **kwargs: Any) -> None:
        if idgen.Scheme(scheme).bits != 64:
            raise idgen.InvalidError(
                f"{scheme} ids do not fit a bigint; use a UUIDField or a CharField with a default, such as idgen.uuid7"
            )
        self.scheme = scheme
        super().__init__(*args, **{"default": self.generate, "editable": False, **kwargs})

    def generate(self) -> int:
        """Returns a new id."""
        return int(idgen.shared(self.scheme).generate())

    def deconstruct(self) -> tuple[str, str, Sequence[Any], dict[str, Any]]:
        name, path, args, kwargs = super().deconstruct()
        # A field that a model inherits is a copy, and its default is a method of the original.
        if getattr(kwargs.get("default"), "__func__", None) is type(self).generate:
            del kwargs["default"]
        return name, path, args, {**kwargs, "scheme": self.scheme, "editable": self.editable}
