"""Who may see and change what through the web console, and when its port is open."""

import base64
import hashlib
import json
import os
import re
import subprocess
from pathlib import Path

import pytest
from harness.cells import PlainSession
from harness.certificates import Authority
from harness.commands import run_program
from harness.console import Routes, b64, with_console
from harness.console_demo import register
from harness.consul import Client
from harness.four_apis import client
from harness.gateway import encode, successor
from harness.secured import CONSUL_TOKEN, ETCD_PASSWORD, SUPERUSER, Mix, request
from harness.servers import program
from harness.session import ANYONE, Session
from harness.web import exchange

FILES = Path(__file__).parents[2] / "Console"
ADMINISTRATIVE = ("overview", "metrics", "acl/secret", "end-session/preview")


def decoded(value):
    """The texts of a response, with what they decode to if they are base64."""
    if isinstance(value, dict | list):
        return " ".join(map(decoded, value.values() if isinstance(value, dict) else value))
    try:
        return f"{value} {base64.b64decode(value, validate=True)}"
    except (TypeError, ValueError):
        return str(value)


def everything(routes):
    """What every route tells a viewer who does not know the name of the other tenant."""
    answers = [
        routes.ask("GET", route)
        for route in ("session", "health", "timeline", "services", "nodes", "locks", "sessions", *ADMINISTRATIVE)
    ]
    answers += [routes.ask("GET", "acl", kind=kind) for kind in ("tokens", "policies", "roles")]
    latest = routes.ask("GET", "health")[1].get("revision", 1)
    for api in routes.get("session").get("apis", []):
        answers += [routes.ask("GET", "revision", api=api, revision=number + 1) for number in range(latest)]
    for api in ("etcd", "zookeeper", "consul", "chubby"):
        answers.append(routes.ask("GET", "undo/preview", api=api, prefix="", revision=1))
        for directory in ("", "/", "ours/", "/ours/"):
            answers += [routes.ask("GET", route, api=api, directory=directory) for route in ("keys", "export")]
            answers.append(routes.ask("GET", "search", api=api, directory=directory, text="e"))
    return decoded([answer for _, answer in answers])


def check_tenant(routes, api, root):
    """The tenant may use `ours/key`. All else that was written has `theirs` in its name, and is in `theirs/key` if it is of this API."""
    seen = everything(routes)
    assert "ours/key" in seen and "theirs" not in seen
    for route in ("key", "history"):
        present, absent = (routes.ask("GET", route, api=api, key=f"{root}theirs/{name}") for name in ("key", "none"))
        assert present == absent and present[0] == 403
    assert routes.get("timeline", prefix=f"{root}theirs/")["changes"] == []
    assert routes.ask("GET", "count", api=api, directory=f"{root}theirs/")[1].get("count", 0) == 0
    assert {routes.ask("GET", route)[0] for route in ADMINISTRATIVE} == {403}
    undone = routes.post("undo", api=api, prefix=f"{root}theirs", revision=1)
    assert (undone["changes"], undone["skip"]) == ([], 0)
    assert routes.ask("POST", "undo", api="chubby", prefix="", revision=1)[0] == 403
    for route, parameters in [
        ("put", {"key": f"{root}theirs/new", "version": 0}),
        ("put", {"key": f"{root}theirs/key", "version": 1}),
        ("delete", {"key": f"{root}theirs/key", "version": 1}),
        ("copy", {"key": f"{root}theirs/key", "version": 1, "to": f"{root}ours/copy"}),
        ("end-session", {"id": "1"}),
        ("delete-tree", {"directory": f"{root}theirs/", "count": 0}),
    ]:
        assert routes.ask("POST", route, api=api, **parameters)[0] == 403, route
    assert routes.ask("POST", "put", api="chubby", key="/new", version=0)[0] == 403
    version = routes.get("key", api=api, key=f"{root}ours/key")["version"]
    assert routes.ask("POST", "copy", api=api, key=f"{root}ours/key", version=version, to=f"{root}theirs/new")[0] == 403
    routes.post("put", "new", api=api, key=f"{root}ours/key", version=version)
    change = routes.get("history", api=api, key=f"{root}ours/key")["changes"][0]
    assert (change["principal"], change["address"], change["after"]["value"]) == (
        routes.get("session")["principal"],
        None,
        b64("new"),
    )
    assert routes.post("undo", api=api, key=b64(f"{root}ours/key"), revision=version)["update"] == 1


