"""Members that cannot be dialled where the others believe them to be take part all the same, and the logs say what is wrong."""

import os
import time

from harness.admin import admin, findings
from harness.certificates import Authority
from harness.membership import QUIET, says
from harness.put_load import Load, verify
from harness.servers import Cluster, Unstarted, free_port, metric, until


def update(member, url):
    number = member.gateway.status()["header"]["member_id"]
    member.gateway.call("/v3/cluster/member/update", {"ID": number, "peerURLs": [url]})


def test_a_member_takes_part_through_a_firewall_that_is_open_one_way():
    """Each member in turn listens elsewhere from the beginning, so that once it is the one that forms the cluster."""
    with Unstarted("synod", 3, QUIET) as cluster:
        for hidden in cluster.members:
            for member in cluster.members:
                member.directory += "+"
                member.listen_peer_port = free_port() if member is hidden else member.peer_port
                member.start()
            cluster.wait_ready()
            hidden.gateway.put("a", "b")
            says(hidden, "cannot reach this member", hidden.peer_url, "refused")
            for member in cluster.members:
                if member is not hidden:
                    says(member, f"connected to {hidden.name}", "reverse connection")
                    until(20, lambda: ("warning", "reverse-connection") in findings(member), "the doctor finds nothing")
            until(20, lambda: admin(hidden, "status", code=None)["health"] == "degraded", "the cluster counts as healthy")
            cluster.kill()


def test_a_checkpoint_and_an_election_work_over_reverse_connections():
    """A member with a wrong URL is sent a checkpoint, and is a part of the quorum that elects the next leader."""
    with Cluster("synod", 3, [*QUIET, "--snapshot-count=10", "--snapshot-catchup-entries=1"]) as cluster:
        leader, moved, other = cluster.roles()
        moved.stop()

        def points():
            leader.gateway.put("filler", "x")
            return metric(leader, "synod_store_sync_seconds_count")
        before = points()
        until(30, lambda: points() >= before + 3, "the log is not trimmed")
        moved.listen_peer_port = free_port()
        cluster.start(moved)
        says(leader, "sending a checkpoint", moved.name)
        revision = leader.gateway.put("last", "1")
        leader.kill()
        cluster.wait_ready(members=[moved, other])
        assert moved.gateway.put("next", "1") == revision + 1, "the revisions do not go on"


def test_all_members_come_back_at_other_addresses():
    """Nobody is where the data say; the flags of the new start say where they are."""
    with Cluster("synod", 3, QUIET) as cluster:
        with Load(cluster, 3, 1) as load:
            load.wait_for(100, 30)
            for member in cluster.members:
                member.kill()
                member.peer_port = member.listen_peer_port = free_port()
            start = time.monotonic()
            for member in cluster.members:
                member.start()
            load.wait_for(100, 30)
            cluster.wait_ready()
            for member in cluster.members:
                says(member, "recorded this member's new peer URLs", member.peer_url)
            pause = load.longest_pause(start, time.monotonic())
        print(f"{verify(cluster, load)} puts, longest pause {pause:.2f} s")


def test_members_change_from_http_to_https_one_by_one():
    """With `member update` and no transition, under load. Members that have yet to change have no certificate at all."""
    with Cluster("synod", 3, QUIET) as cluster:
        authority = Authority(cluster.directory, signs=["member"])
        with Load(cluster, 3, 2) as load:
            start = time.monotonic()
            for member in cluster.members:
                url = member.peer_url.replace("http:", "https:")
                update(member, url)
                cluster.wait_ready()
                member.stop()
                member.flags = [f"--listen-peer-urls={url}", *authority.peer_flags]
                cluster.start(member)
                load.wait_for(100, 30)
            pause = load.longest_pause(start, time.monotonic())
        for member in cluster.members:
            says(member, "connected to", "https://")
        print(f"{verify(cluster, load)} puts, longest pause {pause:.2f} s")


def test_the_log_says_why_an_initial_member_is_not_reached():
    """While a cluster forms, the first member says of each other why it is not reached."""
    with Unstarted("synod", 6, QUIET) as cluster:
        authority, stranger = Authority(cluster.directory), Authority(cluster.directory, "stranger")
        authority.sign("member")
        first, named, plain, secure, foreign, absent = cluster.members
        told = {member: f"{'http' if member is secure else 'https'}://127.0.0.1:{member.peer_port}" for member in cluster.members}
        own = {named: authority.sign("named", names="subjectAltName=DNS:elsewhere.example"), foreign: stranger.sign("foreign")}
        # A label of more than 63 letters is refused without a question to any name server.
        listed = ",".join(f"{member.name}={url}" for member, url in told.items()) + f",lost=https://{'x' * 70}.invalid:1"
        for member in cluster.members[:-1]:
            member.told = [f"--initial-advertise-peer-urls={told[member]}", f"--initial-cluster={listed}"]
            scheme = "http" if member is plain else "https"
            # A member does not start with certificates that its listener cannot use.
            certificates = [] if member is plain else authority.peer_flags
            member.flags = [f"--listen-peer-urls={scheme}://127.0.0.1:{member.peer_port}", *certificates]
            if member in own:
                member.flags += [f"--peer-cert-file={own[member][0]}", f"--peer-key-file={own[member][1]}"]
            member.start()
        says(first, told[named], "DNS:elsewhere.example, not for 127.0.0.1")
        says(first, told[plain], "does not use TLS")
        says(first, told[secure], "TLS data, but the peer URL uses http")
        says(first, told[foreign], "signed by CN=stranger, which is not a trusted CA")
        says(first, told[absent], "Connection refused")
        says(first, "lost", "cannot be resolved")
        says(plain, "it sent TLS")
        assert os.path.getsize(first.log) < 20_000, "it says the same again and again"
