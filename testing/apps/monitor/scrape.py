"""Uses a server, and checks what a real Prometheus has scraped from it.

usage: scrape.py SERVER_PORT PROMETHEUS_PORT TOKEN STATE_FOLDER
"""

import json
import re
import sys
import time
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path
from urllib.parse import urlencode

SERVER, PROMETHEUS, TOKEN, STATE = sys.argv[1:]

# These need a remote store, TLS or Spring. The step `monitored` checks them.
ELSEWHERE = {
    "idgen_store_clock_offset_seconds",
    "idgen_certificate_expiry_timestamp_seconds",
    "idgen_generation_slow_calls_total",
}

# Only an app that uses `Dual` has these. The tests of the `idgen` crate check them.
IN_APPS = ("idgen_dual_write_", "idgen_shadow_reads_")


def get(port, path):
    """The status and the text of an answer."""
    with closing(HTTPConnection("127.0.0.1", int(port), timeout=60)) as connection:
        connection.request("GET", path, headers={"Authorization": f"Bearer {TOKEN}"})
        answer = connection.getresponse()
        return answer.status, answer.read().decode()


def wait_until(what, condition):
    deadline = time.monotonic() + 90
    while not condition():
        if time.monotonic() > deadline:
            targets = get(PROMETHEUS, "/api/v1/targets")[1]
            sys.exit(f"{get(SERVER, '/metrics')[1]}\n{targets}\nerror: timed out waiting for: {what}")
        time.sleep(0.2)


def ask(path, status=200):
    wait_until(f"{path} answers {status}", lambda: get(SERVER, path)[0] == status)


def matches(query):
    status, text = get(PROMETHEUS, "/api/v1/query?" + urlencode({"query": query}))
    return status == 200 and json.loads(text)["data"]["result"]


def expect(query):
    wait_until(query, lambda: matches(query))


def metrics_in(text):
    return set(re.findall(r"\bidgen_[a-z_]+\b(?!::|\()", text))


ask("/v1/ids")
ask("/v1/ids/uuid-v4?count=1234")
ask("/v1/sequences/order:id/numbers?count=7")
ask("/v1/ids/missing", 404)

expect('idgen_ids_total{generator="uuid-v4"} == 1234')
expect('idgen_generation_latency_seconds_sum{generator="snowflake"} > 0')
expect('0 < idgen_id_space_used_ratio{generator="snowflake"} < 1')
expect('idgen_layout_end_timestamp_seconds{generator="snowflake"} > time()')
expect('idgen_sequence_numbers_total{sequence="order:id"} >= 7')
expect('idgen_requests_total{protocol="http",outcome="invalid"} == 1')
expect("sum(idgen_collisions_detected_total) == 0")
expect("idgen_lease_healthy == 1")
expect('absent(ALERTS{alertname=~"IdgenLeaseFailing|IdgenSequenceFailing|IdgenCollision.*"})')

# Check that every metric in the alert rules exists. A rule with a missing metric never fires, and
# promtool cannot detect that.
for name in metrics_in(get(SERVER, "/alerts.yml")[1]) - ELSEWHERE:
    expect(name)
documented = metrics_in(Path("docs/guides/monitoring.md").read_text())
for name in documented - ELSEWHERE:
    if not name.startswith(IN_APPS):
        expect(f"{name} or {name}_bucket")
for name in re.findall(r"# TYPE (\w+)", get(SERVER, "/metrics")[1]):
    assert {name, f"{name}_total"} & documented, f"docs/guides/monitoring.md lacks {name}"


def state_is_a_file():
    """Replaces the state folder with a file. False if the server recreates the folder first."""
    try:
        Path(STATE).rename(f"{STATE}-{time.monotonic_ns()}")
        return Path(STATE).write_text("not a folder")
    except IsADirectoryError:
        return False


wait_until("the state folder is unusable", state_is_a_file)
ask("/v1/ids", 503)
expect('ALERTS{alertname="IdgenLeaseFailing",generator="snowflake"}')
print(f"Prometheus has all {len(documented)} metrics, and noticed the failing lease")
