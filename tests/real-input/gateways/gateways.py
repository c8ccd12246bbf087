"""Starts a real gateway, and the Outrigger that it reports to. All ports are on loopback."""

import contextlib
import json
import os
import random
import signal
import socket
import string
import subprocess
import time
from pathlib import Path

from traffic import ROUTES

HERE = Path(__file__).resolve().parent
JVM_FLAGS = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx160m", "-XX:-UsePerfData"]


def free_ports():
    """Yields ports below the ephemeral range, so that no connection takes the port of a dead upstream."""
    for port in range(random.randrange(20_000, 30_000), 32_000):
        with contextlib.suppress(OSError):
            socket.create_server(("127.0.0.1", port)).close()
            yield port


def stop(process):
    if process.poll() is None:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait(60)


class Site:
    """One gateway with its own Outrigger. `cleanup` stops both."""

    def __init__(self, name, arguments, folder, ports, cleanup):
        self.name = name
        self.binary = arguments.binary.resolve()
        self.prepared = arguments.prepared.resolve()
        self.folder = folder / name
        self.folder.mkdir()
        self.cleanup = cleanup
        self.ports = {
            name: next(ports) for name in ("web", "grpc", "otlp", "resp", "cache", "queue", "gateway", *ROUTES)
        }
        self.urls = {name: f"http://127.0.0.1:{port}" for name, port in self.ports.items()}

    def spawn(self, name, command, port=None, env=None):
        """Starts a process, and waits until it listens on the port with that name."""
        log = self.folder / f"{name}.log"
        with open(log, "a") as output:
            process = subprocess.Popen(
                [str(word) for word in command], stdout=output, stderr=output, process_group=0, cwd=self.folder, env=env
            )
        self.cleanup.callback(stop, process)
        deadline = time.time() + 240
        # A connection would be a line in some access logs.
        while port and f"0100007F:{self.ports[port]:04X} 00000000:0000 0A" not in Path("/proc/net/tcp").read_text():
            if process.poll() is not None or time.time() > deadline:
                raise RuntimeError(f"{self.name}: {name} did not start:\n{log.read_text()[-3000:]}")
            time.sleep(0.2)

    def configure(self, name, **values):
        (self.folder / name).write_text(string.Template((HERE / name).read_text()).safe_substitute(self.ports | values))

    def start_outrigger(self, collector_config):
        at = {name: {"listen": f"127.0.0.1:{port}"} for name, port in self.ports.items()}
        collector = {"http": at["web"], "otlp": {"grpc": at["grpc"], "http": at["otlp"]}} | collector_config
        config = {
            "collector": collector,
            "cache": {"http": at["cache"], "resp": at["resp"]},
            "queue": {"http": at["queue"]},
        }
        (self.folder / "outrigger.yaml").write_text(json.dumps(config))
        self.spawn("outrigger", [self.binary, "--config", "outrigger.yaml", "--data-dir", "data"], "queue")

    def follow(self, log):
        (self.folder / log).touch()
        self.spawn(
            "send",
            [self.binary, "send", "-f", "--service", "gateway", "--state-dir", "send", "--url", self.urls["web"], log],
        )

    def spring(self, libraries, flags, settings):
        environment = {f"{route.upper()}_URL": self.urls[route] for route in ROUTES} | settings
        environment |= {
            "PATH": os.environ["PATH"],
            "SERVER_ADDRESS": "127.0.0.1",
            "SERVER_PORT": str(self.ports["gateway"]),
        }
        environment |= {"SPRING_DATA_REDIS_HOST": "127.0.0.1", "SPRING_DATA_REDIS_PORT": str(self.ports["resp"])}
        built = self.prepared / "gateways/spring"
        class_path = f"{built}/target/classes:{built}/{libraries}/*"
        command = [
            "java",
            *JVM_FLAGS,
            "-Djava.net.preferIPv4Stack=true",
            *flags,
            "-cp",
            class_path,
            "com.example.gateway.GatewayApplication",
        ]
        self.spawn("gateway", command, "gateway", environment)

    def spring_micrometer(self):
        settings = {
            "MANAGEMENT_OPENTELEMETRY_TRACING_EXPORT_OTLP_ENDPOINT": f"{self.urls['otlp']}/v1/traces",
            "MANAGEMENT_OTLP_METRICS_EXPORT_URL": f"{self.urls['otlp']}/v1/metrics",
            "MANAGEMENT_OTLP_METRICS_EXPORT_STEP": "10s",
        }
        self.spring("micrometer", [], settings)

    def spring_agent(self):
        settings = {
            "OTEL_SERVICE_NAME": "gateway",
            "OTEL_EXPORTER_OTLP_ENDPOINT": self.urls["otlp"],
            "OTEL_METRIC_EXPORT_INTERVAL": "10000",
            "OTEL_INSTRUMENTATION_MICROMETER_ENABLED": "true",
            "OTEL_INSTRUMENTATION_HTTP_SERVER_CAPTURE_REQUEST_HEADERS": "x-client-id",
        }
        self.spring("agent", [f"-javaagent:{self.prepared}/gateways/spring/agent.jar"], settings)

    def envoy(self, sampling=100):
        self.configure("envoy.yaml", sampling=sampling)
        options = ["--concurrency", 1, "--disable-hot-restart", "--file-flush-interval-msec", 500]
        self.spawn("gateway", [self.prepared / "venv/bin/envoy", "-c", "envoy.yaml", *options], "gateway")
        self.follow("access.log")

    def envoy_log(self):
        self.envoy(sampling=0)

    def traefik(self, *options):
        self.configure("traefik-routes.yaml")
        command = [
            self.prepared / "gateways/traefik/bin/traefik",
            "--providers.file.filename=traefik-routes.yaml",
            *options,
        ]
        command += ["--global.checknewversion=false", f"--entrypoints.web.address=127.0.0.1:{self.ports['gateway']}"]
        command += [
            "--accesslog.filepath=access.log",
            "--accesslog.format=json",
            "--accesslog.fields.headers.names.X-Client-Id=keep",
        ]
        self.spawn("gateway", command, "gateway")
        self.follow("access.log")

    def traefik_spans(self):
        endpoint = f"--tracing.otlp.http.endpoint={self.urls['otlp']}/v1/traces"
        self.traefik(endpoint, "--tracing.servicename=gateway", "--tracing.capturedrequestheaders=X-Client-Id")

    def nginx(self):
        self.configure("nginx.conf")
        self.spawn("gateway", ["nginx", "-p", self.folder, "-c", "nginx.conf", "-e", "error.log"], "gateway")
        self.follow("access.log")

    def haproxy(self):
        self.configure("haproxy.cfg")
        self.spawn("access", ["haproxy", "-db", "-f", "haproxy.cfg"], "gateway")
        self.follow("access.log")


# Envoy and Traefik send their access logs beside their spans.
FROM_SPANS = {
    "spring-micrometer": Site.spring_micrometer,
    "spring-agent": Site.spring_agent,
    "envoy": Site.envoy,
    "traefik": Site.traefik_spans,
}
FROM_LOGS = {"envoy-log": Site.envoy_log, "traefik-log": Site.traefik, "nginx": Site.nginx, "haproxy": Site.haproxy}
