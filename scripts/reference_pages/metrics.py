"""docs/reference/metrics.md: the metrics that a cluster of three members reports, checked against the sources."""

import re
import tempfile
import time
from collections.abc import Iterable
from dataclasses import dataclass, field, replace

from harness.certificates import Authority
from harness.gateway import Gateway
from harness.servers import Cluster, free_port

from . import metric_descriptions
from .inputs import OutOfDate, find, source, sources
from .markdown import document, table

# Some metrics appear only after the first round trip to a peer, or after the store has been measured.
WAIT_SECONDS = 30
MONITOR_PAGE = "Frontends/ZooKeeperDialect/Operators/Monitor/MonitorPage.swift"
PATHS = {"etcd": "/metrics", "zookeeper": "/metrics", "consul": "/v1/agent/metrics?format=prometheus"}
# The sections for the metrics on the etcd API's page, by prefix.
SECTIONS = {
    "etcd_": "Metrics with etcd's names",
    "synod_": "Metrics that etcd does not have",
}
# Prometheus's client libraries define these metrics, so the page lists only their names.
STANDARD = {"grpc_server_": "gRPC metrics, for etcd's calls", "process_": "process metrics"}


@dataclass
class Metric:
    name: str
    type: str = ""
    help: str = ""
    labels: set[str] = field(default_factory=set)


Metrics = dict[str, Metric]


def parse(text: str, metrics: Metrics) -> None:
    """Adds the metrics of a page in Prometheus's text format."""
    for family in re.split(r"(?m)^# HELP ", text)[1:]:
        help_line, type_line, *samples = family.splitlines()
        name, _, description = help_line.partition(" ")
        metric = metrics.setdefault(name, Metric(name, type_line.split()[-1], description))
        metric.labels |= set(re.findall(r'[{,](\w+)="', "\n".join(samples))) - {"le", "quantile"}


def etcd_names() -> dict[str, str]:
    """The name on etcd's page for each of the service's instruments."""
    text = source("Frontends/EtcdDialect/Wire/MetricNames.swift")
    return dict(re.findall(r'"(\w+)":\s*\.init\(\s*"(\w+)"', text))


def consul_names() -> dict[str, str]:
    """Consul's name for each metric, by its name in Prometheus's format."""
    text = "".join(text for text in sources("Frontends/ConsulDialect") if "AgentMetrics" in text and "ClientAgentAPI" not in text)
    names = re.findall(r'"(consul\.[\w.]+)"', text)
    return {name.replace(".", "_"): name for name in names}


def defined() -> dict[str, set[str]]:
    """The names that the sources define for each API's page."""
    writers = "".join(text for text in sources() if re.search("MetricsText|MetricNames|ProcessSample", text))
    etcd = set(re.findall(r'"((?:etcd|grpc_server|process|synod)_\w*[a-z0-9])"', writers))
    runtime = "".join(text for text in sources("Cluster/Runtime") if "ServiceMetric" in text)
    instruments = re.findall(r'\b(?:ServiceMetric\(\s*name:|counter\(|gauge\(|metrics\()\s*"(\w+)"', runtime)
    renamed = etcd_names()
    etcd |= {renamed.get(name, "synod_" + name) for name in instruments}
    monitor = source(MONITOR_PAGE)
    zookeeper = set(re.findall(r'MonitorReading\(\s*"(\w+)",(?!\s*\.text)', monitor))
    # ZooKeeper's page has its own names for a few instruments, and shows the others with the prefix `synod_`.
    own_names = find(MONITOR_PAGE, r"let names = \[([^]]+)\]")
    zookeeper.update(re.findall(r':\s*"(\w+)"', own_names))
    zookeeper |= {
        "synod_" + name for name, on_etcd in renamed.items() if on_etcd != "synod_" + name and f'"{name}"' not in own_names
    }
    return {"etcd": etcd, "zookeeper": zookeeper, "consul": set(consul_names())}


