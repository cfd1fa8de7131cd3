"""A certificate or an open port gives a client only what is meant for it, and a revoked certificate gives it nothing."""

import contextlib
import json
import pathlib
import shutil
import socket
import ssl
import struct
import subprocess

import pytest
from harness import places
from harness.admin import run
from harness.cells import PlainSession
from harness.certificates import Authority
from harness.gateway import encode
from harness.secured import CONSUL_TOKEN, Mix, Secured, request
from harness.servers import Cluster, free_port, log, until
from harness.session import ANYONE, Session

BACKUP = ("etcd", "GET", "/synod/backup", None)
#: Each gives its caller all data, at once or as a new member or administrator.
EXPOSING = [
    BACKUP,
    ("etcd", "POST", "/v3/maintenance/snapshot", {}),
    ("etcd", "POST", "/v3/auth/user/add", {"name": "root", "password": "mine"}),
]
ADD_MEMBER = ("etcd", "POST", "/v3/cluster/member/add", {"peerURLs": ["http://127.0.0.1:1"], "isLearner": True})
DEFRAGMENT = ("etcd", "POST", "/v3/maintenance/defragment", {})
PRIVATE = [(31, ("digest", "ann:" + "A" * 27 + "="))]


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return Authority(str(tmp_path_factory.mktemp("certificates")),
                     signs=["server", "member", "client", "operator", "revoked-client"])


def needs_administrator(answer):
    return b"requires an administrator" in answer[1][:400]


def refusal(server):
    """What a server that must not start has printed."""
    member = server.members[0]
    member.start()
    try:
        assert member.process.wait(15) == 1
        return log(member)
    finally:
        member.kill()
        shutil.rmtree(server.directory)


