"""Members that are stopped with SIGTERM, one after the other, cost no client an answer.

Clients put without pause and without repeating anything, over gRPC and JSON, each on one connection until the
server says that it leaves (GOAWAY, `Connection: close`), and then on one to the next member. Meanwhile each
member of three is stopped and started again. No put that was sent may fail, none may take long, and the
process ends with exit code 0 within its bound.
"""

import http.client
import json
import signal
import socket
import threading
import time

import pytest
from harness.gateway import encode
from harness.http2 import Connection, NotServed, field
from harness.large_puts import put_large
from harness.options import SERVER
from harness.servers import Cluster, until
from harness.workers import Workers

PUT, WATCH, KEEP_ALIVE = "/etcdserverpb.KV/Put", "/etcdserverpb.Watch/Watch", "/etcdserverpb.Lease/LeaseKeepAlive"
# A put that meets the handover waits for the new leader and not for its own time, which is 7 s, to be over.
SLOWEST = 3.0
# What a server takes for its requests at most, and a second for the rest.
END_LIMIT = 8.0
synod_only = pytest.mark.skipif(SERVER != "synod", reason="this is required only of Synod")


class Client(threading.Thread):
    """Puts without pause. What it could not connect to it has not sent anything to."""

    def __init__(self, load, index):
        super().__init__(daemon=True)
        self.load, self.index, self.done, self.slowest, self.failures = load, index, 0, 0.0, []

    def run(self):
        target = self.index
        while not self.load.is_over.is_set():
            target += 1
            member = self.load.cluster.members[target % len(self.load.cluster.members)]
            try:
                connection = self.connect(member)
            except OSError:
                time.sleep(0.01)
                continue
            try:
                while self.put(connection) and not self.load.is_over.is_set():
                    self.done += 1
            except Exception as error:
                self.failures.append(f"{type(self).__name__} {self.index} at {member.name}: {error!r}")
            finally:
                connection.close()

    def timed(self, body):
        start = time.monotonic()
        result = body()
        self.slowest = max(self.slowest, time.monotonic() - start)
        return result


class OverGRPC(Client):
    def connect(self, member):
        return Connection("127.0.0.1", member.client_port)

    def put(self, connection):
        """Several at a time on one connection; false when the server leaves."""
        key = b"stopping/%d" % self.index

        def calls():
            numbers = [connection.begin(PUT, field(1, key) + field(2, b"value")) for _ in range(4)]
            return [connection.finish(number) for number in numbers]

        try:
            self.timed(calls)
        except NotServed:
            return False
        return not connection.is_leaving


class OverJSON(Client):
    def connect(self, member):
        connection = http.client.HTTPConnection("127.0.0.1", member.client_port, timeout=20)
        connection.connect()
        connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return connection

    def put(self, connection):
        body = json.dumps({"key": encode(f"stopping/{self.index}"), "value": encode("value")})

        def call():
            connection.request("POST", "/v3/kv/put", body)
            response = connection.getresponse()
            return response, response.read()

        response, text = self.timed(call)
        assert response.status == 200, f"{response.status}: {text}"
        return not response.will_close


class Load(Workers):
    def __init__(self, cluster, connections):
        self.cluster = cluster
        super().__init__([(OverJSON if index % 3 == 0 else OverGRPC)(self, index) for index in range(connections)], patience=30)

    @property
    def done(self):
        return sum(client.done for client in self.threads)

    def wait_for(self, more, timeout=20):
        wanted = self.done + more
        until(timeout, lambda: self.done >= wanted, f"fewer than {more} puts were answered")


@pytest.mark.release
def test_all_puts_succeed_while_members_are_stopped_one_by_one():
    ends = []
    with Cluster(SERVER, 3) as cluster:
        with Load(cluster, 32) as load:
            load.wait_for(100)
            for _ in range(2):
                # The leader first: the order among members would spare it otherwise.
                for member in sorted(cluster.members, key=lambda member: member is not cluster.leader()):
                    start = time.monotonic()
                    code = member.stop()
                    ends.append(time.monotonic() - start)
                    assert code == 0 or SERVER != "synod", f"{member.name} ended with {code}"
                    member.start()
                    cluster.wait_ready(30, [member])
                    load.wait_for(100)
        failures = [failure for client in load.threads for failure in client.failures]
        slowest = max(client.slowest for client in load.threads)
    note = f"{load.done} rounds of puts, the slowest {slowest:.2f} s; members ended in {min(ends):.2f} to {max(ends):.2f} s"
    assert not failures, f"{note}; {len(failures)} puts failed: {failures[:5]}"
    assert slowest < SLOWEST and max(ends) < END_LIMIT, note
    print(note)


