#!/usr/bin/env bash
# The OpenTelemetry Collector's receiver k8s_objects loses the events of its downtime, although it has `storage` to resume from.
#
# Seen with k8s_objects 0.164.1 and Kubernetes 1.34.3. The API server compacts etcd every five minutes, and a watch cannot resume from before
# that. The receiver then continues from the present, although the missed events still exist. With `include_initial_state` it lists them.
# Output: "include_initial_state=False: after before", "include_initial_state=True: after before down1 down2 down3".
#
# What follows for Outrigger: its events agent sets that option, and the suite `infrastructure` compacts etcd while the agent is down.
#
# Installs the pinned programs in a temporary folder, and fails when the behaviour is another one. The first build takes several minutes.
set -euo pipefail
scripts=$(cd "$(dirname "$0")/../real-input/kubernetes" && pwd)
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
OUTRIGGER_REAL_INPUT=$folder sh "$scripts/prepare.sh"
OUTRIGGER_REAL_INPUT=$folder sh "$scripts/prepare-agents.sh"

PYTHONPATH=$scripts python3 -B - "$folder" <<'PYTHON'
import json, re, subprocess, sys, threading, time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from cluster import running

folder, received = Path(sys.argv[1]), set()


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        received.update(re.findall(r"mark-(\w+)-(\w+)", self.rfile.read(int(self.headers["content-length"])).decode()))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


def trial(cluster, port, option):
    def create(name):
        event = {"metadata": {"generateName": "event"}, "involvedObject": {"kind": "Pod", "namespace": "default", "name": "app"}}
        cluster.request("POST", "/api/v1/namespaces/default/events", event | {"message": f"mark-{option}-{name}"})

    def run_collector(name):
        command = [folder / "kubernetes-agents/otelcol", "--config", folder / "config.yaml"]
        with subprocess.Popen(command, env={"KUBECONFIG": f"{cluster.folder}/admin.kubeconfig"}, stderr=subprocess.DEVNULL) as collector:
            time.sleep(10)
            create(name)
            time.sleep(3)
            collector.terminate()

    watch = {"auth_type": "kubeConfig", "storage": "file_storage", "include_initial_state": option, "objects": [{"name": "events", "mode": "watch"}]}
    pipeline = {"receivers": ["k8s_objects"], "exporters": ["otlp_http"]}
    (folder / "config.yaml").write_text(json.dumps({
        "receivers": {"k8s_objects": watch},
        "exporters": {"otlp_http": {"endpoint": f"http://127.0.0.1:{port}", "encoding": "json", "compression": "none"}},
        "extensions": {"file_storage": {"directory": str(folder / str(option)), "create_directory": True}},
        "service": {"extensions": ["file_storage"], "pipelines": {"logs": pipeline}, "telemetry": {"metrics": {"level": "none"}}},
    }))
    run_collector("before")
    for name in ["down1", "down2", "down3"]:
        create(name)
    revision = cluster.request("GET", "/api/v1/events")["metadata"]["resourceVersion"]
    subprocess.run([cluster.programs / "etcdctl", f"--endpoints={cluster.etcd}", "compact", revision], check=True, stdout=subprocess.DEVNULL, env={})
    run_collector("after")
    names = " ".join(sorted(name for mark, name in received if mark == str(option)))
    print(f"include_initial_state={option}: {names}")
    return names


with running(folder / "kubernetes-server/bin") as started, ThreadingHTTPServer(("127.0.0.1", 0), Receiver) as server:
    threading.Thread(target=server.serve_forever, daemon=True).start()
    assert trial(started, server.server_port, False) == "after before"
    assert trial(started, server.server_port, True) == "after before down1 down2 down3"
PYTHON
