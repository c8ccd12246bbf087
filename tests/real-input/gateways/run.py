"""Injects faults behind real gateways in a shuffled order, and checks their notifications and their counts.

Each gateway has its own Outrigger, with the default configuration apart from its addresses, a client header and a
webhook. A run takes eight minutes.
"""

import argparse
import asyncio
import contextlib
import json
import random
import signal
import sys
import tempfile
import threading
import time
from collections import Counter
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from gateways import FROM_LOGS, FROM_SPANS, Site, free_ports
from traffic import GREEDY_CLIENT, ROUTES, TRACED, Upstream, Users, call

# All times are in seconds.
FAULT_LASTS = 100
FAULT_EVERY = 35
NOTIFIED_WITHIN = 60
EXPORTED_WITHIN = 30
# The state of the upstream that opens each gateway's breaker. Envoy's limits the requests in flight.
BREAKERS = {"spring": "failing", "traefik": "failing", "envoy": "stuck"}


@dataclass
class Fault:
    name: str
    route: str
    state: str = "healthy"

    def is_named_by(self, site, incident):
        """Whether a notification has the right route and the right suspect."""
        summary = incident["summary"]
        if (
            f"route {self.route}" not in summary
            and f"route /{self.route}/" not in summary
            and incident["service"] != self.route
        ):
            return False
        if self.name == "limited":
            return GREEDY_CLIENT in summary
        if self.name == "breaker":
            return "circuit breaker" in summary
        if self.route in TRACED:
            return incident["service"] == self.route
        return f"calls to {self.route} " in summary or f"calls to 127.0.0.1:{site.ports[self.route]} " in summary


class Receiver(BaseHTTPRequestHandler):
    """Keeps the first notification of each incident, by the path of its webhook."""

    def do_POST(self):
        for alert in json.loads(self.rfile.read(int(self.headers["content-length"])))["alerts"]:
            labels = alert["labels"]
            incident = {
                "time": time.time(),
                "service": labels.get("service"),
                "summary": alert["annotations"]["summary"],
            }
            self.server.incidents.setdefault(self.path[1:], {}).setdefault(labels.get("incident"), incident)
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_):
        pass


def draw_faults(site, generator):
    routes = generator.sample(["orders", "stock", "search"], 3)
    faults = [Fault(state, route, state) for state, route in zip(["dead", "failing", "slow"], routes, strict=True)]
    faults.append(Fault("limited", "catalog"))
    if state := BREAKERS.get(site.name.split("-")[0]):
        faults.append(Fault("breaker", "payments", state))
    generator.shuffle(faults)
    return faults


async def inject(fault, users, delay):
    await asyncio.sleep(delay)
    for state, is_greedy, seconds in [(fault.state, True, FAULT_LASTS), ("healthy", False, 0)]:
        await users.upstreams[fault.route].set(state)
        if fault.name == "limited":
            users.is_greedy = is_greedy
        await asyncio.sleep(seconds)


def stored_counts(site):
    """The requests by route and outcome, under the names that the users have for the routes."""
    found = call(f"{site.urls['web']}/api/v1/services/routes?service=gateway&since=1h")
    counts = Counter()
    for route in found["routes"]:
        name = next(
            (name for name in ROUTES if route["route"] in (name, f"{name}@file", f"/{name}/{{id}}")), route["route"]
        )
        for count in route["outcomes"]:
            counts[None if name == "(no route)" else name, count["outcome"]] += count["requests"]
    return counts, found["sources"]


async def check_counts(site, users):
    for _ in range(EXPORTED_WITHIN):
        counts, sources = await asyncio.to_thread(stored_counts, site)
        if counts == users.counts:
            break
        await asyncio.sleep(1)
    problems = [
        f"{key}: sent {users.counts[key]}, stored {counts[key]}"
        for key in counts | users.counts
        if counts[key] != users.counts[key]
    ]
    if ("spans" in sources) != (site.name in FROM_SPANS):
        problems.append(f"counted from {sources}")
    return problems


