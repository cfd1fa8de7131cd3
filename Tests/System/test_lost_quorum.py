"""A member that has lost its quorum never lets a client believe that its session is alive."""

import concurrent.futures
import contextlib
import ctypes
import json
import signal
import socket
import struct
import time

import pytest
from harness import zookeeper
from harness.consul import Agents
from harness.consul_agent import Agent
from harness.gateway import encode
from harness.limited import metric
from harness.peer_filter import PeerFilter
from harness.servers import free_port, until
from harness.session import ANYONE, Closed, Connection, Session, Silent
from harness.web import send
from test_joining import make_leave

EPHEMERAL = 1
EVENT_XID, PING_XID = -1, -2
NO_LEADER = (500, "No cluster leader")


@pytest.fixture(scope="module")
def running():
    cluster = Agents(3)
    for member in cluster.members:
        member.zookeeper = f"127.0.0.1:{free_port()}"
        member.flags.append(f"--listen-zookeeper={member.zookeeper}")
    cluster.flags.remove("--listen-zookeeper=")
    with contextlib.closing(PeerFilter(cluster)) as cluster.network, cluster:
        yield cluster


@pytest.fixture
def cluster(running):
    running.wait_ready()
    for member in running.members:
        until(60, lambda member=member: node_is_healthy(running, member), "a node is not healthy")
    yield running
    running.network.heal()
    for member in running.members:
        member.signal(signal.SIGCONT)


@pytest.fixture
def pool():
    pool = concurrent.futures.ThreadPoolExecutor(16)
    yield pool
    pool.shutdown(wait=False)


def node_is_healthy(cluster, member):
    status, checks, _ = cluster.of(member).ask("GET", f"health/node/{member.name}")
    return status == 200 and [check["Status"] for check in checks] == ["passing"]


def time_when(condition):
    until(60, condition, "the rival does not get the lock")
    return time.monotonic()


class ZnodeLock:
    """An ephemeral znode, and a client that keeps asking whether it is still there."""

    def __init__(self, member, path, seconds):
        self.path, self.seconds, self.session = path, seconds, {"session": 0, "password": bytes(16)}
        self.connect(member)

    def connect(self, member):
        self.connection = Connection(member.zookeeper, patience=30)
        self.session = self.connection.handshake(self.seconds * 1000, self.session["session"], self.session["password"])
        assert self.session["timeout"] == self.seconds * 1000, "the session has expired"

    def ask(self, name, *values):
        succeeded = self.connection.ask(name, *values).error == 0
        self.last_response = time.monotonic()
        return succeeded

    def acquire(self):
        return self.ask("create", self.path, b"", ANYONE, EPHEMERAL)

    def hold(self, seconds=40):
        """Returns when the client was disconnected, or None if it was not."""
        end = time.monotonic() + seconds
        try:
            while time.monotonic() < end:
                assert self.ask("ping") and self.ask("exists", self.path, False)
                time.sleep(0.2)
        except Closed:
            return time.monotonic()
        return None


def open_stream(member, path, body, requires_leader=False):
    headers = {"Grpc-Metadata-Hasleader": "true"} if requires_leader else {}
    return send(member.client_port, "POST", path, json.dumps(body), headers, timeout=40)


def hold_consul_lock(client, key, **session):
    """Returns the session, and the path of a blocking query for its lock."""
    holder = client.put("session/create", {"LockDelay": "1ms", **session})["ID"]
    assert client.put(f"kv/{key}?acquire={holder}") is True
    return holder, f"kv/{key}?wait=40s&index={client.ask('GET', f'kv/{key}')[2]}"


def wait_for_consul_lock(client, key):
    rival = client.put("session/create", {"Checks": []})["ID"]
    return lambda: time_when(lambda: client.ask("PUT", f"kv/{key}?acquire={rival}")[1] is True)


def ask_and_time(client, path):
    return client.ask("GET", path, timeout=60)[:2], time.monotonic()


