"""`synod admin` inspects and maintains a cluster over the local socket and over the network, with or without etcd's port."""

import json
import os
import re
import signal
import socket
import subprocess
import threading

import pytest
from harness import places
from harness.admin import admin, findings, refusal, roles, run
from harness.cells import Cell, PlainSession
from harness.certificates import Authority
from harness.consul import Client
from harness.gateway import GatewayError
from harness.secured import CONSUL_TOKEN, ETCD_PASSWORD, SUPERUSER, Mix, Secured, request
from harness.servers import Cluster, Member, free_port, until
from harness.session import ANYONE, Session
from harness.terminal import Terminal

EPHEMERAL_SEQUENTIAL = 3


def wait_until_healthy(member):
    until(30, lambda: admin(member, "status", code=None)["health"] == "healthy", "the cluster is not healthy")


def test_status_and_doctor_follow_a_frozen_member_and_a_lost_quorum():
    with Cluster("synod", 3) as cluster:
        leader, first, second = cluster.roles()
        wait_until_healthy(first)
        status = admin(first, "status")
        assert status["failureTolerance"] == 1
        assert [each["dataDirectory"] for each in status["members"]] == [os.path.realpath(m.directory) for m in cluster.members]
        assert all(each["storeBytes"] > 0 and each["release"] for each in status["members"])
        assert ("warning", "backup") in findings(first) and "error" not in dict(findings(first))

        second.signal(signal.SIGSTOP)
        status = admin(first, "status")
        assert (status["health"], status["failureTolerance"]) == ("degraded", 0)
        # The leader may notice the silence later than this member.
        advice = f"synod admin member remove {second.name}"
        until(30, lambda: advice in run("doctor", f"--data-dir={first.directory}", code=1).stdout, "no removal is suggested")
        results = admin(first, "defrag", code=1)["members"]
        assert [each["member"] for each in results if "error" in each] == [second.name]

        leader.kill()
        assert admin(first, "status", code=1)["health"] == "unavailable"
        assert ("error", "quorum") in findings(first)
        assert admin(first, "du")["apis"][0]["api"] == "etcd"


def test_doctor_names_a_voter_without_a_chubby_listener():
    cell = Cell(3)
    first, _, third = cell.members
    third.flags = ["--listen-chubby="]

    def reported():
        found = admin(first, "doctor", code=None)["findings"]
        return [(each["severity"], each["problem"].split(",")[0]) for each in found if each["check"] == "chubby-listener"]

    with cell:
        wait_until_healthy(first)
        admin(first, "leader", "transfer", first.name)
        cell.run("put", "/ls/local/greeting", "hello")
        until(30, lambda: reported() == [("warning", "m3 does not serve Chubby")], "the follower is not named")
        admin(first, "leader", "transfer", third.name)
        until(30, lambda: reported() == [("error", "m3 does not serve Chubby")], "the leader is not named")


def test_members_are_added_promoted_and_removed_and_the_leadership_moves():
    with Cluster("synod", 3) as cluster:
        first, second, third = cluster.members
        wait_until_healthy(first)
        for target in third, second:
            assert admin(first, "leader", "transfer", target.name)["leader"] == target.name
            until(10, lambda target=target: roles(first)[target.name] == "leader", "the leadership has not moved")
        assert "the members are m1, m2, m3" in refusal(first, "member", "promote", "m9")
        assert "already has the peer URL" in refusal(first, "member", "add", "m4", third.peer_url)
        assert "not a peer URL" in refusal(first, "member", "add", "m4", "localhost")

        fourth = Member(cluster, 3)
        printed = run("member", "add", "m4", fourth.peer_url, "--learner", f"--data-dir={first.directory}").stdout
        fourth.flags = re.findall(r"(?m)^  (--.*)", printed)
        cluster.members.append(fourth)
        fourth.start()
        until(30, lambda: roles(first).get("m4") == "learner", "the learner has not started")
        until(30, lambda: run("member", "promote", "m4", f"--data-dir={first.directory}", code=None).returncode == 0,
              "the learner is not promoted")
        assert ("warning", "cluster-size") in findings(first)

        assert "Add --yes" in refusal(first, "member", "remove", "m3", code=2)
        assert "m3" in roles(first)
        admin(first, "member", "remove", "m3", "--yes")
        assert admin(fourth, "member", "remove", "m4", "--yes") == {"member": "m4"}
        assert fourth.process.wait(30) == 0
        until(10, lambda: sorted(roles(first)) == ["m1", "m2"], "the removed members are still listed")
        first.gateway.put("a", "b")


