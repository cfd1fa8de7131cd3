"""Servers and client agents find each other on the server port, with the protection that the configuration demands."""

import base64
import os
import signal
import socket
import ssl
import subprocess
import time
import urllib.request

import pytest
from harness import places
from harness.certificates import Authority
from harness.commands import dig
from harness.configured_agent import ROOT_TOKEN
from harness.consul_site import Site
from harness.servers import free_port, until
from harness.terminal import Terminal

KEY, OTHER_KEY = (base64.b64encode(os.urandom(32)).decode() for _ in range(2))


def consul(agent, *words):
    command = [places.synod(), "consul", words[0], f"-http-addr=127.0.0.1:{agent.port}", *words[1:]]
    return subprocess.run(command, capture_output=True, text=True, timeout=90)


def test_a_key_protects_servers_and_agents_and_agents_learn_the_servers(tmp_path):
    with Site(tmp_path, encrypt=KEY) as site:
        servers = site.three_servers()
        port = free_port()
        client = site.client(ports={"dns": port}, domain="site", dns_config={"node_ttl": "7s"}).start()
        strangers = [site.client("wrong", encrypt=OTHER_KEY).start(), site.client("keyless", encrypt=None).start(),
                     site.server("intruder", encrypt=OTHER_KEY, retry_join=[site.address(0)]).start()]
        client.registered()
        assert dig(port, "s1.node.site") == [(7, site.address(1))]
        strangers[0].log.wait("same encrypt key")
        strangers[1].log.wait("refused this agent: set its encrypt key")
        strangers[2].log.wait("cannot reach.*check encrypt")
        servers[0].log.wait("TLS handshake with .* check encrypt")
        assert servers[1].nodes() == ["client", "s0", "s1", "s2"]

        # The only server in its configuration is gone when it starts again.
        until(20, lambda: site.address(2) in (client.folder / "data" / "synod-agent.state").read_text(), "no list is stored")
        servers[0].kill()
        client.kill()
        client.start().registered().api.put("kv/a", "b")


def test_a_client_agent_keeps_to_its_cluster_until_that_is_gone(tmp_path):
    with Site(tmp_path) as site:
        first, other = site.server("first").start().ready(), site.server("other").start().ready()
        first.api.put("kv/cluster", "first")
        other.api.put("kv/cluster", "other")
        client = site.client().start().registered()
        assert "another cluster" in consul(client, "join", other.address).stderr
        state = client.folder / "data" / "synod-agent.state"
        until(20, lambda: '"Cluster"' in state.read_text(), "the cluster is not stored")

        # The same settings give the second cluster the same ID.
        client.kill()
        first.wipe()
        first.start().ready().api.put("kv/cluster", "second")
        client.start().log.wait("not using the server at .* another cluster")
        client.log.wait("switched to another cluster")
        assert client.registered().api.get("kv/cluster?raw") == "second"


def test_no_request_of_a_client_agent_reaches_another_cluster(tmp_path):
    with Site(tmp_path) as site:
        first, other = site.server("first").start().ready(), site.server("other")
        first.api.put("kv/cluster", "first")
        # These names make the agents prefer different servers.
        urls = [f"http://127.0.0.1:{server.port}" for server in (first, other)]
        clients = [site.client(name, retry_join=urls).start().registered() for name in "ab"]
        other.start().ready().api.put("kv/cluster", "other")
        for client in clients:
            client.log.wait("not using the server at .* another cluster")
            assert client.api.get("kv/cluster?raw") == "first"
        assert other.nodes() == ["other"]

        # A server may have been replaced since the agent's last heartbeat.
        other.api.headers = {"X-Synod-Agent": "a", "X-Synod-Agent-Cluster": "1"}
        assert other.api.ask("PUT", "kv/cluster", "a")[:2] == (500, "No cluster leader")


def test_certificates_protect_the_server_port_and_a_client_agent_serves_https(tmp_path):
    authority = Authority(str(tmp_path))
    authority.sign("server", names="subjectAltName=DNS:server.dc1.consul")
    authority.sign("client", names="subjectAltName=DNS:client.dc1.consul,IP:127.0.0.1")

    def files(name):
        return {"cert_file": authority.file(f"{name}.pem"), "key_file": authority.file(f"{name}.key")}

    acl = {"enabled": True, "default_policy": "deny"}
    with Site(tmp_path, ca_file=authority.path, verify_server_hostname=True, encrypt=KEY) as site:
        server = site.server(verify_incoming=True, auto_encrypt={"allow_tls": True},
                             acl={**acl, "tokens": {"initial_management": ROOT_TOKEN}}, **files("server")).start().ready()
        port, trusted = free_port(), {"tokens": {"agent": ROOT_TOKEN}}
        clients = [site.client("certified", acl=trusted, ports={"https": port}, **files("client")).start(),
                   site.client("automatic", acl=trusted, auto_encrypt={"tls": True}).start()]
        tokenless = site.client("tokenless", acl=acl, auto_encrypt={"tls": True}).start()
        wrong = site.client("wrong", acl=trusted, encrypt=OTHER_KEY, **files("client")).start()
        for client in clients:
            client.registered().api.put("kv/a", "b")
        with urllib.request.urlopen(f"https://127.0.0.1:{port}/v1/status/leader",
                                    context=ssl.create_default_context(cafile=authority.path)) as response:
            assert site.address(0) in response.read().decode()
        assert tokenless.ready().api.ask("GET", "kv/a")[0] == 403
        assert wrong.ready().api.ask("GET", "kv/a")[0] == 500
        assert server.nodes() == ["automatic", "certified", "server"]


