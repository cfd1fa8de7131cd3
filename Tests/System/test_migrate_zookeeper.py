"""`synod migrate` from an Apache ZooKeeper ensemble, and the way back.

SYNOD_TEST_ZNODES sets the size of the tree."""

import base64
import contextlib
import hashlib
import os
import pathlib
import shutil
import threading
import time
import urllib.request

from harness import migration, zookeeper
from harness.ensembles import find_kazoo, started
from harness.migration import PATIENCE, migrate
from harness.secured import SUPERUSER
from harness.servers import until
from harness.workers import Workers

ZNODES = int(os.environ.get("SYNOD_TEST_ZNODES", "2000"))
RETRY = {"max_tries": -1, "delay": 0.05, "max_delay": 0.2}


def connected(addresses):
    from kazoo.client import KazooClient

    client = KazooClient(addresses, timeout=40, connection_retry=RETRY)
    client.states = []
    client.add_listener(client.states.append)
    return started(client, PATIENCE)


@contextlib.contextmanager
def sequence_writer(client):
    """Creates sequential znodes while it is open. Yields the path and time of each that was acknowledged."""
    from kazoo.exceptions import KazooException

    created = []

    def write():
        while not writer.is_over.wait(0.005):
            with contextlib.suppress(KazooException):
                created.append((client.create("/queue/item-", b"x", sequence=True), time.monotonic()))

    writer = Workers([threading.Thread(target=write, daemon=True)], PATIENCE)
    with writer:
        yield created


def fill(client):
    from kazoo.security import make_digest_acl

    client.create("/queue")
    client.create("/private", b"secret", acl=[make_digest_acl("ann", "word", all=True)])
    client.create("/zookeeper/quota/tree/zookeeper_limits", b"count=1000000,bytes=-1", makepath=True)
    client.create("/zookeeper/quota/tree/zookeeper_stats", b"count=0,bytes=0")
    client.create("/tree")
    for first in range(0, ZNODES, 500):
        transaction = client.transaction()
        for number in range(first, min(first + 500, ZNODES)):
            transaction.create(f"/tree/{number}", b"v" * 100)
        transaction.commit()


def stop_followers(source, new):
    """The servers are on this machine, so the cutover fences them itself."""
    until(PATIENCE, lambda: "stop 2 of" in (migration.status(new)["problem"] or ""), "the cutover asks for nothing")
    leader = source.leader(PATIENCE)
    for member in source.members:
        if member is not leader:
            member.kill()
    until(PATIENCE, lambda: migration.status(new)["phase"] == "finished", "the cutover goes no further")
    leader.kill()


def test_an_ensemble_is_replaced_under_load_without_the_loss_of_a_session_and_moves_back():
    find_kazoo()
    # Only a superuser gets the snapshot for the way back, because a znode has an ACL.
    digest = "super:" + base64.b64encode(hashlib.sha1(SUPERUSER.encode()).digest()).decode()
    target = zookeeper.start("synod-cfg", 3, settings={"DigestAuthenticationProvider.superDigest": digest})
    with zookeeper.start("apache", 3) as source, target, contextlib.ExitStack() as stack:
        new = target.members[0]
        with connected(source.addresses) as client:
            fill(client)
        migration.start(new, "zookeeper", ",".join(f"127.0.0.1:{member.peer_port}" for member in source.members))
        assert not zookeeper.opens_sessions(new.address)

        holder, waiter, writer = (stack.enter_context(connected(f"{source.addresses},{target.addresses}")) for _ in range(3))
        sessions = [client.client_id for client in (holder, waiter, writer)]
        lock, acquired = holder.Lock("/lock"), threading.Event()
        lock.acquire()
        threading.Thread(target=lambda: waiter.Lock("/lock").acquire() and acquired.set(), daemon=True).start()
        with sequence_writer(writer) as created:
            # The follower takes a new snapshot after each election, and must find what was deleted meanwhile.
            leader = source.leader(PATIENCE)
            leader.kill()
            source.start(leader)
            with connected(source.addresses) as client:
                client.delete("/tree/0")
                client.set("/tree/1", b"changed")
                stats = {path: client.exists(path) for path in ("/tree", "/tree/1")}
            assert "no differences" in migrate(new, "verify")

            cutover = migration.begin(new, "cutover", "--yes")
            stop_followers(source, new)
            assert cutover.wait(PATIENCE) == 0, cutover.stdout.read()
            count = len(created)
            until(PATIENCE, lambda: len(created) > count + 20, "the writer does not go on")

        paths = [path for path, _ in created]
        print(f"longest pause: {max(b[1] - a[1] for a, b in zip(created[count - 50 :], created[count - 49 :])):.1f} s")
        assert paths == sorted(set(paths)) and set(paths) <= {f"/queue/{name}" for name in writer.get_children("/queue")}
        until(PATIENCE, lambda: holder.connected and waiter.connected, "the clients do not reconnect")
        assert [client.client_id for client in (holder, waiter, writer)] == sessions
        assert not any("LOST" in client.states for client in (holder, waiter, writer))
        assert {path: writer.exists(path) for path in stats} == stats
        assert writer.get("/zookeeper/quota/tree/zookeeper_stats")[0].startswith(f"count={ZNODES},".encode())
        waiter.add_auth("digest", "ann:word")
        assert waiter.get("/private")[0] == b"secret"
        assert not acquired.is_set()
        lock.release()
        assert acquired.wait(PATIENCE)

        move_back(source, target)
        until(PATIENCE, lambda: writer.connected, "the client does not return to ZooKeeper")
        assert writer.retry(writer.create, "/queue/item-", sequence=True) > paths[-1]
        assert set(paths) <= {f"/queue/{name}" for name in writer.get_children("/queue")}
        assert writer.client_id == sessions[2] and len(writer.get_children("/lock")) == 1


def move_back(source, target):
    url = f"http://127.0.0.1:{target.members[0].admin_port}/commands/snapshot"
    request = urllib.request.Request(url, headers={"Authorization": f"digest {SUPERUSER}"})
    with urllib.request.urlopen(request, timeout=60) as response:
        zxid, snapshot = response.headers["last_zxid"], response.read()
    target.kill()
    for member in source.members:
        folder = pathlib.Path(member.directory, "version-2")
        folder.unlink() if folder.is_file() else shutil.rmtree(folder)
        folder.mkdir()
        (folder / f"snapshot.{int(zxid, 16):x}").write_bytes(snapshot)
        member.start()
    source.wait_ready()
