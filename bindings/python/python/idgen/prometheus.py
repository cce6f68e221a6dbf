"""Exports idgen's metrics through prometheus_client, also from a server with several worker processes."""

import os
import re
import time
from collections.abc import Iterable
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING
from weakref import WeakSet

from prometheus_client import REGISTRY, CollectorRegistry, Metric

import idgen
from idgen._samples import Samples

if TYPE_CHECKING:
    from idgen._publisher import Publisher

__all__ = ["register"]

_LABEL = re.compile(r'(\w+)="([^"]*)"')

# All families that a process can export, by type. Most appear only once a handle is open.
_FAMILIES = {
    "counter": ["ids", "generation_errors", "sequence_overflows", "collisions_detected", "sequence_numbers"],
    "histogram": ["generation_latency_seconds", "clock_skew_seconds"],
    "gauge": [
        "generation_rate",
        "id_space_used_ratio",
        "layout_end_timestamp_seconds",
        "lease_remaining_seconds",
        "lease_healthy",
        "store_clock_offset_seconds",
        "configuration_unsettled",
        "reserve_outage_seconds",
        "reserve_remaining_seconds",
        "reserve_in_use",
        "sequence_ready",
        "sequence_buffered_numbers",
        "sequence_remaining_numbers",
        "sequence_reuses_numbers",
        "sequence_runway_seconds",
        "sequences_open",
    ],
}

_registries: WeakSet[CollectorRegistry] = WeakSet()
_publisher: Publisher | None = None


def register(registry: CollectorRegistry = REGISTRY, directory: str | os.PathLike[str] | None = None) -> None:
    """Adds idgen's metrics to the registry. Call it at import time in every process. A second call does nothing.

    With a directory, each process publishes its metrics there, and the registry exports those of all processes with
    a `worker` label. The default is `PROMETHEUS_MULTIPROC_DIR`. Without a directory, and on Windows, the registry
    exports only this process.

    Raises `OSError` if the directory is not writable. Files of other users in it do no harm.
    """
    global _publisher
    # prometheus_client accepts both spellings.
    directory = directory or os.environ.get("PROMETHEUS_MULTIPROC_DIR", os.environ.get("prometheus_multiproc_dir"))
    if _publisher:
        _publisher.follow_fork()
    elif directory and find_spec("fcntl"):
        from idgen._publisher import Publisher

        _publisher = Publisher(Path(directory).absolute())

    if registry not in _registries:
        registry.register(_Collector())
        _registries.add(registry)


class _Collector:
    def describe(self) -> Iterable[Metric]:
        """The registry calls this once, and answers a scrape with `name[]` only for these names."""
        return [Metric(f"idgen_{name}", "", kind) for kind, names in _FAMILIES.items() for name in names]

    def collect(self) -> Iterable[Metric]:
        families: dict[str, Metric] = {}
        if _publisher:
            from idgen._slots import read_all

            _publisher.follow_fork()
            _publisher.publish()
            for number, samples in read_all(_publisher.directory):
                _add(families, samples, {"worker": number})
        else:
            samples = Samples()
            samples.add(idgen.metrics())
            _add(families, samples, {})
        return families.values()


def _add(families: dict[str, Metric], samples: Samples, labels: dict[str, str]) -> None:
    for series, value in samples.exported(time.time()).items():
        name = series.partition("{")[0]
        family = samples.family_of(name)
        if family not in families:
            families[family] = Metric(family, samples.helps[family], samples.types[family])
        families[family].add_sample(name, dict(_LABEL.findall(series)) | labels, value)
