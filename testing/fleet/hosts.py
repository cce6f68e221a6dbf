"""Checks that idgen does no harm to the servers that embed it, and that they survive an outage.

usage: hosts.py FOLDER [PATTERN]

FOLDER has the Node package installed, and PATH has idgen and a Python with the package. PATTERN is a regular
expression, which selects the combinations by name.
"""

import itertools
import json
import re
import signal
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field

from hosted import COMBINATIONS, METRICS_PATH, Host, Options
from lenders import output_of
from processes import Redis, free_port, kill, report, running_in, wait_until
from scraping import Prometheus, jobs_with, request

ORDERS = 60
OUTAGE_SECONDS = 130
ALERT_SECONDS = 90
FIRING = 'ALERTS{alertstate="firing", severity="critical"}'

CHOSEN = {
    name: (host, options)
    for host, options in COMBINATIONS
    if re.search("".join(sys.argv[2:]), name := f"{host.__name__.lower()}-{options}")
}


def new_store(name: str) -> tuple[Redis, str]:
    redis = Redis(name, "appendonly yes")
    address = json.loads(output_of("idgen", "store", "setup", f"redis://127.0.0.1:{redis.port}", "--json"))["address"]
    return redis, address


def take_order(host: Host, number: int) -> None:
    def is_taken() -> bool:
        assert not host.has_ended(), f"{host.name} has ended:\n{host.log.read_text()[-3000:]}"
        return host.order(number) == 200

    wait_until(f"{host.name} takes the order {number}", is_taken)


def exported_count(host: Host) -> float:
    text = "".join(request(port, METRICS_PATH)[1] for port in host.metrics_ports())
    return sum(map(float, re.findall(r"^idgen_ids_total{.*} (\S+)$", text, re.MULTILINE)))


def check_count(host: Host) -> None:
    def is_right() -> bool:
        issued = len(host.issued())
        return issued > 0 and abs(exported_count(host) - issued) <= 0.02 * issued

    wait_until(f"{host.name} exports the number of its ids", is_right)


def tracebacks_of_threads_and_idgen(log: str) -> list[str]:
    """Servers print other tracebacks by chance, and may interrupt any code of a worker that is still starting."""
    tracebacks = re.findall(r"^Traceback.*\n((?: .*\n)*)(.*)", log, re.MULTILINE)
    return [
        error
        for frames, error in tracebacks
        if re.search(r"/idgen/|/threading\.py", frames) and not error.startswith(("KeyboardInterrupt", "SystemExit"))
    ]


def effects_of(host: Host) -> Counter[str]:
    """Takes orders, with a reload in the middle, and shuts down."""
    for number in range(ORDERS):
        take_order(host, number)
        if number == ORDERS // 2:
            host.reload()

    if host.uses_idgen:
        check_count(host)
    if host.has_own_exporter():
        wait_until(f"the exporter of {host.name} works", lambda: "http_request" in request(host.port, "/metrics")[1])

    host.popen.send_signal(signal.SIGTERM)
    wait_until(f"{host.name} has shut down", host.has_ended)
    host.kill()

    effects = Counter((host.folder / "effects").read_text().splitlines())
    effects[f"exit status {host.popen.returncode}"] = 1
    effects.update(tracebacks_of_threads_and_idgen(host.log.read_text()))
    return effects


def compare_effects(name: str, kind: type[Host], options: Options, store: str) -> None:
    expected = effects_of(kind(f"{name}-alone", options, None))
    assert all(expected[f"{effect} {ORDERS - 1}"] == 1 for effect in ("booked", "printed", "logged")), expected

    host = kind(name, options, store)
    found = effects_of(host)
    differences = f"more of {dict(found - expected)}, fewer of {dict(expected - found)}"
    assert found == expected, f"{host.log.read_text()[-3000:]}\nwith idgen, {name} has {differences}"
    report(f"{name} has the same effects, and counts its ids")


