"""Synod in the place of Apache's servers: their data and their clients go on, an ensemble grows, the log speaks of clients."""

import contextlib
import logging
import shutil
import struct
from pathlib import Path

import pytest
from harness import places
from harness import zookeeper as servers
from harness.commands import synod
from harness.ensembles import AUTHORITY, DIGEST, ensemble, find_kazoo, started
from harness.membership import says
from harness.servers import log, until
from harness.session import ANYONE, Closed, Connection, Session

SETTINGS = {"admin.enableServer": "false", "enforceQuota": "true", "DigestAuthenticationProvider.superDigest": DIGEST}


@pytest.fixture(autouse=True)
def quiet_kazoo(caplog):
    """kazoo logs every failed attempt to reconnect."""
    caplog.set_level(logging.CRITICAL, logger="kazoo")


def connected(addresses, **options):
    find_kazoo()
    from kazoo.client import KazooClient
    retry = {"max_tries": 1000, "max_delay": 0.2}
    return started(KazooClient(hosts=addresses, timeout=40, connection_retry=retry, **options), 30)


def everything(client):
    """Data, stat and access list by path; the list of servers is each cluster's own."""
    found, level = {}, ["/"]
    while level:
        asked = [(path, client.get_async(path), client.get_acls_async(path), client.get_children_async(path)) for path in level]
        level = []
        for path, data, access, children in asked:
            found[path] = (data.get(60), access.get(60)[0])
            level += [f"{path.rstrip('/')}/{name}" for name in children.get(60)]
    del found["/zookeeper/config"]
    return found


def fill(cluster, client, count):
    """Nodes of every kind; called twice, so that some stand in a snapshot and some only in the log behind it."""
    from kazoo.security import make_digest_acl
    home = client.create("/home-", sequence=True)
    made = [client.create_async("/queue/n-", b"%d" % number, sequence=True) for number in range(count)]
    paths = [each.get(60) for each in made]
    changes = [client.set_async(path, b"changed") for path in paths[::7]] + [client.delete_async(path) for path in paths[::-9]]
    for each in changes:
        each.get(60)
    client.create(f"{home}/größe", None)
    client.set_acls(client.create(f"{home}/secret", b"x" * 100_000), [make_digest_acl("ann", "pass", read=True)])
    client.create(f"{home}/mine", ephemeral=True)
    for last in (f"{home}/missing/child", f"{home}/second"):
        together = client.transaction()
        together.create(f"{home}/first-", sequence=True)
        together.create(last)
        together.commit()
    with Session(cluster.leader().address) as session:
        session.ask("create", f"{home}/closed", b"", ANYONE, 1)
        session.ask("createContainer", f"{home}/container", b"", ANYONE, 4)
        session.create(f"{home}/container/child")
        session.ask("createTTL", f"{home}/timed", b"", ANYONE, 5, 3_600_000)
    return home


def become_synod(cluster):
    cluster.command = lambda path: [places.synod(), "zookeeper", path]


