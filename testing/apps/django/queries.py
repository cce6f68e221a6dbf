"""What a Django app does with its users. It knows nothing of the migration."""

from uuid import uuid4

from django.contrib.admin.models import ADDITION, LogEntry
from django.contrib.auth import authenticate
from django.contrib.auth.models import Group, Permission
from django.db import connection, transaction
from django.db.models import Count, Exists, Max, OuterRef
from people.models import History, Note, User

QUERIES = []


def query(function):
    QUERIES.append(function)
    return function


def stored_user():
    """A new user, read back by name."""
    name = uuid4().hex
    User.objects.create_user(name, password="secret")
    return User.objects.get(username=name)


@query
def create():
    user = User.objects.create_user(uuid4().hex)
    assert user.pk == User.objects.get(username=user.username).pk


@query
def bulk_create():
    users = User.objects.bulk_create([User(username=uuid4().hex) for _ in range(3)])
    # MySQL does not return the keys of a bulk insert.
    field = "pk" if connection.features.can_return_rows_from_bulk_insert else "username"
    found = User.objects.filter(**{f"{field}__in": [getattr(user, field) for user in users]})
    assert found.count() == 3


@query
def log_in():
    user = stored_user()
    assert authenticate(username=user.username, password="secret") == user


@query
def save():
    user = stored_user()
    user.email = "saved@example.org"
    user.save()
    assert User.objects.get(pk=user.pk).email == user.email


@query
def bulk_update():
    users = [stored_user(), stored_user()]
    for user in users:
        user.first_name = user.username
    assert User.objects.bulk_update(users, ["first_name"]) == 2


@query
def lock_and_update():
    user = stored_user()
    with transaction.atomic():
        found, is_new = User.objects.update_or_create(pk=user.pk, defaults={"is_staff": True})
    assert found == user and not is_new


@query
def join_and_leave_groups():
    user, groups = stored_user(), [Group.objects.create(name=uuid4().hex) for _ in range(3)]
    user.groups.add(*groups)
    user.groups.add(groups[0])
    user.groups.remove(groups[1])
    found = User.objects.prefetch_related("groups").get(pk=user.pk)
    assert set(found.groups.all()) == {groups[0], groups[2]}


@query
def permissions():
    user = stored_user()
    user.user_permissions.set(Permission.objects.filter(codename="add_user"))
    assert user.has_perm("people.add_user") and not user.has_perm("people.delete_user")


@query
def admin_log():
    user = stored_user()
    entry = LogEntry.objects.create(user=user, action_flag=ADDITION)
    assert LogEntry.objects.select_related("user").get(pk=entry.pk).user == user
    assert user in User.objects.filter(Exists(LogEntry.objects.filter(user=OuterRef("pk"))))


@query
def generic_relation() -> None:
    user = stored_user()
    note = user.notes.create(subject_name=user.username)
    assert Note.objects.prefetch_related("subject").get(pk=note.pk).subject == user
    assert list(User.objects.prefetch_related("notes").get(pk=user.pk).notes.all()) == [note]


@query
def history_outlives_its_user() -> None:
    user = stored_user()
    entry = History.objects.create(user=user, subject_name=user.username)
    User.objects.get(history=entry).delete()
    assert History.objects.get(user_id=user.pk) == entry


@query
def annotate():
    assert User.objects.annotate(count=Count("groups")).order_by("-count").first().count == 2


@query
def newest_has_the_greatest_key():
    assert stored_user().pk == User.objects.aggregate(last=Max("pk"))["last"]


@query
def delete():
    user = stored_user()
    user.groups.add(Group.objects.first())
    LogEntry.objects.create(user=user, action_flag=ADDITION)
    assert user.delete()[0] == 3