@pytest.mark.parametrize("fault", ["follower", "leader", "unheard"])
def test_holders_are_told_before_their_locks_pass_on(cluster, pool, fault):
    leader, follower, other = cluster.roles(60)
    victim = leader if fault == "leader" else follower
    consul = cluster.of(victim)

    _, query = hold_consul_lock(consul, fault)
    blocking, stale = (pool.submit(ask_and_time, consul, query + mode) for mode in ("", "&stale"))
    consul_rival = wait_for_consul_lock(cluster.of(other), fault)

    watch = {"create_request": {"key": encode(fault)}}
    lease = victim.gateway.call("/v3/lease/grant", {"TTL": 600})["ID"]
    victim.gateway.call("/v3/election/campaign", {"name": encode(f"{fault}-election"), "lease": lease})
    plain, required, observer = (link.getresponse() for link in (
        open_stream(victim, "/v3/watch", watch), open_stream(victim, "/v3/watch", watch, requires_leader=True),
        open_stream(victim, "/v3/election/observe", {"name": encode(f"{fault}-election")})))
    assert all(b"result" in stream.readline() for stream in (plain, required, observer))

    short, moving = ZnodeLock(victim, f"/{fault}-short", 6), ZnodeLock(victim, f"/{fault}-moving", 20)
    assert short.acquire() and moving.acquire()
    short_told, moving_told = pool.submit(short.hold), pool.submit(moving.hold)

    (cluster.network.drop_requests if fault == "unheard" else cluster.network.isolate)(victim)
    # The node of a member that keeps following stays healthy, so its Consul session does not end.
    consul_taken = None if fault == "unheard" else pool.submit(consul_rival)

    assert moving_told.result(), "the ZooKeeper client is never disconnected"
    with pytest.raises(Closed):
        moving.connect(victim)
    cluster.wait_ready(members=[other])
    moving.connect(other)
    assert not moving.acquire() and moving.ask("exists", moving.path, False)
    znode_taken = time_when(ZnodeLock(other, short.path, 40).acquire)
    assert short_told.result() < znode_taken
    # By then the client would have given up by itself, had the member frozen instead of disconnecting it.
    assert short.last_response + short.seconds * 2 / 3 < znode_taken

    response, told = blocking.result()
    assert response == NO_LEADER
    assert consul.ask("GET", f"kv/{fault}")[:2] == NO_LEADER
    assert consul.ask("GET", f"kv/{fault}?stale")[0] == 200
    assert not stale.done()
    assert consul_taken is None or told < consul_taken.result()

    assert b"no leader" in required.read() and b"no leader" in observer.read()
    cluster.network.heal()
    other.gateway.put(fault, "after")
    assert encode("after").encode() in plain.readline()


def test_queries_that_are_reading_fail_when_the_loss_is_noticed(pool):
    # The member notices the loss after 8 s, and requests time out after 15 s.
    cluster = Agents(3, "--election-timeout=5000")
    with contextlib.closing(PeerFilter(cluster)) as network, cluster:
        cluster.wait_ready()
        follower = cluster.roles(60)[1]
        consul = cluster.of(follower)
        until(60, lambda: node_is_healthy(cluster, follower), "the node is not healthy")
        _, query = hold_consul_lock(consul, "reading")
        network.drop_requests(follower)
        etcd_read = pool.submit(open_stream(follower, "/v3/kv/range", {"key": encode("any")}).getresponse)
        blocking, plain = (pool.submit(ask_and_time, consul, path) for path in (query, "kv/reading"))
        assert blocking.result()[0] == NO_LEADER
        # This one waits for 2 s. Had the first one timed out, etcd's read would have too by then.
        assert consul.ask("GET", "kv/reading")[:2] == NO_LEADER
        assert plain.result()[0] == NO_LEADER
        assert not etcd_read.done()


def test_a_member_that_has_left_ends_its_blocking_queries(pool):
    with Agents(3) as cluster:
        cluster.wait_ready()
        leader, follower, _ = cluster.roles(60)
        until(60, lambda: node_is_healthy(cluster, follower), "the node is not healthy")
        _, query = hold_consul_lock(cluster.of(follower), "left", LockDelay="5s")
        rival = wait_for_consul_lock(cluster.of(leader), "left")
        blocking = pool.submit(ask_and_time, cluster.of(follower), query)
        leaving = pool.submit(make_leave, follower)
        rival()
        assert blocking.done(), "the lock has passed on before its holder was told"
        leaving.result()


