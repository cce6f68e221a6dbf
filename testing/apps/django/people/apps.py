"""Applies the manual's settings for the next version."""

import manual
from django.apps import AppConfig
from django.conf import settings
from django.db import connection


class PeopleConfig(AppConfig):
    name = "people"

    def ready(self) -> None:
        if settings.NEXT_SCHEME:
            without_views, with_views = manual.blocks("orms.md", "Django")[2:4]
            recipe = with_views if connection.vendor == "postgresql" else without_views
            exec(recipe, {"self": self, "User": self.get_model("User")})  # noqa: S102 - our own manual
