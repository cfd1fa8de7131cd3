"""Requests whose cost is the product of two things that a client controls, and commands that wait for a frozen server."""

import http.client
import json
import signal
import subprocess

import pytest
from harness import http2, places
from harness.commands import killed_afterward
from harness.consul import Agents
from harness.gateway import GatewayError, encode
from harness.secured import Mix, Secured
from harness.servers import Cluster, free_port, metric, until


def test_a_transaction_that_scans_the_same_keys_many_times_is_not_proposed():
    with Cluster("synod") as cluster:
        gateway = cluster.members[0].gateway
        for start in range(0, 10_000, 125):
            gateway.call("/v3/kv/txn", {"success": [{"request_put": {"key": encode(f"/{start + n}")}} for n in range(125)]})
        compare = {"key": encode("/"), "range_end": encode("0"), "target": "VERSION", "result": "GREATER", "version": 0}
        put = {"request_put": {"key": encode("done")}}
        with pytest.raises(GatewayError, match="3600 comparisons"):
            gateway.call("/v3/kv/txn", {"success": [{"request_txn": {"compare": [compare] * 60}}] * 60 + [put]})
        assert "kvs" not in gateway.range("done")
        assert gateway.call("/v3/kv/txn", {"compare": [compare] * 8, "success": [put]})["succeeded"]


def test_unread_watch_events_stay_within_the_memory_limit():
    with Cluster("synod", 1, [f"--max-buffered-bytes={32 << 20}"]) as cluster:
        member = cluster.members[0]
        watch = b"\x0a\x03\x0a\x01w"
        connections = [http2.Connection("127.0.0.1", member.client_port) for _ in range(30)]
        for connection in connections:
            stream = connection.begin("/etcdserverpb.Watch/Watch", watch, ends=False)
            for _ in range(49):
                connection.send(stream, watch)
        until(20, lambda: metric(member, "etcd_debugging_mvcc_watcher_total") == 1500, "the watches are not created")
        member.gateway.put("w", "x" * 1_000_000)
        until(30, lambda: metric(member, "etcd_debugging_mvcc_watcher_total") <= 50, "the connections are not closed")
        # All events together have 1.5 GB.
        assert member.reading("VmHWM") < 400_000
        for connection in connections:
            connection.close()


def test_watches_on_one_stream_share_a_large_event():
    value = b"0123456789" * 100_000
    with Cluster("synod", 1, [f"--max-buffered-bytes={1 << 30}"]) as cluster:
        member = cluster.members[0]
        watch = b"\x0a\x03\x0a\x01w"
        connection = http2.Connection("127.0.0.1", member.client_port)
        stream = connection.begin("/etcdserverpb.Watch/Watch", watch, ends=False)
        for _ in range(399):
            connection.send(stream, watch)
        assert all(connection.next_message(stream) for _ in range(400))
        gateway = http.client.HTTPConnection("127.0.0.1", member.client_port, timeout=60)
        gateway.request("POST", "/v3/watch", json.dumps({"create_request": {"key": encode("w")}}))
        lines = gateway.getresponse()
        assert json.loads(lines.readline())["result"]["created"]
        member.gateway.put("w", value)
        assert json.loads(lines.readline())["result"]["events"][0]["kv"]["value"] == encode(value)
        messages = (connection.next_message(stream) for _ in range(400))
        assert len({message.removesuffix(value) for message in messages if message.endswith(value)}) == 400
        # A copy for each watch would take 400 MB.
        assert member.reading("VmHWM") < 200_000
        connection.close()
        gateway.close()


def test_a_member_that_has_not_started_does_not_block_the_first_use_of_an_api():
    with Secured(Mix(), size=3) as cluster:
        cluster.members[0].gateway.call("/v3/cluster/member/add", {"peerURLs": [f"http://127.0.0.1:{free_port()}"]})
        until(10, lambda: cluster.ask("consul", "PUT", "/v1/kv/a", "b")[0] == 200, "Consul's first write is refused")


def test_consul_lock_obeys_its_timeout_and_a_signal_while_the_server_is_frozen():
    with Agents(1) as cluster:
        member = cluster.members[0]
        api = cluster.of(member)
        assert api.put(f"kv/job/.lock?flags=3304740253564472344&acquire={api.put('session/create', {})['ID']}", "") is True
        command = [places.synod(), "consul", "lock", f"-http-addr=127.0.0.1:{api.port}"]
        with killed_afterward(subprocess.Popen([*command, "job", "true"], stderr=subprocess.PIPE, text=True)) as waiting:
            until(20, lambda: len(api.get("session/list")) == 2, "the command does not wait")
            member.signal(signal.SIGSTOP)
            waiting.terminate()
            late = subprocess.run([*command, "-timeout=1s", "job", "true"], capture_output=True, text=True, timeout=40)
            assert late.returncode == 1 and "does not respond" in late.stderr
            assert waiting.wait(40) == 1
