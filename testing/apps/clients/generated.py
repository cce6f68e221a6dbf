"""Calls each route once, with the Python client that OpenAPI Generator has made from the server's description.

usage: generated.py URL TOKEN

PYTHONPATH must have that client, and the server must lend node ids. Optional parameters keep their defaults.
"""

import importlib
import inspect
import re
import sys
from typing import Any

client = importlib.import_module("openapi_client")
api = client.DefaultApi(client.ApiClient(client.Configuration(host=sys.argv[1], access_token=sys.argv[2])))

required: dict[str, Any] = {
    "namespace": "snowflake",
    "name": "orders",
    "key": "orders",
    "biz_type": "orders",
    "id": "1541815603606036480",
    "none_missing": True,
    "lease_request": client.LeaseRequest(holder="generated:1", nonce="0123456789abcdef"),
}


def call(name: str) -> None:
    method = getattr(api, name)
    parameters = inspect.signature(method).parameters.values()
    arguments = {each.name: required[each.name] for each in parameters if each.default is each.empty}
    if name == "set_sequence":
        arguments["next"] = "1000000"

    answer = method(**arguments)
    # tinyid's routes report an error with status 200.
    assert answer and getattr(answer, "code", 200) == 200, f"{name}: {answer!r}"
    if name == "lease":
        required["release_request"] = client.ReleaseRequest(ticket=answer.ticket)


operations = [operation for methods in api.describe()["paths"].values() for operation in methods.values()]
names = [re.sub("([A-Z])", r"_\1", operation["operationId"]).lower() for operation in operations]
# The other routes need the sequence or the ticket.
first = ["set_sequence", "lease"]
for name in first + [name for name in names if name not in first]:
    call(name)
print(f"called {len(names)} operations")
