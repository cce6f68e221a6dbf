"""A host's ordinary work, for testing/fleet/hosts.py. It uses idgen if the manual's ids.py is beside it."""

import itertools
import logging
import os
import queue
import subprocess
import threading
from importlib import import_module
from logging.handlers import QueueHandler, QueueListener

ids = import_module("ids") if os.path.exists("ids.py") else None
plain_new_id = ids.new_id if ids else itertools.count().__next__
Unavailable = ids.idgen.UnavailableError if ids else ()

log = logging.getLogger("shop")
log.setLevel(logging.INFO)
background = None


def note(file, line):
    with open(file, "a") as notes:
        notes.write(f"{line}\n")


def new_id():
    result = plain_new_id()
    note("issued", f"{os.getpid()} {result}")
    return result


class EffectHandler(logging.Handler):
    def emit(self, record):
        if record.name == "shop":
            note("effects", f"logged {record.getMessage()}")


class Background:
    """The threads of one worker: one books orders, and one writes the log."""

    def __init__(self):
        self.pid = os.getpid()
        self.orders = queue.Queue()
        threading.Thread(target=self.book, daemon=True).start()

        self.records = queue.Queue()
        QueueListener(self.records, EffectHandler()).start()
        for logger in log, logging.getLogger("idgen"):
            logger.setLevel(logging.INFO)
            logger.addHandler(QueueHandler(self.records))

    def book(self):
        while True:
            note("effects", f"booked {self.orders.get()}")
            self.orders.task_done()


def start_background():
    global background
    if not background or background.pid != os.getpid():
        background = Background()


def order(number):
    """Returns an HTTP status."""
    start_background()
    try:
        new_id()
    except Unavailable:
        return 503

    background.orders.put(number)
    output = subprocess.run(["echo", str(number)], capture_output=True, text=True, check=True).stdout
    note("effects", f"printed {output.strip()}")
    log.info("%s", number)

    background.orders.join()
    background.records.join()
    return 200


if ids:
    # The id that `ids.start` discards is issued too.
    ids.new_id = new_id
if not os.environ.get("IS_PRELOADED"):
    start_background()
