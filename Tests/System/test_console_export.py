"""The console's export and import leave no node more open than it was."""

import base64
import hashlib
import json

from harness.console import Routes, b64, with_console
from harness.secured import CONSUL_TOKEN, Mix
from harness.servers import until
from harness.session import ANYONE, Session
from test_console import browser, choose_file, page  # noqa: F401

ANN = ("digest", "ann:" + base64.b64encode(hashlib.sha1(b"ann:word").digest()).decode())


def export(page, member, api, directory, folder):  # noqa: F811
    page.visit(member, f"data?api={api}&dir={directory}")
    page.call("Page.setDownloadBehavior", behavior="allow", downloadPath=str(folder))
    page.click("Export")
    page.click("Download")
    until(20, lambda: list(folder.glob("*.json")), "nothing is downloaded")
    page.wait_for_no_dialog()
    return next(folder.glob("*.json"))


def import_file(page, member, api, file, result, overwrites=False):  # noqa: F811
    page.visit(member, f"data?api={api}")
    page.click("Import")
    choose_file(page, file)
    page.evaluate(f"document.querySelector('[name=overwrite]').checked = {json.dumps(overwrites)}")
    page.click("Import")
    page.see(result, "dialog")
    page.evaluate("document.querySelector('dialog').close()")


def test_a_znode_keeps_its_acl_when_it_is_created_or_overwritten(page, tmp_path):  # noqa: F811
    def as_ann(*request):
        with Session(f"127.0.0.1:{server.ports['zookeeper']}") as session:
            session.ask("auth", 0, "digest", b"ann:word")
            return session.ask(*request)

    with with_console() as server:
        member = server.members[0]
        as_ann("create", "/app", b"", ANYONE, 0)
        # The console's viewer has the identity of its address, and the other one is Ann's.
        as_ann("create", "/app/secret", b"s", [(31, ANN), (31, ("ip", "127.0.0.1"))], 0)
        acl = as_ann("getACL", "/app/secret")["acl"]
        file = export(page, member, "zookeeper", "/app/", tmp_path)

        as_ann("delete", "/app/secret", -1)
        import_file(page, member, "zookeeper", file, "1 written")
        assert as_ann("getACL", "/app/secret")["acl"] == acl
        as_ann("setACL", "/app/secret", ANYONE, -1)
        import_file(page, member, "zookeeper", file, "2 written", overwrites=True)
        assert as_ann("getACL", "/app/secret")["acl"] == acl
        import_file(page, member, "etcd", file, "cannot enforce")

        as_ann("setACL", "/app/secret", [(31, ANN), (1, ("world", "anyone"))], -1)
        file.unlink()
        file = export(page, member, "zookeeper", "/app/", tmp_path)
        assert ANN[1] not in file.read_text()
        import_file(page, member, "zookeeper", file, "without the password hashes")


def test_chubby_nodes_get_their_acls_through_a_follower(page, tmp_path):  # noqa: F811
    def node(key, value, names, **more):
        return {"key": key, "flags": 0, "value": b64(value), **more, "acl": dict.fromkeys(("read", "write", "change"), names)}

    # Each ACL file comes after a node that names it, and one names itself.
    nodes = [node("/a", "", "app", directory=True), node("/a/secret", "s", "app"), node("/acl/app", "anna", "ops"),
             node("/acl/ops", "admin", "ops")]
    file = tmp_path / "import" / "nodes.json"
    file.parent.mkdir()
    file.write_text(json.dumps(nodes))
    with with_console(Mix(consul="deny"), size=3) as server:
        member = server.roles()[1]
        page.visit(member, "data?api=chubby")
        page.type("password", CONSUL_TOKEN)
        page.press("Enter")
        page.see("Import")
        import_file(page, member, "chubby", file, "4 written")
        exported = json.loads(export(page, member, "chubby", "/", tmp_path).read_text())
        assert [each for each in nodes if each not in exported] == []

        # The cell has created this directory itself, open to all.
        lists = node("/acl", "", "ops", directory=True)
        file.write_text(json.dumps([lists]))
        import_file(page, member, "chubby", file, "1 written", overwrites=True)
        details = Routes(member).log_in("consul", "", CONSUL_TOKEN).get("key", api="chubby", key="/acl")["details"]
        assert {"name": "Write ACL", "value": "ops"} in details
