"""Cluster-wide operations follow one rule on every port: once any API is secured, they need an administrator.

Every mix of open and secured APIs is started, and every operation is tried on every port that offers it: without
credentials, and with those of each secured API's administrator. Further checks cover the ways of becoming an
administrator, etcd's own tools, ZooKeeper's reconfig, and the audit log.
"""

import itertools
import json
import os
import subprocess

import pytest
from harness import http2, places
from harness.certificates import Authority
from harness.commands import synod
from harness.gateway import encode
from harness.secured import CONSUL_TOKEN, ETCD_PASSWORD, SUPERUSER, Mix, Secured
from harness.servers import until
from harness.session import Session
from harness.web import exchange

MIXES = [Mix(*modes) for modes in itertools.product(
    ("open", "users", "certificates"), ("open", "superuser"), ("open", "allow", "deny", "certificates"), ("open", "certificates"))]
#: A member that does not exist. An authorized request for it fails with another error than a refusal.
ABSENT = "1"
#: (port, method, path, body). None of them changes anything that a later one depends on.
OPERATIONS = [
    ("etcd", "GET", "/synod/backup", None),
    ("etcd", "POST", "/v3/maintenance/snapshot", {}),
    ("etcd", "POST", "/v3/cluster/member/add", {"peerURLs": ["not a URL"]}),
    ("etcd", "POST", "/v3/cluster/member/remove", {"ID": ABSENT}),
    ("etcd", "POST", "/v3/cluster/member/update", {"ID": ABSENT}),
    ("etcd", "POST", "/v3/cluster/member/promote", {"ID": ABSENT}),
    ("etcd", "POST", "/v3/maintenance/transfer-leadership", {"targetID": ABSENT}),
    ("etcd", "POST", "/v3/maintenance/alarm", {"action": "ACTIVATE", "alarm": "NOSPACE", "memberID": ABSENT}),
    ("etcd", "POST", "/v3/maintenance/alarm", {"action": "DEACTIVATE", "alarm": "NOSPACE", "memberID": ABSENT}),
    ("etcd", "POST", "/v3/kv/compaction", {"revision": 1}),
    ("etcd", "POST", "/v3/maintenance/defragment", {}),
    ("etcd", "PUT", "/config/local/log", {"Level": "INFO"}),
    ("consul", "GET", "/v1/snapshot", None),
    ("consul", "PUT", "/v1/snapshot", "not an archive"),
    ("consul", "DELETE", "/v1/operator/raft/peer?address=192.0.2.1:8300", None),
    ("consul", "POST", "/v1/operator/raft/transfer-leader", None),
    ("consul", "GET", "/v1/agent/monitor", None),
    *(("admin", "GET", f"/admin/v1/{route}", None) for route in ("status", "doctor", "usage", "locks", "backup", "settings")),
    # Without its parameters, an authorized request changes nothing.
    *(("admin", "POST", f"/admin/v1/{route}", None) for route in (
        "members/add", "members/update", "members/promote", "members/remove", "leader/transfer", "alarms/clear",
        "compact?revision=0", "defrag", "log-level", "recover", "settings/set", "settings/reset")),
]
#: The same over gRPC, each with an empty request, but for an alarm to raise.
CALLS = [("KV/Compact", b""), ("Maintenance/Alarm", b"\x08\x01"), ("Maintenance/Defragment", b""), ("Maintenance/MoveLeader", b""),
         *((f"Cluster/Member{change}", b"") for change in ("Add", "Remove", "Update", "Promote"))]
#: Parts of the paths that lead to the data of all APIs, for which one API's certificate is not enough.
EXPOSING = ("/backup", "/maintenance/snapshot", "/member/", "/raft/peer")
LEAVE = ("consul", "PUT", "/v1/agent/leave", None)
REFUSALS = (b"ermission denied", b"user name is empty", b"invalid auth token", b"ACL not found")


def is_refused(answer):
    status, body = answer[:2]
    # A streaming call of the gateway reports its error in a body of status 200 or not, so the text decides.
    return status == 0 or any(text in body[:300] for text in REFUSALS)


def locally(path, method, target, body=None):
    return exchange(path, method, target, body and json.dumps(body))[:2]


