"""A plain request over HTTP/2 has the same identity and permissions as one over HTTP/1.1."""

import json

from harness.admin import admin
from harness.cells import Cell
from harness.certificates import Authority
from harness.commands import curl
from harness.gateway import encode
from harness.servers import Cluster, free_port

HTTP2 = "--http2-prior-knowledge"


def test_an_anonymous_client_is_not_a_local_administrator():
    flags = ["--apis=etcd,consul", f"--listen-consul=127.0.0.1:{free_port()}", "--listen-consul-dns=", "--consul-acl=deny"]
    with Cluster("synod", 1, flags=flags) as cluster:
        url = f"http://127.0.0.1:{cluster.members[0].client_port}/v3/maintenance/defragment"
        for version in ("--http1.1", "--http2-prior-knowledge"):
            assert "requires an administrator" in curl(version, "-d", "{}", url)


def test_the_history_the_audit_log_and_rate_limits_see_the_address(tmp_path):
    flags = [f"--audit-log={tmp_path}/audit", "--client-rate-limits=address:127.0.0.9=1"]
    with Cluster("synod", 1, flags=flags) as cluster:
        member = cluster.members[0]

        def post(source, route, body):
            return curl(HTTP2, "--interface", source, "-d", json.dumps(body), f"http://{member.endpoint}/v3/{route}")

        post("127.0.0.8", "kv/put", {"key": encode("key")})
        assert [each["address"] for each in admin(member, "history", "key")["changes"]] == ["127.0.0.8"]
        post("127.0.0.8", "maintenance/defragment", {})
        assert any("too many requests" in post("127.0.0.9", "kv/put", {"key": encode("other")}) for _ in range(30))
        assert member.stop() == 0
        lines = map(json.loads, (tmp_path / "audit").read_text().splitlines())
        assert [each["address"] for each in lines if each["type"] == "request" and each["api"] == "etcd"] == ["127.0.0.8"]


def test_chubby_sees_the_certificate_and_the_address(tmp_path):
    authority = Authority(str(tmp_path), signs=["server", "anna"])
    with Cell(1, *authority.listener_flags("chubby")) as cell:
        cell.master()
        words = ["--http2", "-w", "%{http_version}", *authority.client_flags("anna"), "-d", "x"]
        url = f"https://{cell.cell_endpoints}/v1/write/ls/local/file"
        assert curl(*words, url).endswith("}\n2")
        assert 'certificate is for \\"anna\\"' in curl(*words, url + "?principal=bob")
        changes = admin(cell.members[0], "history", "/ls/local/file")["changes"]
        assert {(each["principal"], each["address"]) for each in changes} == {("anna", "127.0.0.1")}
