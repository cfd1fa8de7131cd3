"""A cell from outside: its command line, JSON, gRPC by the published chubby.proto, TLS, fail-overs, a mirror and a proxy.

A docstring that begins with C and a number shows that statement of Tests/Conformance/chubby-statements.md. The cell is
without a quorum for 8 s while a client waits, or with SYNOD_LONG_TESTS=1 for 40 s, with the members' standard lease.
"""

import base64
import concurrent.futures
import os
import random
import signal
import tempfile
import time
from collections.abc import Callable
from typing import Any

import pytest
from harness import options, peers, places
from harness.cells import Cell, PlainSession, Refused, post, running_proxy
from harness.certificates import Authority
from harness.commands import run_program, synod
from harness.servers import Member, free_port, until
from harness.terminal import Terminal

PYTHON = os.path.join(places.ROOT, ".build-python", "venv-group")
FORMS = os.path.join(places.ROOT, "Sources", "Protocols", "ChubbyProtocol", "proto")


def refusal(body: Callable[[], Any]) -> tuple[int, int] | None:
    try:
        body()
    except Refused as refused:
        return refused.status, refused.code
    return None


def address_of_master(cell: Cell) -> str:
    cell.run("ls")
    return cell.addresses[cell.master().name]


@pytest.fixture(scope="module")
def cell():
    with Cell(3, "--chubby-cell=east", "--chubby-lease=5s") as cell:
        yield cell


def test_one_of_three_members_is_the_master_and_the_others_say_where_it_is(cell: Cell) -> None:
    """C1, C5: only the master serves."""
    master = address_of_master(cell)
    for address in cell.addresses.values():
        assert post(address, "Locate", {}) == {"master": master}, f"{address} names another"
        assert address == master or refusal(lambda address=address: PlainSession(address)) == (503, 14), f"{address} serves"
        cell.run("ls", at=address)


def test_the_command_line_reads_writes_lists_and_watches_and_refuses_in_one_line(cell: Cell) -> None:
    odd = bytes(range(256)) + "é\r\n".encode()
    cell.run("mkdir", "/ls/local/a/b")
    cell.run("put", "/ls/east/a/größe 1", given=odd)
    assert cell.run("cat", "/ls/local/a/größe 1").encode(errors="surrogateescape") == odd, "other bytes come back"
    assert cell.run("ls", "/ls/local/a") == "b/\ngröße 1\n", "another listing"
    generation = cell.run("ls", "-l", "/ls/local/a").splitlines()[1].split("\t")[1]
    assert f"content generation: {generation}\n" in cell.run("stat", "/ls/local/a/größe 1"), "another generation"
    for code in (0, 1):
        cell.run("put", f"--if-generation={generation}", "/ls/local/a/größe 1", "x", code=code)
    for verb, words, reason in [
            ("cat", ["/ls/local/none"], "there is no /ls/local/none"), ("cat", ["a"], "/ls/CELL"), ("cat", ["/ls/local/a"], "directory"),
            ("put", ["/ls/local/no/f", "x"], "no directory /ls/east/no"), ("rm", ["/ls/local/a"], "not empty"),
            ("rm", ["-r", "/ls/local"], "cannot be deleted"), ("acl", ["--read=typo", "/ls/local/a"], "--chubby-ca-file")]:
        said = cell.run(verb, *words, code=1)
        assert reason in said and said.count("\n") == 1, said
    assert "262144" in cell.run("put", "/ls/local/large", given=b"x" * 262145, code=1), "no word of the limit"
    with Terminal(None, *cell.command("watch", "/ls/local/a")) as watch:
        watch.wait("^watching /ls/east/a$")
        cell.run("rm", "-r", "/ls/local/a")
        assert watch.process.wait(20) == 1, "the watch goes on"
        watch.wait("was deleted")
        assert watch.lines[1:4] == ["removed /ls/east/a/b", "removed /ls/east/a/größe 1", "gone /ls/east/a"], (
            str(watch.lines))


