"""Starts the gateway, three services with their sidecars, and a few customers. Everything ends with it.

Always true: what is started here listens on loopback only and is ended here, by its id.
"""

import argparse
import json
import os
import random
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.request
from pathlib import Path

HERE = Path(__file__).resolve().parent
PACKAGES = Path(os.environ.get("SHOP_PACKAGES", HERE.parent.parent / "target" / "shop")).resolve()
START_SECONDS = 180
STOP_SECONDS = 15


def arguments():
    parser = argparse.ArgumentParser(prog="start.sh", description="A small shop that reports to Outrigger.")
    parser.add_argument("--port", type=int, default=8080, help="where customers come in (8080)")
    parser.add_argument("--orders", type=float, default=2, help="orders a second that are sent by itself (2)")
    parser.add_argument("--otlp-grpc", default="127.0.0.1:4317", metavar="ADDRESS", help="of the collector (127.0.0.1:4317)")
    parser.add_argument("--otlp-http", default="127.0.0.1:4318", metavar="ADDRESS", help="of the collector (127.0.0.1:4318)")
    parser.add_argument("--cache", default="127.0.0.1:6380", metavar="ADDRESS", help="of the cache-proxy (127.0.0.1:6380)")
    parser.add_argument("--queue", default="127.0.0.1:7072", metavar="ADDRESS", help="of the queue-bridge (127.0.0.1:7072)")
    return parser.parse_args()


def reaches(address):
    host, port = address.rsplit(":", 1)
    try:
        socket.create_connection((host, int(port)), timeout=2).close()
        return True
    except OSError:
        return False


def free_ports(count):
    """Unused ports; all are held until the last one is found, so that they differ."""
    held = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    ports = [str(one.getsockname()[1]) for one in held]
    for one in held:
        one.close()
    return ports


