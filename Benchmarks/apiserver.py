"""Starts a real kube-apiserver, and sends it what kubelets, controllers and kubectl send in a running cluster."""

import datetime
import json
import ssl
import subprocess
import urllib.request
import uuid
from typing import Any

from harness import programs
from harness.servers import free_port, until

TOKEN = "token-of-the-benchmark"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
PODS, EVENTS = "/api/v1/namespaces/default/pods", "/api/v1/namespaces/default/events"
# Lists of events reach the store, because they have no watch cache. This many need a second page of 500.
EVENT_COUNT = 510
OBJECT_COUNT = 10


def now() -> str:
    return datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


def node_name(number: int) -> str:
    return f"cluster-default-pool-1a2b3c4d-{number:08}"


def pod_name(number: int) -> str:
    return f"web-7c5ddbdf54-{number:08}"


def pod(number: int) -> dict[str, Any]:
    """A pod of a deployment with an application container and a sidecar."""
    containers = [{
        "name": name, "image": f"registry.example.org/team/{name}:1.2.3",
        "ports": [{"name": name, "containerPort": port}],
        "env": [{"name": f"SETTING_NUMBER_{index}", "value": f"the-value-of-setting-{index}"} for index in range(20)],
        "resources": {"requests": {"cpu": "100m", "memory": "128Mi"}, "limits": {"memory": "256Mi"}},
        "readinessProbe": {"httpGet": {"path": "/ready", "port": port}},
        "livenessProbe": {"httpGet": {"path": "/live", "port": port}},
    } for name, port in (("web", 8080), ("proxy", 15000))]
    return {"metadata": {"name": pod_name(number), "labels": {"app": "web", "pod-template-hash": "7c5ddbdf54"}},
            "spec": {"containers": containers}}


def running_status() -> dict[str, Any]:
    conditions = ("PodReadyToStartContainers", "Initialized", "Ready", "ContainersReady", "PodScheduled")
    return {
        "phase": "Running", "hostIP": "10.1.2.3", "podIP": "10.4.5.6", "startTime": now(),
        "conditions": [{"type": name, "status": "True", "lastTransitionTime": now()} for name in conditions],
        "containerStatuses": [{
            "name": name, "ready": True, "started": True, "restartCount": 0, "state": {"running": {"startedAt": now()}},
            "image": f"registry.example.org/team/{name}:1.2.3", "containerID": "containerd://" + "c" * 64,
            "imageID": f"registry.example.org/team/{name}@sha256:" + "d" * 64} for name in ("web", "proxy")]}


class APIServer:
    """The launcher owns the process, and its folder receives the files and the log."""

    def __init__(self, launcher: programs.Launcher, etcd_port: int) -> None:
        self.port, key = free_port(), f"{launcher.folder}/accounts.key"
        subprocess.run(["openssl", "genrsa", "-out", key, "2048"], check=True, capture_output=True)
        tokens = launcher.write("tokens", f'{TOKEN},admin,1,"system:masters"\n')
        launcher.start(
            "kubernetes-server", f"--etcd-servers=http://127.0.0.1:{etcd_port}", f"--secure-port={self.port}",
            "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
            f"--cert-dir={launcher.folder}/certificates", "--service-cluster-ip-range=10.0.0.0/16",
            f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}",
            "--service-account-issuer=https://kubernetes.default.svc", f"--token-auth-file={tokens}",
            "--disable-admission-plugins=ServiceAccount", "--etcd-compaction-interval=3s",
            "--etcd-count-metric-poll-period=3s")
        # The API server signs its own certificate when it starts.
        context = ssl.create_default_context()
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        self.opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
        for namespace in ("default", "kube-node-lease"):
            path = f"/api/v1/namespaces/{namespace}"
            until(120, lambda path=path: self.call("GET", path), "kube-apiserver is not ready")

    def call(self, method: str, path: str, body: dict[str, Any] | None = None) -> Any:
        content_type = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
        request = urllib.request.Request(
            f"https://127.0.0.1:{self.port}{path}", json.dumps(body).encode() if body else None, method=method,
            headers={"Authorization": f"Bearer {TOKEN}", "Content-Type": content_type, "User-Agent": "kubelet"})
        with self.opener.open(request, timeout=30) as response:
            return json.load(response)

    def renew_leases(self) -> None:
        for name in map(node_name, range(OBJECT_COUNT)):
            owner = {"apiVersion": "v1", "kind": "Node", "name": name, "uid": str(uuid.uuid4())}
            lease = self.call("POST", LEASES, {
                "metadata": {"name": name, "ownerReferences": [owner]},
                "spec": {"holderIdentity": name, "leaseDurationSeconds": 40, "renewTime": now()}})
            for _ in range(10):
                lease["spec"]["renewTime"] = now()
                lease = self.call("PUT", f"{LEASES}/{name}", lease)

    def run_pods(self) -> None:
        """Each pod is created, bound to a node, reported as running, and deleted gracefully."""
        for number in range(OBJECT_COUNT):
            path = f"{PODS}/{pod_name(number)}"
            self.call("POST", PODS, pod(number))
            self.call("POST", f"{path}/binding", {"metadata": {"name": pod_name(number)}, "target": {"name": node_name(0)}})
            self.call("PATCH", f"{path}/status", {"status": running_status()})
            self.call("DELETE", path)
            self.call("DELETE", f"{path}?gracePeriodSeconds=0")

    def record_events(self) -> None:
        for number in range(EVENT_COUNT):
            self.call("POST", EVENTS, {
                "metadata": {"name": f"{pod_name(number)}.{number:016x}"}, "type": "Normal", "reason": "Pulled", "count": 1,
                "message": 'Container image "registry.example.org/team/web:1.2.3" already present on machine',
                "involvedObject": {"apiVersion": "v1", "kind": "Pod", "namespace": "default", "name": pod_name(number),
                                   "uid": str(uuid.uuid4()), "resourceVersion": "1234567",
                                   "fieldPath": "spec.containers{web}"},
                "source": {"component": "kubelet", "host": node_name(0)}, "firstTimestamp": now(), "lastTimestamp": now(),
                "reportingComponent": "kubelet", "reportingInstance": node_name(0)})

    def list_in_pages(self) -> None:
        for path in (LEASES, PODS, EVENTS):
            page = self.call("GET", f"{path}?limit=500")
            while token := page["metadata"].get("continue"):
                page = self.call("GET", f"{path}?limit=500&continue={token}")
