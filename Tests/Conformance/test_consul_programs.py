"""Programs that find each other and keep what they know in Consul, each unmodified, on Synod and on HashiCorp's server.

Vault keeps its secrets there, and which of two is active; Traefik and Prometheus follow the catalog, Traefik also keys;
CoreDNS asks for names; two PostgreSQL under Patroni agree on who leads. On Synod they speak to an agent without data before
three members, of which the leading one is killed every few seconds and started again. Meanwhile the same runs on HashiCorp's
server: when the active Vault or the leading PostgreSQL is killed, another takes over no later here than there, for which both
clusters are left in peace.
"""

import concurrent.futures
import contextlib
import json
import os
import subprocess
import tempfile
import threading
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import pytest
from harness import peers, places, programs
from harness.consul import Agents, Client, Consul
from harness.queries import addresses, ask, soon
from harness.servers import free_port
from harness.web import Website
from patroni_pair import PatroniPair

pytestmark = pytest.mark.long

KINDS = ("synod", "consul")
PACKAGES = {"vault": "vault", "traefik": "traefik", "prometheus": "prometheus", "coredns": "coredns", "postgresql": "postgres"}
VENV = os.path.join(places.ROOT, ".build-python", "venv-patroni-consul")
PATRONI = ["patroni[consul,psycopg3]==4.1.5", "psycopg[binary]"]
# Both ask again every five seconds: who needs one more try is slower.
SLACK_SECONDS = 2.5


class Served(NamedTuple):
    """An agent's clients, its port for names, and what to hold where no member is to be killed."""

    client: Client
    names_port: int
    peace: threading.Lock


class Site(programs.Launcher):
    """An agent, and the programs that were started before it."""

    def __init__(self, served: Served, folder: str, paths: dict[str, str]) -> None:
        super().__init__(folder, paths)
        self.client, self.names_port, self.peace = served
        self.address = f"127.0.0.1:{self.client.port}"

    def register(self, name: str, port: int, **more: Any) -> None:
        self.client.put("agent/service/register", {"Name": name, "Address": "127.0.0.1", "Port": port, **more})


def vault(site: Site) -> float:
    ports = [free_port(), free_port()]
    servers = {}
    for port in ports:
        settings = site.write(f"vault-{port}.hcl", f"""
            storage "consul" {{
              address = "{site.address}"
              path = "vault/"
              session_ttl = "10s"
              lock_wait_time = "5s"
            }}
            listener "tcp" {{
              address = "127.0.0.1:{port}"
              cluster_address = "127.0.0.1:{free_port()}"
              tls_disable = 1
            }}
            api_addr = "http://127.0.0.1:{port}"
            disable_mlock = true
            """)
        servers[port] = site.start("vault", "server", f"-config={settings}")
    first, second = (f"http://127.0.0.1:{port}/v1/" for port in ports)
    soon(60, lambda: ask(first + "sys/init")[0] == 200, "Vault does not answer")
    keys = json.loads(ask(first + "sys/init", {"secret_shares": 1, "secret_threshold": 1}, "PUT", timeout=60)[1])
    token = {"X-Vault-Token": keys["root_token"]}
    for url, status in ((first, 200), (second, 429)):
        soon(60, lambda url=url: ask(url + "sys/unseal", {"key": keys["keys"][0]}, "PUT")[0] == 200, "it stays sealed")
        soon(60, lambda url=url, status=status: ask(url + "sys/health")[0] == status, f"{url} does not become {status}")
    soon(60, lambda: ask(first + "sys/mounts/s", {"type": "kv"}, "POST", token)[0] in (204, 400), "there is no place for secrets")
    for number in range(40):
        soon(60, lambda number=number: ask(first + f"s/many/{number}", {"x": "y" * 500}, "POST", token)[0] == 204, "a secret is refused")
    soon(60, lambda: "active" in site.client.get("health/service/vault?passing")[0]["Service"]["Tags"], "it is not in the catalog")
    with site.peace:
        servers[ports[0]].kill()
        took = soon(120, lambda: ask(second + "sys/health")[0] == 200, "the second does not take over")
    found = json.loads(ask(second + "s/many?list=true", None, "GET", token)[1])["data"]["keys"]
    assert len(found) == 40, f"{len(found)} of 40 secrets are left"
    return took


