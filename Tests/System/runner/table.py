"""Every script of Tests/System and Tests/Conformance: how `make test` runs it, or which other target does.

A file Tests/System/test_*.py needs no entry. Without one, it is a stage at the start of the group WAITING.
"""

import functools
import os
import subprocess
from dataclasses import dataclass
from pathlib import Path

from .stages import LIMIT_SECONDS, NETWORK_NAMESPACE, ROOT, Stage

TESTS = ROOT / "Tests"
FAULT_SECONDS = os.environ.get("FAULT_SECONDS") or "25"

# Each area is a pytest marker.
AREAS = {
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
    "libraries": "the Swift libraries, their examples and their compatibility",
    "lab": "the simulator and the lab",
    "docs": "the manual and the help",
    "benchmarks": "the benchmark programs",
    "tooling": "the project's own tools",
    "release": "the tests that need the optimized build, which `make test-release` runs",
    "long": "the stages that `make test` leaves to `make long-tests`",
}


@dataclass(frozen=True)
class Entry:
    name: str
    # The path below Tests, followed by the arguments.
    command: str
    areas: str = ""
    # Stages that name the same resource never run at the same time.
    resource: str | None = None
    # Every server takes the default ports that are free. A script that depends on them therefore runs alone if this user
    # cannot create network namespaces.
    needs_default_ports: bool = False
    # A stage without deadlines can use the CPU time that waiting stages leave.
    has_low_priority: bool = False
    # Replaces the group's time limit.
    limit_seconds: float | None = None

    @property
    def path(self) -> Path:
        return TESTS / self.command.split()[0]

    @property
    def is_native(self) -> bool:
        return self.path.match("test_*.py")

    @property
    def group(self) -> "Group":
        if self.needs_default_ports and not has_namespaces():
            return ALONE
        return next((group for group in GROUPS if self in group.entries), WAITING)

    def stage(self) -> Stage:
        program = ("scripts/pytest", "-q", "--durations=5") if self.is_native else ("python3", "-u")
        priority: tuple[str, ...] = ("nice", "-n", "5") if self.has_low_priority else ()
        command = (*priority, *program, *f"Tests/{self.command}".split())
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
        Entry("examples", "System/examples.py Leader ReplicatedMap", "libraries groups"),
        Entry("installing", "System/installing.py", "packaging"),
        Entry("public-interface", "System/public_interface.py", "libraries"),
        Entry("documented-links", "System/documented_links.py", "docs"),
        Entry("weaving", "System/woven_errors.py", "tooling"),
        Entry("lab-page", "System/lab_page.py", "lab"),
        Entry("lab-serve", "System/lab_serve.py", "lab"),
        Entry("lab-solver", "System/test_lab_solver.py", "lab"),
        Entry("wording", "System/test_wording.py", "docs"),
        Entry("client-package", "System/test_client_package.py", "libraries packaging"),
        Entry("shell-support", "System/test_shell_support.py", "packaging"),
    ])

# These run a compiler or load the machine, and also expect responses in time.
ALONE = Group(
    lanes=1, entries=[
        Entry("released-programs", "System/released_programs.py", "libraries"),
        Entry("stopping", "System/stopping.py", "cluster"),
        Entry("consul-answers", "Conformance/consul_recorded.py", "consul"),
        Entry("control-plane", "Conformance/kubernetes.py --servers synod --pods 30 --objects 300", "etcd long"),
        Entry("faults", f"System/leader_faults.py --seconds {FAULT_SECONDS}", "cluster long"),
    ])

