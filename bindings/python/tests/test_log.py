"""Where the log's handlers run: in plain threads, and under gevent and eventlet."""

import pytest

PATCHES = {
    "gevent": "from gevent import monkey; monkey.patch_all()",
    "eventlet": "import eventlet; eventlet.monkey_patch()",
}

PROGRAM = """
import os, sys
{first}
import idgen
ids = idgen.Ids("snowflake", sys.argv[1], max_wait=20)
{later}
import logging, time
from threading import get_native_id

threads = []

class Slow(logging.Handler):
    def emit(self, record):
        time.sleep(0.01)
        threads.append(get_native_id())
        print(record.getMessage(), flush=True)

logging.basicConfig(handlers=[Slow()], level=logging.INFO)
# A process logs when it takes a node id, and when it gives it back.
second = idgen.Ids("snowflake", sys.argv[1], max_wait=20)
for _ in range(3000):
    if threads:
        break
    time.sleep(0.01)
assert set(threads) == {{get_native_id()}}, threads
print("exit", flush=True)
os._exit(0)
"""


@pytest.mark.parametrize("when", ["first", "later"])
@pytest.mark.parametrize("library", PATCHES)
def test_handlers_run_in_the_thread_of_a_patched_app(library, when, python, state):
    program = PROGRAM.format(**{"first": "", "later": "", when: PATCHES[library]})
    before_exit, after_exit = python(program, state).split("exit\n")
    assert before_exit and after_exit


def test_the_log_leaves_no_thread_behind(python, state):
    program = """
        import idgen, logging, sys, threading
        logging.basicConfig(stream=sys.stdout, level=logging.INFO)
        idgen.Ids("snowflake", sys.argv[1], max_wait=20).generate()
        idgen.close_all()
        assert threading.enumerate() == [threading.main_thread()], threading.enumerate()
    """
    assert "INFO:idgen" in python(program, state)
