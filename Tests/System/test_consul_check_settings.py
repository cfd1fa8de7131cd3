"""An agent treats the definitions of services and checks as Consul does."""

import contextlib
import json
import socket
import threading
import time

import pytest
from harness.certificates import Authority
from harness.commands import synod
from harness.configured_agent import Agent
from harness.servers import until


@pytest.fixture
def agent(tmp_path):
    server = Agent(tmp_path / "one", server=True, enable_script_checks=True)
    with server.running():
        yield server


@contextlib.contextmanager
def serving(respond):
    """Calls `respond` with each connection, and keeps the connections open."""
    with socket.create_server(("127.0.0.1", 0)) as listener, contextlib.ExitStack() as connections:
        def serve():
            with contextlib.suppress(OSError):
                while True:
                    connection = connections.enter_context(listener.accept()[0])
                    with contextlib.suppress(OSError):
                        respond(connection)

        thread = threading.Thread(target=serve, daemon=True)
        thread.start()
        yield f"127.0.0.1:{listener.getsockname()[1]}"
        listener.shutdown(socket.SHUT_RDWR)
        thread.join(30)


def result(agent, name, **definition):
    """The status and the output of the check's first run."""
    agent.api.put("agent/check/register", json.dumps({"Name": name, "Interval": "1h", **definition}))
    until(30, lambda: agent.api.get("agent/checks")[name]["Output"], f"{name} has not run")
    check = agent.api.get("agent/checks")[name]
    return check["Status"], check["Output"]


@pytest.mark.parametrize("status", [{}, {"Status": "critical"}])
@pytest.mark.parametrize("kind", ["check", "service"])
def test_registering_a_check_again_keeps_its_status_and_its_locks(agent, kind, status):
    check = {"CheckID": "ttl", "Name": "ttl", "TTL": "10m", **status}
    body = json.dumps(check if kind == "check" else {"Name": "web", "Check": check})
    agent.api.put(f"agent/{kind}/register", body)
    agent.api.put("agent/check/pass/ttl")
    until(30, lambda: any(each["CheckID"] == "ttl" for each in agent.api.get("health/state/passing")), "it does not pass")
    session = agent.api.put("session/create", json.dumps({"Checks": ["ttl"]}))["ID"]
    assert agent.api.put(f"kv/lock?acquire={session}")
    agent.api.put(f"agent/{kind}/register", body)
    assert agent.statuses() == {"ttl": "passing"}
    assert agent.api.get("kv/lock")[0]["Session"] == session


def test_an_empty_check_is_no_check_and_an_unspecified_address_is_refused(agent):
    for check in ({}, {"TTL": "", "Interval": "0s", "Args": None, "Header": {}, "TLSSkipVerify": False}):
        agent.api.put("agent/service/register", json.dumps({"Name": "web", "Port": 1, "Check": check}))
        assert (agent.ports(), agent.statuses()) == ({"web": 1}, {})
    for address in ("0.0.0.0", "::"):
        service = {"Name": "any", "Service": "any", "Address": address}
        assert agent.api.ask("PUT", "agent/service/register", json.dumps(service))[0] == 400
        node = {"Node": "n", "Address": "127.0.0.1", "Service": service}
        assert agent.api.ask("PUT", "catalog/register", json.dumps(node))[0] == 500


def test_the_status_of_an_http_check_decides_although_its_body_does_not_end(agent):
    def respond(connection):
        connection.recv(4096)
        connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 1000\r\n\r\n0123456789")

    with serving(respond) as address, serving(lambda _: None) as silent:
        status, output = result(agent, "stream", HTTP=f"http://{address}/", TCP="127.0.0.1:1", Timeout="3s", OutputMaxSize=4)
        assert status == "passing" and output.endswith("200 OK Output: 6789")
        status, output = result(agent, "silent", HTTP=f"http://{silent}/", Timeout="1s")
        assert status == "critical" and "no answer in time" in output


def test_a_script_keeps_no_more_output_than_its_definition_allows(agent):
    assert result(agent, "script", Args=["printf", "0123456789"], OutputMaxSize=4) == (
        "passing", "Captured 4 of 10 bytes\n...\n6789")