def test_locks_from_a_shell_fence_by_the_revisions_of_all_apis(cell: Cell) -> None:
    with Terminal(None, *cell.command("lock", "--delay=2", "--principal=anna", "/ls/local/l")) as holder:
        sequencer = holder.wait("^exclusive:")
        cell.run("check", sequencer)
        assert '"anna"' in cell.run("sessions"), "the holder is not among the sessions"
        with Terminal(None, *cell.command("lock", "/ls/local/l", "--", "sh", "-c", "echo $SYNOD_FENCE; exit 3")) as waiter:
            holder.kill()
            began = time.monotonic()
            assert waiter.process.wait(30) == 3, str(waiter.lines)
            took = time.monotonic() - began
            until(5, lambda: waiter.lines, "no fence")
    assert took > 2 and int(waiter.lines[0]) > int(sequencer.split(":")[1]), f"{waiter.lines} after {took:.1f} s"
    cell.run("check", sequencer, code=1)
    cell.run("put", f"--sequencer={sequencer}", "/ls/local/guarded", "late", code=1)
    # The tokens of all families are revisions of one log.
    revision = cell.members[0].gateway.put("k", "v")
    assert int(cell.run("lock", "/ls/local/l", "--", "sh", "-c", "echo $SYNOD_FENCE")) == revision + 1, "another order"
    print(f"the next had it {took:.1f} s after the holder was killed")


def test_a_keep_alive_over_json_is_held_until_there_are_notices(cell: Cell) -> None:
    """C60: it returns early with notices, and the next one acknowledges them."""
    session = PlainSession(address_of_master(cell))
    opened = session.open("/ls/local/plain", contents=b"old", events={"contents": True})
    assert session.call("GetContentsAndStat", handle=opened["handle"], cache=True)["cacheable"], "not cacheable"
    began = time.monotonic()
    update = session.call("KeepAlive", holdMillis=500)
    assert time.monotonic() - began >= 0.5 and int(update["leaseMillis"]) >= 5500 and "notices" not in update, str(update)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writer = pool.submit(cell.run, "put", "/ls/local/plain", "new")
        while "notices" not in (update := session.call("KeepAlive", holdMillis=60_000)):
            pass
        assert [(each["kind"], each["path"]) for each in update["notices"]] == [("INVALIDATE_NODE", "/plain")], str(update)
        assert session.call("GetContentsAndStat", handle=opened["handle"])["contents"] == "b2xk", (
            "written before the acknowledgement")
        update = session.call("KeepAlive", acknowledged=1, holdMillis=60_000)
        while "notices" not in update:
            update = session.call("KeepAlive", acknowledged=1, holdMillis=60_000)
        assert update["notices"][0]["kind"] == "CONTENTS_MODIFIED", str(update)
        writer.result()
    assert session.call("KeepAlive", end=True)["ended"], "it goes on"
    assert refusal(lambda: session.call("GetStat", handle=opened["handle"])) == (401, 16), "an ended session is served"


def test_broken_requests_are_refused(cell: Cell) -> None:
    address, draw = address_of_master(cell), random.Random(1)
    whole = b'{"caller":{"session":"1","secret":"2","epoch":"1"},"path":"/ls/local/f","rights":{"read":true},"contents":"eA==","number":1}'
    for _ in range(500):
        body = bytearray(whole[:draw.randrange(1, len(whole) + 1)] if draw.random() < 0.3 else whole)
        for _ in range(draw.randrange(3)):
            body[draw.randrange(len(body))] = draw.randrange(256)
        method = draw.choice(["Open", "SetContents", "Acquire", "Close", "Nothing"])
        assert refusal(lambda method=method, body=body: post(address, method, bytes(body))), f"{method} takes {body}"
    assert refusal(lambda: post(address, "Open", b"[" * 100_000)) == (400, 3), "deep JSON"
    cell.run("ls")
    print("500 refused")


