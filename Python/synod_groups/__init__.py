"""Process groups, ordered multicast and consistent snapshots through the `synod group` sidecar."""

from .console import input_lines, run
from .errors import CommandError, GroupError, ReplicaError
from .group import Group, View
from .membership import Member
from .program import Program, RecordedProcess, Snapshot
from .replica import Replica
from .sidecar import TLS

__all__ = [
    "TLS", "CommandError", "Group", "GroupError", "Member", "Program", "RecordedProcess", "Replica", "ReplicaError",
    "Snapshot", "View", "input_lines", "run",
]
