"""The settings of both versions of the app. Each block under `IS_NEXT` is a change of the next version."""

import os
from urllib.parse import urlsplit

IS_NEXT = os.environ["VERSION"] == "next"

url = urlsplit(os.environ["DATABASE"])
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.postgresql",
        "NAME": url.path[1:],
        "USER": url.username,
        "HOST": url.hostname,
        "PORT": url.port,
        "CONN_MAX_AGE": None,
        "ATOMIC_REQUESTS": True,
    }
}
ALLOWED_HOSTS = ["127.0.0.1"]
INSTALLED_APPS = ["desk"]
LOGGING = {"version": 1, "handlers": {"all": {"class": "logging.StreamHandler"}}, "root": {"handlers": ["all"]}}
ROOT_URLCONF = "desk.urls"
SECRET_KEY = "test"
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"

if IS_NEXT:
    from django.db.backends.postgresql.features import DatabaseFeatures

    DatabaseFeatures.allows_group_by_selected_pks = False
