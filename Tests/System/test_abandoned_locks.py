"""An etcd Lock or Campaign that fails leaves the queue, and its late withdrawal releases no lock."""

import contextlib
import json
import signal

import pytest
from harness.gateway import GatewayError, encode
from harness.peer_filter import PeerFilter
from harness.servers import Cluster, until
from harness.web import send

LOCK, CAMPAIGN = "/v3/lock/lock", "/v3/election/campaign"


@pytest.fixture(scope="module")
def running():
    cluster = Cluster("synod", 3)
    with contextlib.closing(PeerFilter(cluster)) as cluster.network, cluster:
        yield cluster


@pytest.fixture
def cluster(running):
    running.wait_ready()
    yield running
    running.network.heal()
    for member in running.members:
        member.signal(signal.SIGCONT)


def contender(member, name):
    return {"name": encode(name), "lease": member.gateway.call("/v3/lease/grant", {"TTL": 600})["ID"]}


def queue(member, name):
    return member.gateway.range(name + "/", name + "0", sort_target="CREATE", sort_order="ASCEND").get("kvs", [])


def leases(member, name):
    return [entry["lease"] for entry in queue(member, name)]


def begin(member, path, request):
    """The call fails when the member loses its quorum."""
    return send(member.client_port, "POST", path, json.dumps(request), {"Grpc-Metadata-Hasleader": "true"}, timeout=40)


def test_waiters_that_fail_without_a_quorum_leave_unless_they_have_repeated_the_call(cluster):
    leader, follower, _ = cluster.roles(60)
    paths = {"behind": LOCK, "first": LOCK, "election": CAMPAIGN, "holds": LOCK, "waits": LOCK}
    holders, waiters = ({name: contender(leader, name) for name in paths} for _ in range(2))
    links = []
    for name, path in paths.items():
        leader.gateway.call(path, holders[name])
        links.append(begin(follower, path, waiters[name]))
        until(60, lambda name=name: len(queue(follower, name)) == 2, "the waiter is not in the queue")
    cluster.network.isolate(follower)
    for link in links:
        assert b"no leader" in link.getresponse().read()
    for name in "first", "election", "holds":
        leader.gateway.call("/v3/lease/revoke", {"ID": holders[name]["lease"]})
    leader.gateway.call(LOCK, waiters["holds"])
    repeated = begin(leader, LOCK, waiters["waits"])
    until(20, lambda: queue(leader, "waits")[1]["version"] == "2", "the repeated call does not write its key")
    cluster.network.heal()

    expected = {"behind": [holders["behind"]["lease"]], "first": [], "election": []}
    until(60, lambda: {name: leases(leader, name) for name in expected} == expected, "a failed call keeps its key")
    # This write follows the other withdrawals, which the member sends together with those.
    until(60, lambda: follower.gateway.put("healed", ""), "the member does not come back")
    assert leases(leader, "holds") == [waiters["holds"]["lease"]]
    assert leases(leader, "waits") == [holders["waits"]["lease"], waiters["waits"]["lease"]]
    repeated.close()
    until(20, lambda: len(queue(leader, "waits")) == 1, "an abandoned repetition keeps the key")


def test_a_call_that_begins_without_a_quorum_does_not_take_the_lock_later(cluster):
    leader, *followers = cluster.roles(60)
    request = contender(leader, "free")
    for member in followers:
        member.signal(signal.SIGSTOP)
    with pytest.raises(GatewayError):
        leader.gateway.call(LOCK, request, timeout=40)
    for member in followers:
        member.signal(signal.SIGCONT)
    until(60, lambda: leader.gateway.put("healed", ""), "the cluster does not come back")
    assert queue(leader, "free") == []


def test_two_calls_with_one_lease_are_both_granted(cluster):
    leader, follower, _ = cluster.roles(60)
    holder, waiter = contender(leader, "shared"), contender(leader, "shared")
    held = leader.gateway.call(LOCK, holder)["key"]
    links = [begin(member, LOCK, waiter) for member in (leader, follower)]
    until(20, lambda: [entry["version"] for entry in queue(leader, "shared")] == ["1", "2"], "the calls do not wait")
    leader.gateway.call("/v3/lock/unlock", {"key": held})
    keys = [json.loads(link.getresponse().read())["key"] for link in links]
    [entry] = queue(leader, "shared")
    assert keys == [entry["key"]] * 2
    # The earlier call has written the key again, so that the later one could not have withdrawn it.
    assert int(entry["version"]) > 2