def traefik(site: Site) -> float:
    port, behind = free_port(), Website("from the site").server_port
    site.start(
        "traefik", "--global.checknewversion=false", "--global.sendanonymoususage=false", f"--entrypoints.web.address=127.0.0.1:{port}",
        "--providers.consulcatalog=true", f"--providers.consulcatalog.endpoint.address={site.address}",
        "--providers.consulcatalog.watch=true", "--providers.consulcatalog.exposedbydefault=false",
        f"--providers.consul.endpoints={site.address}", "--providers.consul.rootkey=traefik")

    def page(host: str) -> tuple[int, str]:
        return ask(f"http://127.0.0.1:{port}/", headers={"Host": host})

    site.register("shop", behind, Tags=["traefik.enable=true", "traefik.http.routers.shop.rule=Host(`shop`)"])
    took = soon(60, lambda: page("shop") == (200, "from the site"), "no route from the catalog")
    for key, value in (("routers/key/rule", "Host(`key`)"), ("routers/key/service", "key"),
                       ("services/key/loadBalancer/servers/0/url", f"http://127.0.0.1:{behind}")):
        site.client.put(f"kv/traefik/http/{key}", value)
    soon(60, lambda: page("key") == (200, "from the site"), "no route from keys")
    site.client.put("agent/service/deregister/shop")
    soon(60, lambda: page("shop")[0] == 404, "the route stays when its service has gone")
    return took


def prometheus(site: Site) -> float:
    port = free_port()
    settings = site.write("prometheus.yml", json.dumps({
        "global": {"scrape_interval": "1s"},
        "scrape_configs": [{
            "job_name": "found",
            "consul_sd_configs": [{"server": site.address, "services": ["measured"], "refresh_interval": "1s"}],
            "relabel_configs": [{"source_labels": ["__meta_consul_service_metadata_team"], "target_label": "team"}]}]}))
    site.start("prometheus", f"--config.file={settings}", f"--storage.tsdb.path={site.folder}/series", f"--web.listen-address=127.0.0.1:{port}")
    site.register("measured", Website("some_metric 42\n").server_port, Meta={"team": "x"})

    def targets() -> list[tuple[str, str]]:
        found = json.loads(ask(f"http://127.0.0.1:{port}/api/v1/targets")[1])["data"]["activeTargets"]
        return [(each["labels"].get("team"), each["health"]) for each in found]

    took = soon(60, lambda: targets() == [("x", "up")], "no target, or without its metadata")
    site.client.put("agent/service/deregister/measured")
    soon(90, lambda: not targets(), "the target stays when its service has gone")
    return took


def coredns(site: Site) -> float:
    port = free_port()
    site.start("coredns", "-conf", site.write(
        "Corefile", f"consul:{port} {{\n  bind 127.0.0.1\n  forward . 127.0.0.1:{site.names_port}\n  cache 1\n}}\n"))
    for number in range(1, 7):
        site.client.put("catalog/register", {
            "Node": f"far{number}", "Address": f"10.44.0.{number}", "Service": {"Service": "far", "Port": 80 + number}})

    took = soon(60, lambda: len(set(addresses(port, "far.service.consul"))) >= 3, "no addresses of the service")
    soon(60, lambda: addresses(port, "far3.node.consul") == ["10.44.0.3"], "not the address of a node")
    return took


