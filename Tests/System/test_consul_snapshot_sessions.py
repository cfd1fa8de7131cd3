"""Synod's own Consul snapshots bring back sessions, with their locks and prepared queries."""

import hashlib
import io
import json
import subprocess
import tarfile

import pytest
from harness import places
from harness.consul import Agents, Client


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
    assert fresh.get("kv/lock")[0]["LockIndex"] == 1


def test_a_snapshot_of_an_earlier_release_restores_and_reports_its_lost_locks(saved, fresh, tmp_path):
    with tarfile.open(saved[2]) as archive:
        meta, state = json.load(archive.extractfile("meta.json")), archive.extractfile("state.bin").read()
    del meta["Sessions"]
    files = {"meta.json": json.dumps(meta).encode(), "state.bin": state}
    files["SHA256SUMS"] = "".join(f"{hashlib.sha256(data).hexdigest()}  {name}\n" for name, data in files.items()).encode()
    with tarfile.open(tmp_path / "earlier.snap", "w:gz", format=tarfile.USTAR_FORMAT) as archive:
        for name, data in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(data)
            archive.addfile(entry, io.BytesIO(data))
    assert "Skipped locks whose session is not in the snapshot: 1\n" in snapshot(fresh, "restore", tmp_path / "earlier.snap")
    [key] = fresh.get("kv/lock")
    assert (key.get("Session"), key["LockIndex"]) == (None, 1)
