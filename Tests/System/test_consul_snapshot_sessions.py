"""Synod's own Consul snapshots bring back sessions, with their locks and prepared queries, and repeat no fencing token."""

import hashlib
import io
import json
import subprocess
import tarfile

import pytest
from harness import places
from harness.consul import Agents, Client, Consul
from harness.servers import until


def snapshot(api, verb, path):
    return subprocess.run([places.synod(), "consul", "snapshot", verb, f"-http-addr=127.0.0.1:{api.port}", path],
                          stdout=subprocess.PIPE, text=True, timeout=60, check=True).stdout


def create_session(api, **fields):
    return api.put("session/create", {"Node": "db", "Checks": [], **fields})["ID"]


@pytest.fixture(scope="module")
def saved(tmp_path_factory):
    """A client of the cluster, the session that holds the key `lock`, and the path of the snapshot."""
    with Agents(1) as cluster:
        api, path = Client(cluster.leading_port()), tmp_path_factory.mktemp("sessions") / "synod.snap"
        api.put("catalog/register", {"Node": "db", "Address": "127.0.0.2"})
        holder = create_session(api, Name="holder", TTL="1h")
        assert api.put(f"kv/lock?acquire={holder}&flags=7", "held") is True
        assert api.ask("POST", "query", {"Name": "owned", "Session": holder, "Service": {"Service": "web"}})[0] == 200
        snapshot(api, "save", path)
        yield api, holder, path


@pytest.fixture
def fresh():
    with Agents(1) as cluster:
        yield Client(cluster.leading_port())


def test_a_restore_keeps_the_lock_on_the_same_and_on_a_new_cluster(saved, fresh):
    original, holder, path = saved
    for api in (original, fresh):
        assert snapshot(api, "restore", path) == "Restored snapshot\n"
        [key], [session], [query] = api.get("kv/lock"), api.put(f"session/renew/{holder}"), api.get("query")
        assert (key["Session"], key["Flags"], query["Session"]) == (holder, 7, holder)
        assert (session["Name"], session["TTL"]) == ("holder", "1h")
        assert api.put(f"kv/lock?acquire={create_session(api)}") is False


def test_a_restore_keeps_the_lock_while_a_member_has_been_down_since_the_others_started(saved):
    _, holder, path = saved
    with Agents(3) as cluster:
        # The leader's periodic work records the members' command versions, and later ends this lease.
        gateway = cluster.members[0].gateway
        gateway.put("marker", "", lease=gateway.call("/v3/lease/grant", {"TTL": 2})["ID"])
        until(30, lambda: not gateway.range("marker").get("kvs"), "the lease does not expire")
        for member in cluster.members:
            member.kill()
        survivors = cluster.members[:2]
        for member in survivors:
            member.start()
        cluster.wait_ready(members=survivors)
        api = cluster.of(survivors[0])
        assert snapshot(api, "restore", path) == "Restored snapshot\n"
        assert api.get("kv/lock")[0]["Session"] == holder


def test_a_restore_into_a_new_cluster_repeats_no_fencing_token(saved, fresh):
    def token(api, key):
        session = create_session(api)
        assert api.put(f"kv/{key}?acquire={session}") is True
        [held] = api.get(f"kv/{key}")
        assert api.put(f"kv/{key}?release={session}") is True
        return held["LockIndex"], held["ModifyIndex"]

    original, path = saved[0], saved[2].with_name("tokens.snap")
    token(original, "saved")
    snapshot(original, "save", path)
    lost = {key: [token(original, key) for _ in range(3)][-1] for key in ("saved", "unsaved")}
    snapshot(fresh, "restore", path)
    for key, (lock_index, modify_index) in lost.items():
        new = token(fresh, key)
        assert new[0] > lock_index and new[1] > modify_index


def test_hashicorps_server_refuses_the_snapshot_and_keeps_its_data(saved):
    with Consul(1) as cluster:
        api = cluster.members[0].client
        api.put("kv/color", "blue")
        done = subprocess.run([cluster.path, "snapshot", "restore", f"-http-addr=127.0.0.1:{api.port}", saved[2]],
                              capture_output=True, text=True, timeout=60)
        assert done.returncode == 1 and "unsupported snapshot version" in done.stderr, done
        until(30, lambda: api.ask("PUT", "kv/later", "x")[0] == 200, "Consul takes no write")
        assert api.get("kv/color?raw") == "blue"


def test_a_snapshot_of_an_earlier_release_restores_and_reports_its_lost_locks(saved, fresh, tmp_path):
    with tarfile.open(saved[2]) as archive:
        meta, state = json.load(archive.extractfile("meta.json")), archive.extractfile("state.bin").read()
    del meta["Sessions"]
    meta["Version"] = 1
    files = {"meta.json": json.dumps(meta).encode(), "state.bin": state}
    files["SHA256SUMS"] = "".join(f"{hashlib.sha256(data).hexdigest()}  {name}\n" for name, data in files.items()).encode()
    with tarfile.open(tmp_path / "earlier.snap", "w:gz", format=tarfile.USTAR_FORMAT) as archive:
        for name, data in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(data)
            archive.addfile(entry, io.BytesIO(data))
    assert "Skipped locks whose session is not in the snapshot: 1\n" in snapshot(fresh, "restore", tmp_path / "earlier.snap")
    [key] = fresh.get("kv/lock")
    assert key.get("Session") is None and key["LockIndex"] > 1