GENERATED_CLIENT = """
import queue, sys, grpc, chubby_pb2 as m, chubby_pb2_grpc
cell, outgoing = chubby_pb2_grpc.CellStub(grpc.insecure_channel(sys.argv[1])), queue.Queue()
assert cell.Locate(m.LocateRequest()).master == sys.argv[1]
outgoing.put(m.KeepAliveRequest(number=1, principal="python"))
updates = cell.Session(iter(outgoing.get, None))
first = next(updates)
c = first.caller
assert (first.answers, first.lease_millis, first.cell) == (1, 5000, "east"), first
o = cell.Open(m.OpenRequest(caller=c, path="/ls/east/g", creation="ALWAYS", contents=b"1", ephemeral=True, handle_number=9, lock_delay_millis=1,
                            rights=m.Rights(read=True, write=True, change_acl=True), events=m.Events(lock_acquired=True), acl=m.AccessLists()))
assert o.created and o.handle_number == 9 and o.stat.ephemeral and o.stat.length == 1, o
s = cell.TryAcquire(m.LockRequest(caller=c, handle=o.handle, shared=True, number=1)).sequencer
notice = next(updates).notices[0]
assert (notice.kind, notice.path, notice.handle_number) == (m.Notice.LOCK_ACQUIRED, "/g", 9), notice
assert s.startswith("shared:") and cell.CheckSequencer(m.CheckSequencerRequest(caller=c, sequencer=s)).sequencer == s
assert cell.GetSequencer(m.ReadRequest(caller=c, handle=o.handle)).sequencer == s
w = cell.SetContents(m.SetContentsRequest(caller=c, number=1, handle=o.handle, sequencer=s, contents=b"22", generation=o.stat.content_generation))
a = cell.SetACL(m.SetACLRequest(caller=c, number=2, handle=o.handle, generation=w.stat.acl_generation))
r = cell.GetContentsAndStat(m.ReadRequest(caller=c, handle=o.handle))
assert r.contents == b"22" and r.stat == a.stat == cell.GetStat(m.ReadRequest(caller=c, handle=o.handle)).stat, r
root = cell.Open(m.OpenRequest(caller=c, path="/ls/local", rights=m.Rights(read=True)))
assert m.Child(name="g", stat=r.stat) in cell.ReadDir(m.ReadRequest(caller=c, handle=root.handle)).children
assert [(each.handles, each.locks) for each in cell.ListSessions(m.ListSessionsRequest(caller=c)).sessions if each.principal == "python"] == [(2, 1)]
cell.Release(m.LockRequest(caller=c, handle=o.handle))
assert cell.Acquire(m.LockRequest(caller=c, handle=o.handle)).sequencer.startswith("exclusive:")
cell.Delete(m.DeleteRequest(caller=c, number=3, handle=o.handle))
try:
    raise SystemExit(cell.GetStat(m.ReadRequest(caller=c, handle=o.handle)))
except grpc.RpcError as error:
    assert error.code() == grpc.StatusCode.OUT_OF_RANGE, error
cell.Close(m.CloseRequest(caller=c, handle=o.handle))
assert cell.KeepAlive(m.KeepAliveRequest(caller=c, end=True)).ended
outgoing.put(None)
"""


def test_a_client_generated_from_the_proto_file_makes_every_call(cell: Cell) -> None:
    if not peers.ensure(["grpcio==1.86.1", "grpcio-tools==1.86.0"], PYTHON):
        pytest.skip("no gRPC for Python")
    with tempfile.TemporaryDirectory() as folder:
        for words in (["-m", "grpc_tools.protoc", "-I", FORMS, "--python_out=.", "--grpc_python_out=.", "chubby.proto"],
                      ["-c", GENERATED_CLIENT, address_of_master(cell)]):
            run_program(os.path.join(PYTHON, "bin", "python3"), *words, cwd=folder, code=0)


