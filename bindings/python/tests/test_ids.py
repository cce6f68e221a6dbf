"""Handles in one process."""

import array
import ast
import asyncio
import copy
import doctest
import logging
import pickle
import sys
import sysconfig
import time
import uuid
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from pathlib import Path

import idgen
import pytest


def test_the_example_of_the_module():
    assert doctest.testmod(idgen) == (0, 4)


def test_ids_increase_and_have_the_handles_node_and_time(ids):
    before = datetime.now(UTC) - timedelta(seconds=5)
    made = [ids.generate(), *ids.generate_batch(20_000), ids.generate()]
    assert made == sorted(set(made)) and len(made) == 20_002
    assert {ids.inspect(id).node for id in made} == {ids.health().node}
    first, last = ids.between(before, before + timedelta(minutes=1))
    assert first < made[0] and made[-1] < last
    assert ids.parse(ids.format(made[0], "base58"), "base58") == made[0]
    assert ids.can_generate() and abs(ids.clock_gap()) < timedelta(seconds=1)


def test_rare_ids_are_spread_also_after_pickling(tmp_path):
    with idgen.Ids("snowflake", tmp_path, spread=True) as ids, pickle.loads(pickle.dumps(ids)) as loaded:
        assert len({time.sleep(0.002) or loaded.generate() % 64 for _ in range(100)}) > 32
    with pytest.raises(idgen.InvalidError, match="lowest bits are the node id"):
        idgen.Ids("sonyflake", tmp_path, spread=True)


@pytest.mark.parametrize(("make", "version"), [(idgen.uuid4, 4), (idgen.uuid7, 7)])
def test_uuids_are_those_of_the_standard_library(make, version):
    made = make()
    assert type(made) is uuid.UUID and made.version == version and made.is_safe is uuid.SafeUUID.unknown
    assert pickle.loads(pickle.dumps(made)) == made and hash(uuid.UUID(str(made))) == hash(made)
    with pytest.raises(TypeError):
        made.int = 1


@pytest.mark.parametrize("make", [idgen.uuid7, idgen.ulid])
def test_ids_without_a_handle_increase(make):
    made = [make() for _ in range(20_000)]
    assert made == sorted(set(made))


def test_threads_share_a_handle(ids):
    if sysconfig.get_config_var("Py_GIL_DISABLED"):
        assert not sys._is_gil_enabled()
    with ThreadPoolExecutor(8) as pool:
        parts = list(pool.map(lambda _: [(ids.generate(), idgen.uuid7()) for _ in range(20_000)], range(8)))
    for kind in (0, 1):
        assert len({pair[kind] for part in parts for pair in part}) == 160_000


def test_a_configuration_file_and_a_fixed_node(roomy, state):
    with idgen.Ids(roomy, state, node=9) as ids:
        assert ids.inspect(ids.generate())[0::5] == ("roomy", 9)
        assert repr(ids) == "<idgen.Ids roomy node=9>"
        with pytest.raises(idgen.UnavailableError, match="held by another process"):
            idgen.Ids(roomy, state, node=9)


def test_a_collected_handle_gives_back_its_node():
    for _ in range(2):
        idgen.Ids("snowflake", node=77).generate()


@pytest.mark.parametrize("scheme", ["snowflake", "uuid-v7"])
def test_a_closed_handle_is_an_error(scheme):
    with idgen.Ids(scheme) as ids:
        assert not ids.closed
    ids.close()
    calls = [ids.generate, ids.health, lambda: ids.generate_batch(0), lambda: pickle.dumps(ids)]
    for call in [*calls, lambda: asyncio.run(ids.generate_async())]:
        with pytest.raises(idgen.ClosedError):
            call()


