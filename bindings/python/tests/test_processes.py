"""Forks, exits, and a store that does not answer."""

import asyncio
import contextlib
import multiprocessing
import os
import re
import signal
import subprocess
import threading
import time
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

import idgen
import pytest
from conftest import COMMAND, Redis, listens, until


class Interrupt(Exception):
    pass


def make(ids, numbers):
    return [*ids.generate_batch(5000), *(idgen.uuid7().int for _ in range(5000)), *numbers.take(5000)]


def test_nothing_starts_at_import(python, tmp_path):
    program = """
        import os, sys
        os.environ["IDGEN_STATE"] = sys.argv[1]
        def used():
            return len(os.listdir("/proc/self/task")), len(os.listdir("/proc/self/fd"))
        before = used()
        import idgen
        assert used() == before and not os.path.exists(sys.argv[1])
        assert not {"asyncio", "logging", "multiprocessing", "numpy"} & set(sys.modules)
    """
    python(program, tmp_path / "unused")


def test_forked_children_repeat_nothing(redis, tmp_path):
    with idgen.Ids("snowflake", redis.address, max_wait=20) as ids, idgen.Sequence("n", tmp_path, create_at=1) as seq:
        made, children = make(ids, seq), []
        for number in range(8):
            if (pid := os.fork()) == 0:
                try:
                    (tmp_path / f"child{number}").write_text(" ".join(map(str, make(ids, seq))))
                    idgen.close_all()
                finally:
                    os._exit(0)
            children.append(pid)
            made += make(ids, seq)
        for number, pid in enumerate(children):
            os.waitpid(pid, 0)
            made += map(int, (tmp_path / f"child{number}").read_text().split())
        assert ids.health().state == "good"
    assert len(set(made)) == 17 * 15_000


@pytest.mark.parametrize("method", ["fork", "spawn", "forkserver"])
def test_a_pool_of_processes_repeats_nothing(ids, method, tmp_path):
    with (
        idgen.Sequence("n", tmp_path, create_at=1) as numbers,
        ProcessPoolExecutor(2, multiprocessing.get_context(method)) as pool,
    ):
        parts = [make(ids, numbers), *pool.map(make, [ids] * 4, [numbers] * 4)]
    assert len({id for part in parts for id in part}) == 5 * 15_000


# Each program leaves its handles open. The sequence shows whether they were closed: if not, the
# process's range of 1,000 numbers is a gap.
BEGINNING = """
import atexit, ctypes, multiprocessing, os, sys, threading, time
import idgen
def opened():
    numbers = idgen.Sequence("n", sys.argv[1], create_at=1)
    ctypes.pythonapi.Py_IncRef(ctypes.py_object(numbers))
    return numbers
def use():
    opened().next()
"""
ENDINGS = {
    "usual": "use()",
    "in atexit": "atexit.register(lambda: numbers.next()); numbers = opened()",
    "forked child": "numbers = opened()\nif os.fork(): os.wait()\nelse: numbers.next()",
    "os._exit": "use(); os._exit(0)",
    "signal to itself": "if os.fork(): os.wait()\nelse: use(); os.kill(os.getpid(), 15)",
    "forked worker": "multiprocessing.get_context('fork').Process(target=opened().next).start()",
    "late thread of a worker": """
late = threading.Timer(0.3, opened().next)
multiprocessing.get_context('fork').Process(target=late.start).start()""",
    "spawned worker": "if __name__ == '__main__': multiprocessing.get_context('spawn').Process(target=use).start()",
    "worker of a fork server": """
if __name__ == '__main__': multiprocessing.get_context('forkserver').Process(target=use).start()""",
}


@pytest.mark.parametrize("ending", ENDINGS)
def test_the_exit_closes_handles(ending, python, tmp_path):
    python(BEGINNING + ENDINGS[ending], tmp_path / "store")
    with idgen.Sequence("n", tmp_path / "store") as numbers:
        assert numbers.next() == 2


@pytest.mark.parametrize("send", ["os.kill(os.getpid(), SIGTERM)", "signal.raise_signal(SIGTERM)"])
@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("signal.pthread_sigmask(signal.SIG_BLOCK, [SIGTERM])", "signal.sigwait([SIGTERM])"),
        ("faulthandler.register(SIGTERM)", ""),
    ],
)
def test_a_signal_that_does_not_end_the_process_leaves_handles_open(before, send, after, python):
    program = f"""
        import faulthandler, os, signal, idgen
        from signal import SIGTERM
        {before}
        ids = idgen.Ids("snowflake", max_wait=20)
        {send}
        {after}
        ids.generate()
    """
    python(program)


def test_the_exit_gives_back_the_node_id(redis, python):
    program = """
        import ctypes, idgen, sys, threading
        ids = idgen.Ids("snowflake", sys.argv[1], node=500)
        def busy():
            while True:
                ids.generate()
        threading.Thread(target=busy, daemon=True).start()
    """
    python(program, redis.address)
    idgen.Ids("snowflake", redis.address, node=500).close()


