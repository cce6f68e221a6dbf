"""`idgen serve` as the store."""

import os
import pickle
import subprocess
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import idgen
import pytest
from conftest import COMMAND, free_port, until

TOKEN = "the-token-of-the-borrowers"


class Lender:
    """A lender on a new SQLite file."""

    def __init__(self, folder: Path, window: str = "10s", cap: int = 100, port: int = 0) -> None:
        folder.mkdir()
        self.folder, self.cap = folder, cap
        store = f"sqlite:ids.db?mode=rwc&window={window}"
        (folder / "key").write_text("k" * 32)
        self.configure(TOKEN)

        variables = {name: value for name, value in os.environ.items() if not name.startswith("IDGEN_TOKEN")}
        # Setup does not declare a store new while the state folder has sequences, as that of the tests does.
        variables["IDGEN_STATE"] = str(folder / "state")
        setup = [COMMAND, "store", "setup", store, "--no-reserve"]
        subprocess.run(setup, check=True, capture_output=True, cwd=folder, env=variables)

        flags = ["--listen", str(port), "--store", store, "--lend-key-file", "key", "--config", "server.toml"]
        self.process = subprocess.Popen(
            [COMMAND, "serve", *flags], cwd=folder, env=variables, stdout=subprocess.PIPE, text=True
        )
        assert self.process.stdout is not None
        with self.process.stdout:
            self.address = self.process.stdout.readline().split()[-1]

    def configure(self, token: str) -> None:
        rights = f"secret = '{token}'\nnamespaces = ['*']\nlease = {self.cap}"
        (self.folder / "server.toml").write_text(f"[tokens.shop]\n{rights}\n[anonymous]\nadmin = true\n")

    def replace_token(self, token: str) -> None:
        self.configure(token)
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        direct.open(f"{self.address}/v1/reload", b"").close()

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


Start = Callable[..., Lender]


@pytest.fixture
def start(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Start]:
    """Starts a lender, and sets the variables of its borrowers."""
    started: list[Lender] = []

    def start(**settings: Any) -> Lender:
        started.append(Lender(tmp_path / f"lender-{len(started)}", **settings))
        monkeypatch.setenv("IDGEN_STORE", started[-1].address)
        monkeypatch.setenv("IDGEN_TOKEN", TOKEN)
        return started[-1]

    yield start
    for lender in started:
        lender.kill()


def test_a_handle_borrows_and_its_copy_needs_the_workers_token(
    start: Start, python: Callable[..., str], monkeypatch: pytest.MonkeyPatch
) -> None:
    start()
    with pytest.raises(ValueError, match="no fixed node id"):
        idgen.Ids("snowflake", node=7)
    worker = """
        import pickle, sys
        try:
            print(pickle.loads(bytes.fromhex(sys.argv[1])).health().node)
        except ValueError as error:
            print(error)
    """
    with idgen.Ids("snowflake", block_bits=2, pickle_password=True) as ids:
        assert ids.generate() < ids.generate()
        pickled = pickle.dumps(ids)
        assert TOKEN.encode() not in pickled
        monkeypatch.delenv("IDGEN_STORE")
        assert int(python(worker, pickled.hex())) != ids.health().node
        monkeypatch.delenv("IDGEN_TOKEN")
        assert "set IDGEN_TOKEN" in python(worker, pickled.hex())


def test_a_forked_child_is_not_ready_while_the_lender_is_away(start: Start, python: Callable[..., str]) -> None:
    program = """
        import os, signal, sys
        import idgen
        ids = idgen.Ids("snowflake")
        os.kill(int(sys.argv[1]), signal.SIGSTOP)
        if os.fork() == 0:
            print(ids.can_generate(), ids.health().state, flush=True)
            os.kill(int(sys.argv[1]), signal.SIGCONT)
            while not ids.can_generate():
                pass
            print(ids.health().state)
        else:
            os.wait()
    """
    assert python(program, str(start().process.pid)).split() == ["False", "homeless", "good"]


def test_a_forked_child_learns_of_the_cap(start: Start, python: Callable[..., str]) -> None:
    start(cap=1)
    program = """
        import logging, os, sys, time
        import idgen
        logging.basicConfig(stream=sys.stdout, format="log: %(message)s")
        ids = idgen.Ids("snowflake", max_wait=0.1)
        if os.fork() == 0:
            while "`lease`" not in ids.health().message:
                time.sleep(0.01)
            try:
                ids.generate()
            except idgen.UnavailableError as error:
                os.write(1, f"call: {error}\\n".encode())
        else:
            os.wait()
    """
    lines = python(program).splitlines()
    assert {line.split(":")[0] for line in lines if "raise its `lease`" in line} == {"log", "call"}, lines


def test_a_revoked_token_is_a_lasting_error_in_every_call(start: Start) -> None:
    lender = start(window="2s")
    with idgen.Ids("snowflake") as ids:
        lender.replace_token("another-token")
        until(lambda: not ids.can_generate() and "an operator must act" in ids.health().message)
        for call in (ids.generate, lambda: idgen.Sequence("orders")):
            with pytest.raises(idgen.RefusedError, match="does not know the token"):
                call()
        with pytest.raises(idgen.InvalidError, match="does not know the token"):
            idgen.Ids("snowflake")


def test_a_new_token_in_the_file_fails_no_call(start: Start, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    lender, file = start(), tmp_path / "token"
    file.write_text(TOKEN)
    monkeypatch.delenv("IDGEN_TOKEN")
    monkeypatch.setenv("IDGEN_TOKEN_FILE", str(file))
    with idgen.Sequence("orders", create_at=1) as orders:
        lender.replace_token("another-token")
        file.write_text("another-token")
        assert len(orders.take(100_000)) == 100_000


def test_an_exit_waits_only_once_for_a_lender_that_hangs(start: Start, python: Callable[..., str]) -> None:
    program = """
        import os, signal, sys
        import idgen
        handles = [idgen.Ids("snowflake") for _ in range(100)]
        os.kill(int(sys.argv[1]), signal.SIGSTOP)
    """
    # At a second for each handle, the program would outlast the fixture's time limit.
    python(program, str(start().process.pid))


def test_a_pickle_refuses_another_fleet_at_the_same_address(start: Start, python: Callable[..., str]) -> None:
    worker = """
        import pickle, sys
        import idgen
        try:
            print(pickle.loads(bytes.fromhex(sys.argv[1])).next())
        except idgen.RefusedError as error:
            print(error)
    """
    port = free_port()
    lender = start(port=port)
    with idgen.Sequence("orders", create_at=1) as orders:
        pickled = pickle.dumps(orders).hex()
    assert int(python(worker, pickled)) > 0
    lender.kill()
    start(port=port)
    idgen.Sequence("orders", create_at=1).close()
    assert "not the same store" in python(worker, pickled)
