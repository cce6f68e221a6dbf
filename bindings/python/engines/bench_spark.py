"""The processor time that `with_ids` adds to a row, on two executors. IDGEN_STORE must name a server.

usage: python bench_spark.py [ROWS [ROUNDS]]
"""

import pickle
import statistics
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

import idgen
import psutil
import pyarrow
from cluster import session
from idgen.spark import MAX_WAIT, make, new_ids, with_ids
from pyspark.sql import Column, functions

BATCH = 10_000  # Spark's default for Arrow


def processor_seconds() -> float:
    """Sums this process and all below it, with their children that have ended."""
    return sum(sum(it.cpu_times()[:4]) for it in [psutil.Process(), *psutil.Process().children(recursive=True)])


def empty_udf() -> Column:
    def zeros(rows: pyarrow.Array) -> pyarrow.Array:
        return pyarrow.Array.from_buffers(pyarrow.int64(), len(rows), [None, pyarrow.py_buffer(bytes(len(rows) * 8))])

    return functions.arrow_udf(zeros, "long").asNondeterministic()(functions.lit(True))


def on_spark(rows: int, rounds: int, folder: Path) -> None:
    with idgen.Ids("snowflake", max_wait=MAX_WAIT, reserve=False, block_bits=2) as ids:
        pickled = pickle.dumps(ids)
    with session(folder) as spark:
        spark.sparkContext.setCheckpointDir(str(folder / "checkpoints"))
        frame = spark.range(0, rows, 1, 2)

        def compute(column: Column) -> None:
            frame.withColumn("key", column).write.format("noop").mode("overwrite").save()

        works: dict[str, Callable[[], object]] = {
            "an empty Arrow UDF": lambda: compute(empty_udf()),
            "ids, without the checkpoint": lambda: compute(new_ids(pickled, True)),
            "with_ids, with the checkpoint": lambda: with_ids(frame, "key"),
        }
        times: dict[str, list[float]] = {name: [] for name in works}
        for _ in range(rounds + 1):
            for name, work in works.items():
                start = processor_seconds()
                work()
                times[name].append(processor_seconds() - start)
        checked = with_ids(spark.range(BATCH * 10), "key")
        assert checked.select("key").distinct().count() == BATCH * 10
    # The first round warms the JVM up.
    medians = {name: statistics.median(seconds[1:]) / rows * 1e9 for name, seconds in times.items()}
    for name, nanoseconds in medians.items():
        print(f"{name:32}{nanoseconds:6.0f} ns a row {nanoseconds / medians['an empty Arrow UDF']:6.2f} ×")


def in_one_worker(rows: int) -> None:
    for bits in (0, 2):
        with idgen.Ids("snowflake", max_wait=MAX_WAIT, reserve=False, block_bits=bits) as ids:
            ids.generate()
            start = time.perf_counter()
            for _ in range(rows // BATCH):
                make(ids, BATCH, True)
            print(
                f"one worker, block_bits={bits}: {(time.perf_counter() - start) / rows * 1e9:.0f} ns an id by the clock"
            )


if __name__ == "__main__":
    rows = int(sys.argv[1]) if len(sys.argv) > 1 else 20_000_000
    with tempfile.TemporaryDirectory() as folder:
        on_spark(rows, int(sys.argv[2]) if len(sys.argv) > 2 else 5, Path(folder))
    in_one_worker(rows)
