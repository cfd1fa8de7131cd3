"""Calls every route of every listener of a secured server: without credentials, as an application, and as a web page.

`harness/route_table.py` says whom each route serves. Whatever the row says, no response may show a classified value, or
a classified name that the request did not have.
"""

import base64
import contextlib
import hashlib
import http.client
import json
import re
import socket
import ssl
import subprocess
from string import Template

import pytest
from harness import http2, places, source_routes
from harness import route_table as table
from harness.certificates import Authority
from harness.console import Routes, b64, with_console
from harness.route_table import ADMINS, ANYBODY, KEY, NAME, USERS
from harness.secured import CONSUL_TOKEN, SUPERUSER, Mix, client_context
from harness.servers import free_port, until
from harness.session import Closed, Session, decode_response

VALUE = "hush-hush"
PASSWORD = "app-password"
APP_DIGEST = "app:" + b64(hashlib.sha1(f"app:{PASSWORD}".encode()).digest())
ETCD_REFUSALS = re.compile(rb"permission denied|user name is empty|invalid auth token")
#: What a browser adds for a page of another site, and the status and text of the refusal.
WEB_PAGES = [
    ({"Origin": "https://page.example"}, 403, b"a web page of"),
    ({"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Dest": "image"}, 403, b"a web page of"),
    ({"Host": "page.example"}, 421, b"is not a name of this server"),
]
NO_AUTH = -102


def spellings(text):
    """The text, and the part of its base64 that does not depend on its neighbors, at each alignment."""
    return [text.encode(), *(base64.b64encode(bytes(shift) + text.encode())[2 * shift : -4] for shift in range(3))]