def test_a_full_store_is_compacted_and_writable_again_without_a_restart():
    with Cluster("synod", 1, ["--quota-backend-bytes=4194304"]) as cluster:
        member = cluster.members[0]
        with pytest.raises(GatewayError, match="space exceeded"):
            for _ in range(200):
                member.gateway.put("logs/big", "x" * 300_000)
        until(20, lambda: admin(member, "alarm", "list")["alarms"] == [{"alarm": "NOSPACE", "member": "m1"}], "no alarm")
        assert ("error", "alarm") in findings(member)
        (prefix,) = admin(member, "du", "etcd")["apis"][0]["prefixes"]
        assert (prefix["prefix"], prefix["keys"]) == ("logs/", 1) and prefix["historyBytes"] > 5 * prefix["bytes"]
        assert "in the future" in refusal(member, "compact", "999999", "--yes")
        admin(member, "compact", "--yes")
        assert admin(member, "du", "etcd")["apis"][0]["historyBytes"] == 0
        (result,) = admin(member, "defrag")["members"]
        assert result["result"]["storeBytes"] < result["result"]["storeBytesBefore"]
        assert admin(member, "alarm", "clear", "nospace")["cleared"] == 1
        member.gateway.put("a", "b")


def test_a_zookeeper_only_server_is_backed_up_and_inspected(tmp_path):
    address, directory = f"127.0.0.1:{free_port()}", tmp_path / "data"
    flags = ["--apis=zookeeper", f"--listen-zookeeper={address}", f"--listen-peer-urls=http://127.0.0.1:{free_port()}"]
    with Terminal(str(tmp_path), places.synod(), "serve", f"--data-dir={directory}", *flags) as server:
        server.wait("ready to serve")
        with Session(address) as session:
            session.create("/app", b"x" * 5000)
        assert run("status", f"--data-dir={directory}").stdout.startswith("healthy: leader default")
        run("backup", str(tmp_path / "file"), f"--data-dir={directory}")
        run("log-level", "debug", f"--data-dir={directory}")
        server.wait('audit: log-level level="debug".* by local user')
    verified = json.loads(subprocess.check_output([places.synod(), "backup", "verify", tmp_path / "file", "--json"]))
    assert [each["api"] for each in verified["apis"] if each["bytes"] > 5000] == ["zookeeper"]
    assert "no member" in run("status", f"--data-dir={directory}", code=1).stderr


def test_usage_is_grouped_by_prefix_in_every_api():
    with Secured(Mix()) as server:
        member = server.members[0]
        consul, cell = Client(server.ports["consul"]), PlainSession(f"127.0.0.1:{server.ports['chubby']}")
        with Session(f"127.0.0.1:{server.ports['zookeeper']}") as tree:
            for directory in "/app", "/app/deep", "/apple":
                tree.create(directory)
                cell.open("/ls/local" + directory, directory=True)
            for path, size in ("/app/a", 1000), ("/app/deep/b", 9000), ("/apple/c", 10):
                member.gateway.put(path, "x" * size)
                tree.create(path, b"x" * size)
                consul.put("kv" + path, "x" * size)
                cell.open("/ls/local" + path, contents=b"x" * size)
        for api, root, keys in ("etcd", "/", 2), ("zookeeper", "/", 3), ("consul", "", 2), ("chubby", "/ls/local/", 3):
            largest = admin(member, "du", api)["apis"][0]["prefixes"][0]
            assert (largest["prefix"], largest["keys"]) == (root + "app/", keys) and 10_000 < largest["bytes"] < 11_000
            below = admin(member, "du", api, root + "app/")["apis"][0]["prefixes"]
            assert [each["prefix"] for each in below] == [root + "app/deep/", root + "app/"]
        member.gateway.put("\x1b[2J\n/key", "x")
        assert "\x1b" not in run("du", f"--data-dir={member.directory}").stdout
        assert "must be etcd, zookeeper" in refusal(member, "du", "/app")