def test_a_holder_whose_pings_do_not_arrive_gets_no_watch_event(cluster):
    leader, follower, _ = cluster.roles(60)
    writer, holder = ZnodeLock(leader, "/watched", 40), ZnodeLock(follower, "/silent", 12)
    assert holder.acquire() and holder.ask("addWatch", writer.path, 0)
    with pytest.raises(Silent):
        holder.connection.receive(holder.seconds / 2)
    assert writer.acquire()
    # The client would trust its session for two thirds of the timeout after this event, which is beyond the expiry.
    with pytest.raises(Silent):
        holder.connection.receive(1)
    holder.connection.write(holder.connection.request("ping", ())[1])
    assert {holder.connection.receive().xid for _ in range(2)} == {EVENT_XID, PING_XID}


@contextlib.contextmanager
def losing_input(connection):
    """A socket filter of one instruction, `ret #0`, drops every packet before TCP sees it."""
    attach, detach = 26, 27
    program = ctypes.create_string_buffer(struct.pack("HBBI", 6, 0, 0, 0))
    connection.socket.setsockopt(socket.SOL_SOCKET, attach, struct.pack("HP", 1, ctypes.addressof(program)))
    yield
    connection.socket.setsockopt(socket.SOL_SOCKET, detach, 0)


def test_a_lost_watch_event_is_not_retransmitted_to_a_silent_holder(cluster):
    leader, follower, _ = cluster.roles(60)
    writer, holder = ZnodeLock(leader, "/changed", 40), ZnodeLock(follower, "/cut-off", 12)
    assert holder.acquire() and holder.ask("addWatch", writer.path, 0)
    with losing_input(holder.connection):
        assert writer.acquire()
        with pytest.raises(Silent):
            holder.connection.receive(holder.seconds / 2)
    # TCP's next attempt would come within this time, and make the client trust its session beyond the expiry.
    with pytest.raises((Silent, Closed)):
        holder.connection.receive(holder.seconds * 2 / 3)


def test_the_kernel_of_a_frozen_member_does_not_retransmit_a_lost_watch_event(cluster):
    leader, follower, _ = cluster.roles(60)
    writer, holder = ZnodeLock(leader, "/frozen", 40), ZnodeLock(follower, "/frozen-holder", 6)
    assert holder.acquire() and holder.ask("addWatch", writer.path, 0)
    with losing_input(holder.connection):
        assert writer.acquire()
        with pytest.raises(Silent):
            holder.connection.receive(0.5)
        follower.signal(signal.SIGSTOP)
        with pytest.raises(Silent):
            holder.connection.receive(holder.seconds / 2)
    # TCP's next attempt would come within this time.
    with pytest.raises((Silent, Closed)):
        holder.connection.receive(holder.seconds)


@pytest.mark.parametrize(("count", "size"), [(100, 100_000), (3000, 4000)], ids=["large responses", "many requests"])
def test_a_holder_that_reads_slowly_keeps_its_session(cluster, count, size):
    leader, follower, _ = cluster.roles(60)
    data, holder = ZnodeLock(leader, f"/data-{size}", 40), ZnodeLock(follower, f"/slow-{size}", 4)
    assert data.ask("create", data.path, bytes(size), ANYONE, 0) and holder.acquire()
    connection = holder.connection
    connection.write(b"".join(connection.request("getData", (data.path, False))[1] for _ in range(count)))
    began, pings, received = time.monotonic(), 0, 0
    while received < count:
        received += connection.receive().xid != PING_XID
        # It reads 100 kB/s for two session timeouts, and then the rest at once.
        time.sleep(max(0, began + min(received * size / 100_000, 2 * holder.seconds) - time.monotonic()))
        if time.monotonic() > began + pings:
            connection.write(connection.request("ping", ())[1])
            pings += 1
    assert not ZnodeLock(leader, holder.path, 40).acquire()


