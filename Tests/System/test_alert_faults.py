"""Each fault of `make torture` that stops writes or costs a voter raises an alert, and `doctor` names its cause first.

The members do not restore votes here, because a fault that heals within seconds needs no alert.
"""

import random
import shutil
import signal
import time

import pytest
from harness import places
from harness.alerts import Monitor, scrape
from harness.namespaces import isolated
from harness.servers import until
from torture import damage, health, isolation, wal
from torture.clients.etcd import gateway
from torture.cluster import Cluster
from torture.filler import fill_wal
from torture.member import ETCD_PORT
from torture.scenarios import SNAPSHOT_AGE_SECONDS
from torture.schedule import KINDS

# These leave all voters healthy.
HARMLESS = {"clock", "client-partition"}


class Trial:
    """A new, healthy cluster, with one method for each fault."""

    def __init__(self, cluster, is_grown=False):
        self.cluster = cluster
        self.victim, self.observer, self.third = cluster.members
        self.form(is_grown)

    def form(self, is_grown):
        self.cluster.network.heal()
        self.cluster.erase(is_grown)
        self.victim.disk.free()
        self.cluster.start()
        problem = health.wait_for(90, lambda: health.voter_problem(self.cluster), 0.5)
        assert not problem, problem
        self.monitor = Monitor([f"{address}:{ETCD_PORT}" for address in self.cluster.addresses])

    def expect(self, alert, check, at=None, culprit=None):
        at = at or self.observer
        self.monitor.expect(alert, check, culprit or self.victim.name, at.disk.data, at.host.enter)

    def write(self):
        def put():
            with gateway(self.victim.host.address) as client:
                client.put("key", str(time.monotonic_ns()))

        problem = health.wait_for(60, put, 0.5)
        assert not problem, problem

    def cut(self, peer):
        self.cluster.network.drop(self.victim.host, peer.host)
        self.cluster.network.drop(peer.host, self.victim.host)

    def take_snapshot(self):
        shutil.rmtree(self.victim.disk.path / "snapshot", ignore_errors=True)
        until(60, (self.victim.disk.data / "origin").exists, "the member has not marked its directory")
        with self.victim.frozen():
            self.victim.disk.take_snapshot()
        self.write()
        time.sleep(SNAPSHOT_AGE_SECONDS)

    def roll_back(self, is_block_level=True):
        self.victim.stop()
        self.victim.disk.roll_back(is_block_level)
        self.victim.start()

    def roll_back_without_witness(self, is_block_level):
        self.observer.stop()
        self.take_snapshot()
        self.third.stop()
        self.roll_back(is_block_level)
        self.observer.start()

    def kill(self):
        self.victim.stop()
        self.expect("SynodToleratesNoFailure", "member-down")
        self.third.stop()
        self.expect("SynodHasNoLeader", "member-down")
        self.observer.stop()
        self.monitor.expect("SynodLosesQuorum")

    def pause(self):
        self.victim.send_signal(signal.SIGSTOP)
        self.expect("SynodToleratesNoFailure", "member-down")

    def partition(self):
        self.cut(self.observer)
        for member in self.cluster.members:
            self.expect("SynodVoterIsUnhealthy", "partition", at=member)

    def long_partition(self):
        """No member can tell an isolated peer from one that is down, so the remedy covers both."""
        self.cut(self.observer)
        self.cut(self.third)
        self.expect("SynodHasNoLeader", "member-down")

    def one_way(self):
        for peer in self.observer, self.third:
            self.cluster.network.drop(self.victim.host, peer.host)
        self.expect("SynodHasNoLeader", "member-down")

    def full_disk(self):
        self.victim.disk.fill()
        fill_wal(self.observer.host.address, wal.SEGMENT_BYTES)
        for alert in "SynodDiskFillsUp", "SynodDiskIsFull", "SynodToleratesNoFailure":
            self.expect(alert, "disk-full")

    def wipe(self):
        self.victim.stop()
        self.victim.disk.wipe()
        self.victim.start()
        self.expect("SynodMemberHasNoVote", "lost-vote")

    wipe_first = wipe

    def flip(self):
        self.write()
        self.cluster.stop()
        records = wal.records(min(self.victim.disk.data.glob("log/*.wal")))
        damage.flip_in_record(records[len(records) // 2], random.Random(0))
        self.victim.start()
        self.expect("SynodWALRepairWaits", "wal-repair", at=self.victim)

    def rollback(self):
        self.take_snapshot()
        self.roll_back()
        self.expect("SynodMemberHasNoVote", "lost-vote")

    def rollback_down(self):
        self.take_snapshot()
        self.third.stop()
        self.roll_back()
        self.expect("SynodHasNoLeader", "lost-vote")

    def rollback_copy(self):
        self.roll_back_without_witness(is_block_level=False)
        self.expect("SynodHasNoLeader", "copied-directory")

    def rollback_unseen(self):
        self.roll_back_without_witness(is_block_level=True)
        self.write()
        self.third.start()
        self.expect("SynodAlarmIsRaised", "alarm", culprit="CORRUPT")

    def foreign_store(self):
        """The store is from an earlier cluster with the same flags."""
        disk = self.victim.disk
        self.victim.stop(signal.SIGTERM)
        (disk.data / "store-1").rename(disk.path / "foreign")
        self.form(is_grown=False)
        self.write()
        self.victim.stop(signal.SIGTERM)
        shutil.rmtree(disk.data / "store-1")
        (disk.path / "foreign").rename(disk.data / "store-1")
        self.victim.start()
        self.expect("SynodMemberHasNoVote", "lost-vote")
        until(60, lambda: scrape(self.monitor.endpoints[1]).get("synod_members_without_vote"), "a peer counts it as healthy")


@pytest.mark.skipif(not shutil.which("promtool"), reason="promtool is not on this machine")
@pytest.mark.parametrize("kind", [kind for kind in [*KINDS, "foreign-store"] if kind not in HARMLESS])
@isolated(*isolation.namespace_command())
def test_a_fault_raises_an_alert(kind, tmp_path):
    if not isolation.is_available():
        pytest.skip("virtual network devices cannot be created here")
    flags = ["--auto-restore-votes=false", "--heartbeat-interval=100", "--election-timeout=1000"]
    cluster = Cluster(places.synod(), tmp_path, flags, has_tmpfs=True)
    getattr(Trial(cluster, is_grown=kind == "wipe-first"), kind.replace("-", "_"))()