def test_another_master_comes_within_seconds_and_a_lock_keeps_its_holder(cell: Cell) -> None:
    """C6: the master is killed, frozen and shut down."""
    took = []
    with Terminal(None, *cell.command("lock", "--delay=60", "/ls/local/kept")) as holder:
        sequencer = holder.wait("^exclusive:")
        for turn, how in enumerate((signal.SIGKILL, signal.SIGSTOP, signal.SIGTERM)):
            master, began = cell.master(), time.monotonic()
            master.signal(how)
            try:
                cell.run("put", f"--sequencer={sequencer}", "/ls/local/turn", str(turn))
                took.append(f"{time.monotonic() - began:.1f} s")
            finally:
                master.kill()
                cell.start(master)
    print("a fenced write after kill, stop and shutdown of the master: " + ", ".join(took))


def test_a_backup_has_the_cell_and_a_new_member_replaces_an_old_one(cell: Cell) -> None:
    """C7, C72: a file keeps its metadata through both."""
    cell.run("put", "/ls/local/saved", "kept")
    stat = cell.run("stat", "/ls/local/saved")
    restored = Cell(1, "--chubby-cell=east")
    first, file = restored.members[0], os.path.join(restored.directory, "backup")
    for words in (["backup", file, f"--endpoint=http://{cell.members[0].endpoint}"],
                  ["restore", file, f"--data-dir={first.directory}", f"--name={first.name}", f"--initial-cluster={first.name}={first.peer_url}"]):
        synod(*words, code=0)
    with restored:
        assert restored.run("stat", "/ls/local/saved") == stat, "the backup has another file"
        second = Member(restored, 1)
        first.gateway.call("/v3/cluster/member/add", {"peerURLs": [second.peer_url]})
        restored.members.append(second)
        address = f"127.0.0.1:{free_port()}"
        second.flags = [f"--listen-chubby={address}", "--chubby-cell=east", "--initial-cluster-state=existing"]
        restored.start(second)
        leaver = first.gateway.status()["header"]["member_id"]
        until(30, lambda: second.gateway.call("/v3/cluster/member/remove", {"ID": leaver}), "the first member stays")
        until(30, lambda: restored.leader(1) is second, "the newcomer does not lead")
        assert restored.run("stat", "/ls/local/saved", at=address) == stat, "the newcomer has another file"


def test_a_tree_is_mirrored_into_another_cell(cell: Cell) -> None:
    """C74: changes and deletions are copied too."""
    cell.run("mkdir", "/ls/local/master/inner")
    cell.run("put", "/ls/local/master/inner/f", "1")
    # The other cell is found under its name in DNS.
    with Cell(1, "--chubby-cell=localhost") as other:
        named = f"--cell=localhost=localhost:{other.cell_endpoints.split(':')[1]}"
        other.run("mkdir", "/ls/local/copy/stale")
        with Terminal(None, *cell.command("mirror", named, "/ls/east/master", "/ls/localhost/copy")) as running:
            running.wait("is in sync with")
            assert other.run("ls", "/ls/local/copy") == "inner/\n" and other.run("cat", "/ls/local/copy/inner/f") == "1", (
                "another tree")
            cell.run("put", "/ls/local/master/inner/f", "2")
            began = time.monotonic()
            until(20, lambda: other.run("cat", "/ls/local/copy/inner/f") == "2", "a change is not copied")
            took = time.monotonic() - began
            cell.run("rm", "-r", "/ls/local/master/inner")
            cell.run("put", "/ls/local/master/inner", "a file now")
            until(20, lambda: other.run("ls", "/ls/local/copy") == "inner\n", "a directory does not become a file")
            running.process.terminate()
            assert running.process.wait(20) in (0, 143), str(running.lines)
    print(f"a change was there after {took:.2f} s")


