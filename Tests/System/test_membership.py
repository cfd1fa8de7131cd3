"""Members that come and go while clients write, by the calls of etcd's own tools."""

import time

from harness.membership import etcdctl, has_vote, joining, members
from harness.put_load import Load, verify
from harness.servers import Cluster, free_port, until, wipe


def test_every_member_is_replaced_while_clients_write():
    """Every member gives its place to another, one after the other, twice; in between another one is killed."""
    moments = []

    def begin(change):
        moments.append((change, time.monotonic()))

    with Cluster("synod", 3) as cluster, Load(cluster, 4, "replaced") as load:
        for number in range(4, 10):
            old, new = cluster.members[0], joining(cluster, number)
            begin("add")
            text = etcdctl(cluster.endpoints, "member", "add", new.name, f"--peer-urls={new.peer_url}")
            assert 'ETCD_INITIAL_CLUSTER_STATE="existing"' in text and f"{new.name}={new.peer_url}" in text, text
            others = list(cluster.members)
            cluster.members.append(new)
            new.start()
            until(20, lambda: has_vote(others[-1], new), f"{new.name} has no vote")
            load.wait_for(20, 20)
            found = members(new)[old.name]
            begin("remove")
            etcdctl(cluster.endpoints, "member", "remove", f"{int(found['ID']):x}")
            assert old.process.wait(20) == 1, f"{old.name} ended with {old.process.returncode}"
            assert "permanently removed from the cluster" in old.log_tail(20), old.log_tail(20)
            cluster.members.remove(old)
            killed = cluster.members[number % 3]
            load.wait_for(20, 20)
            begin("kill")
            killed.kill()
            load.wait_for(20, 20)
            killed.start()
            cluster.wait_ready(members=[killed])
        load.__exit__()
        begin("end")
        assert sorted(members(cluster.members[0])) == ["m7", "m8", "m9"], "others are members"
        verify(cluster, load)
    pauses = {}
    for (change, since), (_, until_) in zip(moments, moments[1:]):
        pauses.setdefault(change, []).append(load.longest_pause(since, until_))
    # An election begins when nothing was heard for one to two timeouts, of a second each here.
    assert max(map(max, pauses.values())) < 4, f"more than an election's pause: {pauses}"
    print(", ".join(f"longest pause at {name} {max(spans):.2f} s" for name, spans in pauses.items()))


def test_the_survivor_of_three_goes_on_alone():
    """Two of three lose their disks, and the third goes on alone, and takes others in."""
    with Cluster("synod", 3) as cluster:
        with Load(cluster, 4, "survivor") as load:
            load.wait_for(200, 20)
            for lost in cluster.members[1:]:
                wipe(lost)
        survivor = cluster.members[0]
        survivor.kill()
        cluster.members = [survivor]
        # The puts are verified in the history.
        survivor.flags = ["--force-new-cluster", "--keep-revisions"]
        cluster.start(survivor)
        assert list(members(survivor)) == [survivor.name], f"{members(survivor)}"
        with Load(cluster, 2, "alone") as more:
            more.wait_for(100, 20)
            for number in (4, 5):
                new = joining(cluster, number)
                etcdctl(survivor.endpoint, "member", "add", new.name, f"--peer-urls={new.peer_url}")
                cluster.members.append(new)
                new.start()
                until(20, lambda: has_vote(survivor, new), f"{new.name} has no vote")
            # Where the flag was left it does nothing more.
            survivor.kill()
            cluster.start(survivor)
        assert sorted(members(survivor)) == ["m1", "m4", "m5"], f"{members(survivor)}"
        verify(cluster, load)


def test_a_member_moves_to_another_address():
    """A member that is told to others under another address, and started there, is needed by them and found."""
    with Cluster("synod", 3) as cluster, Load(cluster, 4, "moved") as load:
        member, other = cluster.members[:2]
        identity = f"{int(members(member)[member.name]['ID']):x}"
        text = etcdctl(cluster.endpoints, "member", "update", identity, f"--peer-urls={other.peer_url}", fails=True)
        assert "Peer URLs already exists" in text, text
        member.peer_port = member.listen_peer_port = free_port()
        etcdctl(cluster.endpoints, "member", "update", identity, f"--peer-urls={member.peer_url}")
        member.stop()
        member.start()
        cluster.wait_ready(members=[member])
        other.kill()
        load.wait_for(20, 20)
        assert members(member)[member.name]["peerURLs"] == [member.peer_url], "it is told under its old address"
        other.start()
        cluster.wait_ready(members=[other])
        load.__exit__()
        verify(cluster, load)


def test_a_learner_is_promoted_on_request_and_only_after_it_has_caught_up():
    """A member that is added without a vote gets it when somebody says so, and once it is there."""
    with Cluster("synod", 1) as cluster:
        first, new = cluster.members[0], joining(cluster, 2)

        def member(*arguments, **options):
            return etcdctl(first.endpoint, "member", *arguments, **options)

        member("add", new.name, f"--peer-urls={new.peer_url}", "--learner")
        text = member("add", "again", f"--peer-urls={new.peer_url}", fails=True)
        assert "Peer URLs already exists" in text, text
        found = members(first)[""]
        identity = f"{int(found['ID']):x}"
        assert found["isLearner"], f"{found}"
        text = member("promote", identity, fails=True)
        assert "can only promote a learner member which is in sync with leader" in text, text
        cluster.members.append(new)
        new.start()
        until(20, lambda: new.name in members(first), f"{new.name} does not take part")
        assert members(first)[new.name]["isLearner"], "a vote that nobody has asked for"

        def is_promoted():
            if members(first)[new.name].get("isLearner"):
                first.gateway.call("/v3/cluster/member/promote", {"ID": found["ID"]})
            return not members(first)[new.name].get("isLearner")

        until(20, is_promoted, f"{new.name} is not promoted")
        until(20, lambda: has_vote(first, new), f"{new.name} has no vote")
        text = member("promote", identity, fails=True)
        assert "can only promote a learner member" in text, text
