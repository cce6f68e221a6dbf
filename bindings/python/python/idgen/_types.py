"""The results of the native module, and what it leaves to Python."""

import os
import sys
import time as clock
from collections.abc import Callable
from datetime import datetime, timedelta
from types import BuiltinFunctionType
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from idgen._errors import InvalidError

if TYPE_CHECKING:
    from idgen._native import Call


# The shortest and the longest pause of a coroutine that waits, in seconds.
PAUSES = (0.0005, 0.02)
# Above this, a JavaScript number is not exact.
SAFE_INTEGER = (1 << 53) - 1
ROUNDED = "JavaScript may have rounded this number; send the id as a string"


def allows_json_numbers() -> bool:
    """Reads IDGEN_JSON_NUMBERS from the settings of Django, or else from the environment."""
    is_set = os.environ.get("IDGEN_JSON_NUMBERS", "").strip().lower() in ("1", "true", "yes", "on")
    settings = getattr(sys.modules.get("django.conf"), "settings", None)
    if settings is not None and (settings.configured or os.environ.get("DJANGO_SETTINGS_MODULE")):
        return bool(getattr(settings, "IDGEN_JSON_NUMBERS", is_set))
    return is_set


class Inspection(NamedTuple):
    """The decoded parts of an id. Any part that the scheme lacks is None."""

    scheme: str
    number: int
    text: str
    time: datetime | None
    """The id's timestamp in UTC: the start of its tick. Also None if that is after the year 9999."""
    unix_ns: int | None
    """The same time in nanoseconds since 1970."""
    node: int | None
    sequence: int | None
    fields: dict[str, int]
    """Each field of the layout, from the highest bits to the lowest."""


class Health(NamedTuple):
    """The state of a lease."""

    state: Literal["good", "degraded", "homeless"]
    """"degraded" means that a renewal failed or timestamps are wrong. "homeless" means that there is no node id."""
    message: str
    node: int | None
    reserve: timedelta | None
    """How long generation can continue during a store outage, or None if the store has no reserve."""


def memory_of(array: Any, bits: int) -> tuple[memoryview, int, bool]:
    """Returns a writable view of the array, how many ids fit, and whether it is signed."""
    view = memoryview(array)
    if view.readonly or not view.c_contiguous:
        raise InvalidError("the array must be writable and C-contiguous")
    item = view.format.lstrip("@=<" if sys.byteorder == "little" else "@=>!")
    if bits == 64 and (item not in ("Q", "L", "q", "l") or view.itemsize != 8):
        raise InvalidError(f"64-bit ids need an array of uint64 or int64, but its format is {view.format!r}")
    if bits == 128 and (item not in ("B", "16s", "16x") or view.nbytes % 16):
        raise InvalidError("128-bit ids need 16 bytes each; pass an array of V16, or a multiple of 16 bytes")
    return view, view.nbytes * 8 // bits, item in ("q", "l")


def green_sleep() -> Callable[[float], object] | None:
    """Returns the `sleep` of gevent or eventlet, if that library runs this thread's greenlets."""
    modules = sys.modules
    if "gevent" in modules:
        sleep, loop = modules["gevent"].sleep, modules["gevent._hub_local"].get_hub_if_exists()
    elif "eventlet" in modules and modules["eventlet.patcher"].is_monkey_patched("time"):
        sleep, loop = modules["eventlet"].sleep, modules["eventlet.hubs"].get_hub().greenlet
    else:
        return None
    # The event loop itself cannot sleep.
    return None if loop in (None, modules["greenlet"].getcurrent()) else sleep


async def finish(call: Call) -> Any:
    """Polls a call until it ends. A call that need not wait does not yield."""
    pause = PAUSES[0]
    try:
        while (result := call.poll()) is None:
            import asyncio

            if isinstance(clock.monotonic, BuiltinFunctionType):
                await asyncio.sleep(pause)
            else:
                # A test has replaced the loop's clock, as freezegun does, so its timers may never fire.
                await asyncio.to_thread(clock.sleep, pause)
            pause = min(pause * 1.5, PAUSES[1])
    finally:
        call.cancel()
    return result[0]


async def ready[T](value: T) -> T:
    return value