def with_local_socket(server):
    path = os.path.join(server.directory, "admin.sock")
    member = server.members[0]
    member.flags.append(f"--listen-client-urls={'https' if server.encryption else 'http'}://{member.endpoint},unix://{path}")
    return path


def tokens(server):
    """The secret of each secured API's administrator, if it has one that works as a token."""
    mix = server.mix
    return {"etcd": server.etcd_token, "zookeeper": SUPERUSER if mix.zookeeper != "open" else "",
            "consul": CONSUL_TOKEN if mix.consul in ("allow", "deny") else ""}


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return Authority(str(tmp_path_factory.mktemp("authority")), signs=["server", "client"])


@pytest.mark.parametrize("mix", MIXES, ids="-".join)
def test_every_operation_follows_the_rule(mix, authority):
    server = Secured(mix, authority)
    local = with_local_socket(server)
    with server:
        def ask(operation, **credentials):
            return server.ask(*operation, **credentials, streams="monitor" in operation[2])

        def write_to_consul():
            return server.ask("consul", "PUT", "/v1/kv/a", "b", tokens(server)["consul"], "client")[0]

        assert write_to_consul() == 200, "Consul's API takes no write"
        if mix.etcd == "users":
            server.enable_etcd_users(lambda path, body: locally(local, "POST", path, body))

        def needs_administrator(name):
            """etcd's history belongs to etcd alone, so an open etcd API may compact it."""
            return bool(mix.secured) and not (mix.etcd == "open" and name in ("/v3/kv/compaction", "KV/Compact"))

        for operation in OPERATIONS:
            for token in ["", "guessed"] if mix.secured else [""]:
                answer = ask(operation, token=token)
                assert is_refused(answer) == needs_administrator(operation[2]), (
                    f"{operation} with the token {token!r}: {answer[:2]}")
        if mix.etcd != "certificates":
            connection = http2.Connection("127.0.0.1", server.ports["etcd"])
            for call, message in CALLS:
                try:
                    connection.call(f"/etcdserverpb.{call}", message)
                    said = b""
                except http2.CallError as error:
                    said = str(error).encode()
                assert is_refused((200, said)) == needs_administrator(call), f"{call} over gRPC: {said}"
            connection.close()
        if mix.secured:
            assert is_refused(ask(LEAVE)), "the member was stopped without credentials"
        for port in ("metrics", "consul"):
            assert server.ask(port, "GET", "/synod/backup")[0] in (0, 404), f"the {port} port offers a backup"
        assert write_to_consul() == 200, "Consul's writes were stopped"
        for api in ("etcd", "consul"):
            if getattr(mix, api) == "open":
                path, method = ("/v3/kv/put", "POST") if api == "etcd" else ("/v1/kv/open", "PUT")
                assert server.ask(api, method, path, {"key": encode("a")})[0] == 200, f"the open API {api} takes no write"

        for operation in OPERATIONS if mix.secured else []:
            port = operation[0]
            for api, token in tokens(server).items():
                # Consul's own snapshot stays under Consul's ACLs.
                if token and not (operation[2] == "/v1/snapshot" and api != "consul" and tokens(server)["consul"]):
                    answer = ask(operation, token=token, certificate="client")
                    assert not is_refused(answer), f"{operation} as the administrator of {api}: {answer[:2]}"
            if getattr(mix, port, "") == "certificates":
                exposes_others = len(mix.secured) > 1 and any(part in operation[2] for part in EXPOSING)
                assert is_refused(ask(operation, certificate="client")) == exposes_others, f"{operation} with a certificate"
            if port == "etcd":
                assert not is_refused(locally(local, *operation[1:])), f"{operation} on the local socket"
        token = next(filter(None, tokens(server).values()), "")
        if token or not mix.secured or mix.consul == "certificates":
            assert ask(LEAVE, token=token, certificate="client")[0] == 200, "an administrator cannot stop the member"
            assert server.members[0].process.wait(30) == 0, "the member has not stopped cleanly"


