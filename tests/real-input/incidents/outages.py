"""Runs a real application with overlapping faults, and checks that findings name each one in time and with the right numbers.

Usage: outages.py OUTRIGGER_BINARY PREPARED_DIR [--keep DIR] [--browser]

PREPARED_DIR is what prepare.sh has filled. The application is library.py and express.js, with PostgreSQL. Outrigger has its default
configuration, apart from its addresses and one webhook. After a healthy time the faults begin in three stages, and only one is
repaired. A miss does not end the run: it is printed with the range that shows it, and the exit code is 1.

That series takes nine minutes, and runs with OUTRIGGER_SOAK=1. Otherwise three faults begin together, and none is repaired: a silence
and a recovery each need minutes of data.
"""

import argparse
import contextlib
import http.client
import http.server
import itertools
import json
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse
import urllib.request
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Callable

HERE = Path(__file__).resolve().parent
IS_SOAK = os.environ.get("OUTRIGGER_SOAK") == "1"
# All times are in seconds.
HEALTHY = 190 if IS_SOAK else 35
NAMED_WITHIN = 120
NOTIFIED_WITHIN = 60  # After the fault was named.
LAST_STAGE = 150  # Longer than a recovery takes: requests that fail early must not pass for the recovery of an earlier fault.
STUCK_AFTER = 62  # The web UI marks a subscription after a minute without an acknowledgement.
ARRIVED_AFTER = 20  # Exporters have sent a span by then.
EARLY_MAX = 10  # A killed process loses the spans of its last five seconds, so its silence begins before the fault.
LATE_MAX = 30  # Queue depths are sampled, and the new exception hits every seventh request.
POLL = 4
PORTS = ("web", "grpc", "otlp", "resp", "cache", "queue", "db", "library", "pricing", "search")
SCHEMA = """
CREATE TABLE books AS SELECT 'isbn-' || n AS isbn, md5(n::text) AS title FROM generate_series(1, 1500000) n;
CREATE INDEX books_isbn ON books (isbn);
CREATE TABLE authors AS SELECT n AS id, md5(n::text) AS name FROM generate_series(1, 50) n;
ANALYZE;
"""
open_url = urllib.request.build_opener(urllib.request.ProxyHandler({})).open


@dataclass
class Fault:
    name: str
    inject: Callable
    service: str
    kind: str
    is_right: Callable = lambda finding: True
    is_required: bool = True  # Otherwise the run may end before it is named or notified.
    injected: float = 0
    named: float = 0
    repaired: float = 0
    is_counted: bool = False
    title: str = ""  # The headline when it was first named.
    incident: str = ""  # The latest id, which may change until the incident is open.

    def among(self, found):
        own = (one for one in found["faults"] if (one["service"], one["kind"]) == (self.service, self.kind) and not one["until"])
        return next(filter(self.is_right, own), None) if self.injected else None


class Webhook(http.server.BaseHTTPRequestHandler):
    alerts = []

    def do_POST(self):
        alerts = json.loads(self.rfile.read(int(self.headers["content-length"])))["alerts"]
        self.alerts += [{**alert, "received": time.time()} for alert in alerts if alert["labels"]["alertname"] == "Incident"]
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_):
        pass


