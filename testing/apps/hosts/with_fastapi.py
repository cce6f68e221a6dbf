"""The shop for uvicorn."""

from fastapi import FastAPI, Response
from prometheus_fastapi_instrumentator import Instrumentator
from shop import ids, order

app = FastAPI()
Instrumentator().instrument(app).expose(app)

if ids:
    ids.start()


@app.get("/order/{number}")
def take_order(number: int):
    return Response(status_code=order(number))
