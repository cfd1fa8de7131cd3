"""A server whose four APIs are each open or secured, with the credentials of their administrators."""

import base64
import contextlib
import functools
import hashlib
import json
import ssl
from typing import NamedTuple

from .report import expect
from .servers import Cluster, free_port, log
from .web import send

CONSUL_TOKEN = "3c5e8d1a-7b24-4f90-a6c3-91d2e0f4b857"
ETCD_PASSWORD = "etcd-root-password"
SUPERUSER = "super:zookeeper-super-password"


class Mix(NamedTuple):
    etcd: str = "open"  # or users, certificates
    zookeeper: str = "open"  # or superuser
    consul: str = "open"  # or allow, deny, certificates
    chubby: str = "open"  # or certificates

    @property
    def secured(self):
        return [api for api, mode in self._asdict().items() if mode != "open"]


def request(port, method, path, body=None, token="", context=None, streams=False):
    """Returns the status, body and headers. The status is 0 if the TLS handshake is refused."""
    header = "X-Consul-Token" if path.startswith("/v1/") else "Authorization"
    content, headers = json.dumps(body) if isinstance(body, dict) else body, {header: token} if token else {}
    try:
        with contextlib.closing(send(port, method, path, content, headers, context=context)) as link:
            reply = link.getresponse()
            return reply.status, b"" if streams and reply.status == 200 else reply.read(), reply.headers
    except (ssl.SSLError, ConnectionError):
        if not context:
            raise
        return 0, b"", {}


@functools.cache
def client_context(authority, certificate):
    """Loading a key takes longer than a request."""
    return authority.context(certificate)


class Secured(Cluster):
    """`authority` must have signed the certificates `server` and `client`."""

    def __init__(self, mix, authority=None, size=1, flags=()):
        super().__init__("synod", size, flags=flags, encryption=authority if mix.etcd == "certificates" else None)
        self.mix, self.authority, self.etcd_token = mix, authority, ""
        for member in self.members:
            member.ports = {name: free_port() for name in ("metrics", "zookeeper", "consul", "chubby", "admin")}
            member.ports["etcd"] = member.client_port
            member.flags = self._flags(member.ports)
        self.ports = self.members[0].ports

    def _flags(self, ports):
        mix = self.mix
        flags = [f"--listen-metrics-urls=http://127.0.0.1:{ports['metrics']}", "--listen-consul-dns=", "--bcrypt-cost=4",
                 f"--listen-zookeeper=127.0.0.1:{ports['zookeeper']}", f"--listen-chubby=127.0.0.1:{ports['chubby']}",
                 f"--listen-admin=127.0.0.1:{ports['admin']}"]
        if mix.zookeeper == "superuser":
            flags.append("--zookeeper-super-digest=super:" + base64.b64encode(hashlib.sha1(SUPERUSER.encode()).digest()).decode())
        if mix.consul == "certificates":
            flags += ["--listen-consul=", f"--listen-consul-https=127.0.0.1:{ports['consul']}",
                      *self.authority.listener_flags("consul")]
        else:
            flags.append(f"--listen-consul=127.0.0.1:{ports['consul']}")
        if mix.consul in ("allow", "deny"):
            flags += [f"--consul-acl={mix.consul}", f"--consul-acl-token={CONSUL_TOKEN}"]
        return flags + (self.authority.listener_flags("chubby") if mix.chubby == "certificates" else [])

    def ask(self, port, method, path, body=None, token="", certificate=None, streams=False):
        is_encrypted = getattr(self.mix, port, "") == "certificates"
        context = client_context(self.authority, certificate) if is_encrypted else None
        return request(self.ports[port], method, path, body, token, context, streams)

    def enable_etcd_users(self, send):
        """`send(path, body)` must reach etcd's API as an administrator of what is secured already."""
        for path, body in [("user/add", {"name": "root", "password": ETCD_PASSWORD}), ("role/add", {"name": "root"}),
                           ("user/grant", {"user": "root", "role": "root"}), ("enable", {})]:
            status, text = send("/v3/auth/" + path, body)[:2]
            expect(status == 200, f"{path}: {status} {text}")
        answer = self.ask("etcd", "POST", "/v3/auth/authenticate", {"name": "root", "password": ETCD_PASSWORD})[1]
        self.etcd_token = json.loads(answer)["token"]

    def log(self, member=0):
        return log(self.members[member])