class System:
    """Outrigger, the application and its users. `cleanup` stops them."""

    def __init__(self, prepared, folder, cleanup):
        self.prepared, self.folder, self.cleanup, self.processes, self.orders = prepared, folder, cleanup, {}, []
        with contextlib.ExitStack() as held:
            self.ports = {name: held.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for name in PORTS}
        self.urls = {name: f"http://127.0.0.1:{port}" for name, port in self.ports.items()}
        self.urls["db"] = f"postgresql://library@127.0.0.1:{self.ports['db']}/postgres"

    def start(self, name, command, port=None, **how):
        output = self.cleanup.enter_context(open(self.folder / f"{name}.log", "a"))
        process = subprocess.Popen(list(map(str, command)), stdout=output, stderr=output, start_new_session=True, **{"cwd": self.folder, **how})
        self.processes[name] = process
        self.cleanup.callback(self.stop, name, signal.SIGQUIT if name == "db" else signal.SIGKILL)
        deadline = time.time() + 90
        while port:
            with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.ports[port])):
                return
            if process.poll() is not None or time.time() > deadline:
                sys.exit(f"{name} did not start:\n{Path(output.name).read_text()[-3000:]}")
            time.sleep(0.1)

    def stop(self, name, how=signal.SIGKILL):
        if process := self.processes.pop(name, None):
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, how)
            process.wait(30)

    def start_outrigger(self, binary):
        webhook = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Webhook)
        threading.Thread(target=webhook.serve_forever, daemon=True).start()
        at = {name: {"listen": f"127.0.0.1:{port}"} for name, port in self.ports.items()}
        rules = {"webhooks": [f"http://127.0.0.1:{webhook.server_port}/"]}
        collector = {"http": at["web"], "otlp": {"grpc": at["grpc"], "http": at["otlp"]}, "rules": rules}
        config = {"collector": collector, "cache": {"http": at["cache"], "resp": at["resp"]}, "queue": {"http": at["queue"]}}
        (self.folder / "outrigger.yaml").write_text(json.dumps(config))
        self.start("outrigger", [binary, "--config", "outrigger.yaml", "--data-dir", "data"], "queue")

    def start_database(self):
        self.postgres = max(Path("/usr/lib/postgresql").glob("*/bin"), default=None) or sys.exit("PostgreSQL is not installed")
        data = self.cleanup.enter_context(tempfile.TemporaryDirectory())
        how = {"cwd": data}
        if os.geteuid() == 0:  # PostgreSQL refuses to run as root.
            shutil.chown(data, "nobody")
            how["user"] = "nobody"
        initdb = [self.postgres / "initdb", "-N", "-A", "trust", "-U", "library", "--no-locale", data]
        subprocess.run(initdb, check=True, stdout=subprocess.DEVNULL, **how)
        settings = ["-h", "127.0.0.1", "-p", self.ports["db"], "-c", "max_parallel_workers_per_gather=0", "-c", "autovacuum=off"]
        self.start("db", [self.postgres / "postgres", "-F", "-D", data, "-k", data, *settings], "db", **how)
        while subprocess.run([self.postgres / "pg_isready", "-q", "-d", self.urls["db"]]).returncode == 1:
            time.sleep(0.1)
        self.sql(SCHEMA)

    def sql(self, text):
        subprocess.run([self.postgres / "psql", "-qX", "-c", text, self.urls["db"]], check=True)

    def start_service(self, name):
        python = [self.prepared / "venv/bin/opentelemetry-instrument", self.prepared / "venv/bin/python"]
        node = ["node", "--require", "@opentelemetry/auto-instrumentations-node/register", HERE / "express.js"]
        commands = {"library": [*python, HERE / "library.py"], "worker": [*python, "-m", "celery", "-A", "library", "worker", "-c", "2"]}
        environment = {
            "PATH": os.environ["PATH"], "NODE_PATH": self.prepared / "node_modules", "PYTHONPATH": HERE, "PYTHONDONTWRITEBYTECODE": 1,
            "OTEL_SERVICE_NAME": name, "OTEL_EXPORTER_OTLP_ENDPOINT": self.urls["otlp"], "OTEL_EXPORTER_OTLP_PROTOCOL": "http/protobuf",
            "OTEL_LOGS_EXPORTER": "otlp", "OTEL_PYTHON_LOG_CORRELATION": "true",
            "OTEL_NODE_RESOURCE_DETECTORS": "env,host,os,process,serviceinstance",  # The others call the metadata services of clouds.
            "DJANGO_SETTINGS_MODULE": "library", "FAULTS": self.folder, "DB_PORT": self.ports["db"], "PRICING_URL": self.urls["pricing"],
            "BROKER_URL": f"redis://127.0.0.1:{self.ports['resp']}/1", "TOPIC_URL": f"{self.urls['queue']}/api/v1/queue/topics/orders",
        }
        listens = name in self.ports
        command = commands.get(name, node) + [self.ports.get(name)] * listens
        self.start(name, command, listens and name, env={key: str(value) for key, value in environment.items()})

    def start_users(self):
        def visit(url):
            for number in itertools.count(1):
                self.orders += [time.time()] * url.endswith("/orders")
                with contextlib.suppress(OSError, http.client.HTTPException), open_url(url.format(number), timeout=10) as response:
                    response.read()
                time.sleep(random.uniform(0.5, 1.5))

        paths = ("books/{}", "books/{}/price", "books/{}/reviews", "authors", "orders")
        for url in [f"{self.urls['search']}/search", *(f"{self.urls['library']}/{path}" for path in paths)]:
            threading.Thread(target=visit, args=[url], daemon=True).start()

    def get(self, path, **parameters):
        with open_url(f"{self.urls['web']}/api/v1/{path}?{urllib.parse.urlencode(parameters)}", timeout=60) as response:
            return json.load(response)