def scrape(authority: Authority) -> dict[str, Metrics]:
    """Reads each API's page on the leader and on the followers, until every metric of the sources has appeared."""
    expected = defined()
    found: dict[str, Metrics] = {api: {} for api in PATHS}
    # Only a server with TLS reports when its certificates expire.
    cluster = Cluster("synod", 3, peer_encryption=authority)
    ports: list[tuple[str, int]] = []
    for member in cluster.members:
        zookeeper, consul = free_port(), free_port()
        member.flags += [f"--zookeeper-metrics-address=127.0.0.1:{zookeeper}", f"--listen-consul=127.0.0.1:{consul}"]
        member.flags += [f"--listen-{name}=127.0.0.1:{free_port()}" for name in ("zookeeper", "consul-dns", "chubby")]
        member.flags += ["--prefix-quota-bytes=etcd:/tenant/=1000000"]
        ports += [("etcd", member.client_port), ("zookeeper", zookeeper), ("consul", consul)]
    with cluster:
        deadline = time.monotonic() + WAIT_SECONDS
        while True:
            for api, port in ports:
                try:
                    status, text = Gateway("127.0.0.1", port).get(PATHS[api])
                except OSError:
                    continue
                if status == 200:
                    parse(text, found[api])
            missing = sorted(name for api in PATHS for name in expected[api] - set(found[api]))
            if not missing or time.monotonic() > deadline:
                break
            time.sleep(0.1)
    if missing:
        raise OutOfDate(
            f"the sources define metrics that no member reported within {WAIT_SECONDS} s: {', '.join(missing)}; "
            "rebuild the binary, or make scripts/reference_pages/metrics.py cause the event that creates them"
        )
    return found


def group_metrics() -> list[Metric]:
    """`synod group` reports these only for a program that has joined a group, so they are read from the source."""
    text = source("Groups/Hosting/Group/GroupNumbers.swift")
    calls = re.findall(r'\bsample\(\s*"(\w+)",[^"]+((?:"[^"]*"[\s+]*)+)\)(\s*\w+\.peer =)?', text)
    if not calls or len(calls) != len(re.findall(r"(?<!func )\bsample\(", text)):
        raise OutOfDate("cannot read every sample of GroupNumbers.swift; update scripts/reference_pages/metrics.py")
    return [
        Metric(
            "synod_group_" + name,
            "counter" if name.endswith("_total") else "gauge",
            "".join(re.findall(r'"([^"]*)"', pieces)),
            {"peer"} if has_peer else set(),
        )
        for name, pieces, has_peer in calls
    ]


def described(metrics: Iterable[Metric], descriptions: dict[str, str]) -> list[Metric]:
    by_name = {metric.name: metric for metric in metrics}
    if different := sorted(by_name.keys() ^ descriptions.keys()):
        raise OutOfDate(
            f"the server and scripts/reference_pages/metric_descriptions.py disagree about {', '.join(different)}"
        )
    return [replace(metric, help=descriptions[name]) for name, metric in by_name.items()]


def series(metric: Metric) -> str:
    return f"`{metric.name}{{{','.join(sorted(metric.labels))}}}`" if metric.labels else f"`{metric.name}`"


def rows(metrics: Iterable[Metric]) -> str:
    """Metrics with the same type and description share a row."""
    groups: dict[tuple[str, str], list[str]] = {}
    for metric in sorted(metrics, key=lambda metric: metric.name):
        groups.setdefault((metric.type, metric.help.replace("|", r"\|")), []).append(series(metric))
    return table(["Metric", "Type", "Description"], ([", ".join(names), *cells] for cells, names in groups.items()))


