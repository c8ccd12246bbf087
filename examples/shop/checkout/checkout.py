"""Takes orders: looks up the price, has the article set aside by `stock`, and leaves the mail to the queue.

Nothing here knows of telemetry but the calls of `logging`: `opentelemetry-instrument` adds the rest.
"""

import functools
import json
import logging
import os

import boto3
import redis
import requests
from flask import Flask, request

PRICES = {"tea": 4.5, "cup": 12.0, "pot": 39.0}

log = logging.getLogger("checkout")
cache = redis.Redis.from_url(os.environ["CACHE_URL"], decode_responses=True)
sqs = boto3.client("sqs")
app = Flask("checkout")


@functools.cache
def mails_url() -> str:
    return sqs.get_queue_url(QueueName="mails")["QueueUrl"]


def price_of(article):
    """The price, which is looked up once a minute."""
    price = cache.get(f"price:{article}")
    if price is None:
        price = PRICES[article]
        cache.set(f"price:{article}", price, ex=60)
    return float(price)


@app.post("/orders")
def order():
    wanted = request.get_json()
    article = wanted["article"]
    if article not in PRICES:
        return {"error": f"there is no {article}; there are {', '.join(PRICES)}"}, 404
    price = price_of(article)
    # By way of the sidecar: requests obeys HTTP_PROXY.
    reserved = requests.post(f"http://stock/stock/{article}/reserve", timeout=5)
    if reserved.status_code != 200:
        log.error("order of %s failed: stock answered %s", article, reserved.status_code)
        return {"error": "the article could not be set aside; try again"}, 502
    message = {"article": article, "price": price, "to": wanted.get("to", "kim@example.com")}
    sqs.send_message(QueueUrl=mails_url(), MessageBody=json.dumps(message))
    log.info("order of %s for %s taken", article, price)
    return {"article": article, "price": price, "left": reserved.json()["left"]}, 201
