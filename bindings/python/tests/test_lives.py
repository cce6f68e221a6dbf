"""The life of a handle: closing, copying, forking and collecting. A derived handle lives as a plain one does."""

import asyncio
import copy
import multiprocessing
import pickle
import weakref
from collections.abc import Callable
from pathlib import Path
from typing import Any

import idgen
import pytest

Ids = idgen.Ids[int]
Open = Callable[..., Ids]

LAYOUTS = {
    "plain": "tick=41:node=6:sequence=16",
    "derived": "tick=41:node=6:sequence=6:kind(data)=2:shard(data)=8",
}

# What 0.1.3 writes for Ids("sharded").for_shard(1).for_shard(42), without the description of its store.
RELEASED_CHAIN = (
    b"\x80\x02c__builtin__\ngetattr\ncidgen\nIds\nVwith_field\n\x86Rq\x00h\x00cidgen._shared\nload_ids\n"
    b"(c__builtin__\nlong\nVsharded\nN(NN\x89\x88K\x00ttRVshard\nK\x01\x87RVshard\nK*\x87R."
)


@pytest.fixture(params=LAYOUTS)
def open_ids(request: pytest.FixtureRequest, tmp_path: Path) -> Open:
    """Opens a handle that makes ids. The caller gets no other reference to its lease."""
    path = tmp_path / "lives.toml"
    layout = LAYOUTS[request.param]
    path.write_text(f"[scheme]\nname = '{request.param}'\nlayout = '{layout}'\nepoch = 2024-01-01\ntick = '1ms'")

    def open_ids(**options: Any) -> Ids:
        ids = idgen.Ids(path, id_type=int, max_wait=20, **options)
        return ids if request.param == "plain" else ids.for_shard(1).with_field("kind", 2).for_shard(42)

    return open_ids


def data_of(ids: Ids) -> tuple[int | None, int | None]:
    fields = ids.inspect(ids.generate()).fields
    return fields.get("kind"), fields.get("shard")


def test_a_closed_handle_is_an_error_and_its_node_id_is_free(open_ids: Open) -> None:
    with open_ids(node=3) as ids, pytest.raises(idgen.UnavailableError):
        open_ids(node=3)
    ids.close()
    assert ids.closed
    for call in ids.generate, ids.health, lambda: pickle.dumps(ids), lambda: asyncio.run(ids.generate_async()):
        with pytest.raises(idgen.ClosedError):
            call()
    again = open_ids(node=3)
    asyncio.run(again.aclose())
    open_ids(node=3).close()


def test_a_cancelled_close_leaves_a_handle_as_it_was(open_ids: Open) -> None:
    with open_ids(node=6) as ids:
        ids.aclose().close()
        assert ids.generate() and pickle.dumps(ids)
    open_ids(node=6).close()


def test_a_collected_handle_gives_back_its_node_id(open_ids: Open) -> None:
    for _ in range(2):
        open_ids(node=4).generate()


def test_a_copy_is_the_same_handle(open_ids: Open) -> None:
    with open_ids() as ids:
        assert copy.copy(ids) is ids and copy.deepcopy([ids])[0] is ids


def test_equal_pickles_share_a_lease_until_the_last_is_closed(open_ids: Open) -> None:
    with open_ids(node=5) as ids:
        pickled, data = pickle.dumps(ids), data_of(ids)
    first = pickle.loads(pickled)
    with pickle.loads(pickle.dumps(first)) as second:
        first.close()
        assert first.closed and data_of(second) == data
        with pytest.raises(idgen.UnavailableError):
            open_ids(node=5)
    open_ids(node=5).close()


def test_a_forked_child_has_its_own_node_id_and_gives_it_back(open_ids: Open) -> None:
    context = multiprocessing.get_context("fork")
    receiver, sender = context.Pipe()
    with open_ids() as ids:
        child = context.Process(target=lambda: sender.send((ids.inspect(ids.generate()).node, data_of(ids))))
        child.start()
        child.join()
        assert child.exitcode == 0
        node, data = receiver.recv()
        assert node != ids.health().node and data == data_of(ids)
        open_ids(node=node).close()


def test_closing_a_derived_handle_closes_no_other() -> None:
    first = idgen.Ids("sharded", max_wait=20).for_shard(1)
    second = first.for_shard(2)
    first.close()
    with second, pickle.loads(pickle.dumps(second)) as loaded:
        assert second.generate() % 1024 == loaded.generate() % 1024 == 2


@pytest.mark.parametrize(
    "begin",
    [
        lambda ids: ids.generate_for_async(1),
        lambda ids: ids.for_shard(1).generate_async(),
        lambda ids: ids.for_shard(1).generate_batch_async(2),
    ],
)
def test_closing_a_derived_handle_fails_no_call_of_another(begin: Callable[[Ids], Any]) -> None:
    ids = idgen.Ids("sharded", max_wait=20)
    call, derived = begin(ids), ids.for_shard(2)
    del ids
    derived.close()
    assert asyncio.run(call)


def test_handles_from_one_pickle_are_closed_as_their_originals_are() -> None:
    with idgen.Ids("sharded", max_wait=20) as ids:
        opened, first, second = pickle.loads(pickle.dumps([ids, ids.for_shard(1), ids.for_shard(2)]))
    first.close()
    assert not second.closed
    opened.close()
    assert second.closed


def test_a_closed_derived_handle_gives_back_the_node_id_when_it_is_collected_last() -> None:
    ids = idgen.Ids("sharded", node=61)
    derived = ids.for_shard(1)
    derived.close()
    del ids, derived
    idgen.Ids("sharded", node=61).close()


def test_a_derived_handle_keeps_no_parent() -> None:
    with idgen.Ids("sharded", max_wait=20) as opened:
        ids = opened.for_shard(0)
        first, size = weakref.ref(ids), len(pickle.dumps(ids))
        for shard in range(1_000):
            ids = ids.for_shard(shard % 256)
        assert first() is None and len(pickle.dumps(ids)) == size


def test_the_chain_in_a_released_pickle_loads() -> None:
    with pickle.loads(RELEASED_CHAIN) as ids:
        assert ids.generate() % 1024 == 42
