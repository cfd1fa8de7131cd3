"""Programs that keep what they know in etcd, each unmodified, on Synod and on etcd 3.5.

Vault keeps its secrets there, and which of two is active; CoreDNS answers from it; Traefik hears by watches how to route;
SeaweedFS keeps the names of its files. They come from conda-forge and use three processes over TLS, each as a user who may
touch its own keys only. After the first round the leader is killed, and everything is asked of them again; then the active
Vault is killed as well.
"""

import contextlib
import json
import os
import tempfile
import time

import pytest
from harness import peers, places, programs
from harness.certificates import Authority
from harness.commands import run_program
from harness.queries import addresses, ask
from harness.servers import Cluster, free_port, until
from harness.web import Website

pytestmark = pytest.mark.long

PACKAGES = {"vault": "vault", "coredns": "coredns", "traefik": "traefik", "seaweedfs": "weed"}
# What each may read and write: keys that begin with this.
PREFIXES = {"vault": "/vault/", "coredns": "/skydns/", "traefik": "traefik", "seaweedfs": "seaweedfs."}
PASSWORD = "secret"


class Site(programs.Launcher):
    """A cluster with its users, and the programs that were started on it."""

    def __init__(self, cluster, authority, folder, paths):
        super().__init__(folder, paths)
        self.cluster, self.authority, self.has_users = cluster, authority, False
        self.leader, self.started = cluster.leader(), {}
        self.etcdctl("root", "user", "add", f"root:{PASSWORD}")
        self.etcdctl("root", "user", "grant-role", "root", "root")
        for name, prefix in PREFIXES.items():
            self.etcdctl("root", "user", "add", f"{name}:{PASSWORD}")
            self.etcdctl("root", "role", "add", name)
            self.etcdctl("root", "role", "grant-permission", name, "--prefix=true", "readwrite", prefix)
            self.etcdctl("root", "user", "grant-role", name, name)
        self.etcdctl("root", "auth", "enable")
        self.has_users = True

    def program(self, name):
        """Starts it on the first call."""
        if name not in self.started:
            self.started[name] = USERS[name](self)
        return self.started[name]

    @property
    def urls(self):
        return [f"https://{member.endpoint}" for member in self.cluster.members]

    def etcdctl(self, user, *arguments):
        command = [places.etcdctls()["3.5"], f"--endpoints={','.join(self.urls)}", f"--cacert={self.authority.path}"]
        if self.has_users:
            command.append(f"--user={user}:{PASSWORD}")
        return run_program(*command, *arguments, timeout=30, env={**os.environ, "ETCDCTL_API": "3"}, code=0).stdout


