"""The web console in Chromium, against three members."""

import contextlib
import base64
import gzip
import json
import shutil
import subprocess
import time
from pathlib import Path

import pytest
from harness import console_demo, migration
from harness.admin import admin
from harness.cells import PlainSession, Refused, post
from harness.console import Page, Routes, axe_source, b64, with_console
from harness.console_demo import kubernetes, pod, protobuf, put_bytes, register
from harness.consul import Client
from harness.four_apis import APIS, client
from harness.secured import CONSUL_TOKEN, Mix
from harness.servers import Cluster, until
from harness.session import ANYONE, Closed, Session

HOSTILE = "<img src=x onerror=alert(1)><script>window.ran=1</script>\"'&amp;"


@pytest.fixture(scope="module")
def browser():
    with contextlib.closing(Page()) as browser:
        yield browser


@pytest.fixture
def page(browser):
    yield browser
    assert browser.errors() == []


@pytest.fixture(scope="module")
def cluster():
    with with_console(size=3) as server:
        yield server


def test_the_scripts_pass_tsc_and_eslint():
    if not (shutil.which("tsc") and shutil.which("eslint")):
        pytest.skip("tsc or eslint is not installed")
    done = subprocess.run([Path(__file__).parents[2] / "scripts/check-console"], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def choose_file(page, file):
    field = page.call("Runtime.evaluate", expression="document.querySelector('[name=file]')")["result"]["objectId"]
    page.call("DOM.setFileInputFiles", files=[str(file)], objectId=field)


def import_file(page, file):
    page.click("Import")
    choose_file(page, file)
    page.click("Import")


def wait_for_key(member, api, key):
    until(20, lambda: Routes(member).get("key", api=api, key=key)["exists"], "the member does not get the key")


@pytest.mark.parametrize("api", APIS)
def test_a_key_is_found_and_edited_and_a_conflict_is_shown_as_a_diff(page, cluster, api):
    user, root = client(api, cluster.leader()), "" if api == "consul" else "/"
    user.create("shop", {"other": "1", "color": "blue"})
    wait_for_key(cluster.roles()[1], api, f"{root}shop/color")
    page.visit(cluster.roles()[1], f"data?api={api}")
    page.type("q", "COLO")
    page.press("Enter")
    page.click(f"{'/' if api == 'etcd' else ''}shop/color", ".keys")
    page.see("blue", ".value")
    page.click("Edit")
    page.type("value", "grün")
    page.click("Save")
    page.see("grün", ".value")
    assert user.read("shop")["color"] == "grün"
    page.see("console from 127.0.0.1", ".change")

    page.click("Edit")
    user.put("shop", "color", "red")
    page.type("value", "black")
    page.click("Save")
    page.see("Somebody has changed this key", "dialog")
    assert (page.text("dialog .removed"), page.text("dialog .added")) == ("- red", "+ black")
    assert user.read("shop")["color"] == "red"
    page.click("Overwrite")
    page.see("black", ".value")

    page.click("Undo this change")
    page.see("1 to update", "dialog")
    page.click("Undo", "dialog")
    page.see("red", ".value")
    assert user.read("shop") == {"other": "1", "color": "red"}


@pytest.mark.parametrize("api", APIS)
def test_a_tree_is_exported_deleted_and_imported(page, cluster, api, tmp_path):
    user, root = client(api, cluster.leader()), "" if api == "consul" else "/"
    values = {f"k{number}": f"value {number}" for number in range(120)}
    user.create("move", values)
    wait_for_key(cluster.roles()[1], api, f"{root}move/k119")
    page.visit(cluster.roles()[1], f"data?api={api}&dir={root}move/")
    page.click("Next page")
    page.wait("document.querySelectorAll('.keys li').length === 20")
    page.call("Page.setDownloadBehavior", behavior="allow", downloadPath=str(tmp_path))
    page.click("Export")
    page.click("Download")
    file = tmp_path / f"{api}-move.json"
    until(20, file.exists, "nothing is downloaded")
    page.wait_for_no_dialog()
    acl = {"zookeeper": {"acl": [{"scheme": "world", "id": "anyone", "permissions": "cdrwa"}]},
           "chubby": {"acl": {"read": "", "write": "", "change": ""}}}.get(api, {})
    assert {"key": f"{root}move/k7", "flags": 0, "value": b64("value 7"), **acl} in json.loads(file.read_text())

    count = 120 + (api in ("zookeeper", "chubby"))
    page.click("Delete tree")
    page.see(f"This deletes {count} entries", "dialog")
    page.click("Delete")
    page.wait_for_no_dialog()
    assert client(api, cluster.leader()).read("move") == {}
    page.click("Undo")
    page.see(f"{count} to create", "dialog")
    page.click("Cancel")
    page.wait_for_no_dialog()

    import_file(page, file)
    page.see(f"{count} of {count}: {count} written", "dialog")
    assert client(api, cluster.leader()).read("move") == values


def test_a_service_fails_and_recovers_without_a_reload(page, cluster):
    consul = Client(cluster.leader().ports["consul"])
    for service in ("accounts", "web"):
        register(consul, "n1", service)
    page.visit(cluster.roles()[1], "services")
    page.see("web")
    page.evaluate("window.isSamePage = true")
    register(consul, "n1", "web", "critical", "connection refused")
    page.see("1 critical", "tbody tr")
    page.click("web", "tbody")
    page.see("connection refused")
    register(consul, "n1", "web")
    page.see("1 passing")
    assert "critical" not in page.text() and page.evaluate("window.isSamePage")


def test_the_timeline_names_who_deleted_a_prefix_and_undoes_it(page):
    with with_console(Mix(consul="allow"), size=3) as server:
        consul = Client(server.leader().ports["consul"], CONSUL_TOKEN)
        token = consul.put("acl/token", {"Description": "deployments"})
        user, values = (
            client("consul", server.leader(), token["SecretID"]),
            {f"k{number}": str(number) for number in range(500)},
        )
        user.create("app", values)
        page.visit(server.roles()[1], "timeline?prefix=app/")
        page.type("password", "wrong")
        page.press("Enter")
        page.see("The token is not valid")
        page.type("password", CONSUL_TOKEN)
        page.press("Enter")
        page.see("below app/")
        page.click("Pause")
        user.delete_tree("app")
        client("etcd", server.leader()).put("other", "key", "1")
        assert "delete" not in page.text("tbody")
        page.click("Resume")
        page.see("500 keys below app/", "tbody tr")
        assert f"token {token['AccessorID'][:8]}… from 127.0.0.1" in page.text("tbody tr") and "other" not in page.text(
            "tbody"
        )
        page.click("Undo", "tbody tr:first-child")
        page.see("500 to create", "dialog")
        page.click("Undo")
        page.see("500 created", "dialog")
        assert user.read("app") == values


def test_the_undo_of_one_change_in_the_timeline_leaves_longer_names_alone(page, cluster):
    etcd = client("etcd", cluster.leader())
    for name, value in [("port", "1"), ("port", "2"), ("port_admin", "9")]:
        etcd.put("one", name, value)
    page.visit(cluster.leader(), "timeline?prefix=/one/")
    page.click("Undo", "tbody tr:nth-child(2)")
    page.see("1 to update", "dialog")
    page.click("Undo", "dialog")
    page.see("1 updated", "dialog")
    assert etcd.read("one") == {"port": "1", "port_admin": "9"}


def test_the_keyboard_leads_from_a_bookmark_of_consuls_ui_to_the_editor(page, cluster):
    client("consul", cluster.leader()).create("Two words", {f"k{number}": "1" for number in range(50)})
    page.open(f"http://127.0.0.1:{cluster.leader().ports['console']}/dc1/kv/Two%20words/")
    page.see("k0", ".keys")
    page.evaluate("document.querySelector('.keys a').focus()")
    page.press("Enter")
    page.see("Two words/k0", ".entry")
    page.press("Tab")
    page.press("Enter")
    page.see("Save", "dialog")


def test_an_import_creates_missing_parents(page, cluster, tmp_path):
    (tmp_path / "tree.json").write_text(
        json.dumps([{"key": f"/deep/er/{name}", "value": b64("1")} for name in "abc"]), "utf-8-sig"
    )
    page.visit(cluster.leader(), "data?api=zookeeper")
    import_file(page, tmp_path / "tree.json")
    page.see("3 of 3: 3 written", "dialog")
    assert client("zookeeper", cluster.leader()).read("deep/er") == dict.fromkeys("abc", "1")


def test_the_timeline_says_what_it_skips(page, cluster):
    page.visit(cluster.leader(), "timeline?prefix=/burst/")
    page.see("No changes match")
    page.click("Pause")
    etcd = client("etcd", cluster.leader())
    for number in range(130):
        etcd.put("burst", f"key-{number}.", "")
    page.click("Resume")
    page.see("Skipped revisions")
    assert "key-30." in page.text() and "key-29." not in page.text()
    page.click("Show them")
    page.see("key-29.")
    assert page.evaluate("document.querySelectorAll('tbody tr').length") == 30


def test_users_text_is_shown_as_it_is_and_runs_nothing(page, cluster):
    leader = cluster.leader()
    key, value = b"/odd/" + HOSTILE.replace("/", "").encode() + b"\x00\x1b\xff\xe2\x80\xae", HOSTILE.encode() + b"\x07\xc3"
    label = HOSTILE.replace("/", "") + r"\x00\x1b\xff\u{202e}"
    leader.gateway.call("/v3/kv/put", {"key": b64(key), "value": b64(value)})
    register(Client(leader.ports["consul"]), "odd" + HOSTILE, HOSTILE, "critical", HOSTILE + "\x1b[31m")
    page.visit(leader, "data?api=etcd&dir=/odd/")
    page.click(label, ".keys")
    page.see("3c 69 6d 67", ".value")
    page.click("Text")
    assert page.text(".value") == HOSTILE + r"\x07\xc3"
    page.click("Edit")
    page.type("value", "00 ff")
    page.click("Save")
    page.see("00 ff", ".value")
    assert base64.b64decode(leader.gateway.call("/v3/kv/range", {"key": b64(key)})["kvs"][0]["value"]) == b"\x00\xff"
    page.click("Timeline")
    page.see(label)
    page.click("Services")
    page.click(HOSTILE, "tbody")
    page.see(HOSTILE + r"\x1b[31m")
    page.click("odd" + HOSTILE)
    page.see("Node odd" + HOSTILE, "h1")
    assert page.evaluate("[window.ran, document.querySelectorAll('main img, main script').length]") == [None, 0]


def stored(member, key):
    return base64.b64decode(Routes(member).get("key", api="etcd", key=key)["value"])


def test_kubernetes_objects_and_gzip_are_decoded_within_limits(page, cluster, tmp_path):
    leader = cluster.leader()
    for name, value in [
        ("pod", pod(b"web:1")),
        ("pod", pod(b"web:2")),
        ("cut", pod(b"web:1")[:-3]),
        ("hidden", gzip.compress(kubernetes(b"Secret", (2, protobuf((1, b"a"), (2, b"b")))))),
        ("huge", gzip.compress(bytes(9 << 20))),
        ("packed", gzip.compress(b'{"id": 9007199254740992, "same": 1}')),
    ]:
        put_bytes(leader, "/coded/" + name, value)
    page.visit(leader, "data?api=etcd&dir=/coded/&key=/coded/pod")
    page.see('+ spec.containers[0].image: "web:2"', ".diff")
    assert json.loads(page.text(".value")) == {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "web-0", "labels": {"app": "web"}},
        "spec": {"containers": [{"name": "web", "image": "web:2", "ports": [{"containerPort": 80}]}]},
    }
    page.call("Page.setDownloadBehavior", behavior="allow", downloadPath=str(tmp_path))
    page.click("Download")
    until(20, lambda: (tmp_path / "pod").exists() and (tmp_path / "pod").read_bytes() == pod(b"web:2"), "no download")
    for name, words in [
        ("cut", "truncated"),
        ("hidden", "may be a secret"),
        ("huge", "exceeds 8.0 MiB"),
        ("packed", "same"),
    ]:
        page.click(name, ".keys")
        page.see(words, ".entry")
    page.click("Edit")
    page.type("value", '{"same": 1, "id": 9007199254740993}')
    page.click("Save")
    page.see("- id: 9007199254740992\n+ id: 9007199254740993\n  1 field changed", ".diff")
    page.click("Edit")
    page.type("value", "{")
    page.click("Save")
    page.see("Nothing was saved", "dialog")
    page.evaluate("document.querySelector('[name=invalid]').click()")
    page.click("Save")
    page.wait_for_no_dialog()
    assert gzip.decompress(stored(leader, "/coded/packed")) == b"{"


