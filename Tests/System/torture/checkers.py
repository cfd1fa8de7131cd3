"""The safety checks. Each returns a description of every violation that it finds."""

import json
import subprocess
from pathlib import Path

from .history import LockHold, Operation
from .member import Exit


def wrong_values(operations: list[Operation]) -> list[str]:
    """A read returns only a value that a client had begun to write to that key."""
    written = {(op.api, op.key, op.value): op.start for op in operations if op.kind == "write"}
    return [
        f"wrong value: {op.api} returned {op.value[:80]!r} for {op.key} at {op.member}, which no client had written"
        for op in operations
        if op.kind == "read" and op.end is not None and op.value is not None
        and written.get((op.api, op.key, op.value), float("inf")) > op.end]


def lost_writes(operations: list[Operation]) -> list[str]:
    """After a write was acknowledged, no read finds the key missing, or finds a value that the write had replaced."""
    acknowledged: dict[tuple[str, str], list[tuple[float, Operation]]] = {}
    ends: dict[tuple[str, str, str | None], float] = {}
    for op in operations:
        if op.kind == "write" and op.end is not None:
            acknowledged.setdefault((op.api, op.key), []).append((op.end, op))
            ends[op.api, op.key, op.value] = op.end
    violations = []
    for read in operations:
        if read.kind != "read" or read.end is None:
            continue
        written_by = float("-inf") if read.value is None else ends.get((read.api, read.key, read.value), float("inf"))
        for end, write in acknowledged.get((read.api, read.key), []):
            if written_by < write.start and end < read.start:
                violations.append(
                    f"lost write: {read.api} acknowledged {str(write.value)[:40]!r} for {read.key}, and "
                    f"{read.start - end:.2f} s later {read.member} returned {read.value and read.value[:40]!r}")
                break
    return violations


def nonlinearizable(operations: list[Operation], binary: str, file: Path) -> list[str]:
    """Writes the history to the file, and has `synod linearizable` check it."""
    observed = {(op.api, op.key, op.value) for op in operations if op.kind == "read"}
    events: list[tuple[float, dict[str, object]]] = []
    for process, op in enumerate(operations):
        # Values are unique, so a failed write that no read observed can be taken to have had no effect.
        if op.end is None and (op.kind == "read" or (op.api, op.key, op.value) not in observed):
            continue
        is_write = op.kind == "write"
        event: dict[str, object] = {"process": process, "f": "put" if is_write else "get", "key": f"{op.api}/{op.key}"}
        events.append((op.start, {**event, "type": "invoke", "value": op.value if is_write else None}))
        if op.end is not None:
            events.append((op.end, {**event, "type": "ok", "value": op.value or ""}))
    events.sort(key=lambda timed: timed[0])
    with file.open("w") as output:
        output.writelines(json.dumps(event) + "\n" for _, event in events)
    done = subprocess.run([binary, "linearizable", "--model", "kv", str(file)], capture_output=True, text=True)
    if done.returncode == 0:
        return []
    verdict = "not linearizable" if done.returncode == 1 else "no verdict on linearizability"
    return [f"{verdict}: {(done.stdout + done.stderr)[:3000]}"]


def overlapping_holds(holds: list[LockHold]) -> list[str]:
    """Each API's lock has at most one holder at a time."""
    violations = []
    latest: dict[str, LockHold] = {}
    for hold in sorted(holds, key=lambda hold: hold.start):
        earlier = latest.get(hold.api)
        if earlier and hold.start < earlier.end:
            violations.append(
                f"two lock holders: {hold.api} granted the lock to client {hold.client} at {hold.start:.3f}, "
                f"while client {earlier.client} held it until {earlier.end:.3f}")
        if not earlier or hold.end > earlier.end:
            latest[hold.api] = hold
    return violations


def fatal_message(exit: Exit) -> str | None:
    """The line with which the server explained its exit. A process that a signal ended has crashed, whatever it printed."""
    lines = [line for line in exit.last_lines if " fatal " in line or line.startswith("fatal: ")]
    return lines[-1] if lines and exit.code > 0 else None


def silent_exits(exits: list[Exit]) -> list[str]:
    return [
        f"crash or exit without a message: {exit.member} ended with code {exit.code} after {exit.last_lines[-3:]}"
        for exit in exits if not fatal_message(exit)]
