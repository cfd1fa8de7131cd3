#!/usr/bin/env python3
"""A cluster of three under load is upgraded process by process, and loses nothing.

    upgrade.py --from BINARY [--writers 8] [--seed N] [--only load|secured-load|apis]

All three start as the earlier program. One after the other is stopped with SIGTERM, and started as the new one on the
data that it left; puts go on at all of them, a lease is kept alive, and the history is compacted meanwhile. While both
run, one of each is kept away for longer than the log reaches, and comes back by a checkpoint of the other program.
Every acknowledged put must be there at its revision, the lease as well, and all processes must have the same HashKV.

The same upgrade follows with etcd's authentication, Consul's default deny and ZooKeeper's superuser all turned on, once with
peer mTLS and once without. Afterward a server without peer credentials must be refused.

The upgrade is then repeated with each API secured in turn. After each step, every member must take writes to all four APIs
and compact etcd's history, and an open API must keep the space that it had.
"""

import argparse
import os
import random
import subprocess
import sys
import tempfile
import threading

from harness.api_writes import MIXES, QUOTA_BYTES, APIWrites, make_authority
from harness.gateway import GatewayError
from harness.report import Report, expect
from harness.secured import CONSUL_TOKEN, ETCD_PASSWORD, Mix, Secured
from harness.servers import Cluster, Member, until
from leader_faults import Load, hash_of_all, verify

LEASE, SECONDS = 4711, 5
SNAPSHOT_COUNT = 1000
LOG_FLAGS = [f"--snapshot-count={SNAPSHOT_COUNT}", "--snapshot-catchup-entries=200"]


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
        expect("checkpoint" in log.read(), f"{member.name} came back without a checkpoint")


def upgrade(cluster, options, etcdctl_flags=()):
    gateway = cluster.members[0].gateway
    gateway.call("/v3/lease/grant", {"ID": LEASE, "TTL": SECONDS})
    gateway.put("leased", "kept", lease=LEASE)
    led = []
    renewals = Renewals(cluster)
    with Load(cluster, options.writers, options.seed) as load:
        renewals.start()
        load.wait_for(200, 30)
        for number, member in enumerate(cluster.members):
            code = member.stop()
            expect(code == 0, f"{member.name} ended with {code}")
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
        expect(len(found) == 1, f"{member.name} has lost the key of a lease that was renewed")
    count = verify(cluster, load)
    revision = int(cluster.members[0].gateway.range("leased")["header"]["revision"])
    cluster.members[1].gateway.call("/v3/kv/compaction", {"revision": revision, "physical": True})
    state = hash_of_all(cluster, flags=etcdctl_flags)
    return f"{count} acknowledged puts all there; led after each step: {', '.join(led)}; {state}"


def upgrade_secured_under_load(cluster, options):
    cluster.enable_etcd_users(lambda path, body: cluster.ask("etcd", "POST", path, body, CONSUL_TOKEN))
    for member in cluster.members:
        member.gateway.token = cluster.etcd_token
    outcome = upgrade(cluster, options, [f"--user=root:{ETCD_PASSWORD}"])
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
    expect("no peer credentials" in stranger.log_tail(), stranger.log_tail())
    return outcome


def upgrade_secured(mix, authority, earlier):
    cluster = Secured(mix, authority, size=3, flags=[f"--quota-backend-bytes={QUOTA_BYTES}"])
    for member in cluster.members:
        member.binary = earlier
        # Release 0.3 has no admin API.
        member.flags = [flag for flag in member.flags if not flag.startswith("--listen-admin")]
    with cluster:
        first, writes = cluster.members[0], APIWrites(cluster)
        writes.write_to_all(first)
        # A member of release 0.4 gives an open API a sixth of the storage quota, and does not let it compact.
        version = subprocess.run([earlier, "version"], capture_output=True, text=True, timeout=60, check=True).stdout
        is_restricted = version.startswith("synod 0.4.")
        writes.fill(first, QUOTA_BYTES * (0.1 if is_restricted else 0.3))
        for upgraded in cluster.members:
            expect(upgraded.stop() == 0, f"{upgraded.name} did not end cleanly")
            upgraded.binary = None
            upgraded.start()
            for member in cluster.members:
                until(60, lambda member=member: member.gateway.get("/readyz")[0] == 200, f"{member.name} is not ready")
            for member in cluster.members:
                writes.write_to_all(member)
                if not (is_restricted and member.binary and mix.etcd == "open"):
                    writes.compact(member)
        writes.fill(first, QUOTA_BYTES * 0.6)
        writes.verify(cluster.members[-1])
        return f"{len(writes.written)} writes to each API; the open {writes.open_api} API holds {writes.filled_bytes} bytes"


def check_under_load(report, name, steps, cluster, options):
    for member in cluster.members:
        member.binary = options.earlier
    with cluster:
        report.check(name, steps, cluster, options)
        if report.failed:
            for member in cluster.members:
                print(f"--- the end of the log of {member.name} ---\n{member.log_tail()}")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--from", dest="earlier", required=True, metavar="BINARY")
    parser.add_argument("--writers", type=int, default=8)
    parser.add_argument("--seed", type=int, default=random.SystemRandom().getrandbits(32))
    parser.add_argument("--only", choices=["load", "secured-load", "apis"], help="run one of the three parts")
    options = parser.parse_args()
    print(f"upgrade from {options.earlier}, seed {options.seed}")
    report = Report("upgrade")
    if options.only in (None, "load"):
        check_under_load(report, "process by process, under load", upgrade, Cluster("synod", 3, LOG_FLAGS), options)
    with tempfile.TemporaryDirectory() as folder:
        authority = make_authority(folder)
        authority.sign("member")
        for scheme, flags in [("http", []), ("https", authority.peer_flags)] if options.only in (None, "secured-load") else []:
            mix = Mix(etcd="users", zookeeper="superuser", consul="deny")
            cluster = Secured(mix, authority, 3, [*LOG_FLAGS, "--auth-token-ttl=3600", *flags])
            cluster.peer_scheme = scheme
            check_under_load(report, f"secured, with {scheme} peers, under load", upgrade_secured_under_load, cluster, options)
        for mix in MIXES if options.only in (None, "apis") else []:
            report.check(f"with {mix.secured[0]} secured", upgrade_secured, mix, authority, options.earlier)
    return report.close()


if __name__ == "__main__":
    sys.exit(main())