def test_locks_of_all_apis_are_listed_through_a_follower():
    with Secured(Mix(), size=3, flags=["--chubby-lease=60s"]) as cluster:
        leader, follower, *_ = cluster.roles()
        revisions = []
        for lease in 0xB, 0xA:
            leader.gateway.call("/v3/lease/grant", {"ID": lease, "TTL": 600})
            revisions.append(leader.gateway.put(f"job/{lease:x}", "", lease=lease))
        leader.gateway.put("services/web", "", lease=0xA)
        consul = Client(leader.ports["consul"])
        session = consul.put("session/create", {})["ID"]
        assert consul.put(f"kv/job?acquire={session}", "") is True
        holder, waiter = (PlainSession(f"127.0.0.1:{leader.ports['chubby']}", principal=name) for name in ("ann", "bob"))
        holder.call("Acquire", handle=holder.open("/ls/local/job")["handle"])
        handle, file = waiter.open("/ls/local/job")["handle"], waiter.open("/ls/local/file")["handle"]
        holder.open("/ls/local/file", cache=True)

        def wait_in_background(method, **fields):
            def call():
                try:
                    waiter.call(method, **fields)
                except Exception:  # The cluster is killed while it waits.
                    return
            threading.Thread(target=call, daemon=True).start()

        wait_in_background("Acquire", handle=handle)
        wait_in_background("SetContents", handle=file, contents=b"new")
        with Session(f"127.0.0.1:{leader.ports['zookeeper']}") as tree:
            tree.create("/job")
            for name in "b-__READ__", "a-__READ__", "c-__WRIT__", "member_":
                tree.ask("create", f"/job/{name}", b"", ANYONE, EPHEMERAL_SEQUENTIAL)
            until(20, lambda: admin(follower, "locks")["chubbyBlockers"], "no client holds up the write")
            found = admin(follower, "locks")
        locks = {each["api"]: each for each in found["locks"]}
        assert {api: (each["name"], each["holderCount"], each["waiterCount"]) for api, each in locks.items()} == {
            "etcd": ("job", 1, 1), "zookeeper": ("/job", 2, 1), "consul": ("job", 1, None), "chubby": ("/ls/local/job", 1, 1)}
        assert locks["etcd"]["holders"] == [{"owner": "lease b", "shared": False, "fencingToken": revisions[0]}]
        assert session in locks["consul"]["holders"][0]["owner"]
        assert locks["chubby"]["waiters"][0]["owner"].endswith("of bob")
        assert [(each["owner"][-3:], each["path"]) for each in found["chubbyBlockers"]] == [("ann", "/ls/local/file")]
        assert admin(follower, "locks", "zookeeper", "/other")["locks"] == []


def test_the_network_listener_takes_the_administrator_of_any_secured_api():
    with Secured(Mix(zookeeper="superuser", consul="deny")) as server:
        server.enable_etcd_users(lambda path, body: server.ask("etcd", "POST", path, body, CONSUL_TOKEN))
        server.ask("etcd", "POST", "/v3/auth/user/add", {"name": "bob", "password": "pw"}, server.etcd_token)
        endpoint = f"--endpoint=127.0.0.1:{server.ports['admin']}"
        for user in f"root:{ETCD_PASSWORD}", f"consul:{CONSUL_TOKEN}", SUPERUSER:
            run("compact", "--yes", endpoint, f"--user={user}")
        for user in [], ["--user=root:wrong"], ["--user=bob:pw"], ["--user=consul:"]:
            assert "permission denied" in run("du", endpoint, *user, code=1).stderr
        assert 'audit: compact by etcd user "root"' in server.log() and ETCD_PASSWORD not in server.log()
        assert "does not serve the admin API" in run("status", f"--endpoint={server.members[0].endpoint}", code=1).stderr
        run("status", f"--data-dir={server.members[0].directory}")


def test_requests_that_could_be_misunderstood_are_refused():
    with Secured(Mix()) as server:
        port = server.ports["admin"]
        assert request(port, "POST", "/admin/v1/compact?revison=1")[0] == 400
        assert request(port, "POST", "/admin/v1/compact", {"revision": 1})[0] == 400
        assert request(port, "GET", "/admin/v1/compact")[0] == 405
        with socket.create_connection(("127.0.0.1", port), 20) as browser:
            browser.sendall(b"POST /admin/v1/compact HTTP/1.1\r\nHost: localhost\r\nOrigin: http://a\r\n\r\n")
            assert b" 403 " in browser.recv(100)
        assert admin(server.members[0], "status")["compactRevision"] == 0
        assert "does not take --yes" in refusal(server.members[0], "status", "--yes", code=2)


def test_client_certificates_guard_the_network_listener(tmp_path):
    authority = Authority(str(tmp_path))
    authority.sign("server", days=3)
    authority.sign("client")
    with Secured(Mix(consul="deny"), flags=authority.listener_flags("admin")) as server:
        endpoint = [f"--endpoint=127.0.0.1:{server.ports['admin']}", f"--cacert={authority.path}"]
        run("status", *endpoint, code=1)
        run("status", endpoint[0], code=1)
        said = run("doctor", *endpoint, f"--cert={authority.file('client.pem')}", f"--key={authority.file('client.key')}", code=1)
        assert re.search(r"error: The certificate .*server.pem .* within [34] days", said.stdout)


@pytest.mark.skipif(os.getuid() != 0, reason="only root can act as another user")
def test_the_local_socket_serves_no_other_user():
    with Cluster("synod", 1) as cluster:
        status = os.stat(cluster.members[0].directory)

        def answer(user):
            with socket.socket(socket.AF_UNIX) as client:
                client.settimeout(20)
                os.seteuid(user)
                try:
                    client.connect(f"\0synod-admin-{status.st_dev}-{status.st_ino}")
                finally:
                    os.seteuid(0)
                try:
                    client.sendall(b"GET /admin/v1/status HTTP/1.0\r\n\r\n")
                    return client.recv(100)
                except ConnectionError:
                    return b""

        assert answer(65534) == b"" and b" 200 " in answer(0)
