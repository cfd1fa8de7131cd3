"""The markers of each test file in Tests/System and Tests/Conformance, and how it runs beside the others.

A file needs no entry. Without one, it is a stage at the start of the group WAITING.
"""

import functools
import os
import subprocess
from dataclasses import dataclass
from pathlib import Path

from .stages import LIMIT_SECONDS, NETWORK_NAMESPACE, ROOT, Stage

TESTS = ROOT / "Tests"

MARKERS = {
    "etcd": "the etcd API and its clients",
    "zookeeper": "the ZooKeeper API and its clients",
    "consul": "the Consul API and its clients",
    "chubby": "the Chubby cell",
    "cluster": "membership, failover and network faults",
    "storage": "data directories, disks, backups and snapshots",
    "security": "TLS, authentication and permissions",
    "limits": "quotas, resource limits and malformed input",
    "operations": "the command line and the listeners",
    "packaging": "the packages and the files in Packaging",
    "groups": "process groups",
    "libraries": "the Swift libraries and their examples",
    "lab": "the simulator and the lab",
    "docs": "the manual and the help",
    "benchmarks": "the benchmark programs",
    "tooling": "the project's own tools",
    "basic": "the tests that `make test` runs; `make test-more` runs those without this or one of the next two markers",
    "release": "the tests that need the optimized build, which `make test-release` runs",
    "long": "the tests that only `make long-tests` or a target of their own runs",
}


@dataclass(frozen=True)
class Entry:
    # The name of the stage. That of test_lost_disk.py is lost-disk.
    name: str
    markers: str = ""
    # Stages that name the same resource never run at the same time.
    resource: str | None = None
    # Every server takes the default ports that are free. A test that depends on them therefore runs alone if this user
    # cannot create network namespaces.
    needs_default_ports: bool = False
    # A stage without deadlines can use the CPU time that waiting stages leave.
    has_low_priority: bool = False
    # Replaces the group's time limit.
    limit_seconds: float | None = None

    @property
    def group(self) -> "Group":
        if self.needs_default_ports and not has_namespaces():
            return ALONE
        return next((group for group in GROUPS if self in group.entries), WAITING)

    def stage(self, path: Path, selection: tuple[str, ...]) -> Stage:
        priority: tuple[str, ...] = ("nice", "-n", "5") if self.has_low_priority else ()
        command = (*priority, "scripts/pytest", "-q", "--durations=5", *selection, os.path.relpath(path, ROOT))
        # With a low priority, a stage gets as little as a fifth of a core while others are busy.
        limit: float = self.limit_seconds or self.group.limit_seconds * (3 if self.has_low_priority else 1)
        has_own_network = self.group is WAITING and has_namespaces()
        return Stage(self.name, command, limit, resource=self.resource, has_own_network=has_own_network)


@dataclass(frozen=True)
class Group:
    """Stages that may run at the same time. They start in the order of their entries, so the longest come first."""

    entries: list[Entry]
    lanes: int
    # These lanes start a stage only while the machine has idle CPU time.
    extra_lanes: int = 0
    limit_seconds: float = LIMIT_SECONDS


# These keep the CPU busy or run a compiler, and have no tight deadlines.
COMPUTING = Group(
    lanes=2, extra_lanes=1, limit_seconds=1200, entries=[
        Entry("examples", "libraries groups release"),
        Entry("installing", "packaging"),
        Entry("documented-links", "docs basic"),
        Entry("woven-errors", "tooling"),
        Entry("lab-solver", "lab basic"),
        Entry("wording", "docs basic"),
        Entry("client-package", "libraries packaging"),
        Entry("shell-support", "packaging"),
    ])

# These run a compiler or load the machine, and also expect responses in time.
ALONE = Group(
    lanes=1, entries=[
        Entry("stopping", "cluster basic"),
        Entry("consul-recorded", "consul basic"),
        Entry("kubernetes", "etcd long"),
        Entry("leader-faults", "cluster long"),
    ])

