"""A cluster that serves only ZooKeeper or only Consul does the tasks of the operating manual with `synod admin`."""

import contextlib
import re
import uuid

import pytest
from harness.admin import admin, findings, roles, run
from harness.commands import synod
from harness.four_apis import client
from harness.servers import Cluster, Member, free_port, until, wipe

WITHOUT_ETCD = [
    "--listen-client-urls=",
    "--advertise-client-urls=",
    "--listen-consul-dns=",
    "--quota-backend-bytes=16000000",
]


class OneAPI(Cluster):
    def __init__(self, api):
        super().__init__("synod", 3, [f"--apis={api}", "--auto-disarm-nospace=false", *WITHOUT_ETCD])
        self.api = api
        for member in self.members:
            self.give_port(member)

    def give_port(self, member):
        member.ports = {self.api: free_port()}
        member.flags.append(f"--listen-{self.api}=127.0.0.1:{member.ports[self.api]}")

    def wait_ready(self):
        def is_ready(member):
            return run("status", f"--data-dir={member.directory}", code=None).stdout.startswith("healthy")

        until(60, lambda: all(is_ready(member) for member in self.members), "the cluster is not healthy")


@pytest.mark.parametrize("api", ["zookeeper", "consul"])
def test_every_task_works_without_the_etcd_port(api, tmp_path):
    with OneAPI(api) as cluster:
        first, second, third = cluster.members
        with pytest.raises(ConnectionRefusedError):
            first.gateway.status()
        user, values = client(api, first), {"a": "1", "b": "2"}
        prefix = f"{user.root}app/"
        user.create("app", values)
        assert admin(first, "du", api, prefix)["apis"][0]["keys"] == 2
        assert "error" not in dict(findings(first))
        assert (admin(first, "locks")["locks"], admin(first, "top", "--seconds=1")["notes"]) == ([], [])
        assert admin(first, "log-level", "warn", second.name)

        revision = admin(first, "status")["revision"]
        user.delete_tree("app")
        assert admin(second, "history", f"{prefix}a")["changes"][0]["action"] == "delete"
        admin(second, "undo", f"--prefix={prefix}", f"--to={revision}", "--yes")
        assert user.read("app") == values

        def fill():
            # A write can be refused before the alarm is raised, while unflushed rows count toward the quota.
            with contextlib.suppress(AssertionError):
                user.create("big", {str(uuid.uuid4()): "x" * 300_000})
            return admin(first, "alarm", "list")["alarms"]

        until(120, fill, "no alarm is raised")
        client(api, second).delete_tree("big")
        admin(first, "compact", "--yes")
        assert not any("error" in each for each in admin(first, "defrag")["members"])
        admin(first, "alarm", "clear", "nospace")
        cluster.wait_ready()
        client(api, first).create("after", {"key": "1"})

        assert admin(first, "leader", "transfer", second.name)["leader"] == second.name
        fourth = Member(cluster, 3)
        fourth.flags = re.findall(
            r"(?m)^  (--.*)", run("member", "add", "m4", fourth.peer_url, f"--data-dir={first.directory}").stdout
        )
        cluster.give_port(fourth)
        cluster.members.append(fourth)
        fourth.start()
        until(60, lambda: roles(first).get("m4") == "follower", "the new member gets no vote")
        admin(first, "member", "remove", third.name, "--yes")
        third.kill()
        cluster.members.remove(third)

        run("backup", str(tmp_path / "file"), f"--data-dir={fourth.directory}")
        for member in cluster.members:
            wipe(member)
            synod("restore", tmp_path / "file", *member.restore_flags, code=0)
            member.flags = member.flags[-1:]
        cluster.start()
        assert client(api, fourth).read("app") == values
