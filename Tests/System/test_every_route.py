"""Calls every route of every listener of a secured server: without credentials, as an application, and as a web page.

`harness/route_table.py` says whom each route serves. Whatever the row says, no response may show a classified value, or
a classified name that the request did not have.
"""

import base64
import contextlib
import functools
import json
import re
import socket
import ssl
import struct
import subprocess
from string import Template

import pytest
from harness import consul_rpc, http2, places, source_routes
from harness import route_table as table
from harness.certificates import Authority
from harness.console import Routes, b64, with_console
from harness.gateway import Gateway
from harness.limited import dns_frame, dns_query, dns_response
from harness.mixed_site import MixedSite
from harness.route_site import ETCD_REFUSALS, PASSWORD, VALUE, Site
from harness.route_table import ADMINS, ANYBODY, FILTERED, KEY, NAME, USERS
from harness.secured import CONSUL_TOKEN, SUPERUSER, Mix, Secured, client_context
from harness.secured import request as http_request
from harness.servers import free_port, until
from harness.session import Closed, decode_response
from harness.terminal import Terminal

NO_AUTH = -102
INVALID_ARGUMENT, PERMISSION_DENIED, UNIMPLEMENTED = 3, 7, 12
CELL = "/synod.chubby.v1.Cell/"
RPC_REFUSALS = re.compile(rb"Permission denied|(ACL|Query) not found|bootstrap no longer allowed|does not support the service mesh")
#: The groups of routes that a test of this file calls.
CALLED = set()


def on_each_listener(routes):
    """Runs a test for each site and port that has these routes in `table.LISTENERS`."""
    CALLED.add(routes)
    found = [(site, port) for rows in table.LISTENERS.values() for name, site, port in rows if name == routes]
    assert found, routes
    return pytest.mark.parametrize(("site", "port"), found, indirect=["site"])


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    authority = Authority(str(tmp_path_factory.mktemp("certificates")))
    authority.sign("server", names="subjectAltName=DNS:localhost,DNS:server.dc1.consul,IP:127.0.0.1")
    for name in ("admin", "app"):
        authority.sign(name)
    return authority


@pytest.fixture(scope="module")
def serve(authority):
    """`synod serve` with all four APIs, behind `synod agent` and `synod proxy`. The agent has the management token."""
    ports = {name: free_port() for name in (
        "AdminServer", "ZooKeeper metrics", "ZooKeeper over TLS", "Consul over TLS", "DNS", "agent", "agent DNS",
        "agent metrics", "proxy", "proxy metrics")}
    at, file = {name: f"127.0.0.1:{port}" for name, port in ports.items()}, authority.file
    server = with_console(Mix("users", "superuser", "deny", "certificates"), authority=authority)
    server.members[0].flags += [
        f"--zookeeper-admin-address={at['AdminServer']}", f"--zookeeper-metrics-address={at['ZooKeeper metrics']}",
        f"--listen-zookeeper-secure={at['ZooKeeper over TLS']}", f"--zookeeper-key-store={file('server.both.pem')}",
        "--zookeeper-client-auth=none", "--zookeeper-reconfig",
        f"--listen-consul-https={at['Consul over TLS']}", f"--consul-cert-file={file('server.pem')}",
        f"--consul-key-file={file('server.key')}", f"--listen-consul-dns={at['DNS']}", "--consul-ui",
        "--chubby-administrator=admin"]
    server.ports.update(ports, peers=server.members[0].peer_port)
    with server, contextlib.ExitStack() as relays:
        until(30, lambda: server.ask("consul", "PUT", "/v1/kv/ready", "", CONSUL_TOKEN)[0] == 200, "Consul's API takes no write")
        site = Site(server.ports, authority)
        site.fill_etcd(server)
        site.fill_consul()
        site.fill_zookeeper()
        site.fill_chubby()
        agent = relays.enter_context(Terminal(
            None, places.synod(), "agent", f"--join=127.0.0.1:{site.ports['consul']}", "--node=client", f"--token={CONSUL_TOKEN}",
            f"--listen={at['agent']}", f"--listen-dns={at['agent DNS']}", f"--listen-metrics={at['agent metrics']}"))
        proxy = relays.enter_context(Terminal(
            None, places.synod(), "proxy", f"--endpoints=127.0.0.1:{site.ports['chubby']}", f"--cacert={authority.path}",
            f"--cert={file('app.pem')}", f"--key={file('app.key')}", f"--listen={at['proxy']}",
            f"--listen-metrics={at['proxy metrics']}"))
        agent.wait("registered this machine")
        site.fill_agent("agent")
        until(30, lambda: site.send("proxy", "POST /synod.chubby.v1.Cell/KeepAlive", "{}")[0] == 200, "the proxy has no session")
        site.processes = [server.members[0].process, agent.process, proxy.process]
        yield site


