"""Security settings are enforced or stop the start, and no secret reaches a message."""

import base64
import contextlib
import hashlib
import json
import os
import signal
import socket
import ssl
import subprocess
import tempfile
from collections.abc import Iterator
from typing import Any

import pytest
from harness import places
from harness.certificates import Authority
from harness.servers import free_port, until
from harness.terminal import Terminal
from harness.web import exchange

SECRET = "hunter2-1234"
DIGEST = base64.b64encode(hashlib.sha1(f"super:{SECRET}".encode()).digest()).decode()
SERVER_NAME = "server.dc1.consul"


def agent_command(folder: str, settings: dict[str, Any]) -> tuple[list[str], dict[str, int]]:
    """The command of a Consul agent with these settings, and its ports, which are free ones unless given."""
    ports = {"http": free_port(), "server": free_port(), "dns": -1, **settings.get("ports", {})}
    name = f"node{free_port()}"
    path = os.path.join(folder, f"{name}.json")
    with open(path, "w", encoding="utf-8") as file:
        json.dump({"node_name": name, "data_dir": os.path.join(folder, name), "bind_addr": "127.0.0.1", **settings,
                   "ports": ports}, file)
    return [places.synod(), "consul", "agent", f"-config-file={path}"], ports


@contextlib.contextmanager
def agent(folder: str, **settings: Any) -> Iterator[tuple[Terminal, dict[str, int]]]:
    command, ports = agent_command(folder, settings)
    with Terminal(folder, *command) as process:
        yield process, ports


def request(address: int | str, method: str, path: str, body: str | None = None,
            source: str = "127.0.0.1") -> tuple[int, str, Any]:
    status, text, headers = exchange(address, method, path, body, timeout=20, source_address=(source, 0))
    return status, text.decode(), headers


