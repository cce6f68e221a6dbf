"""`idgen.prometheus`, alone and under the real gunicorn, uvicorn and Celery."""

import http.client
import os
import signal
import subprocess
import sys
import textwrap
from collections import Counter
from contextlib import closing, contextmanager, suppress

import pytest
from conftest import Redis, free_port, listens, until, write
from idgen._samples import Samples
from prometheus_client.parser import text_string_to_metric_families

PRELUDE = """
import os, signal, sys, time
os.environ["IDGEN_METRICS"] = "1"
import idgen, idgen.prometheus
from prometheus_client import REGISTRY

def scrape(name):
    samples = (sample for family in REGISTRY.collect() for sample in family.samples)
    return {sample.labels.get("worker"): sample.value for sample in samples if sample.name == f"idgen_{name}"}

def in_child(task):
    if pid := os.fork():
        assert os.waitpid(pid, 0)[1] == 0
    else:
        task()
        os._exit(0)
"""

WEB = """
    import idgen, idgen.prometheus, prometheus_client
    idgen.prometheus.register()

    def answer(path):
        if path == "/metrics":
            return 200, prometheus_client.generate_latest()
        try:
            return 200, str(idgen.shared("snowflake").generate()).encode()
        except idgen.Error as error:
            return 503, str(error).encode()

    def wsgi(environ, start_response):
        status, body = answer(environ["PATH_INFO"])
        start_response(f"{status} -", [])
        return [body]

    async def asgi(scope, receive, send):
        status, body = answer(scope["path"])
        await send({"type": "http.response.start", "status": status})
        await send({"type": "http.response.body", "body": body})
"""

TASKS = """
    import os, celery, celery.signals, idgen, idgen.prometheus, prometheus_client
    idgen.prometheus.register()
    app = celery.Celery(broker=os.environ["BROKER"], backend=os.environ["BROKER"])

    @celery.signals.worker_ready.connect
    def serve_metrics(**_):
        prometheus_client.start_http_server(int(os.environ["PORT"]), "127.0.0.1")

    @app.task
    def new_id():
        return idgen.shared("snowflake").generate()
"""

BOOKINGS = """
    import queue, subprocess, threading, idgen.prometheus
    idgen.prometheus.register()
    orders = queue.Queue()

    def book():
        while order := orders.get():
            with open("booked", "a") as booked:
                print(order, file=booked)
            orders.task_done()

    threading.Thread(target=book, daemon=True).start()

    def wsgi(environ, start_response):
        orders.put(environ["PATH_INFO"])
        subprocess.run(["true"])
        orders.join()
        start_response("200 -", [])
        return []
"""

GUNICORN = "gunicorn web:wsgi --bind=127.0.0.1:{port} --no-control-socket --timeout=90"


def program(text):
    return PRELUDE + textwrap.dedent(text)


class Server:
    """Scrapes a server, and adds up its counters by Prometheus' rule: after a fall, a counter has started from 0."""

    def __init__(self, port, process):
        self.port = port
        self.process = process
        self.last = Counter()
        self.counted = 0

    def get(self, path):
        with closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=90)) as link:
            link.request("GET", path)
            with link.getresponse() as answer:
                return answer.status, answer.read().decode()

    def scrape(self, name):
        families = text_string_to_metric_families(self.get("/metrics")[1])
        samples = (sample for family in families for sample in family.samples if sample.name == name)
        return {sample.labels["worker"]: sample.value for sample in samples}

    def count_ids(self):
        for worker, value in self.scrape("idgen_ids_total").items():
            self.counted += value - self.last[worker] if value >= self.last[worker] else value
            self.last[worker] = value
        return self.counted


@contextmanager
def serving(command, folder, **variables):
    port = free_port()
    write(folder, {"web.py": WEB, "tasks.py": TASKS, "bookings.py": BOOKINGS})
    variables |= {"IDGEN_METRICS": "1", "PROMETHEUS_MULTIPROC_DIR": str(folder), "PORT": str(port)}
    arguments = [sys.executable, "-m", *command.format(port=port).split()]
    with subprocess.Popen(arguments, cwd=folder, env=os.environ | variables, start_new_session=True) as process:
        try:
            until(lambda: listens(port))
            yield Server(port, process)
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


@pytest.mark.parametrize(
    "command",
    [
        f"{GUNICORN} --workers=2 --max-requests=40",
        f"{GUNICORN} --workers=2 --max-requests=40 --preload",
        "uvicorn web:asgi --port={port} --workers=2 --lifespan=off --no-access-log --timeout-worker-healthcheck=90",
    ],
    ids=["gunicorn", "preloaded", "uvicorn"],
)
def test_the_counters_of_web_workers_add_up(command, tmp_path):
    with serving(command, tmp_path) as server:
        made = 0
        for request in range(200):
            made += server.get("/")[0] == 200
            if request % 10 == 0:
                server.count_ids()
            if request == 100 and "gunicorn" in command:
                server.process.send_signal(signal.SIGHUP)

        until(lambda: server.count_ids() >= made)
        assert server.counted == made > 150