def patroni(site: Site) -> float:
    pair = PatroniPair(site, {"consul": {"host": site.address, "register_service": True}})
    soon(120, lambda: pair.which("primary"), "nobody leads")
    soon(120, lambda: pair.which("replica"), "nobody follows")
    soon(60, lambda: len(site.client.get("catalog/service/pair")) == 2, "they are not in the catalog")
    with site.peace:
        soon(60, lambda: pair.which("replica"), "nobody follows any more")
        old = pair.which("primary")[0]
        # Its session lasts from when it was renewed, and not from when it is killed.
        before = pair.status(old)["dcs_last_seen"]
        soon(60, lambda: pair.status(old)["dcs_last_seen"] > before, "the leader renews nothing")
        pair.kill(old)
        return soon(120, lambda: pair.which("primary"), "nobody takes over")


USERS: dict[str, Callable[[Site], float]] = {
    "vault": vault, "traefik": traefik, "prometheus": prometheus, "coredns": coredns, "patroni": patroni}


def trouble(cluster: Agents, over: threading.Event, peace: threading.Lock) -> None:
    """Kills whoever leads, again and again."""
    while not over.wait(9):
        with peace:
            leader = cluster.leader()
            assert leader, "nobody leads"
            leader.kill()
            over.wait(3)
            cluster.start(leader)


@contextlib.contextmanager
def served(kind: str) -> Iterator[Served]:
    peace = threading.Lock()
    if kind == "consul":
        with Consul(3) as cluster:
            yield Served(cluster.members[0].client, cluster.members[0].names_port, peace)
        return
    cluster, port, members_names_port = Agents(3), free_port(), free_port()
    hosts = [f"127.0.0.{number}" for number in (1, 2, 3)]
    for member, host in zip(cluster.members, hosts, strict=True):
        member.flags = [f"--listen-consul={host}:{port}", f"--listen-consul-dns={host}:{members_names_port}"]
    with cluster:
        client, names_port, over = Client(free_port()), free_port(), threading.Event()
        joined = ",".join(f"{host}:{port}" for host in hosts)
        agent = subprocess.Popen(
            [places.synod(), "agent", f"--join={joined}", "--node=here", f"--listen=127.0.0.1:{client.port}",
             f"--listen-dns=127.0.0.1:{names_port}"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        killing = threading.Thread(target=trouble, args=(cluster, over, peace))
        try:
            soon(30, lambda: client.get("catalog/node/here"), "the agent does not join")
            killing.start()
            yield Served(client, names_port, peace)
        finally:
            over.set()
            if killing.ident:
                killing.join()
            agent.kill()
            agent.wait()


def run(kind: str, paths: dict[str, str]) -> dict[str, concurrent.futures.Future[float]]:
    """How long each program waited for what it reports, or how it failed."""

    def use(name: str, agent: Served) -> float:
        with (tempfile.TemporaryDirectory(prefix=f"synod-{name}-", ignore_cleanup_errors=True) as folder,
              contextlib.closing(Site(agent, folder, paths)) as site):
            return USERS[name](site)

    with served(kind) as agent, concurrent.futures.ThreadPoolExecutor(1) as in_turn:
        return {name: in_turn.submit(use, name, agent) for name in USERS}


@pytest.fixture(scope="module")
def took():
    # PostgreSQL does not run as root, and what runs as somebody else must be able to read its Python.
    if not peers.ensure(PATRONI, VENV, python="/usr/bin/python3"):
        pytest.skip("PyPI cannot be reached")
    paths = {**programs.ensure(PACKAGES), "patroni": os.path.join(VENV, "bin", "patroni")}
    with concurrent.futures.ThreadPoolExecutor() as both:
        return dict(both.map(lambda kind: (kind, run(kind, paths)), KINDS))


@pytest.mark.parametrize("name", USERS)
@pytest.mark.parametrize("kind", KINDS)
def test_the_program_works(took, kind, name):
    print(f"{name} on {kind}: {took[kind][name].result():.1f} s")


@pytest.mark.parametrize("name", ["vault", "patroni"])
def test_another_instance_takes_over_no_later_than_on_consul(took, name):
    assert took["synod"][name].result() <= took["consul"][name].result() + SLACK_SECONDS