@pytest.fixture(scope="module")
def secured():
    with with_console(Mix(zookeeper="superuser", consul="deny")) as server:
        member = server.members[0]
        for api in ("etcd", "consul", "chubby"):
            user = client(api, member, CONSUL_TOKEN if api == "consul" else "")
            user.create("theirs", {"key": "theirs", "gone": "theirs"})
            user.create("theirs-deleted", {"key": "theirs"})
            user.delete_tree("theirs-deleted")
            if api != "chubby":
                user.create("ours", {"key": "ours"})
        lease = member.gateway.call("/v3/lease/grant", {"TTL": 600})["ID"]
        member.gateway.call("/v3/kv/put", {"key": encode(f"/theirs/lock/{int(lease):x}"), "lease": lease})
        for path, body in [
            ("user/add", {"name": "tenant", "password": "pw"}),
            ("role/add", {"name": "ours"}),
            (
                "role/grant",
                {
                    "name": "ours",
                    "perm": {"permType": "READWRITE", "key": encode("/ours/"), "range_end": encode(successor("/ours/"))},
                },
            ),
            ("user/grant", {"user": "tenant", "role": "ours"}),
        ]:
            assert server.ask("etcd", "POST", "/v3/auth/" + path, body, CONSUL_TOKEN)[0] == 200
        server.enable_etcd_users(lambda path, body: server.ask("etcd", "POST", path, body, CONSUL_TOKEN))
        yield server


def test_nothing_is_shown_without_a_login(secured):
    routes = Routes(secured.members[0])
    assert routes.get("session") == {"needsLogin": True, "loginAPIs": ["etcd", "zookeeper", "consul"]}
    for routes.token in ("", "session-guess", "anonymous"):
        assert "ours" not in everything(routes) and routes.ask("GET", "health")[0] == 401
    for api, name, password in [
        ("etcd", "tenant", "wrong"),
        ("etcd", "nobody", ""),
        ("consul", "", "anonymous"),
        ("zookeeper", "super", "wrong"),
    ]:
        assert routes.ask("POST", "login", password, api=api, name=name)[0] == 401
    # ZooKeeper accepts any digest, which must not open what it shows to everybody.
    assert "zookeeper/config" not in everything(routes.log_in("zookeeper", "made", "up"))
    assert routes.ask("GET", "keys", api="zookeeper", directory="/")[0] == 403


@pytest.mark.parametrize(
    "login", [("etcd", "root", ETCD_PASSWORD), ("zookeeper", *SUPERUSER.split(":")), ("consul", "", CONSUL_TOKEN)]
)
def test_an_administrator_of_any_api_uses_all_of_them(secured, login):
    routes = Routes(secured.members[0]).log_in(*login)
    assert "theirs-deleted" in everything(routes) and routes.get("overview")["health"] == "healthy"
    assert CONSUL_TOKEN not in everything(routes)
    for api in ("etcd", "zookeeper", "consul", "chubby"):
        routes.post("put", "1", api=api, key=f"{'' if api == 'consul' else '/'}theirs-{login[0]}", version=0)


def test_an_etcd_user_learns_nothing_about_another_prefix_and_is_logged_out_by_a_new_password(secured):
    routes = Routes(secured.members[0]).log_in("etcd", "tenant", "pw")
    check_tenant(routes, "etcd", "/")
    other = Routes(secured.members[0]).log_in("etcd", "tenant", "pw")
    other.post("logout")
    assert (other.ask("GET", "health")[0], routes.ask("GET", "health")[0]) == (401, 200)
    assert (
        secured.ask("etcd", "POST", "/v3/auth/user/changepw", {"name": "tenant", "password": "new"}, secured.etcd_token)[0]
        == 200
    )
    assert routes.ask("GET", "health")[0] == 401