# These wait for most of their time. Without network namespaces, the ports suffice for only six of them at once.
WAITING = Group(
    lanes=3, extra_lanes=2 * (os.cpu_count() or 1), entries=[
        Entry("lock-commands", "chubby consul"),
        Entry("alert-rules", "operations", has_low_priority=True),
        Entry("lab-page", "lab"),
        Entry("lab-serve", "lab"),
        Entry("benchmarks", "benchmarks long", resource="load generator", limit_seconds=2400),
        Entry("joining", "cluster basic"),
        Entry("lifecycle", "cluster"),
        Entry("manual-tasks", "docs basic"),
        Entry("simulation", "lab", resource="spare CPU", has_low_priority=True),
        Entry("server-simulation", "cluster release", has_low_priority=True, limit_seconds=3000),
        Entry("console", "operations release", limit_seconds=1200),
        Entry("autopilot", "cluster release"),
        Entry("consul-hashicorp-agents", "consul release"),
        Entry("consul-gossip-sites", "consul release"),
        Entry("rollback", "storage cluster release"),
        Entry("new-addresses", "cluster release"),
        Entry("security-transitions", "cluster security"),
        Entry("zookeeper-kerberos", "zookeeper security"),
        Entry("cluster-operations", "security"),
        Entry("helm-chart", "packaging cluster long"),
        Entry("zookeeper-takeover", "zookeeper long"),
        Entry("zookeeper-suites", "zookeeper release"),
        Entry("consul-rights", "consul security"),
        Entry("every-route", "security"),
        Entry("etcd-security", "etcd security"),
        Entry("bad-bytes", "limits release"),
        Entry("empty-backup", "storage"),
        Entry("chubby", "chubby basic"),
        Entry("backup", "storage release"),
        Entry("swift-client", "libraries chubby release"),
        Entry("differential", "etcd basic"),
        Entry("torture", "cluster storage release"),
        Entry("etcdctl-commands", "etcd basic"),
        Entry("documented-commands", "docs lab", resource="spare CPU", has_low_priority=True),
        Entry("full-disk", "storage release"),
        Entry("client-suites", "etcd"),
        Entry("load-generator", "benchmarks long", resource="load generator"),
        Entry("kubernetes-workload", "benchmarks long", resource="load generator"),
        Entry("consul-successors", "consul cluster"),
        Entry("consul-server-port", "consul security"),
        Entry("consul-agent-acls", "consul security"),
        Entry("zookeeper-tools", "zookeeper long"),
        Entry("silent-network", "cluster release"),
        Entry("lost-quorum", "cluster release"),
        Entry("zookeeper-differential", "zookeeper basic"),
        Entry("alert-faults", "operations cluster long"),
        Entry("outage-alerts", "operations cluster"),
        Entry("admin", "operations cluster basic"),
        Entry("admin-without-etcd", "operations cluster release"),
        Entry("consul-agent-state", "consul"),
        Entry("etcd-takeover", "etcd"),
        Entry("consul-locks", "consul long"),
        Entry("consul-configuration", "consul"),
        Entry("zookeeper-sessions", "zookeeper basic"),
        Entry("consul-clients", "consul basic"),
        Entry("zookeeper-security", "zookeeper security"),
        Entry("vote-restoration", "storage cluster release"),
        Entry("snapshots", "storage etcd release"),
        Entry("damaged-directory", "storage basic"),
        Entry("group-faults", "groups release"),
        Entry("moved-members", "cluster release"),
        Entry("released-directories", "storage basic"),
        Entry("store-repair", "storage cluster release"),
        Entry("lagging-follower", "storage cluster release"),
        Entry("large-store-repair", "storage cluster long"),
        Entry("lost-disk", "storage cluster basic"),
        Entry("kubernetes-stream", "etcd release"),
        Entry("returning-member", "storage cluster consul"),
        Entry("served-apis", "operations basic"),
        Entry("membership", "cluster release"),
        Entry("zookeeper-ensemble", "zookeeper"),
        Entry("group-members", "groups basic"),
        Entry("watch-guarantees", "etcd release"),
        Entry("zookeeper-mirror", "zookeeper"),
        Entry("zookeeper-histories", "zookeeper release"),
        Entry("group-package", "groups"),
        Entry("group-recovery", "groups"),
        Entry("group-replacement", "groups"),
        Entry("store-comparison", "storage cluster"),
        Entry("lost-routes", "cluster"),
        Entry("costly-requests", "limits release"),
        Entry("console-access", "operations"),
        Entry("history", "operations cluster release"),
        Entry("point-in-time", "operations storage release"),
        Entry("restored-numbers", "operations cluster release"),
        Entry("encrypted-backups", "operations storage release"),
        Entry("s3-client", "operations storage"),
        Entry("exact-undo", "operations"),
        Entry("migrate-etcd", "etcd operations release"),
        Entry("migrate-zookeeper", "zookeeper operations long"),
        Entry("migrate-consul", "consul operations long"),
        Entry("migrate-faults", "etcd cluster long"),
        Entry("cutover", "operations release"),
        Entry("cutover-programs", "operations long"),
        Entry("cutover-faults", "operations cluster long"),
        Entry("migrate-kubernetes", "etcd long"),
        Entry("standby", "operations cluster release"),
        Entry("etcd-listeners", "etcd operations"),
        Entry("etcd-37", "etcd"),
        Entry("zookeeper-39", "zookeeper"),
        Entry("zookeeper-leftovers", "zookeeper"),
        Entry("zookeeper-scaling", "zookeeper cluster"),
        Entry("http2-origin", "security"),
        Entry("chubby-scripts", "chubby"),
        Entry("chubby-proxy", "chubby release"),
        Entry("tenant-limits", "operations"),
        Entry("scheduled-backups", "operations storage release"),
        Entry("packaging", "packaging"),
        Entry("consul-agent", "consul basic"),
        Entry("zookeeper-curator", "zookeeper"),
        Entry("consul-checks", "consul"),
        Entry("security-settings", "security"),
        Entry("command-line", "operations basic", needs_default_ports=True),
        Entry("api-quotas", "limits release"),
        Entry("consul-waits", "consul"),
        Entry("zookeeper-files", "zookeeper basic", needs_default_ports=True),
        Entry("group-command", "groups basic"),
        Entry("consul-import", "consul"),
        Entry("consul-command", "consul"),
        Entry("resource-limits", "limits release"),
        Entry("replay-crash", "storage"),
        Entry("consul-reload", "consul"),
        Entry("deleted-files", "storage"),
        Entry("reference-pages", "docs basic"),
        Entry("chubby-load", "chubby"),
        Entry("sockets", "operations", needs_default_ports=True),
        Entry("apply-limits", "limits"),
        Entry("consul-limits", "consul limits"),
        Entry("consul-check-settings", "consul"),
        Entry("consul-keys", "consul"),
        Entry("consul-sharing", "consul"),
        Entry("staged-commands", "consul release"),
        Entry("consul-large-trees", "consul release"),
        Entry("setting-forms", "operations"),
        Entry("discovery", "cluster"),
        Entry("zookeeper-sync", "zookeeper"),
        Entry("consul-cli", "consul basic"),
        Entry("peer-access", "security cluster basic"),
        Entry("consul-rpc", "consul basic"),
        Entry("log-disks", "storage"),
    ])

# The groups run one after the other. Later ones use the programs that `examples` builds.
GROUPS = [COMPUTING, ALONE, WAITING]
ENTRIES = [entry for group in GROUPS for entry in group.entries]


@functools.cache
def has_namespaces() -> bool:
    return subprocess.run(["env", *NETWORK_NAMESPACE, "true"], capture_output=True).returncode == 0


def entry(path: Path) -> Entry:
    name = path.stem.removeprefix("test_").replace("_", "-")
    return next((entry for entry in ENTRIES if entry.name == name), Entry(name))


def position(entry: Entry) -> int:
    """The sort key for the tests of a file."""
    return ENTRIES.index(entry) if entry in ENTRIES else ENTRIES.index(WAITING.entries[0]) - 1
