"""`synod migrate` from HashiCorp's Consul."""

import contextlib
import http.client
import threading
import time

from harness import migration
from harness.consul import Agents, Client, Consul
from harness.migration import PATIENCE, migrate
from harness.servers import until
from harness.workers import Workers

TOKEN = "9b1c3f0e-5d2a-4c7b-8e61-0a4f7d2b9c35"


@contextlib.contextmanager
def writing(client):
    """Puts new keys while it is open, and yields those that were acknowledged."""
    written = []

    def write():
        number = 0
        while not writer.is_over.wait(0.02):
            number += 1
            with contextlib.suppress(OSError, http.client.HTTPException):
                if client.ask("PUT", f"kv/load/{number}", "x", timeout=2)[0] == 200:
                    written.append(f"load/{number}")

    writer = Workers([threading.Thread(target=write, daemon=True)])
    with writer:
        yield written


def indexes(rows):
    return [(row["CreateIndex"], row["ModifyIndex"], row["LockIndex"]) for row in rows]


def test_a_forced_cutover_from_a_lost_datacenter_delays_the_locks_whose_sessions_it_lacks():
    with Consul(1) as source, Agents(1) as target:
        old, new, member = source.members[0].client, Client(target.leading_port()), target.members[0]
        migration.start(member, "consul", f"127.0.0.1:{old.port}")
        assert old.put(f"kv/lock?acquire={old.put('session/create', {'Checks': [], 'NodeChecks': []})['ID']}")
        old.put("kv/plain", "x")
        index = old.get("kv/plain")[0]["ModifyIndex"]
        until(PATIENCE, lambda: migration.status(member).get("position", 0) >= index, "the cluster does not catch up")
        source.members[0].process.kill()
        migrate(member, "cutover", "--yes", "--force")
        new.put("catalog/register", {"Node": "db", "Address": "192.0.2.7"})
        session = new.put("session/create", {"Node": "db", "Checks": []})["ID"]
        assert [new.put(f"kv/{key}?acquire={session}") for key in ("lock", "plain")] == [False, True]


def test_a_datacenter_moves_with_its_keys_tokens_catalog_and_locks(tmp_path):
    acl = {"enabled": True, "default_policy": "deny", "tokens": {"master": TOKEN, "agent": TOKEN}}
    (tmp_path / "token").write_text(TOKEN + "\n")
    # Consul's default timing, with which a leader outlives its followers by 2.5 s.
    with Consul(3, acl=acl, performance={"raft_multiplier": 5}) as source, Agents(3, "--consul-acl=deny") as target:
        new, port = target.members[0], source.leading_port()
        old = Client(port, TOKEN)
        until(PATIENCE, lambda: old.ask("GET", "acl/tokens")[0] == 200, "Consul's ACLs are not ready")
        old.put("kv/deleted", "x")
        old.put("kv/flagged?flags=7", "x")
        addresses = ",".join(f"127.0.0.1:{member.client.port}" for member in source.members)
        migration.start(new, "consul", addresses, f"--source-token-file={tmp_path}/token")

        with writing(old) as written:
            old.ask("DELETE", "kv/deleted")
            old.put("catalog/register", {"Node": "db1", "Address": "192.0.2.7", "Service": {"Service": "postgres"}})
            policy = old.put("acl/policy", {"Name": "reader", "Rules": 'key_prefix "" { policy = "read" }'})
            secret = old.put("acl/token", {"Policies": [{"ID": policy["ID"]}]})["SecretID"]
            session = old.put("session/create", {"Node": "db1", "Checks": [], "NodeChecks": [], "TTL": "600s"})["ID"]
            assert old.put(f"kv/lock?acquire={session}", "held")
            stale = old.get("kv/flagged")[0]["ModifyIndex"]
            old.put("kv/flagged?flags=7", "y")
            delay_end = time.monotonic() + 60
            for key, behavior in ("released", "release"), ("vanished", "delete"):
                ended = old.put("session/create", {"Node": "db1", "Checks": [], "NodeChecks": [], "Behavior": behavior, "LockDelay": "60s"})
                assert old.put(f"kv/{key}?acquire={ended['ID']}") and old.put(f"session/destroy/{ended['ID']}")
            before = {key: old.get(f"kv/{key}") for key in ("flagged", "lock", "released")}
            assert "no differences" in migrate(new, "verify")
            assert Client(target.of(new).port, TOKEN).ask("PUT", "kv/early", "x")[0] != 200
            index = old.ask("GET", "kv/?keys")[2]

            cutover = migration.begin(new, "cutover", "--yes")
            until(PATIENCE, lambda: "stop 2 of" in (migration.status(new)["problem"] or ""), "the cutover asks for nothing")
            for member in [member for member in source.members if member.client.port != source.leading_port()]:
                member.process.kill()
            assert cutover.wait(PATIENCE) == 0, cutover.stdout.read()

        reader, manager = Client(target.of(new).port, secret), Client(target.of(new).port, TOKEN)
        assert written and set(written) <= set(reader.get("kv/load/?keys"))
        assert reader.ask("GET", "kv/deleted")[0] == 404 and reader.get("kv/flagged")[0]["Flags"] == 7
        assert reader.get("kv/lock")[0]["Session"] == session and reader.ask("PUT", "kv/denied", "x")[0] == 403
        assert manager.get("catalog/service/postgres")[0]["Node"] == "db1"
        assert {key: indexes(manager.get(f"kv/{key}")) for key in before} == {key: indexes(rows) for key, rows in before.items()}
        assert [manager.put(f"kv/flagged?cas={each}", "z") for each in (stale, before["flagged"][0]["ModifyIndex"])] == [False, True]
        assert manager.put(f"kv/flagged?acquire={session}")
        for key in ("released", "vanished"):
            assert not manager.put(f"kv/{key}?acquire={session}") or time.monotonic() >= delay_end
        manager.put("kv/later", "x")
        assert manager.ask("GET", "kv/?keys")[2] > index
        # Release 0.4 would misread the record of this migration, and refuses this format.
        new.stop()
        with open(f"{new.directory}/identity") as file:
            assert "format 4\n" in file.read()
        new.start()
        target.wait_ready(members=[new])
