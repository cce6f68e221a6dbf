"""Checks that a real Prometheus has data for each query of the Grafana dashboard.

usage: panels.py PROMETHEUS_PORT
"""

import json
import sys
import time
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path
from urllib.parse import urlencode

# What Grafana would put into the queries.
VARIABLES = {"$job": "idgen", "$__rate_interval": "5m"}


def has_data(port: int, query: str) -> bool:
    for name, value in VARIABLES.items():
        query = query.replace(name, value)
    with closing(HTTPConnection("127.0.0.1", port, timeout=60)) as connection:
        connection.request("GET", "/api/v1/query?" + urlencode({"query": query}))
        answer = json.load(connection.getresponse())
    if answer["status"] != "success":
        sys.exit(f"error: {query}: {answer['error']}")
    return bool(answer["data"]["result"])


def main(port: int) -> None:
    panels = json.loads(Path("deploy/grafana.json").read_text())["panels"]
    queries = [target["expr"] for panel in panels for target in panel["targets"]]
    deadline = time.monotonic() + 60
    while empty := [query for query in queries if not has_data(port, query)]:
        if time.monotonic() > deadline:
            sys.exit("error: these queries have no data:\n" + "\n".join(empty))
        time.sleep(0.5)
    print(f"all {len(queries)} queries of {len(panels)} panels have data")


main(int(sys.argv[1]))
