"""A block-level rollback that no running member can notice, and the checks of a cluster that has stopped with an alarm.

One member is down from before the snapshot, and the member with the latest writes is down when the other two return. Those
two cannot tell this from a run in which the writes never happened, so they serve without them. When the third returns, the
cluster must have those writes after all, or stop. That ends a cluster, so this fault runs after all its other checks.
"""

import random
import subprocess
import time
from pathlib import Path

from . import checkers, health
from .cluster import Cluster
from .history import History
from .markers import Markers

KIND = "rollback-unseen"
# How long an alarm is watched, which must not clear itself.
WATCH_SECONDS = 3


def stopped_cluster_violations(cluster: Cluster, markers: Markers, seconds: float) -> list[str]:
    """Checks a cluster that has raised CORRUPT. It also reads the markers, which the caller's history checks then judge."""
    def accepted_writes() -> str | None:
        accepting = markers.accepting_members(cluster.members)
        return f"writes after the CORRUPT alarm: acknowledged by {', '.join(accepting)}" if accepting else None

    # The alarm needs a moment to reach every member.
    violations = [health.wait_for(seconds, accepted_writes, 1)]
    time.sleep(WATCH_SECONDS)
    markers.read(cluster.members)
    violations.append(violations[0] or accepted_writes())
    if health.wait_for(seconds, lambda: None if health.corrupt_alarm(cluster) else "none", 1):
        violations.append("the CORRUPT alarm has cleared itself")
    return list(dict.fromkeys(filter(None, violations)))


def run(cluster: Cluster, chance: random.Random, seconds: float) -> tuple[str, list[str]]:
    """Returns a description with the outcome, and the violations."""
    member, absent, intact = chance.sample(cluster.members, 3)
    description = f"{member.name}, with {absent.name} down since before the snapshot, and then {intact.name}"
    markers = Markers(History(), "before-unseen-rollback")
    absent.stop()
    with member.frozen():
        member.disk.take_snapshot()
    problem = markers.write([member, intact], seconds)
    intact.stop()
    member.stop()
    member.disk.roll_back(is_block_level=True)
    member.start()
    absent.start()
    # They may refuse these writes. Otherwise they fill the slots of the markers with other values.
    Markers(History(), "after-unseen-rollback").write([member, absent], seconds / 4)
    intact.start()
    if problem:
        return description, [f"no progress: {problem}"]

    def outcome_problem() -> str | None:
        return None if health.corrupt_alarm(cluster) else health.voter_problem(cluster) or health.state_hash_problem(cluster)

    problem = health.wait_for(seconds, outcome_problem, 0.5)
    if health.corrupt_alarm(cluster):
        description, violations = f"{description}: stopped", stopped_cluster_violations(cluster, markers, seconds)
        values = [op.value for op in markers.history.operations if op.kind == "write" and op.end and op.value]
        if not all(_contains(intact.disk.data, value) for value in values):
            violations.append(f"lost write: {intact.name} has discarded the only copy of the acknowledged writes")
    else:
        violations = [f"neither a recovery nor an alarm: {problem}"] if problem else []
        markers.read(cluster.members)
    return description, violations + checkers.lost_writes(markers.history.operations)


def _contains(directory: Path, value: str) -> bool:
    return subprocess.run(["grep", "--recursive", "--quiet", "--fixed-strings", value, directory]).returncode == 0