def test_a_loaded_gzip_file_keeps_its_bytes_unless_it_is_edited(page, cluster, tmp_path):
    leader, file = cluster.leader(), tmp_path / "notes.gz"
    file.write_bytes(gzip.compress(b"from a file\r\n", mtime=1))
    for key in "edited", "loaded":
        put_bytes(leader, key, b"old")
        page.visit(leader, f"data?api=etcd&key={key}")
        page.see("old", ".value")
        page.click("Edit")
        choose_file(page, file)
        page.see("saved with gzip", "dialog")
        if key == "edited":
            page.type("value", "typed")
        page.click("Save")
        page.wait_for_no_dialog()
    assert stored(leader, "loaded") == file.read_bytes()
    assert gzip.decompress(stored(leader, "edited")) == b"typed"

    page.see("from a file", ".value")
    page.evaluate("addEventListener('copy', event => window.copied = event.clipboardData.getData('text/plain'))")
    press = "[...document.querySelectorAll('button')].find(each => each.innerText === 'Copy text').click()"
    page.call("Runtime.evaluate", expression=press, userGesture=True)
    assert page.evaluate("window.copied") == "from a file\r\n"


def test_a_leadership_that_returns_at_once_is_recorded():
    with with_console(size=2) as server:
        leader, other, *_ = server.roles()

        def leaders():
            return [change["leader"] for change in Routes(leader).get("metrics")["leaders"]]

        until(60, lambda: leader.name in leaders(), "the first leader is not recorded")
        before = len(leaders())
        for member in other, leader:
            admin(leader, "leader", "transfer", member.name)
        until(60, lambda: len(leaders()) > before, "the transfers are not recorded")


