"""Tests counters through redis-py. The same test must pass on Redis and on idgen.

usage: python.py URL
"""

import asyncio
import sys
from uuid import uuid4

import redis
import redis.asyncio


def expect(found, expected):
    if found != expected:
        raise AssertionError(f"{found!r:.300} is not {expected!r:.300}")


def commands(client, key):
    expect(client.ping(), True)
    expect(client.get(key), None)
    expect(client.incr(key), 1)
    expect(client.incrby(key, 250_000), 250_001)
    expect(client.get(key), b"250001")


def first_value(client, key):
    expect(client.setnx(key, 2**60), True)
    expect(client.set(key, 5, nx=True), None)
    expect(client.incr(key), 2**60 + 1)


def pipelines(client, key):
    for transaction, first in (True, 1), (False, 2_001):
        pipeline = client.pipeline(transaction=transaction)
        for _ in range(2_000):
            pipeline.incr(key)
        expect(pipeline.execute(), list(range(first, first + 2_000)))


def error_in_a_pipeline(client, key):
    pipeline = client.pipeline(transaction=False).incr(key).incrby(key, "ten").incr(key)
    before, error, after = pipeline.execute(raise_on_error=False)
    expect((before, type(error), after), (1, redis.ResponseError, 2))


async def concurrent_tasks(url, key):
    async with redis.asyncio.from_url(url) as client:
        numbers = await asyncio.gather(*(client.incr(key) for _ in range(20)))
    expect(sorted(numbers), list(range(1, 21)))


def main(url):
    for options in {}, {"protocol": 2}, {"protocol": 3, "client_name": "shop"}:
        with redis.from_url(url, socket_timeout=60, **options) as client:
            for check in commands, first_value, pipelines, error_in_a_pipeline:
                check(client, f"python:{uuid4()}")
    asyncio.run(concurrent_tasks(url, f"python:{uuid4()}"))
    print(f"redis-py {redis.__version__}: ok")


main(sys.argv[1])
