"""Members that restart with an empty data directory and unchanged flags, and what the health reports say about them."""

import json
import re
import subprocess
import threading
import time

import pytest

from harness.admin import admin
from harness.certificates import Authority
from harness.consul import Agents
from harness.gateway import Gateway, GatewayError, decode, successor
from harness.servers import Cluster, free_port, log, until, wipe
from harness.zookeeper import four_letters

FAST = ["--heartbeat-interval=50", "--election-timeout=500"]
HEALTH = ("voters", "healthy_voters", "members_without_vote", "failure_tolerance")


def metrics(member):
    return dict(re.findall(r"^synod_(\S+) (\S+)$", member.gateway.get("/metrics")[1], re.MULTILINE))


def health(member):
    page = metrics(member)
    return tuple(float(page[name]) for name in HEALTH)


def wait_for_full_strength(cluster):
    cluster.wait_ready()
    until(30, lambda: all(health(member) == (3, 3, 0, 1) for member in cluster.members), "the failure tolerance is not 1")


def keys(member):
    answer = member.gateway.range("key/", successor("key/"), keys_only=True)
    return len(answer.get("kvs", []))


def test_each_member_is_wiped_in_turn_under_load():
    acknowledged, done = [], threading.Event()

    def write(member):
        gateway, number = Gateway("127.0.0.1", member.client_port), 0
        while not done.is_set():
            number += 1
            try:
                gateway.put(f"key/{member.name}/{number}", "value", timeout=2)
                acknowledged.append(f"key/{member.name}/{number}")
            except (OSError, GatewayError):
                done.wait(0.05)

    with Cluster("synod", 3, flags=FAST) as cluster:
        writers = [threading.Thread(target=write, args=(member,)) for member in cluster.members]
        for writer in writers:
            writer.start()
        try:
            for member in [*cluster.members, None]:
                goal = len(acknowledged) + 50
                until(30, lambda goal=goal: len(acknowledged) >= goal, "writes have stopped")
                if member:
                    wipe(member)
                    member.start()
                    wait_for_full_strength(cluster)
        finally:
            done.set()
            for writer in writers:
                writer.join()
        for member in cluster.members:
            answer = member.gateway.range("key/", successor("key/"), keys_only=True)
            assert set(acknowledged) <= {decode(row["key"]).decode() for row in answer["kvs"]}
            assert "its vote is restored" in log(member)


def test_two_wiped_members_get_no_votes():
    with Cluster("synod", 3, flags=FAST) as cluster:
        survivor, *wiped = cluster.members
        survivor.gateway.put("key/1", "value")
        # A clean stop flushes the store. After a crash the put may stay unapplied until there is a quorum.
        survivor.stop()
        for member in wiped:
            wipe(member)
        for member in wiped:
            member.start()
        until(20, lambda: all("waiting for" in log(member) for member in wiped), "they do not wait for the third")
        survivor.start()
        until(20, lambda: health(survivor) == (3, 1, 2, 0), "the survivor does not report the lost votes")
        remedies = {each["check"]: each["remedy"] for each in admin(survivor, "doctor", code=1)["findings"]}
        assert all("Too few members have a vote" in remedies[check] for check in ("lost-vote", "quorum"))
        # Long enough for several elections, if the members had a quorum.
        end = time.monotonic() + 3
        while time.monotonic() < end:
            assert cluster.leader(timeout=0.2) is None
        assert survivor.gateway.range("key/1", serializable=True)["kvs"]


def test_a_wiped_member_does_not_claim_that_data_is_missing():
    with Agents(3, *FAST) as cluster:
        *others, wiped = cluster.members
        dns = free_port()
        wiped.flags.append(f"--listen-consul-dns=127.0.0.1:{dns}")
        wiped.gateway.put("key", "value")
        cluster.of(wiped).put("kv/key", "value")
        wipe(wiped)
        for member in others:
            member.kill()
        wiped.start()
        until(30, lambda: wiped.gateway.status(timeout=1), "the member does not open its ports")
        with pytest.raises(GatewayError, match="has not received"):
            wiped.gateway.range("key", serializable=True)
        assert cluster.of(wiped).ask("GET", "kv/key?stale")[0] == 500
        assert "SERVFAIL" in subprocess.check_output(["dig", "@127.0.0.1", "-p", str(dns), "consul.service.consul"], text=True)
        for member in others:
            member.start()
        until(30, lambda: wiped.gateway.range("key", serializable=True)["kvs"], "the member does not catch up")


def test_every_api_reports_a_lost_vote_while_restoration_is_off():
    with Agents(3, *FAST, "--auto-restore-votes=false") as cluster:
        ports = {member.name: free_port() for member in cluster.members}
        for member in cluster.members:
            member.flags += [f"--listen-zookeeper=127.0.0.1:{ports[member.name]}", "--zookeeper-4lw-whitelist=mntr"]
            member.stop()
            member.start()
        wait_for_full_strength(cluster)
        lost = cluster.members[2]
        lost.gateway.put("key/1", "value")
        wipe(lost)
        said = len(log(lost))
        lost.start()
        until(30, lambda: lost.gateway.range("key/1", serializable=True).get("kvs"), "it does not catch up")
        until(30, lambda: all(health(member) == (3, 2, 1, 0) for member in cluster.members), "the metrics do not tell")
        for member in cluster.members[:2]:
            status, autopilot, _ = cluster.of(member).ask("GET", "operator/autopilot/health")
            assert (status, autopilot["Healthy"], autopilot["FailureTolerance"]) == (429, False, 0), json.dumps(autopilot)
            assert [server["Name"] for server in autopilot["Servers"] if not server["Voter"]] == [lost.name]
            assert any("has no vote" in error for error in member.gateway.status()["errors"])
            page = four_letters(f"127.0.0.1:{ports[member.name]}", "mntr")
            assert "zk_members_without_vote\t1\n" in page and "zk_failure_tolerance\t0\n" in page
        assert "ready to serve client requests" not in log(lost)[said:]


def test_a_member_that_was_removed_and_added_joins_with_unchanged_flags():
    with Cluster("synod", 3, flags=FAST) as cluster:
        first, _, lost = cluster.members
        first.gateway.put("key/1", "value")
        old = lost.gateway.status()["header"]["member_id"]
        wipe(lost)
        until(20, lambda: first.gateway.call("/v3/cluster/member/remove", {"ID": old}), "it is not removed")
        lost.start()
        until(20, lambda: "waiting to be added" in log(lost), "it does not wait to be added")
        until(20, lambda: first.gateway.call("/v3/cluster/member/add", {"peerURLs": [lost.peer_url]}), "it is not added")
        wait_for_full_strength(cluster)
        lost.stop()
        lost.start()
        wait_for_full_strength(cluster)
        assert keys(lost) == 1 and lost.gateway.status()["header"]["member_id"] != old


def test_the_days_left_on_a_certificate_follow_its_renewal(tmp_path):
    authority = Authority(str(tmp_path), signs=["client"])
    certificate, _ = authority.sign("server", days=3)
    with Cluster("synod", 1, encryption=authority) as cluster:
        def days(file, kind):
            return float(metrics(cluster.members[0])[f'certificate_expiry_days{{file="{file}",kind="{kind}"}}'])

        assert days(certificate, "identity") == pytest.approx(3, abs=0.1)
        assert days(authority.path, "ca") == pytest.approx(30, abs=0.1)
        authority.sign("server", days=20)
        assert days(certificate, "identity") == pytest.approx(20, abs=0.1)
