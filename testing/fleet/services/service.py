"""A service of monitored.py, alone or under gunicorn. The module `collector` comes from the manual."""

import os
import sys
from importlib import import_module
from select import select
from threading import Thread

from prometheus_client import Counter, make_wsgi_app, start_http_server

import idgen

ids = idgen.Ids("snowflake", max_wait=20)
invoices = idgen.Sequence("invoices")
orders = Counter("shop_orders", "Orders.")


def work() -> None:
    while True:
        try:
            ids.generate()
            invoices.next()
            orders.inc()
        except idgen.Error as error:
            print(f"error: {error}", file=sys.stderr)
        select([], [], [], 2)  # time.sleep fails under libfaketime


def forking_app() -> object:
    """Each worker uses the handles that it has inherited."""
    os.register_at_fork(after_in_child=lambda: Thread(target=work, daemon=True).start())
    import_module("collector")
    return make_wsgi_app()


if __name__ == "__main__":
    import_module("collector")
    start_http_server(int(os.environ["PORT"]), "127.0.0.1")
    work()