def test_a_wait_lets_threads_run_and_can_be_interrupted(silent):
    def interrupt(*_):
        raise Interrupt

    # The timer's thread needs the interpreter lock to send the signal.
    timer = threading.Timer(0.2, os.kill, (os.getpid(), signal.SIGUSR1))
    previous = signal.signal(signal.SIGUSR1, interrupt)
    timer.start()
    try:
        with pytest.raises(Interrupt):
            idgen.Ids("snowflake", silent)
    finally:
        timer.join()
        signal.signal(signal.SIGUSR1, previous)


def test_a_slow_store_does_not_block_the_event_loop(silent):
    async def main():
        calls = [idgen.Ids.open_async("snowflake", silent), idgen.Sequence.open_async("n", silent)]
        tasks = [asyncio.create_task(call) for call in calls]
        done, _ = await asyncio.wait(tasks, timeout=0.2)
        assert not done
        for task in tasks:
            task.cancel()
            with pytest.raises(asyncio.CancelledError):
                await task

    asyncio.run(main())


def test_ids_stop_and_resume_with_the_store(redis, caplog):
    def works():
        try:
            return ids.generate()
        except idgen.UnavailableError:
            return None

    with idgen.Ids("snowflake", redis.address, max_wait=0.05) as ids:
        first = until(works)
        redis.process.send_signal(signal.SIGSTOP)
        try:
            until(lambda: not works())
            until(lambda: ids.health().state == "degraded")
            assert not ids.can_generate()
            until(lambda: "cannot renew the window" in caplog.text)
        finally:
            redis.process.send_signal(signal.SIGCONT)
        assert until(works) > first


def test_all_sequences_are_closed_within_one_deadline(python, tmp_path):
    """One after the other, each would wait for a timeout of its own."""
    program = """
        import os, signal, sys, time, idgen
        kept = [idgen.Sequence(f"s{n}", sys.argv[1], create_at=1) for n in range(10)]
        assert [numbers.next() for numbers in kept] == [1] * 10
        os.kill(int(sys.argv[2]), signal.SIGSTOP)
        print(time.monotonic())
    """
    redis = Redis(tmp_path, "--appendonly", "yes", "--appendfsync", "always")
    try:
        until(lambda: listens(redis.port))
        subprocess.run([COMMAND, "sequence", "confirm", "--none-missing", "--store", redis.address], check=True)
        stopped = float(python(program, redis.address + "&durable=true", str(redis.process.pid)))
        assert time.monotonic() - stopped < 20
    finally:
        redis.process.kill()
        redis.process.wait()


def test_a_broken_connection_cannot_raise_sigpipe(redis):
    """Python ignores the signal, but C programs and some Python scripts do not."""
    with idgen.Ids("snowflake", redis.address):
        (thread,) = (it for it in Path("/proc/self/task").iterdir() if name_of(it) == "idgen-store")
        blocked = re.search(r"SigBlk:\s(\w+)", (thread / "status").read_text())[1]
    assert int(blocked, 16) >> (signal.SIGPIPE - 1) & 1


def name_of(thread):
    with contextlib.suppress(OSError):  # It may just have ended.
        return (thread / "comm").read_text().strip()


TIMEBASES = 3  # of UUIDv7 and ULID, of the snowflake, and of roomy.toml


def resources():
    with open("/proc/self/statm") as statm:
        kibibytes = int(statm.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") // 1024
    names = [name_of(thread) for thread in Path("/proc/self/task").iterdir()]
    # Each timebase gets a ticker thread once its rate is high enough, and that depends on the load.
    threads = len(names) - min(names.count("idgen-ticker"), TIMEBASES)
    return kibibytes, threads, len(os.listdir("/proc/self/fd"))


def assert_flat(work, rounds):
    for _ in range(rounds // 5):
        work()
    time.sleep(0.1)
    memory, threads, descriptors = resources()
    for _ in range(rounds):
        work()
    until(lambda: resources()[1] <= threads and resources()[2] <= descriptors)
    assert resources()[0] < memory + 2048


def test_a_million_calls_leave_resources_flat(roomy):
    with idgen.Ids(roomy) as numbers, idgen.Ids(roomy, id_type=str) as texts:

        def work():
            for _ in range(1000):
                numbers.generate(), texts.generate(), idgen.uuid7(), idgen.ulid()
            for id in numbers.generate_batch(50):
                numbers.inspect(id)
                with pytest.raises(idgen.InvalidError):
                    numbers.parse("x")

        assert_flat(work, 1000)


def test_many_derived_handles_leave_resources_flat() -> None:
    with idgen.Ids("sharded") as ids:

        def work() -> None:
            nonlocal ids
            for shard in range(1000):
                ids = ids.for_shard(shard)

        assert_flat(work, int(os.environ.get("IDGEN_TEST_HANDLES", "100")))


@pytest.mark.parametrize("store", ["folder", "redis"])
def test_many_handles_leave_resources_flat(store, state, redis, caplog):
    address = redis.address if store == "redis" else state

    def work():
        with idgen.Ids("snowflake", address, max_wait=20) as ids:
            ids.generate()
        with idgen.Sequence("flat", state, create_at=1) as numbers:
            numbers.next()
        caplog.clear()

    assert_flat(work, 1000 if store == "folder" else int(os.environ.get("IDGEN_TEST_HANDLES", "100")))
