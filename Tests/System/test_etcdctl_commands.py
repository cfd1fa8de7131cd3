"""What operators type: etcdctl's commands, by each etcdctl that is here, against one and three processes and over TLS."""

import hashlib
import json
import os
import re
import time

import pytest
from harness import options, peers, places
from harness.certificates import Authority
from harness.commands import killed_afterward, run_program
from harness.etcdctl import Ctl
from harness.report import Skip
from harness.servers import Cluster, until


def lines_of(process, count, timeout=10):
    """The next lines of a running command; it is ended when they do not come."""
    import threading

    timer = threading.Timer(timeout, process.kill)
    timer.start()
    try:
        return [process.stdout.readline().rstrip("\n") for _ in range(count)]
    finally:
        timer.cancel()


@pytest.fixture(scope="module", params=["one", "three", "tls"])
def cluster(request, tmp_path_factory):
    peers.ensure()
    authority = None
    if request.param == "tls":
        authority = Authority(str(tmp_path_factory.mktemp("authority")), signs=["server", "client"])
    with Cluster(options.SERVER, 3 if request.param == "three" else 1, encryption=authority) as cluster:
        yield cluster


@pytest.fixture(params=["3.4", "3.5"])
def ctl(request, cluster):
    path = places.etcdctls().get(request.param) or pytest.skip(f"etcdctl {request.param} is not on this machine")
    return Ctl(path, request.param, cluster)


def test_put_get_and_del_work(ctl):
    assert ctl("put", "a/1", "one") == "OK\n", "put"
    ctl("put", "a/2", "two")
    ctl("put", "b", "other")
    assert ctl("get", "--prefix", "a/") == "a/1\none\na/2\ntwo\n", "get --prefix"
    assert ctl("get", "a/1", "--print-value-only") == "one\n", "get one"
    assert ctl("get", "--prefix", "a/", "--keys-only") == "a/1\n\na/2\n\n", "keys only"
    assert ctl("get", "--prefix", "a/", "--limit=1", "--order=DESCEND", "--sort-by=KEY") == "a/2\ntwo\n", "sorted"
    assert ctl("get", "--prefix", "a/", "--consistency=s") == "a/1\none\na/2\ntwo\n", "serializable"
    assert ctl("get", "--from-key", "a/2", "--limit=2") == "a/2\ntwo\nb\nother\n", "from key"
    assert ctl("put", "--prev-kv", "a/1", "uno") == "OK\na/1\none\n", "put --prev-kv"
    assert ctl("del", "--prev-kv", "a/1") == "1\na/1\nuno\n", "del --prev-kv"
    assert ctl("del", "--prefix", "a/") == "1\n", "del --prefix"
    assert ctl("del", "nothing") == "0\n", "del of nothing"
    assert "request is too large" in ctl("put", "big", stdin="x" * 1_600_000, fails=True), "too large"


def test_txn_takes_the_branch_that_its_comparisons_choose(ctl):
    ctl("put", "t", "v1")
    took = ctl("txn", stdin='value("t") = "v1"\n\nput t v2\nget t\n\nput t wrong\n\n')
    assert took == "SUCCESS\n\nOK\n\nt\nv2\n", f"taken branch: {took!r}"
    other = ctl("txn", stdin='mod("t") = "1"\n\nput t wrong\n\nget t\n\n')
    assert other == "FAILURE\n\nt\nv2\n", f"other branch: {other!r}"
    text = ctl("txn", stdin="\nput t x\nput t y\n\n\n", fails=True)
    assert "duplicate key given in txn request" in text, text


def test_watch_prints_events_and_resumes_from_history(ctl):
    with killed_afterward(ctl.start("watch", "--prefix", "w/", "--prev-kv")) as watcher:
        time.sleep(0.5)
        ctl("put", "w/1", "first")
        seen = lines_of(watcher, 3)
        assert seen == ["PUT", "w/1", "first"], f"the first event: {seen}"
        ctl("del", "w/1")
        seen = lines_of(watcher, 4)
        assert seen == ["DELETE", "w/1", "first", "w/1"], f"the deletion with what was there: {seen}"
    revision = json.loads(ctl("put", "w/2", "x", "-w", "json"))["header"]["revision"]
    with killed_afterward(ctl.start("watch", "--prefix", "w/", f"--rev={revision - 2}")) as resumed:
        seen = lines_of(resumed, 8)
        assert seen == ["PUT", "w/1", "first", "DELETE", "w/1", "", "PUT", "w/2"], f"history: {seen}"