class Vault:
    """Two of them, of which one is active."""

    def __init__(self, site):
        self.site, self.servers, self.written, self.token = site, {}, 0, None
        for _ in range(2):
            port = free_port()
            path = site.write(f"vault-{port}.hcl", f"""
                storage "etcd" {{
                  address = "{','.join(site.urls)}"
                  etcd_api = "v3"
                  ha_enabled = "true"
                  path = "/vault/"
                  username = "vault"
                  password = "{PASSWORD}"
                  tls_ca_file = "{site.authority.path}"
                }}
                listener "tcp" {{
                  address = "127.0.0.1:{port}"
                  cluster_address = "127.0.0.1:{free_port()}"
                  tls_disable = 1
                }}
                api_addr = "http://127.0.0.1:{port}"
                disable_mlock = true
                """)
            self.servers[port] = site.start("vault", "server", f"-config={path}")
        first, second = self.servers
        until(30, lambda: self.call(first, "sys/init")[0] == 200, "Vault does not answer")
        status, text = self.call(first, "sys/init", {"secret_shares": 1, "secret_threshold": 1}, "PUT")
        assert status == 200, f"init: {text}"
        keys = json.loads(text)
        self.token = keys["root_token"]
        for port in (first, second):
            until(30, lambda port=port: self.call(port, "sys/unseal", {"key": keys["keys"][0]}, "PUT")[0] == 200,
                  "Vault stays sealed")
        until(30, lambda: self.active() is not None, "no Vault becomes active")
        status, text = self.call(self.active(), "sys/mounts/kv", {"type": "kv", "options": {"version": "2"}}, "POST")
        assert status == 204, f"no place for secrets: {text}"
        until(30, lambda: self.call(self.active(), "kv/config")[0] == 200, "the place for secrets is not ready")

    def call(self, port, path, body=None, method=None):
        headers = {"X-Vault-Token": self.token} if self.token else {}
        return ask(f"http://127.0.0.1:{port}/v1/{path}", body, method, headers, timeout=30)

    def active(self):
        """The port of the one that is, or None."""
        for port, process in self.servers.items():
            if process.poll() is None and ask(f"http://127.0.0.1:{port}/v1/sys/health", timeout=5)[0] == 200:
                return port
        return None

    def use(self):
        """Every secret that it has taken is there, each with its versions."""
        port = self.active()
        assert port, "no Vault is active"
        for number in range(self.written, self.written + 20):
            status, text = self.call(port, f"kv/data/app{number}", {"data": {"x": number}}, "POST")
            assert status == 200, f"secret {number} is not taken: {text}"
        self.written += 20
        status, text = self.call(port, "kv/metadata?list=true")
        names = json.loads(text)["data"]["keys"]
        assert len(names) == self.written, f"{len(names)} secrets of {self.written} are there"
        for number in range(self.written):
            data = json.loads(self.call(port, f"kv/data/app{number}")[1])["data"]["data"]
            assert data == {"x": number}, f"secret {number} is {data}"

    def lose_active(self):
        port = self.active()
        self.servers[port].kill()
        start = time.monotonic()
        until(60, lambda: self.active() not in (None, port), "the other Vault does not take over")
        took = time.monotonic() - start
        self.use()
        return f"the other is active after {took:.0f} s"


class Names:
    """CoreDNS, which answers from etcd as SkyDNS did."""

    def __init__(self, site):
        self.site, self.port, self.round = site, free_port(), 0
        path = site.write("Corefile", f"""
            example.org:{self.port} {{
                bind 127.0.0.1
                etcd {{
                    path /skydns
                    endpoint {' '.join(site.urls)}
                    credentials coredns {PASSWORD}
                    tls {site.authority.path}
                }}
                errors
            }}
            """)
        site.start("coredns", "-conf", path)

    def address(self, name): return addresses(self.port, name)

    def use(self):
        """It tells what is written at once."""
        self.round += 1
        for number in range(1, 6):
            address = f"10.0.{self.round}.{number}"
            self.site.etcdctl("coredns", "put", f"/skydns/org/example/host{number}", json.dumps({"host": address}))
            until(20, lambda: self.address(f"host{number}.example.org") == [address], f"host{number} is not {address}")


class Routes:
    """Traefik before a small server of this script's own."""

    def __init__(self, site):
        self.site, self.port, self.round = site, free_port(), 0
        self.behind = Website(headers={"Content-Length": "0"})
        self.put("services/own/loadBalancer/servers/0/url", f"http://127.0.0.1:{self.behind.server_port}")
        self.put("routers/own/service", "own")
        self.put("routers/own/rule", "Path(`/round0`)")
        site.start(
            "traefik", f"--entrypoints.web.address=127.0.0.1:{self.port}", "--providers.etcd.rootkey=traefik",
            f"--providers.etcd.endpoints={','.join(member.endpoint for member in site.cluster.members)}",
            f"--providers.etcd.tls.ca={site.authority.path}", "--providers.etcd.username=traefik",
            f"--providers.etcd.password={PASSWORD}", "--global.checknewversion=false")

    def put(self, key, value): self.site.etcdctl("traefik", "put", f"traefik/http/{key}", value)

    def status(self, path): return ask(f"http://127.0.0.1:{self.port}/{path}")[0]

    def use(self):
        """It follows three changes of a route, and forgets the old one."""
        for _ in range(3):
            old, self.round = f"round{self.round}", self.round + 1
            until(30, lambda: self.status(old) == 200, f"{old} is not served")
            self.put("routers/own/rule", f"Path(`/round{self.round}`)")
            until(30, lambda: self.status(f"round{self.round}") == 200, f"round{self.round} is not served")
            assert self.status(old) == 404, f"{old} is still served"