@dataclass
class Customer:
    """Orders twice a second from one host. Times are monotonic."""

    host: Host
    failures: list[float] = field(default_factory=list)
    successes_in_a_row: int = 0
    # When Prometheus was asked, and whether an alert was firing for the host.
    alerts: list[tuple[float, bool]] = field(default_factory=list)

    def keep_ordering(self, is_over: threading.Event) -> None:
        for number in itertools.count(1):
            status = self.host.order(number)
            if status == 200:
                self.successes_in_a_row += 1
            elif status != 0:
                self.successes_in_a_row = 0
                self.failures.append(time.monotonic())
            if is_over.wait(0.5):
                return

    def check_alerts(self, begun: float) -> str:
        """A host that its reserve has carried through has no failures, and must raise an alert all the same."""
        name = self.host.name
        assert self.failures or not self.host.options.recycles, f"{name} has recycled no worker"
        first = min(self.failures, default=begun)
        last = max(self.failures, default=begun + OUTAGE_SECONDS)

        fired = min((at for at, is_firing in self.alerts if is_firing), default=float("inf"))
        assert fired <= first + ALERT_SECONDS, f"the alert of {name} came after {fired - first:.0f} s"
        gaps = [round(at - begun) for at, is_firing in self.alerts if fired < at < last and not is_firing]
        assert not gaps, f"no alert was firing for {name} in these seconds of the outage: {gaps}"
        return f"{name}: {len(self.failures)} failed requests, and an alert after {fired - first:.0f} s"


def scrape_job(host: Host) -> dict[str, object]:
    targets = [f"127.0.0.1:{port}" for port in host.metrics_ports()]
    return {"job_name": host.name, "metrics_path": METRICS_PATH, "static_configs": [{"targets": targets}]}


def check_outage(kind: str, begin: Callable[[Redis], None], end: Callable[[Redis], None]) -> None:
    """Each outage gets new servers, because alerts outlast it by minutes."""
    redis, store = new_store(f"{kind}-store")
    hosts = []
    for name, (host, options) in CHOSEN.items():
        hosts.append(host(f"{name}-{kind}", options, store))
        take_order(hosts[-1], 0)

    prometheus = Prometheus(free_port(), [scrape_job(host) for host in hosts], "15s")
    names = {host.name for host in hosts}
    wait_until("Prometheus has each host's series", lambda: jobs_with(prometheus.port, "idgen_ids_total") == names)
    assert not jobs_with(prometheus.port, FIRING)

    customers = [Customer(host) for host in hosts]

    def watch_until(what: str, condition: Callable[[], bool]) -> None:
        deadline = time.monotonic() + OUTAGE_SECONDS + 60
        while not condition():
            assert time.monotonic() < deadline, f"waited in vain until {what}"
            firing = jobs_with(prometheus.port, FIRING)
            for customer in customers:
                assert not customer.host.has_ended(), f"{customer.host.log.read_text()[-3000:]}\nthe server has ended"
                customer.alerts.append((time.monotonic(), customer.host.name in firing))
            time.sleep(1)

    is_over = threading.Event()
    with ThreadPoolExecutor(len(customers)) as threads:
        ordering = [threads.submit(customer.keep_ordering, is_over) for customer in customers]
        try:
            begun = time.monotonic()
            begin(redis)
            watch_until("the outage is over", lambda: time.monotonic() > begun + OUTAGE_SECONDS)
            end(redis)

            for customer in customers:
                customer.successes_in_a_row = 0
            watch_until("each host has recovered", lambda: all(one.successes_in_a_row > 30 for one in customers))
        finally:
            is_over.set()
    for thread in ordering:
        thread.result()

    for customer in customers:
        report(customer.check_alerts(begun))
    kill([*hosts, prometheus, redis])


def main() -> None:
    assert CHOSEN, "the pattern selects no combination"
    _, store = new_store("store")
    for name, (host, options) in CHOSEN.items():
        compare_effects(name, host, options, store)

    check_outage("hanging", lambda redis: redis.signal(signal.SIGSTOP), lambda redis: redis.signal(signal.SIGCONT))
    check_outage("refusing", Redis.kill, Redis.start)


with running_in(sys.argv[1]):
    main()