@pytest.mark.parametrize(
    ("call", "words"),
    [
        (lambda: idgen.Ids("snowfake"), "is not a scheme"),
        (lambda: idgen.Ids("uuid-v5"), "made from names"),
        (lambda: idgen.Ids("snowflake", "cache"), "an address such as"),
        (lambda: idgen.Ids("snowflake", node=1024), "1024"),
        (lambda: idgen.Ids("snowflake", node=-1), "not a node id"),
        (lambda: idgen.Ids("snowflake", max_wait=float("nan")), "max_wait"),
        (lambda: idgen.Ids("snowflake", id_type=float), "int, str or uuid.UUID"),
        (lambda: idgen.Ids("ulid").generate_batch(-1), "size of a batch"),
        (lambda: idgen.Ids("ulid").generate_batch(10**12), "size of a batch"),
        (lambda: idgen.Scheme("snowflake").inspect(-1), "not negative"),
        (lambda: idgen.Scheme("snowflake").inspect(1 << 64), "bit"),
        (lambda: idgen.Scheme("snowflake").format(1, "roman"), "base58"),
        (lambda: idgen.Scheme("ulid").between(datetime.fromisoformat("2026-01-01"), None), "no time zone"),
    ],
)
def test_a_wrong_value_is_a_value_error(call, words):
    with pytest.raises(ValueError, match=words) as caught:
        call()
    assert type(caught.value) is idgen.InvalidError


@pytest.mark.parametrize("id", [1.5e18, True, None])
def test_a_float_is_no_id(id):
    with pytest.raises(TypeError):
        idgen.Scheme("snowflake").inspect(id)


def test_a_time_after_the_year_9999_has_only_nanoseconds():
    found = idgen.Scheme("ulid").inspect("7" + "Z" * 25)
    assert (found.time, found.unix_ns) == (None, (2**48 - 1) * 10**6)


def test_fill_writes_the_whole_buffer_and_nothing_else():
    numbers = array.array("Q", [1] * 3002)
    idgen.Ids.for_test("snowflake").fill(memoryview(numbers)[1:-1])
    assert list(numbers) == [1, *idgen.Ids.for_test("snowflake").generate_batch(3000), 1]
    uuids = idgen.Ids.for_test("uuid-v7").generate_batch(3000)
    assert idgen.Ids.for_test("uuid-v7").fill(bytearray(48_000)) == b"".join(id.bytes for id in uuids)


@pytest.mark.parametrize(
    ("scheme", "buffer"),
    [
        ("snowflake", array.array("d", [0])),
        ("snowflake", array.array("I", [0, 0])),
        ("snowflake", memoryview(array.array("Q", [0] * 4))[::2]),
        ("ulid", bytes(16)),
        ("ulid", bytearray(17)),
    ],
)
def test_fill_refuses_a_buffer_that_does_not_fit(scheme, buffer):
    with pytest.raises(idgen.InvalidError):
        idgen.Ids.for_test(scheme).fill(buffer)


def test_a_copy_is_the_same_handle_and_a_pickle_is_another(ids):
    assert copy.copy(ids) is ids and copy.deepcopy([ids])[0] is ids
    with idgen.Ids("snowflake", id_type=str) as texts, pickle.loads(pickle.dumps(texts)) as loaded:
        assert type(loaded.generate()) is str and loaded.health().node != texts.health().node
    with pytest.raises(TypeError, match="same ids"):
        pickle.dumps(idgen.Ids.for_test("snowflake"))


def test_the_shared_handle_can_be_replaced():
    with idgen.Ids.for_test("snowflake") as repeatable:
        idgen.install(repeatable)
        assert idgen.shared("snowflake") is repeatable
    with ThreadPoolExecutor(4) as pool:
        (opened,) = set(pool.map(idgen.shared, ["snowflake"] * 4))
    with opened:
        assert opened.health().node is not None
    with pytest.raises(idgen.InvalidError):
        idgen.install(idgen.Ids.for_test("snowflake", id_type=str))


def test_events_reach_logging(caplog):
    with caplog.at_level(logging.INFO, "idgen"):
        idgen.Ids("snowflake", node=78).close()
    events = [(name, level, message.split(" namespace")[0]) for name, level, message in caplog.record_tuples]
    assert ("idgen", logging.INFO, "took a node id") in events
    assert events[-1] == ("idgen", logging.INFO, "gave back the node id") and "node=78" in caplog.text


def test_every_call_has_a_form_for_await():
    async def main():
        async with await idgen.Ids.open_async("snowflake") as ids:
            made = [*await asyncio.gather(*(ids.generate_async() for _ in range(100)))]
            made += await ids.generate_batch_async(50_000)
        async with await idgen.Sequence.open_async("awaited", create_at=5) as numbers:
            taken = [await numbers.next_async(), await numbers.take_async(2), await numbers.take_texts_async(1)]
        assert len(set(made)) == 50_100 and taken == [5, range(6, 8), ["8"]] and ids.closed and numbers.closed

    asyncio.run(main())


