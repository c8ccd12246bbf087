"""Injects 14 faults into a real Spring Boot and Go application, and checks the notifications. Takes about half an hour.

After a calm start with a cold cache, the faults follow back to back, mostly in overlapping pairs. An orderly rollout and a scale-down end
the run. Outrigger has its default configuration, apart from its addresses, one scrape job and one webhook.

With --short, one group of three faults overlaps, and the run ends when their incidents are resolved. That takes seven minutes.
"""

import argparse
import contextlib
import functools
import json
import random
import signal
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import judge
from application import Application, Users
from faults import FAULTS, draw_groups, draw_short_group
from recording import Receiver, write_series

# All times are in seconds. A pair is the range from which the seed draws.
PAUSE = (2, 12)
ROLLOUT_AFTER = 60
SCALE_DOWN_AFTER = 40  # After the rollout.
SCALED_DOWN_MIN = 120


@dataclass
class Pace:
    calm: int
    duration: tuple
    overlap_after: tuple


LONG = Pace(calm=190, duration=(100, 110), overlap_after=(20, 50))
SHORT = Pace(calm=120, duration=(70, 80), overlap_after=(10, 20))


class Truth:
    """Keeps truth.json up to date: what was done to the application and when, and what its users saw."""

    def __init__(self, application, users):
        self.application = application
        self.content = {"seed": users.seed, "start": time.time(), "ports": application.ports, "faults": [], "harmless": [], "requests": users.requests}
        self.lock = threading.Lock()

    def save(self):
        with self.lock:
            self.content["end"] = time.time()
            self.application.write("truth.json", json.dumps(self.content))

    @contextlib.contextmanager
    def period(self, name):
        expected = judge.EXPECTED.get(name)
        entry = {"name": name, "start": time.time(), "end": None, "suspect": expected.suspect if expected else None}
        self.content["faults" if expected else "harmless"].append(entry)
        print(f"{entry['start'] - self.content['start']:5.0f} s  {name}", flush=True)
        self.save()
        yield
        entry["end"] = time.time()
        self.save()


def inject_group(application, truth, group, pace, generator):
    with ThreadPoolExecutor() as workers:
        running = []
        for fault in group:
            if running:
                time.sleep(generator.randint(*pace.overlap_after))
            period = functools.partial(truth.period, fault.name)
            running.append(workers.submit(fault.inject, application, period, generator.randint(*pace.duration)))
        for injection in running:
            injection.result()


def play(application, truth, groups, pace, generator):
    with truth.period("cache-warm-up"):
        time.sleep(pace.calm)
    for group in groups:
        time.sleep(generator.randint(*PAUSE))
        inject_group(application, truth, group, pace, generator)


def wait_for_resolutions(webhooks):
    deadline = time.time() + judge.RESOLVED_WITHIN
    time.sleep(judge.NOTIFIED_WITHIN)
    while time.time() < deadline and any(incident.firing for incident in judge.read_incidents(webhooks)):
        time.sleep(2)


def roll_out_and_scale_down(application, truth):
    recovered = time.time()
    time.sleep(ROLLOUT_AFTER)
    with truth.period("rollout"):
        for _ in range(len(application.instances)):
            application.replace_oldest(application.start_orders("1.6.0"))
    time.sleep(SCALE_DOWN_AFTER)
    with truth.period("scale-down"):
        application.route_to(application.instances[1:])
    time.sleep(max(SCALED_DOWN_MIN, recovered + judge.RESOLVED_WITHIN - time.time()))


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path, help="Outrigger")
    parser.add_argument("prepared", type=Path, help="the folder that prepare.sh has filled")
    parser.add_argument("--seed", type=int, default=random.randrange(10_000), help="repeats the order of an earlier run")
    parser.add_argument("--only", nargs="+", choices=[fault.name for fault in FAULTS], help="injects just these faults, overlapping")
    parser.add_argument("--short", action="store_true", help="injects three faults, and leaves out the rollout")
    parser.add_argument("--record", type=Path, metavar="DIR", help="a new folder that keeps all data and output (see recording.py); needs zstd")
    return parser.parse_args()


def main():
    args = parse_arguments()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    print(f"seed {args.seed}", flush=True)
    generator = random.Random(args.seed)
    if args.only:
        groups = [[fault for fault in FAULTS if fault.name in args.only]]
    elif args.short:
        groups = [draw_short_group(generator)]
    else:
        groups = draw_groups(generator)
    with contextlib.ExitStack() as cleanup:
        if args.record:
            args.record.mkdir(parents=True)
        folder = Path(args.record or cleanup.enter_context(tempfile.TemporaryDirectory())).resolve()
        receiver = Receiver(folder)
        config = {"rules": {"webhooks": [f"{receiver.url}/webhook"]}}
        if args.record:
            config["forward"] = [{"name": "recording", "endpoint": receiver.url, "tenants": ["default"], "signals": ["logs", "traces", "metrics"]}]
        application = Application(args.binary.resolve(), args.prepared.resolve(), folder, cleanup)
        application.start(config)
        users = cleanup.enter_context(Users(application.ports["nginx"], args.seed))
        truth = Truth(application, users)
        play(application, truth, groups, SHORT if args.short else LONG, generator)
        if args.short:
            wait_for_resolutions(folder / "webhooks.jsonl")
        else:
            roll_out_and_scale_down(application, truth)
        truth.save()
        if args.record:
            write_series(application.urls["web"], folder / "series.jsonl")
        return judge.evaluate(folder / "truth.json", folder / "webhooks.jsonl")


if __name__ == "__main__":
    sys.exit(main())