def test_unsaved_text_survives_back_a_reload_and_a_new_login_but_reaches_no_other_account(page):
    def log_in_again(token):
        page.evaluate("sessionStorage.removeItem('synod-token')")
        page.type("password", token)
        assert "unsaved" not in page.text()
        page.press("Enter")
        page.see("Log out", "#account")

    with with_console(Mix(consul="allow")) as server:
        member = server.members[0]
        consul = Client(member.ports["consul"], CONSUL_TOKEN)
        consul.put("kv/notes", "first")
        page.visit(member, "data?api=consul")
        log_in_again(CONSUL_TOKEN)
        page.click("notes")
        page.click("Edit")
        page.type("value", "\nmy work")
        page.evaluate("window.confirm = () => window.wasAsked = true, history.back()")
        page.wait_for_no_dialog()
        assert page.evaluate("window.wasAsked")
        page.visit(member, "data?api=consul&key=notes")
        page.click("Continue editing")
        consul.put("kv/notes", "second")
        log_in_again(CONSUL_TOKEN)
        page.click("Edit")
        assert page.evaluate("document.querySelector('textarea').value") == "\nmy work"
        page.click("Save")
        page.see("Somebody has changed this key", "dialog")
        log_in_again(consul.put("acl/token", {})["SecretID"])
        page.click("Edit")
        assert page.evaluate("document.querySelector('textarea').value") == "second"
        assert "my work" not in page.evaluate("JSON.stringify(sessionStorage)")