class Shop:
    def __init__(self, options, folder, stop):
        self.options, self.folder, self.stop, self.running = options, Path(folder), stop, []
        names = ["ADMIN", "CHECKOUT", "STOCK"]
        names += [f"{service}_{way}" for service in ("CHECKOUT", "STOCK", "MAILER") for way in ("ADMIN", "IN", "OUT")]
        self.ports = dict(zip(names, free_ports(len(names))))
        self.ports["MAILER"] = "1"  # It pulls from the queue and serves no requests.

    def start(self, name, command, port=None, **variables):
        log = open(self.folder / f"{name}.log", "wb")
        env = {**os.environ, **variables}
        started = subprocess.Popen(command, env=env, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.folder)
        self.running.append((name, started))
        begun = time.monotonic()
        while port and not reaches(f"127.0.0.1:{port}"):
            if started.poll() is not None or time.monotonic() - begun > START_SECONDS:
                sys.exit(f"{name} does not start. It printed:\n{self.printed(name)}")
            if self.stop.wait(0.1):
                sys.exit("closed before it was open")

    def printed(self, name):
        return (self.folder / f"{name}.log").read_text(errors="replace")[-4000:]

    def envoy(self, name, template, port, **values):
        text = (HERE / template).read_text()
        values = {**values, "OTLP_GRPC_PORT": self.options.otlp_grpc.rsplit(":", 1)[1], "STOCK_IN_PORT": self.ports["STOCK_IN"]}
        for key, value in values.items():
            text = text.replace(f"@{key}@", str(value))
        config = self.folder / f"{name}.yaml"
        config.write_text(text)
        options = ["--use-dynamic-base-id", "--concurrency", "1", "--log-level", "warning"]
        self.start(name, [PACKAGES / "python/bin/envoy", "--config-path", config, *options], port)

    def sidecar(self, service):
        of = {way: self.ports[f"{service.upper()}_{way}"] for way in ("ADMIN", "IN", "OUT")}
        ports = {f"{way}_PORT": port for way, port in of.items()}
        self.envoy(f"{service}-sidecar", "sidecar.yaml", of["IN"], SERVICE=service, SERVICE_PORT=self.ports[service.upper()], **ports)

    def variables(self, service):
        """What a service is told. Its address of the collector, its name and its sidecar are all that telemetry needs."""
        return {
            "OTEL_SERVICE_NAME": service,
            "OTEL_EXPORTER_OTLP_ENDPOINT": f"http://{self.options.otlp_http}",
            "OTEL_EXPORTER_OTLP_PROTOCOL": "http/protobuf",
            "OTEL_METRIC_EXPORT_INTERVAL": "5000",
            "OTEL_NODE_RESOURCE_DETECTORS": "env,host",
            "OTEL_SEMCONV_STABILITY_OPT_IN": "http",
            "HTTP_PROXY": f"http://127.0.0.1:{self.ports[service.upper() + '_OUT']}",
            "NO_PROXY": "127.0.0.1,localhost",
            "CACHE_URL": f"redis://{self.options.cache}",
            "AWS_ENDPOINT_URL_SQS": f"http://{self.options.queue}",
            "AWS_REGION": "us-east-1",
            "AWS_DEFAULT_REGION": "us-east-1",
            "AWS_ACCESS_KEY_ID": "unused",
            "AWS_SECRET_ACCESS_KEY": "unused",
            "AWS_SESSION_TOKEN": "",
            "AWS_EC2_METADATA_DISABLED": "true",
        }

    def open(self):
        for service in ("stock", "checkout", "mailer"):
            self.sidecar(service)
        # The mailer comes first, because it creates the queue.
        node = ["node", "--require", "@opentelemetry/auto-instrumentations-node/register", PACKAGES / "mailer/mailer.js"]
        # A program of Node finds its packages beside it.
        (PACKAGES / "mailer/mailer.js").write_text((HERE / "mailer/mailer.js").read_text())
        self.start("mailer", node, **self.variables("mailer"), NODE_PATH=str(PACKAGES / "mailer/node_modules"))
        python = PACKAGES / "python/bin"
        flask = [python / "opentelemetry-instrument", python / "flask", "--app", HERE / "checkout/checkout.py", "run"]
        self.start(
            "checkout", [*flask, "--port", self.ports["CHECKOUT"]], self.ports["CHECKOUT"], **self.variables("checkout"),
            OTEL_PYTHON_LOG_LEVEL="info", OTEL_PYTHON_LOG_CORRELATION="true", PATH=f"{python}:{os.environ['PATH']}",
        )
        jars = PACKAGES / "stock"
        subprocess.run(["javac", "-cp", f"{jars}/*", "-d", self.folder, HERE / "stock/Stock.java"], check=True)
        java = ["java", f"-javaagent:{jars}/agent/opentelemetry-javaagent.jar", "-cp", f"{jars}/*:{self.folder}", "Stock"]
        self.start("stock", [*java, self.ports["STOCK"]], self.ports["STOCK"], **self.variables("stock"))
        checkout = self.ports["CHECKOUT_IN"]
        self.envoy("gateway", "gateway.yaml", self.options.port, ADMIN_PORT=self.ports["ADMIN"], GATEWAY_PORT=self.options.port, CHECKOUT_IN_PORT=checkout)

    def customer(self):
        while self.options.orders > 0 and not self.stop.wait(random.expovariate(self.options.orders)):
            order = {"article": random.choice(["tea", "tea", "cup", "pot"]), "to": random.choice(["kim", "lee", "nobody"]) + "@example.com"}
            request = urllib.request.Request(f"http://127.0.0.1:{self.options.port}/orders", json.dumps(order).encode())
            request.add_header("content-type", "application/json")
            try:
                urllib.request.urlopen(request, timeout=10).close()
            except OSError:
                pass  # Customers of a broken shop try again later.

    def ended(self):
        return next((name for name, started in self.running if started.poll() is not None), None)

    def close(self):
        """The gateway first, so that the services see no half requests; each sends what it holds."""
        for _, started in reversed(self.running):
            if started.poll() is None:
                started.terminate()
        for _, started in self.running:
            try:
                started.wait(STOP_SECONDS)
            except subprocess.TimeoutExpired:
                started.kill()


def main():
    options = arguments()
    for name in ("otlp_grpc", "otlp_http", "cache", "queue"):
        address = getattr(options, name)
        if not reaches(address):
            sys.exit(f"nobody listens on {address}; start `outrigger` first, or set --{name.replace('_', '-')}")
    if reaches(f"127.0.0.1:{options.port}"):
        sys.exit(f"port {options.port} is in use; choose another one with --port")
    stop = threading.Event()
    for each in (signal.SIGINT, signal.SIGTERM):
        signal.signal(each, lambda *_: stop.set())
    with tempfile.TemporaryDirectory(prefix="shop-") as folder:
        shop = Shop(options, folder, stop)
        try:
            shop.open()
            print(f"the shop is open at http://127.0.0.1:{options.port}; Ctrl-C closes it", flush=True)
            threading.Thread(target=shop.customer, daemon=True).start()
            while not stop.wait(1):
                if name := shop.ended():
                    sys.exit(f"{name} ended. It printed:\n{shop.printed(name)}")
        finally:
            shop.close()


if __name__ == "__main__":
    main()