def test_a_subprocess_under_gevent_runs_none_of_the_app(tmp_path):
    with serving(f"{GUNICORN.replace('web', 'bookings')} --worker-class=gevent", tmp_path) as server:
        orders = [f"/{number}" for number in range(30)]
        assert all(server.get(order)[0] == 200 for order in orders)
    assert (tmp_path / "booked").read_text().split() == orders


def test_the_parent_of_celery_exports_its_workers(redis, python, tmp_path, monkeypatch):
    monkeypatch.setenv("BROKER", f"redis://127.0.0.1:{redis.port}/3")
    command = "celery --app=tasks worker --pool=prefork --concurrency=2 --max-tasks-per-child=15 --without-mingle"
    with serving(command, tmp_path) as server:
        for _ in range(2):
            python("import tasks\nfor call in [tasks.new_id.delay() for _ in range(50)]: call.get(80)")
            server.count_ids()

        until(lambda: server.count_ids() >= 100)
        assert server.counted == 100


def test_an_outage_stays_visible_while_workers_are_recycled(tmp_path):
    store = Redis(tmp_path)
    try:
        until(lambda: listens(store.port))
        with serving(f"{GUNICORN} --max-requests=4", tmp_path, IDGEN_STORE=store.address) as server:
            until(lambda: server.get("/")[0] == 200)
            store.process.kill()
            until(lambda: server.get("/")[0] == 503 and server.scrape("idgen_lease_healthy") == {"0": 0})

            # Some of these workers answer a scrape before they have tried to open a handle.
            for _ in range(5):
                assert server.get("/")[0] == 503
                assert server.scrape("idgen_lease_healthy") == server.scrape("idgen_lease_healthy") == {"0": 0}
    finally:
        store.process.kill()
        store.process.wait()


def test_each_metric_can_be_scraped_by_its_name(python, redis, tmp_path):
    program = """
        import os, sys, idgen, idgen.prometheus
        from prometheus_client import REGISTRY

        def names(registry):
            return {sample.name for family in registry.collect() for sample in family.samples}

        os.environ["IDGEN_METRICS"] = "1"
        idgen.prometheus.register()
        with idgen.Ids("snowflake", sys.argv[1]) as ids, idgen.Sequence("n", sys.argv[2], create_at=1) as numbers:
            ids.generate(), numbers.next()
            ours = {name for name in names(REGISTRY) if name.startswith("idgen_")}
            assert {"idgen_lease_healthy", "idgen_sequence_ready"} <= ours
            for name in ours:
                assert names(REGISTRY.restricted_registry([name])) == {name}, name
    """
    python(program, f"{redis.address}&idgen=by_name", tmp_path / "numbers")


def test_without_a_directory_or_fcntl_only_this_process_is_exported(python, tmp_path):
    text = """
        sys.modules["fcntl"] = None
        idgen.prometheus.register(directory=sys.argv[1])
        idgen.prometheus.register(directory=sys.argv[1])
        idgen.uuid7()
        assert scrape("ids_total") == {None: 1}
    """
    for directory in "", tmp_path / "unused":
        python(program(text), directory)
    assert not (tmp_path / "unused").exists()


def test_a_slot_continues_the_totals_of_ended_processes_and_closed_handles(python, tmp_path):
    text = """
        idgen.prometheus.register(directory=sys.argv[1])

        def work():
            for _ in range(3):
                with idgen.Ids("uuid-v4") as ids, idgen.Sequence("continued", create_at=1) as numbers:
                    ids.generate_batch(10)
                    numbers.next()
            global left_open
            left_open = idgen.Ids("uuid-v4")
            left_open.generate()

        in_child(work)
        in_child(work)
        assert scrape("ids_total") == {"1": 62}
        assert scrape("generation_latency_seconds_count") == {"1": 8}
        assert scrape("sequence_numbers_total") == {"1": 6}
        assert scrape("sequences_open") == {"0": 0}, "a slot without a process has no gauges"
        assert not [name for name in os.listdir(sys.argv[1]) if name.endswith(".db")]
    """
    python(program(text), tmp_path / "metrics")


def test_a_process_publishes_before_close_all_and_at_exit(python, tmp_path):
    start = "idgen.prometheus.register(directory=sys.argv[1]); ids = idgen.Ids('uuid-v4'); ids.generate_batch(5)\n"
    for end in "", "idgen.close_all(); os.execv(sys.executable, [sys.executable, '-c', ''])":
        python(program(start + end), tmp_path)
    python(program(start + "assert scrape('ids_total') == {'0': 15}"), tmp_path)