def test_a_consul_token_learns_nothing_about_another_prefix_or_service_and_ends_with_its_deletion(secured):
    consul = Client(secured.ports["consul"], CONSUL_TOKEN)
    for node, service in [("shared", "ours"), ("shared", "theirs"), ("theirs-node", "ours")]:
        register(consul, node, service, "critical", f"{service} fails on {node}")
    session = consul.put("session/create", {"Name": "theirs", "Node": "theirs-node", "NodeChecks": []})["ID"]
    for key in ("theirs/lock", "ours/lock"):
        consul.put(f"kv/{key}?acquire={session}", "")
    consul.put(
        "acl/policy",
        {
            "Name": "ours",
            "Rules": 'key_prefix "ours/" { policy = "write" } service "ours" { policy = "read" } node "shared" { policy = "read" }',
        },
    )
    token = consul.put("acl/token", {"Policies": [{"Name": "ours"}]})
    routes = Routes(secured.members[0]).log_in("consul", "", token["SecretID"])
    check_tenant(routes, "consul", "")
    seen = decoded(
        [
            routes.get(route, name=name)
            for route, name in [("service", "ours"), ("service", "theirs"), ("node", "shared"), ("node", "theirs-node")]
        ]
        + [routes.get("checks", name=name, instance="theirs") for name in ("shared", "theirs-node")]
    )
    assert "ours fails on shared" in seen and "theirs" not in seen
    assert [each["name"] for each in routes.get("locks")["locks"]] == [b64("ours/lock")]
    administrator = Routes(secured.members[0]).log_in("consul", "", CONSUL_TOKEN)
    assert administrator.get("acl/secret", accessor=token["AccessorID"]) == {"secret": token["SecretID"]}
    consul.ask("DELETE", f"acl/token/{token['AccessorID']}")
    assert routes.ask("GET", "health")[0] == 401


def acl_of(tenant):
    return [(31, ("digest", f"{tenant}:{b64(hashlib.sha1(f'{tenant}:pw'.encode()).digest())}"))]


def create_znodes(member):
    session = Session(f"127.0.0.1:{member.ports['zookeeper']}")
    for tenant in ("ours", "theirs"):
        session.ask("auth", 0, "digest", f"{tenant}:pw".encode())
        for path in (f"/{tenant}", f"/{tenant}/key", f"/{tenant}/gone"):
            session.ask("create", path, tenant.encode(), acl_of(tenant), 0)
        session.ask("delete", f"/{tenant}/gone", -1)
    return session


def test_a_zookeeper_identity_learns_nothing_about_another_tree(secured):
    create_znodes(secured.members[0])
    routes = Routes(secured.members[0]).log_in("zookeeper", "ours", "pw")
    check_tenant(routes, "zookeeper", "/")


def test_the_acls_of_nodes_hold_while_no_api_is_secured():
    with with_console() as server:
        member, routes = server.members[0], Routes(server.members[0])
        session = create_znodes(member)
        session.ask("create", "/theirs/open", b"before", acl_of("theirs"), 0)
        session.ask("setACL", "/theirs/open", ANYONE, -1)
        [creation] = routes.get("history", api="zookeeper", key="/theirs/open")["changes"]
        assert creation["after"] == {"state": "unavailable"}
        cell = PlainSession(f"127.0.0.1:{member.ports['chubby']}", principal="owner")
        cell.call("Open", path="/ls/local/acl/owners", rights={"read": True}, contents=b"owner", creation="IF_ABSENT")
        acl = json.dumps({"read": "owners", "write": "owners", "change": ""})
        routes.post("put", b"1", api="chubby", key="/private", version=0, acl=acl)
        assert {"key": b64("/private"), "hasChildren": False, "bytes": None} in routes.get("keys", api="chubby", directory="/")["keys"]
        for api, key in [("zookeeper", "/ours/key"), ("chubby", "/private")]:
            assert (
                routes.ask("GET", "key", api=api, key=key)[0]
                == routes.ask("POST", "put", api=api, key=key, version=1)[0]
                == 403
            )
        assert "/theirs/gone" not in decoded(routes.get("timeline"))
        assert routes.log_in("zookeeper", "ours", "pw").names(api="zookeeper", directory="/ours/") == ["/ours/key"]
        assert (
            routes.get("session")["draftOwner"]
            != Routes(member).log_in("zookeeper", "ours", "x").get("session")["draftOwner"]
        )
        version = routes.get("key", api="zookeeper", key="/ours/key")["version"]
        routes.post("copy", api="zookeeper", key="/ours/key", version=version, to="/copied")
        assert Routes(member).ask("GET", "key", api="zookeeper", key="/copied")[0] == 403
        session.ask("create", "/theirs/ephemeral", b"", ANYONE, 1)
        assert routes.ask("POST", "end-session", api="zookeeper", id=hex(session.number))[0] == 403


