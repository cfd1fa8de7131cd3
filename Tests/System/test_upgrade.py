"""A cluster of three under load is upgraded process by process, and loses nothing.

SYNOD_TEST_EARLIER_BINARY names the binary to upgrade from, of release 0.5 or later. Without it, these tests skip.
SYNOD_TEST_WRITERS is the number of writing clients, 8 by default, and SYNOD_TEST_SEED repeats a run.

All three start as the earlier program. One after the other is stopped with SIGTERM, and started as the new one on the
data that it left; puts go on at all of them, a lease is kept alive, and the history is compacted meanwhile. While both
run, one of each is kept away for longer than the log reaches, and comes back by a checkpoint of the other program.
Every acknowledged put must be there at its revision, the lease as well, and all processes must have the same HashKV.

The same upgrade follows with etcd's authentication, Consul's default deny and ZooKeeper's superuser all turned on, once with
peer mTLS and once without. Afterward a server without peer credentials must be refused.

The upgrade is then repeated with each API secured in turn. After each step, every member must take writes to all four APIs
and compact etcd's history, and an open API must keep the space that it had.

Finally, a cluster with Consul's ACLs is downgraded and upgraded again while all members take writes.
"""

import contextlib
import http.client
import os
import threading

import pytest
from harness import options
from harness.admin import admin
from harness.api_writes import MIXES, QUOTA_BYTES, APIWrites
from harness.certificates import Authority
from harness.consul import Agents, Client
from harness.etcdctl import hash_of_all
from harness.gateway import GatewayError
from harness.put_load import Load, verify
from harness.secured import CONSUL_TOKEN, ETCD_PASSWORD, Mix, Secured
from harness.servers import Cluster, Member, until

EARLIER = os.environ.get("SYNOD_TEST_EARLIER_BINARY")
WRITERS = int(os.environ.get("SYNOD_TEST_WRITERS", "8"))
LEASE, SECONDS = 4711, 5
SNAPSHOT_COUNT = 1000
LOG_FLAGS = [f"--snapshot-count={SNAPSHOT_COUNT}", "--snapshot-catchup-entries=200"]

pytestmark = pytest.mark.skipif(not EARLIER, reason="SYNOD_TEST_EARLIER_BINARY is not set")


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return Authority(str(tmp_path_factory.mktemp("certificates")), signs=["server", "client", "member"])


def of_earlier_release(cluster):
    for member in cluster.members:
        member.binary = EARLIER
    return cluster