def stages(system):
    """All faults, in the groups in which the full series injects them."""

    def switch(name):
        return (system.folder / name).touch

    def has(finding, kind, name):
        return (finding["detail"] or {}).get("kind") == kind and any(name in one for one in finding["detail"]["names"])

    def is_in(finding, *routes):
        return sorted(name.rsplit("/", 1)[-1].removeprefix("GET ") for name in finding["operations"]) == sorted(routes)

    return [
        [
            Fault("search is killed", lambda: system.stop("search"), "search", "silence"),
            Fault("the Celery worker hangs", switch("worker-hangs"), "worker", "silence", lambda one: has(one, "sent", "library")),
            Fault("the queue consumer hangs", switch("mailer-hangs"), "mailer", "backlog", lambda one: has(one, "metric", "orders")),
        ],
        [
            Fault("an index is dropped", lambda: system.sql("DROP INDEX books_isbn"), "library", "delay",
                  lambda one: (one["calls"] or {}).get("kind") == "database" and "WHERE isbn" in (one["only"] or {}).get("value", "")),
            Fault("pricing is killed", lambda: system.stop("pricing"), "pricing", "failure",
                  lambda one: (one["caller"] or {}).get("name") == "library"),
            Fault("a new exception", switch("new-exception"), "library", "failure",
                  lambda one: has(one, "exception", "AttributeError") and not has(one, "exception", "KeyError") and is_in(one, "reviews")),
            Fault("an N+1 query", switch("query-per-author"), "library", "delay",
                  lambda one: has(one, "repeats", "SELECT") and is_in(one, "authors")),
        ],
        [
            Fault("PostgreSQL is stopped", lambda: system.stop("db", signal.SIGINT), "library", "failure",
                  lambda one: has(one, "exception", "OperationalError") and is_in(one, "<int:number>", "reviews", "authors")),
        ],
    ]


class Judge:
    """Polls findings, and collects the misses."""

    def __init__(self, system, faults):
        self.system, self.faults, self.misses = system, faults, {}

    def check(self, is_right, what, detail=""):
        if not is_right and what not in self.misses:
            self.misses[what] = detail
            print(f"MISS {what}: {detail}", flush=True)

    def watch(self, seconds, is_done=lambda: False):
        deadline = time.time() + seconds
        while time.time() < deadline and not is_done():
            time.sleep(POLL)
            self.poll()

    def poll(self):
        found = self.system.get("findings")
        with open(self.system.folder / "findings.jsonl", "a") as polls:
            print(json.dumps(found), file=polls)
        now, where = time.time(), found["range"]
        for fault in self.faults:
            finding = fault.among(found)
            self.check(finding or not fault.named or fault.repaired, f"{fault.name}: no longer named", where)
            if not finding:
                continue
            if not fault.named:
                fault.named, fault.title = now, finding["title"]
                print(f"{fault.name}: named after {now - fault.injected:.0f} s", flush=True)
            fault.incident = finding["incident"]
            late = datetime.fromisoformat(finding["since"]).timestamp() - fault.injected
            self.check(-EARLY_MAX <= late <= LATE_MAX, f"{fault.name}: wrong start", f"{late:+.0f} s in {where}")
        for delay in (one for one in found["faults"] if one["kind"] == "delay"):
            for key in re.findall(r"\((p50|p95) .*, was ", delay["title"]):
                has_grown = (delay["during"][f"{key}_nano"] or 0) > delay["before"][f"{key}_nano"]
                self.check(has_grown, f"{delay['id']}: the headline shows no delay", f"{delay['title']} in {where}")
        # The first evidence of a fault may be a log line. It must not remain an incident of its own.
        is_early = any(fault.is_required and not fault.named and now < fault.injected + NAMED_WITHIN for fault in self.faults)
        for incident in found["incidents"]:
            causes, seen = [fault for fault in self.faults if fault.incident == incident["id"]], f"{incident['title']} in {where}"
            self.check(len(causes) < 2, f"one incident for: {', '.join(fault.name for fault in causes)}", seen)
            is_right = any(fault.service == incident["service"] for fault in causes) or (is_early and not causes)
            self.check(is_right, f"wrong incident {incident['finding']}", seen)
        if any(fault.injected for fault in self.faults):
            self.check_numbers(int(now) - ARRIVED_AFTER)
        else:
            own = [one for one in self.system.get("services")["services"] if one["service"] == "outrigger"]
            self.check(not any(one["errors"] for one in own), "outrigger has errors", own)

    def check_numbers(self, end):
        found = self.system.get("findings", start=end - 3600, end=end)
        for fault in self.faults:
            if not (finding := fault.among(found)):
                continue
            fault.is_counted, during, detail = True, finding["during"], finding["detail"] or {}
            figures = [("affected", during["affected"], finding["q"]), ("spans", during["spans"], finding["q_all"])]
            figures += [("sent", detail["value"], detail["q"])] if detail.get("kind") == "sent" else []
            for name, said, query in figures:
                count = self.system.get("spans/histogram", q=query, **finding["counted"])["matched"]
                self.check(said == count, f"{fault.name}: wrong `{name}`", f"{said}, but `{query}` finds {count}, in {found['range']}")
            if fault.kind == "backlog":
                least, most = (sum(fault.injected - 1 < at < until for at in self.system.orders) for until in (end - LATE_MAX, end))
                self.check(least <= detail["value"] <= most, f"{fault.name}: wrong backlog", f"{detail['value']} of {most} in {found['range']}")

    def alert(self, fault, status):
        own = (one for one in Webhook.alerts if one["labels"]["incident"] == fault.incident)
        return next((one for one in own if one["status"] == status), None)

    def conclude(self):
        required = [fault for fault in self.faults if fault.is_required]
        for fault in required:
            self.check(0 < fault.named <= fault.injected + NAMED_WITHIN, f"{fault.name}: not named in time", f"injected at {fault.injected:.0f}")
            if not fault.named:
                continue
            alert = self.alert(fault, "firing")
            self.check(fault.is_counted, f"{fault.name}: not named in a range whose spans have all arrived")
            self.check(alert and alert["received"] <= fault.named + NOTIFIED_WITHIN, f"{fault.name}: not notified in time", fault.incident)
            if alert:
                has_text = alert["annotations"]["summary"].startswith(f"{fault.service}: ") and alert["labels"]["service"] == fault.service
                has_link = alert["generatorURL"].startswith(f"{self.system.urls['web']}/ui/")
                self.check(has_text and has_link, f"{fault.name}: wrong notification", alert)
            is_resolved = bool(self.alert(fault, "resolved"))
            self.check(is_resolved == bool(fault.repaired), f"{fault.name}: {'resolved without repair' if is_resolved else 'not resolved'}")
        expected = [fault.incident for fault in self.faults]
        for alert in Webhook.alerts:
            self.check(alert["labels"]["incident"] in expected, f"needless notification {alert['labels']['incident']}", alert["annotations"])
        print(f"\n{'fault':26}{'named':>7}{'notified':>10}  headline")
        for fault in required:
            times = (fault.named, (self.alert(fault, "firing") or {}).get("received"))
            named, notified = (f"{at - fault.injected:.0f} s" if at else "-" for at in times)
            print(f"{fault.name:26}{named:>7}{notified:>10}  {fault.title}")


