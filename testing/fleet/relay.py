"""A relay of the ring: see ring.py."""

import sys
from functools import cache

import idgen


@cache
def handle(scheme: str) -> idgen.Ids[str]:
    return idgen.Ids(scheme, id_type=str, max_wait=None if scheme == "uuid-v4" else 60)


for line in sys.stdin.buffer:
    verb, name, value = line.decode().split()
    ids = handle(name)
    if verb == "reply":
        ids.observe(value)
    print(ids.generate_for(ids.shard_of_key(value)) if verb == "shard" else ids.generate(), flush=True)
