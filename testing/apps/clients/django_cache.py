"""Tests a counter through django-redis. The same test must pass on Redis and on idgen.

usage: django_cache.py URL
"""

import sys
from uuid import uuid4

from django.conf import settings
from django.core.cache import cache

settings.configure(CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": sys.argv[1]}})
key = f"django:{uuid4()}"
try:
    sys.exit(f"error: an unknown key gave {cache.incr(key)}")
except ValueError:
    pass
assert cache.add(key, 0, timeout=None)
assert [cache.incr(key), cache.incr(key, 10), cache.get(key), cache.ttl(key)] == [1, 11, 11, None]  # type: ignore
assert cache.incr(f"{key}:new", ignore_key_check=True) == 1  # type: ignore
print("django-redis: ok")