def test_a_client_without_credentials_cannot_make_itself_an_administrator():
    with Secured(Mix(consul="deny")) as server:
        for path, body in [("user/add", {"name": "root", "password": "mine"}), ("role/add", {"name": "root"}), ("enable", {})]:
            answer = server.ask("etcd", "POST", "/v3/auth/" + path, body)
            assert answer[0] == 403 and b"(consul)" in answer[1], f"{path} without credentials: {answer[:2]}"
        server.enable_etcd_users(lambda path, body: server.ask("etcd", "POST", path, body, CONSUL_TOKEN))
        answer = server.ask("etcd", "POST", "/v3/auth/user/add", {"name": "late", "password": "x"}, CONSUL_TOKEN)
        assert is_refused(answer), f"Consul's administrator manages the users of a secured etcd: {answer[:2]}"
    with Secured(Mix(zookeeper="superuser"), flags=["--consul-acl=deny"]) as server:
        assert server.ask("consul", "PUT", "/v1/acl/bootstrap")[0] == 403, (
            "Consul's ACLs were bootstrapped without credentials")
        assert server.ask("consul", "PUT", "/v1/acl/bootstrap", token=SUPERUSER)[0] == 200, (
            "the superuser cannot bootstrap them")


def test_ordinary_users_and_default_permissions_make_no_administrator():
    with Secured(Mix(consul="allow")) as server:
        def put(path, body):
            return json.loads(server.ask("consul", "PUT", path, body, CONSUL_TOKEN)[1])

        put("/v1/acl/policy", {"Name": "operator", "Rules": 'operator = "write"'})
        operator = put("/v1/acl/token", {"Policies": [{"Name": "operator"}]})["SecretID"]
        plain = put("/v1/acl/token", {})["SecretID"]
        transfer = ("consul", "POST", "/v1/operator/raft/transfer-leader", None)
        assert is_refused(server.ask(*transfer, plain)), "the default policy has made a token an administrator"
        assert not is_refused(server.ask(*transfer, operator)), "an operator token cannot transfer the leadership"
        assert is_refused(server.ask(*OPERATIONS[0], operator)), "an operator token gets a backup with all other tokens"
        server.ask("consul", "PUT", "/v1/agent/token/default", {"Token": CONSUL_TOKEN}, CONSUL_TOKEN)
        assert is_refused(server.ask(*transfer)), "the agent's default token has made every client an administrator"
        server.enable_etcd_users(lambda path, body: server.ask("etcd", "POST", path, body, CONSUL_TOKEN))
        server.ask("etcd", "POST", "/v3/auth/user/add", {"name": "app", "password": "x"}, server.etcd_token)
        app = json.loads(server.ask("etcd", "POST", "/v3/auth/authenticate", {"name": "app", "password": "x"})[1])["token"]
        assert is_refused(server.ask(*transfer, app)), "an etcd user without the role root transfers the leadership"


def test_etcdctl_and_synod_backup_take_the_administrator_of_another_api():
    etcdctl = next(iter(places.etcdctls().values()), None)
    if not etcdctl:
        pytest.skip("etcdctl is not on this machine")
    with Secured(Mix(zookeeper="superuser", consul="deny")) as server:
        assert server.ask("consul", "PUT", "/v1/kv/a", "b", CONSUL_TOKEN)[0] == 200, "no write"
        backup = os.path.join(server.directory, "backup")
        for user, works in [("", False), ("consul:guessed", False), (f"consul:{CONSUL_TOKEN}", True), (SUPERUSER, True)]:
            for command in ([etcdctl, f"--endpoints={server.endpoints}", "defrag"],
                            [places.synod(), "backup", backup, f"--endpoint={server.endpoints}"]):
                done = subprocess.run(command + [f"--user={user}"] * bool(user), capture_output=True, text=True, timeout=60)
                assert (done.returncode == 0) == works, f"{command} as {user!r}: {done.stderr}"
                assert works or "requires an administrator of a secured API" in done.stderr, done.stderr


