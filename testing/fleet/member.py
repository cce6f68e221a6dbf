"""A member of the mixed fleet: see fleet.py. It forks after its first id."""

import os
import time

import idgen

ids = idgen.Ids("snowflake")


def print_id() -> None:
    try:
        os.write(1, f"{os.getpid()} {ids.generate()}\n".encode())
    except idgen.UnavailableError as error:
        os.write(2, f"error: {error}\n".encode())


print_id()
os.fork()
while True:
    print_id()
    time.sleep(0.001)
