"""Handles that travel to workers."""

import os
import pickle
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import idgen
import pytest
from conftest import Redis, listens, until, write

# What both releases write for Ids("snowflake") and for Sequence("old").
RELEASED_IDS = b"\x80\x04cidgen\nIds\n(Vsnowflake\nNt(Vid_type\ncbuiltins\nint\nVnode\nNVmax_wait\nNd\x92."
RELEASED_SEQUENCE = b"\x80\x04cidgen\nSequence\n(Vold\nNt\x81."


@contextmanager
def own_redis(folder, *settings, port=None):
    folder.mkdir()
    server = Redis(folder, *settings, port=port)
    try:
        until(lambda: listens(server.port))
        yield server
    finally:
        server.process.kill()
        server.process.wait()


@pytest.fixture
def worker(python, tmp_path):
    """Loads a pickle in a process with a state folder of its own. Returns its node id, or its error."""
    program = """
        import os, pickle, sys, idgen
        for name in ("IDGEN_STORE", "IDGEN_NODE"):
            os.environ.pop(name, None)
        os.environ.update(argument.split("=", 1) for argument in sys.argv[2:])
        try:
            print(pickle.loads(bytes.fromhex(sys.argv[1])).health().node)
        except idgen.Error as error:
            print(type(error).__name__, error)
    """
    return lambda pickled, *variables: python(program, pickled.hex(), f"IDGEN_STATE={tmp_path}/own", *variables).strip()


def test_a_copy_stays_in_the_fleet_of_the_environment(redis, worker, monkeypatch, tmp_path):
    monkeypatch.setenv("IDGEN_STORE", f"{redis.address}&idgen=travel&nodes=6-7")
    with idgen.Ids("snowflake") as ids:
        monkeypatch.delenv("IDGEN_STORE")
        other = str(13 - ids.health().node)
        assert worker(pickle.dumps(ids)) == other
        assert worker(pickle.dumps(ids), f"IDGEN_STORE={redis.address}&idgen=another") == other
    assert not (tmp_path / "own").exists()


def test_a_copy_uses_the_same_folder_or_refuses(worker, monkeypatch, tmp_path):
    monkeypatch.setenv("IDGEN_STATE", str(folder := tmp_path / "first"))
    idgen.Sequence("n", folder, create_at=1).close()
    with idgen.Ids("snowflake") as ids, idgen.Sequence("n") as numbers:
        pickles = pickle.dumps(ids), pickle.dumps(numbers)
        assert int(worker(pickles[0])) != ids.health().node
    # Another machine has no such folder, or one of its own.
    folder.rename(tmp_path / "away")
    assert worker(pickles[0]).startswith("RefusedError") and not folder.exists()
    shutil.copytree(tmp_path / "away", folder)
    for pickled in pickles:
        assert "ids could repeat" in worker(pickled, f"IDGEN_STATE={folder}")
    assert not (tmp_path / "own").exists()


def test_workers_with_assigned_node_ids_keep_their_folders(worker, monkeypatch):
    monkeypatch.setenv("IDGEN_NODE", "901")
    with idgen.Ids("snowflake") as ids:
        assert worker(pickle.dumps(ids), "IDGEN_NODE=902") == "902"
        assert worker(pickle.dumps(ids), "IDGEN_NODE=901") != "901"


def test_a_copy_refuses_another_server_at_a_loopback_address(worker, tmp_path):
    with own_redis(tmp_path / "one") as one, idgen.Ids("snowflake", one.address) as ids:
        pickled = pickle.dumps(ids)
    with own_redis(tmp_path / "two", port=one.port):
        assert "not the same store" in worker(pickled)


@pytest.mark.parametrize("is_argument", [False, True])
def test_a_password_travels_only_on_request(is_argument, worker, monkeypatch, tmp_path):
    with own_redis(tmp_path / "redis", "--requirepass", "sesame") as server:
        address = server.address.replace("//", "//:sesame@")
        store = address if is_argument else None
        if not is_argument:
            monkeypatch.setenv("IDGEN_STORE", address)

        with idgen.Ids("snowflake", store) as ids:
            pickled = pickle.dumps(ids)
        assert b"sesame" not in pickled
        assert "set IDGEN_STORE in this process" in worker(pickled) and not (tmp_path / "own").exists()
        assert worker(pickled, f"IDGEN_STORE={address}").isdigit()

        with idgen.Ids("snowflake", store, pickle_password=True) as ids:
            assert worker(pickle.dumps(ids)).isdigit()

        for arguments in ["confirm", "--none-missing"], ["create", "n"]:
            subprocess.run([os.environ["IDGEN_TEST_COMMAND"], "sequence", *arguments, "--store", address], check=True)
        for is_requested in False, True:
            with idgen.Sequence("n", store, pickle_password=is_requested) as numbers:
                pickled = pickle.dumps(numbers)
            assert (b"sesame" in pickled) == is_requested
            assert is_requested or "set IDGEN_STORE in this process" in worker(pickled)