def test_the_list_keeps_its_place_and_marks_spaces_and_an_open_key_is_marked_when_it_changes(page, cluster):
    etcd = client("etcd", cluster.leader())
    etcd.create("place", dict.fromkeys([*(f"k{number}" for number in range(60)), "p d", "pad ", "pad\u00a0"], "old"))
    page.visit(cluster.leader(), "data?api=etcd&dir=/place/")
    page.see(r"pad\u{a0}", ".keys")
    assert page.evaluate("[...document.querySelectorAll('.space')].map(each => each.parentNode.textContent)") == ["pad "]
    page.evaluate("document.querySelector('.keys').scrollTop = 900")
    page.click("k40", ".keys")
    page.see("old", ".value")
    etcd.create("place", {"k40": "new", "zebra": ""})
    page.see("Somebody has changed this key", ".stale")
    page.see("zebra", ".keys")
    assert (page.text(".value"), page.evaluate("document.querySelector('.keys').scrollTop")) == ("old", 900)
    page.click("Refresh")
    page.see("new", ".value")
    page.click("Rename")
    page.type("name", "/place/renamed")
    page.click("Rename")
    page.see("/place/renamed", ".entry")
    etcd.delete_tree("place")
    page.see("Somebody has deleted this key", ".stale")
    page.visit(cluster.leader(), "timeline?prefix=/place/")
    page.click("Details", "tbody tr:nth-child(4)")
    page.see("- old\n+ new", ".details")
    assert "/place/zebra" in page.text(".details")