def is_served(port, context, message=b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"):
    try:
        with context.wrap_socket(socket.create_connection(("127.0.0.1", port), 20), server_hostname="127.0.0.1") as link:
            link.sendall(message)
            return bool(link.recv(1))
    except (ssl.SSLError, ConnectionError):
        return False


def opens_session(port, context):
    return is_served(port, context, struct.pack(">iiqiqi", 44, 0, 0, 10_000, 0, 16) + bytes(16))


def test_a_certificate_backs_up_a_cluster_only_while_no_other_api_has_secrets(authority):
    with Secured(Mix(etcd="certificates"), authority) as server:
        assert server.ask(*BACKUP, certificate="client")[0] == 200
        with Session(f"127.0.0.1:{server.ports['zookeeper']}") as session:
            session.ask("create", "/private", b"secret", PRIVATE, 0)
        for operation in (*EXPOSING, ADD_MEMBER):
            assert needs_administrator(server.ask(*operation, certificate="client")), operation
    with Secured(Mix(etcd="certificates", consul="deny"), authority) as server:
        for operation in (*EXPOSING, ADD_MEMBER):
            assert needs_administrator(server.ask(*operation, certificate="client")), operation
        assert server.ask(*DEFRAGMENT, certificate="client")[0] == 200
        assert server.ask(*BACKUP, token=CONSUL_TOKEN, certificate="client")[0] == 200


@pytest.mark.parametrize("other", ["zookeeper", "consul"])
def test_a_consul_certificate_admits_no_server_to_secrets(authority, other):
    mix = Mix(consul="certificates", zookeeper="superuser" if other == "zookeeper" else "open")
    with Secured(mix, authority, flags=["--consul-acl=allow"] * (other == "consul")) as server:
        assert needs_administrator(server.ask("consul", "PUT", "/v1/agent/join/127.0.0.1:1", certificate="client"))
        if other == "zookeeper":
            assert server.ask("consul", "GET", "/v1/snapshot", certificate="client")[0] == 200


def test_a_znode_acl_keeps_anonymous_clients_from_all_copies_of_the_data():
    copies = [
        *EXPOSING,
        *(("admin", "GET", f"/admin/v1/{route}", None) for route in ("backup", "history?prefix=/", "undo/preview")),
        *(("admin", "POST", f"/admin/v1/{route}", None) for route in ("undo", "standby/attach")),
    ]
    port = free_port()
    with Secured(Mix(), flags=[f"--zookeeper-admin-address=127.0.0.1:{port}"]) as server:
        session, member = Session(f"127.0.0.1:{server.ports['zookeeper']}"), server.members[0]
        session.ask("create", "/read-only", b"", [(1, ("world", "anyone"))], 0)
        session.ask("create", "/open", b"", ANYONE, 0)
        assert server.ask(*BACKUP)[0] == 200
        session.ask("create", "/open/private", b"secret", PRIVATE, 0)
        for operation in copies:
            assert needs_administrator(server.ask(*operation)), operation
        assert needs_administrator(request(port, "GET", "/commands/snapshot", token="digest made:up"))
        for operation in (DEFRAGMENT, ("admin", "GET", "/admin/v1/status"), ("consul", "GET", "/v1/snapshot")):
            assert server.ask(*operation)[0] == 200, operation
        run("backup", f"{server.directory}/backup", f"--data-dir={member.directory}")
        session.ask("delete", "/open/private", -1)
        assert server.ask(*BACKUP)[0] == 200
        session.close()


def test_a_chubby_acl_does_so_on_a_member_that_does_not_secure_chubby(authority):
    with Secured(Mix(chubby="certificates"), authority) as server:
        cell, member = PlainSession(f"127.0.0.1:{server.ports['chubby']}", authority.context("client")), server.members[0]
        cell.open("/ls/local/acl/owners", contents=b"client")
        cell.open("/ls/local/private", contents=b"secret", acl={"read": "owners"})
        member.stop()
        member.flags = [flag for flag in member.flags if "chubby" not in flag] + ["--listen-chubby="]
        server.start(member)
        assert needs_administrator(server.ask(*BACKUP))


@pytest.mark.parametrize("listener", ["admin", "console"])
def test_an_applications_ca_makes_no_administrators(authority, listener):
    port = free_port()

    def server(*flags):
        made = Secured(Mix(chubby="certificates"), authority)
        made.members[0].flags += [f"--listen-{listener}=127.0.0.1:{port}", *authority.listener_flags(listener), *flags]
        return made

    assert f"--{listener}-cert-allowed-cn" in refusal(server())
    with server(f"--{listener}-cert-allowed-cn=operator"):
        assert [is_served(port, authority.context(name)) for name in ("operator", "client")] == [True, False]


def test_the_admin_port_closes_while_a_client_port_trusts_its_ca(authority, tmp_path):
    operators = Authority(str(tmp_path), "operators")
    context = authority.context()
    context.load_cert_chain(*operators.sign("operator"))
    shared, own = tmp_path / "clients.pem", pathlib.Path(authority.path).read_text()
    shared.write_text(own)
    flags = authority.listener_flags("admin", operators.path) + authority.listener_flags("chubby", shared)
    with Secured(Mix(), flags=flags) as server:
        assert is_served(server.ports["admin"], context)
        shared.write_text(own + pathlib.Path(operators.path).read_text())
        assert not is_served(server.ports["admin"], context)
        shared.write_text(own)
        assert is_served(server.ports["admin"], context)


def test_a_revoked_certificate_is_refused_on_every_port(authority, tmp_path):
    # The list that matters is the second one in the file.
    other = pathlib.Path(Authority(str(tmp_path), "other").revoke()).read_text()
    lists = tmp_path / "lists.pem"
    lists.write_text(other + pathlib.Path(authority.revoke()).read_text())
    server = Secured(Mix(etcd="certificates", consul="certificates", chubby="certificates"), authority)
    ports = {**server.ports, "console": free_port(), "zookeeper": free_port()}
    server.members[0].flags += [
        f"--client-crl-file={lists}",
        f"--listen-metrics-urls=https://127.0.0.1:{ports['metrics']}",
        f"--listen-console=127.0.0.1:{ports['console']}",
        f"--listen-zookeeper-secure=127.0.0.1:{ports['zookeeper']}",
        f"--zookeeper-key-store={authority.file('server.both.pem')}",
        f"--zookeeper-trust-store={authority.path}",
    ]
    for listener in ("admin", "console"):
        server.members[0].flags += [*authority.listener_flags(listener), f"--{listener}-cert-allowed-cn=client,revoked-client"]

    def admitting(name):
        context = authority.context(name)
        return {each for each, port in ports.items() if (opens_session if each == "zookeeper" else is_served)(port, context)}

    with server:
        assert admitting("revoked-client") == set(ports)
        lists.write_text(other + pathlib.Path(authority.revoke("revoked-client")).read_text())
        assert admitting("revoked-client") == set() and admitting("client") == set(ports)
        lists.write_text(lists.read_text()[:-200])
        assert admitting("revoked-client") == set(), "a damaged file has replaced the list"


def test_a_write_that_comes_with_a_revoked_handshake_is_not_applied(authority):
    with Secured(Mix(etcd="certificates"), authority, flags=[f"--client-crl-file={authority.revoke('revoked-client')}"]) as server:
        incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        tls = authority.context("revoked-client").wrap_bio(incoming, outgoing, server_hostname="127.0.0.1")
        with socket.create_connection(("127.0.0.1", server.ports["etcd"]), 20) as link:
            while True:
                try:
                    tls.do_handshake()
                    break
                except ssl.SSLWantReadError:
                    link.sendall(outgoing.read())
                    incoming.write(link.recv(1 << 16))
            body = json.dumps({"key": encode("revoked")})
            tls.write(f"POST /v3/kv/put HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
            link.sendall(outgoing.read())
            with contextlib.suppress(ConnectionError):
                while link.recv(1 << 16):
                    pass
        gateway = server.members[0].gateway
        gateway.put("later", "")
        assert "kvs" not in gateway.call("/v3/kv/range", {"key": encode("revoked")})


def test_a_member_does_not_dial_a_revoked_peer(authority):
    certificate, key = authority.sign("revoked-member")
    cluster = Cluster("synod", 2, ["--apis=etcd"], peer_encryption=authority)
    with cluster:
        first, second = cluster.members
        for member in cluster.members:
            member.stop()
        first.flags = [f"--client-crl-file={authority.revoke('revoked-member')}"]
        # It presents the revoked certificate only when it is dialed.
        second.flags = [
            f"--peer-cert-file={certificate}",
            f"--peer-key-file={key}",
            f"--peer-client-cert-file={authority.file('member.pem')}",
            f"--peer-client-key-file={authority.file('member.key')}",
        ]
        for member in cluster.members:
            member.start()
        log = pathlib.Path(first.log)
        until(30, lambda: "the server was rejected: its certificate was revoked" in log.read_text(), "the peer is accepted")


@pytest.mark.skipif(not shutil.which("keytool"), reason="keytool is not on this machine")
@pytest.mark.parametrize("kind", ["JKS", "PKCS12"])
def test_a_store_that_serves_as_both_trusts_only_its_trusted_entries(authority, tmp_path, kind):
    clients, store, port = Authority(str(tmp_path), "clients"), tmp_path / "both", free_port()
    trusted = authority.context()
    trusted.load_cert_chain(*clients.sign("trusted"))

    def tool(*words):
        subprocess.run(words, cwd=tmp_path, check=True, capture_output=True, timeout=60)

    def server():
        flags = ["--apis=etcd,zookeeper", f"--listen-zookeeper-secure=127.0.0.1:{port}"]
        for name in ("key", "trust"):
            flags += [f"--zookeeper-{name}-store={store}", f"--zookeeper-{name}-store-password=changeit"]
        return Cluster("synod", 1, flags)

    chain = ["-in", authority.file("server.both.pem"), "-certfile", authority.path]
    tool("openssl", "pkcs12", "-export", *chain, "-passout", "pass:changeit", "-out", "key.p12")
    source = ["-srckeystore", "key.p12", "-srcstorepass", "changeit"]
    tool("keytool", "-importkeystore", *source, "-destkeystore", store, "-deststoretype", kind, "-deststorepass", "changeit")
    assert "keytool -importcert" in refusal(server())
    tool("keytool", "-importcert", "-noprompt", "-file", clients.path, "-keystore", store, "-storepass", "changeit")
    with server() as cluster:
        assert opens_session(port, trusted) and not opens_session(port, authority.context("client"))
        assert "127.0.0.1:2181" not in log(cluster.members[0]), "the plaintext port is open"


@pytest.mark.parametrize(
    ("flags", "message"),
    [
        ("--listen-peer-urls=https://127.0.0.1:0 --peer-auto-tls --peer-client-cert-auth", "needs --peer-trusted-ca-file"),
        ("--listen-client-urls=https://127.0.0.1:0 --auto-tls --client-cert-auth", "needs --trusted-ca-file"),
        ("--cert-file=server.pem --key-file=server.key", "--cert-file has no effect on http://"),
        ("--peer-auto-tls", "--peer-auto-tls has no effect on http://"),
        (
            "--listen-client-urls=https://127.0.0.1:0,http://0.0.0.0:0 --auto-tls --trusted-ca-file=authority.pem",
            "is not enforced on http://0.0.0.0:0",
        ),
        (
            "--listen-peer-urls=https://127.0.0.1:0,http://127.0.0.2:0 --peer-auto-tls --peer-trusted-ca-file=authority.pem",
            "is not enforced on http://127.0.0.2:0",
        ),
        (
            "--apis=consul --listen-client-urls= --listen-consul=0.0.0.0:0 --listen-consul-https=127.0.0.1:0 "
            "--consul-cert-file=server.pem --consul-key-file=server.key --consul-ca-file=authority.pem",
            "would admit clients without one",
        ),
        ("--client-crl-file=revoked.pem", "--client-crl-file is not enforced"),
        ("--listen-admin=127.0.0.1:0 --admin-cert-allowed-cn=a", "needs --admin-ca-file"),
    ],
)
def test_a_certificate_setting_that_would_not_protect_stops_the_start(authority, tmp_path, flags, message):
    command = [places.synod(), "serve", "--apis=etcd", f"--data-dir={tmp_path}/data", "--advertise-client-urls=http://127.0.0.1:1"]
    done = subprocess.run(command + flags.split(), cwd=authority.folder, capture_output=True, text=True, timeout=15)
    assert done.returncode == 1 and message in done.stderr, done
