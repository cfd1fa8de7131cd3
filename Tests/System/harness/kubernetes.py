"""The API server, controller manager and scheduler of Kubernetes on a cluster, and workloads for them."""

import concurrent.futures
import contextlib
import json
import os
import subprocess
import time

from .commands import run_program
from .servers import free_port, until

PACKAGES = {"kubernetes-server": "kube-apiserver", "kubernetes-client": "kubectl"}
NODES, TOKEN = ("n1", "n2", "n3"), "token-of-the-test"
WIDGETS = {
    "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
    "metadata": {"name": "widgets.example.org"},
    "spec": {"group": "example.org", "scope": "Namespaced", "names": {"plural": "widgets", "kind": "Widget"},
             "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {
                 "type": "object", "x-kubernetes-preserve-unknown-fields": True}}}]}}


def a_list(items): return {"apiVersion": "v1", "kind": "List", "items": items}


def config_map(number, space):
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": f"c{number}", "namespace": space},
            "data": {"x": str(number) * 100}}


class ControlPlane:
    def __init__(self, cluster, authority, folder, bin_folder):
        self.cluster, self.folder, self.bin = cluster, folder, bin_folder
        self.processes, self.port = [], free_port()
        subprocess.run(["openssl", "genrsa", "-out", self.file("accounts.key"), "2048"], check=True, capture_output=True)
        self.write("tokens", f'{TOKEN},admin,1,"system:masters"\n')
        self.write("config", json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "all",
            "clusters": [{"name": "all", "cluster": {"server": f"https://127.0.0.1:{self.port}",
                                                     "insecure-skip-tls-verify": True}}],
            "users": [{"name": "all", "user": {"token": TOKEN}}],
            "contexts": [{"name": "all", "context": {"cluster": "all", "user": "all"}}]}))
        self.start(
            "kube-apiserver", "--etcd-servers=" + ",".join(f"https://{member.endpoint}" for member in cluster.members),
            f"--etcd-cafile={authority.path}", f"--etcd-certfile={authority.file('client.pem')}",
            f"--etcd-keyfile={authority.file('client.key')}", f"--secure-port={self.port}", "--bind-address=127.0.0.1",
            "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", f"--cert-dir={self.file('certificates')}",
            "--service-cluster-ip-range=10.0.0.0/16", f"--service-account-key-file={self.file('accounts.key')}",
            f"--service-account-signing-key-file={self.file('accounts.key')}", "--authorization-mode=RBAC",
            "--service-account-issuer=https://kubernetes.default.svc", f"--token-auth-file={self.file('tokens')}")

    def file(self, name): return os.path.join(self.folder, name)

    def write(self, name, text):
        with open(self.file(name), "w") as file:
            file.write(text)

    def start(self, program, *arguments):
        with open(self.file(f"{program}.log"), "wb") as log:
            self.processes.append(subprocess.Popen(
                [os.path.join(self.bin, program), *arguments], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                start_new_session=True))

    def close(self):
        for process in reversed(self.processes):
            if process.poll() is None:
                process.kill()
                process.wait()

    def kubectl(self, *arguments, given=None, timeout=300):
        """What it prints. It reads `given` as JSON from its standard input."""
        return run_program(os.path.join(self.bin, "kubectl"), f"--kubeconfig={self.file('config')}", *arguments,
                           input=json.dumps(given) if given else None, timeout=timeout,
                           env={**os.environ, "HOME": self.folder}, code=0).stdout

    def succeeds(self, *arguments, given=None):
        with contextlib.suppress(AssertionError, subprocess.TimeoutExpired):
            self.kubectl(*arguments, given=given, timeout=20)
            return True
        return False

    # What is to be seen.

    def begin(self):
        until(60, lambda: self.succeeds("get", "--raw=/readyz"), "the API server is not ready")
        # The nodes' heartbeats are not missed for an hour.
        self.start("kube-controller-manager", f"--kubeconfig={self.file('config')}", "--secure-port=0",
                   "--node-monitor-grace-period=1h",
                   f"--service-account-private-key-file={self.file('accounts.key')}")
        self.start("kube-scheduler", f"--kubeconfig={self.file('config')}", "--secure-port=0")
        room = {"cpu": "1000", "memory": "1000Gi", "pods": "10000"}
        for name in NODES:
            self.kubectl("create", "-f", "-", given={"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}})
            self.kubectl("patch", "node", name, "--subresource=status", "--type=merge", "--patch", json.dumps(
                {"status": {"capacity": room, "allocatable": room, "conditions": [{"type": "Ready", "status": "True"}]}}))

    def pods_on_nodes(self, image):
        lines = self.kubectl("get", "pods", "--no-headers", "-o=custom-columns=N:.spec.nodeName,I:.spec.containers[0].image")
        return sum(line.split()[0] in NODES and line.split()[1] == image for line in lines.splitlines())

    def deploy(self, count):
        self.kubectl("create", "deployment", "web", "--image=first", f"--replicas={count}")
        until(120, lambda: self.pods_on_nodes("first") == count, f"{count} pods are not all on nodes")

    def roll(self, count):
        """As no pod is ever ready, a deployment that may do without all of them is given another image."""
        self.kubectl("patch", "deployment", "web", "--type=merge", "--patch", json.dumps(
            {"spec": {"strategy": {"rollingUpdate": {"maxUnavailable": "100%"}}}}))
        self.kubectl("set", "image", "deployment/web", "*=second")
        until(120, lambda: self.pods_on_nodes("second") == count, f"{count} pods do not have the new image")

    def objects(self, name, count, at_once):
        """They are made in a few seconds, read in pages, and go with their name spaces."""
        spaces = [f"{name}{number}" for number in range(at_once)]
        for space in spaces:
            self.kubectl("create", "namespace", space)
        start, cpu = time.monotonic(), self.cpu_seconds
        with concurrent.futures.ThreadPoolExecutor(at_once) as pool:
            for made in [pool.submit(self.make, space, count // at_once) for space in spaces]:
                made.result()
        took = time.monotonic() - start
        for space in spaces:
            names = self.kubectl("get", "configmaps", f"--namespace={space}", "--chunk-size=100", "-o=name").split()
            # One is made by the controller manager, in time.
            own = [name for name in names if name != "configmap/kube-root-ca.crt"]
            wanted = [f"configmap/c{number}" for number in range(count // at_once)]
            assert sorted(own) == sorted(wanted), f"{len(own)} of {len(wanted)} objects are listed"
        self.kubectl("delete", "namespace", *spaces, "--wait=true")
        memory = max(member.reading("VmHWM") for member in self.cluster.members if member.running) // 1024
        return (f"{count / took:.0f} made a second; {self.cpu_seconds - cpu:.1f} s of the store's CPU for all of it, "
                f"a process of it takes {memory} MiB")

    def make(self, space, count):
        given = a_list([config_map(number, space) for number in range(count)])
        self.kubectl("create", "--validate=false", "-f", "-", given=given, timeout=600)

    @property
    def cpu_seconds(self): return sum(member.cpu_seconds() for member in self.cluster.members if member.running)

    def widgets(self):
        """A kind of one's own, and somebody who waits for a change."""
        self.kubectl("create", "-f", "-", given=WIDGETS)
        self.kubectl("wait", "--for=condition=Established", "crd/widgets.example.org", "--timeout=30s")
        one = {"apiVersion": "example.org/v1", "kind": "Widget", "metadata": {"name": "one"}, "colour": "red"}
        until(30, lambda: self.succeeds("create", "-f", "-", given=one), "no widget can be made")
        waiting = subprocess.Popen(
            [os.path.join(self.bin, "kubectl"), f"--kubeconfig={self.file('config')}", "wait", "widget/one",
             "--for=jsonpath={.colour}=blue", "--timeout=30s"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.kubectl("patch", "widget", "one", "--type=merge", "--patch", '{"colour": "blue"}')
        text, _ = waiting.communicate(timeout=40)
        assert waiting.returncode == 0, f"who waited was not told: {text}"

    def reads_from_cache(self):
        """Lists come from the API server's cache, since the store tells watches how far they are."""
        pages = [line for line in self.kubectl("get", "--raw=/metrics").splitlines()
                 if line.startswith("apiserver_watch_cache_consistent_read_total")]
        good = sum(float(line.split()[-1]) for line in pages if 'success="true"' in line)
        every = sum(float(line.split()[-1]) for line in pages)
        assert good > 0 and good >= 0.99 * every, f"{good:.0f} of {every:.0f} lists come from the cache"
        return f"{good:.0f} of {every:.0f} lists"
