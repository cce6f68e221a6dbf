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
    keys, fields = manual.blocks("orms.md", "Django")[:2]
    # Django's migrations import the fields' classes from this module.
    exec(fields, globals())  # noqa: S102 - our own manual
    names: dict[str, Any] = {}
    exec(manual.variant(keys, connection.vendor, settings.NEXT_SCHEME), globals(), names)  # noqa: S102 - our own manual
    return names["id"]


def wide_key() -> Any:
    [key] = manual.blocks("bigint.md", "Update the ORM")
    names: dict[str, Any] = {}
    exec(key, globals(), names)  # noqa: S102 - our own manual
    return names["id"]


# The old ids of deleted users do not fit a UUID, so the second columns stay after the migration.
KEEPS_SECOND_COLUMNS = settings.HAS_ENDED and settings.NEXT_SCHEME == "uuid-v7"
USES_NEW_USER_ID = KEEPS_SECOND_COLUMNS or (settings.NEXT_SCHEME and not settings.HAS_ENDED)


class Note(models.Model):
    content_type = models.ForeignKey(ContentType, models.CASCADE)
    object_id = models.CharField(max_length=255, null=KEEPS_SECOND_COLUMNS)
    subject = GenericForeignKey()
    subject_name = models.CharField(max_length=150)

    if KEEPS_SECOND_COLUMNS:
        spare_id = models.CharField(max_length=36, null=True)
    if settings.HAS_LATER_FIELDS:
        stars = models.IntegerField(default=0)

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
    elif settings.HAS_ENDED:
        id = wide_key()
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
        User,
        models.DO_NOTHING,
        db_constraint=False,
        db_column="new_user_id" if USES_NEW_USER_ID else None,
        null=KEEPS_SECOND_COLUMNS,
    )
    subject_name = models.CharField(max_length=150)

    if KEEPS_SECOND_COLUMNS:
        old_user_id = models.IntegerField(db_column="user_id", null=True)
    if settings.HAS_LATER_FIELDS:
        weight = models.IntegerField(default=0)

    class Meta:
        db_table = "history"


if settings.HAS_LATER_FIELDS:

    class Review(models.Model):
        author = models.ForeignKey(User, models.CASCADE)