def check_notifications(site, faults, incidents, calm_until):
    problems = [
        f"notified while healthy: {incident['summary']}" for incident in incidents if incident["time"] < calm_until
    ]
    for fault in faults:
        named = [incident["summary"] for incident in incidents if fault.is_named_by(site, incident)]
        print(f"{site.name}: {fault.name} {fault.route}: {named}", flush=True)
        if len(named) != 1:
            problems.append(f"{fault.name} {fault.route} has {len(named)} incidents")
    others = [incident for incident in incidents if not any(fault.is_named_by(site, incident) for fault in faults)]
    return problems + [f"no such fault: {incident['summary']}" for incident in others]


async def play(site, arguments, receiver):
    """Returns the problems of one gateway."""
    generator = random.Random(f"{arguments.seed} {site.name}")
    upstreams = {route: Upstream(route, site.ports[route]) for route in ROUTES}
    users = Users(site.ports["gateway"], upstreams, generator)
    faults = draw_faults(site, generator)
    async with asyncio.TaskGroup() as tasks:
        exports = [tasks.create_task(upstream.export(site.urls["otlp"])) for upstream in upstreams.values()]
        for upstream in upstreams.values():
            await upstream.set("healthy")
        await users.warm_up()
        load = tasks.create_task(users.run())
        await asyncio.sleep(arguments.calm)
        calm_until = time.time()
        await asyncio.gather(*[inject(fault, users, index * FAULT_EVERY) for index, fault in enumerate(faults)])
        for _ in range(NOTIFIED_WITHIN):
            incidents = list(receiver.incidents.get(site.name, {}).values())
            if all(any(fault.is_named_by(site, incident) for incident in incidents) for fault in faults):
                break
            await asyncio.sleep(1)
        users.is_running = False
        await load
        problems = await check_counts(site, users) + check_notifications(site, faults, incidents, calm_until)
        for export in exports:
            export.cancel()
    return [f"{site.name}: {problem}" for problem in problems]


async def play_all(sites, arguments, receiver):
    results = await asyncio.gather(*[play(site, arguments, receiver) for site in sites])
    return [problem for problems in results for problem in problems]


def parse_arguments():
    names = list(FROM_SPANS | FROM_LOGS)
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path, help="Outrigger")
    parser.add_argument("prepared", type=Path, help="target/real-input")
    parser.add_argument(
        "--seed", type=int, default=random.randrange(10_000), help="repeats the order of an earlier run"
    )
    parser.add_argument("--only", nargs="+", choices=names, default=names, help="runs just these gateways")
    parser.add_argument("--calm", type=int, default=120, help="the seconds before the first fault")
    parser.add_argument("--keep", type=Path, metavar="DIR", help="a new folder that keeps all data and output")
    return parser.parse_args()


def main():
    arguments = parse_arguments()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    print(f"seed {arguments.seed}", flush=True)
    receiver = ThreadingHTTPServer(("127.0.0.1", 0), Receiver)
    receiver.incidents = {}
    threading.Thread(target=receiver.serve_forever, daemon=True).start()
    with contextlib.ExitStack() as cleanup:
        if arguments.keep:
            arguments.keep.mkdir(parents=True)
        folder = Path(arguments.keep or cleanup.enter_context(tempfile.TemporaryDirectory())).resolve()
        ports = free_ports()
        sites = [Site(name, arguments, folder, ports, cleanup) for name in arguments.only]
        for site in sites:
            webhook = f"http://127.0.0.1:{receiver.server_port}/{site.name}"
            site.start_outrigger({"gateways": {"client_header": "x-client-id"}, "rules": {"webhooks": [webhook]}})
            (FROM_SPANS | FROM_LOGS)[site.name](site)
        problems = asyncio.run(play_all(sites, arguments, receiver))
    print("\n".join(problems) or "all faults were named, and all counts are equal")
    return int(bool(problems))


if __name__ == "__main__":
    sys.exit(main())
