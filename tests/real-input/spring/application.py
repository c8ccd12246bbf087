"""Starts and stops Outrigger, the application and its users, all on loopback.

nginx balances two instances of `orders`. They use PostgreSQL and the built-in cache, call `inventory`, and publish to `shipping`.
"""

import contextlib
import http.client
import json
import os
import random
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time
import urllib.request
import uuid
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
VERSION = "1.4.0"
JVM_FLAGS = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xms128m", "-Xmx128m", "-Xmn24m", "-XX:-UsePerfData"]
REQUESTS_PER_SECOND = {"GET /api/orders/{id}": 2, "POST /api/orders": 1.5, "GET /api/products/{id}": 1.5, "GET /api/customers/{id}/invoices": 1}
LOAD_SECONDS_MAX = 2400
# With these settings, a message that always fails is a dead letter after about a minute, and ten leases outlast a fault.
SUBSCRIPTION = {"lease_ms": 15_000, "max_attempts": 10, "backoff_max_ms": 10_000}
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def call(url, method="GET", body=None, headers=None):
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(url, data, {"content-type": "application/json", **(headers or {})}, method=method)
    with OPENER.open(request, timeout=60) as response:
        return json.load(response)


def free_ports():
    """Yields ports below the ephemeral range, so that no connection takes the port of a stopped service."""
    for port in range(random.randrange(20_000, 30_000), 32_000):
        try:
            socket.create_server(("127.0.0.1", port)).close()
        except OSError:
            continue
        yield port


def stop(process, how=signal.SIGKILL):
    if process.poll() is None:
        os.killpg(process.pid, how)
        process.wait(60)


def find_postgresql():
    """Returns the folder of PostgreSQL's programs, whether they are installed or were unpacked by debian.sh."""
    for programs in ["/usr/bin", *os.get_exec_path()]:
        for initdb in Path(programs).parent.glob("lib/postgresql/*/bin/initdb"):
            return initdb.parent
    raise RuntimeError("PostgreSQL is not installed")


@dataclass
class Instance:
    process: subprocess.Popen
    address: str