def test_reconfig_needs_an_authenticated_client_and_the_superuser_gets_a_backup_without_a_quorum():
    with Secured(Mix(zookeeper="superuser"), size=3, flags=["--zookeeper-reconfig"]) as server:
        address = f"127.0.0.1:{server.ports['zookeeper']}"
        with Session(address) as admin, Session(address) as anonymous:
            admin.ask("auth", 0, "digest", SUPERUSER.encode())
            admin.ask("setACL", "/zookeeper/config", [(31, ("world", "anyone"))], -1)
            lines = admin.ask("getData", "/zookeeper/config", False)["data"].decode().splitlines()
            # Removing the leader would end the connections of these sessions.
            follower = next(member for member in server.members[1:] if member is not server.leader())
            number = next(line for line in lines if f":{follower.peer_port}:" in line).split("=")[0].split(".")[1]
            reply = anonymous.connection.ask("reconfig", None, number, None, -1)
            assert reply.error == -102, "an ACL for world:anyone lets every client remove a member"
            admin.ask("reconfig", None, number, None, -1)
            anonymous.ask("auth", 0, "digest", b"super:guessed")
        for member in server.members[1:]:
            member.kill()
        synod("backup", os.path.join(server.directory, "backup"), "--stale", f"--user={SUPERUSER}",
              f"--endpoint={server.members[0].endpoint}", code=0)
        for text in ('log in with scheme "digest"', 'set the ACL of "/zookeeper/config" by "digest:super"', "reconfigure the members by an unauthenticated",
                     'reconfigure the members to "server.'):
            assert text in server.log(), f"the log lacks {text!r}"


def test_a_backup_has_no_cors_header():
    with Secured(Mix(), flags=["--cors=*"]) as server:
        for method, path, has_header in [("GET", "/synod/backup", False), ("OPTIONS", "/synod/backup", False),
                                         ("GET", "/synod/%62ackup", False), ("GET", "/version", True)]:
            headers = server.ask("etcd", method, path)[2]
            assert ("Access-Control-Allow-Origin" in headers) == has_header, f"{method} {path}: {headers}"


def test_administration_and_failed_logins_are_logged_without_secrets():
    with Secured(Mix(consul="deny")) as server:
        token = json.loads(server.ask("consul", "PUT", "/v1/acl/token", {}, CONSUL_TOKEN)[1])
        for name in (token["SecretID"], token["AccessorID"]):
            server.ask("consul", "DELETE", f"/v1/acl/token/{name}", token=CONSUL_TOKEN)
        server.ask("consul", "GET", "/v1/kv/a", token="a-mistyped-secret")
        server.ask(*OPERATIONS[0])
        server.enable_etcd_users(lambda path, body: server.ask("etcd", "POST", path, body, CONSUL_TOKEN))
        server.ask("etcd", "POST", "/v3/auth/authenticate", {"name": "root", "password": "a-wrong-password"})
        server.ask("etcd", "POST", "/v3/auth/authenticate", {"name": "x\ninfo audit: forged", "password": "x"})
        server.ask(*OPERATIONS[0], server.etcd_token)
        server.ask("etcd", "POST", "/v3/cluster/member/add", {"peerURLs": ["http://127.0.0.1:1"], "isLearner": True},
                   server.etcd_token)
        synod("backup", os.path.join(server.directory, "backup"), f"--data-dir={server.members[0].directory}", code=0)
        log = server.log()
        for text in [
            f'create an ACL token "{token["AccessorID"]}" by token with AccessorID', f'delete an ACL token "{token["AccessorID"]}"',
            "authenticate with a token by an unauthenticated client from 127.0.0.1 over the consul API: failed: ACL not found",
            "begin a backup by an unauthenticated client from 127.0.0.1 over the etcd API: failed",
            'add user "root" by consul token with AccessorID', "enable authentication by consul token",
            'log in as user "root" by an unauthenticated client from 127.0.0.1 over the etcd API: failed: wrong password',
            'begin a backup by user "root" from 127.0.0.1 over the etcd API: succeeded',
            'add a member at "http://127.0.0.1:1" by user "root"', "begin a backup by a local administrator",
        ]:
            assert "audit: " + text in log, f"the log lacks {text!r}"
        for secret in (CONSUL_TOKEN, token["SecretID"], ETCD_PASSWORD, server.etcd_token, "a-wrong-password", "a-mistyped-secret",
                       "\ninfo audit: forged"):
            assert secret not in log, f"the log has {secret!r}"

        def omits_entries():
            for _ in range(200):
                server.ask("consul", "GET", "/v1/kv/a", token="guessed")
            return "similar entries were left out" in server.log()

        until(60, omits_entries, "a flood of failed logins is logged in full")
