"""Shards, other data and logical clocks."""

import asyncio
import pickle
import signal
import threading
import uuid
from pathlib import Path

import idgen
import pytest
from conftest import Redis, listens, until

FAR_AHEAD = 2**63 - 1


@pytest.fixture
def pins(tmp_path):
    path = tmp_path / "pins.toml"
    layout = "tick=41:node=6:sequence=6:kind(data)=2:shard(data)=8"
    path.write_text(f"[scheme]\nname = 'pins'\nlayout = '{layout}'\nepoch = 2024-01-01\ntick = '1ms'")
    with idgen.Ids(path, max_wait=20) as ids:
        yield ids


def test_every_call_puts_the_data_into_its_ids(pins):
    boards = pins.with_field("kind", 2)
    one = boards.for_shard(42)
    made = [boards.generate_for(42) for _ in range(2_000)]
    made += [asyncio.run(boards.generate_for_async(42)), one.generate(), *one.generate_batch(2_000)]
    made.append(pickle.loads(pickle.dumps(one)).generate())
    assert len(set(made)) == len(made)
    assert {id % 1024 for id in made} == {2 << 8 | 42}


def test_wrong_or_missing_data_is_a_value_error(pins):
    boards = pins.with_field("kind", 2)
    for call, words in [
        (boards.generate, "field 'shard'; call generate_for"),
        (lambda: boards.generate_batch(2), "field 'shard'"),
        (lambda: pins.generate_for(1), "field 'kind'; use the handle from with_field"),
        (lambda: boards.generate_for(256), "0..=255"),
        (lambda: boards.generate_for(-1), "negative"),
        (lambda: pins.with_field("node", 1), "no value for"),
        (lambda: idgen.Scheme("snowflake").shard_of_key("a"), "no shard"),
    ]:
        with pytest.raises(ValueError, match=words):
            call()
    for call in (lambda: boards.generate_for("user-42"), lambda: pins.shard_of_key(42)):
        with pytest.raises(TypeError):
            call()


def test_reference_shards_of_keys(pins):
    assert idgen.Scheme("sharded").shard_of_key("user-42") == 938
    assert idgen.Scheme("sharded").shard_of_key((42).to_bytes(8, "big")) == 939
    assert pins.shard_of_key("user-42") == 938 % 256


def test_a_loop_over_the_names_meets_no_scheme_that_needs_a_shard():
    assert {"instagram", "sharded"} & set(idgen.Scheme.names()) == {"instagram"}


def test_only_the_opened_handle_closes_the_lease():
    assert idgen.Ids("sharded", max_wait=20).for_shard(3).generate() % 1024 == 3
    with idgen.Ids("sharded", max_wait=20) as ids:
        kept = ids.for_shard(1)
        ids.for_shard(2).close()
        assert kept.generate() < ids.generate_for(2)
    assert kept.closed
    with pytest.raises(idgen.ClosedError):
        kept.generate()


def test_a_forked_child_repeats_no_id_of_a_shard(python):
    program = """
        import os, idgen
        ids = idgen.Ids("sharded", max_wait=20)
        one = ids.for_shard(5)
        child = os.fork()
        for _ in range(500):
            os.write(1, f"{one.generate()} {ids.generate_for(5)} ".encode())
        if child:
            os.wait()
    """
    made = set(map(int, python(program).split()))
    assert len(made) == 2_000
    assert len({id >> 16 & 63 for id in made}) == 2


@pytest.mark.parametrize(("scheme", "far"), [("lamport", FAR_AHEAD), ("hlc", 1 << 126)])
def test_a_wrong_id_is_an_error_and_changes_nothing(scheme, far):
    with idgen.Ids(scheme, id_type=int, max_wait=20) as clock:
        with pytest.raises(idgen.RefusedError, match="ahead"):
            clock.observe(far)
        for id, words in [("no id", "."), (-1, "negative")]:
            with pytest.raises(ValueError, match=words):
                clock.observe(id)
        assert clock.generate() < far


def test_a_missing_shard_names_only_the_calls_of_python() -> None:
    with pytest.raises(idgen.InvalidError) as caught:
        idgen.Ids.for_test("sharded").generate()
    assert str(caught.value).endswith('; call generate_for(shard), or use the handle from with_field("shard", value)')


def test_a_shard_that_is_the_node_id_is_advised_as_such() -> None:
    with idgen.Ids("instagram", node=5) as ids:
        assert ids.inspect(ids.generate()).fields["shard"] == 5
        for call in ids.generate_for, ids.for_shard:
            with pytest.raises(idgen.InvalidError, match="with node=5 for this shard, or use the scheme sharded$"):
                call(5)
    with pytest.raises(idgen.InvalidError, match="shard 5; use the scheme sharded$"):
        idgen.Ids.for_test("snowflake").generate_for(5)


def test_the_advice_for_an_id_that_is_ahead_works(tmp_path: Path) -> None:
    path = tmp_path / "patient.toml"
    with idgen.Ids("hlc", id_type=int) as clock:
        ahead = clock.generate() + (30_000 << 80)
        with pytest.raises(idgen.RefusedError, match=r"file with a greater max-drift under \[generator\]$"):
            clock.observe(ahead)
    path.write_text("[scheme]\nlike = 'hlc'\n[generator]\nmax-drift = '60s'")
    with idgen.Ids(path, id_type=int) as clock:
        clock.observe(ahead)
        assert clock.generate() > ahead
    path.write_text("[scheme]\nname = 'leased'\nlike = 'hlc'\n[generator]\nmax-drift = '60s'")
    with pytest.raises(idgen.InvalidError, match="lower the file's key max-drift"):
        idgen.Ids(path)


def test_the_advice_for_the_text_of_a_uuid_works() -> None:
    with idgen.Ids("hlc", id_type=uuid.UUID) as there, idgen.Ids("hlc", id_type=uuid.UUID) as here:
        sent = there.generate()
        with pytest.raises(idgen.InvalidError, match=r'read it with parse\(text, "uuid"\)$'):
            here.observe(str(sent))
        here.observe(here.parse(str(sent), "uuid"))
        assert here.generate() > sent


def test_only_a_clock_observes(ids):
    with pytest.raises(idgen.InvalidError, match="no logical clock"):
        asyncio.run(ids.observe_async(ids.generate()))


def test_other_threads_run_while_observe_waits_for_the_store(tmp_path):
    server = Redis(tmp_path)
    try:
        until(lambda: listens(server.port))
        with idgen.Ids("lamport", server.address) as clock:
            server.process.send_signal(signal.SIGSTOP)
            # Only this thread can wake the store. Without an answer, the error would be UnavailableError.
            threading.Timer(0.1, server.process.send_signal, [signal.SIGCONT]).start()
            with pytest.raises(idgen.RefusedError, match="no node id was granted"):
                clock.observe(FAR_AHEAD)
    finally:
        server.process.kill()
        server.process.wait()
