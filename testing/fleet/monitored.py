"""Runs a service in each language on one Redis, and checks the alerts of a real Prometheus.

usage: monitored.py FOLDER NAME=COMMAND...

A service serves its metrics at $PORT, takes an id and a number every few seconds, and prints `error: …` if that fails.
"""

import json
import re
import shlex
import signal
import subprocess
import sys
import time
from collections.abc import Iterable, Mapping
from pathlib import Path

from lenders import KEY, TOKEN, output_of, wrong_clock
from processes import Process, Redis, free_port, kill, report, running_in, wait_until
from scraping import ROOT, RULES, Prometheus, jobs_with, request

COMMANDS = dict(argument.split("=", 1) for argument in sys.argv[2:])
PROMETHEUS = free_port()

NOT_EMBEDDED = "gossip|requests|lending|lent|certificate"
# The series of the rules that a service does not have. Spring counts slow calls instead of buckets.
ABSENT = dict.fromkeys(COMMANDS, "slow_calls") | {
    "spring": "latency_seconds_bucket",
    "go": "slow_calls|collisions|clock|reserve|unsettled|remaining_numbers|reuses",
}


class Service(Process):
    def __init__(self, name: str, command: str, variables: Mapping[str, str]) -> None:
        self.port = free_port()
        variables = {"PORT": str(self.port), "IDGEN_METRICS": "1", **variables}
        super().__init__(name, shlex.split(command.replace("{port}", str(self.port))), variables)

    def metrics_path(self) -> str:
        return "/actuator/prometheus" if self.name.startswith("spring") else "/metrics"

    def job(self) -> dict[str, object]:
        return {
            "job_name": self.name,
            "metrics_path": self.metrics_path(),
            "static_configs": [{"targets": [f"127.0.0.1:{self.port}"]}],
        }

    def wait_for_log(self, text: str) -> None:
        wait_until(f"{self.name} logs '{text}'", lambda: text in self.log.read_text())


def expect(query: str, jobs: Iterable[str]) -> None:
    wanted = set(jobs)
    deadline = time.monotonic() + 300
    while missing := wanted - jobs_with(PROMETHEUS, query):
        if time.monotonic() > deadline:
            logs = "".join(Path(f"{job}.log").read_text()[-3000:] for job in missing)
            sys.exit(f"{logs}\nerror: {query} has no result for {missing}")
        time.sleep(1)


def firing(alert: str) -> str:
    return f'ALERTS{{alertname="{alert}", alertstate="firing"}}'


def new_fleet(address: str) -> str:
    store = str(json.loads(output_of("idgen", "store", "setup", address, "--json"))["address"])
    output_of("idgen", "sequence", "create", "invoices", "--store", store)
    return store


def start_lender(store: str) -> Service:
    Path("key").write_text(KEY)
    command = "idgen serve --listen 127.0.0.1:{port} --lend-key-file key"
    lender = Service("lender", command, {"IDGEN_STORE": store, "IDGEN_TOKEN": TOKEN})
    wait_until("the lender is ready", lambda: request(lender.port, "/health/ready")[0] == 200)
    return lender


def start_expiring_server(variables: Mapping[str, str]) -> Service:
    command = "openssl req -x509 -newkey ed25519 -nodes -days 13 -subj /CN=test -keyout key.pem -out cert.pem"
    output_of(*command.split(), "-addext", "subjectAltName=IP:127.0.0.1")
    Path("tls.toml").write_text("[tls]\ncertificate = 'cert.pem'\nkey = 'key.pem'\n")
    return Service("server", "idgen serve --listen 127.0.0.1:{port} --config tls.toml", variables)


def start_prometheus(services: list[Service], server: Service) -> None:
    with_tls = server.job() | {"scheme": "https", "tls_config": {"ca_file": "cert.pem"}}
    Prometheus(PROMETHEUS, [with_tls, *(service.job() for service in services)], "5s")


def check_series() -> None:
    for metric in sorted(set(re.findall(r"\bidgen_\w+", RULES.read_text()))):
        expect(metric, (job for job in COMMANDS if not re.search(f"{NOT_EMBEDDED}|{ABSENT[job]}", metric)))
    expect("idgen_ids_total > 0", COMMANDS)
    expect("idgen_clock_skew_seconds_count > 0", COMMANDS.keys() - {"go"})
    expect("shop_orders_total > 0", ["rust", "python", "gunicorn", "node", "go"])

    (job_list,) = re.findall(r"label_values\((\w+), job\)", (ROOT / "deploy/grafana.json").read_text())
    expect(job_list, COMMANDS)
    report("each service has the series of its rules, and is in Grafana's list")


def check_format(services: list[Service]) -> None:
    for service in services:
        lines = request(service.port, service.metrics_path())[1].splitlines(keepends=True)
        # The lints of the other libraries' own metrics are not ours to fix.
        ours = "".join(line for line in lines if re.match(r"(# \w+ )?(idgen|shop)_|# EOF", line))
        assert "# TYPE idgen_ids_total counter" in ours, f"{service.name}: {lines}"

        check = subprocess.run(
            ["promtool", "check", "metrics"], input=ours, capture_output=True, text=True, check=False
        )
        assert check.returncode == 0, f"{service.name}: {check.stdout}{check.stderr}"
    report("promtool accepts the metrics of each service")


