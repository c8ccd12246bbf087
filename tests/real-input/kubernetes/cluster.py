#!/usr/bin/env python3
"""Applies the manifests of kubernetes/ and the Helm chart to a real API server, and fails on any error or warning.

    cluster.py BIN HELM OUTRIGGER

BIN holds etcd, kube-apiserver and kubectl. There is no kubelet, so no container runs; this script runs the chart's Jobs
with the binary OUTRIGGER.
"""

import base64
import json
import secrets
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack, closing, contextmanager
from http.client import HTTPSConnection
from pathlib import Path

MANIFESTS = Path(__file__).resolve().parents[3] / "kubernetes"
CLICKHOUSE_SECRET = [f"--from-literal={pair}" for pair in ["url=http://test:8123", "user=outrigger", "password=test"]]
CHART = MANIFESTS.parent / "packaging/chart"
AGENTS = {"opentelemetry": ["logs", "events", "node", "cluster"], "fluent-bit": ["logs", "events"]}


class Cluster:
    def __init__(self, programs, folder, url, etcd, token):
        self.programs, self.folder, self.url, self.etcd, self.token = programs, folder, url, etcd, token
        self.tls = None

    def request(self, method, path, body=None, allowed=()):
        """Calls the API server as the administrator. A status in `allowed` gives None instead of an error."""
        self.tls = self.tls or ssl.create_default_context(cafile=self.folder / "apiserver.crt")
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        with closing(HTTPSConnection(self.url.removeprefix("https://"), context=self.tls, timeout=60)) as connection:
            connection.request(method, path, body and json.dumps(body), {"authorization": f"Bearer {self.token}", "content-type": kind})
            response = connection.getresponse()
            text = response.read()
        if response.status in allowed:
            return None
        assert response.status < 300, (method, path, text)
        return json.loads(text)

    def configuration(self, name, token):
        """Writes a kubeconfig, and returns its path."""
        cluster = {"server": self.url, "certificate-authority": str(self.folder / "apiserver.crt")}
        path = self.folder / f"{name}.kubeconfig"
        path.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "test", "user": {"token": token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
        }))
        return path

    def kubectl(self, *arguments, given=None, check=True):
        options = [f"--kubeconfig={self.folder}/admin.kubeconfig", f"--cache-dir={self.folder}/cache", "--warnings-as-errors"]
        done = subprocess.run([self.programs / "kubectl", *options, *arguments], input=given, capture_output=True, text=True)
        if check and done.returncode != 0:
            sys.exit(f"kubectl {' '.join(map(str, arguments))}:\n{done.stdout}{done.stderr}")
        return done.stdout.strip()

    def create(self, manifest, *options):
        return json.loads(self.kubectl("create", "--filename=-", "--output=json", *options, given=json.dumps(manifest)))


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as free:
        return free.getsockname()[1]


@contextmanager
def running(programs):
    """Starts etcd and an API server on loopback."""
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        log = stack.enter_context((folder / "log").open("w"))

        def start(name, *arguments):
            process = stack.enter_context(subprocess.Popen([programs / name, *arguments], cwd=folder, stdout=log, stderr=log))
            stack.callback(process.kill)
            return process

        etcd, port, token = f"http://127.0.0.1:{free_port()}", free_port(), secrets.token_hex()
        subprocess.run(["openssl", "genrsa", "-out", folder / "accounts.key", "2048"], check=True, capture_output=True)
        (folder / "tokens.csv").write_text(f"{token},admin,admin,system:masters\n")
        start("etcd", "--unsafe-no-fsync", f"--listen-client-urls={etcd}", f"--advertise-client-urls={etcd}", f"--listen-peer-urls=http://127.0.0.1:{free_port()}")
        server = start(
            "kube-apiserver", f"--etcd-servers={etcd}", "--bind-address=127.0.0.1", f"--secure-port={port}", f"--cert-dir={folder}",
            "--advertise-address=192.0.2.1", "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.0.0.0/24",
            "--authorization-mode=RBAC", "--token-auth-file=tokens.csv", "--service-account-issuer=https://kubernetes.default.svc",
            "--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key",
        )
        cluster = Cluster(programs, folder, f"https://127.0.0.1:{port}", etcd, token)
        cluster.configuration("admin", token)
        deadline = time.monotonic() + 120
        while cluster.kubectl("get", "--raw=/readyz", check=False) != "ok":
            if server.poll() is not None or time.monotonic() > deadline:
                sys.exit("the API server did not start:\n" + (folder / "log").read_text()[-4000:])
            time.sleep(0.5)
        yield cluster


