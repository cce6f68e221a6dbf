"""Writes and checks the rows that refer to users without a foreign key, in either version of the app.

Each such row also holds the name of its subject, which tells whether its id leads to the right row.
"""

from uuid import uuid4

from django.conf import settings
from django.contrib.admin.models import CHANGE, LogEntry
from django.contrib.auth.models import Group
from django.db import connection
from people.models import History, Note, User
from queries import QUERIES, newest_has_the_greatest_key, stored_user


def write() -> None:
    """Runs all queries, and leaves records of an old user, a new one, a deleted one and a group."""
    # This user is older than the epoch, and so gets a very short snowflake.
    admin, _ = User.objects.get_or_create(username="admin", defaults={"date_joined": "2015-01-01T00:00Z"})
    leaving = stored_user()
    for subject in (admin, leaving, stored_user(), Group.objects.create(name=uuid4().hex)):
        Note.objects.create(subject=subject, subject_name=str(subject))
        LogEntry.objects.log_actions(admin.pk, [subject], CHANGE)
        if isinstance(subject, User):
            History.objects.create(user=subject, subject_name=str(subject))
    leaving.delete()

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

    can_join = connection.vendor == "postgresql" or settings.NEXT_SCHEME != "uuid-v7"
    assert living["admin"].notes.exists()
    for user in User.objects.all():
        count = Note.objects.filter(subject_name=user.username).count()
        assert user.notes.count() == count
        joined = list(User.objects.filter(notes__subject_name=user.username))
        assert joined == ([user] * count if can_join else []), joined