def test_the_catalog_shows_instances_and_the_timeline_says_what_happened_to_them(page, cluster):
    consul, routes = Client(cluster.leader().ports["consul"]), Routes(cluster.leader())
    service = {"ID": "bill-1", "Service": "Billing", "Port": 80, "Tags": ["Acme"], "Meta": {"version": "7.7"}}
    node = {"Node": "host", "Address": "10.1.2.3", "NodeMeta": {"rack": "r4"}}
    consul.put("catalog/register", node | {"Service": service})
    for query, count in [("acm", 1), ("tag:acme", 1), ("tag:acm", 0), ("version=7", 1), ("10.1.2.3:80", 1)]:
        assert routes.get("services", q=query)["total"] == count, query
    page.visit(cluster.leader(), "services?node=host")
    page.see("rack=r4")
    page.click("bill-1")
    page.see("version=7.7", "dl")
    page.click("Acme")
    page.see("Only the instances that match")
    page.click("Billing")
    page.see("bill-1")
    assert page.evaluate("document.querySelector('[name=q]').value") == "tag:Acme"
    for status, output in [("critical", "1"), ("critical", "2"), ("passing", "")]:
        check = {"CheckID": "ping", "ServiceID": "bill-1", "Status": status, "Output": output}
        consul.put("catalog/register", node | {"Check": check})
    consul.put("catalog/deregister", {"Node": "host", "ServiceID": "bill-1"})
    actions = [each["action"] for each in routes.get("timeline", prefix="billing")["changes"]]
    assert actions == ["deregistered", "passing", "checkUpdated", "critical", "registered"]
    page.click("Timeline")
    page.see("critical service billing (bill-1) on host, check ping")


def holders(member, api):
    return [holder for lock in Routes(member).get("locks", api=api)["locks"] for holder in lock["holders"]]


