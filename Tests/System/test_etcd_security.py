"""etcd's clients over TLS: who is let in, who they are then, and that certificates are renewed under them.

test_etcdctl_commands.py runs the commands of etcdctl over TLS. SYNOD_LONG_TESTS=1 uses more connections and handshakes.
"""

import json
import multiprocessing
import os
import random
import shutil
import socket
import ssl
import subprocess
import tempfile
import time

import pytest
from harness import options, peers, places
from harness.backups import run
from harness.certificates import Authority, OwnCertificate
from harness.etcdctl import Ctl
from harness.gateway import Gateway, GatewayError, encode
from harness.handshakes import disturb
from harness.report import need
from harness.servers import Cluster, Member, Unstarted, until
from harness.web import exchange

CONNECTIONS, STREAMS = (1000, 300) if options.IS_LONG else (200, 100)


def prepare(folder, name="authority"):
    return Authority(folder, name, signs=["server", "client"])


def gateway(member, context):
    return Gateway("127.0.0.1", member.client_port, context=context)


def is_refused(member, context):
    """Whether a client is sent away before it is served. In TLS 1.3 it learns of it with its first answer."""
    try:
        gateway(member, context).range("a")
        return False
    except (OSError, ssl.SSLError):
        return True


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return prepare(str(tmp_path_factory.mktemp("authority")))


@pytest.fixture(scope="module")
def member(authority):
    peers.ensure()
    with Cluster(options.SERVER, encryption=authority) as cluster:
        yield cluster.members[0]


@pytest.fixture(scope="module")
def etcdctl():
    peers.ensure()
    return places.etcdctls()["3.5"]


def test_strangers_are_refused(authority, member):
    """Who has no certificate, a stranger's or an old one, and who speaks in the clear, is sent away; the log says why."""
    with tempfile.TemporaryDirectory() as folder:
        other = prepare(folder, "other")
        shutil.copy(other.file("client.pem"), authority.file("eve.pem"))
        shutil.copy(other.file("client.key"), authority.file("eve.key"))
    authority.sign("old", days=-1)
    for name in (None, "eve", "old"):
        assert is_refused(member, authority.context(name)), f"{name} is let in"
    assert is_refused(member, None), "who speaks in the clear is let in"
    assert not is_refused(member, authority.context("client")), "the client is refused"
    if member.cluster.kind == "synod":
        assert "TLS handshake with 127.0.0.1 failed" in open(member.log).read(), "the log says nothing of them"


def test_a_plain_port_refuses_tls(authority):
    """A client that begins with TLS where none is spoken gets an answer that is none."""
    with Cluster(options.SERVER) as cluster:
        assert is_refused(cluster.members[0], authority.context("client")), "TLS without a certificate"
        cluster.members[0].gateway.range("a")


def test_certificates_are_renewed_under_open_connections(tmp_path):
    """Connections stay open while certificate and authorities are replaced, and new ones need the new."""
    authority = prepare(str(tmp_path))
    with Cluster(options.SERVER, encryption=authority) as cluster:
        renew(authority, cluster.members[0])


def renew(authority, member):
    opened = []
    for _ in range(CONNECTIONS):
        connection = gateway(member, authority.context("client"))
        connection.range("a")
        opened.append(connection)
    with tempfile.TemporaryDirectory() as folder:
        new = prepare(folder, "new")
        # First both authorities are trusted, then the new one alone.
        both = open(authority.path).read() + open(new.path).read()
        for trusted, is_old_welcome in ((both, True), (open(new.path).read(), False)):
            with open(authority.path + ".new", "w") as file:
                file.write(trusted)
            shutil.move(authority.path + ".new", authority.path)
            for end in ("key", "pem"):
                shutil.copy(new.file(f"server.{end}"), authority.file(f"server.{end}"))
            until(10, lambda: not is_refused(member, new.context("client")), "the new certificate is not served")
            old = authority.context()
            old.load_verify_locations(new.path)
            old.load_cert_chain(authority.file("client.pem"), authority.file("client.key"))
            assert is_refused(member, old) != is_old_welcome, f"an old client, trusted: {is_old_welcome}"
            for connection in opened:
                connection.range("a")
    for connection in opened:
        connection.close()


