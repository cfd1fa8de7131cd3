"""A recovery keeps etcd's history and raises all numbers under every command name, and never splits a cluster."""

import contextlib
import json
import shutil
import subprocess
import urllib.request

import pytest
from harness import places
from harness.admin import admin, refusal
from harness.commands import synod
from harness.gateway import GatewayError, decode, encode
from harness.migration import migrate
from harness.secured import Mix, Secured
from harness.servers import Cluster, Unstarted
from harness.session import ANYONE, Session
from harness.web import send
from test_restored_numbers import back_up
from test_standby import Standby, addresses


def link(name, folder):
    (folder / name).symlink_to(places.synod())
    return folder / name


def restore_alone(member, path, command=None):
    shutil.rmtree(member.directory, ignore_errors=True)
    subprocess.run(
        [*(command or [places.synod(), "restore"]), path, f"--name={member.name}", f"--data-dir={member.directory}",
         f"--initial-cluster={member.name}={member.peer_url}"], check=True, capture_output=True, timeout=60)


def save_etcd_snapshot(member, path):
    with urllib.request.urlopen(f"http://{member.endpoint}/v3/maintenance/snapshot", b"{}", timeout=30) as response:
        path.write_bytes(b"".join(decode(json.loads(line)["result"].get("blob")) for line in response if line.strip()))


def watch(member, revision):
    """The first value that a watch from this revision gets, or the compact revision with which it is canceled."""
    request = json.dumps({"create_request": {"key": encode("key"), "start_revision": revision}})
    with contextlib.closing(send(member.client_port, "POST", "/v3/watch", request)) as connection:
        for line in connection.getresponse():
            result = json.loads(line)["result"]
            if result.get("canceled"):
                return int(result["compact_revision"])
            if result.get("events"):
                return decode(result["events"][0]["kv"]["value"]).decode()
        raise AssertionError("the watch has ended without a response")


def next_name(member):
    with Session(f"127.0.0.1:{member.ports['zookeeper']}") as session:
        return session.ask("create", "/id-", b"", ANYONE, 2)["path"]


def next_session(member):
    with Session(f"127.0.0.1:{member.ports['zookeeper']}") as session:
        return session.number


def assert_only_lost_revisions_are_refused(member, kept, lost):
    """`kept` is the last revision that was recovered, at which the key was "kept"."""
    gateway = member.gateway
    revision = gateway.put("key", "new")
    assert revision > lost
    assert decode(gateway.range("key", revision=kept)["kvs"][0]["value"]) == b"kept"
    assert (watch(member, kept), watch(member, kept + 1)) == ("kept", "new")
    compacted = watch(member, lost + 1)
    assert lost < compacted < revision and watch(member, compacted) == "new"
    read = {"request_range": {"key": encode("key"), "revision": lost}}
    write = {"request_put": {"key": encode("refused"), "value": ""}}
    for path, body in [("kv/range", read["request_range"]), ("kv/txn", {"success": [read]}),
                       ("kv/txn", {"success": [write, read]}), ("maintenance/hashkv", {"revision": lost})]:
        with pytest.raises(GatewayError, match="compacted"):
            gateway.call(f"/v3/{path}", body)
    assert "kvs" not in gateway.range("refused")
    read["request_range"]["revision"] = kept
    assert gateway.call("/v3/kv/txn", {"success": [read, write]})["responses"][0]["response_range"]["count"] == "1"
    assert "a recovery has skipped" in refusal(member, "undo", "--api=etcd", "--prefix=key", f"--to={lost}", "--yes")
    admin(member, "undo", "--api=etcd", "--prefix=key", f"--to={kept}", "--yes")
    assert decode(gateway.range("key")["kvs"][0]["value"]) == b"kept"


@pytest.mark.parametrize(("words", "save"), [
    (["synod", "restore"], save_etcd_snapshot), (["synod", "snapshot", "restore"], back_up),
    (["etcdutl", "snapshot", "restore"], save_etcd_snapshot)])
def test_a_restore_keeps_the_history_and_refuses_lost_revisions(words, save, tmp_path):
    command = [link(words[0], tmp_path), *words[1:]]
    with Cluster("synod", 1) as server:
        [member] = server.members
        kept = member.gateway.put("key", "kept")
        save(member, tmp_path / "first")
        lost = member.gateway.put("key", "lost")
        member.kill()
        restore_alone(member, tmp_path / "first", command)
        server.start()
        # A backup of the restored cluster must remember which revisions were lost.
        member.gateway.put("other", "")
        save(member, tmp_path / "second")
        assert_only_lost_revisions_are_refused(member, kept, lost)
        member.kill()
        restore_alone(member, tmp_path / "second", command)
        server.start()
        assert_only_lost_revisions_are_refused(member, kept, lost)


