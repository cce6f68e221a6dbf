"""The log of `idgen serve` tells the truth about its limits and about an outage.

usage: logs.py SCRATCH_FOLDER SCENARIO
"""

import signal
import socket
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack

from lenders import RedisStore, Replica, exchange, set_up
from processes import running_in, wait_until


def open_files() -> None:
    limited = ["sh", "-c", 'ulimit -n 200 && exec idgen serve "$@"', "sh"]
    server = Replica(set_up(RedisStore().address), serve=limited)
    with ExitStack() as links:
        for _ in range(60):
            links.enter_context(socket.create_connection(("127.0.0.1", server.port)))
        wait_until("the server refuses clients", lambda: "new clients are refused" in server.log.read_text())
    line = next(it for it in server.log.read_text().splitlines() if "new clients are refused" in it)
    assert "ulimit -n" in line and "max-connections" not in line, line


def outage() -> None:
    """The store comes back twice: first with its data, and then after a restart, for which windows wait."""
    store = RedisStore()
    server = Replica(set_up(store.address, has_reserve=True))

    def make_ids(seconds: float) -> None:
        ends = time.monotonic() + seconds
        while time.monotonic() < ends:
            answer = exchange(server.port, "GET", "/v1/ids/snowflake")
            assert answer and answer[0] == 200, answer
            time.sleep(0.05)

    def is_last(words: str) -> bool:
        make_ids(0.2)
        return words in server.log.read_text().splitlines()[-1]

    make_ids(13)
    store.back_up()
    ways_back: list[Callable[[], None]] = [lambda: store.signal(signal.SIGCONT), store.restore]
    for come_back in ways_back:
        store.signal(signal.SIGSTOP)
        wait_until("the server uses the reserve", lambda: is_last("using the reserve"))
        make_ids(8)
        come_back()
        make_ids(20)
        assert not is_last("using the reserve"), server.log.read_text()


SCENARIOS: list[Callable[[], None]] = [open_files, outage]

with running_in(sys.argv[1]):
    {it.__name__: it for it in SCENARIOS}[sys.argv[2]]()