def test_a_tcp_check_with_tls_needs_a_handshake(agent, tmp_path):
    authority = Authority(str(tmp_path), signs=["server"])
    context = authority.server_context()
    with serving(lambda connection: context.wrap_socket(connection, server_side=True).close()) as secure, \
            serving(lambda _: None) as plain:
        assert result(agent, "plain", TCP=plain)[0] == "passing"
        assert result(agent, "secure", TCP=secure, TCPUseTLS=True, TLSSkipVerify=True)[0] == "passing"
        status, output = result(agent, "unknown", TCP=secure, TCPUseTLS=True)
        assert status == "critical" and "TLS error" in output
        assert result(agent, "silent", TCP=plain, TCPUseTLS=True, Timeout="1s") == ("critical", f"dial tcp {plain}: i/o timeout")


def test_checks_trust_the_ca_certificates_in_ssl_cert_file(tmp_path, monkeypatch):
    authority = Authority(str(tmp_path))
    authority.sign("server", names="subjectAltName=IP:127.0.0.1,DNS:web.test")
    context = authority.server_context()
    monkeypatch.setenv("SSL_CERT_FILE", authority.path)
    agent = Agent(tmp_path / "one", server=True)
    with agent.running(), serving(lambda connection: context.wrap_socket(connection, server_side=True).close()) as secure:
        assert result(agent, "secure", TCP=secure, TCPUseTLS=True)[0] == "passing"
        for name, status in ("web.test", "passing"), ("127.0.0.1", "passing"), ("other.test", "critical"):
            assert result(agent, name, TCP=secure, TCPUseTLS=True, TLSServerName=name)[0] == status


def test_an_unreadable_ssl_cert_file_is_reported(tmp_path, monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "missing.pem"))
    (tmp_path / "agent.hcl").write_text('data_dir = "data"')
    done = synod("consul", "validate", "agent.hcl", cwd=tmp_path)
    assert done.returncode == 0 and "SSL_CERT_FILE has no effect on health checks" in done.stdout


def test_a_timeout_may_be_a_number_of_nanoseconds(agent):
    def respond_within_the_default_timeout(connection):
        time.sleep(3)
        connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")

    with serving(respond_within_the_default_timeout) as address:
        status, output = result(agent, "slow", HTTP=f"http://{address}/", Timeout=50_000_000)
    assert status == "critical" and "no answer in time" in output


@pytest.mark.parametrize(("fields", "message"), [
    ({"Weights": {"Passing": 65536, "Warning": 1}}, "between 0 and 65535"),
    ({"Weights": {"Passing": 1, "Warning": -1}}, "Warning must be"),
    ({"Namespace": "team"}, "Enterprise"),
    ({"Partition": "team"}, "Enterprise"),
    ({"Check": {"Script": "true", "Interval": "1s"}}, "use Args"),
    ({"Check": {"Args": ["true"], "Interval": "1s", "FailuresBeforeWarning": 3}}, "higher than FailuresBeforeCritical"),
    ({"Check": {"Args": ["true"], "Interval": "1s", "OutputMaxSize": -1}}, "must be positive"),
])
def test_a_registration_that_cannot_be_honored_is_refused(agent, fields, message):
    status, text, _ = agent.api.ask("PUT", "agent/service/register", {"Name": "web", **fields})
    assert status == 400 and message in text
    assert "web" not in agent.api.get("agent/services")


@pytest.mark.parametrize("scope", ["Namespace", "Partition"])
def test_another_namespace_is_not_merged_into_the_default_one(agent, scope, monkeypatch):
    node = {"Node": "other", "Address": "127.0.0.9"}
    for path, body in [
        ("txn", [{"KV": {"Verb": "set", "Key": "shared", scope: "team"}}]),
        ("txn", [{"Service": {"Verb": "set", "Node": "other", "Service": {"Service": "web", scope: "team"}}}]),
        ("catalog/register", {**node, "Service": {"Service": "web", scope: "team"}}),
        ("catalog/deregister", {**node, scope: "team"}),
    ]:
        status, text, _ = agent.api.ask("PUT", path, body)
        assert status == 400 and "Enterprise" in text
    for value, status in [("team", 400), ("default", 404)]:
        monkeypatch.setattr(agent.api, "headers", {f"X-Consul-{scope}": value})
        assert agent.api.ask("GET", "kv/shared")[0] == status


def test_null_is_an_empty_tag_or_value_and_the_default_namespace_is_accepted(agent):
    agent.api.put("agent/service/register", {"Name": "web", "Tags": [None], "Meta": {"a": None}, "Namespace": "default"})
    service = agent.api.get("agent/service/web")
    assert (service["Tags"], service["Meta"]) == ([""], {"a": ""})