@pytest.fixture(scope="module")
def plain():
    with with_console(flags=["--console-hosts=Synod.example", "--consul-ui"]) as server:
        yield server.members[0]


@pytest.mark.parametrize(("port", "base"), [("console", "/"), ("consul", "/ui/")])
def test_other_web_pages_cannot_use_or_frame_the_console(plain, port, base):
    routes = Routes(plain, port, base)
    status, _, headers = routes.fetch("GET", "")
    assert (
        status == 200
        and "frame-ancestors 'none'" in headers["Content-Security-Policy"]
        and "unsafe" not in headers["Content-Security-Policy"]
    )
    assert (
        routes.fetch("POST", f"api/put?api=etcd&version=0&key={b64('abc')}", "1", {"Origin": "http://other.example"})[0]
        == 403
    )
    status, _, headers = routes.fetch("OPTIONS", "api/put", headers={"Access-Control-Request-Headers": "x-synod-console"})
    assert status == 403 and "Access-Control-Allow-Headers" not in headers
    for host, expected in [
        ("rebound.example:80", 421),
        ("127.0.0.1.example", 421),
        ("synod.example:80", 200),
        ("[::1]:80", 200),
        ("localhost", 200),
    ]:
        assert routes.fetch("GET", "api/health", headers={"Host": host, "X-Synod-Console": "1"})[0] == expected, host
    assert routes.fetch("GET", "dc1/services")[2]["Location"] == "./../#/services?service="


def test_the_binary_has_every_file_of_the_console(plain):
    files = [each for each in FILES.rglob("*") if each.suffix in (".js", ".css", ".html", ".svg")]
    assert len(files) > 20
    for file in files:
        assert Routes(plain).fetch("GET", str(file.relative_to(FILES)))[1] == file.read_bytes(), file


def test_bad_requests_are_refused_and_change_nothing(plain):
    routes = Routes(plain)
    revision = routes.get("health")["revision"]
    for api, key, status in [
        ("etcd", "", 400),
        ("consul", "/a", 400),
        ("zookeeper", "a", 400),
        ("zookeeper", b"/a\0", 400),
        ("zookeeper", "/a//b", 400),
        ("zookeeper", "/zookeeper/config", 400),
        ("zookeeper", "/no/parent", 409),
        ("chubby", b"/\xff", 400),
        ("chubby", "/", 400),
        ("chubby", "/a/", 400),
        ("chubby", "/a/../b", 400),
        ("chubby", "/no/parent", 409),
        ("other", "a", 400),
    ]:
        assert routes.ask("POST", "put", "1", api=api, key=key, version=0)[0] == status, (api, key)
        for route, name in [
            ("key", "key"),
            ("history", "key"),
            ("keys", "directory"),
            ("count", "directory"),
            ("keys", "after"),
        ]:
            assert routes.ask("GET", route, api=api, **{name: key})[0] in (200, 400)
    assert routes.ask("POST", "put", "1" * 300_000, api="chubby", key="/large", version=0)[0] == 413
    assert routes.ask("POST", "put", "1", api="etcd", key="a")[0] == 400
    for root in ("/", "//"):
        assert routes.ask("POST", "delete-tree", api="zookeeper", directory=root, count=3)[0] == 400
    assert routes.ask("POST", "delete-tree", api="etcd", directory="a/", count=1)[0] == 409
    assert routes.get("health")["revision"] == revision


