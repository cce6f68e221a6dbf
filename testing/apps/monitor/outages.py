"""Prints tests for promtool: how often each rule that counts failures pages for one outage.

usage: outages.py RULES
"""

import json
import sys
from dataclasses import dataclass
from itertools import product

# All times are in seconds. Before START, the service is healthy for longer than the rules look back.
LENGTHS = range(30, 601, 15)
START = 240
END = 1380
SCRAPE_INTERVALS = [15, 30]

# Each of these counters raises one alert.
FAILURES = [
    "generation_errors_total{",
    'requests_total{protocol="http",outcome="failed",',
    'requests_total{protocol="leases",outcome="denied",',
    'lending_refusals_total{code="too_many_nodes",',
]
SUCCESSES = 'requests_total{protocol="http",outcome="ok",'


@dataclass(frozen=True)
class Load:
    calls_in_two_minutes: int
    # How long after START the outages begin. This shifts them against the scrapes and the calls.
    delays: list[int]
    shortest_outage_that_pages: int

    def calls_until(self, second: int) -> int:
        return second * self.calls_in_two_minutes // 120


LOADS = {"busy": Load(120_000, [1, 29], 60), "quiet": Load(1, [1, 119], 240)}


@dataclass(frozen=True)
class Outage:
    load: Load
    start: int
    length: int

    def failures_until(self, second: int) -> int:
        last = min(max(second, self.start), self.start + self.length)
        return self.load.calls_until(last) - self.load.calls_until(self.start)

    def labels(self) -> str:
        return f'start="{self.start}",length="{self.length}"'

    def inputs(self, interval: int) -> list[dict[str, str]]:
        scrapes = range(0, END + 1, interval)
        failures = " ".join(str(self.failures_until(second)) for second in scrapes)
        successes = " ".join(str(self.load.calls_until(second) - self.failures_until(second)) for second in scrapes)

        values = dict.fromkeys(FAILURES, failures) | {SUCCESSES: successes}
        return [{"series": f"idgen_{name}{self.labels()}}}", "values": text} for name, text in values.items()]


def expect(query: str, count: int) -> dict[str, object]:
    samples = [{"labels": "{}", "value": count}] if count else []
    return {"expr": f"count({query})", "eval_time": f"{END}s", "exp_samples": samples}


def test_at(name: str, interval: int, lengths: range) -> dict[str, object]:
    load = LOADS[name]
    outages = [Outage(load, START + delay, length) for delay, length in product(load.delays, lengths)]
    must_page = [outage for outage in outages if outage.length >= load.shortest_outage_that_pages]

    # An alert pages at each evaluation at which it starts to fire.
    firing = 'ALERTS{alertstate="firing"}'
    pages = f"count_over_time(({firing} unless {firing} offset 15s)[{END}s:15s])"
    checks = [expect(f"{pages} > 1", 0), expect(firing, 0)]
    for outage in must_page:
        paged = f'count_over_time(ALERTS{{alertstate="firing",{outage.labels()}}}[{END}s])'
        checks.append(expect(paged, len(FAILURES)))

    return {
        "name": f"{name}, down for {lengths[0]} to {lengths[-1]} s, scraped every {interval} s",
        "interval": f"{interval}s",
        "input_series": [series for outage in outages for series in outage.inputs(interval)],
        "promql_expr_test": checks,
    }


def main(path: str) -> None:
    # promtool limits a query to 10,000 samples, so each test gets only some of the lengths.
    parts = [LENGTHS[first : first + 10] for first in range(0, len(LENGTHS), 10)]
    tests = [test_at(*case) for case in product(LOADS, SCRAPE_INTERVALS, parts)]
    json.dump({"rule_files": [path], "evaluation_interval": "15s", "tests": tests}, sys.stdout, indent=1)


main(sys.argv[1])
