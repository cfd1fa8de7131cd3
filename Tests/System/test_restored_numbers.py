"""After a restore or a forced cluster, no client sees a number that it has seen before, and each is a timeline of its own."""

import random
import re

import pytest
from harness.admin import admin
from harness.commands import synod
from harness.consul import Client
from harness.four_apis import APIS, client
from harness.gateway import GatewayError, encode
from harness.secured import Mix, Secured
from harness.servers import until, wipe
from harness.session import Session
from test_point_in_time import restore, wait_until_archived


def back_up(member, path):
    assert synod("backup", path, f"--data-dir={member.directory}").returncode == 0


def numbers(member):
    """Writes in each API, and returns what its clients use as fencing tokens and terms."""
    header = member.gateway.call("/v3/kv/put", {"key": encode("lock"), "value": ""})["header"]
    consul, tree = Client(member.ports["consul"]), Session(f"127.0.0.1:{member.ports['zookeeper']}")
    session = consul.put("session/create", {"LockDelay": "0s", "Checks": []})["ID"]
    for verb in "acquire", "release":
        assert consul.ask("PUT", f"kv/lock?{verb}={session}", "")[1] is True
    pair = consul.ask("GET", "kv/lock")[1][0]
    tree.connection.write(tree.connection.request("setData", ("/", b"", -1))[1])
    return {"revision": int(header["revision"]), "term": int(header["raft_term"]), "index": pair["ModifyIndex"],
            "lock index": pair["LockIndex"], "zxid": tree.connection.receive().zxid}


def assert_all_rise(before, after):
    assert all(after[name] > before[name] for name in before), (before, after)


def test_every_restore_of_one_backup_issues_higher_numbers_on_all_members(tmp_path):
    with Secured(Mix(), size=3) as server:
        for api in APIS:
            client(api, server.leader()).create("app", {"key": "value"})
        saved = numbers(server.leader())
        back_up(server.leader(), tmp_path / "file")
        for _ in range(2):
            seen = [numbers(server.leader()) for _ in range(5)][-1]
            server.kill()
            assert "will rise above any" in restore(server, tmp_path / "file")
            server.start()
            assert_all_rise(seen, numbers(server.leader()))
            assert server.leader().gateway.range("lock", revision=saved["revision"])["count"] == "1"
            with pytest.raises(GatewayError, match="compacted"):
                server.leader().gateway.range("lock", revision=seen["revision"])
            assert all(client(api, server.leader()).read("app") == {"key": "value"} for api in APIS)
            assert len({each.gateway.range("lock")["kvs"][0]["mod_revision"] for each in server.members}) == 1


@pytest.mark.parametrize(("command", "flags", "distance"), [
    (["restore"], ["--keep-revisions"], 0), (["snapshot", "restore"], ["--keep-revisions"], 0),
    (["snapshot", "restore"], ["--bump-revision=1000", "--mark-compacted"], 1000)])
def test_the_old_numbers_or_a_given_distance_can_be_chosen(command, flags, distance, tmp_path):
    with Secured(Mix()) as server:
        member = server.members[0]
        revision = member.gateway.put("key", "value")
        back_up(member, tmp_path / "file")
        wipe(member)
        (tmp_path / "synod.yaml").write_text(
            f"name: {member.name}\ndata-dir: {member.directory}\nlisten-peer-urls: {member.peer_url}\n"
            f"initial-cluster-token: {server.directory}\nquota-backend-bytes: 100000000\n")
        synod(*command, tmp_path / "file", f"--config-file={tmp_path / 'synod.yaml'}", *flags, code=0)
        server.start()
        assert 0 < member.gateway.put("key", "next") - revision - distance < 5


def test_a_forced_cluster_issues_higher_numbers_than_the_lost_majority():
    with Secured(Mix(), size=3) as server:
        survivor = next(each for each in server.members if each is not server.leader())
        numbers(survivor)
        survivor.kill()
        others = [each for each in server.members if each is not survivor]
        seen = [numbers(others[0]) for _ in range(5)][-1]
        for member in others:
            member.kill()
        survivor.flags.append("--force-new-cluster")
        survivor.start()
        server.wait_ready(members=[survivor])
        assert_all_rise(seen, numbers(survivor))


def test_the_services_of_a_member_survive_a_restore_under_another_name(tmp_path):
    with Secured(Mix()) as server:
        member = server.members[0]
        Client(member.ports["consul"]).put("agent/service/register", {"Name": "web", "Port": 80})
        back_up(member, tmp_path / "file")
        member.kill()
        former, member.name = member.name, "other"
        assert f'no member "{former}"' in restore(server, tmp_path / "file")
        server.start()
        consul = Client(member.ports["consul"])

        def nodes(service):
            return [each["Node"] for each in consul.ask("GET", f"catalog/service/{service}")[1]]

        until(30, lambda: nodes("consul") == ["other"], "the new member is not registered")
        assert nodes("web") == [former]


@pytest.mark.parametrize("seed", [1, 2])
def test_writes_restores_forced_clusters_and_undos_in_any_order(seed, tmp_path):
    """`RecoveryScheduleTests` draws far more schedules, without processes."""
    draw = random.Random(seed)
    with Secured(Mix(), flags=[f"--backup-to={tmp_path}", "--archive-interval=1s", "--backup-interval=3s"]) as server:
        member, timelines, token = server.members[0], {}, 0

        def record():
            data = {api: client(api, member).read("app") for api in ("etcd", "consul")}
            timelines[current][admin(member, "status")["revision"]] = data

        def new_timeline():
            def found():
                return {each.name.split("-")[1] for each in tmp_path.glob("*.backup")} - timelines.keys()

            until(30, found, "the cluster has no timeline of its own")
            return found().pop()

        current = None
        for action in ["start", *draw.choices(["write", "write", "undo", "restore", "force"], k=14)]:
            if action == "undo":
                revision, data = draw.choice(sorted(timelines[current].items()))
                for api, prefix in ("etcd", "/app/"), ("consul", "app/"):
                    admin(member, "undo", f"--api={api}", f"--prefix={prefix}", f"--to={revision}", "--yes")
                    assert client(api, member).read("app") == data[api]
            elif action in ("restore", "force"):
                wait_until_archived(member)
                member.kill()
                if action == "restore":
                    if len(timelines) > 1:
                        assert len(re.findall("--from-cluster", restore(server, tmp_path, "--to=latest", code=1))) == len(timelines)
                    source = draw.choice(sorted(timelines))
                    revision, data = draw.choice(sorted(timelines[source].items()))
                    assert f"following timeline {source}" in restore(server, tmp_path, f"--to={revision}")
                else:
                    data = timelines[current][max(timelines[current])]
                    member.flags.append("--force-new-cluster")
                server.start()
                assert {api: client(api, member).read("app") for api in data} == data
                if action == "force":
                    # The flag takes effect again only after a start without it.
                    member.flags.remove("--force-new-cluster")
                    member.stop()
                    server.start()
            if action in ("start", "restore", "force"):
                current = new_timeline()
                timelines[current] = {}
            client(draw.choice(["etcd", "consul"]), member).put("app", draw.choice("abc"), str(draw.random()))
            previous, token = token, member.gateway.put("lock", "")
            assert token > previous
            record()
        assert synod("backup", "verify", tmp_path).returncode == 0