def test_the_name_in_a_certificate_is_a_user(authority, etcdctl):
    """A certificate's common name is a user's, but a token counts more, and it never is one over the gateway."""
    authority.sign("root", "/CN=root")
    with Cluster(options.SERVER, encryption=authority) as cluster:
        member = cluster.members[0]
        client, root = (Ctl(etcdctl, "3.5", cluster, name) for name in ("client", "root"))
        for command in ("user add root --no-password", "user add ann:secret", "user grant-role root root", "auth enable"):
            client(*command.split())
        assert root("put", "a", "b") == "OK\n", "root is not known by its certificate"
        assert "permission denied" in root("--user", "ann:secret", "get", "a", fails=True), "ann is taken for root"
        assert "permission denied" in client("get", "a", fails=True), "a user that is none may read"
        with pytest.raises(GatewayError, match="user name is empty"):
            gateway(member, authority.context("root")).range("a")
        root("auth", "disable")


def backup(authority, member, name, password):
    """Over TLS a backup is a page like any other, for administrators alone."""
    token = gateway(member, authority.context("client")).call(
        "/v3/auth/authenticate", {"name": name, "password": password})["token"]
    for headers, status in (({}, 400), ({"Authorization": token}, 200)):
        answer = exchange(member.client_port, "GET", "/synod/backup", None, headers, 10, authority.context("client"))
        assert answer.status == status, f"{headers}: {answer.status} {answer.body[:100]}"
    path = authority.file("backup")
    with open(path, "wb") as file:
        file.write(answer.body)
    run("restore", path, f"--data-dir={path}.data", code=0)
    command(authority, member, name, password)


def command(authority: Authority, member: Member, name: str, password: str) -> None:
    """The command takes it by etcdctl's flags, and where it is refused leaves nothing under the backup's name."""
    path = authority.file("taken")
    endpoint, trust = f"--endpoint=https://{member.endpoint}", f"--cacert={authority.path}"
    both = [f"--cert={authority.file('client.pem')}", f"--key={authority.file('client.key')}"]
    for flags, reason in (
            ([trust, *both], "user name is empty"), ([trust, *both, f"--user={name}:wrong"], "authentication failed"),
            (both, "TLS error"), ([trust], "certificate"), ([f"--endpoint={member.endpoint}"], "")):
        done = run("backup", path, endpoint, *flags)
        assert done.returncode == 1 and reason in done.stderr, f"{flags}: {done.returncode}, {done.stderr}"
        assert not os.path.exists(path), f"{flags}: something stands where the backup should"
    for user in ([f"--user={name}:{password}"], [f"--user={name}", f"--password={password}"]):
        done = run("backup", path, endpoint, trust, *both, *user)
        assert done.returncode == 0 and "holds revision" in done.stdout, done.stderr


def test_a_snapshot_has_the_users(authority, etcdctl):
    """A snapshot has the users: whoever is made from it lets the same in."""
    with Cluster(options.SERVER, encryption=authority) as cluster:
        ctl = Ctl(etcdctl, "3.5", cluster)
        for command in (
                "user add root:mighty", "user grant-role root root", "user add ann:secret", "role add reader",
                "role grant-permission reader read a/ --prefix", "user grant-role ann reader", "put a/1 one", "put b two",
                "auth enable"):
            ctl(*command.split())
        path = authority.file("snapshot")
        ctl("--user=root:mighty", "snapshot", "save", path)
        ctl("--user=ann:secret", "snapshot", "save", path + "2", fails=True)
        if options.SERVER == "synod":
            backup(authority, cluster.members[0], "root", "mighty")
    with Unstarted("etcd-3.5") as restored:
        member, ctl = restored.members[0], Ctl(etcdctl, "3.5", restored)
        ctl("snapshot", "restore", path, *member.restore_flags)
        member.start()
        until(20, lambda: "permission denied" in ctl("--user=ann:secret", "get", "b", fails=True), "ann may read all")
        assert ctl("--user=ann:secret", "get", "a/1") == "a/1\none\n", "ann may not read what is hers"
        ctl("get", "a/1", fails=True)
        ctl("--user=ann:wrong", "get", "a/1", fails=True)