def test_a_lost_watch_event_is_not_retransmitted_after_the_member_has_stopped():
    with zookeeper.start("synod-cfg") as cluster:
        [member] = cluster.members
        writer, holder = Session(member.address), Session(member.address)
        holder.ask("addWatch", "/changed", 0)
        with losing_input(holder.connection):
            writer.create("/changed")
            assert member.stop() == 0
            with pytest.raises(Silent):
                holder.connection.receive(3)
        # TCP's next attempt would come within this time.
        with pytest.raises((Silent, Closed)):
            holder.connection.receive(5)


def test_a_stopping_member_sends_its_responses_to_a_slow_reader():
    with zookeeper.start("synod-cfg") as cluster:
        [member] = cluster.members
        reader = Session(member.address)
        reader.create("/large", bytes(900_000))
        connection = reader.connection
        connection.write(connection.request("getData", ("/large", False))[1])
        assert connection.socket.recv(1, socket.MSG_PEEK)
        member.signal(signal.SIGTERM)
        # The receive window stays closed for longer than TCP waits between two probes.
        time.sleep(1.5)
        assert len(connection.receive().body) > 900_000
        assert member.process.wait(60) == 0


def test_an_election_costs_no_connection_and_no_query(cluster, pool):
    leader, follower, _ = cluster.roles(60)
    _, query = hold_consul_lock(cluster.of(follower), "election")
    blocking = pool.submit(ask_and_time, cluster.of(follower), query)
    lock = ZnodeLock(follower, "/election", 20)
    assert lock.acquire()
    leader.signal(signal.SIGSTOP)
    frozen = time.monotonic()
    told = pool.submit(lock.hold, 7)
    cluster.wait_ready(members=[follower])
    if time.monotonic() - frozen > 3.5:
        pytest.skip("the machine is too busy for an ordinary election")
    assert told.result() is None and not blocking.done()


@pytest.mark.parametrize("gives_up_early", [False, True])
def test_a_cut_off_member_does_not_withdraw_a_waiter_that_has_moved(cluster, gives_up_early):
    leader, follower, _ = cluster.roles(60)
    first, second = ({"name": encode("queue"), "lease": leader.gateway.call("/v3/lease/grant", {"TTL": 600})["ID"]}
                     for _ in range(2))
    held = leader.gateway.call("/v3/lock/lock", first)["key"]
    waiter = open_stream(follower, "/v3/lock/lock", second, requires_leader=not gives_up_early)
    until(60, lambda: follower.gateway.range("queue/", "queue0").get("count") == "2", "the waiter is not in the queue")
    follower.gateway.range("queue")
    cluster.network.isolate(follower)
    if gives_up_early:
        # The member has no leader to forward the deletion to, and does not count itself as cut off yet.
        until(60, lambda: "leader" not in follower.gateway.call("/v3/maintenance/status", {}), "the member keeps its leader")
        waiter.close()
    else:
        assert b"no leader" in waiter.getresponse().read()
    leader.gateway.call("/v3/lock/unlock", {"key": held})
    key = leader.gateway.call("/v3/lock/lock", second)["key"]
    cluster.network.heal()
    # This write follows whatever the member has held back.
    until(60, lambda: follower.gateway.put("healed", ""), "the member does not come back")
    assert [entry["key"] for entry in leader.gateway.range("queue/", "queue0").get("kvs", [])] == [key]
    leader.gateway.call("/v3/lock/unlock", {"key": key})


def test_a_member_that_is_behind_confirms_no_deletion_of_what_it_has_not_seen(cluster):
    leader, follower, _ = cluster.roles(60)
    cluster.network.isolate(follower)
    path = "connect/intentions/exact?source=web&destination=db"
    assert cluster.of(leader).ask("PUT", path, {"Action": "allow"})[0] == 200
    assert cluster.of(follower).ask("DELETE", path)[0] == 500
    cluster.network.heal()
    until(60, lambda: cluster.of(follower).ask("DELETE", path)[0] == 200, "the member does not come back")
    assert cluster.of(leader).ask("GET", path)[0] == 404


