"""Runs every public call in a loop on a daemon thread of its own, and then exits.

usage: busy_exit.py FOLDER SILENT_ADDRESS [OMITTED_CALL]
"""

import array
import ast
import asyncio
import contextlib
import inspect
import itertools
import os
import sys
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import idgen

FOLDER = Path(sys.argv[1])
SILENT = sys.argv[2]
OMITTED = sys.argv[3:]
KEYS = "5a" * 16
TIME = datetime(2026, 3, 1, tzinfo=UTC)
ID = idgen.Ids.for_test("snowflake").generate()

# A valid value for each parameter that has no default, by its name.
ARGUMENTS: dict[str, Any] = {
    "_memo": {},
    "array": array.array("Q", [0] * 8),
    "count": 3,
    "data": ID.to_bytes(8, "big"),
    "end": TIME.replace(day=2),
    "id": ID,
    "ids": idgen.Ids.for_test("sonyflake"),
    "key": "alice",
    "name": "shard",
    "namespace": "url",
    "prefix": "order",
    "scheme": "uuid-v7",
    "shard": 3,
    "start": TIME,
    "text": str(ID),
    "time": TIME,
    "value": 3,
}

# The calls that need other values.
OWN_ARGUMENTS: dict[str, dict[str, Any]] = {
    "PublicIds.__new__": {"keys": KEYS},
    "Sequence.__new__": {"store": FOLDER, "create_at": 1},
    "Sequence.open_async": {"store": FOLDER, "create_at": 1},
    "PublicIds.decode": {"text": idgen.PublicIds("order", keys=KEYS).encode(ID)},
    "Scheme.parse_prefixed": {"text": idgen.Scheme("snowflake").format_prefixed("order", ID)},
    "parse_typeid": {"text": idgen.typeid("order")},
    "time_of": {"id": idgen.uuid7()},
}


def scheme_for(method: str) -> str:
    if "shard" in method or method.startswith(("generate_for", "with_field")):
        return "sharded"
    if method.startswith("observe"):
        return "lamport"
    return "uuid-v7" if method == "at" else "snowflake"


def instance(owner: str, method: str) -> Any:
    """Returns a new object on which this method succeeds."""
    if owner == "Ids" and method == "__reduce__":
        return idgen.Ids("uuid-v7")
    if owner == "Ids":
        return idgen.Ids.for_test(scheme_for(method))
    if owner == "Scheme":
        return idgen.Scheme(scheme_for(method))
    if owner == "Sequence":
        return idgen.Sequence("numbers", FOLDER, create_at=1)
    assert owner == "PublicIds", f"add a way to create {owner}"
    return idgen.PublicIds("order", keys=KEYS)


@dataclass
class Call:
    """A function, a method or a property."""

    owner: str
    name: str
    parameters: list[str]
    needs_instance: bool = False
    is_property: bool = False
    target: Any = None
    closed_target: Any = None

    def __str__(self) -> str:
        return f"{self.owner}.{self.name}".lstrip(".")

    def succeed(self) -> None:
        if self.needs_instance and (self.target is None or getattr(self.target, "closed", False)):
            self.target = instance(self.owner, self.name)
        self.run(self.target, {**{name: ARGUMENTS[name] for name in self.parameters}, **self.own_arguments()})

    def fail(self) -> None:
        """Raises one of idgen's errors, if the call has any."""
        if self.needs_instance and self.closed_target is None:
            self.closed_target = instance(self.owner, self.name)
            if hasattr(self.closed_target, "close"):
                self.closed_target.close()
        self.run(self.closed_target, {**dict.fromkeys(self.parameters, "?"), **self.own_arguments()})

    def own_arguments(self) -> dict[str, Any]:
        return OWN_ARGUMENTS.get(str(self), {})

    def run(self, target: Any, arguments: dict[str, Any]) -> None:
        if not self.needs_instance:
            target = getattr(idgen, self.owner) if self.owner else idgen
        member = target if self.name == "__new__" else getattr(target, self.name)
        if not self.is_property:
            positional = [arguments.pop(name) for name in self.parameters]
            finish(member(*positional, **arguments))


def finish(result: Any) -> None:
    if inspect.iscoroutine(result):
        asyncio.run(result)


def call_of(owner: str, definition: ast.FunctionDef | ast.AsyncFunctionDef) -> Call:
    names = [parameter.arg for parameter in definition.args.args]
    required = names[: len(names) - len(definition.args.defaults)]
    return Call(
        owner,
        definition.name,
        [name for name in required if name not in ("self", "cls")],
        needs_instance="self" in names,
        is_property="property" in map(ast.unparse, definition.decorator_list),
    )


def is_public(name: str) -> bool:
    return name.endswith("__") or not name.startswith("_")


def public_calls() -> Iterator[Call]:
    """Yields the methods in the stub file, and the package's functions. Overloads are repeated."""
    stub = ast.parse(Path(idgen.__file__).with_name("_native.pyi").read_text())
    for owner in stub.body:
        if isinstance(owner, ast.ClassDef) and owner.name in idgen.__all__:
            for member in owner.body:
                if isinstance(member, ast.FunctionDef | ast.AsyncFunctionDef) and is_public(member.name):
                    yield call_of(owner.name, member)

    for name in idgen.__all__:
        if inspect.isroutine(function := getattr(idgen, name)):
            parameters = inspect.signature(function).parameters.values()
            yield Call("", name, [parameter.name for parameter in parameters if parameter.default is parameter.empty])


def drain_a_slow_scheme() -> None:
    idgen.shared("sonyflake-v2").generate_batch(100_000)


WAITS: list[Callable[[], object]] = [
    drain_a_slow_scheme,
    lambda: idgen.shared("sonyflake-v2").generate(),
    lambda: idgen.Ids("snowflake", SILENT),
    lambda: idgen.Sequence("numbers", SILENT),
    lambda: finish(idgen.Ids.open_async("snowflake", SILENT)),
    lambda: finish(idgen.Sequence.open_async("numbers", SILENT)),
]


def repeat(steps: list[Callable[[], object]], gate: int, waiting: list[object]) -> None:
    os.read(gate, 1)
    waiting.pop()
    for step in itertools.cycle(steps):
        # `close_all` has a thread too, so a valid call can also fail.
        with contextlib.suppress(idgen.Error, AttributeError, TypeError):
            step()


class SlowExit:
    """Keeps the interpreter in its shutdown, until each thread has asked for the interpreter lock."""

    def __del__(self, sleep: Callable[[float], None] = time.sleep) -> None:
        sleep(0.05)


def main() -> None:
    calls = {str(call): call for call in public_calls() if str(call) not in OMITTED}

    # Check that the arguments are valid.
    for call in sorted(calls.values(), key=lambda call: call.name == "close_all"):
        call.succeed()
    print(*calls, flush=True)

    loops = [*([call.succeed, call.fail] for call in calls.values()), *([wait] for wait in WAITS)]

    # Closing a pipe starts all threads at once. A lock would pass slowly from one busy thread to the next.
    gate, opener = os.pipe()
    waiting: list[object] = [*loops]
    for steps in loops:
        threading.Thread(target=repeat, args=(steps, gate, waiting), daemon=True).start()

    os.close(opener)
    while waiting:
        time.sleep(0.05)


if __name__ == "__main__":
    # The threads keep this module's variables alive, but the interpreter clears those of `sys`.
    vars(sys)["slow_exit"] = SlowExit()
    main()