def is_closed(host: str, port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((host, port)) != 0


def expect_refusal(command: list[str], folder: str, named: str, **variables: str) -> None:
    done = subprocess.run(command, cwd=folder, env={**os.environ, **variables}, capture_output=True, text=True, timeout=15)
    assert done.returncode in (1, 2) and named in done.stderr, f"{named} is not refused by name: {done}"
    assert SECRET not in done.stdout + done.stderr, f"a secret is printed: {done.stderr}"


@pytest.fixture
def folder() -> Iterator[str]:
    with tempfile.TemporaryDirectory() as folder:
        yield folder


def test_a_consul_agent_names_the_setting_that_it_cannot_enforce(folder: str) -> None:
    server, client = {"server": True}, {"retry_join": [f"http://127.0.0.1:{free_port()}"]}
    for settings, named in (
        ({**server, "acl": {"enabled": True, "default_policy": "Deny"}}, "acl.default_policy"),
        ({**server, "acl": {"enabled": True, "tokens": {"inital_management": SECRET}}}, "acl.tokens.inital_management"),
        ({**server, "verify_incoming": True}, "verify_incoming"),
        ({**server, "verify_incoming_https": True}, "verify_incoming_https"),
        ({**server, "tls": {"https": {"verify_incoming": True}}}, "tls.https.verify_incoming"),
        ({**server, "tls": {"defaults": {"verify_incoming": True}, "internal_rpc": {"verify_incoming": False}}}, "verify_incoming"),
        ({**server, "retry_join": [f"provider=none secret_access_key={SECRET}"]}, "retry_join"),
        ({**client, "encrypt": SECRET}, "encrypt"),
        ({**client, "encrypt": base64.b64encode(bytes(32)).decode()}, "encrypt"),
        ({**client, "auto_encrypt": {"tls": True}}, "auto_encrypt.tls"),
    ):
        expect_refusal(agent_command(folder, settings)[0], folder, named)
    command = agent_command(folder, server)[0]
    expect_refusal([*command, "-config-dir=missing.d"], folder, "missing.d")
    expect_refusal([*command, f"-config-file={folder}"], folder, folder)
    expect_refusal([*command, f"-hcl=acl_master_token = {SECRET}"], folder, "-hcl")


def test_a_configuration_file_overrides_no_security_setting(folder: str) -> None:
    client, peer = f"http://127.0.0.1:{free_port()}", f"http://127.0.0.1:{free_port()}"
    with open(os.path.join(folder, "c.yaml"), "w", encoding="utf-8") as file:
        file.write(f"listen-client-urls: {client}\nadvertise-client-urls: {client}\nlisten-peer-urls: {peer}\n"
                   "listen-consul: ''\nlisten-consul-dns: ''\nlisten-zookeeper: ''\nlisten-chubby: ''\n"
                   f"discovery-password: {SECRET}\n")
    serve = [places.synod(), "serve", "--config-file=c.yaml"]
    expect_refusal([*serve, "--consul-acl=deny"], folder, "--consul-acl")
    expect_refusal(serve, folder, "SYNOD_CONSUL_ACL_TOKEN", SYNOD_CONSUL_ACL_TOKEN=SECRET)
    expect_refusal(serve, folder, "SYNOD_CONSUL_ACL_TOKN", SYNOD_CONSUL_ACL_TOKN=SECRET)
    with Terminal(folder, "env", f"SYNOD_MANAGEMENT={SECRET}", *serve, "--client-cert-auth=false") as process:
        process.wait("SYNOD_MANAGEMENT")
        process.wait("discovery-password")
        process.wait("ready to serve")
        assert SECRET not in "".join(process.lines), f"a secret is logged: {process.lines}"


def test_the_admin_server_shows_no_password(folder: str) -> None:
    admin = free_port()
    with open(os.path.join(folder, "zoo.cfg"), "w", encoding="utf-8") as file:
        file.write(f"dataDir={folder}/zoo\nclientPortAddress=127.0.0.1\nclientPort={free_port()}\nadmin.serverPort={admin}\n"
                   f"#ssl.keyStore.password={SECRET}\nssl.trustStore.password={SECRET}\n"
                   f"DigestAuthenticationProvider.superDigest=super:{DIGEST}\n")
    with Terminal(folder, places.synod(), "zookeeper", "zoo.cfg") as process:
        until(30, lambda: "dataDir" in request(admin, "GET", "/commands/initial_configuration")[1], "no configuration")
        for command in ("initial_configuration", "configuration", "environment", "system_properties"):
            body = request(admin, "GET", f"/commands/{command}")[1]
            assert SECRET not in body and DIGEST not in body, f"{command} shows a secret: {body}"
        log = "".join(process.lines)
        assert SECRET not in log and DIGEST not in log, f"a secret is logged: {log}"


def serve_command() -> list[str]:
    """The command of a server with etcd's and ZooKeeper's APIs on free ports."""
    client = f"http://127.0.0.1:{free_port()}"
    return [places.synod(), "serve", "--apis=etcd,zookeeper", f"--data-dir=data{free_port()}",
            f"--listen-client-urls={client}", f"--advertise-client-urls={client}",
            f"--listen-peer-urls=http://127.0.0.1:{free_port()}", f"--listen-zookeeper=127.0.0.1:{free_port()}"]


def zookeeper_command(folder: str, lines: str = "") -> list[str]:
    port = free_port()
    with open(os.path.join(folder, f"{port}.cfg"), "w", encoding="utf-8") as file:
        file.write(f"dataDir={folder}/zoo{port}\nclientPortAddress=127.0.0.1\nclientPort={port}\n"
                   f"admin.enableServer=false\n{lines}")
    return [places.synod(), "zookeeper", f"{port}.cfg"]


def test_a_malformed_super_digest_stops_the_start(folder: str) -> None:
    flag, key = "--zookeeper-super-digest", "DigestAuthenticationProvider.superDigest"
    for value in (f"super:{SECRET}", SECRET, "super:", "super:YWJj", f":{DIGEST}", f"a:b:{DIGEST}", f"super:{DIGEST[:-1]}"):
        expect_refusal([*serve_command(), f"{flag}={value}"], folder, flag)
    expect_refusal(zookeeper_command(folder, f"{key}=super:{SECRET}"), folder, key)
    expect_refusal(zookeeper_command(folder), folder, key, SERVER_JVMFLAGS=f"-Dzookeeper.{key}=super:{SECRET}")


def test_zookeeper_stores_without_a_tls_port_are_refused(folder: str) -> None:
    lines = "ssl.keyStore.location=key.pem\nssl.trustStore.location=trust.pem\n"
    for flag in ("--zookeeper-key-store", "--zookeeper-trust-store"):
        for command in (serve_command(), zookeeper_command(folder)):
            expect_refusal([*command, f"{flag}=store.pem"], folder, f"{flag} is not enforced")
    for line in lines.split():
        expect_refusal(zookeeper_command(folder, line), folder, f"{line.split('=')[0]} is not enforced")


def test_etcd_security_variables_are_refused_unless_synod_has_its_own_values(folder: str) -> None:
    for name, value in ("ETCD_CLIENT_CERT_AUTH", "true"), ("ETCD_AUTH_TOKEN", SECRET):
        expect_refusal(serve_command(), folder, name, **{name: value})
    with Terminal(folder, "env", "ETCD_CLIENT_CERT_AUTH=true", f"ETCD_AUTH_TOKEN={SECRET}", "ETCD_NAME=other",
                  "ETCD_AUTO_TLS=0", *serve_command(), "--client-cert-auth=false", "--auth-token=simple") as process:
        process.wait("ready to serve")
        log = "".join(process.lines)
        for name in ("CLIENT_CERT_AUTH", "AUTH_TOKEN"):
            assert f"ETCD_{name} is ignored" in log and f"SYNOD_{name}" in log, f"no warning of ETCD_{name}: {log}"
        assert not any(word in log for word in (SECRET, "ETCD_NAME", "ETCD_AUTO_TLS")), f"too much is logged: {log}"


def expect_http_config(port: int) -> None:
    assert request(port, "PUT", "/v1/kv/a", "x", source="127.0.0.9")[0] == 200, "an allowed network cannot write"
    for source in ("127.0.0.7", "127.0.0.12"):
        assert request(port, "PUT", "/v1/kv/a", "y", source=source)[0] == 403, f"{source} can write"
    status, body, headers = request(port, "GET", "/v1/kv/a?raw", source="127.0.0.7")
    assert (status, body, headers["X-Frame-Options"]) == (200, "x", "DENY"), f"{status} {body} {headers}"
    for path in ("/v1/session/list", "/v1/%73ession/list", "http://localhost/v1/session/list"):
        assert request(port, "GET", path, source="127.0.0.9")[0] == 403, f"{path} is not blocked"


HTTP_CONFIG = {"allow_write_http_from": ["127.0.0.8/30"], "block_endpoints": ["/v1/session"],
               "response_headers": {"X-Frame-Options": "DENY"}}


def test_a_server_enforces_http_config(folder: str) -> None:
    with agent(folder, server=True, bootstrap_expect=1, http_config=HTTP_CONFIG, service={"name": "web"}) as (_, ports):
        until(30, lambda: "web" in request(ports["http"], "GET", "/v1/catalog/services")[1],
              "the server cannot register its own service")
        expect_http_config(ports["http"])


def test_addresses_and_limits_apply_and_a_client_agent_enforces_http_config_and_survives_sighup(folder: str) -> None:
    path = os.path.join(folder, "http.sock")
    with agent(folder, server=True, bootstrap_expect=1, client_addr="127.0.0.3", addresses={"http": f"unix://{path} 127.0.0.2"},
               limits={"kv_max_value_size": 1 << 20}) as (_, ports):
        server = f"127.0.0.2:{ports['http']}"
        until(30, lambda: request(path, "PUT", "/v1/kv/large", "x" * 900_000)[0] == 200, "no large value over the Unix socket")
        assert len(request(server, "GET", "/v1/kv/large?raw")[1]) == 900_000, "the value is not stored"
        assert is_closed("127.0.0.3", ports["http"]), "HTTP is also served on client_addr"
        with agent(folder, retry_join=[f"http://127.0.0.2:{ports['http']}"], http_config=HTTP_CONFIG) as (client, own):
            client.wait("registered this machine as node")
            expect_http_config(own["http"])
            client.process.send_signal(signal.SIGHUP)
            client.wait("SIGHUP")
            assert request(own["http"], "GET", "/v1/kv/a")[0] == 200, "the client agent does not serve after SIGHUP"


@pytest.fixture
def authority(folder: str) -> Authority:
    authority = Authority(folder)
    authority.sign("server", names=f"subjectAltName=DNS:{SERVER_NAME}")
    authority.sign("client", names="subjectAltName=DNS:client.dc1.consul,IP:127.0.0.1")
    return authority


def tls_settings(authority: Authority, name: str) -> dict[str, Any]:
    return {"ca_file": authority.path, "cert_file": authority.file(f"{name}.pem"), "key_file": authority.file(f"{name}.key"),
            "verify_incoming": True, "verify_outgoing": True, "verify_server_hostname": True}


def bytes_sent_to_agent_certificate(authority: Authority, listener: socket.socket) -> bytes:
    """Accepts one connection with a client agent's certificate, which is valid for this address."""
    context = authority.server_context("client")
    listener.settimeout(30)
    with listener.accept()[0] as link:
        link.settimeout(30)
        with context.wrap_socket(link, server_side=True) as encrypted:
            try:
                return encrypted.recv(4096)
            except (ConnectionError, ssl.SSLError):
                return b""


def test_a_client_agent_verifies_its_servers(folder: str, authority: Authority) -> None:
    with agent(folder, server=True, bootstrap_expect=1, ports={"http": -1, "https": free_port()}, tls_min_version="tls13",
               **tls_settings(authority, "server")) as (_, ports):
        with agent(folder, retry_join=[f"https://127.0.0.1:{ports['https']}"], **tls_settings(authority, "client")) as (client, _):
            client.wait("registered this machine as node")
        old = authority.context("client")
        old.maximum_version = ssl.TLSVersion.TLSv1_2
        with socket.create_connection(("127.0.0.1", ports["https"])) as link, pytest.raises((ssl.SSLError, ConnectionError)):
            old.wrap_socket(link, server_hostname=SERVER_NAME).close()
    port = free_port()
    with (socket.create_server(("127.0.0.1", port)) as listener,
          agent(folder, retry_join=[f"https://127.0.0.1:{port}"], acl={"tokens": {"agent": SECRET}},
                **tls_settings(authority, "client"))):
        assert bytes_sent_to_agent_certificate(authority, listener) == b"", (
            "a client agent's certificate passes for a server's")


def test_servers_verify_the_names_of_each_other(folder: str, authority: Authority) -> None:
    port, hosts = free_port(), ["127.0.0.1", "127.0.0.2"]

    def server(host: str) -> Any:
        return agent(folder, server=True, bootstrap_expect=2, retry_join=hosts, bind_addr=host, ports={"server": port},
                     **tls_settings(authority, "server"))

    with server(hosts[1]) as (process, ports):
        with socket.create_server((hosts[0], port)) as listener:
            assert bytes_sent_to_agent_certificate(authority, listener) == b"", (
                "a server talks to a client agent's certificate")
        until(30, lambda: not is_closed(hosts[1], port), "the server does not listen for peers")
        with authority.context("client").wrap_socket(socket.create_connection((hosts[1], port)), server_hostname=SERVER_NAME):
            process.wait(f"TLS handshake with .* failed.*: its certificate is not valid for {SERVER_NAME}")
        with server(hosts[0]):
            until(40, lambda: request(ports["http"], "PUT", "/v1/kv/a", "x")[0] == 200, "two servers form no cluster")