def test_answered_puts_reach_watchers_before_their_streams_end():
    """A put that was answered is told to the watcher of the same member before its stream ends."""
    with Cluster(SERVER, 1) as cluster:
        member = cluster.members[0]
        lease = int(member.gateway.call("/v3/lease/grant", {"TTL": 60})["ID"])
        connection = Connection("127.0.0.1", member.client_port)
        watch = connection.begin(WATCH, field(1, field(1, b"k") + field(2, b"l")), ends=False)
        assert connection.next_message(watch), "the watch is not created"
        keep = connection.begin(KEEP_ALIVE, field(1, lease), ends=False)
        assert connection.next_message(keep), "the lease is not renewed"
        # The response to the range proves that the member has accepted the put. A call that it first reads after
        # the signal is also served, but possibly after the streams have ended.
        put = connection.begin(PUT)
        connection.call("/etcdserverpb.KV/Range", field(1, b"k"))
        start = time.monotonic()
        member.signal(signal.SIGTERM)
        connection.send(put, field(1, b"k1") + field(2, b"v"), ends=True)
        connection.finish(put)
        assert b"k1" in (connection.next_message(watch) or b""), "the event of an answered put is missing"
        for stream in (watch, keep):
            assert connection.next_message(stream) is None, "a stream goes on"
            call = connection.calls[stream]
            assert call.status == 14 and call.message == b"etcdserver: server stopped", f"{call.status}, {call.message}"
        assert member.process.wait(10) == 0
        took = time.monotonic() - start
        assert took < 3, f"it took {took:.1f} s to end"
        print(f"ended in {took:.2f} s")


@synod_only
def test_a_watcher_that_is_behind_catches_up_before_its_stream_ends():
    """A watcher that is still reading history when the member stops receives the event of every answered put."""
    with Cluster(SERVER, 1) as cluster:
        member = cluster.members[0]
        connection = Connection("127.0.0.1", member.client_port)
        put_large(member, ["k0"] * 12)
        member.gateway.put("k-last", "v")
        # The history exceeds what the server and the sockets buffer for a client that is not reading.
        watch = connection.begin(WATCH, field(1, field(1, b"k") + field(2, b"l") + field(3, 1)), ends=False)
        assert connection.next_message(watch), "the watch is not created"
        member.signal(signal.SIGTERM)
        until(10, lambda: refuses_connections(member), "the member still accepts connections")
        events = b"".join(iter(lambda: connection.next_message(watch), None))
        assert b"k-last" in events, f"the event of an answered put is missing after {len(events)} bytes"
        assert connection.calls[watch].status == 14, f"the stream ended with {connection.calls[watch].status}"
        assert member.process.wait(10) == 0


def refuses_connections(member):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", member.client_port)) != 0


@synod_only
def test_the_shutdown_has_a_time_limit_and_a_second_signal_ends_it():
    """A client that does not go on holds up the end for as long as requests may take, or until the second signal."""
    with Cluster(SERVER, 1) as cluster:
        member = cluster.members[0]
        connection = Connection("127.0.0.1", member.client_port)
        connection.begin(PUT)
        connection.call("/etcdserverpb.KV/Range", field(1, b"k"))
        member.signal(signal.SIGTERM)
        while not connection.is_leaving:
            connection.read()
        assert member.running, "the end does not wait for a call that is under way"
        start = time.monotonic()
        member.signal(signal.SIGINT)
        code = member.process.wait(5)
        assert code == -signal.SIGINT and time.monotonic() - start < 1, f"ended with {code}"
        # And within its bound without a second one.
        cluster.start(member)
        connection = Connection("127.0.0.1", member.client_port)
        connection.begin(PUT)
        connection.call("/etcdserverpb.KV/Range", field(1, b"k"))
        start = time.monotonic()
        assert member.stop() == 0
        print(f"a call that never goes on was given up after {time.monotonic() - start:.1f} s")