def test_an_ended_lease_keeps_its_lock_until_it_expires_unless_it_is_revoked_after_a_warning(page, cluster):
    leader = cluster.leader()
    leader.gateway.call("/v3/lease/grant", {"TTL": 600, "ID": 7})
    leader.gateway.call("/v3/kv/put", {"key": b64("job/7"), "value": b64("worker-3"), "lease": 7})

    def is_renewed(member):
        return "TTL" in member.gateway.call("/v3/lease/keepalive", {"ID": 7})["result"]

    page.visit(cluster.roles()[1], "locks?prefix=job")
    page.see("worker-3 · 127.0.0.1")
    page.click("End lease", ".contender")
    page.see("job/7", "dialog")
    page.see("etcdctl lock is never stopped", "dialog")
    page.click("End lease")
    page.wait_for_no_dialog()
    page.see("ending", ".contender")
    assert not any(map(is_renewed, cluster.members)) and holders(leader, "etcd")
    page.click("End lease", ".contender")
    page.see("job/7", "dialog")
    page.evaluate("document.querySelector('[name=at-once]').click()")
    page.see("Two clients may act as the holder", "dialog")
    page.click("End lease")
    page.see("No locks are held")


def test_an_ended_lease_is_not_renewed_by_a_member_that_was_down_or_after_a_restart_of_all():
    with with_console(size=3) as cluster:
        leader, absent, *_ = cluster.roles()

        def is_renewed(member):
            return "TTL" in member.gateway.call("/v3/lease/keepalive", {"ID": 7})["result"]

        leader.gateway.call("/v3/lease/grant", {"TTL": 600, "ID": 7})
        absent.kill()
        assert Routes(leader).post("end-session", api="etcd", id="7") == {}
        cluster.kill()
        cluster.start()
        until(30, lambda: not any(map(is_renewed, cluster.members)), "a member renews the lease")

        # A later lease with the same ID is not affected.
        leader.gateway.call("/v3/lease/revoke", {"ID": 7})

        def is_usable_again():
            leader.gateway.call("/v3/lease/grant", {"TTL": 600, "ID": 7})
            is_usable = all(map(is_renewed, cluster.members))
            leader.gateway.call("/v3/lease/revoke", {"ID": 7})
            return is_usable

        until(30, is_usable_again, "the ID stays in the list")


def test_no_api_renews_a_session_that_was_ended_on_another_member(cluster):
    leader, routes = cluster.leader(), Routes(cluster.roles()[1])
    consul = Client(leader.ports["consul"])
    timed, untimed = (consul.put("session/create", options)["ID"] for options in ({"TTL": "600s"}, {}))
    assert routes.post("end-session", api="consul", id=timed) == {}
    assert consul.ask("PUT", f"session/renew/{timed}")[0] == 404 and consul.get(f"session/info/{timed}")
    assert routes.ask("POST", "end-session", api="consul", id=untimed)[0] == 409
    routes.post("end-session", api="consul", id=untimed, **{"at-once": "true"})
    assert not consul.get(f"session/info/{untimed}?consistent")

    cell = PlainSession(f"127.0.0.1:{leader.ports['chubby']}", principal="indexer")
    cell.call("Acquire", handle=cell.open("/ls/local/held")["handle"])
    [holder] = holders(leader, "chubby")
    assert holder["client"] == "indexer"
    routes.post("end-session", api="chubby", id=holder["id"])
    tree = Session(f"127.0.0.1:{leader.ports['zookeeper']}")
    tree.ask("create", "/lock-", b"host-1", ANYONE, 3)
    [holder] = holders(leader, "zookeeper")
    assert (holder["client"], holder["address"]) == ("host-1", "127.0.0.1")
    routes.post("end-session", api="zookeeper", id=holder["id"])
    with pytest.raises((Closed, ConnectionError)):
        for _ in range(600):
            tree.stat("/")
            time.sleep(0.1)
    with pytest.raises((Closed, ConnectionError)):
        tree.connect()
    assert holders(leader, "zookeeper")

    def has_ended():
        try:
            return post(cell.address, "KeepAlive", {"caller": cell.caller}).get("ended")
        except Refused as refusal:
            assert "about to end" in str(refusal)
            return False

    until(60, has_ended, "the session is still renewed")
    assert not holders(leader, "chubby")
    until(60, lambda: not holders(leader, "zookeeper"), "the session does not expire")


