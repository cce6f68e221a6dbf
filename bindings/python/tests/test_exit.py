"""A process exits with status 0, whatever its daemon threads are doing."""

import os
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest


def test_a_process_exits_while_threads_run_every_public_call(silent: str, tmp_path: Path) -> None:
    command = [sys.executable, str(Path(__file__).with_name("busy_exit.py")), str(tmp_path), silent]
    for number in range(int(os.environ.get("IDGEN_TEST_EXITS", "4"))):
        # While `close_all` runs, most other calls fail.
        omitted = ["close_all"] if number % 2 else []
        done = subprocess.run([*command, *omitted], capture_output=True, text=True, timeout=300, check=False)
        assert done.returncode == 0, done.stderr
        assert "Exception in thread" not in done.stderr
        assert {"Ids.inspect", "Sequence.next_async", "uuid7", "time_of"} < set(done.stdout.split())


PROGRAM = """
import datetime, gc, sys, threading, time
import idgen

inside = threading.Event()

def spin(*_):
    inside.set()
    while True:
        pass

class Argument(datetime.tzinfo):
    __index__ = __fspath__ = __float__ = __str__ = utcoffset = spin

def collect_in(call):
    def on_collection(*_):
        if sys._getframe(1).f_code is call.__code__:
            spin()
    gc.callbacks.append(on_collection)
    gc.set_threshold(1)
    kept = []
    while True:
        kept.append(call())

class SlowExit:
    def __del__(self, sleep=time.sleep):
        sleep(0.2)

sys.slow_exit = SlowExit()
ids = idgen.Ids.for_test("snowflake")
threading.Thread(target=lambda: {call}, daemon=True).start()
assert inside.wait(60)
"""


@pytest.mark.parametrize(
    "call",
    [
        "ids.format(Argument())",
        "ids.generate_batch(Argument())",
        "ids.between(*[datetime.datetime(2026, 3, 1, tzinfo=Argument())] * 2)",
        "idgen.Scheme(Argument())",
        "idgen.Ids('uuid-v7', max_wait=Argument())",
        "idgen.uuid_of_name(Argument(), 'alice')",
        "collect_in(lambda: idgen.uuid7())",
    ],
)
def test_a_process_exits_while_a_call_runs_the_programs_own_code(call: str, python: Callable[[str], str]) -> None:
    python(PROGRAM.format(call=call))
