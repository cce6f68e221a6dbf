"""Saves the stores on a server as text, and loads them into another server. IDGEN_TEST_KIND names each server."""

import base64
import json
import os
import re
import subprocess
import urllib.request
from abc import ABC, abstractmethod
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import redis
from kazoo.client import KazooClient  # type: ignore[import-untyped]
from lenders import output_of


class Stores(ABC):
    """The stores on one server whose names begin with `prefix`."""

    suffix = "json"

    def __init__(self, kind: str, prefix: str) -> None:
        self.prefix = prefix
        self.server = os.environ.get(f"IDGEN_TEST_{kind.upper().replace('MARIADB', 'MYSQL')}", "")

    def address(self, name: str) -> str:
        return f"{self.server}?idgen={self.prefix}_{name}"

    def create(self) -> None:
        """Creates what must exist before the first store."""

    @abstractmethod
    def save(self) -> str: ...

    @abstractmethod
    def load(self, dump: str) -> None: ...


def as_json(value: object) -> str:
    return json.dumps(value, indent=1, sort_keys=True) + "\n"


def request(url: str, body: object = None) -> Any:
    data = None if body is None else json.dumps(body).encode()
    call = urllib.request.Request(url, data, {"Content-Type": "application/json"})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(call, timeout=60) as answer:
        return json.load(answer)


class Folders(Stores):
    def address(self, name: str) -> str:
        return str(Path(self.prefix, name).absolute())

    def save(self) -> str:
        files = (path for path in Path(self.prefix).rglob("*") if path.is_file() and path.suffix != ".lock")
        return as_json({str(path): path.read_text() for path in files})

    def load(self, dump: str) -> None:
        for path, text in json.loads(dump).items():
            Path(path).parent.mkdir(parents=True, exist_ok=True)
            Path(path).write_text(text)


class Database(Stores):
    """Stores in a SQL database of their own."""

    suffix = "sql"

    def address(self, name: str) -> str:
        return f"{self.server.rpartition('/')[0]}/idgen_{self.prefix}?idgen={name}"

    @abstractmethod
    def client(self, database: str) -> list[str]: ...

    def create(self) -> None:
        statement = f"CREATE DATABASE idgen_{self.prefix}"
        subprocess.run(self.client(self.server.rpartition("/")[2]), input=statement, text=True, check=True)

    def load(self, dump: str) -> None:
        subprocess.run(self.client(f"idgen_{self.prefix}"), input=dump, text=True, check=True, stdout=subprocess.PIPE)


class Postgres(Database):
    def client(self, database: str) -> list[str]:
        return ["psql", "-Xq", "-v", "ON_ERROR_STOP=1", f"{self.server.rpartition('/')[0]}/{database}"]

    def save(self) -> str:
        database = self.client(f"idgen_{self.prefix}")[-1]
        dump = output_of("pg_dump", "--no-owner", "--no-privileges", "--rows-per-insert=100", database)
        # Other versions of PostgreSQL do not know all settings.
        return re.sub(r"(?m)^(--.*|\\(un)?restrict .*|SET .*|)\n", "", dump)


class MariaDb(Database):
    def client(self, database: str) -> list[str]:
        server = urlsplit(self.server)
        return [
            "mariadb",
            "--no-defaults",
            f"-h{server.hostname}",
            f"-P{server.port}",
            f"-u{server.username}",
            database,
        ]

    def save(self) -> str:
        access = self.client(f"idgen_{self.prefix}")[1:]
        dump = output_of("mariadb-dump", *access, "--compact", "--no-tablespaces", "--hex-blob")
        return re.sub(r"(?m)^/\*M?!\d+.*\n", "", dump)


class Sqlite(Database):
    def address(self, name: str) -> str:
        return f"sqlite:{Path(self.prefix).absolute()}.db?mode=rwc&idgen={name}"

    def client(self, database: str) -> list[str]:
        return ["sqlite3", "-bail", f"{self.prefix}.db"]

    def create(self) -> None:
        pass

    def save(self) -> str:
        return output_of(*self.client(""), ".dump")


class Redis(Stores):
    def client(self) -> Any:
        return redis.Redis.from_url(self.server, decode_responses=True, protocol=2)

    def commands(self) -> Iterator[list[str]]:
        client = self.client()
        for key in sorted(client.keys(f"*{self.prefix}_*")):
            match client.type(key):
                case "string":
                    yield ["SET", key, client.get(key)]
                case "set":
                    yield ["SADD", key, *sorted(client.smembers(key))]
                case "zset":
                    members = client.zrange(key, 0, -1, withscores=True)
                    yield from (["ZADD", key, repr(score), member] for member, score in members)
                case _:
                    yield from (["HSET", key, *entry] for entry in sorted(client.hgetall(key).items()))

    def save(self) -> str:
        return "".join(f"{json.dumps(command)}\n" for command in self.commands())

    def load(self, dump: str) -> None:
        client = self.client()
        for line in dump.splitlines():
            client.execute_command(*json.loads(line))


class Etcd(Stores):
    def ask(self, path: str, **texts: str) -> Any:
        body = {name: base64.b64encode(text.encode()).decode() for name, text in texts.items()}
        return request(f"http://{urlsplit(self.server).netloc}/v3/kv/{path}", body)

    def save(self) -> str:
        entries = self.ask("range", key=f"{self.prefix}_", range_end=f"{self.prefix}`")["kvs"]
        pairs = ([base64.b64decode(entry.get(part, "")).decode() for part in ("key", "value")] for entry in entries)
        return as_json(dict(pairs))

    def load(self, dump: str) -> None:
        for key, value in json.loads(dump).items():
            self.ask("put", key=key, value=value)


class ZooKeeper(Stores):
    def create(self) -> None:
        self.client = KazooClient(urlsplit(self.server).netloc)
        self.client.start(timeout=60)

    def nodes(self, path: str) -> Iterator[tuple[str, str]]:
        yield path, (self.client.get(path)[0] or b"").decode()
        for child in self.client.get_children(path):
            yield from self.nodes(f"{path}/{child}")

    def save(self) -> str:
        roots = (name for name in self.client.get_children("/") if name.startswith(f"{self.prefix}_"))
        return as_json(dict(node for root in roots for node in self.nodes(f"/{root}")))

    def load(self, dump: str) -> None:
        for path, text in json.loads(dump).items():
            self.client.create(path, text.encode())


class Kubernetes(Stores):
    """Stores in a Kubernetes namespace of their own, behind `kubectl proxy`."""

    def address(self, name: str) -> str:
        return f"{self.server}/{self.prefix}?idgen={name}"

    def url(self, path: str) -> str:
        return f"http://{urlsplit(self.server).netloc}/{path}"

    def leases(self) -> str:
        return self.url(f"apis/coordination.k8s.io/v1/namespaces/{self.prefix}/leases")

    def create(self) -> None:
        request(self.url("api/v1/namespaces"), {"metadata": {"name": self.prefix}})

    def save(self) -> str:
        leases = request(self.leases())["items"]
        for lease in leases:
            # The server assigns the rest.
            lease["metadata"] = {key: lease["metadata"].get(key) for key in ("name", "labels", "annotations")}
        return as_json(leases)

    def load(self, dump: str) -> None:
        for lease in json.loads(dump):
            request(self.leases(), lease)


KINDS: dict[str, type[Stores]] = {
    "folder": Folders,
    "postgres": Postgres,
    "mariadb": MariaDb,
    "sqlite": Sqlite,
    "redis": Redis,
    "etcd": Etcd,
    "zookeeper": ZooKeeper,
    "kubernetes": Kubernetes,
}