@pytest.fixture(scope="module")
def split(authority):
    """A server that has one port for etcd's gRPC and another for its HTTP."""
    server, port = Secured(Mix("users")), free_port()
    member = server.members[0]
    member.flags = ["--apis=etcd", "--listen-console=", "--bcrypt-cost=4", f"--listen-client-http-urls=http://127.0.0.1:{port}"]
    member.gateway = Gateway("127.0.0.1", port)
    server.ports = {"etcd": port, "etcd gRPC": member.client_port, "peers": member.peer_port}
    with server:
        site = Site(server.ports, authority)
        site.fill_etcd(server)
        site.processes = [member.process]
        yield site


@pytest.fixture(scope="module")
def configured(authority, tmp_path_factory):
    """A server and a client agent that run from Consul's files. Only ACLs protect them, so a stranger reaches every route."""
    acl = {"enabled": True, "default_policy": "deny", "tokens": {"initial_management": CONSUL_TOKEN, "agent": CONSUL_TOKEN}}
    with MixedSite(tmp_path_factory.mktemp("configured"), acl=acl) as nodes:
        ports = {"DNS": free_port(), "agent DNS": free_port(), "server port": nodes.server_port, "gossip": nodes.gossip_port}
        server = nodes.server(ports={"dns": ports["DNS"]}, ca_file=authority.path, cert_file=authority.file("server.pem"),
                              key_file=authority.file("server.key"), auto_encrypt={"allow_tls": True}).start().ready()
        agent = nodes.client(ports={"dns": ports["agent DNS"]}).start().registered()
        site = Site({**ports, "consul": server.port, "agent": agent.port}, authority)
        site.addresses = {"server port": server.address, "gossip": server.address}
        site.fill_consul()
        site.fill_agent("agent")
        site.server, site.processes = server, [server.log.process, agent.log.process]
        yield site


@pytest.fixture
def site(request):
    site = request.getfixturevalue(request.param)
    site.mistakes.clear()
    return site


def finish(site):
    if site.mistakes:
        pytest.fail("\n".join(site.mistakes), pytrace=False)
    site.check_classified_values()


def test_every_documented_listener_has_routes_that_a_test_calls():
    assert source_routes.listeners() == set(table.LISTENERS) - {table.FROM_CONSULS_FILES} | set(table.WITHOUT_CREDENTIALS)
    assert {routes for rows in table.LISTENERS.values() for routes, _, _ in rows} == CALLED
    assert all(table.LISTENERS.values())


@pytest.mark.parametrize("name", ["serve", "split", "configured"])
def test_every_open_port_has_routes(request, name):
    site = request.getfixturevalue(name)
    sockets = subprocess.check_output(["ss", "--no-header", "--listening", "--tcp", "--udp", "--numeric", "--processes"], text=True)
    found = {int(line.split()[4].rpartition(":")[2]) for line in sockets.splitlines()
             if any(f"pid={process.pid}," in line for process in site.processes)}
    assert found == {site.ports[port] for rows in table.LISTENERS.values() for _, owner, port in rows if owner == name}


def as_protobuf(fields):
    def encode(value):
        if isinstance(value, list):
            (value,) = value
        return as_protobuf(value) if isinstance(value, dict) else value.encode() if isinstance(value, str) else value

    return b"".join(http2.field(number, encode(value)) for number, value in enumerate(fields.values(), 1) if value is not None)


