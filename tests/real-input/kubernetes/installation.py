"""A cluster with a real control plane, and two installations of the Helm chart that watch it.

One installation gets only OpenTelemetry's metrics, from the chart's agents. The other scrapes only Prometheus' exporters.
"""

import json
import subprocess
import threading
import time
from contextlib import closing
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import urlencode

from cluster import CHART

ON_TOOLS_NODE = {"nodeSelector": {"role": "tools"}}


def start_controllers(cluster, logs, cleanup, node_grace_seconds):
    controller_options = [f"--node-monitor-grace-period={node_grace_seconds}s", "--root-ca-file=apiserver.crt"]
    for name, options in [("kube-controller-manager", controller_options), ("kube-scheduler", [])]:
        command = [cluster.programs / name, "--kubeconfig=admin.kubeconfig", "--leader-elect=false", "--secure-port=0", *options]
        log = cleanup.enter_context((logs / f"{name}.log").open("w"))
        process = cleanup.enter_context(subprocess.Popen(command, cwd=cluster.folder, stdout=log, stderr=log, env={}))
        cleanup.callback(process.kill)


def create_volume(cluster, namespace, claim, folder):
    spec = {"capacity": {"storage": "1Ti"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": str(folder)}}
    spec["claimRef"] = {"namespace": namespace, "name": claim}
    cluster.request("POST", "/api/v1/persistentvolumes", {"metadata": {"name": f"{namespace}-{claim}"}, "spec": spec})


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        message = json.loads(self.rfile.read(int(self.headers["content-length"])))
        self.server.alerts.extend(alert | {"received": time.time()} for alert in message["alerts"])
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


class Installation:
    """A release of the chart, and the webhook that receives its alerts."""

    def __init__(self, vocabulary, namespace, address, values):
        self.vocabulary, self.namespace, self.address, self.values = vocabulary, namespace, address, values
        self.receiver = ThreadingHTTPServer(("127.0.0.1", 0), Receiver)
        self.alerts = self.receiver.alerts = []
        self.token = None
        threading.Thread(target=self.receiver.serve_forever, daemon=True).start()

    def install(self, cluster, helm, outrigger, folder):
        """Follows docs/operations/kubernetes.md."""
        tokens = folder / f"{self.vocabulary}-secrets"
        subprocess.run([outrigger, "token", "init", tokens], stdout=subprocess.DEVNULL, check=True)
        self.token = (tokens / "admin.token").read_text()
        (folder / f"{self.vocabulary}.token").write_text(self.token)
        metadata = {"name": self.namespace, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}
        cluster.request("POST", "/api/v1/namespaces", {"metadata": metadata})
        files = {"tokens.yaml": "tokens.yaml", "token": "bridge.token", "agents-token": "agent.token"}
        secret = {"metadata": {"name": "outrigger-tokens"}, "stringData": {key: (tokens / name).read_text() for key, name in files.items()}}
        cluster.request("POST", f"/api/v1/namespaces/{self.namespace}/secrets", secret)
        create_volume(cluster, self.namespace, "data-collector-0", folder / self.vocabulary)
        grpc, http, web = ({"listen": f"{self.address}:{port}"} for port in [4317, 4318, 7070])
        config = {"otlp": {"grpc": grpc, "http": http}, "http": web, "rules": {"webhooks": [f"http://127.0.0.1:{self.receiver.server_port}/"]}}
        collector = ON_TOOLS_NODE | {"config": {"collector": config}, "resources": {"requests": {"cpu": "100m"}}}
        values = {"image": {"repository": "outrigger"}, "collector": collector, "cache": {"enabled": False}, "queue": {"enabled": False}}
        command = [helm, f"--kubeconfig={cluster.folder}/admin.kubeconfig", f"--namespace={self.namespace}", "install", "outrigger", CHART, "--values=-"]
        subprocess.run(command, input=json.dumps(values | self.values), text=True, check=True, stdout=subprocess.DEVNULL, env={"HOME": str(cluster.folder)})

    def get(self, path, **parameters):
        with closing(HTTPConnection(self.address, 7070, timeout=60)) as connection:
            connection.request("GET", f"/api/v1/{path}?{urlencode(parameters)}", headers={"authorization": f"Bearer {self.token}"})
            response = connection.getresponse()
            text = response.read()
        assert response.status == 200, (self.vocabulary, path, parameters, text)
        return json.loads(text)

    def series(self, query):
        try:
            return self.get("query", query=query)["data"]["result"]
        except ConnectionRefusedError:
            return []

    def records(self, query):
        return self.get("logs/search", q=query, since="2h", limit=1000)["records"]


def install_both(cluster, helm, outrigger, folder):
    agents = {"enabled": True, "cluster": ON_TOOLS_NODE, "events": ON_TOOLS_NODE}
    installations = [
        Installation("opentelemetry", "outrigger", "127.0.0.1", {"agents": agents}),
        Installation("prometheus", "scraping", "127.0.0.2", {"scrape": {"enabled": True}}),
    ]
    create_volume(cluster, "outrigger-agents", "opentelemetry-events", cluster.folder / "events")
    for installation in installations:
        installation.install(cluster, helm, outrigger, folder)
    cluster.kubectl("apply", "--filename", Path(__file__).parent / "exporters.yaml")
    return installations
