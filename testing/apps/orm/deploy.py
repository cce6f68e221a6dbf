"""Takes an app with an ORM through a migration under HTTP load, as docs/guides/migration.md describes.

The app is deployed once. No request may fail, each write must be kept, and old URLs must redirect. A trigger
names the key throughout.

usage: deploy.py IDGEN POSTGRES FOLDER

FOLDER is a copy of `django` or `drizzle`, with the packages of the app installed.
"""

import itertools
import json
import os
import socket
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from urllib.parse import urlsplit
from urllib.request import ProxyHandler, build_opener

import psycopg
from answers import answer

IDGEN, POSTGRES, FOLDER = sys.argv[1], sys.argv[2], Path(sys.argv[3])
NAME = f"idgen_{FOLDER.name}_{os.getpid()}"
CLIENTS = 3
ANSWERS = FOLDER / "ids.toml"
ANNOUNCE = """
    CREATE FUNCTION announce() RETURNS trigger LANGUAGE plpgsql SET search_path = public AS $$
        BEGIN PERFORM pg_notify('users', NEW.id::text); RETURN NULL; END $$;
    CREATE TRIGGER announce AFTER INSERT OR UPDATE OF name ON users FOR EACH ROW EXECUTE FUNCTION announce()
"""
HTTP = build_opener(ProxyHandler({}))


def address(role):
    url = urlsplit(POSTGRES)
    return url._replace(netloc=f"{role}@{url.hostname}:{url.port}", path=NAME).geturl()


def sql(database, *statements):
    with psycopg.connect(database, autocommit=True) as connection:
        for statement in statements:
            connection.execute(statement)


def run(*command, version="old", status=0):
    """Runs a command in the app's folder, as the role that owns the tables."""
    variables = environment(version, NAME) | {"IDGEN_DATABASE": address(NAME)}
    done = subprocess.run(command, cwd=FOLDER, env=variables, capture_output=True, text=True, check=False)
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout


def environment(version, role):
    return os.environ | {"VERSION": version, "DATABASE": address(role), "DJANGO_SETTINGS_MODULE": "desk.settings"}


class Django:
    target = "snowflake"

    def server(self, port):
        app = "django.core.wsgi:get_wsgi_application()"
        return [sys.executable, "-m", "gunicorn", "--threads=4", "--log-level=warning", f"-b127.0.0.1:{port}", app]

    def manage(self, *arguments, version="next"):
        return run(sys.executable, "-m", "django", *arguments, version=version)

    def create_tables(self):
        self.manage("makemigrations", version="old")
        self.manage("migrate", version="old")

    def catch_up(self):
        self.manage("makemigrations")
        self.manage("migrate", "desk", "--fake")
        self.manage("makemigrations", "--check")
        assert "No migrations to apply" in self.manage("migrate")


class Drizzle:
    target = "uuid-v7"

    def server(self, port):
        return ["env", f"PORT={port}", "node", "server.js"]

    def kit(self, command, version="next"):
        return run("node_modules/.bin/drizzle-kit", command, version=version)

    def create_tables(self):
        self.kit("generate", version="old")
        self.kit("migrate", version="old")

    def catch_up(self):
        self.kit("generate")
        (change,) = (FOLDER / "history").glob("0001_*.sql")
        change.write_text("-- idgen migrate has made this change\n")
        self.kit("migrate")
        assert "No schema changes" in self.kit("generate")


@contextmanager
def serving(app, version, role):
    """Runs a version of the app, and yields its URL."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    server = subprocess.Popen(app.server(port), cwd=FOLDER, env=environment(version, role))
    try:
        for _ in range(600):
            with socket.socket() as probe:
                if probe.connect_ex(("127.0.0.1", port)) == 0:
                    break
            time.sleep(0.1)
        yield f"http://127.0.0.1:{port}"
    finally:
        server.terminate()
        server.wait()


class Client:
    """Calls one version of the app without a pause, and remembers what it has written."""

    def __init__(self, number, server):
        self.number, self.server = number, server
        self.users = []
        self.requests = 0
        self.redirects = 0

    def call(self, server, path, data=b""):
        self.requests += 1
        with HTTP.open(server + path, data, timeout=60) as response:
            self.redirects += response.url != server + path
            return json.load(response)

    def check(self, server, id, name):
        user = self.call(server, f"/users/{id}", data=None)
        assert (user["name"], user["tickets"]) == (name, 2), user

    def run(self, stop):
        for turn in itertools.count():
            if stop.is_set():
                return
            server, name = self.server, f"client{self.number}turn{turn}"
            user = self.call(server, f"/names/{name}")["id"]
            _, cleared, moved, deleted = (self.call(server, f"/users/{user}/tickets")["id"] for _ in range(4))
            for path in f"{cleared}/assign", f"{moved}/assign", f"{moved}/assign/{user}", f"{deleted}/delete":
                self.call(server, f"/tickets/{path}")
            self.users.append((user, name))
            # An earlier user, whose URL the old version may have made.
            self.check(server, *self.users[turn // 2])


def main():
    app = {"django": Django, "drizzle": Drizzle}[FOLDER.name]()
    sql(POSTGRES, f"CREATE ROLE {NAME} LOGIN", f"CREATE DATABASE {NAME} OWNER {NAME}")
    app.create_tables()
    sql(address(NAME), "INSERT INTO users (name) SELECT 'seed' FROM generate_series(1, 5000) n", ANNOUNCE)
    stop = threading.Event()
    with ExitStack() as stack:
        old_version = stack.enter_context(ExitStack())
        next_version = stack.enter_context(ExitStack())
        old = old_version.enter_context(serving(app, "old", NAME))
        clients = [Client(number, old) for number in range(CLIENTS)]
        threads = stack.enter_context(ThreadPoolExecutor(CLIENTS))
        stack.callback(stop.set)
        running = [threads.submit(client.run, stop) for client in clients]

        def let_clients_work():
            goals = [len(client.users) + 3 for client in clients]
            while any(len(client.users) < goal for client, goal in zip(clients, goals)):
                for client in running:
                    assert not client.done(), client.result()
                time.sleep(0.02)

        def migrate(*arguments, status=0):
            output = run(IDGEN, "migrate", *arguments, status=status)
            let_clients_work()
            return output

        request = "users", "--to", app.target, "--answers", ANSWERS
        migrate("plan", *request)
        answer(ANSWERS, {"used": "true", "column-order": '"accept"'})
        sql(POSTGRES, migrate("prepare", *request))

        new = next_version.enter_context(serving(app, "next", f"{NAME}_next"))
        # The versions run side by side, and the clients change over one after another.
        for client in clients:
            client.server = new
            let_clients_work()
        old_version.close()

        finish = "finish", "users", "--answers", ANSWERS, "--quiet", "1s", "--yes"
        migrate(*finish, status=1)
        answer(ANSWERS, {'readers."trigger announce on table users"': '"accept"'})
        migrate(*finish)
        migrate("views", "--drop")
        app.catch_up()
        let_clients_work()
        stop.set()
        for client, ended in zip(clients, running):
            ended.result()
            for user in client.users:
                client.check(new, *user)
            assert client.redirects >= 9 and len(client.users[-1][0]) > 15, client.users
    requests, redirects = sum(it.requests for it in clients), sum(it.redirects for it in clients)
    print(f"{FOLDER.name}: none of {requests} requests failed, and {redirects} old URLs were redirected")


main()
