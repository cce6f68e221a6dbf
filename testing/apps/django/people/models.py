"""Users, and each way in which a Django model can refer to them. The next version's key comes from the manual."""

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


NEW_IDS = new_ids()


def new_id() -> int | uuid.UUID:
    return next(NEW_IDS)


def next_key() -> Any:
    keys, binary_field = manual.blocks("orms.md", "Django")[:2]
    # Django's migrations import the field's class from this module.
    exec(binary_field, globals())  # noqa: S102 - our own manual
    names: dict[str, Any] = {}
    exec(manual.variant(keys, connection.vendor, settings.NEXT_SCHEME), globals(), names)  # noqa: S102 - our own manual
    return names["id"]


class Note(models.Model):
    content_type = models.ForeignKey(ContentType, models.CASCADE)
    object_id = models.CharField(max_length=255)
    subject = GenericForeignKey()
    subject_name = models.CharField(max_length=150)

    class Meta:
        db_table = "notes"
        constraints = (models.UniqueConstraint(fields=["content_type", "object_id"], name="one_note_each"),)


class TaggedItem(models.Model):
    """Stands for django-taggit's model."""

    content_type = models.ForeignKey(ContentType, models.CASCADE)
    object_id = models.IntegerField(db_index=True)
    subject = GenericForeignKey()
    subject_name = models.CharField(max_length=150)

    class Meta:
        db_table = "tags"


class User(AbstractUser):
    notes = GenericRelation(Note)

    if settings.NEXT_SCHEME:
        id = next_key()
    # An integer column cannot refer to a UUID.
    if settings.NEXT_SCHEME != "uuid-v7":
        tags = GenericRelation(TaggedItem)
    if settings.HAS_LATER_FIELDS:
        karma = models.IntegerField(default=0)

    class Meta:
        db_table = "users"


class Staff(User):
    class Meta:
        proxy = True


class Customer(User):
    pass


class Profile(models.Model):
    user = models.OneToOneField(User, models.CASCADE, primary_key=True)


class Ticket(models.Model):
    """Refers to one user in three ways."""

    staff = models.ForeignKey(Staff, models.CASCADE, related_name="+")
    customer = models.ForeignKey(Customer, models.CASCADE, related_name="+")
    profile = models.ForeignKey(Profile, models.CASCADE)
    subject_name = models.CharField(max_length=150)

    if settings.HAS_LATER_FIELDS:
        priority = models.IntegerField(default=0)


class History(models.Model):
    user = models.ForeignKey(
        User, models.DO_NOTHING, db_constraint=False, db_column="new_user_id" if settings.NEXT_SCHEME else None
    )
    subject_name = models.CharField(max_length=150)

    class Meta:
        db_table = "history"
