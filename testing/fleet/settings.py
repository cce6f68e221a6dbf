"""Changes a SQL server's defaults, and compares idgen's results with those on the unchanged server.

usage: settings.py SCRATCH_FOLDER mariadb|postgres [NAME=VALUE...]

Under each setting, every scenario must give the same results. Otherwise idgen must refuse before it
changes anything, and name the setting. To find the cause of a failure, name some of its settings.
"""

import difflib
import re
import sys
from concurrent.futures import ThreadPoolExecutor

from processes import report, running_in
from scenarios import SCENARIOS, Failure, Scenario
from variables import Database, MariaDbServer, PostgresServer, Server, Setting

# More batches take longer. With fewer, one setting hides the effect of another more often.
BATCHES = 10

Kind = type[Scenario]


def in_batches(settings: list[Setting]) -> list[list[Setting]]:
    """Deals the settings out in turn, so that the values of one variable fall into different batches."""
    batches: list[list[Setting]] = [[] for _ in range(BATCHES)]
    for number, setting in enumerate(sorted(settings)):
        batch = batches[number % BATCHES]
        # Only SQL modes can be combined.
        if setting.name != "sql_mode" and any(other.name == setting.name for other in batch):
            batches.append([setting])
        else:
            batch.append(setting)
    return [batch for batch in batches if batch]


class Damage(Failure):
    """A scenario has failed after it had changed the schema."""


def outcome_of(scenario: Scenario) -> str | Failure:
    try:
        results = repr(scenario.play())
    except Failure as failure:
        return failure
    # Long numbers are times.
    return re.sub(r"\d{12,}", "TIME", re.sub(r"\\+n", "\n", results))


def schema_of(scenario: Scenario) -> str:
    """Omits MariaDB's tables for the state of migrations, which also stay after `forget`."""
    own = r"(?m)^idgen_migrate_(state|ledger|audit|instance|edited|segment)\t.*\n"
    return re.sub(own, "", scenario.database.schema())


class Trial:
    def __init__(self, server: Server) -> None:
        self.server = server
        self.refused: set[Setting] = set()
        self.faults: list[str] = []
        self.expected: dict[Kind, str] = {}
        for kind, outcome in self.play(SCENARIOS, []).items():
            assert isinstance(outcome, str), f"{kind.__name__} fails on an unchanged server: {outcome}"
            self.expected[kind] = outcome

    def play(self, kinds: list[Kind], settings: list[Setting]) -> dict[Kind, str | Failure]:
        scenarios = [kind(Database(self.server)) for kind in kinds]
        schemas = [schema_of(scenario) for scenario in scenarios]

        self.server.change_defaults(settings)
        with ThreadPoolExecutor(4) as pool:
            outcomes = dict(zip(kinds, pool.map(outcome_of, scenarios)))
        self.server.change_defaults([])

        for kind, scenario, before in zip(kinds, scenarios, schemas):
            if isinstance(outcomes[kind], Failure) and schema_of(scenario) != before:
                outcomes[kind] = Damage(f"in the middle: {outcomes[kind]}")
        return outcomes

    def judge(self, kinds: list[Kind], settings: list[Setting]) -> None:
        again = []
        named: set[Setting] = set()
        for kind, outcome in self.play(kinds, settings).items():
            causes = [setting for setting in settings if setting.name in str(outcome).lower()]
            if causes and isinstance(outcome, Failure) and not isinstance(outcome, Damage):
                report(f"{kind.__name__} is refused: {str(outcome).splitlines()[0]}")
                again.append(kind)
                named.update(causes)
            elif outcome != self.expected[kind]:
                self.add_fault(kind, settings, outcome)

        self.refused |= named
        if again:
            self.judge(again, [setting for setting in settings if setting not in named])

    def add_fault(self, kind: Kind, settings: list[Setting], outcome: str | Failure) -> None:
        if isinstance(outcome, str):
            lines = difflib.unified_diff(self.expected[kind].splitlines(), outcome.splitlines(), n=1, lineterm="")
            outcome = "\n".join(lines)
        self.faults.append(kind.__name__)
        report(f"{kind.__name__} goes wrong under {' '.join(map(str, settings))}\n{str(outcome)[:1500]}")


def main(folder: str, engine: str, *chosen: str) -> None:
    with running_in(folder):
        server = MariaDbServer() if engine == "mariadb" else PostgresServer()
        settings = server.settings()
        batches = in_batches(settings)
        if chosen:
            settings = [setting for setting in settings if str(setting).replace("'", "") in chosen]
            assert len(settings) == len(chosen), f"of these settings, only {settings} are tried"
            batches = [[setting] for setting in settings]

        trial = Trial(server)
        for batch in batches:
            trial.judge(SCENARIOS, batch)
            report(f"{engine}: a batch of {len(batch)} settings")

        assert not trial.faults, f"these scenarios went wrong: {trial.faults}"
        refused = " ".join(sorted(map(str, trial.refused)))
        print(
            f"{engine}: {len(settings) - len(trial.refused)} of {len(settings)} settings change no result, and idgen "
            f"refuses the others: {refused}"
        )


if __name__ == "__main__":
    main(*sys.argv[1:])