def first_response(address, path, message, token="", **options):
    """The gRPC status and its message, or 0 and the first message."""
    with contextlib.closing(http2.Connection(*address, **options)) as connection:
        stream = connection.begin(path, message, [(b"token", token.encode())] if token else [])
        response = connection.next_message(stream)
        call = connection.calls[stream]
        return (call.status, call.message) if response is None else (0, bytes(response))


def etcd_calls():
    """(audience, gRPC path, paths of the JSON gateway, fields) of each call."""
    calls = source_routes.etcd_calls()
    assert {path.rpartition(".")[2] for path in calls} == set(table.ETCD_CALLS)
    for path, gateway_paths in calls.items():
        audience, fields = table.ETCD_CALLS[path.rpartition(".")[2]]
        yield audience, path, gateway_paths, fields


def etcd_requests():
    """(audience, request, whether the metrics port has it, body) of each route over HTTP."""
    assert source_routes.cases("EtcdDialect", "OperatorPage") == set(table.ETCD_PAGES)
    for row in table.ETCD_PAGES.values():
        yield *row, '{"Level": "INFO"}' if row[1].startswith("PUT") else None
    for audience, _, gateway_paths, fields in etcd_calls():
        body = json.dumps({name: value for name, value in fields.items() if value is not None}, default=b64)
        yield from ((audience, f"POST /v3{each}", False, body) for each in gateway_paths)


@on_each_listener("etcd over gRPC")
def test_etcd_over_grpc(site, port):
    for audience, path, _, fields in etcd_calls():
        message = as_protobuf(fields)
        for token in ("", site.etcd_token):
            text = first_response(site.address(port), path, message, token)[1]
            site.check(path, audience, bool(token), bool(ETCD_REFUSALS.search(text)), text, KEY in message)
    finish(site)


@on_each_listener("etcd over HTTP")
def test_etcd_over_http(site, port):
    for audience, request, _, body in etcd_requests():
        site.check_http(port, request, audience, [{"Authorization": site.etcd_token}], body)
    finish(site)


@on_each_listener("etcd's metrics")
def test_etcds_metrics_port(site, port):
    credentials = [{"Authorization": site.etcd_token}]
    for _, path, _, fields in etcd_calls():
        response = first_response(site.address(port), path, as_protobuf(fields), site.etcd_token)
        site.expect(response[0] == UNIMPLEMENTED, "the metrics port serves", path, response)
    for audience, request, is_on_metrics_port, body in etcd_requests():
        if is_on_metrics_port:
            site.check_http(port, request, audience, credentials, body)
        else:
            site.expect(site.send(port, request, body, credentials[0])[0] == 404, "the metrics port serves", request)
    finish(site)


def consul_rows():
    """(case, methods, path, audience, body) of each row."""
    return [(*line.split(maxsplit=4), None)[:5] for line in table.CONSUL.replace("@", NAME).strip().splitlines()]


def check_consul(site, port, audiences, credentials, headers=None):
    """`audiences` has the cases whose audience differs from that of their row."""
    for case, methods, template, audience, body in consul_rows():
        path = "/v1/" + Template(template).substitute(site.consul_ids)
        for method in methods.split(","):
            site.check_http(port, f"{method} {path}", audiences.get(case, audience), [credentials],
                            None if method == "GET" else body, headers)
    finish(site)


@pytest.mark.parametrize("site", ["serve"], indirect=True)
def test_each_of_consuls_routes_has_rows_for_its_paths_and_methods(site):
    rows = consul_rows()
    assert source_routes.consul_cases() == {row[0] for row in rows}
    paths = " ".join(f"/v1/{row[2].partition('?')[0]}/" for row in rows)
    assert {part for part in source_routes.consul_path_parts() if f"/{part}/" not in paths} == set()
    for case, _, template, _, _ in rows:
        path = "/v1/" + Template(template).substitute(site.consul_ids)
        allowed = http_request(site.ports["consul"], "OPTIONS", path)[2]["Allow"].split(",")
        listed = {method for row in rows if row[0] == case for method in row[1].split(",")}
        site.expect(set(allowed) <= {"OPTIONS", *listed}, path, "has no row for one of", allowed)
    finish(site)


