"""Replicas of `idgen serve` that lend node ids, their stores, a balancer, and a proxy that disturbs requests."""

import http.client
import json
import os
import random
import re
import shutil
import signal
import subprocess
import threading
import time
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from processes import Process, Redis, free_port, wait_until

TOKEN = "token-of-the-test-0123456789abcdef"
HEADERS = {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"}
# A key may have several lines, as `openssl rand -base64 64` prints it.
KEY = "first-line-of-the-key-0123456789abcdef\nsecond-line-of-the-key-0123456789abcdef\n"

# An optimised `idgen-server` can stand in for the command.
SERVE = [os.environ["IDGEN_TEST_SERVER"]] if "IDGEN_TEST_SERVER" in os.environ else ["idgen", "serve"]

# The cap and the connections never limit a test.
SETTINGS = """
[limits]
max-connections = 16384
drain-delay = "3s"

[tokens.test]
secret-file = "token"
namespaces = ["*"]
lease = 16384
admin = true
"""

GUIDE = (Path(__file__).absolute().parents[2] / "docs/guides/deploy.md").read_text()

# Borrowers or direct holders that are light enough to run by the dozen. A call fails if it waits for a second.
SLOW_GO = ["go-borrower", "-batch", "1", "-pause", "10ms", "-wait", "1s"]
SLOW_RUST = ["idgen-fleet-member", "--no-fork", "--slow"]

# PostgreSQL refuses to run as root.
AS_SERVER = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"] if os.geteuid() == 0 else []


def output_of(*command: str) -> str:
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, f"{command} has failed:\n{done.stdout}{done.stderr}"
    return done.stdout


def wrong_clock(offset: str) -> dict[str, str]:
    """The variables that shift a process's wall clock. The process must not fork, or its child can hang."""
    library = output_of("faketime", "-m", "now", "printenv", "LD_PRELOAD").strip()
    return {"LD_PRELOAD": library, "FAKETIME": offset, "FAKETIME_DONT_FAKE_MONOTONIC": "1"}


class RedisStore(Redis):
    def __init__(self) -> None:
        super().__init__("store", 'save ""')
        self.address = f"redis://127.0.0.1:{self.port}"

    def back_up(self) -> None:
        assert "OK" in self.ask("SAVE")

    def restore(self) -> None:
        self.kill()
        self.start()


class PostgresStore(Process):
    def __init__(self) -> None:
        port = str(free_port())
        self.address = f"postgres://idgen@127.0.0.1:{port}/postgres"
        Path("store").mkdir()
        if AS_SERVER:
            shutil.chown("store", "nobody")
        output_of(*AS_SERVER, "initdb", "-D", "store/data", "-U", "idgen", "-A", "trust", "--no-sync")
        options = ["-D", "store/data", "-k", "", "-h", "127.0.0.1", "-p", port, "-c", "fsync=off"]
        super().__init__("store", [*AS_SERVER, "postgres", *options])

    def start(self) -> None:
        super().start()
        is_ready = ["pg_isready", "-q", "-d", self.address]
        wait_until("PostgreSQL answers", lambda: subprocess.call(is_ready) == 0)

    def kill(self) -> None:
        # After SIGKILL, the server's children and its shared memory would stay.
        self.popen.send_signal(signal.SIGQUIT)
        self.popen.wait()

    def back_up(self) -> None:
        output_of(*AS_SERVER, "pg_basebackup", "-D", "store/backup", "-d", self.address, "-c", "fast", "--no-sync")

    def restore(self) -> None:
        self.kill()
        shutil.rmtree("store/data")
        Path("store/backup").rename("store/data")
        self.start()


def set_up(address: str, *flags: str, has_reserve: bool = False) -> str:
    """Prepares the store and the replicas' files. Returns the address to deploy."""
    Path("token").write_text(TOKEN)
    Path("lend.key").write_text(KEY)
    Path("server.toml").write_text(SETTINGS)
    reserve = [] if has_reserve else ["--no-reserve"]
    return str(json.loads(output_of("idgen", "store", "setup", address, *reserve, "--json", *flags))["address"])


def borrowing(ports: list[int]) -> dict[str, str]:
    """The variables of a borrower."""
    return {"IDGEN_STORE": "http://" + ",".join(f"127.0.0.1:{port}" for port in ports), "IDGEN_TOKEN": TOKEN}


class Replica(Process):
    def __init__(
        self, store: str, *flags: str, clock: str = "", serve: Sequence[str] = SERVE, config: str = "server.toml"
    ) -> None:
        self.port = free_port()
        files = ["--config", config, "--lend-key-file", "lend.key"]
        command = [*serve, "--listen", str(self.port), "--store", store, *files, *flags]
        super().__init__(f"replica-{self.port}", command, wrong_clock(clock) if clock else {})

    def start(self) -> None:
        super().start()
        wait_until("a replica is ready", self.is_ready)

    def is_ready(self) -> bool:
        assert not self.has_ended(), f"a replica has ended:\n{self.log.read_text()[-2000:]}"
        answer = exchange(self.port, "GET", "/health/ready")
        return answer is not None and answer[0] == 200

    def reload(self) -> None:
        answer = exchange(self.port, "POST", "/v1/reload")
        assert answer and answer[0] == 200, answer


def from_guide(language: str, port: int, replicas: list[Replica]) -> str:
    """The lines of the guide for a balancer on this port."""
    lines = []
    for line in GUIDE.split(f"```{language}\n")[1].split("```")[0].splitlines():
        if ":7474" in line:
            lines += [line.replace("first", it.name).replace("7474", str(it.port)) for it in replicas]
        else:
            lines.append(re.sub(":?8080", f"127.0.0.1:{port}", line))
    return "\n".join(lines) + "\n"


class Nginx(Process):
    def __init__(self, replicas: list[Replica]) -> None:
        self.port = free_port()
        folders = "".join(f"{kind}_temp_path nginx; " for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        lines = from_guide("nginx", self.port, replicas)
        Path("nginx.conf").write_text(
            f"daemon off; pid nginx.pid; events {{}} http {{ access_log off; {folders}{lines}}}"
        )
        super().__init__("nginx", ["nginx", "-e", "stderr", "-p", ".", "-c", "nginx.conf"])
        wait_until("nginx answers", lambda: exchange(self.port, "GET", "/health/ready"))


class Balancer(Process):
    """HAProxy, which sends each request to the next replica. In the mode `tcp`, it does so with each connection."""

    def __init__(self, replicas: list[Replica], mode: str = "http") -> None:
        self.port = free_port()
        lines = from_guide("haproxy", self.port, replicas)
        if mode == "tcp":
            # Like a Service whose pods have a reserve, it keeps a replica that has lost its store.
            lines = re.sub(r".*(http-|forwardfor|retry-on).*\n", "", lines)
            lines = lines.replace("mode http", "mode tcp").replace("/health/ready", "/health/live")
        Path(f"{mode}.cfg").write_text(f"{lines}    balance roundrobin\n")
        super().__init__(f"balancer-{mode}", ["haproxy", "-db", "-n", "2000", "-f", f"{mode}.cfg"])
        wait_until("the balancer answers", lambda: exchange(self.port, "GET", "/health/ready"))

    def wait_for(self, replica: Replica) -> None:
        """Waits until a replica that was away gets requests again."""
        wait_until("the balancer uses the replica", lambda: f"{replica.name} is UP" in self.log.read_text())


def exchange(port: int, method: str, path: str, body: bytes | None = None) -> tuple[int, bytes] | None:
    """Returns the status and the body of a replica's answer, if it gives one."""
    link = http.client.HTTPConnection("127.0.0.1", port, timeout=10)
    try:
        link.request(method, path, body, HEADERS)
        answer = link.getresponse()
        return answer.status, answer.read()
    except (OSError, http.client.HTTPException):
        return None
    finally:
        link.close()


class Network:
    """A proxy for each replica. The proxies lose answers, and send copies of requests to any replica."""

    def __init__(self, replicas: list[Replica]) -> None:
        self.replicas = replicas
        self.is_cut = False
        self.faults: Counter[str] = Counter()
        self.ports = [self.listen(replica) for replica in replicas]

    def listen(self, replica: Replica) -> int:
        forward = self.forward

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"]))
                if answer := forward(replica, self.path, body):
                    with suppress(ConnectionError):
                        self.send_response_only(answer[0])
                        self.send_header("Content-Length", str(len(answer[1])))
                        self.end_headers()
                        self.wfile.write(answer[1])

        server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        server.socket.listen(128)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        return server.server_port

    def forward(self, replica: Replica, path: str, body: bytes) -> tuple[int, bytes] | None:
        if self.is_cut:
            return None
        if random.random() < 0.3:
            self.faults["repeated requests"] += 1
            threading.Thread(target=self.repeat, args=(path, body), daemon=True).start()
        answer = exchange(replica.port, "POST", path, body)
        if random.random() < 0.2:
            self.faults["lost answers"] += 1
            return None
        return answer

    def repeat(self, path: str, body: bytes) -> None:
        """The copy races with the request, follows it, or arrives after later requests."""
        time.sleep(random.choice([0, 0.1, 5]))
        exchange(random.choice(self.replicas).port, "POST", path, body)