# These wait for most of their time. Without network namespaces, the ports suffice for only six of them at once.
WAITING = Group(
    lanes=3, extra_lanes=2 * (os.cpu_count() or 1), entries=[
        Entry("lock-commands", "System/lock_commands.py", "chubby consul"),
        Entry("benchmarks", "System/test_benchmarks.py", "benchmarks long", resource="load generator", limit_seconds=2400),
        Entry("joining", "System/test_joining.py", "cluster"),
        Entry("manual-tasks", "System/test_manual_tasks.py", "docs"),
        Entry("simulation", "System/simulation.py --protocol-seeds 30", "lab", resource="spare CPU", has_low_priority=True),
        Entry("server-simulation", "System/test_server_simulation.py", "cluster", has_low_priority=True, limit_seconds=3000),
        Entry("console", "System/test_console.py", "operations", limit_seconds=1200),
        Entry("autopilot", "System/test_autopilot.py", "cluster"),
        Entry("new-addresses", "System/test_new_addresses.py", "cluster"),
        Entry("security-transitions", "System/test_security_transitions.py", "cluster security"),
        Entry("zookeeper-kerberos", "System/test_zookeeper_kerberos.py", "zookeeper security"),
        Entry("cluster-operations", "System/cluster_operations.py", "security"),
        Entry("helm-chart", "System/test_helm_chart.py", "packaging cluster long"),
        Entry("zookeeper-takeover", "System/zookeeper_takeover.py", "zookeeper long"),
        Entry("zookeeper-suites", "Conformance/zookeeper_suites.py --part", "zookeeper"),
        Entry("consul-rights", "Conformance/consul_rights.py", "consul security"),
        Entry("etcd-security", "System/etcd_security.py --connections 200 --streams 100", "etcd security"),
        Entry("bad-bytes", "System/bad_bytes.py", "limits"),
        Entry("empty-backup", "System/empty_backup.py", "storage"),
        Entry("chubby", "System/chubby.py", "chubby"),
        Entry("backup", "System/backup.py", "storage"),
        Entry("swift-client", "System/swift_client.py --seconds 10", "libraries chubby"),
        Entry("differential", "Conformance/differential.py", "etcd"),
        Entry("torture", "System/test_torture.py", "cluster storage"),
        Entry("etcdctl", "System/etcdctl_commands.py", "etcd"),
        Entry("documented-commands", "System/documented_commands.py", "docs lab", resource="spare CPU", has_low_priority=True),
        Entry("full-disk", "System/full_disk.py", "storage"),
        Entry("client-suites", "Conformance/client_suites.py --suite etcd3gw", "etcd"),
        Entry("load-generator", "System/load_generator.py", "benchmarks long", resource="load generator"),
        Entry("kubernetes-workload", "System/test_kubernetes_workload.py", "benchmarks long", resource="load generator"),
        Entry("consul-server-port", "System/test_consul_server_port.py", "consul security"),
        Entry("consul-agent-acls", "System/test_consul_agent_acls.py", "consul security"),
        Entry("zookeeper-tools", "Conformance/zookeeper_tools.py", "zookeeper long"),
        Entry("silent-network", "System/silent_network.py", "cluster"),
        Entry("zookeeper-differential", "Conformance/zookeeper_differential.py", "zookeeper"),
        Entry("alert-faults", "System/alert_faults.py", "operations cluster long"),
        Entry("outage-alerts", "System/test_outage_alerts.py", "operations cluster"),
        Entry("admin", "System/test_admin.py", "operations cluster"),
        Entry("admin-without-etcd", "System/test_admin_without_etcd.py", "operations cluster"),
        Entry("consul-agent-state", "System/test_consul_agent_state.py", "consul"),
        Entry("etcd-takeover", "System/etcd_takeover.py", "etcd"),
        Entry("consul-locks", "System/consul_locks.py --clients 60 --locks 8 --seconds 30", "consul long"),
        Entry("consul-configuration", "System/test_consul_configuration.py", "consul"),
        Entry("zookeeper-sessions", "System/zookeeper_sessions.py --sessions 300 --seconds 20", "zookeeper"),
        Entry("consul", "System/consul_clients.py", "consul"),
        Entry("zookeeper-security", "System/zookeeper_security.py", "zookeeper security"),
        Entry("vote-restoration", "System/test_vote_restoration.py", "storage cluster"),
        Entry("snapshots", "System/snapshots.py", "storage etcd"),
        Entry("damaged-directory", "System/damaged_directory.py", "storage"),
        Entry("group-faults", "System/group_faults.py --kinds maps --members 3 --seconds 20", "groups"),
        Entry("moved-members", "System/moved_members.py", "cluster"),
        Entry("released-directories", "System/test_released_directories.py", "storage"),
        Entry("store-repair", "System/test_store_repair.py", "storage cluster"),
        Entry("lagging-follower", "System/test_lagging_follower.py", "storage cluster"),
        Entry("large-store-repair", "System/test_large_store_repair.py", "storage cluster long"),
        Entry("lost-disk", "System/lost_disk.py", "storage cluster"),
        Entry("kubernetes", "System/kubernetes_stream.py --seconds 15 --watches 200", "etcd"),
        Entry("returning-member", "System/test_returning_member.py", "storage cluster consul"),
        Entry("served-apis", "System/served_apis.py", "operations"),
        Entry("membership", "System/membership.py", "cluster"),
        Entry("zookeeper-ensemble", "System/zookeeper_ensemble.py", "zookeeper"),
        Entry("group-members", "System/test_group_members.py", "groups"),
        Entry("watches", "System/watch_guarantees.py", "etcd"),
        Entry("zookeeper-mirror", "System/test_zookeeper_mirror.py", "zookeeper"),
        Entry("zookeeper-histories", "System/zookeeper_histories.py", "zookeeper"),
        Entry("group-package", "System/test_group_package.py", "groups"),
        Entry("group-recovery", "System/test_group_recovery.py", "groups"),
        Entry("group-replacement", "System/test_group_replacement.py", "groups"),
        Entry("store-comparison", "System/test_store_comparison.py", "storage cluster"),
        Entry("lost-routes", "System/lost_routes.py", "cluster"),
        Entry("costly-requests", "System/test_costly_requests.py", "limits"),
        Entry("console-access", "System/test_console_access.py", "operations"),
        Entry("history", "System/test_history.py", "operations cluster"),
        Entry("point-in-time", "System/test_point_in_time.py", "operations storage"),
        Entry("restored-numbers", "System/test_restored_numbers.py", "operations cluster"),
        Entry("encrypted-backups", "System/test_encrypted_backups.py", "operations storage"),
        Entry("s3-client", "System/test_s3_client.py", "operations storage"),
        Entry("exact-undo", "System/test_exact_undo.py", "operations"),
        Entry("migrate-etcd", "System/test_migrate_etcd.py", "etcd operations"),
        Entry("migrate-zookeeper", "System/test_migrate_zookeeper.py", "zookeeper operations long"),
        Entry("migrate-consul", "System/test_migrate_consul.py", "consul operations long"),
        Entry("migrate-faults", "System/test_migrate_faults.py", "etcd cluster long"),
        Entry("cutover", "System/test_cutover.py", "operations"),
        Entry("cutover-programs", "System/test_cutover_programs.py", "operations long"),
        Entry("cutover-faults", "System/cutover_faults.py", "operations cluster long"),
        Entry("migrate-kubernetes", "System/test_migrate_kubernetes.py", "etcd long"),
        Entry("standby", "System/test_standby.py", "operations cluster"),
        Entry("etcd-listeners", "System/test_etcd_listeners.py", "etcd operations"),
        Entry("etcd-37", "System/test_etcd_37.py", "etcd"),
        Entry("zookeeper-39", "System/test_zookeeper_39.py", "zookeeper"),
        Entry("zookeeper-leftovers", "System/test_zookeeper_leftovers.py", "zookeeper"),
        Entry("zookeeper-scaling", "System/test_zookeeper_scaling.py", "zookeeper cluster"),
        Entry("http2-origin", "System/test_http2_origin.py", "security"),
        Entry("chubby-scripts", "System/test_chubby_scripts.py", "chubby"),
        Entry("chubby-proxy", "System/test_chubby_proxy.py", "chubby"),
        Entry("tenant-limits", "System/test_tenant_limits.py", "operations"),
        Entry("scheduled-backups", "System/test_scheduled_backups.py", "operations storage"),
        Entry("packaging", "System/packaging.py", "packaging"),
        Entry("consul-agent", "System/consul_agent.py", "consul"),
        Entry("zookeeper-curator", "Conformance/zookeeper_curator.py", "zookeeper"),
        Entry("consul-checks", "System/consul_checks.py", "consul"),
        Entry("security-settings", "System/security_settings.py", "security"),
        Entry("command-line", "System/command_line.py", "operations", needs_default_ports=True),
        Entry("api-quotas", "System/api_quotas.py", "limits"),
        Entry("consul-waits", "System/consul_waits.py --waits 3000", "consul"),
        Entry("zookeeper-files", "System/zookeeper_files.py", "zookeeper", needs_default_ports=True),
        Entry("group-command", "System/group_command.py", "groups"),
        Entry("consul-import", "System/test_consul_import.py", "consul"),
        Entry("consul-command", "System/consul_command.py", "consul"),
        Entry("resource-limits", "System/resource_limits.py", "limits"),
        Entry("replay-crash", "System/replay_crash.py", "storage"),
        Entry("consul-reload", "System/test_consul_reload.py", "consul"),
        Entry("deleted-files", "System/test_deleted_files.py", "storage"),
        Entry("reference-pages", "System/test_reference_pages.py", "docs"),
        Entry("chubby-load", "System/chubby_load.py", "chubby"),
        Entry("sockets", "System/sockets.py", "operations", needs_default_ports=True),
        Entry("apply-limits", "System/apply_limits.py", "limits"),
        Entry("consul-limits", "System/consul_limits.py", "consul limits"),
        Entry("consul-check-settings", "System/test_consul_check_settings.py", "consul"),
        Entry("consul-keys", "System/test_consul_keys.py", "consul"),
        Entry("consul-sharing", "System/test_consul_sharing.py", "consul"),
        Entry("staged-commands", "System/test_staged_commands.py", "consul"),
        Entry("consul-large-trees", "System/test_consul_large_trees.py", "consul"),
        Entry("setting-forms", "System/test_setting_forms.py", "operations"),
        Entry("discovery", "System/discovery.py", "cluster"),
        Entry("zookeeper-sync", "System/zookeeper_sync.py", "zookeeper"),
        Entry("consul-cli", "System/test_consul_cli.py", "consul"),
        Entry("log-disks", "System/log_disks.py", "storage"),
    ])