def test_a_renamed_chubby_file_keeps_its_acl_on_the_way_to_the_leader(cluster):
    cell = PlainSession(f"127.0.0.1:{cluster.leader().ports['chubby']}", principal="owner")
    cell.open("/ls/local/acl/owners", contents=b"owner")
    acl = json.dumps({"read": "", "write": "", "change": "owners"})
    Routes(cluster.leader()).post("put", api="chubby", key="/owned", version=0, acl=acl)
    wait_for_key(cluster.roles()[1], "chubby", "/owned")
    routes = Routes(cluster.roles()[1])
    version = routes.get("key", api="chubby", key="/owned")["version"]
    routes.post("copy", api="chubby", key="/owned", version=version, to="/moved", rename="true")
    assert {"name": "Change ACL", "value": "owners"} in routes.get("key", api="chubby", key="/moved")["details"]


def test_every_view_passes_axe_in_both_themes_and_fits_a_phone(page):
    source = axe_source()
    if not source:
        pytest.skip("axe-core cannot be downloaded")

    def violations():
        page.evaluate(f"window.axe || (() => {{ {source} }}).call(window), null")
        found = []
        for theme in ("light", "dark"):
            page.set_theme(theme)
            page.wait(f"document.documentElement.dataset.theme === '{theme}'")
            found += page.evaluate("""axe.run({resultTypes: ['violations']}).then(result => result.violations
                .filter(each => ['serious', 'critical'].includes(each.impact)).map(each => `${each.id}: ${each.nodes[0].html}`))""")
        return found

    with with_console(Mix(consul="allow")) as server:
        member = server.members[0]
        console_demo.fill(member)
        page.visit(member, "")
        page.type("password", CONSUL_TOKEN)
        page.press("Enter")
        page.see("Healthy")
        for name, address in console_demo.VIEWS.items():
            page.evaluate(f"new Promise(done => {{ onhashchange = () => done(); location.hash = '#/{address}'; }})")
            page.settle()
            assert violations() == [], name
            page.resize(390, 844)
            assert page.evaluate("document.documentElement.scrollWidth") <= 390, name
            page.resize(1500, 760)
        page.visit(member, console_demo.VIEWS["data"])
        page.click("Edit")
        assert violations() == []
        page.visit(member, console_demo.VIEWS["data-secret"])
        page.see("This may be a secret")
        page.click("Consul ACLs")
        page.see("Deployments of the shop")
        assert CONSUL_TOKEN not in page.evaluate("document.documentElement.outerHTML")


def test_the_overview_shows_the_lag_of_a_migration(page):
    with Cluster("etcd-3.4") as source, with_console() as server:
        migration.start(server.members[0], "etcd", source.endpoints)
        page.visit(server.members[0], "")
        page.see("migration from etcd: following, lag", ".health")
        page.see("read-only because of a migration", "#banner")


def test_the_overview_shows_the_leader_being_killed_and_then_the_loss_of_the_quorum(page):
    with with_console(size=3, flags=["--consul-ui"]) as server:
        leader, watched, *_ = server.roles()
        page.visit(watched, "", port="consul", base="/ui/")
        page.see(f"leader {leader.name} · 3 of 3 voters up · survives 1 more failure", ".health")
        page.see("Recorded since", ".leaders")
        leader.kill()
        page.see("Degraded", ".health")
        page.see(f"{leader.name} does not respond", ".findings")
        assert f"leader {leader.name}" not in page.text(".health") and "unreachable" in page.text("table")
        page.visit(watched, "", port="consul", base="/ui/")
        page.see(" leads", ".leaders")
        assert page.evaluate("document.querySelectorAll('.chart .mark').length") >= 4
        next(each for each in server.members if each not in (leader, watched)).kill()
        page.see("No quorum", ".health")
        page.see("No quorum", "#banner")
        assert Routes(watched).ask("POST", "put", "1", api="etcd", key="a", version=0)[0] == 503
        assert Routes(watched).names(api="zookeeper", directory="/") == ["/zookeeper"]
        watched.kill()
        page.see("This member does not respond", "#banner")
