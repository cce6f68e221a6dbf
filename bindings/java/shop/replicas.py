"""Runs two replicas of the shop through a kill and an outage of Redis, and one on its own database.

usage: replicas.py JAR IDGEN REDIS_PID
"""

import json
import os
import re
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack, closing
from http.client import HTTPConnection

JAR, IDGEN, REDIS_PID = sys.argv[1], sys.argv[2], int(sys.argv[3])
made: list[str] = []
cleanup = ExitStack()


class Replica:
    def __init__(self, store: str) -> None:
        with socket.create_server(("127.0.0.1", 0)) as probe:
            self.port: int = probe.getsockname()[1]
        settings = [f"--server.port={self.port}", f"--idgen.store={store}", "--logging.level.root=warn"]
        self.process = cleanup.enter_context(subprocess.Popen(["java", "-jar", JAR, *settings]))
        cleanup.callback(self.process.kill)

    def get(self, path: str) -> tuple[int, str]:
        assert self.process.poll() is None, "the replica has ended"
        with closing(HTTPConnection("127.0.0.1", self.port, timeout=120)) as link:
            try:
                link.request("GET", path)
            except ConnectionRefusedError:
                return 0, ""
            answer = link.getresponse()
            return answer.status, answer.read().decode()

    def is_up(self) -> bool:
        return self.get("/actuator/health")[0] == 200

    def expect(self, path: str, pattern: str) -> None:
        assert re.search(pattern, text := self.get(path)[1]), f"{path} lacks {pattern}: {text}"

    def has_metric(self, pattern: str) -> bool:
        return len(re.findall(pattern, self.get("/actuator/prometheus")[1])) == 2  # both generators

    def inserts(self) -> bool:
        """If health is UP before and after an insert, the insert must have worked."""
        for path in "/jpa", "/mybatis/Row":
            before, (status, text), after = self.is_up(), self.get(path), self.is_up()
            if status != 200:
                assert "UnavailableException" in text and not (before and after), text
                return False
            assert all(isinstance(row["id"], str) and row["cents"] == 7 for row in json.loads(text)), text
            made.extend(row["id"] for row in json.loads(text))
        return True


def until(what: str, condition: Callable[[Replica], bool], *replicas: Replica) -> None:
    deadline = time.monotonic() + 400
    while False in [condition(replica) for replica in replicas]:
        assert time.monotonic() < deadline, f"waited in vain until {what}"
        time.sleep(0.3)
    print(what, flush=True)


def check_kinds_of_keys(shop: Replica) -> None:
    shop.expect("/jpa", "id")
    shop.expect("/statements", "^1$")
    shop.expect("/kinds", r'"\d{15,}".*"\w{8}-\w{4}-7.*"1000".*"id":"1".*"id":"2"')
    shop.expect("/mybatis/Code", r'"\w{12}7\w{19}"')
    shop.expect("/mybatis/Narrow", "type Integer.*make it a Long")
    shop.expect("/mybatis/Primitive", "type long.*make it a Long")
    shop.expect("/plain", r'"id":"\d+"')
    shop.expect("/actuator/prometheus", r'idgen_ids_total{generator="default"} 20\b')
    shop.expect("/actuator/prometheus", r'idgen_sequence_numbers_total{sequence="invoices"} 1\b')


def idgen(*arguments: str) -> str:
    return subprocess.check_output([IDGEN, *arguments], text=True)


def main() -> None:
    database = f"{os.environ['SHOP_DATABASE']}?window=4s"
    printed = json.loads(idgen("store", "setup", database, "--schema", "ids", "--no-reserve", "--json"))["address"]
    own = Replica(f"datasource?{printed.split('?')[1]}")
    until("a replica starts on its own database", Replica.is_up, own)
    check_kinds_of_keys(own)
    assert str(own.process.pid) in idgen("node", "list", "--store", printed)
    own.process.terminate()
    own.process.wait(120)

    address = f"{os.environ['IDGEN_TEST_REDIS']}?idgen=shop_{os.getpid()}&window=4s&outage=20s"
    store = re.findall(r"redis://[^\s']*fleet=[^\s']*", idgen("store", "setup", address))[-1]
    first, second = Replica(store), Replica(store)
    until("two replicas start", Replica.is_up, first, second)
    until("both insert", Replica.inserts, first, second)
    second.process.kill()
    both = first, Replica(store)
    until("a killed replica is replaced", lambda it: it.is_up() and it.inserts(), *both)
    until("both have reserves", lambda it: it.has_metric(r"reserve_remaining_seconds{.*} [1-9]\d"), *both)
    os.kill(REDIS_PID, signal.SIGSTOP)
    cleanup.callback(os.kill, REDIS_PID, signal.SIGCONT)
    until("the reserves serve", lambda it: it.has_metric("lease_healthy{.*} 0") and it.inserts() and it.is_up(), *both)
    until("ids stop, and health says so", lambda it: not it.inserts() and not it.is_up(), *both)
    os.kill(REDIS_PID, signal.SIGCONT)
    until("ids and health return", lambda it: it.is_up() and it.inserts(), *both)
    assert len(set(made)) == len(made), "an id came twice"
    print(len(made), "rows, no id twice")


signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
with cleanup:
    main()
