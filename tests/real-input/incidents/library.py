"""A small Django application with a Celery task. It has no tracing code: `opentelemetry-instrument` adds all of that.

A file in the folder FAULTS switches a fault on.
"""

import os
import random
import sys
import time
from pathlib import Path

import django
import requests
from celery import Celery
from django.db import connection
from django.http import JsonResponse
from django.urls import path

SECRET_KEY = "only for this test"
ALLOWED_HOSTS = ["*"]
ROOT_URLCONF = "library"
MIDDLEWARE = []
DATABASES = {
    "default": {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres", "USER": "library", "HOST": "127.0.0.1", "PORT": os.environ["DB_PORT"]}
}

app = Celery("library", broker=os.environ["BROKER_URL"])


def is_on(fault):
    return Path(os.environ["FAULTS"], fault).exists()


def rows(statement, *values):
    with connection.cursor() as cursor:
        cursor.execute(statement, values)
        return cursor.fetchall()


@app.task(name="send_receipt")
def send_receipt(order):
    while is_on("worker-hangs"):
        time.sleep(1)


def book(request, number):
    return JsonResponse({"title": rows("SELECT title FROM books WHERE isbn = %s", f"isbn-{number}")})


def price(request, number):
    response = requests.get(f"{os.environ['PRICING_URL']}/prices/{number}", timeout=5)
    return JsonResponse(response.json())


def authors(request):
    found = rows("SELECT id, name FROM authors")
    if is_on("query-per-author"):
        found = [rows("SELECT name FROM authors WHERE id = %s", number) for number, _ in found]
    return JsonResponse({"authors": found})


def reviews(request, number):
    stars = {"stars": rows("SELECT 5")} if number % 12 else {}
    if is_on("new-exception") and number % 7 == 1:
        stars = stars.average
    return JsonResponse({"stars": stars["stars"]})


def order(request):
    number = random.randrange(10**6)
    send_receipt.delay(number)
    requests.post(f"{os.environ['TOPIC_URL']}/messages", json={"order": number}, timeout=5).raise_for_status()
    return JsonResponse({"order": number})


urlpatterns = [
    path("books/<int:number>", book),
    path("books/<int:number>/price", price),
    path("books/<int:number>/reviews", reviews),
    path("authors", authors),
    path("orders", order),
]

if __name__ == "__main__":
    from django.core.servers.basehttp import run
    from django.core.wsgi import get_wsgi_application

    django.setup()
    run("127.0.0.1", int(sys.argv[1]), get_wsgi_application(), threading=True)