class Application:
    """Owns all processes. `cleanup` stops them."""

    def __init__(self, binary, prepared, folder, cleanup):
        self.binary = binary
        self.prepared = prepared
        self.folder = folder
        self.cleanup = cleanup
        self.free_ports = free_ports()
        self.ports = {name: next(self.free_ports) for name in ("web", "grpc", "otlp", "resp", "cache", "queue", "db", "inventory", "nginx")}
        self.addresses = {name: f"127.0.0.1:{port}" for name, port in self.ports.items()}
        self.urls = {name: f"http://{address}" for name, address in self.addresses.items()}
        self.database_url = f"postgresql://shop@{self.addresses['db']}/postgres?sslmode=disable"
        self.topic_url = f"{self.urls['queue']}/api/v1/queue/topics/orders"
        self.postgresql = find_postgresql()
        self.instances = []
        self.inventory = None
        self.nginx = None

    def start(self, collector_config):
        self.start_outrigger(collector_config)
        self.start_database()
        call(f"{self.topic_url}/subscriptions/shipping", "PUT", SUBSCRIPTION)
        self.start_inventory()
        self.spawn("shipping", [self.prepared / "warehouse"], env=self.go_environment("shipping"))
        self.route_to([self.start_orders(), self.start_orders()])
        self.start_nginx()

    def spawn(self, name, command, port=None, stop_signal=signal.SIGKILL, **options):
        """Starts a process, and waits until it listens on `port`."""
        log = self.folder / f"{name}.log"
        options.setdefault("cwd", self.folder)
        with open(log, "a") as output:
            process = subprocess.Popen([str(word) for word in command], stdout=output, stderr=output, process_group=0, **options)
        self.cleanup.callback(stop, process, stop_signal)
        deadline = time.time() + 180
        while port:
            with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)):
                break
            if process.poll() is not None or time.time() > deadline:
                raise RuntimeError(f"{name} did not start:\n{log.read_text()[-3000:]}")
            time.sleep(0.2)
        return process

    def write(self, name, text):
        """Replaces a file atomically, since another process may be reading it."""
        draft = self.folder / f"{name}.new"
        draft.write_text(text)
        draft.replace(self.folder / name)

    def start_outrigger(self, collector_config):
        discovery = {"files": ["targets.json"], "refresh_interval": "5s"}
        job = {"job_name": "orders", "scrape_interval": "10s", "metrics_path": "/actuator/prometheus", "file_sd_configs": [discovery]}
        self.write("prometheus.yml", json.dumps({"scrape_configs": [job]}))
        self.write("targets.json", "[]")
        at = {name: {"listen": address} for name, address in self.addresses.items()}
        collector = {"http": at["web"], "otlp": {"grpc": at["grpc"], "http": at["otlp"]}, "scrape": {"files": ["prometheus.yml"]}}
        config = {"collector": collector | collector_config, "cache": {"http": at["cache"], "resp": at["resp"]}, "queue": {"http": at["queue"]}}
        self.write("outrigger.yaml", json.dumps(config))
        self.spawn("outrigger", [self.binary, "--config", "outrigger.yaml", "--data-dir", "data"], self.ports["queue"], signal.SIGTERM)

    def start_database(self):
        data = self.cleanup.enter_context(tempfile.TemporaryDirectory())
        options = {"cwd": data}
        if os.geteuid() == 0:  # PostgreSQL refuses to run as root.
            shutil.chown(data, "nobody")
            options["user"] = "nobody"
        initdb = [self.postgresql / "initdb", "-N", "-A", "trust", "-U", "shop", "--no-locale", data]
        subprocess.run(initdb, check=True, stdout=subprocess.DEVNULL, **options)
        server = [self.postgresql / "postgres", "-F", "-D", data, "-k", data, "-h", "127.0.0.1", "-p", self.ports["db"]]
        self.spawn("db", server, self.ports["db"], signal.SIGQUIT, **options)
        while subprocess.run([self.postgresql / "pg_isready", "-q", "-d", self.database_url]).returncode == 1:
            time.sleep(0.1)
        self.sql((HERE / "schema.sql").read_text())

    def sql(self, text):
        subprocess.run([self.postgresql / "psql", "-qX", "-c", text, self.database_url], check=True, stdout=subprocess.DEVNULL)

    def environment(self, service):
        return {
            "PATH": os.environ["PATH"],
            "OTEL_SERVICE_NAME": service,
            "OTEL_EXPORTER_OTLP_ENDPOINT": self.urls["otlp"],
            "OTEL_METRIC_EXPORT_INTERVAL": "10000",
            "TOPIC_URL": self.topic_url,
        }

    def go_environment(self, service):
        return self.environment(service) | {
            "OTEL_RESOURCE_ATTRIBUTES": f"service.version=0.9.2,service.instance.id={uuid.uuid4()}",
            "DATABASE_URL": self.database_url,
            "LISTEN": self.addresses["inventory"],
            "GOMEMLIMIT": "128MiB",
        }

    def start_inventory(self):
        self.inventory = self.spawn("inventory", [self.prepared / "warehouse"], self.ports["inventory"], env=self.go_environment("inventory"))

    def start_orders(self, version=VERSION, page_size="20"):
        """Starts an instance, which gets no traffic yet."""
        port = next(self.free_ports)
        environment = self.environment("orders") | {
            "OTEL_RESOURCE_ATTRIBUTES": f"service.version={version}",
            "OTEL_INSTRUMENTATION_HTTP_SERVER_CAPTURE_REQUEST_HEADERS": "x-tenant-id",
            "SERVER_PORT": str(port),
            "SPRING_DATASOURCE_URL": f"jdbc:postgresql://{self.addresses['db']}/postgres",
            "SPRING_DATA_REDIS_PORT": str(self.ports["resp"]),
            "INVENTORY_URL": self.urls["inventory"],
            "PAGE_SIZE": page_size,
        }
        built = self.prepared / "orders/target"
        class_path = f"{built}/classes:{built}/dependency/*"
        command = ["java", *JVM_FLAGS, f"-javaagent:{self.prepared}/agent.jar", "-cp", class_path, "com.example.orders.OrdersApplication"]
        process = self.spawn(f"orders-{port}", command, port, env=environment)
        # The readiness probe opens the connections to the database and the cache.
        call(f"http://127.0.0.1:{port}/actuator/health")
        return Instance(process, f"127.0.0.1:{port}")

    def start_nginx(self):
        shutil.copy(HERE / "nginx.conf", self.folder)
        self.write("listen.conf", f"listen {self.addresses['nginx']};\n")
        self.nginx = self.spawn("nginx", ["nginx", "-p", self.folder, "-c", "nginx.conf", "-e", "error.log"], self.ports["nginx"])
        options = ["--service", "nginx", "--state-dir", "send", "--url", self.urls["web"]]
        self.spawn("send", [self.binary, "send", "-f", *options, "access.log", "error.log"])

    def scrape(self, instances):
        self.write("targets.json", json.dumps([{"targets": [instance.address for instance in instances]}]))

    def route_to(self, instances):
        """Moves the traffic to these instances, and then stops the others in an orderly way."""
        retired = [instance for instance in self.instances if instance not in instances]
        self.instances = instances
        self.scrape(instances)
        self.write("upstreams.conf", "".join(f"server {instance.address} max_fails=0;\n" for instance in instances))
        if self.nginx:
            self.nginx.send_signal(signal.SIGHUP)
        for instance in retired:
            if instance.process.poll() is None:
                time.sleep(3)
                stop(instance.process, signal.SIGTERM)

    def replace_oldest(self, instance):
        self.route_to([*self.instances[1:], instance])


class Users:
    """Sends requests at a rate that does not depend on the responses, and keeps [time, route, outcome, seconds] for each."""

    def __init__(self, port, seed):
        self.port = port
        self.seed = seed
        self.requests = []
        self.stopped = threading.Event()
        self.workers = ThreadPoolExecutor(64)
        self.threads = [threading.Thread(target=self.visit, args=[route]) for route in REQUESTS_PER_SECOND]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stopped.set()
        for thread in self.threads:
            thread.join()
        self.workers.shutdown()

    def visit(self, route):
        generator = random.Random(f"{self.seed} {route}")
        rate = REQUESTS_PER_SECOND[route]
        for _ in range(int(rate * LOAD_SECONDS_MAX)):
            if self.stopped.wait(generator.uniform(0.2, 1.8) / rate):
                return
            # Twenty products get 98% of the views, which becomes the hit rate of the cache.
            is_popular = "products" in route and generator.random() < 0.98
            number = generator.randint(1, 20 if is_popular else 1000)
            tenant = generator.choice(["amber", "birch", "coral", "dune", "elm"])
            self.workers.submit(self.request, route, number, tenant)

    def request(self, route, number, tenant):
        method, path = route.format(id=number).split()
        if method == "POST":
            path += f"?product={number}&quantity=1"
        start = time.time()
        try:
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=15)) as connection:
                connection.request(method, path, headers={"x-tenant-id": tenant})
                response = connection.getresponse()
                body = response.read()
            outcome = json.loads(body)["exception"] if b'"exception"' in body else str(response.status)
        except (OSError, http.client.HTTPException) as error:
            outcome = type(error).__name__
        self.requests.append([round(start, 3), route, outcome, round(time.time() - start, 3)])