def apply_all(cluster):
    """Follows docs/operations/kubernetes.md, and returns the folders that were applied."""
    root = shutil.copytree(MANIFESTS, cluster.folder / "kubernetes", ignore=shutil.ignore_patterns("secrets"))
    (root / "secrets").mkdir()
    for name in ["bridge.token", "tokens.yaml"]:
        (root / "secrets" / name).write_text("test")
    folders = [root, *(root / "agents" / agent for agent in AGENTS)]
    for folder in folders:
        cluster.kubectl("apply", "--validate=strict", "--kustomize", folder)
    cluster.kubectl("--namespace=outrigger-agents", "create", "secret", "generic", "outrigger-token", "--from-literal=token=test")
    return folders


def variables(container):
    return {variable["name"]: variable["value"] for variable in container.get("env", []) if "value" in variable}


def check_pod(cluster, workload, objects):
    """Checks that the pod of a workload is admitted, and that the secrets and configuration that it names exist."""
    namespace, template = workload["metadata"]["namespace"], workload["spec"]["template"]
    pod = template["spec"]
    claims = [{"name": claim["metadata"]["name"], "emptyDir": {}} for claim in workload["spec"].get("volumeClaimTemplates", [])]
    metadata = {**template["metadata"], "name": "trial", "namespace": namespace}
    cluster.create({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {**pod, "volumes": pod["volumes"] + claims}}, "--dry-run=server")
    files = [name for volume in pod["volumes"] if "configMap" in volume for name in objects["ConfigMap", namespace, volume["configMap"]["name"]]["data"]]
    for container in pod["containers"]:
        assert Path(variables(container).get("OUTRIGGER_CONFIG") or container["args"][-1]).name in files, (container, files)
        for variable in container.get("env", []):
            if secret := variable.get("valueFrom", {}).get("secretKeyRef"):
                assert secret["key"] in objects["Secret", namespace, secret["name"]]["data"], secret


def list_objects(cluster, kinds):
    listed = cluster.kubectl("get", kinds, "--all-namespaces", "--output=json")
    return {(one["kind"], one["metadata"]["namespace"], one["metadata"]["name"]): one for one in json.loads(listed)["items"]}


def check(cluster):
    folders = apply_all(cluster)
    # The controller manager would make this account.
    cluster.kubectl("--namespace=outrigger", "create", "serviceaccount", "default")
    objects = list_objects(cluster, "statefulsets,deployments,daemonsets,configmaps,secrets")
    workloads = [one for one in objects.values() if "spec" in one]
    assert len(workloads) == 3 + sum(map(len, AGENTS.values())), list(objects)
    for workload in workloads:
        check_pod(cluster, workload, objects)
    for agent, roles in AGENTS.items():
        for role in roles:
            needed, foreign = ("events", "pods") if role == "events" else ("pods", "events")
            for verb, resource, answer in [("watch", needed, "yes"), ("watch", foreign, "no"), ("list", "secrets", "no")]:
                account = f"--as=system:serviceaccount:outrigger-agents:{agent}-{role}"
                assert cluster.kubectl("auth", "can-i", verb, resource, "--all-namespaces", account, check=False) == answer, (account, resource)
    # `kubectl diff` fails if applying again would change anything.
    for folder in folders:
        cluster.kubectl("diff", "--kustomize", folder)
    check_new_token(cluster, folders[0])
    check_components(cluster, folders[0])


def check_new_token(cluster, root):
    """A changed token file reaches the secret, and replaces no pod."""
    def templates():
        return {key: one["spec"]["template"] for key, one in list_objects(cluster, "statefulsets,deployments").items()}

    before = templates()
    (root / "secrets/tokens.yaml").write_text("more")
    cluster.kubectl("apply", "--kustomize", root)
    assert templates() == before, "a new token restarts pods"
    assert base64.b64decode(list_objects(cluster, "secrets")["Secret", "outrigger", "outrigger-tokens"]["data"]["tokens.yaml"]) == b"more"