@on_each_listener("Consul")
def test_consul(site, port):
    check_consul(site, port, {}, {"X-Consul-Token": site.consul_token})


@on_each_listener("Consul for client agents")
def test_consul_for_a_caller_that_claims_to_be_a_client_agent(site, port):
    credentials = {"X-Consul-Token": site.consul_token, "X-Synod-Agent-Token": site.consul_token}
    check_consul(site, port, table.CONSUL_FOR_CLIENT_AGENTS, credentials, {"X-Synod-Agent": NAME})


@pytest.mark.parametrize("site", ["serve", "configured"], indirect=True)
@pytest.mark.parametrize("target", ["/v1/internal/agent/contents?a", "/v1/%69nternal%2Fagent/content%73",
                                    "http://localhost/v1/internal/agent/contents", "/v1/kv/../internal//agent/contents"])
def test_a_client_agent_refuses_every_spelling_of_a_route_for_agents(site, target):
    status, text = site.send("agent", f"GET {target}")
    assert status in (301, 403), text


def call_rpc(session, method, arguments):
    """Whether the call has failed, and the error or the reply as text."""
    try:
        return False, repr(session.call(method, **arguments)).encode()
    except consul_rpc.RPCError as error:
        return True, str(error).encode()


@pytest.fixture(scope="module")
def certificate_request(authority):
    """That of the classified node's agent."""
    name = f"subjectAltName=URI:spiffe://cluster.consul/agent/client/dc/dc1/id/{NAME}"
    return subprocess.check_output(["openssl", "req", "-new", "-key", authority.file("app.key"), "-subj", "/CN=agent", "-addext", name],
                                   text=True)


def rpc_rows(site, certificate_request, token):
    """(method, audience, arguments) of each row."""
    values = {**site.consul_ids, "secret": token, "csr": json.dumps(certificate_request)[1:-1]}
    for methods, audience, arguments in table.CONSUL_RPC:
        for method in methods.split():
            yield method, audience, {"Token": token, **json.loads(Template(json.dumps(arguments)).substitute(values))}


@on_each_listener("Consul's RPC")
def test_consuls_rpc(site, port, certificate_request):
    assert source_routes.consul_rpc_methods() == {method for row in table.CONSUL_RPC for method in row[0].split()}
    session = consul_rpc.Session(site.server)
    for token in ("", site.consul_token):
        for method, audience, arguments in rpc_rows(site, certificate_request, token):
            has_failed, text = call_rpc(session, method, arguments)
            is_refused = bool(RPC_REFUSALS.search(text))
            site.expect(is_refused or not has_failed, method, "fails before it checks permissions:", text)
            site.check(f"{method} {arguments}", ANYBODY if audience == FILTERED else audience, bool(token), is_refused, text,
                       names_object=NAME in repr(arguments) or "CSR" in arguments)
    # Without this, a row with a misspelled argument would find nothing to hide.
    for method, audience, arguments in rpc_rows(site, certificate_request, CONSUL_TOKEN):
        if audience == FILTERED:
            text = call_rpc(session, method, arguments)[1]
            shown = [VALUE] + [NAME] * (NAME not in repr(arguments))
            site.expect(any(each.encode() in text for each in shown), method, "shows an administrator nothing classified:", text)
    finish(site)


