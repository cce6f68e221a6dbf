"""Applies the manual's settings for the next version."""

import manual
from django.apps import AppConfig
from django.conf import settings
from django.db import connection, models


class PeopleConfig(AppConfig):
    name = "people"

    def ready(self) -> None:
        if not settings.NEXT_SCHEME:
            return

        without_views, integer_field, with_views = manual.blocks("orms.md", "Django")[2:5]
        recipe = with_views if connection.vendor == "postgresql" else without_views
        if settings.NEXT_SCHEME == "snowflake":
            recipe += manual.variant(integer_field, connection.vendor, settings.NEXT_SCHEME)

        names = {"self": self, "models": models, **{name: self.get_model(name) for name in ("User", "TaggedItem")}}
        exec(recipe, names)  # noqa: S102 - our own manual