def test_deleted_and_damaged_files_are_replaced(python, tmp_path):
    text = """
        import shutil
        idgen.prometheus.register(directory=sys.argv[1])
        idgen.uuid7()
        assert scrape("ids_total") == {"0": 1}

        shutil.rmtree(sys.argv[1], ignore_errors=True)
        assert scrape("ids_total") == {"0": 1}
        in_child(idgen.uuid7)
        assert scrape("ids_total") == {"0": 1, "1": 1}
    """
    write(tmp_path, {"metrics/idgen-0.json": '{"version": 1, "sam', "metrics/idgen-other.json": "[]"})
    python(program(text), tmp_path / "metrics")


def test_the_directory_may_be_named_in_lower_case(python, tmp_path):
    text = """
        os.environ["prometheus_multiproc_dir"] = sys.argv[1]
        idgen.prometheus.register()
        idgen.uuid7()
        assert scrape("ids_total") == {"0": 1}
    """
    python(program(text), tmp_path)


def test_a_descriptor_that_a_daemon_has_reused_stays_open_in_its_child(python, tmp_path):
    text = """
        idgen.prometheus.register(directory=sys.argv[1])
        os.closerange(3, 100)
        own = [os.open(os.devnull, os.O_WRONLY) for _ in range(20)]

        def check():
            idgen.uuid7()
            assert sum(scrape("ids_total").values()) == 1
            assert all(os.path.samestat(os.fstat(number), os.stat(os.devnull)) for number in own)

        in_child(check)
    """
    python(program(text), tmp_path)


def test_a_child_that_missed_the_fork_hooks_publishes_at_exit_without_a_thread(python, tmp_path):
    text = """
        import ctypes
        idgen.prometheus.register(directory=sys.argv[1])
        if pid := ctypes.PyDLL(None).fork():
            assert os.waitpid(pid, 0)[1] == 0
            assert scrape("ids_total")["1"] == 1
        else:
            # Python 3.12 refuses new threads at exit.
            import threading
            threading.Thread.start = sys.modules["idgen._publisher"].start_new_thread = None
            idgen.uuid7()
    """
    python(program(text), tmp_path)


# Root can open any file, so it becomes another user, for whom files without permissions belong to somebody else.
AS_A_USER = """
# The other user may be unable to read the standard library, and pathlib imports glob lazily.
import glob, logging, tempfile, idgen._publisher
from pathlib import Path
if os.geteuid() == 0:
    os.setuid(65534)
temporary = tempfile.TemporaryDirectory(dir="/tmp")
directory = Path(temporary.name)
"""


def test_slots_of_another_user_are_skipped(python):
    text = """
        for name in "idgen-0.lock", "idgen-1.json", "idgen-2.tmp":
            (directory / name).touch(0)
        idgen.prometheus.register(directory=directory)
        idgen.uuid7()
        assert scrape("ids_total") == {"3": 1}

        # As after a change of user.
        (directory / "idgen-3.tmp").touch(0)
        assert scrape("ids_total")["4"] == 1
    """
    python(program(AS_A_USER + textwrap.dedent(text)))


def test_an_unusable_directory_raises_at_first_and_later_only_warns_once(python):
    text = """
        directory.chmod(0o500)
        try:
            idgen.prometheus.register(directory=directory / "new")
        except PermissionError as error:
            print(f"{directory} belongs to {directory.owner()}" in str(error))

        directory.chmod(0o700)
        idgen.prometheus.register(directory=directory)
        directory.chmod(0o500)
        logging.basicConfig(stream=sys.stdout, format="%(levelname)s")
        for _ in range(3):
            scrape("ids_total")
    """
    assert python(program(AS_A_USER + textwrap.dedent(text))).split() == ["True", "WARNING"]


def test_a_sequence_that_cannot_open_stays_failing_after_its_process(python, tmp_path):
    text = """
        idgen.prometheus.register(directory=sys.argv[1])

        def fail():
            try:
                idgen.Sequence("orders", sys.argv[2])
            except idgen.UnavailableError:
                pass

        in_child(fail)
        assert scrape("sequence_ready") == {"1": 0}
    """
    python(program(text), tmp_path, f"redis://127.0.0.1:{free_port()}")


HEALTH = 'idgen_lease_healthy{generator="a"}'
COLLISIONS = 'idgen_collisions_detected_total{generator="a"}'


def test_an_ended_process_leaves_its_failing_lease_and_its_collisions_for_a_while():
    samples = Samples(totals={COLLISIONS: 2}, gauges={HEALTH: 0, "idgen_sequences_open": 1})
    samples.advance_to(1000)
    # The process closes its handle, and then ends.
    samples.gauges = {}
    samples.advance_to(1001)
    samples = Samples.from_json(samples.to_json().encode())
    samples.end()

    assert samples.exported(1300) == {HEALTH: 0, COLLISIONS: 2}
    assert samples.exported(1301) == samples.exported(4600) == {COLLISIONS: 2}
    assert samples.exported(4601) == {COLLISIONS: 0}

    # A successor reports the label, and then closes its handle.
    samples.gauges = {HEALTH: 1}
    samples.advance_to(1010)
    samples.gauges = {}
    assert samples.exported(1011) == {COLLISIONS: 2}
