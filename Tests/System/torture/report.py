"""The Markdown report of a run."""

import collections
import statistics
from collections.abc import Iterable, Sequence
from pathlib import Path

from .checkers import fatal_message
from .clients import CLIENTS
from .history import History
from .member import Exit

LISTED_VIOLATIONS = 50


class Report:
    def __init__(self, title: str, folder: Path) -> None:
        self.title, self.folder = title, folder
        self.violations: list[str] = []
        self._sections: list[str] = []

    def table(self, heading: str, columns: Sequence[str], rows: Iterable[Sequence[object]]) -> None:
        lines = ["| " + " | ".join(map(str, row)) + " |" for row in [columns, ["---"] * len(columns), *rows]]
        self._sections.append(f"## {heading}\n" + "\n".join(lines))

    def recovery_times(self, heading: str, seconds: dict[str, list[float]]) -> None:
        self.table(heading, ["Fault", "Count", "Median (s)", "Longest (s)"], [
            [kind, len(times), f"{statistics.median(times):.2f}", f"{max(times):.2f}"]
            for kind, times in sorted(seconds.items())])

    def availability(self, history: History, start: float, end: float) -> None:
        rows = []
        for api in CLIENTS:
            operations = [op for op in history.operations if op.api == api and start <= op.start < end]
            writes = sorted(op.end for op in operations if op.kind == "write" and op.end and op.end < end)
            gaps = [later - earlier for earlier, later in zip([start, *writes], [*writes, end], strict=True)]
            rows.append([
                api, len(operations), sum(op.end is None for op in operations),
                f"{1 - sum(gap for gap in gaps if gap > 1) / (end - start):.1%}", f"{max(gaps):.2f}",
                sum(hold.api == api for hold in history.holds)])
        self.table(
            "Availability: the share of time outside gaps of more than 1 s between acknowledged writes",
            ["API", "Requests", "Failed", "Available", "Longest gap (s)", "Locks held"], rows)

    def exits(self, exits: list[Exit]) -> None:
        """Lists the exits after which the supervisor restarted a member."""
        messages = [(fatal_message(exit) or "no message").split("fatal", 1)[-1].strip(": ")[:200] for exit in exits]
        self.table("Exits", ["Message", "Count"], collections.Counter(messages).most_common())

    def finish(self) -> int:
        """Writes and prints the report, and returns the exit code."""
        verdict = f"Violations: {len(self.violations)}\n" + "".join(
            f"\n- {violation}" for violation in self.violations[:LISTED_VIOLATIONS])
        text = "\n\n".join([f"# {self.title}", *self._sections, f"## Result\n{verdict}"])
        (self.folder / "report.md").write_text(text + "\n")
        print(f"\n{text}\nThe report, the histories and the server logs are in {self.folder}", flush=True)
        return 1 if self.violations else 0