def test_a_member_that_is_behind_decides_no_write_from_its_own_state(cluster):
    leader, follower, _ = cluster.roles(60)
    query = cluster.of(leader).ask("POST", "query", {"Name": "Web", "Service": {"Service": "web"}})[1]["ID"]
    assert cluster.of(follower).ask("GET", f"query/{query}")[0] == 200
    cluster.network.isolate(follower)
    assert cluster.of(leader).ask("DELETE", f"query/{query}")[0] == 200
    same_name = {"Name": "web", "Service": {"Service": "web"}}
    status, text, _ = cluster.of(follower).ask("POST", "query", same_name)
    assert status == 500 and "aliases" not in text
    for method, path in [("PUT", "agent/force-leave/new"), ("POST", "acl/login"), ("POST", "acl/logout")]:
        assert cluster.of(follower).ask(method, path, {})[:2] == NO_LEADER
    cluster.network.heal()
    until(60, lambda: cluster.of(follower).ask("POST", "query", same_name)[0] == 200, "the member does not come back")


def test_a_member_that_is_behind_answers_only_stale_queries_from_its_own_state(cluster):
    _, follower, _ = cluster.roles(60)
    cluster.network.isolate(follower)
    for path in ["connect/intentions/check?source=a&destination=b&", "connect/ca/configuration?", "operator/autopilot/configuration?"]:
        assert cluster.of(follower).ask("GET", path)[0] == 500
        assert cluster.of(follower).ask("GET", path + "stale")[0] == 200


@contextlib.contextmanager
def client_agent(cluster, name):
    agent = Agent(cluster, name)
    try:
        yield agent.client
    finally:
        agent.stop(signal.SIGKILL)


def test_a_client_agent_without_servers_fails_its_blocking_queries(cluster, pool):
    with client_agent(cluster, "alone") as agent:
        _, query = hold_consul_lock(agent, "alone")
        blocking, stale = (pool.submit(ask_and_time, agent, query + mode) for mode in ("", "&stale"))
        for member in cluster.members:
            member.signal(signal.SIGSTOP)
        assert blocking.result(20)[0][0] == 500
        assert agent.ask("GET", "kv/alone", timeout=10)[0] == 500
        assert not stale.done()


def test_client_agents_move_their_queries_off_a_server_without_a_quorum(cluster, pool):
    leader, follower, _ = cluster.roles(60)
    _, query = hold_consul_lock(cluster.of(leader), "moved")
    with contextlib.ExitStack() as stack:
        # Agents with consecutive names prefer different servers.
        agents = [stack.enter_context(client_agent(cluster, f"agent-{number}")) for number in range(3)]
        queries = [pool.submit(ask_and_time, agent, query) for agent in agents]
        cluster.network.drop_requests(follower)
        assert cluster.of(follower).ask("GET", "kv/moved")[:2] == NO_LEADER
        cluster.of(leader).put("kv/moved", "changed")
        responses = [query.result()[0] for query in queries]
        assert [(status, status == 200 and found[0]["Value"]) for status, found in responses] == [(200, encode("changed"))] * 3


def test_a_member_that_serves_again_keeps_its_new_connections(cluster):
    follower = cluster.roles(60)[1]

    def failed_reads():
        return metric(follower.client_port, "etcd_server_read_indexes_failed_total")

    # A connection makes the member probe its quorum. The network heals just after a probe has timed out.
    first = ZnodeLock(follower, "/before", 20)
    assert first.acquire()
    before = failed_reads()
    cluster.network.drop_requests(follower)
    assert first.hold()
    deadline = time.monotonic() + 60
    while failed_reads() == before:
        assert time.monotonic() < deadline, "no probe times out"
        time.sleep(0.005)
    cluster.network.heal()
    cluster.wait_ready(members=[follower])
    second = ZnodeLock(follower, "/after", 20)
    assert second.acquire() and second.hold(1) is None
