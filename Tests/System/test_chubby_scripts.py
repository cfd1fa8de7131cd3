"""A cell for scripts: calls without a session, the master's address, bounded waits for a lock, and the metrics."""

import concurrent.futures
import json
import re
import signal
import socket
import subprocess
import urllib.parse

import pytest
from harness.admin import admin
from harness.cells import SERVICE, Cell, PlainSession, running_proxy
from harness.certificates import Authority
from harness.commands import curl
from harness.servers import until
from harness.terminal import Terminal
from harness.web import exchange


def ask(address, target, body=b"", method="POST", headers=None, **query):
    return exchange(address, method, target + ("?" + urllib.parse.urlencode(query) if query else ""), body, headers)


def metric(member, name):
    found = re.search(rf"^synod_chubby_{re.escape(name)} (\S+)", member.gateway.get("/metrics")[1], re.M)
    return float(found[1]) if found else 0


def sessions(cell):
    """The principals of the sessions, apart from the one that asks."""
    rows = cell.run("sessions", "--principal=asker").splitlines()[1:]
    return [name for name in (json.loads(row.split("\t")[1]) for row in rows) if name != "asker"]


class Cacher:
    """Caches a file, and holds up writes to it until `release`."""

    def __init__(self, address, path, context=None):
        self.session = PlainSession(address, context, principal="cacher")
        assert self.session.call("GetContentsAndStat", handle=self.session.open(path)["handle"], cache=True)["cacheable"]

    def await_invalidation(self):
        until(20, lambda: "notices" in self.session.call("KeepAlive", holdMillis=500), "no write has arrived")

    def release(self):
        self.session.call("KeepAlive", end=True)


@pytest.fixture(scope="module")
def cell():
    with Cell(1, "--chubby-cell=east", "--chubby-lease=60s") as cell:
        yield cell


@pytest.fixture(scope="module")
def proxy(cell):
    with running_proxy(cell.cell_endpoints, "--principal=proxy") as address:
        yield address


@pytest.fixture(params=["master", "proxy"])
def route(request, cell):
    """An address, and a directory of the test's own."""
    directory = "/ls/local/" + re.sub(r"\W", "_", request.node.name)
    cell.run("mkdir", directory)
    return cell.cell_endpoints if request.param == "master" else request.getfixturevalue("proxy"), directory


def test_a_file_is_written_compared_and_read_without_a_session(cell, route):
    address, directory = route
    name, odd = directory + "/größe 1+?", bytes(range(256))
    read, write = (f"/v1/{verb}{urllib.parse.quote(name)}" for verb in ("read", "write"))
    assert ask(address, read).status == 404
    assert ask(address, write, b"x", generation=7).status == 404
    assert ask(address, write, odd, generation=0).json["created"]
    assert ask(address, write, b"x", generation=0).status == 409
    assert cell.run("cat", name).encode(errors="surrogateescape") == odd
    first = ask(address, read)
    assert (first.status, first.body) == (200, odd)
    generation = first.headers["X-Chubby-Generation"]
    second = ask(address, write, b"2", generation=generation)
    assert int(second.json["stat"]["contentGeneration"]) == int(second.headers["X-Chubby-Generation"]) > int(generation)
    stale = ask(address, write, b"3", generation=generation)
    assert (stale.status, stale.json["code"], ask(address, read).body) == (400, 9, b"2")
    for contents in (b"", b"x" * 262144):
        assert ask(address, write, contents).status == 200
        assert ask(address, read).body == contents
    assert ask(address, write, b"x" * 262145).status == 413
    assert set(sessions(cell)) <= {"proxy"}


def test_a_sequencer_is_checked_and_fences_a_write(cell, route):
    address, directory = route
    with Terminal(None, *cell.command("lock", directory + "/lock")) as holder:
        sequencer = holder.wait("^exclusive:")
        assert ask(address, "/v1/check", sequencer + "\n").json == {"sequencer": sequencer}
        for contents in (b"created", b"replaced"):
            assert ask(address, f"/v1/write{directory}/f", contents, sequencer=sequencer).status == 200
        holder.process.terminate()
        holder.process.wait(20)
    assert ask(address, "/v1/check", sequencer).status == 409
    for name in "fg":
        assert ask(address, f"/v1/write{directory}/{name}", b"late", sequencer=sequencer).json["code"] == 10
    assert (cell.run("cat", directory + "/f"), cell.run("ls", directory)) == ("replaced", "f\nlock\n")


