"""Prints tests for promtool: each rule on a healthy and on a faulty service, at a low and at a high rate of calls.

usage: rates.py RULES
"""

import json
import re
import sys
from collections.abc import Callable
from pathlib import Path

# The value of a series after this many seconds.
Series = Callable[[int], float]
Service = dict[str, Series]

DAY = 86_400
# The longest scrape interval that the rules allow.
INTERVAL = 30
MINUTES = 25
CALLS_IN_TWO_MINUTES = {"quiet": 1, "busy": 120_000}
# These rules describe the load, and must ignore a quiet service.
ONLY_BUSY = {"IdgenLatencyHigh", "IdgenSequenceOverflows", "IdgenRateHigh", "IdgenRateLow"}

FAILED = 'requests_total{protocol="http",outcome="failed"}'
DENIED = 'requests_total{protocol="leases",outcome="denied"}'
REFUSED = 'lending_refusals_total{code="too_many_nodes"}'
FAST_CALLS = 'generation_latency_seconds_bucket{le="0.00001"}'
SMALL_SKEWS = 'clock_skew_seconds_bucket{le="1.0"}'


def constant(value: float) -> Series:
    return lambda _: value


def healthy(calls: Series) -> Service:
    gauges = {
        "lease_healthy": 1,
        "reserve_outage_seconds": 3600,
        "reserve_remaining_seconds": 3595,
        "store_clock_offset_seconds": 1.9,
        "id_space_used_ratio": 0.1,
        "layout_end_timestamp_seconds": 9000 * DAY,
        "certificate_expiry_timestamp_seconds": 15 * DAY,
        "sequence_ready": 1,
        'sequence_remaining_numbers{sequence="plain"}': 10**15,
        'sequence_remaining_numbers{sequence="cycle"}': 999,
        'sequence_reuses_numbers{sequence="plain"}': 0,
        'sequence_reuses_numbers{sequence="cycle"}': 1,
        "gossip_clock_offset_seconds": 0.02,
        "gossip_clock_uncertainty_seconds": 0.01,
        "lent_node_ids": 5,
        "lent_node_ids_limit": 10,
    }
    zeros = [
        "collisions_detected_total",
        "configuration_unsettled",
        "generation_slow_calls_total",
        "gossip_conflicts_total",
        "gossip_mixed_namespaces",
        "reserve_in_use",
        "sequence_overflows_total",
    ]
    per_call = [
        "ids_total",
        FAST_CALLS,
        'generation_latency_seconds_bucket{le="0.00003"}',
        'generation_latency_seconds_bucket{le="+Inf"}',
        "generation_latency_seconds_count",
        'requests_total{protocol="http",outcome="ok"}',
        'sequence_numbers_total{sequence="plain"}',
        'sequence_numbers_total{sequence="cycle"}',
    ]
    per_scrape = [SMALL_SKEWS, 'clock_skew_seconds_bucket{le="3.0"}', 'clock_skew_seconds_bucket{le="+Inf"}']

    service = {name: constant(value) for name, value in gauges.items()}
    service |= dict.fromkeys(zeros, constant(0))
    service |= dict.fromkeys(per_call, calls)
    service |= dict.fromkeys(per_scrape, lambda second: second // INTERVAL)
    # A single failure is not a fault.
    service |= dict.fromkeys(["generation_errors_total", FAILED, DENIED, REFUSED], lambda second: int(second > 600))
    return service


def faults(calls: Series) -> list[tuple[str, Service]]:
    """Each rule, with the series that differ from those of a healthy service."""
    return [
        ("IdgenCollisionDetected", {"collisions_detected_total": constant(1)}),
        ("IdgenNodeIdDoubled", {"gossip_conflicts_total": constant(1)}),
        ("IdgenGenerationFailing", {"generation_errors_total": calls}),
        ("IdgenRequestsFailing", {FAILED: calls}),
        ("IdgenLeaseFailing", {"lease_healthy": constant(0)}),
        ("IdgenClockSkew", {SMALL_SKEWS: constant(0)}),
        ("IdgenFleetClockSkew", {"gossip_clock_offset_seconds": constant(2)}),
        ("IdgenSequenceFailing", {"sequence_ready": constant(0)}),
        ("IdgenConfigurationUnsettled", {"configuration_unsettled": constant(1)}),
        ("IdgenReserveInUse", {"reserve_in_use": constant(1)}),
        ("IdgenReserveLow", {"reserve_remaining_seconds": constant(0)}),
        ("IdgenStoreClockOffset", {"store_clock_offset_seconds": constant(-2.1)}),
        ("IdgenFleetClockDrift", {"gossip_clock_offset_seconds": constant(0.2)}),
        ("IdgenLayoutsMixed", {"gossip_mixed_namespaces": constant(1)}),
        ("IdgenSequenceRunwayShort", {'sequence_remaining_numbers{sequence="plain"}': constant(999)}),
        ("IdgenSequenceOverflows", {"sequence_overflows_total": calls}),
        ("IdgenLatencyHigh", {FAST_CALLS: constant(0)}),
        ("IdgenLatencyHigh", {"generation_slow_calls_total": lambda second: calls(second) // 90}),
        ("IdgenIdSpaceLow", {"id_space_used_ratio": constant(0.9)}),
        ("IdgenLayoutEnding", {"layout_end_timestamp_seconds": constant(300 * DAY)}),
        ("IdgenRateHigh", {"ids_total": lambda second: 20_000 * calls(second)}),
        ("IdgenRateLow", {"ids_total": lambda second: 10 * calls(min(second, 600))}),
        ("IdgenBorrowersRefused", {REFUSED: calls}),
        ("IdgenBorrowersRefused", {DENIED: calls}),
        ("IdgenTokenNearCap", {"lent_node_ids": constant(9)}),
        ("IdgenCertificateExpiring", {"certificate_expiry_timestamp_seconds": constant(13 * DAY)}),
    ]


def inputs(job: str, service: Service) -> list[dict[str, str]]:
    all_series = []
    for name, value_at in service.items():
        metric, _, labels = name.rstrip("}").partition("{")
        values = " ".join(str(value_at(second)) for second in range(0, MINUTES * 60 + 1, INTERVAL))
        all_series.append({"series": f'idgen_{metric}{{job="{job}",{labels}}}', "values": values})
    return all_series


def expect(query: str, is_true: bool, minute: int = MINUTES) -> dict[str, object]:
    samples = [{"labels": "{}", "value": 1}] if is_true else []
    return {"expr": f"group({query})", "eval_time": f"{minute}m", "exp_samples": samples}


def test_at(load: str, rules: set[str]) -> dict[str, object]:
    def calls(second: int) -> float:
        return second * CALLS_IN_TWO_MINUTES[load] // 120

    assert {rule for rule, _ in faults(calls)} == rules, "each rule needs a fault"
    series = inputs(load, healthy(calls))
    checks = [expect(f'count_over_time(ALERTS{{job="{load}",alertstate="firing"}}[1h])', False)]

    for number, (rule, changes) in enumerate(faults(calls)):
        job = f"{load}-{number}"
        series += inputs(job, healthy(calls) | changes)
        # The alert must also last between two calls.
        query = f'ALERTS{{job="{job}",alertname="{rule}",alertstate="firing"}}'
        checks += [expect(query, load == "busy" or rule not in ONLY_BUSY, MINUTES - early) for early in range(3)]
    return {"interval": f"{INTERVAL}s", "input_series": series, "promql_expr_test": checks}


def main(path: str) -> None:
    rules = set(re.findall(r"- alert: (\w+)", Path(path).read_text()))
    tests = [test_at(load, rules) for load in CALLS_IN_TWO_MINUTES]
    json.dump({"rule_files": [path], "evaluation_interval": "15s", "tests": tests}, sys.stdout, indent=1)


main(sys.argv[1])