class Site:
    """The server, its classified objects and the application's credentials."""

    def __init__(self, server):
        self.server, self.ports, self.mistakes = server, server.ports, []
        server.enable_etcd_users(lambda path, body: server.ask("etcd", "POST", path, body, CONSUL_TOKEN))
        self.secrets = [VALUE, CONSUL_TOKEN, server.etcd_token]
        self.fill_etcd()
        self.fill_consul()
        self.fill_zookeeper()
        for arguments in (["put", "/ls/local/acl/admins", "admin"], ["put", table.CELL_FILE, VALUE],
                          *(["acl", "--read=admins", "--write=admins", "--change=admins", path]
                            for path in (table.CELL_FILE, "/ls/local"))):
            self.chubby(*arguments)
        #: The values of `Authorization` with which the application can try a port that belongs to no API.
        self.authorizations = [f"Bearer {self.etcd_token}", f"Bearer {self.consul_token}", f"digest app:{PASSWORD}",
                               "Basic " + b64(f"app:{PASSWORD}")]

    def as_administrator(self, port, method, path, body=None):
        token = CONSUL_TOKEN if port == "consul" else self.server.etcd_token
        status, text, _ = self.server.ask(port, method, path, body, token)
        assert status == 200, (path, text)
        return json.loads(text or "null")

    def chubby(self, *arguments):
        file = self.server.authority.file
        return subprocess.run(
            [places.synod(), "chubby", *arguments, f"--endpoints=127.0.0.1:{self.ports['chubby']}",
             f"--cacert={self.server.authority.path}", f"--cert={file('admin.pem')}", f"--key={file('admin.key')}"],
            stdout=subprocess.PIPE, text=True, check=True, timeout=60).stdout

    def fill_etcd(self):
        for path, body in [
            ("lease/grant", {"ID": table.LEASE, "TTL": 3600}),
            ("kv/put", {"key": b64(NAME), "value": b64(VALUE), "lease": table.LEASE}),
            ("kv/put", {"key": b64(f"{NAME}/child"), "value": b64(VALUE)}),
            ("auth/user/add", {"name": "app", "password": PASSWORD}),
            ("auth/role/add", {"name": "app"}),
            ("auth/role/grant", {"name": "app", "perm": {"permType": "READWRITE", "key": b64("app")}}),
            ("auth/user/grant", {"user": "app", "role": "app"}),
        ]:
            self.as_administrator("etcd", "POST", f"/v3/{path}", body)
        login = self.server.ask("etcd", "POST", "/v3/auth/authenticate", {"name": "app", "password": PASSWORD})
        self.etcd_token = json.loads(login[1])["token"]

    def fill_consul(self):
        def put(path, body, method="PUT"):
            return self.as_administrator("consul", method, f"/v1/{path}", body)

        put(f"kv/{NAME}", VALUE)
        put(f"kv/{NAME}/child", VALUE)
        put(f"event/fire/{NAME}", VALUE)
        put("catalog/register", {"Node": NAME, "Address": "127.0.0.1", "NodeMeta": {"note": VALUE},
                                 "Service": {"Service": NAME, "Tags": [VALUE]}})
        put("agent/service/register", {"Name": NAME, "Tags": [VALUE], "Check": {"CheckID": NAME, "TTL": "1h", "Notes": VALUE}})
        put("config", {"Kind": "service-defaults", "Name": NAME, "Meta": {"note": VALUE}})
        put("acl/policy", {"Name": "app", "Rules": 'key_prefix "app" { policy = "write" } service "app" { policy = "write" }'})
        self.consul_token = put("acl/token", {"Policies": [{"Name": "app"}]})["SecretID"]
        intention = {"SourceName": NAME, "DestinationName": NAME, "Action": "deny", "Description": VALUE}
        self.consul_ids = {
            "session": put("session/create", {"Node": NAME, "Name": VALUE, "NodeChecks": []})["ID"],
            "query": put("query", {"Name": NAME, "Service": {"Service": NAME}}, "POST")["ID"],
            "intention": put("connect/intentions", intention, "POST")["ID"],
            "policy": put("acl/policy", {"Name": NAME, "Description": VALUE})["ID"],
            "token": put("acl/token", {"Description": VALUE})["AccessorID"],
        }

    def session(self, credentials):
        session = Session(f"127.0.0.1:{self.ports['zookeeper']}")
        if credentials:
            session.ask("auth", 0, "digest", credentials.encode())
        return session

    def fill_zookeeper(self):
        with self.session(SUPERUSER) as session:
            for path in (table.ZNODE, table.CHILD):
                session.ask("create", path, VALUE.encode(), [(31, ("auth", ""))], 0)
            session.ask("create", "/app", b"", [(31, ("digest", APP_DIGEST))], 0)
            # A client that may list a znode sees the names of its children.
            session.ask("setACL", "/", [(31, ("auth", ""))], -1)

    def send(self, port, request, body=None, headers=None, certificate=None):
        """The status and the body, or the first line of a stream. The status is 0 if the TLS handshake is refused."""
        if port == "chubby":
            context = client_context(self.server.authority, certificate)
            link = http.client.HTTPSConnection("127.0.0.1", self.ports[port], timeout=30, context=context)
        else:
            link = http.client.HTTPConnection("127.0.0.1", self.ports[port], timeout=30)
        with contextlib.closing(link):
            try:
                link.request(*request.split(), body, headers or {})
                reply = link.getresponse()
            except (ssl.SSLError, ConnectionError):
                if port != "chubby" or certificate:
                    raise
                return 0, b""
            return reply.status, reply.readline() if reply.chunked else reply.read()

    def expect(self, condition, *context):
        if not condition:
            self.mistakes.append(" ".join(str(each)[:250] for each in context))

    def check(self, request, audience, has_credentials, is_refused, response, names_object=False):
        caller = "the application" if has_credentials else "a stranger"
        is_served = audience == ANYBODY or (audience == USERS and has_credentials)
        self.expect(is_refused != is_served, request, "refuses" if is_refused else "serves", caller, response)
        for secret in self.secrets + [NAME] * (not names_object):
            self.expect(not any(each in response for each in spellings(secret)), request, "shows", secret, "to", caller, response)

    def check_http(self, port, request, audience, credentials, body=None, headers=None):
        """`credentials` has the headers of each way in which the application can authenticate."""
        names_object = any(each.decode() in f"{request} {body}" for each in spellings(NAME))
        for each in [{}, *credentials]:
            status, text = self.send(port, request, body, {**(headers or {}), **each})
            is_refused = status in (401, 403) or bool(ETCD_REFUSALS.search(text.lower()))
            self.check(f"{port} {request}", audience, bool(each), is_refused, b"%d %b" % (status, text), names_object)
        self.check_web_pages(port, request, body, {**(headers or {}), **credentials[0]})

    def check_web_pages(self, port, request, body=None, headers=None):
        for page, status, text in WEB_PAGES:
            # With TLS, the certificate protects against a foreign name.
            if port != "chubby" or "Host" not in page:
                response = self.send(port, request, body, {**(headers or {}), **page}, "app")
                self.expect(response[0] == status and text in response[1], port, request, "serves", page, response)

    def classified_values(self):
        with self.session(SUPERUSER) as session:
            znodes = [session.ask("getData", path, False)["data"].decode() for path in (table.ZNODE, table.CHILD)]
        pairs = self.as_administrator("etcd", "POST", "/v3/kv/range", {"key": b64(NAME), "range_end": b64(NAME + "0")})["kvs"]
        entries = self.as_administrator("consul", "GET", f"/v1/kv/{NAME}?recurse")
        stored = [pair["value"] for pair in pairs] + [entry["Value"] for entry in entries]
        return [*znodes, self.chubby("cat", table.CELL_FILE).strip(), *(base64.b64decode(value).decode() for value in stored)]


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    authority = Authority(str(tmp_path_factory.mktemp("certificates")))
    for name in ("server", "admin", "app"):
        authority.sign(name)
    ports = {name: free_port() for name in ("AdminServer", "ZooKeeper metrics")}
    server = with_console(Mix("users", "superuser", "deny", "certificates"), authority=authority, flags=[
        f"--zookeeper-admin-address=127.0.0.1:{ports['AdminServer']}", "--zookeeper-reconfig", "--consul-ui",
        f"--zookeeper-metrics-address=127.0.0.1:{ports['ZooKeeper metrics']}", "--chubby-administrator=admin"])
    server.ports.update(ports)
    with server:
        until(30, lambda: server.ask("consul", "PUT", "/v1/kv/ready", "", CONSUL_TOKEN)[0] == 200, "Consul's API takes no write")
        yield Site(server)


