"""The hooks for forks and for the exit. The native module imports this when it opens the first handle."""

import atexit
import logging  # noqa: F401 - its hooks must be older than ours, so that ours run first
import os
import sys
import threading

from idgen import _native

# Below the priorities of multiprocessing's own finalizers, which run from the highest to the lowest.
LAST = -1000

has_ended = False


def prepare() -> bool:
    """Returns whether the native module may still call `logging`."""
    return not has_ended


def end_log() -> None:
    global has_ended
    has_ended = True
    _native.end_log()


def close_after_threads() -> None:
    """Closes all handles when the other threads of a child of multiprocessing have ended."""
    ours = (threading.current_thread(), threading.main_thread())
    others = [thread for thread in threading.enumerate() if not thread.daemon and thread not in ours]
    if not others:
        _native.close_all()
    elif threading.current_thread() is threading.main_thread():
        # Python asks some threads to end only after this finalizer has returned.
        threading.Thread(target=close_after_threads).start()
    else:
        others[0].join()
        close_after_threads()


def close_with_worker(_: object = None) -> None:
    """A child of multiprocessing ends with `os._exit`, which skips the hook of the C library."""
    sys.modules["multiprocessing.util"].Finalize(None, close_after_threads, exitpriority=LAST)


def after_fork() -> None:
    # If multiprocessing has forked, it now clears its finalizers and then calls this list.
    if util := sys.modules.get("multiprocessing.util"):
        util.register_after_fork(close_with_worker, close_with_worker)


# On Unix, the C library closes the handles later, so other exit handlers can still make ids.
atexit.register(end_log)
if sys.platform == "win32":
    atexit.register(_native.close_all)
else:
    # A child must not inherit a lock that the thread of the log holds on a stream.
    os.register_at_fork(before=_native.flush_log, after_in_child=after_fork)
if (process := sys.modules.get("multiprocessing.process")) and process.parent_process():
    close_with_worker()