def test_a_proxy_keeps_renewals_and_reads_from_the_master(cell: Cell) -> None:
    """C75: the master does not know the clients of the proxy."""
    with running_proxy(cell.cell_endpoints, "--principal=proxy", serves="/ls/east") as address:
        cell.run("put", "/ls/local/p", "1", at=address)
        with (Terminal(None, *cell.command("lock", "--delay=10", "--principal=behind", "/ls/local/p", at=address)) as holder,
              Terminal(None, *cell.command("watch", "/ls/local/p", at=address)) as watch):
            sequencer = holder.wait("^exclusive:")
            watch.wait("^watching")
            assert '"behind"' not in cell.run("sessions"), "the master knows the proxy's client"
            for contents in "234":
                cell.run("put", "/ls/local/p", contents)
                assert cell.run("cat", "/ls/local/p", at=address) == contents, "the proxy has old contents"
            watch.wait("^modified /ls/east/p")
            # Once it has the file, it needs no master to answer.
            reader = PlainSession(address)
            handle = reader.open("/ls/local/p")["handle"]
            reader.call("GetContentsAndStat", handle=handle)
            master = cell.master()
            with master.suspended():
                assert base64.b64decode(reader.call("GetContentsAndStat", handle=handle)["contents"]) == b"4", "another file"
                watch.wait("^fail-over")
            cell.run("check", sequencer)
            holder.kill()
            cell.run("lock", "/ls/local/p", "--", "true")


def test_nothing_is_written_without_a_quorum_and_a_client_in_jeopardy_loses_only_time() -> None:
    """C3, C64: the holder of a lock still has it after the outage."""
    seconds = 40 if options.IS_LONG else 8
    # A holder gives up when its lock could pass on, so its lock-delay has to outlast the outage.
    with (Cell(3, *([] if options.IS_LONG else ["--chubby-lease=4s"])) as cell,
          Terminal(None, *cell.command("lock", "--delay=60", "/ls/local/l")) as holder):
        sequencer, master = holder.wait("^exclusive:"), cell.master()
        session = PlainSession(cell.addresses[master.name])
        handle = session.open("/ls/local/f")["handle"]
        others = [member for member in cell.members if member is not master]
        for member in others:
            member.kill()
        began = time.monotonic()
        assert refusal(lambda: session.call("SetContents", handle=handle, contents=b"x")) == (503, 14), (
            "written without a quorum")
        master.kill()
        time.sleep(max(0, seconds - (time.monotonic() - began)))
        for member in others:
            member.start()
        cell.wait_ready(members=others)
        cell.run("put", f"--sequencer={sequencer}", "/ls/local/f", "still the holder's")
        assert holder.process.poll() is None, str(holder.lines)
        print(f"the holder has its lock after {time.monotonic() - began:.0f} s")


def test_the_name_of_a_cell_is_resolved_to_its_members() -> None:
    """C9: the resolver takes 127.0.0.77 for a name as it does any other, and needs no server for it."""
    cell = Cell(1, "--chubby-cell=127.0.0")
    cell.members[0].flags[0] = "--listen-chubby=127.0.0.77:2390"
    with cell:
        done = synod("chubby", "ls", "/ls/127.0.0", env={"SYNOD_CELL_DOMAIN": "77"})
        assert done.stdout == "acl/\n", str(done)


def test_the_name_in_a_certificate_is_the_principal() -> None:
    with tempfile.TemporaryDirectory() as folder:
        authority = Authority(folder, signs=["server", "anna", "bob"])
        anna, bob = authority.client_flags("anna"), authority.client_flags("bob")
        with Cell(1, *authority.listener_flags("chubby")) as cell:
            cell.run("put", *anna, "/ls/local/acl/hers", "anna")
            cell.run("put", *anna, "/ls/local/secret", "s")
            assert "no access list" in cell.run("acl", *anna, "--read=typo", "/ls/local/secret", code=1), (
                "a missing ACL is set")
            cell.run("acl", *anna, "--read=hers", "/ls/local/secret")
            assert cell.run("cat", *anna, "/ls/local/secret") == "s", "anna may not read"
            said = cell.run("cat", *anna[2:], "/ls/local/secret", code=1)
            assert "cannot be verified" in said and "--cacert" in said and "sslError" not in said, said
            assert '"bob" may not read' in cell.run("cat", *bob, "--principal=anna", "/ls/local/secret", code=1), (
                "bob passes for anna")
            for name, refused in (("anna", None), ("bob", (403, 7))):
                session = PlainSession(cell.cell_endpoints, authority.context(name), principal="anna")
                assert refusal(lambda session=session: session.open("/ls/local/secret")) == refused, f"{name} over JSON"
