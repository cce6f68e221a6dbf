"""Adds stable ids to the rows of a PySpark DataFrame. The executors need this package and PyArrow."""

import pickle
import re
import signal
import sys
import threading
from functools import cache
from os import PathLike
from typing import TYPE_CHECKING, Any

import pyarrow
from pyspark.errors import PySparkException
from pyspark.sql import functions

import idgen

if TYPE_CHECKING:
    from pyspark import SparkContext
    from pyspark.sql import Column, DataFrame

__all__ = ["with_ids"]

# Seconds. A task that fails costs more than one that waits for the store.
MAX_WAIT = 30
# Each Python worker takes 4 node ids if there are at most 32 cores, and 2 if at most 64.
NODE_IDS = 128


def with_ids(
    frame: DataFrame,
    column: str = "id",
    scheme: str | PathLike[str] = "snowflake",
    store: str | PathLike[str] | None = None,
    *,
    block_bits: int | None = None,
    pickle_password: bool = False,
) -> DataFrame:
    """Returns the DataFrame with a new id in each row. Like `withColumn`, it replaces any column with that name.

    Spark recomputes a column for each action and after each failure, which would change the ids. So this function
    computes the DataFrame immediately, and checkpoints it.

    64-bit ids become a `bigint` column, and all others a `string` column. The remaining arguments are the same as
    for `idgen.Ids`. The default of `block_bits` depends on the number of cores.
    """
    if frame.isStreaming:
        raise idgen.InvalidError("cannot add stable ids to a streaming DataFrame; call with_ids in foreachBatch")
    context = context_of(frame)
    is_cluster = not re.fullmatch(r"local(\[.*\])?", frame.sparkSession.conf.get("spark.master", None) or "")
    lacks_folder = context is not None and context.getCheckpointDir() is None
    if is_cluster and lacks_folder:
        raise idgen.InvalidError(
            "without a checkpoint, rows would get different ids in each action and after an executor is lost; "
            "call spark.sparkContext.setCheckpointDir with a folder that all executors share"
        )
    is_number = idgen.Scheme(scheme).bits == 64
    with idgen.Ids(
        scheme,
        store,
        id_type=int if is_number else str,
        max_wait=MAX_WAIT,
        reserve=False,
        block_bits=usual_block_bits(context) if block_bits is None else block_bits,
        pickle_password=pickle_password,
    ) as ids:
        if is_cluster and ids._is_local:
            raise idgen.InvalidError(
                "the machines of a cluster cannot share a state folder or an SQLite file, so ids would repeat; "
                "set IDGEN_STORE or store= to a server that all executors can reach"
            )
        pickled = pickle.dumps(ids)
    numbered = frame.withColumn(column, new_ids(pickled, is_number))
    # Without a cluster, the only executor lives as long as the frame.
    return numbered.localCheckpoint() if lacks_folder else numbered.checkpoint()


def context_of(frame: DataFrame) -> SparkContext | None:
    """Returns None in Spark Connect."""
    try:
        return frame.sparkSession.sparkContext
    except PySparkException:
        return None


def usual_block_bits(context: SparkContext | None) -> int:
    """Leaves most node ids to the rest of the fleet. Each core has a Python worker with its own lease."""
    if context is None or context.getConf().get("spark.dynamicAllocation.enabled", "false").lower() == "true":
        return 0
    return next((bits for bits in (2, 1) if context.defaultParallelism << bits <= NODE_IDS), 0)


def new_ids(pickled: bytes, is_number: bool) -> Column:
    """Returns a column that has other ids each time that Spark computes it."""

    def of_arrow(rows: pyarrow.Array) -> pyarrow.Array:
        release_at_hangup()
        return make(pickle.loads(pickled), len(rows), is_number)

    data_type = "long" if is_number else "string"
    udf = functions.arrow_udf(of_arrow, data_type)  # type: ignore[call-overload, unused-ignore]
    # The argument only tells the size of a batch, and takes one bit for a row.
    made: Column = udf.asNondeterministic()(functions.lit(True))
    return made


@cache
def release_at_hangup() -> None:
    """Spark stops its Python workers with SIGHUP, which would end them without giving back their node ids.

    A worker restores the signal's default action after each task, so this also wraps `signal.signal`.
    """
    if sys.platform == "win32" or threading.current_thread() is not threading.main_thread():
        return
    set_handler = signal.signal

    def hang_up(number: int, _frame: object) -> None:
        idgen.close_all()
        set_handler(number, signal.SIG_DFL)
        signal.raise_signal(number)

    def keeping_ours(number: int, handler: Any) -> Any:
        return set_handler(number, hang_up if (number, handler) == (signal.SIGHUP, signal.SIG_DFL) else handler)

    vars(signal)["signal"] = keeping_ours
    if signal.getsignal(signal.SIGHUP) == signal.SIG_DFL:
        set_handler(signal.SIGHUP, hang_up)


def make(ids: idgen.Ids[Any], count: int, is_number: bool) -> pyarrow.Array:
    if not is_number:
        return pyarrow.array(ids.generate_batch(count), pyarrow.string())
    buffer = pyarrow.allocate_buffer(count * 8)
    ids.fill(memoryview(buffer).cast("q"))
    return pyarrow.Array.from_buffers(pyarrow.int64(), count, [None, buffer])