def check_components(cluster, root):
    """Changes to a bucket, and then to three collectors with ClickHouse and two queue-bridges with a broker, as docs/operations/kubernetes.md says."""
    kustomization = root / "kustomization.yaml"
    plain = kustomization.read_text()
    kustomization.write_text(plain + "components: [bucket]\n")
    cluster.kubectl("--namespace=outrigger", "create", "secret", "generic", "outrigger-bucket", "--from-literal=BUCKET_URL=s3://test")
    cluster.kubectl("apply", "--validate=strict", "--kustomize", root)
    collector = list_objects(cluster, "statefulsets")["StatefulSet", "outrigger", "collector"]
    assert collector["spec"]["replicas"] == 1 and "--bucket" in collector["spec"]["template"]["spec"]["containers"][0]["args"], collector
    kustomization.write_text(plain.replace("# components:", "components:"))
    cluster.kubectl("--namespace=outrigger", "create", "secret", "generic", "outrigger-clickhouse", *CLICKHOUSE_SECRET)
    cluster.kubectl("--namespace=outrigger", "create", "secret", "generic", "outrigger-broker", "--from-literal=QUEUE_BACKEND_URL=amqp://test")
    cluster.kubectl("apply", "--validate=strict", "--kustomize", root)
    objects = list_objects(cluster, "statefulsets,deployments,networkpolicies,services,configmaps,secrets")
    collector = objects["StatefulSet", "outrigger", "collector"]
    assert collector["spec"]["replicas"] == 3 and "CLICKHOUSE_URL" in str(collector), collector
    assert objects["Service", "outrigger", "collector"]["spec"]["sessionAffinity"] == "ClientIP"
    check_pod(cluster, collector, objects)
    bridge = objects["Deployment", "outrigger", "queue-bridge"]
    volumes = {volume["name"]: volume for volume in bridge["spec"]["template"]["spec"]["volumes"]}
    assert bridge["spec"]["replicas"] == 2 and bridge["spec"]["strategy"]["type"] == "RollingUpdate" and "emptyDir" in volumes["data"], bridge
    assert "QUEUE_BACKEND_URL" in objects["ConfigMap", "outrigger", volumes["config"]["configMap"]["name"]]["data"]["queue-bridge.yaml"]
    assert [len(rule["ports"]) for rule in objects["NetworkPolicy", "outrigger", "bridges"]["spec"]["ingress"]] == [2, 1]
    assert "queue-data" not in cluster.kubectl("kustomize", root)
    check_pod(cluster, bridge, objects)
    cluster.kubectl("diff", "--kustomize", root)


def run_job(cluster, job, outrigger):
    """Does the work of the Job controller and the kubelet: runs the Job's command on its configuration, and reports the outcome."""
    namespace, name, pod = job["metadata"]["namespace"], job["metadata"]["name"], job["spec"]["template"]["spec"]
    objects = list_objects(cluster, "configmaps,secrets")
    check_pod(cluster, job, objects)
    [container] = pod["containers"]
    mounts = {mount["name"]: mount["mountPath"] for mount in container["volumeMounts"]}
    folder = Path(tempfile.mkdtemp(dir=cluster.folder))
    (folder / "tokens.yaml").write_text("tokens: []")
    (folder / "token").write_text("test")
    for volume in pod["volumes"]:
        if "configMap" not in volume:
            continue
        mount = Path(f"{folder}{mounts[volume['name']]}")
        mount.mkdir(parents=True)
        for file, text in objects["ConfigMap", namespace, volume["configMap"]["name"]]["data"].items():
            (mount / file).write_text(text.replace(" /run/secrets", f" {folder}").replace("/etc/outrigger", f"{folder}/etc/outrigger"))
    environment = {key: value.replace("/etc/outrigger", f"{folder}/etc/outrigger") for key, value in variables(container).items()}
    for variable in container["env"]:
        source = variable.get("valueFrom", {})
        if secret := source.get("secretKeyRef"):
            environment[variable["name"]] = base64.b64decode(objects["Secret", namespace, secret["name"]]["data"][secret["key"]])
        elif source.get("fieldRef", {}).get("fieldPath") == "status.podIP":
            environment[variable["name"]] = "192.0.2.7"
    has_passed = subprocess.run([outrigger, *container["args"]], env=environment, capture_output=True).returncode == 0
    now, kinds = job["metadata"]["creationTimestamp"], ["SuccessCriteriaMet", "Complete"] if has_passed else ["FailureTarget", "Failed"]
    status = {"startTime": now, "completionTime": now if has_passed else None, "conditions": [{"type": kind, "status": "True"} for kind in kinds]}
    cluster.kubectl(f"--namespace={namespace}", "patch", "job", name, "--subresource=status", "--type=merge", "--patch", json.dumps({"status": status}))


