"""A real Kubernetes API server and controller manager, with helm and kubectl, in a network namespace of their own."""

import contextlib
import ctypes
import json
import os

from torture.isolation import system

from . import places, programs
from .certificates import Authority
from .commands import run_program
from .servers import until
from .web import exchange

PACKAGES = {"kubernetes-server": "kube-apiserver", "kubernetes-client": "kubectl", "kubernetes-helm": "helm"}
ADDRESS, PORT, TOKEN = "10.92.0.1", 6443, "token-of-the-test"
CONTROLLERS = "statefulset,endpointslice,disruption,pvc-protection,garbagecollector,root-ca-cert-publisher"
CLONE_NEWNET = 0x40000000


@contextlib.contextmanager
def private_network():
    """Moves this thread, and all that it starts, to a network without a route to the outside. It needs root."""
    libc = ctypes.CDLL(None, use_errno=True)
    with open("/proc/thread-self/ns/net") as original:
        assert libc.unshare(CLONE_NEWNET) == 0, os.strerror(ctypes.get_errno())
        try:
            system("sh", "-ec", f"ip link set lo up; ip address add {ADDRESS}/32 dev lo; "
                   "echo 1 >/proc/sys/net/ipv4/ip_forward")
            yield
        finally:
            assert libc.setns(original.fileno(), CLONE_NEWNET) == 0, os.strerror(ctypes.get_errno())


class APIError(OSError):
    """The API server refused a request."""


class ControlPlane:
    """Use it inside `private_network`. Its store is a single Synod server."""

    def __init__(self, folder):
        self.folder = folder
        self.authority = Authority(folder)
        self.context = self.authority.context()
        paths = {name: os.path.join(programs.FOLDER, "bin", name) for name in ("kube-apiserver", "kube-controller-manager")}
        self.launcher = programs.Launcher(folder, {**paths, "synod": os.path.abspath(places.synod())})
        self.config = self.launcher.write("config", json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {
                "server": f"https://{ADDRESS}:{PORT}", "certificate-authority": self.authority.path}}],
            "users": [{"name": "test", "user": {"token": TOKEN}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))
        os.chmod(self.config, 0o600)

    def start(self):
        certificate, key = self.authority.sign("api", names=f"subjectAltName=IP:{ADDRESS}")
        tokens = self.launcher.write("tokens", f'{TOKEN},admin,1,"system:masters"\n')
        self.launcher.start("synod", "serve", "--apis=etcd", "--unsafe-no-fsync", env={})
        self.launcher.start(
            "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", f"--secure-port={PORT}", f"--bind-address={ADDRESS}",
            f"--advertise-address={ADDRESS}", f"--tls-cert-file={certificate}", f"--tls-private-key-file={key}",
            "--service-cluster-ip-range=10.0.0.0/16", f"--service-account-key-file={key}",
            f"--service-account-signing-key-file={key}", "--service-account-issuer=https://kubernetes.default.svc",
            "--authorization-mode=RBAC", f"--token-auth-file={tokens}", env={})
        until(120, lambda: self.call("GET", "/readyz") == "ok", "the API server is not ready")
        self.launcher.start(
            "kube-controller-manager", f"--kubeconfig={self.config}", "--secure-port=0", "--leader-elect=false",
            f"--controllers={CONTROLLERS}", f"--root-ca-file={self.authority.path}", env={})

    def close(self):
        self.launcher.close()

    def call(self, method, path, body=None):
        """The decoded response. A PATCH is a JSON merge patch."""
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        response = exchange(f"{ADDRESS}:{PORT}", method, path, body and json.dumps(body),
                            {"Authorization": f"Bearer {TOKEN}", "Content-Type": kind}, context=self.context)
        text = response.body.decode()
        if response.status >= 300:
            raise APIError(f"{method} {path}: {response.status} {text}")
        return json.loads(text) if response.headers["Content-Type"] == "application/json" else text

    def define(self, group, kind):
        """Installs a custom resource that accepts any fields."""
        plural = kind.lower() + "s"
        self.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
            "metadata": {"name": f"{plural}.{group}"},
            "spec": {"group": group, "scope": "Namespaced", "names": {"plural": plural, "kind": kind},
                     "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {
                         "type": "object", "x-kubernetes-preserve-unknown-fields": True}}}]}})
        until(30, lambda: self.call("GET", f"/apis/{group}/v1/{plural}") and self.call("GET", f"/apis/{group}/v1"),
              f"{kind} is not served")

    def run(self, program, *arguments, given=None):
        """Runs helm or kubectl, and returns the output. A failure is an AssertionError with the program's message."""
        return run_program(os.path.join(programs.FOLDER, "bin", program), *arguments, input=given, timeout=180,
                           env={"HOME": self.folder, "KUBECONFIG": self.config}, code=0).stdout