def test_equal_pickles_share_a_lease_until_the_last_is_closed(redis):
    address = f"{redis.address}&idgen=equal&nodes=0-1"
    with idgen.Ids("snowflake", address, max_wait=20) as ids, ThreadPoolExecutor(8) as pool:
        first, *others = pool.map(pickle.loads, [pickle.dumps(ids)] * 120)
        others.append(pickle.loads(pickle.dumps(first)))
        assert {copy.health().node for copy in others} == {first.health().node}
        first.close()
        with pytest.raises(idgen.ClosedError):
            first.generate()
        assert len({copy.generate() for copy in others}) == 120
        for copy in others:
            copy.close()
        idgen.Ids("snowflake", address).close()
        with pickle.loads(pickle.dumps(ids)) as again:
            assert again.generate()


def test_the_lease_outlasts_a_task_that_drops_its_copy(redis, python):
    program = """
        import pickle, sys, idgen, pytest
        with idgen.Ids("snowflake", sys.argv[1], max_wait=20) as ids:
            pickle.loads(pickle.dumps(ids)).generate()
            with pytest.raises(idgen.UnavailableError):
                idgen.Ids("snowflake", sys.argv[1])
    """
    address = f"{redis.address}&idgen=tasks&nodes=0-1"
    python(program, address)
    # The exit has given back both node ids.
    with idgen.Ids("snowflake", address), idgen.Ids("snowflake", address):
        pass


def test_equal_pickles_share_the_numbers_of_a_sequence(tmp_path):
    with idgen.Sequence("n", tmp_path, create_at=1) as numbers:
        pickled = pickle.dumps(numbers)
    with pickle.loads(pickled) as last:
        for number in range(1, 20):
            with pickle.loads(pickled) as copy:
                assert copy.next() == number
        assert copy.closed and last.next() == 20


def test_the_pickles_of_the_releases_load():
    idgen.Sequence("old", create_at=5).close()
    with pickle.loads(RELEASED_IDS) as ids, pickle.loads(RELEASED_SEQUENCE) as numbers:
        assert type(ids.generate()) is int and numbers.next() == 5


def test_a_handle_without_a_store_travels_anywhere(worker):
    assert worker(pickle.dumps(idgen.Ids("uuid-v7"))) == "None"


def test_a_batch_job_declines_the_reserve(redis):
    address = f"{redis.address}&idgen=batch&outage=1h"
    with idgen.Ids("snowflake", address) as usual, idgen.Ids("snowflake", address, reserve=False) as batch:
        assert usual.health().reserve is not None
        with pickle.loads(pickle.dumps(batch)) as copy:
            assert batch.health().reserve is None and copy.health().reserve is None


def test_a_block_of_node_ids_raises_the_rate_of_a_copy(tmp_path):
    layout = '[scheme]\nname = "narrow"\nlayout = "tick=41:node=10:sequence=2"\nepoch = "2020-01-01"\ntick = "1ms"'
    write(tmp_path, {"narrow.toml": layout})
    with (
        idgen.Ids(tmp_path / "narrow.toml", block_bits=2, max_wait=20) as ids,
        pickle.loads(pickle.dumps(ids)) as copy,
    ):
        times = [copy.inspect(id).unix_ns for id in set(copy.generate_batch(400))]
    assert len(times) == 400 and max(map(times.count, times)) == 16


def test_a_lost_fleet_is_a_refusal_and_invites_no_retry(redis):
    address = f"{redis.address}&idgen=emptied&fleet=5f0c9a1b7e3d2c48"
    with pytest.raises(idgen.RefusedError) as caught:
        idgen.Sequence("invoices", address)
    assert type(pickle.loads(pickle.dumps(caught.value))) is idgen.RefusedError
