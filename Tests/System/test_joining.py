"""Members that find their cluster with --join and --bootstrap-expect, and leave it with `synod leave`."""

import shutil
import signal

import pytest

from harness.certificates import Authority
from harness.commands import synod
from harness.servers import Cluster, Member, Unstarted, free_port, log, until, wipe

PATIENCE = 90


def address(member):
    return f"127.0.0.1:{member.peer_port}"


def start(member, listed, *flags):
    member.told = ["--join=" + ",".join(item if isinstance(item, str) else address(item) for item in listed), *flags]
    member.start()
    return member


def new(cluster, name=None):
    cluster.members.append(Member(cluster, len(cluster.members), name))
    return cluster.members[-1]


def wait_for_log(member, text):
    until(PATIENCE, lambda: text in log(member), f"{member.name} does not log: {text}")


def wait_for_voters(members, count=None):
    line = f"\nsynod_healthy_voters {count or len(members)}\n"
    until(PATIENCE, lambda: all(line in member.gateway.get("/metrics")[1] for member in members), "voters are missing")


def names(member):
    return sorted(entry.get("name", "") for entry in member.gateway.call("/v3/cluster/member/list", {})["members"])


def put(member):
    until(PATIENCE, lambda: member.gateway.put("key", "value"), "the put fails")


def has_key(member):
    until(PATIENCE, lambda: member.gateway.range("key").get("kvs"), f"{member.name} lacks the key")


def leave(member):
    return synod("leave", "--data-dir", member.directory, timeout=PATIENCE)


def make_leave(member):
    # An overloaded machine may cause an election, during which a member cannot leave.
    until(PATIENCE, lambda: not member.running or leave(member).returncode == 0, f"{member.name} does not leave")
    assert member.process.wait(PATIENCE) == 0


def refused(member, text):
    assert member.process.wait(PATIENCE) == 1 and text in log(member)


def test_members_join_at_once_restart_and_survive_a_wipe():
    with Cluster("synod", 1) as cluster:
        first = cluster.members[0]
        put(first)
        frozen = start(new(cluster), [f"127.0.0.1:{free_port()}"])
        wait_for_log(frozen, "Connection refused")
        frozen.signal(signal.SIGSTOP)
        second = start(new(cluster), [frozen, first])
        third = start(new(cluster), [frozen, f"localhost:{first.peer_port}"])
        members = [first, second, third]
        wait_for_voters(members)
        frozen.kill()
        assert second.stop() == 0
        second.start()
        wait_for_voters(members)
        assert "ignoring" not in log(second)
        wipe(third)
        third.start()
        wait_for_log(third, "its vote is restored")
        has_key(third)
        assert names(first) == ["m1", "m3", "m4"]

        twin = new(cluster)
        twin.flags = ["--name=m3"]
        refused(start(twin, [third]), "Choose another name")
        refused(start(new(cluster), [third], f"--initial-advertise-peer-urls={second.peer_url}"), "Choose another peer URL")
        stranger = new(cluster)
        stranger.flags = ["--initial-cluster-token=other"]
        refused(start(stranger, [third]), "different --initial-cluster-token")
        assert names(first) == ["m1", "m3", "m4"]


def test_a_learner_that_an_operator_added_stays_a_learner():
    with Cluster("synod", 1) as cluster:
        first, learner, voter = cluster.members[0], new(cluster), new(cluster)
        first.gateway.call("/v3/cluster/member/add", {"peerURLs": [learner.peer_url], "isLearner": True})
        start(learner, [first])
        wait_for_log(learner, "ready to serve")
        # The learner sends this one on to the leader, which would have promoted the learner first.
        start(voter, [learner])
        wait_for_voters([first, voter])
        listed = first.gateway.call("/v3/cluster/member/list", {})["members"]
        assert [entry["name"] for entry in listed if entry.get("isLearner")] == [learner.name]
        make_leave(learner)


@pytest.mark.parametrize("shape", ["all", "others", "first"])
def test_more_members_than_expected_form_one_cluster(shape):
    with Unstarted("synod", 4, flags=["--bootstrap-expect=2"]) as cluster:
        first = cluster.members[0]
        for member in cluster.members:
            others = [other for other in cluster.members if other is not member]
            start(member, {"all": cluster.members, "others": others, "first": [first]}[shape])
        wait_for_voters(cluster.members)
        put(first)
        wipe(first)
        first.start()
        wait_for_log(first, "its vote is restored")
        has_key(first)


