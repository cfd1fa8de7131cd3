"""Chubby's ACLs hold for metadata, through a proxy and a mirror, and against names that clients only claim."""

import json
import subprocess

import pytest
from harness.cells import Cell, PlainSession, Refused, post, running_proxy
from harness.certificates import Authority
from harness.commands import synod
from harness.servers import until

SECRET = "/ls/local/shared/code"


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return Authority(str(tmp_path_factory.mktemp("certificates")), signs=["server", "anna", "bob", "admin"])


@pytest.fixture
def cell(authority):
    """Everybody may list the directory, and only Anna may read the file."""
    with Cell(1, *authority.listener_flags("chubby")) as cell:
        anna = authority.client_flags("anna")
        cell.run("put", *anna, "/ls/local/acl/hers", "anna")
        cell.run("mkdir", *anna, "/ls/local/shared")
        cell.run("put", *anna, SECRET, "482913")
        cell.run("acl", *anna, "--read=hers", "--change=hers", SECRET)
        yield cell


def test_only_a_reader_learns_the_length_and_the_checksum(cell, authority):
    anna, bob = authority.client_flags("anna"), authority.client_flags("bob")
    assert "length: 6\n" in cell.run("stat", *anna, SECRET)
    assert cell.run("ls", *anna, "-l", "/ls/local/shared").startswith("6\t")
    assert "length: -\nchecksum: -\n" in cell.run("stat", *bob, SECRET)
    assert cell.run("ls", *bob, "-l", "/ls/local/shared").startswith("-\t")
    with running_proxy(cell.cell_endpoints, *bob) as proxy:
        for session in PlainSession(proxy), PlainSession(cell.cell_endpoints, authority.context("bob")):
            opened = session.call("Open", path=SECRET)
            directory = session.call("Open", path="/ls/local/shared", rights={"read": True})
            answers = [opened, session.call("GetStat", handle=opened["handle"]),
                       *session.call("ReadDir", handle=directory["handle"])["children"]]
            assert [(int(each["stat"].get("length", 0)), int(each["stat"].get("checksum", 0))) for each in answers] == [(0, 0)] * 3
            session.call("KeepAlive", end=True)


def test_a_mirror_does_not_publish_a_protected_file(cell, authority):
    anna = authority.client_flags("anna")
    mirror = ["mirror", *anna, "--once", "/ls/local/shared", "/ls/local/copy"]
    assert "has a read ACL" in cell.run(*mirror, code=1)
    assert cell.run("ls", *anna, "/ls/local/copy") == ""
    cell.run("acl", *anna, "--read=hers", "/ls/local/copy")
    cell.run(*mirror)
    assert cell.run("cat", *anna, "/ls/local/copy/code") == "482913"


def restart(cell, *flags):
    member = cell.members[0]
    member.flags = [member.flags[0], *flags]
    cell.restart(member)


def test_without_authentication_acls_admit_nobody_until_the_operator_enables_it(cell, authority):
    restart(cell)
    assert "--chubby-ca-file" in cell.run("cat", "--principal=anna", SECRET, code=1)
    assert "--chubby-ca-file" in cell.run("acl", "--principal=anna", "--read", "", "--change", "", SECRET, code=1)
    assert "--chubby-ca-file" in cell.run("acl", "--read=hers", "/ls/local/shared", code=1)
    done = subprocess.run(["curl", "-sd", "", f"http://{cell.cell_endpoints}/v1/read{SECRET}?principal=anna"],
                          capture_output=True, check=True, timeout=30)
    assert json.loads(done.stdout)["code"] == 7
    impostor = PlainSession(cell.cell_endpoints, principal="admin")

    restart(cell, *authority.listener_flags("chubby"), "--chubby-administrator=admin")
    assert cell.run("cat", *authority.client_flags("admin"), SECRET) == "482913"

    def is_ended():
        try:
            answer = post(cell.cell_endpoints, "KeepAlive", {"caller": impostor.caller}, authority.context("bob"))
        except Refused:
            return False
        assert answer.get("ended"), "the claimed name has become an authenticated one"
        return True

    until(10, is_ended, "the cell has no master")


def test_an_administrator_needs_authentication(tmp_path):
    done = synod("serve", f"--data-dir={tmp_path}", "--chubby-administrator=admin", timeout=20)
    assert done.returncode != 0
    assert "--chubby-administrator needs --chubby-ca-file" in done.stderr