@pytest.mark.parametrize("api", ["etcd", "zookeeper", "consul", "chubby"])
def test_a_copy_or_a_rename_overwrites_nothing(plain, api):
    routes = Routes(plain)
    first, second, third = (("" if api == "consul" else "/") + name for name in ("first", "second", "third"))
    routes.post("put", "1", api=api, key=first, version=0)
    version = routes.get("key", api=api, key=first)["version"]
    routes.post("copy", api=api, key=first, version=version, to=second)
    for target, known, status in [(second, version, 409), (third, version + 1, 412), (third, version, 200)]:
        assert routes.ask("POST", "copy", api=api, key=first, version=known, to=target, rename="true")[0] == status
    assert [routes.get("key", api=api, key=key).get("value") for key in (first, second, third)] == [None, b64("1"), b64("1")]


def test_a_value_may_be_as_large_as_its_api_allows_but_only_after_a_login(plain, secured):
    for routes, api, size, status in [
        (Routes(plain, "consul", "/ui/"), "etcd", 1_500_000, 200),
        (Routes(plain), "zookeeper", 1_000_000, 200),
        (Routes(plain), "zookeeper", 1 << 20, 413),
        (Routes(plain), "consul", (512 << 10) + 1, 413),
    ]:
        assert routes.ask("POST", "put", "x" * size, api=api, key="/big", version=0)[0] == status, api
    assert Routes(secured.members[0]).fetch("POST", "api/put", "x" * ((64 << 10) + 1))[0] == 413


def test_keys_and_prefixes_are_listed_in_pages_without_gaps(plain):
    names = [
        "p/",
        "p//x",
        "p/a",
        "p/a/x",
        "p/a/y",
        "p/a0",
        *(f"p/n{number:03}{'/x' * (number % 2)}" for number in range(250)),
    ]
    plain.gateway.put("p/deleted/x", "")
    plain.gateway.delete("p/deleted/x")
    for name in names:
        plain.gateway.put(name, "")
    listed = []
    while page := Routes(plain).names(api="etcd", directory="p/", after=listed[-1] if listed else ""):
        assert len(page) <= 100
        listed += page
    assert listed == sorted({re.match(r"p/[^/]*/?", name)[0] for name in names})


def test_an_edit_keeps_the_lease_and_the_flags_and_a_lock_shows_its_time_left(plain):
    routes, consul = Routes(plain), Client(plain.ports["consul"])
    lease = plain.gateway.call("/v3/lease/grant", {"TTL": 600})["ID"]
    key = f"lock/{int(lease):x}"
    plain.gateway.call("/v3/kv/put", {"key": encode(key), "lease": lease})
    consul.put("kv/flagged?flags=7", "")
    for api, name in [("etcd", key), ("consul", "flagged")]:
        routes.post("put", "new", api=api, key=name, version=routes.get("key", api=api, key=name)["version"])
        version = routes.get("key", api=api, key=name)["version"]
        assert routes.ask("POST", "copy", api=api, key=name, version=version, to="twin")[0] == (
            409 if api == "etcd" else 200
        )
    assert consul.get("kv/flagged")[0]["Flags"] == consul.get("kv/twin")[0]["Flags"] == 7
    assert 500 < routes.get("locks")["locks"][0]["holders"][0]["secondsLeft"] <= 600
    sessions = [Session(f"127.0.0.1:{plain.ports['zookeeper']}"), PlainSession(f"127.0.0.1:{plain.ports['chubby']}")]
    assert {each["api"] for each in routes.get("sessions")["rows"] if each["secondsLeft"]} == {
        "etcd",
        "zookeeper",
        "chubby",
    }, sessions


