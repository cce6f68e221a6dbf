"""A model field for 64-bit ids. For UUIDs, use `models.UUIDField(default=idgen.uuid7)`."""

import sys
import traceback
from collections.abc import Sequence
from importlib import import_module
from importlib.util import find_spec
from typing import TYPE_CHECKING, Any

from django.db import models
from django.db.models.query_utils import DeferredAttribute
from django.utils.functional import SimpleLazyObject

import idgen
from idgen._shared import handles

__all__ = ["IdField"]

if TYPE_CHECKING:
    Base = models.BigIntegerField[int, int]
    Lazy = SimpleLazyObject[int]
else:
    Base = models.BigIntegerField
    Lazy = SimpleLazyObject


def is_checking() -> bool:
    """Whether Django's system checks have led to this call."""
    callers = traceback.walk_stack(sys._getframe())
    return any(frame.f_globals.get("__name__") == "django.core.checks.registry" for frame, _ in callers)


def id_with_installed_data(scheme: str) -> int | None:
    """Returns an id if `idgen.install` has got a handle with all data that the scheme needs."""
    ids = handles.get(scheme)
    # A call that fails for lack of data would count as an error in the metrics.
    if ids is None or ids.closed or not ids._has_all_data:
        return None
    return int(ids.generate())


class Later(Lazy):
    """An id that is made when it is first used, for an instance that was made without the store."""

    def __index__(self) -> int:
        return int(self.real)

    def __deepcopy__(self, _memo: object) -> Any:
        return int(self)


class IdAttribute(DeferredAttribute):
    """Replaces a `Later` by its id, when the attribute is read."""

    def __get__(self, instance: Any, cls: Any = None) -> Any:
        value = super().__get__(instance, cls)
        if type(value) is Later:
            value = vars(instance)[self.field.attname] = int(value)
        return value

    def __set__(self, instance: Any, value: object) -> None:
        vars(instance)[self.field.attname] = value

    def __delete__(self, instance: Any) -> None:
        del vars(instance)[self.field.attname]


class IdField(Base):
    """A bigint field that gets its id from `idgen.shared(scheme)` when the model instance is created.

    If the scheme's ids need data, such as a shard, the field is `None` until the application sets it.
    """

    descriptor_class = IdAttribute

    def __init__(self, *args: Any, scheme: str = "snowflake", **kwargs: Any) -> None:
        if idgen.Scheme(scheme).bits != 64:
            raise idgen.InvalidError(
                f"{scheme} ids do not fit a bigint; use a UUIDField or a CharField with a default, such as idgen.uuid7"
            )
        self.scheme = scheme
        self.is_text_in_json = idgen.Scheme(scheme).is_valid(1 << 53)
        # A subclass with its own `generate` gives the data itself.
        self._lacks_data = idgen.Scheme(scheme)._needs_data and type(self).generate is IdField.generate
        super().__init__(*args, **{"default": self.generate, "editable": False, **kwargs})

    def generate(self) -> int:
        """Returns a new id."""
        return int(idgen.shared(self.scheme).generate())

    def get_default(self) -> Any:
        if self._lacks_data and self.has_own_default():
            return id_with_installed_data(self.scheme)
        if not self.has_own_default() or self.scheme in handles:
            return super().get_default()
        # Django's checks make an instance of the user model, and must not need the store.
        if is_checking():
            return Later(self.generate)
        try:
            return super().get_default()
        except idgen.Error:
            # An empty form needs no id. Any use of the id tries again, and raises the error.
            return Later(self.generate)

    def get_pk_value_on_save(self, instance: models.Model) -> Any:
        # If the application has set no key, the error says which data is missing.
        if self._lacks_data and self.has_own_default():
            return self.generate()
        return super().get_pk_value_on_save(instance)

    def pre_save(self, model_instance: models.Model, add: bool) -> Any:
        # The same for another column. The database would not say what is missing, and may skip the row.
        is_required = self._lacks_data and not self.null and self.has_own_default()
        if is_required and getattr(model_instance, self.attname) is None:
            setattr(model_instance, self.attname, self.generate())
        return super().pre_save(model_instance, add)

    def has_own_default(self) -> bool:
        # A field that a model inherits is a copy, and its default is a method of the original.
        return getattr(self.default, "__func__", None) is type(self).generate

    def contribute_to_class(self, cls: type[models.Model], name: str, private_only: bool = False) -> None:
        super().contribute_to_class(cls, name, private_only)

        # Each of our modules adapts the package of the same name.
        for package in ("rest_framework", "import_export", "graphene_django"):
            if find_spec(package):
                import_module(f"idgen.{package}")

    def deconstruct(self) -> tuple[str, str, Sequence[Any], dict[str, Any]]:
        name, path, args, kwargs = super().deconstruct()
        if self.has_own_default():
            del kwargs["default"]
        return name, path, args, {**kwargs, "scheme": self.scheme, "editable": self.editable}
