"""What clients see while a member is away, and when it returns."""

import re
import urllib.error
import urllib.request

import pytest
from harness.gateway import GatewayError
from harness.servers import Cluster, free_port, log, metric, until
from test_store_comparison import alarms

QUOTA = 2 << 20
IN_USE = "etcd_mvcc_db_total_size_in_use_in_bytes"


def test_member_that_missed_the_recovery_from_nospace_does_not_raise_the_alarm_again():
    with Cluster("synod", 3, [f"--quota-backend-bytes={QUOTA}"]) as cluster:
        leader, absent, *_ = cluster.roles(60)
        running = [member for member in cluster.members if member is not absent]

        def is_full():
            try:
                leader.gateway.put("big", "x" * 500_000)
            except GatewayError:
                pass
            return len(alarms(leader)) == 3
        until(60, is_full, "not every member raises the alarm")
        cause = re.search(rf"raising the NOSPACE alarm: the store uses (\d+) bytes, more than its quota of {QUOTA} ", log(absent))
        assert cause and int(cause[1]) > QUOTA
        absent.stop()

        revision = leader.gateway.delete("big")["header"]["revision"]
        leader.gateway.call("/v3/kv/compaction", {"revision": revision, "physical": True})
        for member in running:
            until(60, lambda member=member: member.gateway.call("/v3/maintenance/defragment", {}) is not None
                  and metric(member, IN_USE) < QUOTA / 2, "the store does not shrink")
        for alarm in alarms(leader):
            leader.gateway.call("/v3/maintenance/alarm", {**alarm, "action": "DEACTIVATE"})

        raised = log(absent).count("raising the NOSPACE alarm")
        absent.start()
        until(60, lambda: absent.gateway.put("greeting", "hello", timeout=2), "writes stay refused")
        assert not alarms(leader) and log(absent).count("raising the NOSPACE alarm") == raised


@pytest.mark.parametrize("was_used", [False, True])
def test_consul_read_without_a_leader_says_so(was_used):
    """The first request to the Consul API writes its initial state, so the two cases take different paths."""
    with Cluster("synod", 2, ["--election-timeout=500", "--heartbeat-interval=50"]) as cluster:
        member, port = cluster.members[0], free_port()
        member.flags = [f"--listen-consul=127.0.0.1:{port}"]
        url = f"http://127.0.0.1:{port}/v1"
        member.stop()
        if was_used:
            member.start()
            until(60, lambda: urllib.request.urlopen(f"{url}/catalog/nodes", timeout=30).read(), "no response")
        cluster.members[1].stop()
        if not was_used:
            member.start()
        until(60, lambda: urllib.request.urlopen(f"{url}/status/leader", timeout=30).read().strip() == b'""', "no response")
        with pytest.raises(urllib.error.HTTPError) as failure:
            urllib.request.urlopen(f"{url}/kv/greeting", timeout=60)
        assert (failure.value.code, failure.value.read()) == (500, b"No cluster leader")