class Renewals(threading.Thread):
    """Keeps the lease alive, at whichever member answers."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.cluster, self.stopping = cluster, threading.Event()

    def run(self):
        target = 0
        while not self.stopping.wait(0.5):
            try:
                self.cluster.members[target % 3].gateway.call("/v3/lease/keepalive", {"ID": LEASE}, timeout=1)
            except (OSError, GatewayError):
                target += 1


def keep_away(cluster, load, member):
    """For more entries than the log of the others holds."""
    member.kill()
    load.wait_for(SNAPSHOT_COUNT * 3, 120)
    size = os.path.getsize(member.log)
    member.start()
    cluster.wait_ready(60, [member])
    with open(member.log, errors="replace") as log:
        log.seek(size)
        assert "checkpoint" in log.read(), f"{member.name} came back without a checkpoint"


def upgrade_under_load(cluster, etcdctl_flags=()):
    gateway = cluster.members[0].gateway
    gateway.call("/v3/lease/grant", {"ID": LEASE, "TTL": SECONDS})
    gateway.put("leased", "kept", lease=LEASE)
    led = []
    renewals = Renewals(cluster)
    with Load(cluster, WRITERS, options.seed()) as load:
        renewals.start()
        load.wait_for(200, 30)
        for number, member in enumerate(cluster.members):
            assert member.stop() == 0, member.log_tail()
            member.binary = None
            member.start()
            cluster.wait_ready(60, [member])
            load.wait_for(500, 60)
            led.append(cluster.leader().name)
            if number == 1:
                for kept in (member, cluster.members[2]):
                    keep_away(cluster, load, kept)
        load.wait_for(500, 60)
    renewals.stopping.set()
    renewals.join(5)
    cluster.wait_ready()
    # The lease runs out now, so its key is read before the slow verification of the puts.
    for member in cluster.members:
        found = member.gateway.range("leased").get("kvs", [])
        assert len(found) == 1, f"{member.name} has lost the key of a lease that was renewed"
    count = verify(cluster, load)
    revision = int(cluster.members[0].gateway.range("leased")["header"]["revision"])
    cluster.members[1].gateway.call("/v3/kv/compaction", {"revision": revision, "physical": True})
    state = hash_of_all(cluster, flags=etcdctl_flags)
    print(f"{count} acknowledged puts all there; led after each step: {', '.join(led)}; {state}")


def assert_stranger_is_refused(cluster):
    stranger = Member(cluster, len(cluster.members))
    stranger.told = [f"--join={cluster.members[0].peer_url}"]
    stranger.flags = ["--apis=etcd"]
    if cluster.peer_scheme == "https":
        certificate, key = cluster.authority.sign("application", names="subjectAltName=DNS:application.example.com")
        stranger.flags += [f"--peer-client-cert-file={certificate}", f"--peer-client-key-file={key}"]
    stranger.start()
    try:
        until(60, lambda: not stranger.running, "a server without peer credentials is not refused")
    finally:
        stranger.kill()
    assert "no peer credentials" in stranger.log_tail()


def test_an_upgrade_under_load_loses_nothing():
    with of_earlier_release(Cluster("synod", 3, LOG_FLAGS)) as cluster:
        upgrade_under_load(cluster)


@pytest.mark.parametrize("scheme", ["http", "https"])
def test_a_secured_upgrade_under_load_loses_nothing_and_protects_the_peer_port(authority, scheme):
    mix = Mix(etcd="users", zookeeper="superuser", consul="deny")
    peer_flags = authority.peer_flags if scheme == "https" else []
    cluster = Secured(mix, authority, 3, [*LOG_FLAGS, "--auth-token-ttl=3600", *peer_flags])
    cluster.peer_scheme = scheme
    with of_earlier_release(cluster):
        cluster.enable_etcd_users(lambda path, body: cluster.ask("etcd", "POST", path, body, CONSUL_TOKEN))
        for member in cluster.members:
            member.gateway.token = cluster.etcd_token
        upgrade_under_load(cluster, [f"--user=root:{ETCD_PASSWORD}"])
        assert_stranger_is_refused(cluster)


@pytest.mark.parametrize("mix", MIXES, ids=lambda mix: f"{mix.secured[0]} secured")
def test_every_member_serves_all_apis_after_each_step(authority, mix):
    with of_earlier_release(Secured(mix, authority, size=3, flags=[f"--quota-backend-bytes={QUOTA_BYTES}"])) as cluster:
        first, writes = cluster.members[0], APIWrites(cluster)
        writes.write_to_all(first)
        writes.fill(first, QUOTA_BYTES * 0.3)
        for upgraded in cluster.members:
            assert upgraded.stop() == 0, upgraded.log_tail()
            upgraded.binary = None
            upgraded.start()
            for member in cluster.members:
                until(60, lambda member=member: member.gateway.get("/readyz")[0] == 200, f"{member.name} is not ready")
            for member in cluster.members:
                writes.write_to_all(member)
                writes.compact(member)
        writes.fill(first, QUOTA_BYTES * 0.6)
        writes.verify(cluster.members[-1])


def test_a_downgrade_under_writes_with_acls_loses_nothing():
    stopping, written = threading.Event(), []

    def write(client):
        number = 0
        while not stopping.wait(0.005):
            number += 1
            with contextlib.suppress(OSError, http.client.HTTPException):
                if client.ask("PUT", f"kv/{client.port}/{number}", "x", timeout=5)[0] == 200:
                    written.append((client.port, number))

    def await_writes(clients):
        start = len(written)
        until(60, lambda: {port for port, _ in written[start:]} == {client.port for client in clients}, "a member takes no writes")

    with Agents(3, "--consul-acl=deny", f"--consul-acl-token={CONSUL_TOKEN}") as cluster:
        clients = [Client(cluster.of(member).port, CONSUL_TOKEN) for member in cluster.members]
        writers = [threading.Thread(target=write, args=[client], daemon=True) for client in clients]
        for writer in writers:
            writer.start()
        try:
            await_writes(clients)
            admin(cluster.members[0], "settings", "set", "downgrade-target", "0.5")
            for binary in [EARLIER, None]:
                for member in cluster.members:
                    assert member.stop() == 0, member.log_tail()
                    member.binary = binary
                    member.start()
                    await_writes(clients)
            admin(cluster.members[0], "settings", "reset", "downgrade-target")
            await_writes(clients)
        finally:
            stopping.set()
            for writer in writers:
                writer.join()
        for client in clients:
            assert {f"{port}/{number}" for port, number in written} <= set(client.get("kv/?keys"))