def test_a_lease_is_granted_listed_renewed_revoked_and_expires(ctl):
    began = time.monotonic()
    lease_id = re.match(r"lease (\w+) granted with TTL\(60s\)", ctl("lease", "grant", "60")).group(1)
    ctl("put", "--lease=" + lease_id, "l/1", "x")
    text = ctl("lease", "timetolive", lease_id, "--keys")
    found = re.match(rf"lease {lease_id} granted with TTL\(60s\), remaining\((\d+)s\), attached keys\(\[l/1\]\)", text)
    assert found and int(60 - (time.monotonic() - began)) <= int(found.group(1)) <= 60, text
    assert lease_id in ctl("lease", "list"), "lease list"
    assert ctl("lease", "keep-alive", "--once", lease_id) == f"lease {lease_id} keepalived with TTL(60)\n", "renewal"
    assert ctl("lease", "revoke", lease_id) == f"lease {lease_id} revoked\n", "revoke"
    assert ctl("get", "l/1") == "", "its key is gone"
    assert "requested lease not found" in ctl("lease", "revoke", lease_id, fails=True), "revoked twice"
    assert "requested lease not found" in ctl("put", "--lease=" + lease_id, "l/1", "x", fails=True), "put to it"
    short = re.match(r"lease (\w+) granted", ctl("lease", "grant", "2")).group(1)
    ctl("put", "--lease=" + short, "l/2", "x")
    until(10, lambda: ctl("get", "l/2") == "", "a lease of 2 s has not ended its key")
    assert "already expired" in ctl("lease", "timetolive", short), "the ended lease"


def test_keep_alive_keeps_a_lease(ctl):
    lease_id = re.match(r"lease (\w+) granted", ctl("lease", "grant", "2")).group(1)
    ctl("put", "--lease=" + lease_id, "l/3", "x")
    with killed_afterward(ctl.start("lease", "keep-alive", lease_id)) as keeper:
        assert lines_of(keeper, 1) == [f"lease {lease_id} keepalived with TTL(2)"], "the first renewal"
        time.sleep(4)
        assert ctl("get", "l/3") == "l/3\nx\n", "renewed past its time"
    ctl("lease", "revoke", lease_id)


def test_compaction_removes_old_revisions(ctl):
    ctl("put", "c", "1")
    ctl("put", "c", "2")
    revision = json.loads(ctl("put", "c", "3", "-w", "json"))["header"]["revision"]
    assert ctl("get", "c", f"--rev={revision - 2}") == "c\n1\n", "an old revision"
    assert ctl("compaction", str(revision - 1)) == f"compacted revision {revision - 1}\n", "compaction"
    text = ctl("get", "c", f"--rev={revision - 2}", fails=True)
    assert "mvcc: required revision has been compacted" in text, text
    assert ctl("get", "c", f"--rev={revision - 1}") == "c\n2\n", "the compacted revision itself"
    text = ctl("compaction", str(revision - 1), fails=True)
    assert "mvcc: required revision has been compacted" in text, text
    assert "future revision" in ctl("compaction", str(revision + 100), fails=True), "a future revision"
    assert "compacted revision" in ctl("compaction", "--physical", str(revision)), "physical"
    watcher = ctl.start("watch", "c", "--rev=1")
    output, _ = watcher.communicate(timeout=10)
    assert "required revision has been compacted" in output, f"watching compacted history: {output}"


def test_endpoint_status_and_hashkv_cover_the_cluster(ctl):
    table = ctl("endpoint", "status", "--cluster", "-w", "table")
    rows = [line for line in table.splitlines() if "://127.0.0.1" in line]
    assert len(rows) == len(ctl.cluster.members), table
    assert sum("true" in row.split("|")[5] for row in rows) == 1, f"one leader: {table}"
    states = json.loads(ctl("endpoint", "status", "--cluster", "-w", "json"))
    assert len({s["Status"]["leader"] for s in states}) == 1, "all know the same leader"
    assert all(s["Status"]["dbSize"] > 0 for s in states), "sizes"
    assert ctl("endpoint", "health", "--cluster").count("is healthy") <= len(rows), "health"
    hashes = json.loads(ctl("endpoint", "hashkv", "--cluster", "-w", "json"))
    assert len(hashes) == len(rows) and len({h["HashKV"]["hash"] for h in hashes}) == 1, f"hashkv: {hashes}"
    print(table.splitlines()[3])


def test_every_endpoint_is_healthy(ctl):
    done = run_program(*ctl.command("endpoint", "health"), timeout=30, env=ctl.environment)
    text = done.stdout + done.stderr
    assert done.returncode == 0 and text.count("is healthy") == len(ctl.cluster.members), text


