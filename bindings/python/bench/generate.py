"""Compares idgen with the fastest Python libraries: python generate.py [ROUNDS]

All cases take turns in each round. The figures are medians, in nanoseconds for each id, and include
the loop or one reading of the clock. "Speed" is the peer's time divided by idgen's.
"""

import sys
import time
import timeit
import uuid
from collections.abc import Callable
from functools import partial
from pathlib import Path
from statistics import median
from typing import Annotated

import fastuuidv7
import idgen
import numpy
import sonyflake_turbo
import ulid_transform
import uuid_utils
import uuid_utils.compat
from idgen.pydantic import Id64, serialize
from pydantic import PlainSerializer, TypeAdapter

CALLS = 100_000
PACED_CALLS = 50
ARRAY = 100_000

ids = idgen.Ids(Path(__file__).parents[2] / "roomy.toml", id_type=int)
NAMES = {
    "ids": ids,
    "v7_texts": idgen.Ids("uuid-v7", id_type=str),
    "uuid7": idgen.uuid7,
    "uuid4": idgen.uuid4,
    "ulid": idgen.ulid,
    # With 4,096 machine ids, this generator does not wait for the clock either.
    "sonyflake": sonyflake_turbo.SonyFlake(*range(4096)),
    "their_uuid7": uuid_utils.compat.uuid7,
    "their_uuid4": uuid_utils.compat.uuid4,
    "standard_uuid7": uuid.uuid7,
    "their_own_uuid7": uuid_utils.uuid7,
    # The function's ids have no order within a millisecond. The generator's do, but it serves one thread at a time.
    "unordered_uuid7": fastuuidv7.uuid7_str,
    "sequential": fastuuidv7.SequentialGenerator(),
    "their_ulid": ulid_transform.ulid_now,
}
# The task, idgen's expression, the peer, its expression, and the type that both return.
CASES = [
    ("64 bits as `int`", "ids.generate()", "sonyflake-turbo", "next(sonyflake)", int),
    ("v7 as `uuid.UUID`", "uuid7()", "uuid-utils", "their_uuid7()", uuid.UUID),
    ("v7 as `uuid.UUID`", "uuid7()", "the standard library", "standard_uuid7()", uuid.UUID),
    ("v4 as `uuid.UUID`", "uuid4()", "uuid-utils", "their_uuid4()", uuid.UUID),
    ("v7 as `str`", "v7_texts.generate()", "uuid-utils", "str(their_own_uuid7())", str),
    ("v7 as `str`", "v7_texts.generate()", "fastuuidv7, unordered", "unordered_uuid7()", str),
    ("v7 as `str`", "v7_texts.generate()", "fastuuidv7, ordered for one thread", "sequential.next_id_str()", str),
    ("v7 through `str()`", "str(uuid7())", "uuid-utils", "str(their_own_uuid7())", str),
    ("ULID as `str`", "ulid()", "ulid-transform", "their_ulid()", str),
]


def function_of(expression: str) -> Callable[[], object]:
    function: Callable[[], object] = eval(f"lambda: {expression}", NAMES)
    return function


def tight(expression: str) -> float:
    """The processor time of all threads, which other programs disturb less than the time that passes."""
    return timeit.timeit(expression, timer=time.process_time, globals=NAMES, number=CALLS) * 1e9 / CALLS


def paced(expression: str) -> float:
    """The time of one call after a sleep of 1 ms."""
    call, clock, times = function_of(expression), time.perf_counter_ns, []
    for _ in range(PACED_CALLS):
        time.sleep(0.001)
        clock()
        begun = clock()
        call()
        times.append(clock() - begun)
    return median(times)


def medians(measure: Callable[[str], float], rounds: int) -> dict[str, float]:
    expressions = ["None", *dict.fromkeys(expression for case in CASES for expression in (case[1], case[3]))]
    taken = [[measure(expression) for expression in expressions] for _ in range(rounds)]
    return dict(zip(expressions, map(median, zip(*taken, strict=True)), strict=True))


def batches(batch: Callable[[], object], rounds: int) -> float:
    def prepare() -> None:
        """Lets the clock catch up, so that no batch waits for it, and warms the caches."""
        time.sleep(0.002)
        batch()

    return median(timeit.repeat(batch, prepare, number=1, repeat=rounds)) * 1e9


def json_ratio(rounds: int) -> float:
    """The time in which `Id64` writes JSON, divided by that of a serializer that ignores unions. The goal is 2."""
    values = list(range(2**62, 2**62 + 1000))
    ours = partial(TypeAdapter(list[Id64]).dump_json, values)
    plain = partial(TypeAdapter(list[Annotated[int, PlainSerializer(serialize)]]).dump_json, values)
    assert ours() == plain()
    seconds = partial(timeit.timeit, timer=time.process_time, number=20)
    return median(seconds(ours) / seconds(plain) for _ in range(rounds))


def main(rounds: int) -> None:
    for _, ours, _, theirs, id_type in CASES:
        for expression in (ours, theirs):
            call = function_of(expression)
            made = {call() for _ in range(10_000)}
            assert len(made) == 10_000 and {type(id) for id in made} == {id_type}, expression
    time.sleep(2)  # The thread that caches the time ends.
    slow = medians(paced, rounds)
    fast = medians(tight, rounds)
    print("| id | peer | tight loop: idgen | peer | speed | 1,000 a second: idgen | peer | speed |")
    print("|---|---|---:|---:|---:|---:|---:|---:|")
    for task, ours, peer, theirs, _ in CASES:
        cells = (
            f"{times[ours]:.0f} | {times[theirs]:.0f} | {times[theirs] / times[ours]:.1f} ×" for times in (fast, slow)
        )
        print(f"| {task} | {peer} | {' | '.join(cells)} |")
    print(f"\nNo call at all: {fast['None']:.0f} in the loop, {slow['None']:.0f} at 1,000 a second")
    array = numpy.zeros(ARRAY, numpy.uint64)
    print(f"1,000 ids into a list: {batches(partial(ids.generate_batch, 1000), rounds) / 1000:.1f}")
    print(f"{ARRAY:,} ids into a NumPy array: {batches(partial(ids.fill, array), rounds) / ARRAY:.2f}")
    assert (array[1:] > array[:-1]).all()
    print(f"`Id64` to JSON: {json_ratio(rounds):.2f} times as long as with a plain serializer")


if __name__ == "__main__":
    main(int(sys.argv[1]) if len(sys.argv) > 1 else 21)
