"""The shop for Celery."""

import os

import shop
from celery import Celery
from redis import Redis

app = Celery(broker=os.environ["BROKER"])
app.conf.worker_pool_restarts = True


@app.task(name="order")
def take_order(number):
    with Redis.from_url(os.environ["BROKER"]) as broker:
        broker.rpush(f"status-{number}", shop.order(number))
