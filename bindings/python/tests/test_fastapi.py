"""The guide's recipes for FastAPI and SQLModel check each id, and the forms that it warns of do not."""

import asyncio
import json
from typing import Annotated

import pytest
from fastapi import Body, FastAPI, Path, Query
from idgen.pydantic import Id64
from sqlmodel import Field, SQLModel

ID = 2**62 + 5
ROUNDED = 4611686018427388000
app = FastAPI()


class RefundIn(SQLModel):
    order: Id64 = Field(primary_key=True)


class Refund(RefundIn, table=True):
    pass


@app.post("/annotated/{shop}")
def annotated(
    shop: Annotated[Id64, Path()], user: Annotated[Id64, Query()], order: Annotated[Id64, Body(embed=True)]
) -> list[Id64]:
    return [shop, user, order]


@app.post("/defaults/{shop}")
def defaults(shop: Id64 = Path(), user: Id64 = Query(), order: Id64 = Body(embed=True)):  # noqa: B008
    return [shop, user, order]


@app.post("/model/{shop}")
def model(shop: Id64, user: Id64, given: RefundIn) -> list[Id64]:
    return [shop, user, Refund.model_validate(given).order]


@app.post("/table/{shop}")
def table(given: Refund):
    return given.order


def post(route, shop=ID, user=ID, order=str(ID)):
    """Calls the app as a server does. Returns the status and the body."""
    scope = {
        "type": "http",
        "method": "POST",
        "path": f"/{route}/{shop}",
        "query_string": f"user={user}".encode(),
        "headers": [(b"content-type", b"application/json")],
    }
    received, sent = asyncio.Queue(), asyncio.Queue()
    received.put_nowait({"type": "http.request", "body": json.dumps({"order": order}).encode()})
    asyncio.run(app(scope, received.get, sent.put))
    return sent.get_nowait()["status"], json.loads(sent.get_nowait()["body"])


@pytest.mark.parametrize("route", ["annotated", "model"])
def test_the_recipes_take_only_exact_ids(route):
    assert post(route) == (200, [str(ID)] * 3)
    assert post(route, order=ROUNDED)[0] == 422
    for name in ("shop", "user", "order"):
        assert [post(route, **{name: wrong})[0] for wrong in (-5, 2**70)] == [422, 422], name


def test_the_warnings_of_the_guide_still_apply():
    assert post("defaults", -5, 2**70, ROUNDED) == (200, [-5, 2**70, ROUNDED])
    assert post("table", order=ROUNDED) == (200, ROUNDED)
