"""Sets Django up for the database in IDGEN_DATABASE, and runs idgen on it."""

import atexit
import importlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit

import django
import pymysql
from django.conf import settings
from django.core.management import call_command
from django.db import connection

CONTRIB = ("admin", "auth", "contenttypes")


def database() -> dict[str, Any]:
    url = urlsplit(os.environ["IDGEN_DATABASE"])
    if url.scheme == "sqlite":
        return {"ENGINE": "django.db.backends.sqlite3", "NAME": url.path}
    pymysql.install_as_MySQLdb()
    return {
        "ENGINE": "django.db.backends." + ("mysql" if url.scheme == "mysql" else "postgresql"),
        "NAME": url.path[1:],
        "USER": url.username,
        "PASSWORD": unquote(url.password or ""),
        "HOST": url.hostname,
        "PORT": url.port,
    }


def configure(idgen: str, next_scheme: str | None = None) -> None:
    """Loads the old version of the app, or the next version if its scheme is given."""
    sys.path.append(os.environ["PEOPLE_MIGRATIONS"])
    settings.configure(
        DATABASES={"default": database()},
        INSTALLED_APPS=[*(f"django.contrib.{app}" for app in CONTRIB), "people"],
        MIGRATION_MODULES={"people": "people_migrations"},
        AUTH_USER_MODEL="people.User",
        DEFAULT_AUTO_FIELD="django.db.models.AutoField",
        PASSWORD_HASHERS=["django.contrib.auth.hashers.MD5PasswordHasher"],
        SECRET_KEY="test",
        IDGEN=idgen,
        NEXT_SCHEME=next_scheme,
        HAS_ENDED="PEOPLE_ENDED" in os.environ,
        HAS_LATER_FIELDS="PEOPLE_LATER_FIELDS" in os.environ,
    )
    django.setup()


def install(idgen: str, address: str) -> None:
    """Loads the old version, and creates its tables in a new database beside the one at `address`."""
    name = f"idgen_django_{os.getpid()}"
    is_file = address.startswith("sqlite:")
    os.environ["IDGEN_DATABASE"] = f"{address}.{name}" if is_file else address

    # Every version of the app adds its migrations to one temporary package.
    folder = os.environ["PEOPLE_MIGRATIONS"] = tempfile.mkdtemp()
    atexit.register(shutil.rmtree, folder)
    Path(folder, "people_migrations").mkdir()
    Path(folder, "people_migrations/__init__.py").touch()
    configure(idgen)

    if not is_file:
        connection.cursor().execute(f"CREATE DATABASE {name}")
        connection.close()
        connection.settings_dict["NAME"] = name
        os.environ["IDGEN_DATABASE"] = urlsplit(address)._replace(path=name).geturl()
    change_schema()


def change_schema(*, fake: bool = False) -> None:
    """Writes a migration for what has changed in the app's models, and applies it."""
    call_command("makemigrations", "people", interactive=False, verbosity=0)
    importlib.invalidate_caches()
    call_command("migrate", *(["people", "--fake"] if fake else []), verbosity=0)


def run_next_version(scheme: str, *functions: str) -> None:
    """Runs functions of records.py in a process of the next version. After a widening, `scheme` is empty."""
    # The search path stands for the role that `views` prints, which the step `orm` tests.
    environment = {**os.environ, "PGOPTIONS": "-c search_path=next,public"}
    script = Path(__file__).with_name("next_version.py")
    subprocess.run([sys.executable, script, settings.IDGEN, scheme, *functions], env=environment, check=True)


def migrate(*arguments: str, status: int = 0) -> subprocess.CompletedProcess[str]:
    done = subprocess.run([settings.IDGEN, "migrate", *arguments], capture_output=True, text=True, check=False)
    assert done.returncode == status, done.stderr
    return done


# Django names its columns, and the app renumbers no rows.
ANSWERS = ("--accept=column-order", "--accept=deferred-key", "--accept=rowid")


def migrate_json(*arguments: str) -> Any:
    return json.loads(migrate(*arguments, "--json").stdout)