def etcd_sections(metrics: Metrics) -> list[str]:
    if unplaced := sorted(name for name in metrics if not name.startswith((*SECTIONS, *STANDARD))):
        raise OutOfDate(f"scripts/reference_pages/metrics.py has no section for {', '.join(unplaced)}")
    blocks: list[str] = []
    for prefix, title in STANDARD.items():
        names = ", ".join(series(metrics[name]) for name in sorted(metrics) if name.startswith(prefix))
        blocks.append(f"The server has the standard {title}: {names}.")
    for prefix, title in SECTIONS.items():
        blocks += [f"### {title}: `{prefix}`", rows(metric for name, metric in metrics.items() if name.startswith(prefix))]
    return blocks


def page() -> str:
    with tempfile.TemporaryDirectory(prefix="synod-metrics-") as folder:
        authority = Authority(folder)
        authority.sign("member")
        found = scrape(authority)
    etcd = found["etcd"]
    own = {api: [metric for name, metric in found[api].items() if name not in etcd] for api in ("zookeeper", "consul")}
    renamed = {"synod_" + instrument: name for instrument, name in etcd_names().items()}
    aliases = sorted([f"`{each.name}`", f"`{renamed[each.name]}`"] for each in own["zookeeper"] if each.name in renamed)
    zookeeper = [metric for metric in own["zookeeper"] if metric.name not in renamed]
    dotted = consul_names()
    consul = [replace(metric, name=dotted.get(metric.name, metric.name)) for metric in own["consul"]]
    return document(
        "Metrics",
        "metrics",
        "[Monitoring](../operations/monitoring.md) shows how to scrape the metrics, and which ones to alert "
        "on. A histogram has\n"
        "the series `_bucket`, `_sum` and `_count`. Labels are shown in braces. Each member reports its own values.",
        table(
            ["Process", "Path", "Listener", "Metrics"],
            [
                [
                    "Server",
                    "`/metrics`",
                    "`--listen-client-urls`, `--listen-metrics-urls`",
                    "[Server metrics](#server-metrics)",
                ],
                [
                    "Server",
                    "`/metrics`",
                    "`--zookeeper-metrics-address`, `--zookeeper-admin-address`",
                    "[ZooKeeper metrics](#zookeeper-metrics)",
                ],
                [
                    "Server",
                    "`/v1/agent/metrics`",
                    "`--listen-consul`, `--listen-consul-https`",
                    "[Consul metrics](#consul-metrics)",
                ],
                [
                    "`synod agent`, `synod proxy`",
                    "`/metrics`",
                    "`--listen-metrics`",
                    "`process_*`, `synod_client_*`, `synod_limit*` and `synod_output_*` of the [server metrics](#server-metrics)",
                ],
                ["`synod group`", "`/metrics`", "`--listen-metrics`", "[Group metrics](#group-metrics), `process_*` and `synod_output_*`"],
            ],
        ),
        "## Server metrics",
        *etcd_sections(etcd),
        "## ZooKeeper metrics",
        "These have the names of ZooKeeper's Prometheus provider. The four-letter command `mntr` uses the prefix `zk_`.",
        rows(described(zookeeper, metric_descriptions.ZOOKEEPER)),
        "The same page also has `process_*`, and each `synod_*` server metric for which ZooKeeper has no "
        "name. It shows these\n"
        "server metrics under a different name:",
        table(["Metric", "Same as"], aliases),
        "## Consul metrics",
        "`/v1/agent/metrics` responds with JSON. With `?format=prometheus`, the dots in a name become "
        "underscores, and the page\n"
        "also has `process_*`, `synod_client_connections`, `synod_client_buffered_bytes`, `synod_limit*` and `synod_output_*`.",
        rows(described(consul, metric_descriptions.CONSUL)),
        "A client agent has these gauges instead:",
        table(["Metric", "Description"], [[f"`{name}`", text] for name, text in metric_descriptions.CLIENT_AGENT.items()]),
        "## Group metrics",
        "`synod group` reports these for each [group member](../guides/groups.md) that it hosts. All have the labels\n"
        "`group` and `member`.",
        rows(group_metrics()),
    )
