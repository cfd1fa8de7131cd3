"""Secured servers with classified objects and an application's credentials, and the checks that their responses must pass."""

import base64
import contextlib
import hashlib
import http.client
import json
import re
import ssl
import subprocess

from . import places
from . import route_table as table
from .console import b64
from .route_table import ANYBODY, NAME, USERS
from .secured import CONSUL_TOKEN, SUPERUSER, client_context
from .secured import request as http_request
from .session import Session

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
#: The ports on which `send` uses TLS. The first one demands a client certificate.
TLS_PORTS = ("chubby", "Consul over TLS")


def spellings(text):
    """The text, and the part of its base64 that does not depend on its neighbors, at each alignment."""
    return [text.encode(), *(base64.b64encode(bytes(shift) + text.encode())[2 * shift : -4] for shift in range(3))]


class Site:
    """The ports of one server and of the relays in front of it. Each `fill` method creates the objects of one API."""

    def __init__(self, ports, authority):
        self.ports, self.authority, self.mistakes, self.secrets = ports, authority, [], [VALUE, CONSUL_TOKEN]
        #: The IP address of each port that is not on 127.0.0.1.
        self.addresses = {}
        #: Pairs of a function that reads classified values as an administrator, and the number of those values.
        self.readers = []

    def address(self, port):
        return self.addresses.get(port, "127.0.0.1"), self.ports[port]

    @property
    def authorizations(self):
        """The values of `Authorization` with which the application can try a port that belongs to no API."""
        return [f"Bearer {self.etcd_token}", f"Bearer {self.consul_token}", f"digest app:{PASSWORD}",
                "Basic " + b64(f"app:{PASSWORD}")]

    def as_administrator(self, port, method, path, body=None):
        token = self.etcd_root_token if port == "etcd" else CONSUL_TOKEN
        status, text, _ = http_request(self.ports[port], method, path, body, token)
        assert status == 200, (path, text)
        return json.loads(text or "null")

    def chubby(self, *arguments):
        file = self.authority.file
        return subprocess.run(
            [places.synod(), "chubby", *arguments, f"--endpoints=127.0.0.1:{self.ports['chubby']}",
             f"--cacert={self.authority.path}", f"--cert={file('admin.pem')}", f"--key={file('admin.key')}"],
            stdout=subprocess.PIPE, text=True, check=True, timeout=60).stdout

    def fill_chubby(self):
        self.chubby("put", "/ls/local/acl/admins", "admin")
        self.chubby("put", table.CELL_FILE, VALUE)
        for path in (table.CELL_FILE, "/ls/local"):
            self.chubby("acl", "--read=admins", "--write=admins", "--change=admins", path)
        self.readers.append((lambda: [self.chubby("cat", table.CELL_FILE).strip()], 1))

    def fill_etcd(self, server):
        def read():
            found = self.as_administrator("etcd", "POST", "/v3/kv/range", {"key": b64(NAME), "range_end": b64(NAME + "0")})
            return [base64.b64decode(pair["value"]).decode() for pair in found["kvs"]]

        server.enable_etcd_users(lambda path, body: server.ask("etcd", "POST", path, body, CONSUL_TOKEN))
        self.etcd_root_token = server.etcd_token
        self.secrets.append(server.etcd_token)
        self.readers.append((read, 2))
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
        login = server.ask("etcd", "POST", "/v3/auth/authenticate", {"name": "app", "password": PASSWORD})
        self.etcd_token = json.loads(login[1])["token"]

    def fill_consul(self):
        def put(path, body, method="PUT"):
            return self.as_administrator("consul", method, f"/v1/{path}", body)

        def read():
            return [base64.b64decode(entry["Value"]).decode() for entry in put(f"kv/{NAME}?recurse", None, "GET")]

        self.readers.append((read, 2))
        put(f"kv/{NAME}", VALUE)
        put(f"kv/{NAME}/child", VALUE)
        put(f"event/fire/{NAME}", VALUE)
        put("catalog/register", {"Node": NAME, "Address": table.NODE_ADDRESS, "NodeMeta": {"note": VALUE},
                                 "Service": {"Service": NAME, "Tags": [VALUE], "Address": table.SERVICE_ADDRESS},
                                 "Check": {"Name": NAME, "Notes": VALUE, "ServiceID": NAME, "Status": "passing"}})
        self.fill_agent("consul")
        put("config", {"Kind": "service-defaults", "Name": NAME, "Meta": {"note": VALUE}})
        put("acl/policy", {"Name": "app", "Rules": 'key_prefix "app" { policy = "write" } service "app" { policy = "write" }'})
        self.consul_token = put("acl/token", {"Policies": [{"Name": "app"}]})["SecretID"]
        intention = {"SourceName": NAME, "DestinationName": NAME, "Action": "deny", "Description": VALUE}
        self.consul_ids = {
            "session": put("session/create", {"Node": NAME, "Name": VALUE, "NodeChecks": []})["ID"],
            "query": put("query", {"Name": NAME, "Service": {"Service": NAME}}, "POST")["ID"],
            "intention": put("connect/intentions", intention, "POST")["ID"],
            "policy": put("acl/policy", {"Name": NAME, "Description": VALUE})["ID"],
            "role": put("acl/role", {"Name": NAME, "Description": VALUE})["ID"],
            "token": put("acl/token", {"Description": VALUE})["AccessorID"],
        }

    def fill_agent(self, port):
        self.as_administrator(port, "PUT", "/v1/agent/service/register", {
            "Name": NAME, "Tags": [VALUE], "Check": {"CheckID": NAME, "TTL": "1h", "Notes": VALUE}})

    def session(self, credentials, port="zookeeper"):
        session = Session(f"127.0.0.1:{self.ports[port]}", None if port == "zookeeper" else client_context(self.authority, None))
        if credentials:
            session.ask("auth", 0, "digest", credentials.encode())
        return session

    def fill_zookeeper(self):
        def read():
            with self.session(SUPERUSER) as session:
                return [session.ask("getData", path, False)["data"].decode() for path in (table.ZNODE, table.CHILD)]

        self.readers.append((read, 2))
        with self.session(SUPERUSER) as session:
            for path in (table.ZNODE, table.CHILD):
                session.ask("create", path, VALUE.encode(), [(31, ("auth", ""))], 0)
            session.ask("create", "/app", b"", [(31, ("digest", APP_DIGEST))], 0)
            # A client that may list a znode sees the names of its children.
            session.ask("setACL", "/", [(31, ("auth", ""))], -1)

    def send(self, port, request, body=None, headers=None, certificate=None):
        """The status and the body, or the first line of a stream. The status is 0 if the TLS handshake is refused."""
        if port in TLS_PORTS:
            context = client_context(self.authority, certificate)
            link = http.client.HTTPSConnection(*self.address(port), timeout=30, context=context)
        else:
            link = http.client.HTTPConnection(*self.address(port), timeout=30)
        if port == "server port":
            # The handshake of a client agent that offers only plaintext.
            link.connect()
            link.sock.sendall(b"\xfeSYN\1\10\0\0")
            assert link.sock.recv(1) == b"\10"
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
        self.check_secrets(request, caller, response, names_object)

    def check_secrets(self, request, caller, response, names_object=False):
        for secret in self.secrets + [NAME] * (not names_object):
            self.expect(not any(each in response for each in spellings(secret)), request, "shows", secret, "to", caller, response)

    def check_http(self, port, request, audience, credentials, body=None, headers=None):
        """`credentials` has the headers of each way in which the application can authenticate."""
        names_object = any(each.decode() in f"{request} {body} {headers}" for each in spellings(NAME))
        for each in [{}, *credentials]:
            status, text = self.send(port, request, body, {**(headers or {}), **each})
            is_refused = status in (401, 403) or bool(ETCD_REFUSALS.search(text.lower()))
            self.check(f"{port} {request}", audience, bool(each), is_refused, b"%d %b" % (status, text), names_object)
        # A browser cannot make the handshake of the server port.
        if port != "server port":
            self.check_web_pages(port, request, body, {**(headers or {}), **credentials[0]})

    def check_web_pages(self, port, request, body=None, headers=None):
        # A TLS handshake for each request is costly, and Consul's other ports get all pages.
        for page, status, text in WEB_PAGES[:1] if port == "Consul over TLS" else WEB_PAGES:
            # With TLS, the certificate protects against a foreign name.
            if port not in TLS_PORTS or "Host" not in page:
                response = self.send(port, request, body, {**(headers or {}), **page}, "app")
                self.expect(response[0] == status and text in response[1], port, request, "serves", page, response)

    def check_classified_values(self):
        for read, count in self.readers:
            assert (values := read()) == [VALUE] * count, values
