"""The leader of a large store keeps its log for a frozen follower, within --max-follower-log-bytes."""

import signal

from harness.servers import Cluster, log, metric, until
from test_store_repair import FLUSHES

VALUE = "v" * 1_000_000
FLAGS = ["--snapshot-count=5", "--snapshot-catchup-entries=2", "--election-timeout=3000", "--max-follower-log-bytes=60000000"]


def needs_checkpoint(leader, follower, puts):
    follower.signal(signal.SIGSTOP)
    for number in range(puts):
        leader.gateway.put(f"missed/{number}", VALUE, timeout=60)
    flushes = metric(leader, FLUSHES)

    def has_trimmed():
        # The first flush to end may have begun before the last put, and the trim follows the second.
        leader.gateway.put("tick", "")
        return metric(leader, FLUSHES) >= flushes + 3

    until(120, has_trimmed, "the leader does not flush its store")
    follower.signal(signal.SIGCONT)
    until(120, lambda: follower.gateway.range(f"missed/{puts - 1}", keys_only=True).get("kvs"), "the follower lags")
    return "receiving a checkpoint" in log(follower)


def test_frozen_follower():
    with Cluster("synod", 3, FLAGS) as cluster:
        leader, follower, *_ = cluster.roles()
        for number in range(275):
            leader.gateway.put(f"fill/{number}", VALUE, timeout=60)
            # It must not need a checkpoint before the store is large.
            follower.gateway.range("tick", timeout=60)
        assert not needs_checkpoint(leader, follower, puts=40)
        assert needs_checkpoint(leader, follower, puts=100)
