"""Through `synod proxy`, a write that waits for a cacher holds up neither other clients nor the guarantees of its own."""

import base64
import concurrent.futures
import threading

import pytest
from harness import places
from harness.cells import Cell, PlainSession, Refused, running_proxy
from harness.certificates import Authority
from harness.servers import free_port, until
from harness.terminal import Terminal
from test_chubby_scripts import Cacher, ask, sessions

# A cacher holds up a write until the test releases it, which is longer than any call here may take.
LEASE = "--chubby-lease=120s"


@pytest.fixture(scope="module")
def cell():
    with Cell(1, LEASE) as cell:
        yield cell


@pytest.fixture(scope="module")
def proxy(cell):
    with running_proxy(cell.cell_endpoints, "--principal=proxy") as address:
        yield address


@pytest.fixture
def secured(tmp_path):
    """A cell that can have ACLs, a proxy for it, and the CA of both."""
    authority = Authority(str(tmp_path), signs=["server", "client"])
    with (Cell(1, LEASE, *authority.listener_flags("chubby")) as cell,
          running_proxy(cell.cell_endpoints, *authority.client_flags("client")) as address):
        yield cell, address, authority


@pytest.fixture
def pool():
    pool = concurrent.futures.ThreadPoolExecutor(64)
    yield pool
    pool.shutdown(wait=False)


class SlowWrite:
    """A numbered write through the proxy, which waits for a cacher until `finish`."""

    def __init__(self, cell, proxy, pool, path, context=None):
        self.client = PlainSession(proxy)
        self.handle = self.client.open(path)["handle"]
        self.cacher = Cacher(cell.cell_endpoints, path, context)
        self.write = pool.submit(self.send)
        self.cacher.await_invalidation()

    def send(self):
        return self.client.call("SetContents", handle=self.handle, contents=b"slow", number=1)

    def finish(self):
        assert not self.write.done()
        self.cacher.release()
        return self.write.result()


def generation(answer):
    return int(answer["stat"]["contentGeneration"])


def test_other_clients_write_create_lock_and_delete_meanwhile(cell, proxy, pool):
    other = PlainSession(proxy)
    early = other.open("/ls/local/early")["handle"]
    sequencer = other.call("Acquire", handle=early)["sequencer"]
    slow = SlowWrite(cell, proxy, pool, "/ls/local/slow")
    # More writes to the blocked file than the proxy has sessions.
    queued = [pool.submit(ask, proxy, "/v1/write/ls/local/slow", b"queued") for _ in range(40)]
    written = other.call("SetContents", timeout=8, handle=early, contents=b"1", number=1, sequencer=sequencer)
    assert other.call("SetContents", handle=early, contents=b"1", number=1, sequencer=sequencer) == written
    assert base64.b64decode(other.call("GetContentsAndStat", handle=early)["contents"]) == b"1"
    assert other.call("GetSequencer", handle=early)["sequencer"] == sequencer
    cell.run("put", "/ls/local/by-command", "x", at=proxy)
    cell.run("rm", "/ls/local/by-command", at=proxy)
    late = other.open("/ls/local/late", ephemeral=True, number=2)
    assert late["created"]
    held = other.call("Acquire", handle=late["handle"])["sequencer"]
    assert sessions(cell).count("proxy") == 2
    slow.finish()
    assert [each.result().status for each in queued] == [200] * 40

    def only_sessions_with_handles_remain(count):
        other.call("KeepAlive")
        return sessions(cell).count("proxy") == count

    # A third session comes and goes, while the one with the ephemeral file and its lock stays.
    writes = [SlowWrite(cell, proxy, pool, f"/ls/local/slow-{number}") for number in range(3)]
    assert sessions(cell).count("proxy") == 3
    for each in writes:
        each.finish()
        each.client.call("KeepAlive", end=True)
    until(20, lambda: only_sessions_with_handles_remain(2), "an idle session is left")
    for each in (sequencer, held):
        cell.run("check", each)
    other.call("KeepAlive", end=True)
    for each in (sequencer, held):
        cell.run("check", each, code=1)
    until(20, lambda: "late" not in cell.run("ls").split(), "the ephemeral file is left")


def test_the_writes_of_one_client_keep_their_order_and_take_effect_once(cell, proxy, pool):
    cell.run("put", "/ls/local/second", "")
    slow = SlowWrite(cell, proxy, pool, "/ls/local/first")
    second = slow.client.call("Open", path="/ls/local/second", rights={"write": True})["handle"]
    repeated = pool.submit(slow.send)
    with pytest.raises(TimeoutError):
        slow.client.call("SetContents", timeout=0.5, handle=second, contents=b"unnumbered")
    first = slow.finish()
    assert repeated.result() == first == slow.send()
    last = slow.client.call("SetContents", handle=second, contents=b"numbered", number=2)
    assert generation(last) == generation(first) + 2
    assert cell.run("cat", "/ls/local/second") == "numbered"


def test_a_handle_keeps_its_node_and_its_permissions_in_another_session(secured, pool):
    cell, proxy, authority = secured
    other, tls = PlainSession(proxy), authority.client_flags("client")
    cell.run("put", *tls, "/ls/local/acl/nobody", "")
    replaced, restricted = (other.open(f"/ls/local/{name}")["handle"] for name in ("replaced", "restricted"))
    read_only = other.call("Open", path="/ls/local/acl/nobody", rights={"read": True})["handle"]
    cell.run("rm", *tls, "/ls/local/replaced")
    cell.run("put", *tls, "/ls/local/replaced", "successor")
    cell.run("acl", *tls, "--write=nobody", "/ls/local/restricted")
    slow = SlowWrite(cell, proxy, pool, "/ls/local/blocker", authority.context("client"))
    with pytest.raises(Refused, match="not opened for writing"):
        other.call("SetContents", timeout=8, handle=read_only, contents=b"x")
    with pytest.raises(Refused, match="was deleted"):
        other.call("SetContents", timeout=8, handle=replaced, contents=b"x")
    allowed = pool.submit(other.call, "SetContents", handle=restricted, contents=b"x")
    slow.finish()
    assert generation(allowed.result())
    assert cell.run("cat", *tls, "/ls/local/replaced") == "successor"


def test_concurrent_writes_take_effect_once_across_a_failover(pool):
    proxy, counts, is_over = f"127.0.0.1:{free_port()}", [0] * 8, threading.Event()

    def count(number):
        # Each write compares the generation, so it would fail if it were lost or applied twice.
        target, seen = f"/v1/write/ls/local/counter-{number}", 0
        while not is_over.is_set():
            response = ask(proxy, target, str(counts[number] + 1), generation=seen)
            assert response.status == 200, response
            seen, counts[number] = generation(response.json), counts[number] + 1

    def await_progress(writers):
        goal = max(counts) + 20
        until(40, lambda: min(counts) >= goal or any(each.done() for each in writers), "the writes have stopped")

    with Cell(3) as cell:
        words = [f"--endpoints={cell.cell_endpoints}", f"--listen={proxy}", "--principal=proxy"]
        with Terminal(None, places.synod(), "proxy", *words) as running:
            running.wait("^Serving")
            writers = [pool.submit(count, number) for number in range(len(counts))]
            try:
                await_progress(writers)
                assert sessions(cell).count("proxy") > 1
                cell.master().kill()
                await_progress(writers)
            finally:
                is_over.set()
            for number, writer in enumerate(writers):
                writer.result()
                assert cell.run("cat", f"/ls/local/counter-{number}") == str(counts[number])