@pytest.mark.parametrize(("request_text", "expected"), [
    ("PUT /v1/agent/leave HTTP/1.1\r\n", b""),
    ("GET /v1/kv/a HTTP/1.1\r\nX-Synod-Agent: other\r\n", b"HTTP/1.1 403"),
])
def test_the_server_port_offers_neither_the_servers_agent_nor_its_default_token(tmp_path, request_text, expected):
    with Site(tmp_path) as site:
        tokens = {"initial_management": ROOT_TOKEN, "default": ROOT_TOKEN}
        server = site.server(acl={"enabled": True, "default_policy": "deny", "tokens": tokens}).start().ready()
        with socket.create_connection((server.address, site.server_port), timeout=30) as link:
            link.sendall(b"\xfeSYN\x01\x08\x00\x00")
            assert link.recv(1) == b"\x08"
            link.sendall(f"{request_text}Host: a\r\n\r\n".encode())
            assert link.recv(12) == expected
        server.api.put("kv/a", "b")


def test_servers_join_leave_and_return_by_consuls_commands(tmp_path):
    with Site(tmp_path) as site:
        servers = [site.server(f"s{number}", bootstrap_expect=3).start() for number in range(3)]
        client = site.client(retry_join=None).start().ready()
        for server in servers:
            until(30, lambda server=server: server.api.get("status/leader") == "", "a waiting server does not respond")
        assert "no server listens" in consul(servers[0], "join", site.address(9)).stderr
        assert consul(servers[0], "join", servers[1].address, servers[2].address).returncode == 0
        for server in servers:
            server.ready()
        assert consul(client, "join", servers[1].address).returncode == 0
        client.registered()

        invited = site.server("invited", bootstrap_expect=3).start()
        until(30, lambda: consul(servers[1], "join", invited.address).returncode == 0, "the new server cannot be invited")
        until(60, lambda: servers[1].voters() == ["invited", "s0", "s1", "s2"], "the new server does not vote")
        assert consul(servers[0], "leave").returncode == 0
        assert servers[0].log.process.wait(30) == 0
        until(30, lambda: servers[1].nodes() == ["client", "invited", "s1", "s2"], "the server's node stays")
        servers[0].start().ready()
        until(60, lambda: servers[1].voters() == ["invited", "s0", "s1", "s2"], "the server does not return")

        invited.kill()
        until(60, lambda: consul(servers[1], "force-leave", "invited") and servers[1].voters() == ["s0", "s1", "s2"],
              "the failed server stays")


@pytest.mark.parametrize("key", [None, KEY], ids=["plain", "encrypt"])
def test_servers_without_retry_join_find_each_other_through_a_client_agent(tmp_path, key):
    with Site(tmp_path, encrypt=key) as site:
        servers = [site.server(f"s{number}", bootstrap_expect=3) for number in range(3)]
        addresses = [server.address for server in servers]
        for server in servers[:2]:
            server.start()
        client = site.client(retry_join=[site.address(9), *addresses]).start()
        client.log.wait("the server has not found its cluster yet")
        servers[0].log.wait("bootstrap needs 3 servers; found 2")
        started = time.monotonic()
        servers[2].start().log.wait("bootstrapping a new cluster", seconds=60)
        # It could be a wiped member of a running cluster, which is promised 2 s to contact it.
        assert time.monotonic() - started >= 2
        client.registered()
        until(60, lambda: servers[0].voters() == ["s0", "s1", "s2"], "the servers have not formed a cluster")


def test_a_client_agent_without_the_key_cannot_introduce_servers(tmp_path):
    with Site(tmp_path, encrypt=KEY) as site:
        servers = [site.server(f"s{number}", bootstrap_expect=2).start() for number in range(2)]
        addresses = [server.address for server in servers]
        site.client("wrong", encrypt=OTHER_KEY, retry_join=addresses).start().log.wait("same encrypt key")
        site.client("keyless", encrypt=None, retry_join=addresses).start().log.wait("set its encrypt key")
        for server in servers:
            server.log.wait("bootstrap needs 2 servers; found 1")
            assert server.api.get("status/peers") == []


def test_one_server_with_bootstrap_and_others_with_bootstrap_expect_form_a_cluster(tmp_path):
    with Site(tmp_path) as site:
        servers = [site.server(f"s{number}", **({"bootstrap_expect": 3} if number else {"bootstrap": True}),
                               retry_join=[site.address(other) for other in range(3) if other != number]).start()
                   for number in range(3)]
        until(30, lambda: servers[0].ready().voters() == ["s0", "s1", "s2"], "the servers have not formed a cluster")
        assert consul(servers[0], "force-leave", "s0").returncode == 0
        servers[0].log.wait("the server is running")


