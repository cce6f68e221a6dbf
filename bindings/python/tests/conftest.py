import os
import shutil
import socket
import subprocess
import sys
import textwrap
import time
from pathlib import Path

import idgen
import pytest

# `cargo build` makes the command.
COMMAND = os.environ.get("IDGEN_TEST_COMMAND", str(Path(__file__).parents[3] / "target/debug/idgen"))


@pytest.fixture(scope="session", autouse=True)
def state(tmp_path_factory):
    """The state folder of all tests. Its first ids wait 2 s, once."""
    folder = tmp_path_factory.mktemp("state")
    os.environ["IDGEN_STATE"] = str(folder)
    os.environ["IDGEN_STORE"] = "this-machine"
    for name in ("IDGEN_NODE", "IDGEN_NEXT_STORE"):
        os.environ.pop(name, None)
    # Naming the folder by its path declares that it is new.
    idgen.Sequence("first", folder, create_at=1).close()
    return folder


@pytest.fixture
def ids():
    with idgen.Ids("snowflake", max_wait=20) as ids:
        yield ids


@pytest.fixture(scope="session")
def roomy():
    return Path(__file__).parents[2] / "roomy.toml"


@pytest.fixture
def python(tmp_path):
    """Runs a program in a new interpreter, and returns what it has printed."""

    def run(program, *arguments):
        path = tmp_path / "program.py"
        path.write_text(textwrap.dedent(program))
        command = [sys.executable, path, *arguments]
        done = subprocess.run(command, capture_output=True, text=True, timeout=90, check=False)
        assert done.returncode == 0, done.stderr
        return done.stdout

    return run


def write(folder, files):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(textwrap.dedent(text))


def until(condition):
    end = time.monotonic() + 180
    while not (result := condition()):
        assert time.monotonic() < end, "the condition did not come true"
        time.sleep(0.01)
    return result


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


def listens(port):
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", port)) == 0


class Redis:
    def __init__(self, folder, *settings, port=None):
        # Debian's redis-tools has the server under another name.
        program = folder / "redis-server"
        program.symlink_to(shutil.which("redis-check-rdb") or shutil.which("redis-server"))
        self.port = port or free_port()
        command = [program, "--bind", "127.0.0.1", "--port", str(self.port), "--save", "", "--dir", folder]
        self.process = subprocess.Popen([*command, *settings], stdout=subprocess.DEVNULL)
        # A short window shortens the wait on a new server, and the time until ids stop.
        self.address = f"redis://127.0.0.1:{self.port}?window=2s"


@pytest.fixture(scope="session")
def redis(tmp_path_factory):
    server = Redis(tmp_path_factory.mktemp("redis"))
    try:
        until(lambda: listens(server.port))
        yield server
    finally:
        server.process.kill()
        server.process.wait()


@pytest.fixture
def silent():
    """The address of a server that accepts connections and never answers."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield f"redis://127.0.0.1:{listener.getsockname()[1]}"
