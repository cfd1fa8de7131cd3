"""A running Kubernetes control plane moves from etcd to Synod behind a load balancer, and back.

SYNOD_TEST_STORE_MB sets the size of the store."""

import contextlib
import http.client
import json
import os
import shutil
import socket
import ssl
import subprocess
import threading
import time
import types

from harness import migration, places, programs
from harness.certificates import Authority
from harness.kubernetes import PACKAGES, TOKEN, ControlPlane, config_map
from harness.migration import PATIENCE, migrate
from harness.relay import Relay
from harness.servers import Cluster, free_port, until

STORE_MB = int(os.environ.get("SYNOD_TEST_STORE_MB", "50"))
MAX_PAUSE_SECONDS = 5


class LoadBalancer(Relay):
    """Sends connections to one member whose /health succeeds, and closes them when that check fails."""

    def __init__(self, members):
        self.endpoint, self.members = f"127.0.0.1:{(port := free_port())}", members
        super().__init__(port, members[0].client_port)
        threading.Thread(target=self.check, daemon=True).start()

    @staticmethod
    def is_healthy(member):
        try:
            return member.gateway.get("/health")[0] == 200
        except (OSError, http.client.HTTPException):
            return False

    def check(self):
        current = self.members[0]
        while not self._closed:
            time.sleep(0.25)
            if self.is_healthy(current) or not (other := next(filter(self.is_healthy, self.members), None)):
                continue
            current, self.target = other, other.client_port
            with self._lock:
                for end in [end for connection in self._connections for end in (connection.near, connection.far)]:
                    with contextlib.suppress(OSError):
                        end.shutdown(socket.SHUT_RDWR)


@contextlib.contextmanager
def creating(plane, prefix):
    """Creates objects while it is open. Yields the name, resourceVersion and time of each that was acknowledged."""
    created, is_over = [], threading.Event()

    def create():
        link = http.client.HTTPSConnection("127.0.0.1", plane.port, timeout=60, context=ssl._create_unverified_context())
        number = 0
        while not is_over.wait(0.02):
            number += 1
            body = json.dumps(config_map(f"-{prefix}-{number}", "default"))
            headers = {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"}
            link.request("POST", "/api/v1/namespaces/default/configmaps", body, headers)
            response = link.getresponse()
            metadata = json.loads(response.read())["metadata"]
            if response.status == 201:
                created.append((metadata["name"], int(metadata["resourceVersion"]), time.monotonic()))

    thread = threading.Thread(target=create, daemon=True)
    thread.start()
    try:
        until(PATIENCE, lambda: len(created) > 20, "no objects are created")
        yield created
        count = len(created)
        until(PATIENCE, lambda: len(created) > count + 50, "no more objects are created")
    finally:
        is_over.set()
        thread.join(PATIENCE)


def move_back(source, target, authority, folder):
    environment = {**os.environ, **authority.environment(), "ETCDCTL_API": "3"}

    def etcdctl(*words):
        subprocess.run([places.etcdctls()["3.5"], *words], env=environment, check=True, capture_output=True, timeout=600)

    etcdctl(f"--endpoints=https://{target.members[0].endpoint}", "snapshot", "save", f"{folder}/back.db")
    target.kill()
    for member in source.members:
        shutil.rmtree(member.directory)
        etcdctl(
            "snapshot", "restore", f"{folder}/back.db", f"--data-dir={member.directory}", f"--name={member.name}",
            "--initial-cluster=" + ",".join(f"{each.name}={each.peer_url}" for each in source.members),
            f"--initial-advertise-peer-urls={member.peer_url}")
    for member in source.members:
        member.start()
    source.wait_ready(300)


def test_a_control_plane_moves_while_objects_are_created(tmp_path):
    binaries = os.path.dirname(programs.ensure(PACKAGES)["kubernetes-server"])
    authority = Authority(str(tmp_path), asks_clients=False, signs=["server", "client"])
    flags = [f"--quota-backend-bytes={8 << 30}"]
    with contextlib.ExitStack() as stack:
        source = stack.enter_context(Cluster("etcd-3.5", 3, flags, encryption=authority))
        target = stack.enter_context(Cluster("synod", 3, flags, encryption=authority))
        for number in range(2 * STORE_MB):
            source.members[0].gateway.put(f"/filler/{number}", os.urandom(500_000), timeout=60)
        started = time.monotonic()
        migration.start(target.members[0], "etcd", source.endpoints, f"--source-cacert={authority.path}", seconds=900)
        loaded = time.monotonic() - started
        balancer = LoadBalancer(source.members + target.members)
        stack.callback(balancer.close)
        plane = ControlPlane(types.SimpleNamespace(members=[balancer]), authority, str(tmp_path), binaries)
        stack.callback(plane.close)
        plane.begin()

        with creating(plane, "moving") as created:
            started = time.monotonic()
            migrate(target.members[0], "cutover", "--yes")
            took = time.monotonic() - started
        source.kill()
        pause = max(later[2] - earlier[2] for earlier, later in zip(created, created[1:]))
        print(f"{STORE_MB} MB: loaded in {loaded:.0f} s, cutover with verification {took:.1f} s, longest pause {pause:.2f} s")
        assert pause < MAX_PAUSE_SECONDS
        plane.deploy(5)

        # The controllers are the only writers now.
        for process in plane.processes[1:]:
            process.kill()
        move_back(source, target, authority, tmp_path)
        with creating(plane, "back") as later:
            pass
        versions = [version for _, version, _ in created + later]
        assert versions == sorted(set(versions))
        listed = json.loads(plane.kubectl("get", "configmaps", "-o=json"))["items"]
        stored = {item["metadata"]["name"]: int(item["metadata"]["resourceVersion"]) for item in listed}
        assert [each for each in created + later if stored.get(each[0]) != each[1]] == []