@pytest.mark.parametrize("lists_itself", [False, True])
def test_a_server_without_bootstrap_settings_waits_to_be_joined_and_one_with_data_keeps_its_cluster(tmp_path, lists_itself):
    with Site(tmp_path) as site:
        first = site.server("first", bootstrap_expect=1)
        second = site.server("second", retry_join=[site.address(1)] if lists_itself else []).start()
        first.start().ready().api.put("kv/kept", "1")
        first.stop()
        del first.settings["bootstrap_expect"]
        first.configure(retry_join=[]).start().ready()
        second.log.wait("waiting for consul join, because bootstrap_expect is not set")
        second.log.wait("no running cluster has answered")
        assert consul(second, "join", first.address).returncode == 0
        until(60, lambda: first.voters() == ["first", "second"], "the server has not joined")
        assert second.ready().api.get("kv/kept")[0]["Value"] == "MQ=="


def test_a_server_of_another_datacenter_is_refused(tmp_path):
    with Site(tmp_path) as site:
        server = site.server().start().ready()
        stranger = site.server("stranger", datacenter="staging", retry_join=[server.address]).start().log
        until(30, lambda: any("or Consul datacenter" in line for line in stranger.lines), "the server is not refused")
        assert stranger.process.wait(30) == 1
        site.server("second", datacenter="DC1", retry_join=[server.address]).start().ready()
        until(30, lambda: server.voters() == ["second", "server"], "the cluster does not have just its own servers")


def test_a_lock_and_its_job_outlast_the_freezing_of_each_server(tmp_path):
    with Site(tmp_path) as site:
        servers = site.three_servers()
        client = site.client(service={"name": "web"}).start().registered()
        command = (places.synod(), "consul", "lock", f"-http-addr=127.0.0.1:{client.port}", "job", "echo held; cat")
        with Terminal(str(tmp_path), *command[:4], "-pass-stdin", *command[4:]) as job:
            job.wait("held")
            for server in servers:
                since = len(client.log.lines)
                server.log.process.send_signal(signal.SIGSTOP)
                client.log.wait(f"cannot reach the server at {server.address}", since)
                until(30, lambda: client.instances("web", "?passing") == ["web"], "the service has left")
                server.log.process.send_signal(signal.SIGCONT)
                until(30, lambda: "consul_agent_servers 3" in client.api.get("agent/metrics?format=prometheus"), "no return")
            job.type("still running")
            job.wait("still running")


def test_a_renewal_does_not_count_from_the_end_of_a_servers_pause(tmp_path):
    with Site(tmp_path) as site:
        servers = site.three_servers()
        leader = next(each for each in servers if servers[0].api.get("status/leader").startswith(each.address + ":"))
        follower = next(each for each in servers if each is not leader)
        definition = {"TTL": "10s", "Checks": []}
        renewed = leader.api.put("session/create", definition)["ID"]
        follower.api.put(f"session/renew/{renewed}")
        follower.log.process.send_signal(signal.SIGSTOP)
        # The pause lasts six seconds, and the second session starts in the middle of it.
        time.sleep(3)
        later = leader.api.put("session/create", definition)["ID"]
        time.sleep(3)
        follower.log.process.send_signal(signal.SIGCONT)
        until(90, lambda: not leader.api.get(f"session/info/{later}"), "the later session does not expire")
        assert leader.api.get(f"session/info/{renewed}") == []


def test_a_directory_of_ca_certificates_is_trusted_and_nothing_else(tmp_path):
    (tmp_path / "trusted").mkdir()
    files = {}
    for name in "first", "second", "foreign":
        (tmp_path / f"ca-{name}").mkdir()
        authority = Authority(str(tmp_path / f"ca-{name}"), name)
        authority.sign("agent", names="subjectAltName=DNS:server.dc1.consul")
        files[name] = {"cert_file": authority.file("agent.pem"), "key_file": authority.file("agent.key")}
        if name != "foreign":
            (tmp_path / "trusted" / f"{name}.pem").symlink_to(authority.path)
    with Site(tmp_path, ca_path=str(tmp_path / "trusted"), verify_incoming=True, verify_outgoing=True) as site:
        server = site.server(**files["first"]).start().ready()
        site.client("stranger", **files["foreign"]).start()
        site.client(**files["second"]).start().registered()
        server.log.wait("certificate.*(refused|not trusted|unknown)|refused.*certificate|TLS handshake")
        assert server.nodes() == ["client", "server"]


def test_config_dir_may_name_a_file_and_ignored_ports_are_reported(tmp_path):
    (tmp_path / "a.hcl").write_text(f"""
        server = true, bootstrap_expect = 2, data_dir = "data", bind_addr = "127.0.0.1"
        retry_join = ["127.0.0.1:8301", "127.0.0.1:9301"]
        ports {{ http = {free_port()}, dns = -1, server = {free_port()} }}""")
    agent = Terminal(str(tmp_path), places.synod(), "consul", "agent", "-config-dir=a.hcl")
    try:
        agent.wait("one host with several ports")
    finally:
        agent.kill()