@pytest.fixture
def site(running):
    running.mistakes.clear()
    return running


def finish(site):
    if site.mistakes:
        pytest.fail("\n".join(site.mistakes), pytrace=False)
    assert site.classified_values() == [VALUE] * 7


def as_protobuf(fields):
    def encode(value):
        if isinstance(value, list):
            (value,) = value
        return as_protobuf(value) if isinstance(value, dict) else value.encode() if isinstance(value, str) else value

    return b"".join(http2.field(number, encode(value)) for number, value in enumerate(fields.values(), 1) if value is not None)


def first_response(port, path, message, token=""):
    """The gRPC status and its message, or 0 and the first message."""
    with contextlib.closing(http2.Connection("127.0.0.1", port)) as connection:
        stream = connection.begin(path, message, [(b"token", token.encode())] if token else [])
        response = connection.next_message(stream)
        call = connection.calls[stream]
        return (call.status, call.message) if response is None else (0, bytes(response))


def test_etcd_and_its_metrics_port(site):
    calls = source_routes.etcd_calls()
    assert {path.rpartition(".")[2] for path in calls} == set(table.ETCD_CALLS)
    assert source_routes.cases("EtcdDialect", "OperatorPage") == set(table.ETCD_PAGES)
    credentials = [{"Authorization": site.etcd_token}]
    requests = [(*row, '{"Level": "INFO"}' if row[1].startswith("PUT") else None) for row in table.ETCD_PAGES.values()]
    for path, gateway_paths in calls.items():
        audience, fields = table.ETCD_CALLS[path.rpartition(".")[2]]
        message = as_protobuf(fields)
        for token in ("", site.etcd_token):
            text = first_response(site.ports["etcd"], path, message, token)[1]
            site.check(path, audience, bool(token), bool(ETCD_REFUSALS.search(text)), text, KEY in message)
        response = first_response(site.ports["metrics"], path, message, site.etcd_token)
        site.expect(response[0] == 12, "the metrics port serves", path, response)
        body = json.dumps({name: value for name, value in fields.items() if value is not None}, default=b64)
        requests += [(audience, f"POST /v3{each}", False, body) for each in gateway_paths]
    for audience, request, is_on_metrics_port, body in requests:
        site.check_http("etcd", request, audience, credentials, body)
        if is_on_metrics_port:
            site.check_http("metrics", request, audience, credentials, body)
        else:
            site.expect(site.send("metrics", request, body, credentials[0])[0] == 404, "the metrics port serves", request)
    finish(site)


def test_consul(site):
    rows = [(*line.split(maxsplit=4), None)[:5] for line in table.CONSUL.replace("@", NAME).strip().splitlines()]
    assert source_routes.consul_cases() == {row[0] for row in rows}
    paths = " ".join(f"/v1/{row[2].partition('?')[0]}/" for row in rows)
    assert {part for part in source_routes.consul_path_parts() if f"/{part}/" not in paths} == set()
    for case, methods, template, audience, body in rows:
        path = "/v1/" + Template(template).substitute(site.consul_ids)
        allowed = site.server.ask("consul", "OPTIONS", path)[2]["Allow"].split(",")
        listed = {method for row in rows if row[0] == case for method in row[1].split(",")}
        site.expect(set(allowed) <= {"OPTIONS", *listed}, path, "has no row for one of", allowed)
        for method in methods.split(","):
            site.check_http("consul", f"{method} {path}", audience, [{"X-Consul-Token": site.consul_token}],
                            None if method == "GET" else body)
    finish(site)


def test_zookeeper(site):
    assert source_routes.cases("ZooKeeperDialect", "Opcode") == set(table.ZOOKEEPER)
    for name, (audience, fields) in table.ZOOKEEPER.items():
        for credentials in ("", f"app:{PASSWORD}"):
            with contextlib.closing(site.session(credentials).connection) as connection:
                connection.write(connection.request(name, fields)[1])
                try:
                    _, _, error, body = connection.receive()
                except Closed:
                    error, body = None, b""
            if name.startswith("multi") and error == 0:
                error = decode_response(name, body)[0]["results"][0].get("error")
            site.check(name, audience, bool(credentials), error == NO_AUTH, f"{error} ".encode() + body)
    finish(site)


