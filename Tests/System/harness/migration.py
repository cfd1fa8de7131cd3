"""Runs `synod migrate` against the members of a test cluster."""

import json
import subprocess
import threading
import time
from typing import Any

from . import places
from .commands import run_program
from .gateway import Gateway, GatewayError
from .servers import Cluster, Member, until
from .workers import Workers

PATIENCE = 90


def command(member: Member, *words: str) -> list[str]:
    return [places.synod(), "migrate", *words, f"--data-dir={member.directory}"]


def migrate(member: Member, *words: str, code: int | None = 0) -> str:
    """Everything that the command prints."""
    done = run_program(*command(member, *words), timeout=400, code=code)
    return done.stdout + done.stderr


def begin(member: Member, *words: str) -> subprocess.Popen[str]:
    """Runs the command in the background."""
    return subprocess.Popen(
        command(member, *words), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def status(member: Member) -> dict[str, Any]:
    """Empty while the member does not answer or has no migration."""
    text = migrate(member, "status", "--json", code=None)
    return (json.loads(text)["migration"] or {}) if text.startswith("{") else {}


def wait_until_following(member: Member, seconds: float = PATIENCE) -> None:
    def follows() -> bool:
        found = status(member)
        return found.get("phase") == "following" and not found["problem"] and found["lagSeconds"] in (0, 1, 2, 3)

    try:
        until(seconds, follows, "the cluster does not follow")
    except AssertionError as error:
        raise AssertionError(f"{error}: {status(member)}") from None


def start(member: Member, kind: str, addresses: str, *flags: str, seconds: float = PATIENCE) -> None:
    def has_started() -> bool:
        migrate(member, "start", f"--from={kind}", f"--source={addresses}", *flags, code=None)
        return bool(status(member))

    # A new cluster refuses the command until this member has heard the version of every other.
    until(PATIENCE, has_started, "the migration does not start")
    wait_until_following(member, seconds)


class EtcdWriters(Workers):
    """While it is open, one thread for each member puts new keys.

    `acknowledged[side]` has the key, the revision, and the times of the request and the response of each successful put."""

    def __init__(self, pause: float = 0.01, **sides: Cluster) -> None:
        self.pause = pause
        self.acknowledged: dict[str, list[tuple[str, int, float, float]]] = {side: [] for side in sides}
        super().__init__(
            threading.Thread(target=self.write, args=(side, member), daemon=True)
            for side, cluster in sides.items() for member in cluster.members)

    def write(self, side: str, member: Member) -> None:
        gateway, number = Gateway("127.0.0.1", member.client_port, timeout=1), 0
        while not self.is_over.wait(self.pause):
            key, sent, number = f"load/{side}/{member.name}/{number}", time.monotonic(), number + 1
            try:
                revision = gateway.put(key, "x")
            except (OSError, GatewayError):
                continue
            self.acknowledged[side].append((key, revision, sent, time.monotonic()))
        gateway.close()