def check_workers_come_and_go(gunicorn: Service) -> None:
    # The master has opened the handles too, and has the label 0.
    gunicorn.popen.send_signal(signal.SIGTTOU)
    expect('count by (job) (idgen_lease_healthy{worker!="0"}) == 1', ["gunicorn"])
    gunicorn.popen.send_signal(signal.SIGTTIN)
    expect('count by (job) (idgen_reserve_remaining_seconds{worker=~"1|2"} > 0) == 2', ["gunicorn"])
    report("a worker's series end with it, and its successor has its label")


def check_early_warnings(skewed: list[Service], server: Service) -> None:
    names = [service.name for service in skewed]
    expect("4 < abs(idgen_store_clock_offset_seconds) < 6", names)
    expect(firing("IdgenStoreClockOffset"), names)
    for service in skewed:
        # The Rust service has no subscriber for its log.
        if not service.name.startswith("rust"):
            service.wait_for_log("the system clock differs from the store's")

    expect(firing("IdgenCertificateExpiring"), [server.name])
    server.wait_for_log("the certificate expires at")
    report("a clock that is 5 s off and an expiring certificate raise alerts")


def check_crowded_fleet(redis: Redis) -> None:
    store = new_fleet(f"redis://127.0.0.1:{redis.port}?idgen=crowded&nodes=0-2&outage=1h")
    services = [Service(f"crowded-{number}", COMMANDS["python"], {"IDGEN_STORE": store}) for number in range(2)]
    warning = "this process has no reserve"
    wait_until("a missing reserve is logged", lambda: any(warning in service.log.read_text() for service in services))

    command = ["idgen", "store", "check", "--strict", "--store", store]
    check = subprocess.run(command, capture_output=True, text=True, check=False)
    assert check.returncode == 1 and "has no free node id" in check.stdout, check
    kill(services)
    report("a missing reserve is logged, and the check reports that all node ids are held")


def check_no_call_failed(services: list[Service]) -> None:
    for service in services:
        assert not re.search("^error: ", log := service.log.read_text(), re.MULTILINE), f"{service.name}: {log}"


def check_outage(redis: Redis, direct: list[Service]) -> None:
    names = {service.name for service in direct}
    expect("idgen_reserve_remaining_seconds > 1800", names)
    redis.signal(signal.SIGSTOP)
    expect(firing("IdgenLeaseFailing"), COMMANDS)
    expect(firing("IdgenReserveInUse"), names)
    assert not names & jobs_with(PROMETHEUS, 'ALERTS{alertname="IdgenSequenceFailing"}')
    check_no_call_failed(direct)

    redis.signal(signal.SIGCONT)
    expect('up == 1 unless on (job) ALERTS{alertname=~"Idgen(Lease|Reserve|Sequence).*"}', COMMANDS)
    report("an outage raises the lease's alert before any call fails")


def check_stopped_sequence(redis: Redis, lender: Service, direct: list[Service]) -> None:
    assert "OK" in redis.ask("SAVE")
    redis.kill()
    redis.start()
    # Go learns of the stop only when the lender's buffer is empty.
    path = "/v1/sequences/invoices/next?count=100000"
    wait_until("the lender refuses numbers", lambda: "stopped" in request(lender.port, path, "POST")[1])

    expect(firing("IdgenSequenceFailing"), COMMANDS)
    check_no_call_failed(direct)
    report("a stopped sequence raises an alert before any call fails")


def main() -> None:
    redis = Redis("redis", 'save ""')
    store = {"IDGEN_STORE": new_fleet(f"redis://127.0.0.1:{redis.port}?outage=1h")}
    lender = start_lender(store["IDGEN_STORE"])
    borrowing = {"IDGEN_STORE": f"http://127.0.0.1:{lender.port}", "IDGEN_TOKEN": TOKEN}
    go = Service("go", COMMANDS["go"], borrowing)
    direct = {name: Service(name, command, store) for name, command in COMMANDS.items() if name != "go"}

    # libfaketime's workaround for glibc would make a JVM's timed waits spin.
    ahead = wrong_clock("+5") | {"FAKETIME_FORCE_MONOTONIC_FIX": "0"}
    behind = ahead | {"FAKETIME": "-5"}
    server = start_expiring_server(store | ahead)
    skewed = [Service(f"{name}-ahead", COMMANDS[name], store | ahead) for name in direct.keys() - {"gunicorn"}]
    skewed.append(Service("c-behind", COMMANDS["c"], store | behind))
    skewed.append(Service("c-borrower", COMMANDS["c"], borrowing | ahead))
    start_prometheus([go, *direct.values(), *skewed], server)

    check_crowded_fleet(redis)
    check_series()
    check_format([go, *direct.values()])
    check_workers_come_and_go(direct["gunicorn"])
    check_early_warnings([*skewed, server], server)
    kill([*skewed, server])
    alerted = COMMANDS.keys() & jobs_with(PROMETHEUS, 'count_over_time(ALERTS{alertstate="firing"}[1h])')
    assert not alerted, f"healthy services have raised alerts: {alerted}"

    check_outage(redis, list(direct.values()))
    check_stopped_sequence(redis, lender, list(direct.values()))


with running_in(sys.argv[1]):
    main()
