"""Reads the recipes and the lists of differences in the guide to Python's frameworks."""

import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

GUIDE = Path(__file__).parents[3] / "docs/guides/python-frameworks.md"


def section(heading: str) -> str:
    text = GUIDE.read_text(encoding="utf-8")
    return text.split(f"# {heading}\n")[1].split("\n##")[0]


def recipe(heading: str) -> str:
    return section(heading).split("```python\n")[1].split("```")[0]


def outcome(operation: Callable[[], Any], read_rows: Callable[[], dict[int, Any]]) -> str:
    """Runs an operation, and describes its effect in the words of the guide's tables."""
    before = read_rows()
    effects = []
    try:
        result = operation()
        if isinstance(result, str):
            effects.append(result)
    except Exception as error:  # noqa: BLE001 - the caller compares it
        effects.append(f"raises `{type(error).__name__}`")

    after = read_rows()
    counts = {
        "inserts": len(after.keys() - before.keys()),
        "updates": sum(before[key] != after[key] for key in before.keys() & after.keys()),
        "deletes": len(before.keys() - after.keys()),
    }
    changes = [f"{verb} {count} {'row' if count == 1 else 'rows'}" for verb, count in counts.items() if count]
    return ", ".join(changes + effects) or "does nothing"


def check_differences(heading: str, automatic: dict[str, str], ours: dict[str, str]) -> None:
    """Fails unless the section's table has exactly the operations that differ, with both outcomes."""
    # An operation that fails or does nothing with both keys compares nothing.
    broken = {
        name: effect
        for name, effect in ours.items()
        if effect == automatic[name] and effect.startswith(("raises", "does nothing"))
    }
    found = {f"| {name} | {automatic[name]} | {ours[name]} |" for name in ours if ours[name] != automatic[name]}
    listed = set(re.findall(r"^\|.*", section(heading), re.MULTILINE)[2:])

    problems = [f"not in the guide: {row}" for row in sorted(found - listed)]
    problems += [f"outdated in the guide: {row}" for row in sorted(listed - found)]
    problems += [f"with both keys, {name} {effect}" for name, effect in broken.items()]
    assert not problems, "\n".join(problems)