def test_an_apache_ensemble_is_replaced_under_its_clients():
    """Three of Apache's with 10,000 nodes, whose snapshots were written amid the changes."""
    with (ensemble("apache", 3, snapCount=3000, **SETTINGS) as cluster, contextlib.ExitStack() as stack):
        clients = [stack.enter_context(connected(member.address, **AUTHORITY)) for member in cluster.members]
        client = clients[0]
        from kazoo.exceptions import QuotaExceededError
        for path in ("/queue", "/limited/a", "/zookeeper/quota/limited"):
            client.ensure_path(path)
        client.create("/zookeeper/quota/limited/zookeeper_limits", b"count=-1,bytes=-1=;countHardLimit=2")
        client.create("/zookeeper/quota/limited/zookeeper_stats", b"count=0,bytes=0")
        homes = [fill(cluster, each, count) for each, count in zip(clients, (10, 11_300, 10))]
        client.sync("/")
        before, sessions, heard = everything(client), [each.client_id for each in clients], []
        leader = cluster.leader()
        silent = Session(leader.address)
        silent.ask("create", "/queue/n-0000000001/silent", b"", ANYONE, 1)
        del before["/queue/n-0000000001"]
        cluster.kill()

        become_synod(cluster)
        leader.start()
        assert leader.process.wait(30) == 1 and "synod restore COPY --zoo-cfg" in leader.log_tail(1), leader.log_tail(1)
        for member in cluster.members:
            synod("restore", leader.directory, f"--zoo-cfg={cluster.directory}/{member.name}.cfg", code=0, timeout=120)
        cluster.start()
        until(30, lambda: all(each.connected for each in clients), "the clients do not come back")
        assert [each.client_id for each in clients] == sessions, "they have other sessions"
        assert client.exists("/queue/n-0000000001/silent", watch=heard.append), "a session has ended before its time"
        until(40, lambda: heard, "the session of a client that stays away does not end")
        after = everything(client)
        different = [(path, node, after.get(path)) for path, node in before.items() if after.get(path) != node]
        assert not different and len(after) == len(before) + 1, f"{len(different)} differ: {str(different)[:1500]}"
        assert client.create("/queue/n-", sequence=True) == "/queue/n-0000011320", "the numbers do not go on"
        with contextlib.suppress(QuotaExceededError):
            assert not client.create("/limited/b"), "the quota is gone"
        clients[1].stop()
        for home in homes:
            client.delete(f"{home}/container/child")
        assert not client.exists(f"{homes[1]}/mine"), "a node outlives its session"
        until(40, lambda: not any(client.exists(f"{home}/container") for home in homes), "an empty container stays")
        says(cluster.leader(), f"session 0x{silent.number:x} has expired")
        print(f"{len(before)} nodes")


def test_a_single_server_takes_over_its_data_and_damaged_files_are_skipped_or_refused():
    """One server takes its data over by itself, from two directories; what is damaged is passed over or refused."""
    cluster = ensemble("apache", 1, snapCount=200, **{"snapshot.compression.method": "gz"}, **SETTINGS)
    member, logs = cluster.members[0], Path(cluster.directory, "logs")
    cluster.settings["dataLogDir"] = logs
    with cluster, connected(member.address, **AUTHORITY) as client:
        client.create("/queue")
        for _ in range(4):
            fill(cluster, client, 200)
        before = everything(client)
        member.kill()

        def restored(damage):
            copy = Path(cluster.directory, "copy")
            shutil.rmtree(copy, ignore_errors=True)
            shutil.copytree(Path(member.directory, "version-2"), copy)
            for log in logs.glob("version-2/log.*"):
                (copy / log.name).write_bytes(log.read_bytes()[:1 << 20])
            damage(*(sorted(copy.glob(f"{kind}.*"), key=lambda file: int(file.name.split(".")[1], 16)) for kind in ("snapshot", "log")))
            done = synod("restore", copy, f"--data-dir={copy}/new", timeout=120)
            assert (done.returncode == 0) == (copy / "new").exists(), f"a directory is left: {done}"
            return done

        def flip(file, place):
            data = bytearray(file.read_bytes())
            data[place] ^= 4
            file.write_bytes(data)

        def tear(files):
            for file in files:
                file.write_bytes(file.read_bytes()[:100])

        whole = restored(lambda snapshots, logs: None)
        torn = restored(lambda snapshots, logs: tear(snapshots[-2:]))
        assert whole.returncode == 0 and torn.stdout == whole.stdout and "was skipped" in torn.stderr, f"{whole} {torn}"
        for words, damage in (
                ("is damaged after zxid", lambda snapshots, logs: flip(logs[-1], 40)),
                ("is damaged after zxid", lambda snapshots, logs: flip(logs[-1], 25)),
                ("are missing", lambda snapshots, logs: (tear(snapshots[1:]), logs[1].unlink())),
                ("has no transaction log", lambda snapshots, logs: [file.unlink() for file in logs + snapshots[1:]]),
                ("no intact snapshot", lambda snapshots, logs: (tear(snapshots), logs[0].unlink()))):
            done = restored(damage)
            assert done.returncode == 1 and words in done.stderr, f"{words}: {done}"

        become_synod(cluster)
        cluster.start(member)
        until(30, lambda: client.connected, "the client does not come back")
        assert everything(client) == before, "the nodes differ"