class Files:
    """SeaweedFS with its filer."""

    def __init__(self, site):
        self.round, ports = 0, [free_port() for _ in range(3)]
        home = os.path.join(site.folder, "weed")
        os.makedirs(os.path.join(home, ".seaweedfs"))
        os.mkdir(os.path.join(home, "data"))
        servers = ",".join(member.endpoint for member in site.cluster.members)
        site.write("weed/.seaweedfs/filer.toml", f"""
            [leveldb2]
            enabled = false
            [etcd]
            enabled = true
            servers = "{servers}"
            username = "seaweedfs"
            password = "{PASSWORD}"
            key_prefix = "seaweedfs."
            timeout = "10s"
            tls_ca_file = "{site.authority.path}"
            """)
        site.start(
            "seaweedfs", "server", f"-dir={home}/data", "-ip=127.0.0.1", "-filer", "-volume.max=4",
            f"-master.port={ports[0]}", f"-master.port.grpc={free_port()}", f"-volume.port={ports[1]}",
            f"-volume.port.grpc={free_port()}", f"-filer.port={ports[2]}", f"-filer.port.grpc={free_port()}",
            env={**os.environ, "HOME": home})
        self.url = f"http://127.0.0.1:{ports[2]}"
        until(60, lambda: self.put("ready", "1")[0] == 201, "the filer takes no file")

    def put(self, path, text):
        # While it makes room for the first files it lets them wait.
        return ask(f"{self.url}/{path}", text.encode(), "PUT", timeout=60)

    def use(self):
        """Files are written, listed in pages, moved and deleted with their folder."""
        self.round += 1
        folder, names = f"round{self.round}", [f"f{number:03}" for number in range(60)]
        for name in names:
            status, text = self.put(f"{folder}/{name}", name)
            assert status == 201, f"{name} is not written: {status} {text}"
        assert ask(f"{self.url}/moved{self.round}?mv.from=/{folder}", b"", "POST")[0] == 204, "the folder is not moved"
        found, last = [], ""
        while True:
            page = json.loads(ask(f"{self.url}/moved{self.round}/?limit=25&lastFileName={last}",
                                  headers={"Accept": "application/json"})[1])["Entries"]
            if not page:
                break
            found += [entry["FullPath"].rsplit("/", 1)[1] for entry in page]
            last = found[-1]
        assert found == names, f"listed are {found}"
        assert ask(f"{self.url}/moved{self.round}/f031")[1] == "f031", "a file holds something else"
        assert ask(f"{self.url}/moved{self.round}?recursive=true", method="DELETE")[0] == 204, "the folder is not deleted"
        assert ask(f"{self.url}/moved{self.round}/f031")[0] == 404, "a file is left of a deleted folder"


USERS = {"vault": Vault, "coredns": Names, "traefik": Routes, "seaweedfs": Files}


@pytest.fixture(scope="module", params=["synod", "etcd-3.5"])
def site(request):
    if not peers.ensure():
        pytest.skip("there is no etcdctl from PyPI")
    paths = programs.ensure(PACKAGES)
    with tempfile.TemporaryDirectory(prefix="synod-programs-", ignore_cleanup_errors=True) as folder:
        authority = Authority(folder, asks_clients=False, signs=["server", "member"])
        with (Cluster(request.param, 3, encryption=authority, peer_encryption=authority) as cluster,
              contextlib.closing(Site(cluster, authority, folder, paths)) as site):
            yield site


@pytest.mark.parametrize("name", USERS)
def test_the_program_starts(site, name):
    site.program(name)


@pytest.mark.parametrize("name", USERS)
def test_the_program_works(site, name):
    site.program(name).use()


@pytest.mark.parametrize("name", USERS)
def test_the_program_works_after_the_leader_is_killed(site, name):
    program = site.program(name)
    site.leader.kill()
    program.use()


def test_the_other_vault_takes_over_when_the_active_one_is_killed(site):
    print(site.program("vault").lose_active())
