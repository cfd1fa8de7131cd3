"""What a stage counted, how that is read from its log, and the summary of a run."""

import re
from collections.abc import Sequence
from dataclasses import dataclass

SLOWEST_SHOWN = 15
EXCERPT_LINES = 40


@dataclass
class Result:
    name: str
    passed: int = 0
    failed: int = 0
    skipped: int = 0
    wall_seconds: float = 0
    # Includes every descendant process that its parent waited for.
    cpu_seconds: float = 0


def counts(log: str) -> tuple[int, int, int]:
    """Passed, failed and skipped tests, from the marks of Swift Testing or else from the last closing line."""

    def lines(pattern: str) -> int:
        return len(re.findall(pattern, log, re.MULTILINE))

    if lines(r"^[✔✘] Test run with"):
        return (lines(r"^✔ Test (?!run with).* passed after"), lines(r"^✘ Test (?!run with).* failed after"),
                lines(r"^[➜↷-] Test .* skipped"))
    closing = re.findall(r"^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$", log, re.MULTILINE)
    passed, failed, skipped = closing[-1] if closing else (0, 0, 0)
    return int(passed), int(failed), int(skipped or 0)


def unfinished(log: str) -> list[str]:
    """The Swift tests that started and did not finish."""
    started = re.findall(r'^◇ Test (".*") started\.$', log, re.MULTILINE)
    finished = re.findall(r'^[✔✘] Test (".*") (?:with .* )?(?:passed|failed) after', log, re.MULTILINE)
    return sorted(set(started) - set(finished))


def traps(log: str) -> list[str]:
    """The messages with which Swift has stopped the process. Its backtrace follows them and is long."""
    return re.findall(r"^.*(?:Fatal error|Precondition failed|Assertion failed|Program crashed).*$", log, re.MULTILINE)


def failure_excerpt(log: str) -> str:
    """The log from its first failure on, without the tests that started or passed. Without a marked failure, its end."""
    lines = [line[:300] for line in log.splitlines() if not line.startswith(("◇", "✔"))]
    first = next((index for index, line in enumerate(lines) if line.startswith(("✘", "E  "))), None)
    return "\n".join(lines[-EXCERPT_LINES:] if first is None else lines[first:first + EXCERPT_LINES])


def summary(results: list[Result], excerpts: Sequence[str] = ()) -> str:
    """The slowest stages, the excerpts, the failed stages, and the closing line `N passed, N failed[, N skipped]`."""
    timed = sorted((result for result in results if result.wall_seconds), key=lambda result: -result.wall_seconds)
    lines = []
    if len(timed) > 1:
        lines.append(f"{'slowest stages':<28}{'wall s':>8}{'CPU s':>8}")
        lines += [f"{one.name:<28}{one.wall_seconds:>8.0f}{one.cpu_seconds:>8.0f}" for one in timed[:SLOWEST_SHOWN]]
    lines += excerpts
    lines += [f"failed: {result.name}" for result in results if result.failed]
    passed, failed, skipped = (sum(getattr(one, kind) for one in results) for kind in ("passed", "failed", "skipped"))
    return "\n".join([*lines, f"{passed} passed, {failed} failed" + (f", {skipped} skipped" if skipped else "")])
