"""The setting for Consul's initial management token never brings a deleted token back."""

import uuid

from harness.consul import Client
from harness.secured import CONSUL_TOKEN, Mix, Secured
from harness.servers import until


def restart(server, secret):
    member = server.members[0]
    member.flags = [each for each in member.flags if not each.startswith("--consul-acl-token")]
    member.flags.append(f"--consul-acl-token={secret}")
    server.restart(member)


def is_valid(server, secret):
    return {200: True, 403: False}[Client(server.ports["consul"], secret).ask("GET", "acl/tokens")[0]]


def delete(server, secret, by):
    accessor = Client(server.ports["consul"], secret).get("acl/token/self")["AccessorID"]
    assert Client(server.ports["consul"], by).ask("DELETE", f"acl/token/{accessor}")[0] == 200


def test_a_new_secret_creates_a_token_and_a_deleted_one_does_not():
    successor = str(uuid.uuid4())
    with Secured(Mix(consul="deny")) as server:
        assert is_valid(server, CONSUL_TOKEN)
        restart(server, successor)
        delete(server, CONSUL_TOKEN, by=successor)
        restart(server, CONSUL_TOKEN)
        assert not is_valid(server, CONSUL_TOKEN)
        assert is_valid(server, successor)
        until(10, lambda: "initial management token in this server's settings" in server.log(), "nothing is logged")


def test_a_snapshot_remembers_the_deletion_in_another_cluster():
    successor, third = str(uuid.uuid4()), str(uuid.uuid4())
    with Secured(Mix(consul="deny")) as server:
        assert is_valid(server, CONSUL_TOKEN)
        restart(server, successor)
        delete(server, CONSUL_TOKEN, by=successor)
        status, snapshot, _ = server.ask("consul", "GET", "/v1/snapshot", token=successor)
        assert status == 200
    with Secured(Mix(consul="deny")) as server:
        assert server.ask("consul", "PUT", "/v1/snapshot", snapshot, token=CONSUL_TOKEN)[0] == 200
        restart(server, CONSUL_TOKEN)
        assert not is_valid(server, CONSUL_TOKEN)
        restart(server, third)
        assert is_valid(server, third)
