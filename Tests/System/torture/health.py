"""Decides whether the cluster has three healthy voters with equal data. It only reads, and gives no operator command."""

import contextlib
import hashlib
import re
import signal
import time
from collections.abc import Callable

from harness.web import exchange
from .clients.base import FAILURES
from .clients.etcd import gateway
from .cluster import Cluster
from .member import ETCD_PORT, Member

# Releases before 0.4 lack these metrics.
HEALTHY_METRICS = {"synod_healthy_voters": 3, "synod_failure_tolerance": 1, "synod_wal_repair_pending": 0}


def wait_for(seconds: float, problem: Callable[[], str | None], pause_seconds: float = 0.1) -> str | None:
    """Waits until there is no problem. Returns the one that remains at the deadline."""
    deadline = time.monotonic() + seconds
    while True:
        try:
            found = problem()
        except FAILURES as error:
            found = repr(error)
        if found is None or time.monotonic() > deadline:
            return found
        time.sleep(pause_seconds)


def member_problem(member: Member) -> str | None:
    try:
        with gateway(member.host.address) as client:
            for path in ("/readyz", "/health"):
                status, text = client.get(path)
                if status != 200:
                    return f"{member.name}: {path} returns {status}: {' '.join(text.split())}"
            client.range("health")
            voters = [one for one in client.call("/v3/cluster/member/list", {})["members"] if not one.get("isLearner")]
            if len(voters) != 3:
                return f"{member.name} lists {len(voters)} voters"
            metrics = client.get("/metrics")[1]
    except FAILURES as error:
        return f"{member.name}: {error!r}"
    for name, expected in HEALTHY_METRICS.items():
        if (found := re.search(rf"^{name} (\S+)", metrics, re.MULTILINE)) and float(found[1]) != expected:
            return f"{member.name}: {found[0]}"
    return None


def voter_problem(cluster: Cluster) -> str | None:
    return next(filter(None, map(member_problem, cluster.members)), None)


def corrupt_alarm(cluster: Cluster) -> str | None:
    """The name of a member that lists the CORRUPT alarm."""
    for member in cluster.members:
        with contextlib.suppress(*FAILURES), gateway(member.host.address) as client:
            alarms = client.call("/v3/maintenance/alarm", {"action": "GET"}).get("alarms", [])
            if any(alarm.get("alarm") == "CORRUPT" for alarm in alarms):
                return member.name
    return None


def unequal(hashes: dict[str, str]) -> str | None:
    return None if len(set(hashes.values())) == 1 else f"the hashes differ: {hashes}"


def key_hash_problem(cluster: Cluster) -> str | None:
    """Compares the history of etcd's keys up to one revision, which works while clients write."""
    hashes: dict[str, str] = {}
    revision = 0
    for member in cluster.members:
        with gateway(member.host.address) as client:
            client.range("health")
            response = client.call("/v3/maintenance/hashkv", {"revision": revision})
        revision = revision or int(response["header"]["revision"])
        hashes[member.name] = str(response.get("hash"))
    return unequal(hashes)


def state_hash(member: Member) -> str:
    """The hash of a backup, which holds the applied slot and every row of all four APIs."""
    response = exchange(f"{member.host.address}:{ETCD_PORT}", "GET", "/synod/backup?stale=true")
    if response.status != 200:
        raise OSError(f"{member.name}: /synod/backup returns {response.status}")
    return hashlib.sha256(response.body).hexdigest()[:16]


def state_hash_problem(cluster: Cluster) -> str | None:
    """Compares the whole state, which is equal only while no client writes."""
    return unequal({member.name: state_hash(member) for member in cluster.members})


def quorum_problem(cluster: Cluster, seconds: float) -> str | None:
    """Proves every vote without trusting the health reports: each pair commits a write while the third member is paused."""
    for paused in cluster.members:
        def write(member: Member = cluster.others(paused)[0]) -> None:
            with gateway(member.host.address) as client:
                client.put("quorum", "", timeout=0.5)

        paused.send_signal(signal.SIGSTOP)
        try:
            if problem := wait_for(seconds, write):
                return f"no write is committed without {paused.name}: {problem}"
        finally:
            paused.send_signal(signal.SIGCONT)
    return None
