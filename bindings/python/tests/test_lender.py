"""`idgen serve` as the store."""

import os
import pickle
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import idgen
import pytest

TOKEN = "the-token-of-the-borrowers"


@pytest.fixture
def lender(tmp_path: Path) -> Iterator[str]:
    """The address of a lender on SQLite. `cargo build` makes the command that it needs."""
    command = os.environ.get("IDGEN_TEST_COMMAND", str(Path(__file__).parents[3] / "target/debug/idgen"))
    store, key = f"sqlite:{tmp_path}/ids.db?mode=rwc", tmp_path / "key"
    key.write_text("k" * 32)
    subprocess.run([command, "store", "setup", store, "--no-reserve"], check=True, capture_output=True)
    serve = [command, "serve", "--listen", "0", "--store", store, "--lend-key-file", str(key)]
    with subprocess.Popen(serve, env={**os.environ, "IDGEN_TOKEN": TOKEN}, stdout=subprocess.PIPE, text=True) as server:
        try:
            assert server.stdout is not None
            yield server.stdout.readline().split()[-1]
        finally:
            server.kill()


def test_a_handle_borrows_and_its_copy_needs_the_workers_token(
    lender: str, python: Callable[..., str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("IDGEN_STORE", lender)
    monkeypatch.setenv("IDGEN_TOKEN", TOKEN)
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