def test_a_client_from_after_a_restored_backup_starts_a_new_session():
    """Without etcd's port; and a client that has seen more than the backup begins anew by itself."""
    with ensemble("synod-cfg", 1, **SETTINGS) as cluster, connected(cluster.addresses) as client:
        member, file = cluster.members[0], Path(cluster.directory, "backup")
        client.create("/kept")
        synod("backup", file, f"--data-dir={member.directory}/synod", code=0, timeout=120)
        client.create("/later")
        session = client.client_id
        member.kill()
        shutil.rmtree(f"{member.directory}/synod")
        synod("restore", file, f"--zoo-cfg={cluster.directory}/{member.name}.cfg", code=0, timeout=120)
        member.start()
        until(30, lambda: client.client_id not in (None, session), "the client is not told that its session is over")
        assert client.exists("/kept") and not client.exists("/later"), "the tree is not that of the backup"
        says(member, "which this cluster has lost")


@pytest.mark.parametrize("is_standalone", [False, True], ids=["ensemble of one", "standalone"])
def test_one_server_grows_to_three(is_standalone):
    """From one to three by `reconfig`. A server that stood alone is given the longer list first, which alone does nothing."""
    cluster = ensemble("synod-cfg", 3, reconfigEnabled="true", standaloneEnabled="false", **SETTINGS)
    first, *others = everybody = cluster.members
    cluster.members = [first]
    if not is_standalone:
        cluster.settings["server.1"] = first.line.split("=")[1]
    with cluster, connected(first.address, **AUTHORITY) as client:
        client.create("/kept")
        cluster.members = everybody
        if is_standalone:
            first.stop()
            first.start()
            says(first, "lists server.2, server.3", "reconfig -add")
            until(30, lambda: client.connected, "the client does not come back")
        until(30, lambda: f":{first.peer_port}:".encode() in client.get("/zookeeper/config")[0], "it is no ensemble")
        for member in others:
            member.start()
            says(member, "is waiting to be added", "reconfig -add")
            client.reconfig(joining=member.line, leaving=None, new_members=None)
            cluster.wait_ready(members=[member])
        client.stop()
        first.kill()
        cluster.wait_ready(members=others)
        with Session(others[1].address) as session:
            session.stat("/kept")


def test_the_config_node_has_the_ports_of_the_file():
    """ZooKeeper's own parser, and so Curator, refuses a server whose two ports are the same."""
    with ensemble("synod-cfg", 3, **SETTINGS) as cluster, connected(cluster.members[0].address) as client:
        lines = [member.line.split(";")[0].encode() for member in cluster.members]
        until(30, lambda: all(line in client.get("/zookeeper/config")[0] for line in lines), "/zookeeper/config has other ports")


def test_a_value_that_is_neither_true_nor_false_is_refused():
    with contextlib.ExitStack() as stack:
        member = stack.push(ensemble("synod-cfg", 1, reconfigEnabled="yes", **SETTINGS)).members[0]
        member.start()
        assert member.process.wait(20) != 0 and "reconfigEnabled" in member.log_tail(), member.log_tail()


def test_the_log_says_what_becomes_of_clients():
    with ensemble("synod-cfg", 1, maxClientCnxns=3, tickTime=100, **SETTINGS) as cluster:
        member = cluster.members[0]
        lost, large = Session(member.address), Session(member.address)
        lost.connection.close()
        large.connection.write(struct.pack(">i", 5_000_123))
        says(member, "127.0.0.1", f"0x{lost.number:x} lost its connection")
        says(member, "127.0.0.1", f"0x{large.number:x}", "5000123 bytes", "jute.maxbuffer")
        for session in (lost, large):
            says(member, f"session 0x{session.number:x} has expired")
        counters = servers.four_letters(member.address, "mntr")
        for line in ("stale_sessions_expired\t2", "large_requests_rejected\t1", "connection_drop_count\t1"):
            assert f"zk_{line}\n" in counters, counters
        kept = [Connection(member.address) for _ in range(3)]
        for _ in range(30):
            with contextlib.suppress(Closed):
                Connection(member.address).handshake()
        says(member, "more messages about refused connections")
        assert log(member).count("too many connections") == 10, "the lines are not folded"
        for connection in kept:
            connection.close()