@on_each_listener("Consul's RPC")
def test_the_other_protocols_of_consuls_server_port(site, port, certificate_request):
    # `tls` only precedes one of the others, and `multiplex` carries the RPC.
    assert source_routes.cases("ConsulRPC", "Choice") == {"tls", "multiplex", "snapshot", "enrollment", "grpc"}
    assert source_routes.consul_streams() == set(table.CONSUL_STREAMS)
    for token in ("", site.consul_token):
        for operation in (0, 1):
            with consul_rpc.connect(site.server, consul_rpc.SNAPSHOT + consul_rpc.pack({"Op": operation, "Token": token})) as link:
                link.shutdown(socket.SHUT_WR)
                text = link.makefile("rb").read()
            site.check(f"snapshot operation {operation}", ADMINS, bool(token), b"Permission denied" in text, text)
        # Enrollment serves the first method, and refuses all others by one comparison.
        for method, refusal in ("AutoEncrypt.Sign", b"Permission denied"), ("Status.Peers", b"needs a client certificate"):
            with consul_rpc.connect(site.server, consul_rpc.ENROLLMENT, client_context(site.authority, None)) as link:
                link.sendall(consul_rpc.pack({"ServiceMethod": method, "Seq": 1})
                             + consul_rpc.pack({"CSR": certificate_request, "Token": token}))
                text = repr(consul_rpc.unpack(link.makefile("rb"))).encode()
            site.check(f"enrollment {method}", ADMINS, bool(token), refusal in text, text, names_object=True)
    for path, fields in table.CONSUL_STREAMS.items():
        for token in ("", site.consul_token, CONSUL_TOKEN):
            status, text = first_response(site.address(port), path, as_protobuf({**fields, "token": token}), first=consul_rpc.GRPC)
            if token == CONSUL_TOKEN:
                site.expect(VALUE.encode() in text, path, "shows an administrator nothing classified:", text)
            else:
                site.check(path, ANYBODY, bool(token), status != 0, text)
    finish(site)


def resolve(address, name, kind):
    """The response over UDP. A query for all types is sent over TCP as well."""
    with socket.socket(type=socket.SOCK_DGRAM) as link:
        link.settimeout(30)
        link.sendto(dns_query(name, kind), address)
        responses = [link.recv(65535)]
    if kind == table.ANY_TYPE:
        with socket.create_connection(address, 30) as link:
            link.sendall(dns_frame(name, kind))
            responses.append(dns_response(link))
    return responses


@on_each_listener("DNS")
def test_dns(site, port):
    """A query has no credentials, so the `dns` token of the listener's agent takes their place."""
    def use(token):
        site.as_administrator("agent" if port == "agent DNS" else "consul", "PUT", "/v1/agent/token/dns", {"Token": token})

    assert source_routes.cases("Consul*", "NameMeaning") == {row[0] for row in table.DNS}
    assert {label for label in source_routes.dns_labels() if not any(f".{label}." in row[1] for row in table.DNS)} == set()
    kinds = source_routes.dns_record_types()
    for token, caller in ("", "a stranger"), (site.consul_token, "the application"):
        use(token)
        ask = functools.cache(functools.partial(resolve, site.address(port)))
        for _, name, absent_name in table.DNS:
            for kind in kinds:
                request = f"{port} {name} type {kind}"
                for response, absence in zip(ask(name, kind), ask(absent_name or name, kind)):
                    # The header has the response code and the number of records in each section.
                    site.expect(response[:12] == absence[:12], request, "tells", caller, "that it exists:", response)
                    site.expect(response[3] & 15 != table.SERVFAIL, request, "fails")
                    records = response[len(dns_query(name)):]
                    site.check_secrets(request, caller, records)
                    site.expect(b"\4node" not in records, request, "shows a node to", caller, response)
    use(CONSUL_TOKEN)
    for _, name, absent_name in table.DNS:
        if absent_name:
            counts = [struct.unpack(">H", response[6:8])[0] for response in resolve(site.address(port), name, table.ANY_TYPE)]
            site.expect(all(counts), port, name, "has no records for an administrator")
    use("")
    finish(site)


@on_each_listener("metrics")
def test_the_metrics_of_the_relays(site, port):
    site.check_http(port, "GET /metrics", ANYBODY, [{"Authorization": each} for each in site.authorizations])
    for request in (f"GET /v1/kv/{NAME}", f"POST /v1/read{table.CELL_FILE}"):
        site.expect(site.send(port, request)[0] in (404, 405), port, "serves", request)
    finish(site)


