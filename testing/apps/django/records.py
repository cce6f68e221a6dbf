"""Writes and checks the rows that refer to users without a foreign key, in either version of the app.

Each such row also holds the name of its subject, which tells whether its id leads to the right row.
"""

import json
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from uuid import uuid4

from django.apps import apps
from django.conf import settings
from django.contrib.admin.models import CHANGE, LogEntry
from django.contrib.auth.models import Group
from django.contrib.contenttypes.models import ContentType
from django.core.management import call_command
from django.core.management.color import no_style
from django.db import connection
from people.models import Customer, History, Note, Profile, Staff, TaggedItem, Ticket, User
from project import change_schema
from queries import QUERIES, newest_has_the_greatest_key, stored_user


def write_old_users() -> None:
    """Creates users from before the epoch, beside users whose keys are the snowflakes of tick 0."""
    early = [User(pk=key, username=f"early {key}", date_joined="2018-03-01T10:00Z") for key in range(1, 11)]
    later = [User(pk=key, username=f"later {key}") for key in range(4_190_205, 4_190_220)]
    for user in User.objects.bulk_create(early + later):
        Note.objects.create(subject=user, subject_name=user.username)
    for statement in connection.ops.sequence_reset_sql(no_style(), [User]):
        connection.cursor().execute(statement)


def write_tag() -> None:
    user = stored_user()
    user.tags.create(subject_name=user.username)


def write_ticket() -> None:
    name = uuid4().hex
    Customer.objects.create(username=name)
    customer = Customer.objects.get(username=name)
    profile = Profile.objects.create(user=customer.user_ptr)
    Ticket.objects.create(staff=Staff.objects.get(username=name), customer=customer, profile=profile, subject_name=name)


def write() -> None:
    """Runs all queries, and leaves records of an old user, a new one, a deleted one and a group."""
    # This user is older than the epoch, and so gets a short snowflake.
    admin, _ = User.objects.get_or_create(username="admin", defaults={"date_joined": "2015-01-01T00:00Z"})
    leaving = stored_user()
    for subject in (admin, leaving, stored_user(), Group.objects.create(name=uuid4().hex)):
        # Before the repair, each version misses the other's note on the admin, and writes a second one.
        content_type = ContentType.objects.get_for_model(subject)
        Note.objects.get_or_create(content_type=content_type, object_id=subject.pk, subject_name=str(subject))
        LogEntry.objects.log_actions(admin.pk, [subject], CHANGE)
        if isinstance(subject, User):
            History.objects.create(user=subject, subject_name=str(subject))
    leaving.delete()
    write_ticket()

    for query in QUERIES:
        # PostgreSQL has no max() for UUIDs.
        if settings.NEXT_SCHEME != "uuid-v7" or query is not newest_has_the_greatest_key:
            query()


def delete_old_user() -> None:
    """Before the repair, the next version misses this user's notes, and leaves them as orphans."""
    note = Note.objects.filter(content_type__model="user").exclude(subject_name="admin").earliest("pk")
    User.objects.get(username=note.subject_name).delete()
    note.refresh_from_db()


def check() -> None:
    """Checks that each record leads to its subject, or to nothing if that was deleted."""
    living = {str(subject): subject for model in (User, Group) for subject in model.objects.all()}
    for note in Note.objects.all():
        assert note.subject == living.get(note.subject_name), vars(note)
    for entry in LogEntry.objects.exclude(content_type=None):
        found = entry.content_type.get_all_objects_for_this_type(pk=entry.object_id).first()
        assert found == living.get(entry.object_repr), vars(entry)
    for event in History.objects.all():
        assert User.objects.filter(history=event).first() == living.get(event.subject_name), vars(event)

    tickets = Ticket.objects.select_related("staff", "customer", "profile__user")
    assert len(tickets) == Customer.objects.count() > 0
    for ticket in tickets:
        assert {user.username for user in (ticket.staff, ticket.customer, ticket.profile.user)} == {ticket.subject_name}
    for tag in TaggedItem.objects.all():
        assert list(living[tag.subject_name].tags.all()) == [tag], vars(tag)

    can_join = connection.vendor == "postgresql" or settings.NEXT_SCHEME != "uuid-v7"
    assert living["admin"].notes.exists()
    for user in User.objects.all():
        count = Note.objects.filter(subject_name=user.username).count()
        assert user.notes.count() == count
        joined = list(User.objects.filter(notes__subject_name=user.username))
        assert joined == ([user] * count if can_join else []), joined


def copy_user() -> None:
    """Does what Wagtail does with a page: it takes an instance without a key for an unsaved one."""
    user = User(username=uuid4().hex, password="-")
    user.full_clean()
    assert user.pk is None
    user.save()

    first_key = user.pk
    user.pk = None
    user.username = uuid4().hex
    user.save()
    assert User.objects.filter(pk__in=[first_key, user.pk]).count() == 2


def update_history() -> None:
    change_schema(fake=True)


def add_foreign_key() -> None:
    """Applies the app's next migration, and refers to a new user through its foreign key."""
    change_schema()
    user = stored_user()
    reviews = apps.get_model("people", "Review").objects
    reviews.create(author=user)
    assert reviews.get(author__username=user.username).author == user


def check_later_fields() -> None:
    assert Ticket.objects.filter(priority=0, staff__karma=0).count() == Ticket.objects.count() > 0


def read_dump(path: Path) -> Any:
    """Sorts the keys of each many-to-many field, which PostgreSQL returns in any order."""

    def sort_lists(fields: dict[str, Any]) -> dict[str, Any]:
        return {name: sorted(value) if isinstance(value, list) else value for name, value in fields.items()}

    # A dump cuts times to milliseconds, and the next one omits a fraction of 0.
    return json.loads(path.read_text().replace(".000Z", "Z"), object_hook=sort_lists)


def dump_and_load() -> None:
    """Empties the database, and loads its dump. A second dump must equal the first."""
    with TemporaryDirectory() as folder:
        first, second = (Path(folder, name) for name in ("first.json", "second.json"))
        call_command("dumpdata", output=first, verbosity=0)
        call_command("flush", interactive=False, inhibit_post_migrate=True)
        assert not User.objects.exists()

        call_command("loaddata", first, verbosity=0)
        call_command("dumpdata", output=second, verbosity=0)
        assert read_dump(first) == read_dump(second)
