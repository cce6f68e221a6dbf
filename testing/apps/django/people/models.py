"""Users, notes on any object, and a history that outlives the users. The next version's key comes from the manual."""

import subprocess
import uuid
from collections.abc import Iterator
from typing import Any

import manual
from django.conf import settings
from django.contrib.auth.models import AbstractUser
from django.contrib.contenttypes.fields import GenericForeignKey, GenericRelation
from django.contrib.contenttypes.models import ContentType
from django.db import connection, models


def new_ids() -> Iterator[int | uuid.UUID]:
    is_uuid = settings.NEXT_SCHEME == "uuid-v7"
    command = [settings.IDGEN, "generate", settings.NEXT_SCHEME, "-n100", *([] if is_uuid else ["--node=1"])]
    while True:
        for line in subprocess.check_output(command, text=True).split():
            yield uuid.UUID(line) if is_uuid else int(line)


def next_key() -> Any:
    keys, binary_field = manual.blocks("orms.md", "Django")[:2]
    names = {"models": models, "uuid": uuid, "new_id": new_ids().__next__}
    exec(binary_field + manual.variant(keys, connection.vendor, settings.NEXT_SCHEME), names)  # noqa: S102 - our own manual
    return names["id"]


class Note(models.Model):
    content_type = models.ForeignKey(ContentType, models.CASCADE)
    object_id = models.CharField(max_length=255)
    subject = GenericForeignKey()
    subject_name = models.CharField(max_length=150)

    class Meta:
        db_table = "notes"


class User(AbstractUser):
    notes = GenericRelation(Note)

    if settings.NEXT_SCHEME:
        id = next_key()

    class Meta:
        db_table = "users"


class History(models.Model):
    user = models.ForeignKey(
        User, models.DO_NOTHING, db_constraint=False, db_column="new_user_id" if settings.NEXT_SCHEME else None
    )
    subject_name = models.CharField(max_length=150)

    class Meta:
        db_table = "history"