def test_wiped_members_do_not_bootstrap_while_a_listed_member_is_down():
    with Unstarted("synod", 3, flags=["--bootstrap-expect=2"]) as cluster:
        survivor, *wiped = cluster.members
        for member in cluster.members:
            start(member, cluster.members)
        wait_for_voters(cluster.members)
        survivor.kill()
        for member in wiped:
            wipe(member)
        for member in wiped:
            open(member.log, "w").close()
            member.start()
        for member in wiped:
            wait_for_log(member, f"every listed address; waiting for {survivor.peer_url}\n")
        survivor.start()
        for member in wiped:
            wait_for_log(member, "may have no quorum")
            assert "bootstrapping" not in log(member) and member.stop() == 0


def test_different_expected_sizes_are_reported():
    with Unstarted("synod", 2) as cluster:
        for member, size in zip(cluster.members, (2, 3)):
            start(member, cluster.members, f"--bootstrap-expect={size}")
        for member in cluster.members:
            wait_for_log(member, "but this server has")


def test_joining_needs_a_peer_certificate(tmp_path):
    trusted, other = Authority(str(tmp_path)), Authority(str(tmp_path), "other")
    trusted.sign("member")
    with Unstarted("synod", 2, flags=["--bootstrap-expect=2"], peer_encryption=trusted) as cluster:
        for member in cluster.members:
            start(member, cluster.members)
        wait_for_voters(cluster.members)
        first, joiner = cluster.members[0], new(cluster)
        certificate, key = other.sign("stranger")
        joiner.flags = [f"--peer-cert-file={certificate}", f"--peer-key-file={key}"]
        start(joiner, [first])
        wait_for_log(joiner, f"cannot reach {first.peer_url}")
        assert joiner.stop() == 0 and names(first) == ["m1", "m2"]
        joiner.flags = []
        joiner.start()
        wait_for_voters(cluster.members)


def test_members_leave_until_one_is_left():
    with Cluster("synod", 3) as cluster:
        leader, last, other = cluster.roles(PATIENCE)
        put(leader)
        other.kill()
        wait_for_voters([leader], 2)
        result = leave(leader)
        assert result.returncode == 1 and "would have no quorum" in result.stderr and other.name in result.stderr
        assert "is running in" in leave(other).stderr

        other.flags = ["--listen-client-urls=", "--advertise-client-urls=", f"--listen-consul=127.0.0.1:{free_port()}"]
        other.start()
        wait_for_voters([leader, last], 3)
        for member in (leader, other):
            make_leave(member)
        has_key(last)
        assert names(last) == [last.name] and "last voting member" in leave(last).stderr

        refused(start(leader, [last]), "has left its cluster")
        shutil.rmtree(leader.directory)
        leader.start()
        wait_for_voters([leader, last])


@pytest.mark.parametrize("flags, message", [
    (["--join=a", "--initial-cluster=default=http://localhost:2380"], "cannot be used together"),
    (["--bootstrap-expect=3", "--initial-cluster-state=existing"], "cannot be used together"),
    (["--join=a", "--listen-peer-urls=http://0.0.0.0:2380"], "set --initial-advertise-peer-urls"),
    (["--join=a:port"], "expected HOST, HOST:PORT or a peer URL"),
])
def test_contradictory_flags_are_refused(tmp_path, flags, message):
    result = synod("serve", *flags, cwd=tmp_path, timeout=PATIENCE)
    assert result.returncode != 0 and message in result.stderr


def test_a_wiped_initial_member_recovers_after_all_others_were_replaced():
    with Unstarted("synod", size=3) as cluster:
        first, *others = initial = list(cluster.members)
        for member in initial:
            start(member, initial, "--bootstrap-expect=3")
        wait_for_voters(initial)
        put(first)
        for member in others:
            make_leave(member)
        successors = [start(new(cluster), [first]) for _ in others]
        wait_for_voters([first, *successors])
        wipe(first)
        start(first, successors)
        has_key(first)
        wait_for_voters([first, *successors])