def test_bad_requests_and_browsers_are_refused(cell, route):
    address, directory = route
    write = f"/v1/write{directory}/f"
    for target, body, status, reason in [
        (write + "?generaton=1", b"", 400, "no parameter"),
        (write + "?generation=", b"", 400, "non-negative integer"),
        (write + "?generation=-1", b"", 400, "non-negative integer"),
        (write + "?generation=0&generation=1", b"", 400, "more than once"),
        (write + "?sequencer=", b"", 400, "MODE:GENERATION:PATH"),
        (write + "%FF", b"", 400, "UTF-8"),
        (write + "/../g", b"", 400, "no part of a name"),
        (write + "/g", b"", 404, "no directory"),
        ("/v1/write/etc/f", b"", 400, "/ls/CELL"),
        ("/v1/read/ls/west/f", b"", 400, "this is the cell /ls/east"),
        ("/v1/read" + directory, b"", 400, "directory"),
        ("/v1/write" + directory, b"", 400, "directory"),
        (f"/v1/read{directory}/f", b"x", 400, "no request body"),
        ("/v1/check", b"", 400, "MODE:GENERATION:PATH"),
        ("/v1/check", b"exclusive:1:/ls/west/f", 400, "this is the cell /ls/east"),
        ("/v1/delete/ls/local/f", b"", 404, "unknown call"),
    ]:
        response = ask(address, target, body)
        assert response.status == status and reason in response.json["message"], (target, response)
    for target in (write, f"/v1/read{directory}/f", "/v1/check"):
        assert ask(address, target, headers={"Origin": "http://localhost"}).status == 403
        assert [ask(address, target, method=method).status for method in ("GET", "OPTIONS", "PUT")] == [405] * 3
    assert cell.run("ls", directory) == ""


def test_a_write_waits_for_a_cacher_and_reads_do_not(cell, route):
    address, directory = route
    member, path = cell.members[0], directory + "/f"
    cell.run("put", path, "old")
    cacher = Cacher(cell.cell_endpoints, path)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        write = pool.submit(ask, address, "/v1/write" + path, b"new")
        until(20, lambda: metric(member, "longest_write_wait_seconds") > 0.1, "no write is blocked")
        assert (metric(member, "blocked_writes"), metric(member, "blocking_sessions")) == (1, 1)
        assert ask(address, "/v1/read" + path).body == b"old" and not write.done()
        cacher.release()
        assert write.result().status == 200
    assert ask(address, "/v1/read" + path).body == b"new"
    until(20, lambda: metric(member, "blocked_writes") == 0, "a write still counts as blocked")


def test_a_client_that_disconnects_leaves_no_session(cell):
    cell.run("put", "/ls/local/left", "old")
    cacher = Cacher(cell.cell_endpoints, "/ls/local/left")
    host, port = cell.cell_endpoints.split(":")
    request = b"POST /v1/write/ls/local/left?principal=leaver HTTP/1.1\r\nHost: localhost\r\nContent-Length: 3\r\n\r\nnew"
    with socket.create_connection((host, int(port))) as connection:
        connection.sendall(request)
        cacher.await_invalidation()
        assert "leaver" in sessions(cell)
    for _ in range(50):
        with socket.create_connection((host, int(port))) as connection:
            connection.sendall(request)
    # The lease is 60 s, so no session has merely expired.
    until(20, lambda: "leaver" not in sessions(cell), "a session is left")
    cacher.release()


def test_a_write_outlasts_the_lease_of_its_own_session():
    with Cell(1, "--chubby-lease=2s") as cell, concurrent.futures.ThreadPoolExecutor() as pool:
        cacher = Cacher(cell.cell_endpoints, "/ls/local/f")
        write = pool.submit(ask, cell.cell_endpoints, "/v1/write/ls/local/f", b"new")
        # The cacher renews its lease without acknowledging, which keeps it for a whole lease after the write began.
        cacher.await_invalidation()
        cacher.session.call("KeepAlive")
        assert write.result().status == 200


def test_a_proxy_refuses_a_principal_that_it_cannot_use(proxy):
    assert "proxy's principal" in ask(proxy, "/v1/read/ls/local/f", principal="anna").json["message"]


def test_the_certificate_decides_acls_quotas_rate_limits_and_attribution(tmp_path):
    authority = Authority(str(tmp_path), signs=["server", "anna", "bob", "carol"])
    audit = tmp_path / "audit.log"
    flags = [*authority.listener_flags("chubby"), "--chubby-quota-nodes=2", "--client-rate-limits=principal:carol=1",
             f"--audit-log={audit}"]
    with Cell(1, *flags) as cell:

        def call(name, target, body="", version="--http1.1"):
            return curl(version, *authority.client_flags(name), "--data-binary", body,
                        f"https://{cell.cell_endpoints}/v1/{target}")

        call("anna", "write/ls/local/acl/hers", "anna")
        call("anna", "write/ls/local/secret", "s")
        cell.run("acl", *authority.client_flags("anna"), "--read=hers", "--write=hers", "/ls/local/secret")
        assert call("anna", "read/ls/local/secret") == "s"
        for verb in ("read", "write"):
            assert f'"bob" may not {verb}' in json.loads(call("bob", f"{verb}/ls/local/secret"))["message"]
            assert json.loads(call("bob", f"{verb}/ls/local/secret?principal=anna"))["code"] == 7
        assert call("anna", "read/ls/local/secret", version="--http2") == "s"
        assert 'the quota of "anna"' in json.loads(call("anna", "write/ls/local/third"))["message"]
        # A write counts as one request, although it takes several steps.
        assert "stat" in call("carol", "write/ls/local/acl/hers", "anna")
        assert any("rate limit" in call("carol", "read/ls/local/acl/hers") for _ in range(20))
        member = cell.members[0]

        def denials():
            return [line for line in audit.read_text().splitlines() if "/ls/local/secret" in line and '"bob"' in line]

        until(10, lambda: len(denials()) == 2, "the denials are not in the audit log")
        changes = admin(member, "history", "/ls/local/acl/hers")["changes"]
        assert [(each["principal"], each["address"]) for each in changes] == [("carol", "127.0.0.1"), ("anna", "127.0.0.1")]


