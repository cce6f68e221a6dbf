"""Makes django-import-export keep ids exact in spreadsheets. A model with an `IdField` imports this module."""

from functools import partial
from typing import Any

from import_export import widgets
from import_export.resources import ModelResource

from idgen.django import IdField

__all__ = ["IdForeignKeyWidget", "IdManyToManyWidget", "IdWidget"]

# A spreadsheet keeps 15 digits of a number.
LEAST_ROUNDED = 10**15


class ExactCells(widgets.Widget):  # type: ignore[misc]
    """Exports long numbers as text, and refuses to import them from any other kind of cell."""

    def render(self, value: Any, *args: Any, **kwargs: Any) -> Any:
        cell = super().render(value, *args, **kwargs)
        return str(cell) if isinstance(cell, int) and cell >= LEAST_ROUNDED else cell

    def clean(self, value: Any, *args: Any, **kwargs: Any) -> Any:
        if may_be_rounded(value):
            raise ValueError(f"a spreadsheet may have rounded {value}; export the rows again, and keep ids as text")
        return super().clean(value, *args, **kwargs)


class IdWidget(ExactCells, widgets.IntegerWidget):  # type: ignore[misc]
    """The widget of an `IdField`."""


class IdForeignKeyWidget(ExactCells, widgets.ForeignKeyWidget):  # type: ignore[misc]
    """The widget of a foreign key to an `IdField`."""


class IdManyToManyWidget(ExactCells, widgets.ManyToManyWidget):  # type: ignore[misc]
    """The widget of a many-to-many relation to a model whose key is an `IdField`."""


def may_be_rounded(cell: Any) -> bool:
    # In CSV, a spreadsheet writes a long number as 9.25803E+17.
    is_scientific = isinstance(cell, str) and "e+" in cell.lower()
    if not is_scientific and not isinstance(cell, int | float):
        return False

    try:
        return float(str(cell).replace(",", ".")) >= LEAST_ROUNDED
    except ValueError:
        return False


def holds_ids(field: Any) -> bool:
    while field.is_relation:
        field = field.target_field
    return isinstance(field, IdField)


def choose_widget(resource: Any, field: Any) -> Any:
    """Returns our widget for a field that holds ids, and the library's own for any other."""
    kind = field.get_internal_type()
    usual = USUAL[kind]
    if isinstance(usual, str):
        usual = getattr(resource, usual)(field)
    if not holds_ids(field):
        return usual

    # The widgets of relations come with their arguments. A class of the application stays.
    if isinstance(usual, partial):
        return partial(OURS.get(usual.func, usual.func), *usual.args, **usual.keywords)
    return OURS.get(usual, usual)


OURS: dict[Any, Any] = {
    widgets.IntegerWidget: IdWidget,
    widgets.ForeignKeyWidget: IdForeignKeyWidget,
    widgets.ManyToManyWidget: IdManyToManyWidget,
}
KINDS = ("BigIntegerField", "ForeignKey", "OneToOneField", "ManyToManyField")
USUAL = {kind: ModelResource.WIDGETS_MAP[kind] for kind in KINDS}

# In the library's table, a string names the method that chooses a field's widget.
ModelResource.get_idgen_widget = classmethod(choose_widget)
ModelResource.WIDGETS_MAP.update(dict.fromkeys(KINDS, "get_idgen_widget"))
