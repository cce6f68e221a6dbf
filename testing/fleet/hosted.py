"""The shop of testing/apps/hosts under each server, with or without the lines of docs/guides/workers.md."""

import os
import re
import shlex
import shutil
import signal
import subprocess
from collections.abc import Mapping
from dataclasses import dataclass
from importlib import import_module
from pathlib import Path
from typing import ClassVar

from processes import Process, Redis, free_port
from scraping import ROOT, request

GUIDE = (ROOT / "docs/guides/workers.md").read_text()
# Each block of code, by the comment in its first line.
BLOCKS: dict[str, str] = dict(re.findall(r"```\w+\n(?:#|//) (.*?)\n(.*?)```", GUIDE, re.DOTALL))
(METRICS_PATH,) = re.findall(r"metrics_path: (\S+)", BLOCKS["in scrape_configs"])
USER = "nobody"
MAX_REQUESTS = 12
# The first of two consecutive ports, from below the range that the kernel assigns.
PORT_PAIRS = iter(range(20_000 + os.getpid() % 500 * 20, 32_000, 2))

Recipes = Mapping[str, list[str]]


@dataclass(frozen=True)
class Options:
    preloads: bool
    recycles: bool
    changes_user: bool

    def __str__(self) -> str:
        return "-".join(name for name, is_set in vars(self).items() if is_set) or "plain"

    def opposite(self) -> "Options":
        return Options(not self.preloads, not self.recycles, not self.changes_user)


class Host(Process):
    """A server with two workers, in a folder of its own."""

    # The files that get the manual's blocks appended.
    recipes: ClassVar[Recipes]

    def __init__(self, name: str, options: Options, store: str | None) -> None:
        """Without a store, the shop does not use idgen."""
        self.options = options
        self.uses_idgen = store is not None
        self.port = free_port()
        self.folder = Path(name).absolute()
        self.write_files()

        variables = {"PROMETHEUS_MULTIPROC_DIR": str(self.folder / "metrics"), "IDGEN_METRICS": "1"}
        variables |= {"IDGEN_STORE": store or "", "IS_PRELOADED": "1" if options.preloads else ""}
        if options.changes_user and (self.folder / "ids.py").exists():
            # An administrator has run one of the app's commands as root.
            subprocess.run(["python", "-c", "import ids"], cwd=self.folder, env=os.environ | variables, check=True)
        super().__init__(name, ["env", "-C", name, *shlex.split(self.command_line())], variables)

    def write_files(self) -> None:
        shutil.copytree(ROOT / "testing/apps/hosts", self.folder)
        for file, blocks in self.recipes.items() if self.uses_idgen else ():
            lines = "\n".join(BLOCKS[block] for block in blocks).replace("9100", str(self.metrics_ports()[0]))
            with (self.folder / file).open("a") as source:
                source.write(lines if file.startswith(("ids.", "gunicorn.", "uwsgi.")) else f"import ids\n{lines}")

        (self.folder / "metrics").mkdir()
        for name in "effects", "issued":
            (self.folder / name).touch()
        if self.options.changes_user:
            for name in ".", "metrics", "effects", "issued":
                shutil.chown(self.folder / name, USER)

    def flags(self, preloads: str, recycles: str, changes_user: str) -> str:
        """Returns those flags whose option is set."""
        chosen = zip((preloads, recycles, changes_user), vars(self.options).values(), strict=True)
        return " ".join(flag for flag, is_set in chosen if is_set)

    def command_line(self) -> str:
        raise NotImplementedError

    def order(self, number: int) -> int:
        """Returns the HTTP status, or 0 if no worker has taken the request."""
        return request(self.port, f"/order/{number}")[0]

    def reload(self) -> None:
        self.popen.send_signal(signal.SIGHUP)

    def metrics_ports(self) -> list[int]:
        return [self.port]

    def has_own_exporter(self) -> bool:
        return True

    def issued(self) -> list[str]:
        """Returns a line with the process id and the id for each id that the metrics should count."""
        return (self.folder / "issued").read_text().splitlines()


class Gunicorn(Host):
    recipes: ClassVar[Recipes] = {
        "ids.py": ["ids.py"],
        "gunicorn.conf.py": ["gunicorn.conf.py"],
        "with_flask.py": ["for Flask"],
    }
    program = "gunicorn --no-control-socket"
    worker = "sync"

    def command_line(self) -> str:
        flags = self.flags("--preload", f"--max-requests={MAX_REQUESTS}", f"--user={USER}")
        return f"{self.program} with_flask:app --bind=127.0.0.1:{self.port} --workers=2 -k {self.worker} {flags}"