# The groups run one after the other. Later ones use the programs that `examples` builds.
GROUPS = [COMPUTING, ALONE, WAITING]
ENTRIES = [entry for group in GROUPS for entry in group.entries]

# Scripts that take too long for `make test`, with the make target that runs each.
LONG_RUNNING = {
    "Conformance/consul_programs.py": "conformance",
    "Conformance/etcd_end_to_end.py": "conformance",
    "Conformance/etcd_programs.py": "conformance",
    "Conformance/patroni.py": "conformance",
    "Conformance/zookeeper_programs.py": "conformance",
    "System/agent_fleet.py": "agent-fleet",
    "System/overload.py": "overload",
    "System/recovery_at_scale.py": "recovery",
    "System/unattended.py": "unattended",
}

# Files that another script runs or imports, with that script.
PARTS = {
    "Conformance/etcd_access.py": "Conformance/differential.py",
    "Conformance/etcd_differential.py": "Conformance/differential.py",
    "Conformance/patroni_pair.py": "Conformance/consul_programs.py",
}


@functools.cache
def has_namespaces() -> bool:
    return subprocess.run(["env", *NETWORK_NAMESPACE, "true"], capture_output=True).returncode == 0


def entry(path: Path) -> Entry | None:
    """The entry of a file, or None if `make test` does not run the file."""
    listed = next((entry for entry in ENTRIES if entry.path == path), None)
    if not listed and path.is_relative_to(TESTS) and path.match("test_*.py"):
        return Entry(path.stem.removeprefix("test_").replace("_", "-"), str(path.relative_to(TESTS)))
    return listed


def position(path: Path) -> tuple[int, int]:
    """The sort key for the tests of a file."""
    for number, group in enumerate(GROUPS):
        for place, listed in enumerate(group.entries):
            if listed.path == path:
                return number, place
    return GROUPS.index(WAITING), -1
