"""The shop for gunicorn."""

from flask import Flask
from prometheus_flask_exporter.multiprocess import GunicornInternalPrometheusMetrics
from shop import order

app = Flask(__name__)
GunicornInternalPrometheusMetrics(app)


@app.get("/order/<int:number>")
def take_order(number):
    return "", order(number)
