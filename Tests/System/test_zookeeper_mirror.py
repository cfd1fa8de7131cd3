"""The mirror of the znodes never destroys what an etcd client has written."""

import pytest
from harness.four_apis import client
from harness.gateway import GatewayError, encode
from harness.secured import Mix, Secured
from harness.servers import log, until


def test_the_mirror_waits_for_an_empty_prefix_and_then_refuses_writes():
    with Secured(Mix()) as cluster:
        member = cluster.members[0]
        gateway = member.gateway

        def restart():
            member.stop()
            cluster.start(member)

        client("zookeeper", member).create("app", {})
        gateway.put("/zk/app", "mine")
        member.flags.append("--zookeeper-mirror=/zk")
        restart()
        until(30, lambda: "not starting the mirror" in log(member), "the existing key is not reported")
        assert gateway.range("/zk/app")["kvs"][0]["value"] == encode("mine")
        gateway.delete("/zk/app")
        restart()
        until(30, lambda: gateway.range("/zk/app").get("kvs"), "the mirror does not start")

        key = encode("/zk/app")
        nested = {"failure": [{"request_txn": {"success": [{"request_put": {"key": key}}]}}]}
        for write in [
            lambda: gateway.put("/zk/new", "x"),
            lambda: gateway.delete("/zk/app"),
            lambda: gateway.delete("/", "0"),
            lambda: gateway.delete("/", "\0"),
            lambda: gateway.call("/v3/kv/txn", nested),
            lambda: gateway.call("/v3/lock/lock", {"name": encode("/zk/lock")}),
            lambda: gateway.call("/v3/lock/unlock", {"key": key}),
        ]:
            with pytest.raises(GatewayError, match="mirror ZooKeeper's znodes"):
                write()
        for outside in ["/zk", "/zk0", "/zk.a"]:
            gateway.put(outside, "x")
        assert gateway.delete("/", "/zk/")["deleted"] == "2"
        assert gateway.call("/v3/kv/txn", {"success": [{"request_range": {"key": key}}]})["succeeded"]
