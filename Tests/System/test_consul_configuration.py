"""Servers and client agents obey, report or refuse the keys of Consul's configuration."""

import functools
import contextlib
import hashlib
import http.server
import io
import json
import re
import resource
import signal
import socket
import struct
import tarfile
import threading

import pytest
from harness import places
from harness.commands import dig, synod
from harness.configured_agent import Agent
from harness.consul import Agents
from harness.servers import free_port, until
from harness.terminal import Terminal

LOOPBACK = '{{ GetAllInterfaces | include "network" "127.0.0.1/32" | attr "address" }}'


def consul(folder, *words):
    return synod("consul", *words, cwd=folder)


def with_dns(agent):
    """Gives the agent a DNS port. Returns a function that lists the TTL and the data of a name's records."""
    port = free_port()
    agent.write("dns", {"ports": {"dns": port}})
    return functools.partial(dig, port)


@contextlib.contextmanager
def recursor(code):
    """Responds to each query with this code, and with an A record if it is 0."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as listener:
        listener.bind(("127.0.0.1", 0))

        def serve():
            while (received := listener.recvfrom(4096))[0]:
                query, client = received
                record = b"" if code else b"\xc0\x0c" + struct.pack(">HHIH4B", 1, 1, 7, 4, 127, 0, 0, 99)
                header = query[:2] + struct.pack(">5H", 0x8180 | code, 1, bool(record), 0, 0)
                listener.sendto(header + query[12:query.index(0, 12) + 5] + record, client)

        thread = threading.Thread(target=serve, daemon=True)
        thread.start()
        yield f"127.0.0.1:{listener.getsockname()[1]}"
        listener.sendto(b"", listener.getsockname())
        thread.join()


def test_dns_obeys_its_settings_and_follows_cnames(tmp_path):
    with recursor(2) as failing, recursor(0) as working:
        named = working.replace("127.0.0.1", "localhost")
        server = Agent(
            tmp_path / "one", server=True, advertise_addr="127.0.0.7", domain="site.test.", alt_domain="other",
            recursors=[failing, named],
            dns_config={"node_ttl": "30s", "service_ttl": {"*": "1s", "we*": "2s", "web": "3s"}, "only_passing": True},
            services=[
                {"id": "a", "name": "web", "port": 1}, {"id": "b", "name": "web", "port": 2}, {"name": "west"},
                {"name": "ill", "check": {"ttl": "1h", "status": "warning"}}, {"name": "near", "address": "one.node.other"},
                {"name": "far", "address": "db.example.test"}, {"name": "loop", "address": "loop.service.other"}])
        client = Agent(tmp_path / "two", retry_join=[f"http://127.0.0.1:{server.port}"], recursors=[failing, named])
        lookup, client_lookup = with_dns(server), with_dns(client)
        with server.running(), client.running():
            assert lookup("one.node.site.test") == [(30, "127.0.0.7")]
            assert lookup("web.service.site.test") == [(3, "127.0.0.7")]
            assert lookup("web.service.other", "SRV") == [(3, "one.node.dc1.other.")] * 2
            assert lookup("west.service.other") == [(2, "127.0.0.7")]
            assert lookup("ill.service.other") == []
            assert lookup("other", "NS") == [(30, "one.node.dc1.other.")]
            assert lookup("near.service.other") == [(1, "one.node.other."), (30, "127.0.0.7")]
            assert lookup("far.service.other") == [(1, "db.example.test."), (7, "127.0.0.99")]
            assert lookup("loop.service.other") == [(1, "127.0.0.7")]
            assert lookup("www.example.test") == client_lookup("www.example.test") == [(7, "127.0.0.99")]


@pytest.mark.parametrize("role", ["server", "client"])
def test_an_agent_writes_its_files_runs_its_watches_and_reports_other_keys(tmp_path, role):
    server = agent = Agent(tmp_path / "server", server=True)
    with contextlib.ExitStack() as stack:
        if role == "client":
            stack.enter_context(server.running())
            agent = Agent(tmp_path / "client", retry_join=[f"http://127.0.0.1:{server.port}"])
        agent.write("more", {
            "bind_addr": LOOPBACK, "client_addr": LOOPBACK, "node_meta": {"rack": "r1"}, "pid_file": "pid", "log_file": "./",
            "performance": {"raft_multiplier": 1},
            "watches": [{"type": "key", "key": "color", "args": ["sh", "-c", "(ls -l /proc/$$/fd; cat) >> seen"]}]})
        log = stack.enter_context(agent.running())
        assert (agent.folder / "pid").read_text() == str(log.process.pid)
        assert "belongs to a running agent" in consul(agent.folder, "agent", "-config-dir=conf").stderr
        assert "performance has no effect" in (agent.folder / "consul.log").read_text()
        assert [node["Address"] for node in agent.api.get("catalog/nodes?node-meta=rack:r1")] == ["127.0.0.1"]
        agent.api.put("kv/color", "red")
        until(30, lambda: "cmVk" in (agent.folder / "seen").read_text(), "the watch has not run")
        assert "socket" not in (agent.folder / "seen").read_text()
        log.process.terminate()
        assert log.process.wait(30) == 0
        assert not (agent.folder / "pid").exists()


@pytest.mark.parametrize(("settings", "reason"), [
    ({"service": {"name": "web", "check": {"tcp": "127.0.0.1:1"}}}, 'service "web"'),
    ({"dns_config": {"node_ttl": "soon"}}, "dns_config.node_ttl"),
    ({"node_meta": {"a.b": "c"}}, "node_meta.a.b"),
    ({"client_addr": '{{ GetInterfaceIP "absent" }}'}, "no address"),
    ({"watches": [{"type": "key", "args": ["true"]}]}, "single key"),
])
def test_a_mistake_fails_both_validation_and_the_start(tmp_path, settings, reason):
    server = Agent(tmp_path / "one", server=True)
    assert consul(server.folder, "validate", "conf").stdout == "Configuration is valid!\n"
    server.write("more", settings)
    for words in (["validate", "conf"], ["agent", "-config-dir=conf"]):
        done = consul(server.folder, *words)
        assert done.returncode == 1 and reason in done.stderr


def test_servers_form_a_cluster_with_generated_certificates(tmp_path):
    assert consul(tmp_path, "tls", "ca", "create", "-name-constraint").returncode == 0
    assert "already exists" in consul(tmp_path, "tls", "ca", "create").stderr
    hosts, port, key = ["127.0.0.2", "127.0.0.3"], free_port(), consul(tmp_path, "keygen").stdout.strip()
    assert len(key) == 44
    with contextlib.ExitStack() as stack:
        for number, host in enumerate(hosts):
            assert consul(tmp_path, "tls", "cert", "create", "-server").returncode == 0
            stem = f"dc1-server-consul-{number}"
            assert (tmp_path / f"{stem}-key.pem").stat().st_mode & 0o077 == 0
            server = Agent(
                tmp_path / host, server=True, bind_addr=host, retry_join=hosts, bootstrap_expect=2, encrypt=key,
                verify_incoming=True, verify_server_hostname=True, ca_file="../consul-agent-ca.pem", cert_file=f"../{stem}.pem",
                key_file=f"../{stem}-key.pem")
            server.write("port", {"ports": {"server": port}})
            log = stack.enter_context(Terminal(str(server.folder), places.synod(), "consul", "agent", "-config-dir=conf"))
        log.wait("ready to serve")
        state = server.api.get("operator/autopilot/state")
        assert sorted(each["Status"] for each in state["Servers"].values()) == ["leader", "voter"]


def test_a_node_name_is_free_only_after_its_agent_has_stopped(tmp_path):
    server = Agent(tmp_path / "server", server=True)
    shared = {"retry_join": [f"http://127.0.0.1:{server.port}"], "node_name": "app"}
    first = Agent(tmp_path / "first", advertise_addr="127.0.0.2", **shared)
    second = Agent(tmp_path / "second", advertise_addr="127.0.0.3", **shared)
    leave = ("force-leave", f"-http-addr=127.0.0.1:{server.port}", "app")
    with (
        server.running(), first.running() as owner,
        Terminal(str(second.folder), places.synod(), "consul", "agent", "-config-dir=conf") as rival,
    ):
        rival.wait("in use by the agent at 127.0.0.2")
        assert second.api.ask("PUT", "agent/check/fail/serfHealth")[0] == 500
        second.api.put("agent/service/register", {"Name": "rival"})
        assert server.api.get("catalog/service/rival") == []
        assert consul(tmp_path, *leave).returncode == 0
        assert server.api.get("internal/ui/node/app")["Address"] == "127.0.0.2"
        owner.process.terminate()
        rival.wait("registered this machine")
        assert server.api.get("internal/ui/node/app")["Address"] == "127.0.0.3"
        rival.kill()
        until(60, lambda: server.api.get("health/node/app")[0]["Status"] == "critical", "the node stays healthy")
        assert consul(tmp_path, *leave).returncode == 0
        assert server.api.get("catalog/node/app") is None


def test_client_agents_leave_a_frozen_server(tmp_path):
    with Agents(3) as cluster, contextlib.ExitStack() as stack:
        servers = [f"http://127.0.0.1:{cluster.of(member).port}" for member in cluster.members]
        # Consecutive names start with different servers, so one of these agents uses the frozen one.
        agents = [Agent(tmp_path / f"app{number}", retry_join=servers) for number in range(3)]
        logs = [stack.enter_context(agent.running()) for agent in agents]
        sessions = {agent.api.put("session/create")["ID"] for agent in agents}
        leader, frozen, *_ = cluster.roles()
        frozen.process.send_signal(signal.SIGSTOP)
        stack.callback(frozen.process.send_signal, signal.SIGCONT)
        for agent in agents:
            assert {session["ID"] for session in agent.api.get("session/list")} == sessions
        until(30, lambda: any("switched to" in line for log in logs for line in log.lines), "no agent has switched")


def test_slow_scripts_do_not_delay_another_check(tmp_path):
    count = min(40, max(32, resource.getrlimit(resource.RLIMIT_NOFILE)[1] // 32) - 1)
    waiting = ["timeout", "60", "sh", "-c", "touch started$$; until [ -e done ]; do sleep 1; done"]
    server = Agent(tmp_path / "one", server=True, enable_script_checks=True, checks=[
        {"name": f"slow{number}", "args": waiting, "interval": "1s", "timeout": "1m"} for number in range(count)])
    with server.running():
        until(30, lambda: len(list(server.folder.glob("started*"))) == count, "the scripts do not run side by side")
        server.api.put("agent/check/register", json.dumps({"Name": "quick", "Args": ["touch", "done"], "Interval": "1s"}))
        until(30, lambda: set(server.statuses().values()) == {"passing"}, "the quick script has not run")


def test_an_event_watch_gets_each_event_once(tmp_path):
    server = Agent(tmp_path / "one", server=True, watches=[{"type": "event", "args": ["sh", "-c", "cat >> seen"]}])
    seen = server.folder / "seen"
    for starts, names in enumerate((["first", "second"], ["third"]), 1):
        with server.running():
            until(30, lambda starts=starts: seen.read_text().count("[]") == starts, "the watch has not started without events")
            for name in names:
                server.api.put(f"event/fire/{name}")
                until(30, lambda name=name: name in seen.read_text(), "the watch has not run")
    assert [seen.read_text().count(name) for name in ("first", "second", "third")] == [1, 1, 1]


def test_a_restarted_client_agent_keeps_a_socket_path_and_lists_no_earlier_event(tmp_path):
    server = Agent(tmp_path / "server", server=True)
    client = Agent(tmp_path / "app", retry_join=[f"http://127.0.0.1:{server.port}"], service={"name": "a", "socket_path": "/a"})
    with server.running():
        with client.running() as log:
            client.api.put("agent/service/register", {"Name": "b", "SocketPath": "/b"})
            client.api.put("event/fire/early")
            assert len(client.api.get("event/list")) == 1
            log.process.terminate()
            log.process.wait(30)
        with client.running():
            client.api.put("event/fire/late")
            assert [each["Name"] for each in client.api.get("event/list")] == ["late"]
            for name in "ab":
                assert client.api.get("agent/services")[name]["SocketPath"] == f"/{name}"
                until(30, lambda name=name: server.api.get(f"catalog/service/{name}"), "the service is not in the catalog")
                assert server.api.get(f"catalog/service/{name}")[0]["ServiceSocketPath"] == f"/{name}"


def test_an_event_watch_skips_an_event_that_one_response_left_out(tmp_path):
    responses = iter([["a"], ["b"], ["a", "b", "c"]])

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            body = json.dumps([{"ID": name} for name in next(responses, [])]).encode()
            self.send_response(500 if body == b"[]" else 200)
            self.send_header("Content-Length", str(len(body)))
            self.send_header("X-Consul-Index", "1")
            self.end_headers()
            self.wfile.write(body)

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as mock:
        mock.timeout = 30
        words = "consul", "watch", f"-http-addr=127.0.0.1:{mock.server_port}", "-type=event", "cat >> seen"
        with Terminal(str(tmp_path), places.synod(), *words):
            # The fourth request follows the third run of the handler.
            for _ in range(4):
                mock.handle_request()
    assert re.findall(r'"ID": ?"(.)"', (tmp_path / "seen").read_text()) == ["a", "b", "c"]


def test_a_client_agent_takes_its_node_back_after_it_was_replaced(tmp_path):
    server = Agent(tmp_path / "server", server=True)
    client = Agent(tmp_path / "app", retry_join=[f"http://127.0.0.1:{server.port}"])
    with server.running(), client.running():
        path = tmp_path / "consul.snap"
        path.write_bytes(snapshot_with_agent("app", "127.0.0.9"))
        assert consul(tmp_path, "snapshot", "restore", f"-http-addr=127.0.0.1:{server.port}", path).returncode == 0
        until(30, lambda: server.api.get("internal/ui/node/app")["Address"] == "127.0.0.1", "the old address stays")


def snapshot_with_agent(name, address):
    """A snapshot in the format of HashiCorp's Consul with one node that ran an agent."""
    def packed(value):
        if isinstance(value, str):
            return bytes([0xA0 + len(value)]) + value.encode()
        return bytes([0x80 + len(value)]) + b"".join(packed(key) + packed(field) for key, field in value.items())

    node = {"Node": name, "Address": address}
    state = b"\0".join(map(packed, [{"LastIndex": ""}, node, {**node, "Check": {"CheckID": "serfHealth", "Status": "passing"}}]))
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w:gz") as tar:
        for file, data in {"state.bin": state, "SHA256SUMS": f"{hashlib.sha256(state).hexdigest()}  state.bin".encode()}.items():
            entry = tarfile.TarInfo(file)
            entry.size = len(data)
            tar.addfile(entry, io.BytesIO(data))
    return archive.getvalue()
