"""Servers that a test configures as an operator would. Each keeps its files in a folder of its name."""

import base64
import json
import shutil
import socket
import subprocess
import urllib.request
from contextlib import suppress
from pathlib import Path
from typing import Any

from lenders import AS_SERVER, output_of
from processes import Process, Redis, cleanup, free_port, wait_until

PASSWORD = "secret-of-the-test"
JAVA = ["java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"]
JAVA += ["-cp", "/usr/share/java/zookeeper.jar:/usr/share/java/*"]


def server_folder(name: str) -> Path:
    folder = Path(name).absolute()
    folder.mkdir()
    if AS_SERVER:
        shutil.chown(folder, "nobody")
    return folder


class GuardedRedis(Redis):
    """A Redis with a password, which it also shows to its primary."""

    def __init__(self, name: str, settings: str = "") -> None:
        super().__init__(name, f"requirepass {PASSWORD}\nmasterauth {PASSWORD}\nrepl-diskless-sync-delay 0\n{settings}")

    def ask(self, command: str) -> str:
        return super().ask(f"AUTH {PASSWORD}\r\n{command}").partition("\n")[2]


def tell(servers: list[Redis], command: str) -> None:
    for server in servers:
        assert "OK" in server.ask(command), f"the {server.name} refuses {command}"


class Postgres:
    """Clients need a password. The superuser `admin` needs none on the socket."""

    def __init__(self, name: str, primary: "Postgres | None" = None) -> None:
        self.port = free_port()
        self.folder = server_folder(name)
        self.data = self.folder / "data"
        if primary:
            source = f"{primary.conninfo()} application_name={name}"
            output_of(*AS_SERVER, "pg_basebackup", "-D", str(self.data), "-d", source, "-R", "-c", "fast", "--no-sync")
        else:
            # SCRAM takes long in a debug build of the client.
            login = ["-U", "admin", "--auth-local=trust", "--auth-host=password"]
            output_of(*AS_SERVER, "initdb", "-D", str(self.data), *login, "--no-sync")
        self.start()
        stop = [*AS_SERVER, "pg_ctl", "-D", str(self.data), "stop", "-m", "immediate"]
        cleanup.callback(subprocess.call, stop, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        if not primary:
            self.ask(f"CREATE ROLE replicator LOGIN REPLICATION PASSWORD '{PASSWORD}'")
            self.ask(f"CREATE ROLE app LOGIN PASSWORD '{PASSWORD}'")

    def control(self, *arguments: str) -> None:
        output_of(*AS_SERVER, "pg_ctl", "-D", str(self.data), *arguments)

    def start(self) -> None:
        options = f"-h 127.0.0.1 -p {self.port} -k {self.folder} -c fsync=off"
        self.control("start", "-l", str(self.folder / "log"), "-o", options)

    def conninfo(self) -> str:
        return f"host=127.0.0.1 port={self.port} user=replicator password={PASSWORD}"

    def ask(self, statement: str, database: str = "postgres") -> str:
        login = ["-h", str(self.folder), "-p", str(self.port), "-U", "admin", database]
        return output_of("psql", "-XAt", *login, "-c", statement).strip()

    def set(self, name: str, value: str) -> None:
        self.ask(f"ALTER SYSTEM SET {name} = '{value}'")
        self.ask("SELECT pg_reload_conf()")
        wait_until(f"{name} has changed", lambda: self.ask(f"SHOW {name}") == value)


def postgres_address(*servers: Postgres) -> str:
    return f"postgres://app:{PASSWORD}@" + ",".join(f"127.0.0.1:{it.port}" for it in servers) + "/postgres"


class MariaDb(Process):
    """Its user `root` needs no password."""

    def __init__(self, name: str, *settings: str) -> None:
        self.port = free_port()
        folder = server_folder(name)
        flags = ["--no-defaults", f"--datadir={folder}/data", f"--tmpdir={folder}", "--innodb-log-file-size=8M"]
        output_of(
            *AS_SERVER, "mariadb-install-db", *flags, "--auth-root-authentication-method=normal", "--skip-test-db"
        )
        flags += ["--bind-address=127.0.0.1", f"--port={self.port}", "--socket=socket"]
        flags += ["--log-bin=log", "--log-slave-updates", f"--server-id={self.port}"]
        self.client = ["mariadb", "--no-defaults", "-h127.0.0.1", f"-P{self.port}", "-uroot", "-Ne"]
        super().__init__(name, [*AS_SERVER, "mariadbd", *flags, *settings])

    def start(self) -> None:
        super().start()
        wait_until("MariaDB answers", lambda: subprocess.call([*self.client, "DO 1"], stderr=subprocess.DEVNULL) == 0)

    def ask(self, statements: str) -> str:
        return output_of(*self.client, statements).strip()


class Etcd(Process):
    """Without `peers`, it is a cluster of one. Otherwise the caller must wait for the others."""

    def __init__(self, name: str, *flags: str, peers: dict[str, int] | None = None) -> None:
        self.port = free_port()
        self.token = ""
        urls = {member: f"http://127.0.0.1:{port}" for member, port in (peers or {name: free_port()}).items()}
        own = f"http://127.0.0.1:{self.port}"
        command = ["etcd", "--name", name, "--data-dir", name, "--listen-client-urls", own]
        command += ["--advertise-client-urls", own, "--listen-peer-urls", urls[name]]
        command += ["--initial-advertise-peer-urls", urls[name]]
        command += ["--initial-cluster", ",".join(f"{member}={url}" for member, url in urls.items())]
        super().__init__(name, [*command, *flags])
        if not peers:
            self.wait()

    def wait(self) -> None:
        def is_serving() -> bool:
            with suppress(OSError):
                return bool(self.ask("kv/range", key=encoded("any")))
            return False

        wait_until("etcd answers", is_serving)

    def ask(self, path: str, **body: object) -> Any:
        headers = {"Authorization": self.token} if self.token else {}
        request = urllib.request.Request(f"http://127.0.0.1:{self.port}/v3/{path}", json.dumps(body).encode(), headers)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=10) as answer:
            return json.load(answer)


def encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


class ZooKeeper(Process):
    """`number` is its id in an ensemble. The caller must `wait` for it."""

    def __init__(self, name: str, settings: str = "", number: int = 1) -> None:
        self.port = free_port()
        folder = Path(name).absolute()
        folder.mkdir()
        (folder / "myid").write_text(str(number))
        self.config = folder / "zoo.cfg"
        self.config.write_text(
            f"dataDir={folder}\nclientPortAddress=127.0.0.1\nclientPort={self.port}\nadmin.enableServer=false\n"
            f"tickTime=2000\ninitLimit=10\nsyncLimit=5\nforceSync=no\npreAllocSize=64\n{settings}\n"
        )
        super().__init__(name, [*JAVA, "org.apache.zookeeper.server.quorum.QuorumPeerMain", str(self.config)])

    def wait(self) -> None:
        def is_serving() -> bool:
            with suppress(OSError), socket.create_connection(("127.0.0.1", self.port), 5) as link:
                link.sendall(b"srvr")
                return "Mode:" in link.makefile().read()
            return False

        wait_until("ZooKeeper serves", is_serving)

    def restart_with(self, settings: str) -> None:
        self.kill()
        self.config.write_text(f"{self.config.read_text()}{settings}\n")
        self.start()

    def ask(self, *commands: str) -> None:
        client = [*JAVA, "org.apache.zookeeper.ZooKeeperMain", "-server", f"127.0.0.1:{self.port}"]
        subprocess.run(client, input="\n".join([*commands, "quit\n"]), text=True, capture_output=True, check=True)