def test_a_read_only_console_refuses_even_an_administrator():
    with with_console(Mix(consul="deny"), flags=["--console-read-only"]) as server:
        routes = Routes(server.members[0]).log_in("consul", "", CONSUL_TOKEN)
        assert routes.get("session")["isReadOnly"]
        for route in ("put", "delete", "delete-tree", "undo", "copy", "end-session"):
            assert routes.ask("POST", route) == (
                403,
                {"error": "permission denied: this console is read-only", "status": 403},
            )


@pytest.mark.parametrize(
    ("command", "is_open", "has_ui"),
    [
        ("synod serve", True, False),
        ("synod serve --listen-console=", False, False),
        ("synod serve --consul-acl=deny", False, False),
        ("etcd", False, False),
        ("synod serve --apis=etcd --listen-console= --consul-ui", False, False),
        ("synod serve --listen-console= --console-read-only", False, False),
        ("synod zookeeper zoo.cfg", False, False),
        ("consul agent -dev", False, True),
        ("consul agent -dev -hcl 'ui_config { enabled = false }'", False, False),
        ("consul agent -dev -ui -hcl 'http_config { block_endpoints = [\"/v1/kv\"] }'", False, False),
    ],
)
def test_only_an_unsecured_synod_serve_opens_the_default_port(command, is_open, has_ui, tmp_path):
    if subprocess.run(["unshare", "-rn", "true"], check=False).returncode:
        pytest.skip("network namespaces are not available")
    for name in ("synod", "etcd", "consul"):
        (tmp_path / name).symlink_to(os.path.abspath(program("synod")[0]))
    (tmp_path / "zoo.cfg").write_text(f"dataDir={tmp_path}/data\nclientPort=2181\n")
    script = f"""ip link set lo up; {"SYNOD_CONSUL_UI=true" if "block_endpoints" in command else ""} ./{command} >log 2>&1 & server=$!
        until grep -q 'ready to serve' log; do kill -0 $server || exit 1; sleep 0.05; done
        for url in 2382/ 8500/ui/; do curl --noproxy '*' -s http://127.0.0.1:$url | grep -c app.js; done; kill $server; wait"""
    done = run_program("unshare", "-rn", "sh", "-c", script, cwd=tmp_path, code=0)
    assert json.loads(f"[{','.join(done.stdout.split())}]") == [is_open, has_ui]
    assert ("http://127.0.0.1:2382/" in (tmp_path / "log").read_text()) == is_open
    is_in_vain = any(word in command for word in ("--consul-ui", "--console-read-only", "block_endpoints"))
    assert bool(re.search("has no effect without|is not served at /ui/", (tmp_path / "log").read_text())) == is_in_vain


def test_a_trusted_certificate_makes_an_administrator(tmp_path):
    authority = Authority(str(tmp_path), signs=["server", "client"])
    with with_console(Mix(consul="deny"), flags=authority.listener_flags("console")) as server:
        port = server.ports["console"]
        assert request(port, "GET", "/", context=authority.context(None))[0] == 0
        overview = exchange(port, "GET", "/api/overview", headers={"X-Synod-Console": "1"}, context=authority.context("client"))
        assert overview.json["health"] == "healthy"


def test_where_sasl_is_required_only_its_users_log_in(tmp_path):
    (tmp_path / "jaas").write_text(
        'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_reader="pw"; };'
    )
    with with_console(flags=[f"--zookeeper-login-file={tmp_path}/jaas", "--zookeeper-required-schemes=sasl"]) as server:
        routes = Routes(server.members[0])
        for name, password in [("reader", "wrong"), ("other", "pw")]:
            assert routes.ask("POST", "login", password, api="zookeeper", name=name)[0] == 401
        routes.log_in("zookeeper", "reader", "pw").post("put", "1", api="zookeeper", key="/a", version=0)
        assert routes.get("history", api="zookeeper", key="/a")["changes"][0]["principal"] == "sasl:reader"
        assert routes.get("session")["apis"] == ["zookeeper"]