@on_each_listener("ZooKeeper")
def test_zookeeper(site, port):
    assert source_routes.cases("ZooKeeperDialect", "Opcode") == set(table.ZOOKEEPER)
    for name, (audience, fields) in table.ZOOKEEPER.items():
        for credentials in ("", f"app:{PASSWORD}"):
            with contextlib.closing(site.session(credentials, port).connection) as connection:
                connection.write(connection.request(name, fields)[1])
                try:
                    _, _, error, body = connection.receive()
                except Closed:
                    error, body = None, b""
            if name.startswith("multi") and error == 0:
                error = decode_response(name, body)[0]["results"][0].get("error")
            site.check(name, audience, bool(credentials), error == NO_AUTH, f"{error} ".encode() + body)
    finish(site)


@contextlib.contextmanager
def reported_znodes(site):
    """ZooKeeper's reports name the znodes that are watched or ephemeral."""
    with site.session(SUPERUSER) as session:
        session.ask("create", f"{table.ZNODE}/ephemeral", b"", [(31, ("auth", ""))], 1)
        session.ask("getData", table.ZNODE, True)
        yield session


@on_each_listener("ZooKeeper")
def test_zookeepers_four_letter_commands(site, port):
    assert source_routes.cases("ZooKeeperDialect", "FourLetterWord") == set(table.FOUR_LETTER_COMMANDS)
    with reported_znodes(site):
        for word, (audience,) in table.FOUR_LETTER_COMMANDS.items():
            link = socket.create_connection(site.address(port), 30)
            if port != "zookeeper":
                link = client_context(site.authority, None).wrap_socket(link, server_hostname="localhost")
            with link, link.makefile("rb") as reply:
                link.sendall(word.encode())
                text = reply.read()
            site.check(word, audience, False, b"not in the whitelist" in text, text)
    finish(site)


@on_each_listener("AdminServer")
def test_zookeepers_http_ports(site, port):
    assert source_routes.admin_server_commands() == set(table.ADMIN_SERVER)
    credentials = [{"Authorization": each} for each in site.authorizations]
    with reported_znodes(site) as session:
        for command, (audience,) in table.ADMIN_SERVER.items():
            request = f"GET /commands/{command}"
            session.ask("ping")
            if port == "AdminServer":
                site.check_http(port, request, audience, credentials)
            else:
                site.expect(site.send(port, request)[0] == 404, "the metrics port serves", request)
        site.check_http(port, "GET /metrics", ANYBODY, credentials)
        for authorization in (f"digest {SUPERUSER}", f"Bearer {CONSUL_TOKEN}"):
            assert KEY in site.send("AdminServer", "GET /commands/dump", headers={"Authorization": authorization})[1]
    finish(site)


def as_chubby_protobuf(message, fields):
    """Encodes the fields of a JSON request by the definition of `message` in chubby.proto."""
    def encode(kind, value):
        if isinstance(value, dict):
            return as_chubby_protobuf(kind, value)
        return base64.b64decode(value) if kind == "bytes" else value.encode() if kind == "string" else int(value)

    types = source_routes.chubby_fields(message)
    return b"".join(http2.field(types[name][1], encode(types[name][0], value)) for name, value in fields.items())


def chubby_calls(site, port):
    """(audience, name, fields) of each call. The application has opened the session and the handle in the fields."""
    def call(name, **fields):
        status, text = site.send(port, f"POST {CELL}{name}", json.dumps(fields), certificate="app")
        assert status == 200, text
        return json.loads(text)

    assert source_routes.chubby_calls() == set(table.CHUBBY)
    for name, (audience, fields) in table.CHUBBY.items():
        if name not in ("Locate", "KeepAlive", "Session"):
            fields = {"caller": call("KeepAlive")["caller"], **fields}
        if name not in ("Locate", "KeepAlive", "Session", "Open", "ListSessions", "CheckSequencer"):
            path = "/ls/local" if name == "ReadDir" else table.CELL_FILE
            fields["handle"] = call("Open", caller=fields["caller"], path=path)["handle"]
        yield audience, name, fields