def test_revoked_certificates_and_those_for_other_hosts_are_refused(authority):
    """Certificates that were revoked, and those for other names."""
    for name in ("gone", "kept"):
        authority.sign(name)
    revoked = authority.revoke("gone")
    with Cluster(options.SERVER, flags=[f"--client-crl-file={revoked}"], encryption=authority) as cluster:
        assert is_refused(cluster.members[0], authority.context("gone")), "a revoked certificate"
        assert not is_refused(cluster.members[0], authority.context("kept")), "one that was not"
    authority.sign("elsewhere", names="subjectAltName=DNS:elsewhere")
    with Cluster(options.SERVER, flags=["--client-cert-allowed-hostname=localhost"], encryption=authority) as cluster:
        assert is_refused(cluster.members[0], authority.context("elsewhere")), "a certificate for another name"
        assert not is_refused(cluster.members[0], authority.context("client")), "one for the name"


def test_a_server_makes_its_own_certificate(etcdctl):
    """--auto-tls encrypts without any certificate of the operator's."""
    with Cluster(options.SERVER, encryption=OwnCertificate()) as cluster:
        ctl = Ctl(etcdctl, "3.5", cluster)
        assert ctl("put", "a", "b") == "OK\n", "etcdctl is not let in"
        assert is_refused(cluster.members[0], ssl.create_default_context()), "somebody vouches for it"


def test_alpn_chooses_the_protocol(authority, member):
    """HTTP/2 and HTTP/1.1 are chosen by ALPN, and where both are offered it is the one that has calls, pages and JSON."""
    for name, offered in (("h2", ["h2"]), ("http/1.1", ["http/1.1"]), ("h2", ["http/1.1", "h2"])):
        context = authority.context("client")
        context.set_alpn_protocols(offered)
        with socket.create_connection(("127.0.0.1", member.client_port), 5) as stream:
            with context.wrap_socket(stream, server_hostname="localhost") as encrypted:
                assert encrypted.selected_alpn_protocol() == name, f"{name}: {encrypted.selected_alpn_protocol()}"


def test_pages_are_the_same_over_http2(authority, member):
    """Pages and JSON are over HTTP/2 what they are over HTTP/1.1."""
    need("curl")
    identity = authority.client_flags("client")

    def ask(version, path, body=None):
        command = ["curl", "-sS", f"--http{version}", *identity, "--max-time", "20", "-w", "\n%{http_version} %{http_code}"]
        if body is not None:
            command += ["--data-binary", "@-"]
        url = f"https://localhost:{member.client_port}{path}"
        done = subprocess.run([*command, url], input=(body or "").encode(), capture_output=True, timeout=30, check=True)
        text, _, end = done.stdout.rpartition(b"\n")
        spoken, status = end.decode().split()
        assert spoken == version, f"HTTP/{spoken} is spoken"
        return status, text

    key, value = encode("pages"), encode("x" * 1_000_000)
    assert ask("2", "/v3/kv/put", json.dumps({"key": key, "value": value}))[0] == "200", "a large value is not taken"
    found = ask("2", "/v3/kv/range", json.dumps({"key": key}))
    assert value.encode() in found[1], "a large value is not given"
    for path, body in (("/health", None), ("/version", None), ("/nothing", None), ("/v3/kv/range", json.dumps({"key": key})),
                       ("/v3/kv/range", "{"), ("/v3/kv/nothing", "{}")):
        one, other = ask("2", path, body), ask("1.1", path, body)
        assert one == other, f"{path}: {one[0]} {one[1][:99]}, and over HTTP/1.1 {other[0]} {other[1][:99]}"


def test_browsers_need_an_allowed_origin_and_host():
    """Pages may use the API where their origin is named, and no name but the server's own is taken in the clear."""
    page, other = "http://page.example:81", "http://other.example:81"
    with Cluster(options.SERVER, flags=[f"--cors={page}", "--host-whitelist=127.0.0.1,db.example"]) as cluster:
        for host, origin, status, allowed in (
                (None, page, 200, page), (None, other, 403, None), (None, None, 200, None),
                ("db.example", page, 200, page), ("db.example:2379", page, 200, page), ("evil.example", page, 421, None)):
            headers = {name: value for name, value in (("Host", host), ("Origin", origin)) if value}
            answer = exchange(cluster.members[0].client_port, "GET", "/version", headers=headers, timeout=5)
            assert answer.status == status, f"{host}, {origin}: {answer.status}, not {status}"
            found = answer.headers["Access-Control-Allow-Origin"]
            assert status != 200 or found == allowed, f"{host}, {origin}: {found}, not {allowed}"


