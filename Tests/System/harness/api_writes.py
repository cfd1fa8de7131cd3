"""Writes to each API of a `Secured` cluster, with credentials only where the API is secured."""

import json

from . import places
from .commands import run_program
from .gateway import encode
from .http2 import CallError
from .large_puts import put_large
from .report import expect
from .secured import CONSUL_TOKEN, ETCD_PASSWORD, Mix, request
from .servers import until
from .session import Session

#: Each API secured in turn.
MIXES = [Mix(etcd="users"), Mix(zookeeper="superuser"), Mix(consul="deny"), Mix(chubby="certificates")]
QUOTA_BYTES = 16 << 20
FILL_VALUE = "v" * 200_000


class APIWrites:
    """Remembers what was acknowledged, so that `verify` can read it back."""

    def __init__(self, cluster):
        self.cluster, self.written, self.filled_bytes = cluster, [], 0
        #: The open API that `fill` writes to.
        self.open_api = "consul" if cluster.mix.etcd != "open" else "etcd"
        if cluster.mix.etcd == "users":
            cluster.enable_etcd_users(lambda path, body: cluster.ask("etcd", "POST", path, body))

    def etcd(self, member, path, body):
        def post(path, body, token=""):
            status, text, _ = request(member.client_port, "POST", path, body, token)
            expect(status == 200, f"{path} at {member.name}: {status} {text[:300]}")
            return json.loads(text)

        login = {"name": "root", "password": ETCD_PASSWORD}
        return post(path, body, post("/v3/auth/authenticate", login)["token"] if self.cluster.etcd_token else "")

    def consul(self, member, method, key, value=None):
        token = CONSUL_TOKEN if self.cluster.mix.consul != "open" else ""
        status, text, _ = request(member.ports["consul"], method, f"/v1/kv/{key}", value, token)
        expect(status == 200, f"{method} {key} at {member.name}: {status} {text[:300]}")
        return text.decode()

    def chubby(self, verb, name, *words):
        endpoints = ",".join(f"127.0.0.1:{member.ports['chubby']}" for member in self.cluster.members)
        command = [places.synod(), "chubby", verb, f"--endpoints={endpoints}"]
        if self.cluster.mix.chubby != "open":
            command += self.cluster.authority.client_flags("client")
        done = run_program(*command, f"/ls/local/{name}", *words, timeout=120, code=0)
        return done.stdout.strip()

    def write_to_all(self, member):
        name = f"key{len(self.written)}"
        self.etcd(member, "/v3/kv/put", {"key": encode(name), "value": encode(name)})
        self.consul(member, "PUT", name, name)
        with Session(f"127.0.0.1:{member.ports['zookeeper']}") as session:
            session.create(f"/{name}", name.encode())
        self.chubby("put", name, name)
        self.written.append(name)

    def compact(self, member):
        revision = self.etcd(member, "/v3/kv/put", {"key": encode("compact_rev_key")})["header"]["revision"]
        self.etcd(member, "/v3/kv/compaction", {"revision": revision, "physical": True})

    def fill(self, member, total_bytes):
        while self.filled_bytes < total_bytes:
            self.put_large(member, f"fill{self.filled_bytes}")
            self.filled_bytes += len(FILL_VALUE)

    def put_large(self, member, key):
        """The store counts its latest writes twice while it flushes them, which can refuse a write in a small store."""

        def put():
            if self.open_api == "consul":
                return request(member.ports["consul"], "PUT", f"/v1/kv/{key}", FILL_VALUE)[0] == 200
            try:
                put_large(member, [key], len(FILL_VALUE))
            except CallError:
                return False
            return True

        until(20, put, f"the open {self.open_api} API refuses a write after {self.filled_bytes} bytes")

    def verify(self, member):
        with Session(f"127.0.0.1:{member.ports['zookeeper']}") as session:
            session.ask("sync", "/")
            for name in self.written:
                found = [
                    self.etcd(member, "/v3/kv/range", {"key": encode(name)})["kvs"][0]["value"] == encode(name),
                    self.consul(member, "GET", f"{name}?raw&consistent") == name,
                    session.ask("getData", f"/{name}", False)["data"] == name.encode(),
                    self.chubby("cat", name) == name,
                ]
                expect(all(found), f"{name} in etcd, Consul, ZooKeeper and Chubby at {member.name}: {found}")