def certificates(port):
    """Those of a stranger and of the application. Every client of the proxy acts as the application."""
    return ("app",) if port == "proxy" else (None, "app")


@on_each_listener("Chubby")
def test_chubby_over_http(site, port):
    def check(audience, path, body):
        for certificate in certificates(port):
            status, text = site.send(port, f"POST {path}", body, certificate=certificate)
            site.check(path, audience, bool(certificate), status in (0, 403), b"%d %b" % (status, text), names_object=True)
        site.check_web_pages(port, f"POST {path}", body)

    assert source_routes.cases("ChubbyDialect", "Operation") == set(table.CHUBBY_WITHOUT_SESSION)
    for audience, name, fields in chubby_calls(site, port):
        check(audience, CELL + name, json.dumps(fields))
    for row in table.CHUBBY_WITHOUT_SESSION.values():
        check(*row)
    finish(site)


@on_each_listener("Chubby")
def test_chubby_over_grpc(site, port):
    contexts = {certificate: site.authority.context(certificate) for certificate in certificates(port) if port != "proxy"}
    for context in contexts.values():
        context.set_alpn_protocols(["h2"])
    for audience, name, fields in chubby_calls(site, port):
        message = as_chubby_protobuf(source_routes.chubby_request(name), fields)
        for certificate in certificates(port):
            try:
                status, text = first_response(site.address(port), CELL + name, message, tls=contexts.get(certificate))
            except (ssl.SSLError, ConnectionError):
                if certificate:
                    raise
                status, text = PERMISSION_DENIED, b"the TLS handshake is refused"
            site.expect(status not in (INVALID_ARGUMENT, UNIMPLEMENTED), name, "fails before it checks permissions:", text)
            site.check(name, audience, bool(certificate), status == PERMISSION_DENIED, b"%d %b" % (status, text), names_object=True)
    finish(site)


@on_each_listener("no HTTP")
def test_a_port_without_http_ends_a_connection_that_begins_with_it(site, port):
    for method in (b"GET", b"POST"):
        with socket.create_connection(site.address(port), 30) as link, contextlib.suppress(ConnectionResetError):
            link.sendall(method + b" / HTTP/1.1\r\nHost: localhost\r\nOrigin: https://page.example\r\n\r\n")
            # As in memberlist, gossip reports a message of an unknown type.
            assert link.makefile("rb").read() == b"" or port == "gossip", method


@on_each_listener("admin API")
def test_the_admin_api(site, port):
    assert source_routes.admin_routes("AdminRoute") == set(table.ADMIN_API)
    for request, (audience, _) in table.ADMIN_API.items():
        site.check_http(port, request.replace(" ", " /admin/v1/"), audience, [{"Authorization": each} for each in site.authorizations])
    finish(site)


@on_each_listener("console")
def test_the_console(site, port):
    base = "/" if port == "console" else "/ui/"
    assert source_routes.admin_routes("ConsoleRoute") == set(table.CONSOLE)
    revision = site.as_administrator("etcd", "POST", "/v3/maintenance/status", {})["header"]["revision"]
    for api, password, root in [("etcd", PASSWORD, ""), ("consul", site.consul_token, ""), ("zookeeper", PASSWORD, "/")]:
        token = Routes(site, port, base).log_in(api, "app", password).token
        for request, (audience, query) in table.CONSOLE.items():
            query = Template(query).substitute(
                api=api, key=b64(root + NAME), directory=b64(f"{root}{NAME}/"), prefix=root + NAME,
                root=b64(root and "/app/"), revision=revision)
            if isinstance(audience, set):
                audience = USERS if api in audience else ADMINS
            site.check_http(port, request.replace(" ", f" {base}api/") + f"?{query}", audience, [{"Authorization": f"Bearer {token}"}],
                            "changed" if request.startswith("POST") else None, {"X-Synod-Console": "1"})
    site.check_web_pages(port, f"GET {base}")
    finish(site)