def test_a_sequence_continues_without_a_gap_after_closing(tmp_path):
    with pytest.raises(idgen.InvalidError, match="no sequence 'invoices' in "):
        idgen.Sequence("invoices", tmp_path)
    with idgen.Sequence("invoices", tmp_path, create_at=1000) as invoices:
        assert (invoices.next(), invoices.take(3), invoices.take_texts(1)) == (1000, range(1001, 1004), ["1004"])
        for count in (0, -1):
            with pytest.raises(idgen.InvalidError):
                invoices.take(count)
        pickled = pickle.dumps(invoices)
    with pytest.raises(idgen.ClosedError):
        invoices.next()
    with pickle.loads(pickled) as again:
        assert again.next() == 1005


def test_a_sequence_that_is_used_up_is_refused(tmp_path):
    with idgen.Sequence("last", tmp_path, create_at=2**63 - 2) as numbers:
        assert list(numbers.take(2)) == [2**63 - 2, 2**63 - 1]
        with pytest.raises(idgen.RefusedError):
            numbers.next()


def test_without_a_store_only_ids_without_a_node_id_work(monkeypatch, tmp_path):
    monkeypatch.delenv("IDGEN_STORE")
    monkeypatch.setenv("IDGEN_STATE", str(tmp_path))
    for call in (lambda: idgen.Ids("snowflake"), lambda: idgen.Sequence("orders", create_at=1)):
        with pytest.raises(idgen.InvalidError, match="IDGEN_STORE is not set"):
            call()
    assert idgen.Ids("uuid-v7").generate().version == idgen.uuid7().version == 7
    assert not list(tmp_path.iterdir())

    with idgen.Ids("snowflake", "this-machine") as declared, idgen.Ids("twitter", node=7) as fixed:
        assert declared.generate() and fixed.health().node == 7
    monkeypatch.setenv("IDGEN_NODE", "7")
    with pytest.raises(idgen.InvalidError, match="IDGEN_STORE is not set"):
        idgen.Sequence("orders", create_at=1)


# These ids are random, or begin with the lowest bits of the time. Baidu's layout has ended.
UNORDERED = {"baidu", "uuid-v1", "uuid-v3", "uuid-v4", "uuid-v5", "uuid-v8"}


@pytest.mark.parametrize("scheme", sorted(set(idgen.Scheme.names()) - UNORDERED))
def test_ids_sort_in_their_order_of_generation(scheme):
    for id_type in int, uuid.UUID, str:
        with idgen.Ids(scheme, id_type=id_type, max_wait=20) as ids:
            made = [*ids.generate_batch(200), *(ids.generate() for _ in range(50))]
            prefixed = [ids.scheme.format_prefixed("order", id) for id in made]
            as_bytes = [ids.scheme.to_bytes(id) for id in made]

        is_decimal = id_type is str and ids.scheme.bits == 64
        assert is_decimal or made == sorted(made)
        assert prefixed == sorted(prefixed) and as_bytes == sorted(as_bytes)


def test_with_leaves_a_shared_handle_open_and_close_does_not():
    async def borrow():
        async with idgen.shared("ulid") as ids:
            return ids

    with idgen.shared("ulid") as ids:
        pass
    assert asyncio.run(borrow()) is ids and ids.generate()

    ids.close()
    assert ids.closed and idgen.shared("ulid") is not ids


def test_max_wait_may_be_a_timedelta():
    def pickled(max_wait):
        return pickle.dumps(idgen.Ids("ulid", max_wait=max_wait))

    assert pickled(timedelta(days=1, milliseconds=500)) == pickled(86_400.5)
    with pytest.raises(idgen.InvalidError, match="0 or more"):
        idgen.Ids("ulid", max_wait=timedelta(seconds=-1))


def test_next_takes_a_number_but_a_sequence_is_no_endless_iterator(tmp_path):
    with idgen.Sequence("n", tmp_path / "store", create_at=1) as numbers:
        assert [next(numbers), numbers.next(), next(numbers)] == [1, 2, 3]
        assert not isinstance(numbers, Iterable)


def test_help_says_the_same_as_the_editor():
    stub = ast.parse(Path(idgen.__file__).with_name("_native.pyi").read_text())
    declared = next(node for node in stub.body if getattr(node, "name", None) == "Ids")
    assert idgen.Ids.__doc__.split() == ast.get_docstring(declared).split()