def test_other_members_name_the_master_also_after_a_failover(tmp_path):
    empty_message = tmp_path / "message"
    empty_message.write_bytes(bytes(5))
    grpc = ["--http2-prior-knowledge", "-D-", "-Hcontent-type: application/grpc", "--data-binary", f"@{empty_message}"]

    def follow(member, target, body=""):
        return curl("-L", "--retry", "10", "-f", "--data-binary", body, f"http://{cell.addresses[member.name]}/v1/{target}")

    with Cell(3) as cell:
        leader = cell.master()
        master, others = cell.addresses[leader.name], [each for each in cell.members if each is not leader]
        assert [metric(each, "is_master") for each in cell.members] == [0, 0, 0]
        assert "created" in follow(others[0], "write/ls/local/f?generation=0", "one")
        for other in others:
            address = cell.addresses[other.name]
            assert follow(other, "read/ls/local/f") == "one"
            moved = ask(address, "/v1/write/ls/local/f?generation=1", b"x")
            assert (moved.status, moved.headers["Location"]) == (307, f"http://{master}/v1/write/ls/local/f?generation=1")
            for method in ("KeepAlive", "Open"):
                refused = ask(address, SERVICE + method, b"{}")
                assert (refused.status, refused.json["code"], refused.json["master"]) == (503, 14, master)
                assert refused.headers["X-Chubby-Master"] == master and master in refused.json["message"]
            for method in ("KeepAlive", "Open"):
                status = urllib.parse.unquote(curl(*grpc, f"http://{address}{SERVICE}{method}"))
                assert "grpc-status: 14" in status and f"the master is at {master}" in status
            assert cell.run("cat", "/ls/local/f", at=address) == "one"
        assert [metric(each, "is_master") for each in (leader, *others)] == [1, 0, 0]
        assert metric(leader, 'calls_total{method="Read",result="ok"}') == 2
        assert metric(others[1], 'calls_total{method="Open",result="unavailable"}') >= 1
        leader.kill()
        until(30, lambda: any(metric(each, "is_master") for each in others), "there is no new master")
        for other in others:
            assert "stat" in follow(other, "write/ls/local/f", other.name)
            assert [follow(each, "read/ls/local/f") for each in others] == [other.name] * 2


@pytest.mark.parametrize("job", [[], ["--", "echo", "ran"]])
def test_the_lock_command_gives_up_with_75(cell, job):
    member, path = cell.members[0], f"/ls/local/busy-{len(job)}"
    with Terminal(None, *cell.command("lock", "--shared", "--try", path)) as holder:
        holder.wait("^shared:")
        for option, reason in [("--try", "not available"), ("--timeout=0", "not available"), ("--timeout=0.3", "timed out")]:
            said = cell.run("lock", option, path, *job, code=75)
            assert reason in said and path in said and said.count("\n") == 1
        assert cell.run("lock", "--try", "--shared", path, "--", "echo", "ran") == "ran\n"
        with Terminal(None, *cell.command("lock", "--timeout=30", path, *job)) as waiter:
            until(20, lambda: metric(member, "lock_waiters") == 1, "nobody waits")
            assert metric(member, "sessions") >= 2
            holder.process.send_signal(signal.SIGTERM)
            waiter.wait("^ran$" if job else "^exclusive:")
            if not job:
                cell.run("rm", path)
                waiter.wait("was deleted")
            assert waiter.process.wait(20) == (0 if job else 1)


def test_the_timeout_limits_only_the_wait(cell):
    cell.run("lock", "--timeout=1", "/ls/local/free", "--", "sh", "-c", "sleep 1.5; exit 3", code=3)
    for words in (["--try", "--timeout=1"], ["--timeout=-1"], ["--timeout=nan"], ["--timeout=inf"], ["--timeout=1s"]):
        done = subprocess.run(cell.command("lock", *words, "/ls/local/free"), capture_output=True, text=True, timeout=30)
        assert done.returncode not in (0, 75) and "--timeout" in done.stderr