def test_zookeepers_four_letter_commands_and_http_ports(site):
    assert source_routes.cases("ZooKeeperDialect", "FourLetterWord") == set(table.FOUR_LETTER_COMMANDS)
    assert source_routes.admin_server_commands() == set(table.ADMIN_SERVER)
    credentials = [{"Authorization": each} for each in site.authorizations]
    # The reports name the znodes that are watched or ephemeral.
    with site.session(SUPERUSER) as session:
        session.ask("create", f"{table.ZNODE}/ephemeral", b"", [(31, ("auth", ""))], 1)
        session.ask("getData", table.ZNODE, True)
        for word, (audience,) in table.FOUR_LETTER_COMMANDS.items():
            with socket.create_connection(("127.0.0.1", site.ports["zookeeper"]), 30) as link, link.makefile("rb") as reply:
                link.sendall(word.encode())
                text = reply.read()
            site.check(word, audience, False, b"not in the whitelist" in text, text)
        for command, (audience,) in table.ADMIN_SERVER.items():
            request = f"GET /commands/{command}"
            session.ask("ping")
            site.check_http("AdminServer", request, audience, credentials)
            site.expect(site.send("ZooKeeper metrics", request)[0] == 404, "the metrics port serves", request)
        for port in ("AdminServer", "ZooKeeper metrics"):
            site.check_http(port, "GET /metrics", ANYBODY, credentials)
        for authorization in (f"digest {SUPERUSER}", f"Bearer {CONSUL_TOKEN}"):
            assert KEY in site.send("AdminServer", "GET /commands/dump", headers={"Authorization": authorization})[1]
    finish(site)


def test_chubby(site):
    assert source_routes.chubby_calls() == set(table.CHUBBY)
    assert source_routes.cases("ChubbyDialect", "Operation") == set(table.CHUBBY_WITHOUT_SESSION)

    def check(audience, path, body):
        for certificate in (None, "app"):
            status, text = site.send("chubby", f"POST {path}", body, certificate=certificate)
            site.check(path, audience, bool(certificate), status in (0, 403), b"%d %b" % (status, text), names_object=True)
        site.check_web_pages("chubby", f"POST {path}", body)

    def call(name, **fields):
        status, text = site.send("chubby", f"POST /synod.chubby.v1.Cell/{name}", json.dumps(fields), certificate="app")
        assert status == 200, text
        return json.loads(text)

    for name, (audience, fields) in table.CHUBBY.items():
        if name not in ("Locate", "KeepAlive", "Session"):
            fields = {"caller": call("KeepAlive")["caller"], **fields}
        if name not in ("Locate", "KeepAlive", "Session", "Open", "ListSessions", "CheckSequencer"):
            path = "/ls/local" if name == "ReadDir" else table.CELL_FILE
            fields["handle"] = call("Open", caller=fields["caller"], path=path)["handle"]
        check(audience, f"/synod.chubby.v1.Cell/{name}", json.dumps(fields))
    for row in table.CHUBBY_WITHOUT_SESSION.values():
        check(*row)
    finish(site)


def test_the_ports_without_http_end_a_connection_that_begins_with_it(site):
    for port in (site.ports["zookeeper"], site.server.members[0].peer_port):
        for method in (b"GET", b"POST"):
            with socket.create_connection(("127.0.0.1", port), 30) as link, contextlib.suppress(ConnectionResetError):
                link.sendall(method + b" / HTTP/1.1\r\nHost: localhost\r\nOrigin: https://page.example\r\n\r\n")
                assert link.recv(100) == b"", (port, method)


def test_the_admin_api(site):
    assert source_routes.admin_routes("AdminRoute") == set(table.ADMIN_API)
    for request, (audience, _) in table.ADMIN_API.items():
        site.check_http("admin", request.replace(" ", " /admin/v1/"), audience, [{"Authorization": each} for each in site.authorizations])
    finish(site)


@pytest.mark.parametrize(("port", "base"), [("console", "/"), ("consul", "/ui/")])
def test_the_console(site, port, base):
    assert source_routes.admin_routes("ConsoleRoute") == set(table.CONSOLE)
    revision = site.as_administrator("etcd", "POST", "/v3/maintenance/status", {})["header"]["revision"]
    for api, password, root in [("etcd", PASSWORD, ""), ("consul", site.consul_token, ""), ("zookeeper", PASSWORD, "/")]:
        token = Routes(site.server.members[0], port, base).log_in(api, "app", password).token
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
