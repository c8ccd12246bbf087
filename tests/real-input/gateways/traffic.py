"""The upstreams behind a gateway, and the users in front of it. Together they know the outcome of each request."""

import asyncio
import contextlib
import itertools
import json
import random
import secrets
import time
import urllib.request
from collections import Counter

ROUTES = ("orders", "stock", "search", "catalog", "payments", "reviews")
# These upstreams send spans, and the others do not.
TRACED = ("orders", "stock")
CLIENTS = [f"shop-{number}" for number in range(20)]
GREEDY_CLIENT = "crawler"
REQUESTS_PER_SECOND = 2
GREEDY_REQUESTS_PER_SECOND = 10
SECONDS_MAX = 1800
DELAY_SECONDS = {"slow": 0.8, "stuck": 2.5}
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def call(url, body=None):
    data = None if body is None else json.dumps(body).encode()
    with OPENER.open(urllib.request.Request(url, data, {"content-type": "application/json"}), timeout=60) as response:
        return json.load(response)


def attributes(values):
    return [{"key": key, "value": {"stringValue": value}} for key, value in values.items()]


class Upstream:
    """A server whose `state` is healthy, failing, slow, stuck or dead. It notes the status of each request."""

    def __init__(self, name, port):
        self.name = name
        self.port = port
        self.state = "dead"
        self.statuses = {}
        self.spans = []
        self.server = None

    async def set(self, state):
        if self.state == "dead":
            self.server = await asyncio.start_server(self.serve, "127.0.0.1", self.port)
        if state == "dead":
            self.server.close()
        self.state = state

    async def serve(self, reader, writer):
        with contextlib.suppress(OSError, asyncio.IncompleteReadError), contextlib.closing(writer):
            lines = (await reader.readuntil(b"\r\n\r\n")).decode().lower().splitlines()
            headers = dict(line.split(": ", 1) for line in lines[1:] if ": " in line)
            start = time.time_ns()
            status = 500 if self.state == "failing" else 200
            self.statuses[headers.get("x-number")] = status
            await asyncio.sleep(
                float(headers.get("x-wait", 0)) + DELAY_SECONDS.get(self.state, random.uniform(0.004, 0.012))
            )
            self.spans.append(self.span(headers.get("traceparent"), start, status))
            writer.write(f"HTTP/1.1 {status} Answered\r\nconnection: close\r\ncontent-length: 2\r\n\r\nok".encode())
            await writer.drain()

    def span(self, traceparent, start, status):
        _, trace, parent, _ = (traceparent or f"00-{secrets.token_hex(16)}--01").split("-")
        route = f"/{self.name}/{{id}}"
        return {
            "traceId": trace,
            "spanId": secrets.token_hex(8),
            "parentSpanId": parent,
            "name": f"GET {route}",
            "kind": 2,
            "startTimeUnixNano": start,
            "endTimeUnixNano": time.time_ns(),
            "attributes": attributes({"http.route": route, "http.response.status_code": str(status)}),
        }

    async def export(self, otlp_url):
        for _ in range(SECONDS_MAX):
            await asyncio.sleep(1)
            spans, self.spans = self.spans, []
            if spans and self.name in TRACED:
                resource = {"attributes": attributes({"service.name": self.name})}
                await asyncio.to_thread(
                    call,
                    f"{otlp_url}/v1/traces",
                    {"resourceSpans": [{"resource": resource, "scopeSpans": [{"spans": spans}]}]},
                )


class Users:
    """Sends requests at a rate that does not depend on the responses, and counts them by route and outcome."""

    def __init__(self, port, upstreams, generator):
        self.port = port
        self.upstreams = upstreams
        self.generator = generator
        self.numbers = itertools.count()
        self.counts = Counter()
        self.is_greedy = False
        self.is_running = True

    async def warm_up(self):
        """Sends one request after another, so that a new JVM loads its classes without a queue behind it."""
        for route in ROUTES:
            await self.request(route)

    async def run(self):
        async with asyncio.TaskGroup() as tasks:
            for route in ROUTES:
                tasks.create_task(self.repeat(tasks, REQUESTS_PER_SECOND, lambda route=route: self.request(route)))
            tasks.create_task(self.repeat(tasks, GREEDY_REQUESTS_PER_SECOND, self.crawl))
            tasks.create_task(self.repeat(tasks, 0.2, lambda: self.request(None)))
            tasks.create_task(self.repeat(tasks, 0.05, self.give_up))

    async def repeat(self, tasks, rate, action):
        for _ in range(int(rate * SECONDS_MAX)):
            await asyncio.sleep(self.generator.uniform(0.2, 1.8) / rate)
            if not self.is_running:
                return
            tasks.create_task(action())

    async def send(self, path, client, wait=0):
        number = str(next(self.numbers))
        reader, writer = await asyncio.open_connection("127.0.0.1", self.port)
        headers = f"host: shop.example\r\nconnection: close\r\nx-client-id: {client}"
        headers += f"\r\nx-number: {number}\r\nx-wait: {wait}"
        writer.write(f"GET {path} HTTP/1.1\r\n{headers}\r\n\r\n".encode())
        return number, reader, writer

    async def crawl(self):
        if self.is_greedy:
            await self.request("catalog", GREEDY_CLIENT)

    async def give_up(self):
        _, _, writer = await self.send("/reviews/1", CLIENTS[0], wait=1)
        await asyncio.sleep(0.5)
        writer.transport.abort()
        self.counts["reviews", "client_gave_up"] += 1

    async def request(self, route, client=None):
        path = f"/{route}/{self.generator.randint(1, 9999)}" if route else f"/{secrets.token_urlsafe(4)}.php"
        number, reader, writer = await self.send(path, client or self.generator.choice(CLIENTS))
        with contextlib.closing(writer):
            response = await reader.read()
        self.counts[route, self.outcome(route, number, response)] += 1

    def outcome(self, route, number, response):
        status = int(response.split()[1])
        if route is None:
            return "no_route"
        is_passed_on = number in self.upstreams[route].statuses
        if response.endswith(b"fallback"):
            return "fallback" if is_passed_on else "breaker_open"
        if is_passed_on:
            return "served" if status == 200 else "upstream_failed"
        if status == 429:
            return "rate_limited"
        return "breaker_open" if route == "payments" else "upstream_unreachable"