def run_short(system):
    faults = {fault.name: fault for stage in stages(system) for fault in stage}
    required = [faults["an index is dropped"], faults["pricing is killed"]]
    # The web UI must show this one. Whether its backlog is notified before the end depends on when it is sampled.
    stuck = faults["the queue consumer hangs"]
    stuck.is_required = False
    judge = Judge(system, [stuck, *required])
    judge.watch(HEALTHY)
    for fault in judge.faults:
        fault.injected = time.time()
        fault.inject()
    judge.watch(NAMED_WITHIN + NOTIFIED_WITHIN, lambda: all(fault.is_counted and judge.alert(fault, "firing") for fault in required))
    judge.watch(stuck.injected + STUCK_AFTER - time.time())
    return judge


def run_series(system):
    planned = stages(system)
    judge, repaired = Judge(system, sum(planned, [])), planned[0][0]
    judge.watch(HEALTHY)
    for stage in planned:
        for fault in stage:
            fault.injected = time.time()
            fault.inject()
        judge.watch(NAMED_WITHIN, lambda: all(fault.named for fault in stage))
        # A fault that is repaired before it was notified would never be resolved.
        if repaired in stage:
            judge.watch(NOTIFIED_WITHIN, lambda: judge.alert(repaired, "firing") or not repaired.named)
            system.start_service(repaired.service)
            repaired.repaired = time.time()
    judge.watch(judge.faults[-1].injected + LAST_STAGE - time.time())
    return judge


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path)
    parser.add_argument("prepared", type=Path)
    parser.add_argument("--keep", type=Path, help="a new folder that keeps Outrigger's data, each poll and the output of all processes")
    parser.add_argument("--browser", action="store_true", help="then look for the faults in the web UI, with Chromium")
    args = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    with contextlib.ExitStack() as cleanup:
        if args.keep:
            args.keep.mkdir(parents=True)
        system = System(args.prepared.resolve(), Path(args.keep or cleanup.enter_context(tempfile.TemporaryDirectory())).resolve(), cleanup)
        system.start_outrigger(args.binary.resolve())
        system.start_database()
        for name in ("pricing", "search", "mailer", "worker", "library"):
            system.start_service(name)
        system.start_users()
        judge = run_series(system) if IS_SOAK else run_short(system)
        judge.conclude()
        if args.browser:
            sources, environment = HERE.parents[2] / "collector/web/ui/web", {**os.environ, "OUTRIGGER_WEB": system.urls["web"]}
            if subprocess.run(["npm", "run", "browser", "--", "first-week"], cwd=sources, env=environment).returncode:
                return "the web UI does not lead to the faults"
        return f"{len(judge.misses)} misses" if judge.misses else 0


if __name__ == "__main__":
    sys.exit(main())
