"""The metrics of one process as plain data, and what remains of them when the process has ended."""

import json
from dataclasses import dataclass, field

VERSION = 1
COLLISIONS = "idgen_collisions_detected_total{"
# The gauges that are 0 in an outage.
HEALTH = ("idgen_lease_healthy{", "idgen_sequence_ready{")

# How long the collisions and the failing leases and sequences of an ended process are exported, in seconds.
COLLISIONS_LAST = 3600
FAILURES_LAST = 300
# A process may close its handles this many seconds before it ends, and their failures still count.
SHUTDOWN = 10


@dataclass
class Samples:
    """Values by series. A series is a name with its labels, as in the text format. Times are Unix times."""

    time: float = 0
    # The type and the help text of each family.
    types: dict[str, str] = field(default_factory=dict)
    helps: dict[str, str] = field(default_factory=dict)
    # Counters, and the parts of histograms.
    totals: dict[str, float] = field(default_factory=dict)
    gauges: dict[str, float] = field(default_factory=dict)
    # When this process last saw each lease or sequence fail.
    failed_at: dict[str, float] = field(default_factory=dict)
    # What earlier processes have left: until when each of those counts as failing, and each series of collisions
    # with its count and its end.
    failing_until: dict[str, float] = field(default_factory=dict)
    old_collisions: list[tuple[str, float, float]] = field(default_factory=list)

    @classmethod
    def from_json(cls, text: bytes) -> Samples:
        """Returns no samples if the text is damaged, or has another version."""
        try:
            stored = json.loads(text)
            return cls(**stored["samples"]) if stored["version"] == VERSION else cls()
        except KeyError, TypeError, ValueError:
            return cls()

    def to_json(self) -> str:
        return json.dumps({"version": VERSION, "samples": vars(self)})

    def add(self, open_metrics: str) -> None:
        """Adds the totals of one of our expositions, and takes over its gauges."""
        values = self.gauges
        for line in open_metrics.splitlines():
            match line.split(" ", 3):
                case ["#", "HELP", name, text]:
                    self.helps[name] = text
                case ["#", "TYPE", name, kind]:
                    self.types[name] = kind
                    values = self.gauges if kind == "gauge" else self.totals
                case ["#", *_]:
                    pass
                case _:
                    series, _, value = line.rpartition(" ")
                    earlier = values.get(series, 0) if values is self.totals else 0
                    values[series] = earlier + float(value)

    def advance_to(self, now: float) -> None:
        """Notes the state of the leases and sequences in the gauges, and forgets what has expired."""
        self.time = now
        for series, value in self.gauges.items():
            if series.startswith(HEALTH):
                self.failing_until.pop(series, None)
                self.failed_at.pop(series, None)
                if value == 0:
                    self.failed_at[series] = now

        self.failing_until = {series: end for series, end in self.failing_until.items() if now < end}
        self.old_collisions = [(series, count, end) for series, count, end in self.old_collisions if now < end]

    def end(self) -> None:
        """Keeps only what outlives the process."""
        for series, time in self.failed_at.items():
            if time > self.time - SHUTDOWN:
                self.failing_until[series] = self.time + FAILURES_LAST
        self.failed_at = {}
        self.gauges = {}

        for series, count in self.totals.items():
            if series.startswith(COLLISIONS) and count > 0:
                self.old_collisions.append((series, count, self.time + COLLISIONS_LAST))
                self.totals[series] = 0

    def exported(self, now: float) -> dict[str, float]:
        values = {series: 0.0 for series, end in self.failing_until.items() if now < end} | self.gauges | self.totals
        for series, count, end in self.old_collisions:
            if now < end:
                values[series] += count
        return values

    def family_of(self, name: str) -> str:
        return name if name in self.types else name.rpartition("_")[0]