def test_a_cluster_that_is_forced_under_the_name_etcd_raises_its_numbers(tmp_path):
    with Cluster("synod", 1) as server:
        [member] = server.members
        kept = member.gateway.put("key", "kept")
        member.stop()
        with open(member.log, "ab") as log:
            member.process = subprocess.Popen(
                [link("etcd", tmp_path), f"--name={member.name}", f"--data-dir={member.directory}", "--force-new-cluster",
                 f"--listen-client-urls=http://{member.endpoint}", f"--advertise-client-urls=http://{member.endpoint}",
                 f"--listen-peer-urls={member.peer_url}"], stdout=log, stderr=log, start_new_session=True)
        server.wait_ready()
        assert_only_lost_revisions_are_refused(member, kept, kept + 100)


def test_a_forced_cutover_keeps_the_history_and_raises_sequential_names():
    with Secured(Mix()) as primary, Standby(addresses(primary)) as standby:
        old, new = primary.members[0], standby.members[0]
        name = next_name(old)
        kept = old.gateway.put("key", "kept")
        migrate(new, "verify")
        old.kill()
        migrate(new, "cutover", "--yes", "--force")
        assert int(next_name(new)[4:]) > int(name[4:]) + 30_000_000
        assert_only_lost_revisions_are_refused(new, kept, kept + 100)


def test_sequential_names_and_session_ids_rise_after_a_restore(tmp_path):
    with Secured(Mix()) as server:
        [member] = server.members
        next_name(member)
        back_up(member, tmp_path / "file")
        lost = [next_name(member) for _ in range(3)]
        lost_session = next_session(member)
        member.kill()
        restore_alone(member, tmp_path / "file")
        server.start()
        assert next_session(member) > lost_session
        name = next_name(member)
        assert name > lost[-1] and 30_000_000 < int(name[4:]) <= 2**30 + 10


@pytest.fixture(scope="module")
def backup(tmp_path_factory):
    path = tmp_path_factory.mktemp("backup") / "file"
    with Cluster("synod", 1) as server:
        server.members[0].gateway.put("key", "kept")
        back_up(server.members[0], path)
    return path


@pytest.mark.parametrize("words", [["synod", "restore"], ["synod", "snapshot", "restore"], ["etcdutl", "snapshot", "restore"]])
def test_a_restore_needs_a_member_list_where_peers_are_meant(words, backup, tmp_path):
    command = [link(words[0], tmp_path), *words[1:], backup, "--name=a", f"--data-dir={tmp_path / 'data'}"]
    (tmp_path / "join.yaml").write_text("join: 127.0.0.2:2380\n")
    (tmp_path / "dns.yaml").write_text("discovery-srv: example.invalid\n")
    peer = "--initial-advertise-peer-urls=http://127.0.0.1:2380"
    for flags in [peer], [peer, "--initial-cluster="], ["--config-file=join.yaml"], ["--config-file=dns.yaml"]:
        done = subprocess.run([*command, *flags], cwd=tmp_path, capture_output=True, text=True, timeout=60)
        assert done.returncode == 2 and "without --initial-cluster" in done.stderr, done
        assert not (tmp_path / "data").exists()
    subprocess.run([*command, "--config-file=join.yaml", "--initial-cluster=a=http://127.0.0.1:2380"], cwd=tmp_path, check=True)


@pytest.mark.parametrize("finds_peers", ["list", "join", "dns"])
def test_a_server_that_expects_peers_does_not_start_on_a_directory_that_was_restored_alone(finds_peers, backup):
    with Unstarted("synod", 3) as cluster:
        first, second, _ = cluster.members
        assert synod("restore", backup, f"--name={first.name}", f"--data-dir={first.directory}").returncode == 0
        first.told = {"list": None, "join": [f"--join={second.peer_url}", "--bootstrap-expect=3"],
                      "dns": ["--discovery-srv=example.invalid"]}[finds_peers]
        first.start()
        assert first.process.wait(15) != 0 and "restored as a cluster of one" in first.log_tail(1)


def test_a_server_that_was_restored_alone_on_purpose_starts_with_peers_in_its_settings(backup):
    with Unstarted("synod", 2) as cluster:
        first, second = cluster.members
        restore_alone(first, backup)
        # Once the cluster has formed, a list of initial members has no effect.
        for first.told in [f"--join={second.peer_url}", "--bootstrap-expect=2"], None:
            first.start()
            cluster.wait_ready(members=[first])
            assert first.gateway.range("key")["count"] == "1"
            first.stop()