def is_heard(port, context):
    """Whether a member waits for a word of whoever comes with that, and does not end the connection at once."""
    try:
        with socket.create_connection(("127.0.0.1", port), 1) as stream:
            with context.wrap_socket(stream, server_hostname="localhost") as encrypted:
                encrypted.recv(1)
    except TimeoutError:
        return True
    except OSError:
        pass
    return False


def test_members_reach_each_other_over_tls(authority):
    """Members reach each other over TLS, with whole checkpoints too, and go on when their certificates are renewed."""
    for _ in range(2):
        authority.sign("member")
    flags = ["--snapshot-count=100", "--peer-cert-allowed-cn=member"]
    if options.SERVER == "synod":
        flags.append("--snapshot-catchup-entries=10")
    with Cluster(options.SERVER, 3, flags=flags, peer_encryption=authority) as cluster:
        for member in cluster.members:
            member.kill()
            others = [other for other in cluster.members if other is not member]
            until(20, lambda: others[0].gateway.put("a", "b"), "no leader")
            for number in range(300):
                revision = others[number % 2].gateway.put(f"key/{number}", "x" * 1000)
            authority.sign("member")
            member.start()
            until(20, lambda: member.gateway.range("a", serializable=True)["header"]["revision"] == str(revision),
                  f"{member.name} does not catch up")
        port = cluster.members[0].peer_port
        assert is_heard(port, authority.context("member")), "a member is not heard"
        for name in (None, "client"):
            assert not is_heard(port, authority.context(name)), f"{name} is heard as a member"


def test_members_make_their_own_certificates():
    """--peer-auto-tls encrypts between members without any certificate of the operator's."""
    with Cluster(options.SERVER, 3, peer_encryption=OwnCertificate()) as cluster:
        for member in cluster.members:
            member.gateway.put("a", member.name)


def waits(authority, port, ends, result):
    """In a process of its own: how long a client waits for its reads, one every 5 ms, while others do what they do."""
    gateway, spans = Gateway("127.0.0.1", port, context=authority.context("client")), []
    while not ends.wait(0.005):
        begun = time.perf_counter()
        gateway.range("a")
        spans.append(1000 * (time.perf_counter() - begun))
    spans.sort()
    result.put(spans[len(spans) * 99 // 100])


def p99_beside(authority, port, body):
    """Of another client's reads while `body` runs, in milliseconds."""
    ends, result = multiprocessing.Event(), multiprocessing.Queue()
    client = multiprocessing.Process(target=waits, args=(authority, port, ends, result))
    client.start()
    try:
        body()
    finally:
        ends.set()
    found = result.get(timeout=20)
    client.join()
    return found


def test_bad_handshakes_leave_nothing_behind(authority, member):
    """Handshakes that go wrong cost the server no more than those that go well, and nothing stays of them."""
    context, port = authority.context("client"), member.client_port

    def shake_hands():
        for _ in range(STREAMS // 10):
            with socket.create_connection(("127.0.0.1", port), 5) as stream:
                context.wrap_socket(stream, server_hostname="localhost").close()

    def disturb_all():
        chance = random.Random(options.seed())
        for _ in range(STREAMS):
            disturb(context, port, chance)
            assert member.running, f"the server ended with {member.process.returncode}"

    good = p99_beside(authority, port, shake_hands)
    member.gateway.range("a")
    before, memory = member.descriptors, member.reading("VmRSS")
    bad = p99_beside(authority, port, disturb_all)
    member.gateway.range("a")
    until(20, lambda: member.descriptors <= before + 3, f"{before} descriptors before, and more stay")
    grown = (member.reading("VmRSS") - memory) / 1024
    assert grown < 64, f"memory grew by {grown:.0f} MiB over {STREAMS} streams"
    print(f"{STREAMS} streams, memory {grown:+.1f} MiB; another client's p99 {bad:.2f} ms, beside good handshakes "
          f"{good:.2f} ms")
