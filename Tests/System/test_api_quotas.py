"""Each API has a storage usage metric and an optional quota, and an unsecured API cannot fill the store."""

import contextlib
import re
import subprocess

from harness.cells import Cell
from harness.commands import synod
from harness.consul import Client
from harness.gateway import GatewayError
from harness.servers import free_port, until
from harness.session import ANYONE, Connection

APIS = ("etcd", "zookeeper", "consul", "chubby")
VALUE = "v" * 100_000
QUOTA_EXCEEDED = -125


class Server(Cell):
    """One member that serves all four APIs."""

    def __init__(self, *flags: str) -> None:
        self.zookeeper_port, self.consul = free_port(), Client(free_port())
        super().__init__(
            1, f"--listen-zookeeper=127.0.0.1:{self.zookeeper_port}", f"--listen-consul=127.0.0.1:{self.consul.port}", *flags)
        self.member = self.members[0]

    def metric(self, name: str, api: str) -> int:
        def find() -> re.Match[str] | None:
            return re.search(rf'^synod_storage_{name}{{api="{api}"}} (\d+)$', self.member.gateway.get("/metrics")[1], re.M)

        until(10, find, f"there is no metric {name} for {api}")
        return int(find().group(1))

    def zookeeper(self, operation: str, *values: object) -> int:
        """Sends one request in a new session and returns its error code."""
        with contextlib.closing(Connection(f"127.0.0.1:{self.zookeeper_port}", 20)) as connection:
            connection.handshake()
            return connection.ask(operation, *values).error

    def write(self, api: str, name: str) -> bool:
        """Whether the write succeeded. A refusal must have the API's own form."""
        if api == "etcd":
            try:
                self.member.gateway.put(name, VALUE)
            except GatewayError as error:
                assert error.code == 8 and "database space exceeded" in error.message, f"{error}"
                return False
            return True
        if api == "zookeeper":
            code = self.zookeeper("create", f"/{name}", VALUE.encode(), ANYONE, 0)
            assert code in (0, QUOTA_EXCEEDED), f"error code {code}"
            return code == 0
        if api == "consul":
            status, body, _ = self.consul.ask("PUT", f"kv/{name}", VALUE)
            assert status == 200 or status == 500 and "no space is left" in body, f"{status} {body}"
            return status == 200
        done = subprocess.run(self.command("put", f"/ls/local/{name}"), input=VALUE, capture_output=True, text=True, timeout=60)
        assert done.returncode == 0 or "store is full" in done.stderr, f"{done}"
        return done.returncode == 0

    def delete(self, api: str, name: str) -> None:
        if api == "etcd":
            self.member.gateway.delete(name)
            revision = self.member.gateway.put("after", "")
            self.member.gateway.call("/v3/kv/compaction", {"revision": revision, "physical": True})
        elif api == "zookeeper":
            assert self.zookeeper("delete", f"/{name}", -1) == 0, "the delete failed"
        elif api == "consul":
            assert self.consul.ask("DELETE", f"kv/{name}")[0] == 200, "the delete failed"
        else:
            self.run("rm", f"/ls/local/{name}")

    def fill(self, api: str, attempts: int) -> int:
        """The number of writes before the first refusal."""
        return next((number for number in range(attempts) if not self.write(api, f"{api}{number}")), attempts)


def quota_flag(size: int) -> str:
    return "--api-quota-bytes=" + ",".join(f"{api}={size}" for api in APIS)


def test_each_api_refuses_writes_at_its_quota_and_still_deletes() -> None:
    with Server(quota_flag(350_000)) as server:
        for api in APIS:
            assert server.fill(api, 6) == 3, api
            assert 300_000 < server.metric("usage_bytes", api) < 350_000, api
            assert server.metric("quota_bytes", api) == 350_000, f"the quota of {api}"
            assert server.metric("quota_refusals_total", api) >= 1, f"the refusals of {api}"
            assert f"refusing a write to the {api} API" in server.member.log_tail(200), f"no log line for {api}"
            server.delete(api, f"{api}0")
            assert server.write(api, "again"), f"{api} refuses a write after a delete"

        # Usage is measured again after a defragmentation and after a restart. Sessions change it slightly.
        server.member.gateway.call("/v3/maintenance/defragment", {}, timeout=60)
        assert not server.write("etcd", "more"), "the usage was lost in a defragmentation"
        server.member.flags.append(quota_flag(50_000))
        server.restart(server.member)
        for api in APIS:
            assert 300_000 < server.metric("usage_bytes", api) < 350_000, f"{api} after a restart"
        for api in APIS[1:]:
            server.delete(api, "again")
            assert server.metric("usage_bytes", api) < 250_000, f"a delete above the quota freed nothing in {api}"


def test_unsecured_apis_leave_space_for_etcd_once_its_authentication_is_enabled() -> None:
    with Server("--quota-backend-bytes=6000000") as server:
        gateway = server.member.gateway
        assert not any(server.metric("quota_bytes", api) for api in APIS), "a server without security has quotas"
        gateway.enable_authentication("secret")
        gateway.log_in("root", "secret")
        assert 30 <= server.fill("consul", 70) < 70
        for api in ("zookeeper", "chubby"):
            assert server.fill(api, 70) < 70, f"{api} is not refused"
        # The secured API has a reserve.
        for number in range(3):
            gateway.put(str(number), VALUE)


def test_the_deletes_of_an_unsecured_api_do_not_stop_the_writes_of_a_secured_one() -> None:
    """A delete is never refused, but leaves a tombstone and history that are larger than the key was."""
    limit = 16 << 20
    with Server(f"--quota-backend-bytes={limit}", f"--api-quota-bytes=consul={limit // 3}") as server:
        gateway = server.member.gateway
        gateway.enable_authentication("secret")
        gateway.log_in("root", "secret")

        def transaction(verb: str, number: int) -> bool:
            keys = [f"{number}/{index}/{'n' * 200}" for index in range(128)]
            return server.consul.ask("PUT", "txn", [{"KV": {"Verb": verb, "Key": key}} for key in keys])[0] == 200

        written = next(number for number in range(1000) if not transaction("set", number))
        assert all(transaction("delete", number) for number in range(written)), "a delete was refused"
        size = int(gateway.status()["dbSizeInUse"])
        assert size > limit, f"the store has only {size} bytes, so the check shows nothing"
        # A member looks at its quota with every heartbeat, and a restart takes longer than that.
        assert server.member.stop() == 0, "exit code"
        server.member.start()
        until(30, lambda: gateway.get("/readyz")[0] == 200, "the member is not ready")
        server.metric("usage_bytes", "consul")
        gateway.log_in("root", "secret")
        gateway.put("a", "")
        assert "NOSPACE" not in str(gateway.call("/v3/maintenance/alarm", {})), "the alarm was raised"
        until(30, lambda: transaction("set", 0), "Consul stays refused with nothing left to delete")


def test_a_malformed_quota_stops_the_start() -> None:
    for value, message in [("redis=1", "unknown API"), ("etcd=1X", "API=BYTES"), ("etcd=1,etcd=2", "listed twice")]:
        done = synod("serve", "--data-dir=/dev/null/unused", f"--api-quota-bytes={value}")
        assert done.returncode != 0 and message in done.stderr, f"{done}"