class Gthread(Gunicorn):
    worker = "gthread --threads=4"


class Gevent(Gunicorn):
    worker = "gevent"


class Eventlet(Gunicorn):
    program = f"env PYTHONPATH={os.environ.get('GUNICORN_WITH_EVENTLET')} python -m gunicorn"
    worker = "eventlet"


class Uwsgi(Host):
    recipes: ClassVar[Recipes] = {
        "ids.py": ["ids.py"],
        "uwsgi.ini": ["uwsgi.ini"],
        "with_django.py": ["for Django", "in wsgi.py"],
    }

    def command_line(self) -> str:
        flags = self.flags("", f"--max-requests={MAX_REQUESTS} --min-worker-lifetime=1", f"--uid={USER}")
        flags += "" if self.options.preloads else " --lazy-apps"
        flags += " --ini=uwsgi.ini" if self.uses_idgen else " --enable-threads"
        environment = Path(str(shutil.which("python"))).parents[1]
        return (
            f"uwsgi --binary-path={environment}/bin/python --virtualenv={environment} "
            f"--module=with_django --http-socket=127.0.0.1:{self.port} "
            f"--master --processes=2 --die-on-term --disable-logging {flags}"
        )


class Uvicorn(Host):
    """It can neither preload nor change its user, so it is started as that user."""

    recipes: ClassVar[Recipes] = {"ids.py": ["ids.py"], "with_fastapi.py": ["for FastAPI"]}

    def command_line(self) -> str:
        as_user = self.flags("", "", f"setpriv --reuid={USER}")
        flags = self.flags("", f"--limit-max-requests={MAX_REQUESTS}", "")
        return (
            f"{as_user} uvicorn with_fastapi:app --port={self.port} --workers=2 --no-access-log "
            f"--timeout-worker-healthcheck=15 {flags}"
        )


class Celery(Host):
    """It always preloads."""

    recipes: ClassVar[Recipes] = {"ids.py": ["ids.py"], "with_celery.py": ["in tasks.py"]}

    def command_line(self) -> str:
        self.broker = Redis(f"{self.folder.name}-broker", 'save ""')
        address = f"redis://127.0.0.1:{self.broker.port}"
        self.client = import_module("celery").Celery(broker=address, set_as_current=False)
        self.statuses = import_module("redis").Redis.from_url(address, socket_timeout=90)

        flags = self.flags("", f"--max-tasks-per-child={MAX_REQUESTS}", f"--uid={USER}")
        return f"BROKER={address} IS_PRELOADED=1 celery --app=with_celery worker -c 2 --without-mingle {flags}"

    def order(self, number: int) -> int:
        self.client.send_task("order", [number])
        answer = self.statuses.blpop(f"status-{number}", timeout=60)
        assert answer, f"{self.name} has not run the task {number}"
        return int(answer[1])

    def reload(self) -> None:
        self.client.control.pool_restart()

    def has_own_exporter(self) -> bool:
        return False


class Cluster(Host):
    """It never preloads."""

    recipes: ClassVar[Recipes] = {"ids.mjs": ["ids.mjs"]}

    def write_files(self) -> None:
        self.first_metrics_port = next(PORT_PAIRS)
        super().write_files()

    def command_line(self) -> str:
        variables = self.flags("", f"MAX_REQUESTS={MAX_REQUESTS}", f"SHOP_USER={USER}")
        return f"PORT={self.port} {variables} node with_cluster.mjs"

    def metrics_ports(self) -> list[int]:
        return [self.first_metrics_port, self.first_metrics_port + 1]

    def has_own_exporter(self) -> bool:
        return False

    def issued(self) -> list[str]:
        """A worker's counters end with it."""
        return [line for line in super().issued() if Path("/proc", line.split()[0]).exists()]


HOSTS: list[type[Host]] = [Gunicorn, Gthread, Gevent, Eventlet, Uwsgi, Uvicorn, Celery, Cluster]

# Each host gets one of these and its opposite. So each value of an option meets each host, and each value of every
# other option.
OPTIONS = [
    Options(False, False, False),
    Options(True, True, False),
    Options(True, False, True),
    Options(False, True, True),
]
COMBINATIONS = [
    (host, options)
    for number, host in enumerate(HOSTS)
    for options in (OPTIONS[number % len(OPTIONS)], OPTIONS[number % len(OPTIONS)].opposite())
]
