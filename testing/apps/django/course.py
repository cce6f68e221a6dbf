"""Runs an unchanged Django app in every phase of a migration of its users.

In each phase, exactly those queries must fail that the migration's plan predicts.

With `bigint`, the script widens the key instead, while several clients run the app's queries
without a pause. No query may fail. The app then updates its history, and adds a foreign key.

usage: course.py IDGEN ADDRESS [bigint]

The script creates its own database beside the one at ADDRESS.
"""

import os
import sys
from concurrent.futures import ThreadPoolExecutor

import django
from django.db import connection
from project import ANSWERS, install, migrate_json, run_next_version

IDGEN, ADDRESS, *WIDENS = sys.argv[1:]

# A migration plan lists the kinds of queries that the migration will break. For each kind, these
# are the app's queries that are expected to fail. `main` adds one more kind, "old-columns", for
# which all queries are expected to fail.
QUERIES_OF_KIND = {"group-by-key": {"annotate"}, "returning-key": {"create", "bulk_create"}}

# During a widening, this many clients run at once. Some queries assume that no other client writes.
CLIENTS = 4
NEED_ONE_CLIENT = {"annotate", "newest_has_the_greatest_key"}


def failures(queries):
    found = {}
    for query in queries:
        try:
            query()
        except (AssertionError, django.db.Error) as error:
            found[query.__name__] = repr(error)
    return found


def run_until(advance, queries):
    """Repeats the queries until the command has ended, and returns how many ran."""
    count = 0
    while count == 0 or not advance.done():
        failed = failures(queries)
        assert not failed, failed
        count += len(queries)
    return count


def widen(queries):
    from django.contrib.auth.models import Group
    from people.models import User

    User.objects.bulk_create(User(username=f"old {number}") for number in range(10_000))
    plan = migrate_json("start", "users", "--to", "bigint", "--reference=history.user_id", "--accept=orm", *ANSWERS)
    shared = [query for query in queries if query.__name__ not in NEED_ONE_CLIENT]
    with ThreadPoolExecutor(1 + CLIENTS) as threads:
        for phase in (leg["phase"] for leg in plan["course"]):
            advance = threads.submit(migrate_json, "advance", "users", "--yes", "--chunk-rows", "200")
            clients = [threads.submit(run_until, advance, shared) for _ in range(CLIENTS)]
            count = sum(client.result() for client in clients)
            advance.result()
            failed = failures(queries)
            assert not failed, f"{phase}: {failed}"
            print(f"{phase}: none of {count} requests of {CLIENTS} clients failed")
    connection.cursor().execute(
        "ALTER TABLE users AUTO_INCREMENT = 2147483648"
        if connection.vendor == "mysql"
        else "SELECT setval('users_id_seq', 2147483647)"
    )
    user = User.objects.create_user("wide")
    Group.objects.first().user_set.add(user)
    assert User.objects.get(username="wide", groups__isnull=False).pk == user.pk == 2**31
    # Django itself finds nothing by a key that does not fit the model's field.
    assert not User.objects.filter(pk=user.pk).exists()

    os.environ["PEOPLE_ENDED"] = "1"
    run_next_version("", "update_history")
    os.environ["PEOPLE_LATER_FIELDS"] = "1"
    run_next_version("", "add_foreign_key")


def main():
    install(IDGEN, ADDRESS)
    from queries import QUERIES  # Models can be imported only now.

    kinds = {**QUERIES_OF_KIND, "old-columns": {query.__name__ for query in QUERIES}}
    failed = failures(QUERIES)
    assert not failed, failed
    if WIDENS:
        widen(QUERIES)
        return
    columns = ("notes.object_id", "django_admin_log.object_id", "history.user_id")
    declared = [f"--keep-old-ids={column}" for column in columns]
    plan = migrate_json("start", "users", "--to", "snowflake", *declared, *ANSWERS)
    assert plan["plan"]["order"]["time"]["column"]["name"] == "date_joined"
    expected = set()
    for phase in (leg["phase"] for leg in plan["course"]):
        migrate_json("advance", "users", "--yes", "--quiet", "0s", "--accept=shadow", "--accept=key-default")
        for breakage in plan["breakages"]:
            if breakage["from"] == phase:
                expected |= kinds.get(breakage["name"], set())
        failed = failures(QUERIES)
        assert failed.keys() == expected, f"{phase}: the plan named {expected}, but: {failed}"
        print(f"{phase}: {len(failed)} of {len(QUERIES)} queries fail, as the plan said")


main()