def test_a_snapshot_is_saved_verified_and_restored(ctl):
    lease = ctl("lease", "grant", "600").split()[1]
    ctl("put", "s", "kept")
    ctl("put", "s/leased", "for a while", f"--lease={lease}")
    ctl("txn", stdin="\n\nput s/1 one\nput s/2 two\ndel s/none\n\n\n")
    ctl("del", "s/1")
    path = os.path.join(ctl.cluster.directory, f"saved-{ctl.version}")
    text = ctl("snapshot", "save", path, endpoints=ctl.cluster.members[0].endpoint)
    assert "napshot saved at " + path in text, text
    with open(path, "rb") as file:
        data = file.read()
    assert len(data) % 512 == 32, f"{len(data)} bytes"
    assert hashlib.sha256(data[:-32]).digest() == data[-32:], "the checksum at its end"
    status = json.loads(ctl("snapshot", "status", path, "-w", "json"))
    assert status["revision"] == revision_of(ctl) and status["totalKey"] > 0, f"{status}"
    back = restored(ctl, path)
    os.remove(path)
    print(f"{len(data)} bytes; {back}")


def revision_of(ctl):
    return json.loads(ctl("get", "s", "-w", "json"))["header"]["revision"]


def restored(ctl, path):
    """An etcd that is started from the snapshot holds the same keys, with their revisions, versions and leases."""
    kind = f"etcd-{ctl.version}"
    try:
        cluster = Cluster(kind)
    except Skip as reason:
        return reason
    ctl("snapshot", "restore", path, *cluster.members[0].restore_flags)
    with cluster:
        listing = ("get", "", "--prefix", "-w", "json")
        here, there = (json.loads(each(*listing))["kvs"] for each in (ctl, Ctl(ctl.path, ctl.version, cluster)))
        assert here == there, f"{here}\n{there}"
    return f"{len(there)} keys in {kind}"


def test_defrag_alarm_and_member_list_work(ctl):
    text = ctl("defrag")
    assert text.count("Finished defragmenting etcd member") == len(ctl.cluster.members), text
    assert ctl("alarm", "list") == "", "no alarms"
    assert ctl("alarm", "disarm") == "", "nothing to disarm"
    members = ctl("member", "list").splitlines()
    assert len(members) == len(ctl.cluster.members), str(members)
    assert all(", started, m" in line and line.endswith("false") for line in members), str(members)


def test_move_leader_transfers_the_leadership(ctl):
    if len(ctl.cluster.members) == 1:
        # One process has nobody to move to.
        return
    states = json.loads(ctl("endpoint", "status", "--cluster", "-w", "json"))
    leader = states[0]["Status"]["leader"]
    target = next(s["Status"]["header"]["member_id"] for s in states if s["Status"]["header"]["member_id"] != leader)
    text = ctl("move-leader", f"{target:x}")
    assert f"Leadership transferred from {leader:x} to {target:x}" in text, text
    states = json.loads(ctl("endpoint", "status", "--cluster", "-w", "json"))
    assert {s["Status"]["leader"] for s in states} == {target}, f"{target:x} leads: {states}"


def test_lock_and_elect_admit_one_holder(ctl):
    assert ctl("lock", "mutex", "echo", "held") == "held\n", "a command under a lock"
    with killed_afterward(ctl.start("lock", "mutex")) as holder:
        assert lines_of(holder, 1)[0].startswith("mutex/"), "the lock is held"
        waiter = ctl.start("lock", "mutex")
        time.sleep(0.5)
        assert waiter.poll() is None, "a second one waits"
        holder.terminate()
        holder.wait(10)
        assert lines_of(waiter, 1)[0].startswith("mutex/"), "and gets it"
        waiter.terminate()
        waiter.wait(10)
    leader = ctl.start("elect", "office", "alice")
    try:
        first = lines_of(leader, 2)
        assert first[0].startswith("office/") and first[1] == "alice", f"elected: {first}"
        listener = ctl.start("elect", "--listen", "office")
        seen = lines_of(listener, 2)
        listener.kill()
        listener.wait()
        assert seen[1] == "alice", f"observed: {seen}"
    finally:
        leader.terminate()
        leader.wait(10)


@pytest.mark.release
@pytest.mark.skipif(not options.IS_LONG, reason="takes a minute: set SYNOD_LONG_TESTS=1")
def test_check_perf_passes(ctl):
    text = ctl("check", "perf", "--load=s", "--prefix=/perf/", timeout=150)
    assert "PASS" in text.splitlines()[-1] and "FAIL" not in text, text
    print(text.splitlines()[-4:])