def check_chart(cluster, program, outrigger):
    """Installs the chart and upgrades it with other values. Needs the manifests applied with ClickHouse."""
    def helm(*arguments, succeeds=True):
        command = [program, f"--kubeconfig={cluster.folder}/admin.kubeconfig", *arguments]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env={"HOME": str(cluster.folder)}) as process:
            while process.poll() is None:
                for job in cluster.request("GET", "/apis/batch/v1/jobs")["items"]:
                    if not job["status"]:
                        run_job(cluster, job, outrigger)
                time.sleep(0.3)
            assert (process.returncode == 0) == succeeds, process.stdout.read()

    def kubectl(*arguments):
        return cluster.kubectl("--namespace=charted", *arguments)

    cluster.kubectl("create", "namespace", "charted")
    cluster.kubectl("label", "namespace", "charted", "pod-security.kubernetes.io/enforce=restricted")
    for account in ["default", "writer"]:
        kubectl("create", "serviceaccount", account)
    for secret in ["outrigger-clickhouse", "our-clickhouse"]:
        kubectl("create", "secret", "generic", secret, *CLICKHOUSE_SECRET)
    kubectl("create", "secret", "generic", "our-broker", "--from-literal=QUEUE_BACKEND_URL=amqp://test")
    kubectl("create", "secret", "generic", "our-tokens", "--from-literal=token=all", "--from-literal=agents-token=ingest\n")
    release = ["outrigger", CHART, "--namespace=charted"]
    same_storage = "--set=collector.storage.size=1Ti,collector.storage.className=fast,queue.storage.size=5Gi"
    helm("install", *release, "--set=image.repository=registry.example/outrigger,clickhouse.enabled=true", same_storage)

    # The patch in kubernetes/clickhouse gives the same pods as the chart. Only the names that kustomize has generated differ.
    objects = list_objects(cluster, "statefulsets")
    patched, charted = ({**objects["StatefulSet", name, "collector"]["spec"]["template"]["spec"], "volumes": None} for name in ["outrigger", "charted"])
    assert patched == charted, (patched, charted)

    # A misspelt key stops an upgrade before it changes anything.
    before = list_objects(cluster, "statefulsets")
    helm("upgrade", *release, "--reuse-values", "--set=collector.config.collector.retension=1d", succeeds=False)
    assert list_objects(cluster, "statefulsets") == before and "retension" not in kubectl("get", "configmap/outrigger-config", "--output=json")

    # The agents never get the token of another role.
    kubectl("create", "secret", "generic", "one-token", "--from-literal=token=all")
    helm("upgrade", *release, "--reuse-values", "--set=agents.enabled=true,agents.namespace=unused,tokens.existingSecret=one-token", succeeds=False)
    assert ("Secret", "unused", "outrigger-token") not in list_objects(cluster, "secrets")

    for values, count in [("full.yaml", 6), ("least.yaml", 1)]:
        helm("upgrade", *release, f"--values={Path(__file__).parent / values}", same_storage)
        objects = list_objects(cluster, "statefulsets,deployments,daemonsets,configmaps,secrets")
        workloads = [one for (_, namespace, _), one in objects.items() if namespace in ["charted", "our-agents"] and "spec" in one]
        assert len(workloads) == count, list(objects)
        if values == "full.yaml":
            assert base64.b64decode(objects["Secret", "our-agents", "outrigger-token"]["data"]["token"]) == b"ingest"
        for workload in workloads:
            check_pod(cluster, workload, objects)
    helm("uninstall", "outrigger", "--namespace=charted")
    claims = json.loads(kubectl("get", "persistentvolumeclaims", "--output=json"))["items"]
    assert [claim["metadata"]["name"] for claim in claims if "deletionTimestamp" not in claim["metadata"]] == ["cache-data", "queue-data"], claims


if __name__ == "__main__":
    with running(Path(sys.argv[1]).resolve()) as started:
        check(started)
        check_chart(started, Path(sys.argv[2]).resolve(), Path(sys.argv[3]).resolve())
