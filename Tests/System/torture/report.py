"""The Markdown report of a run."""

import collections
import statistics
from collections.abc import Iterable, Sequence
from pathlib import Path

from .checkers import fatal_message
from .clients import CLIENTS
from .history import Belief, History
from .locks.libraries import LIBRARIES
from .locks.overlaps import overlaps
from .member import Exit

LISTED_VIOLATIONS = 50


class Report:
    def __init__(self, title: str, folder: Path) -> None:
        self.title, self.folder = title, folder
        self.violations: list[str] = []
        self._known: set[str] = set()
        self._sections: list[str] = []

    def add_violations(self, context: str, violations: Iterable[str]) -> None:
        """Prints and saves them at once, so that they can be studied while the run continues."""
        violations = list(violations)
        # The check of a cluster's whole history finds the lost writes of its last round again.
        lines = [f"{context}: {text}" for text in violations if not (text.startswith("lost write") and text in self._known)]
        self._known.update(violations)
        if not lines:
            return
        self.violations += lines
        with (self.folder / "violations.txt").open("a") as file:
            file.writelines(line + "\n" for line in lines)
        print(*(f"VIOLATION {line[:500]}" for line in lines[:10]), sep="\n", flush=True)

    def table(self, heading: str, columns: Sequence[str], rows: Iterable[Sequence[object]]) -> None:
        lines = ["| " + " | ".join(map(str, row)) + " |" for row in [columns, ["---"] * len(columns), *rows]]
        self._sections.append(f"## {heading}\n" + "\n".join(lines))

    def recovery_times(self, heading: str, seconds: dict[str, list[float]]) -> None:
        self.table(heading, ["Fault", "Count", "Median (s)", "Longest (s)"], [
            [kind, len(times), f"{statistics.median(times):.2f}", f"{max(times):.2f}"]
            for kind, times in sorted(seconds.items())])

    def availability(self, history: History, spans: list[tuple[float, float]], gap_seconds: float) -> None:
        """Each span is the start and the end of the faults in one cluster."""
        rows = []
        for api in CLIENTS if spans else []:
            operations, gaps = [], []
            for start, end in spans:
                within = [op for op in history.operations if op.api == api and start <= op.start < end]
                writes = sorted(op.end for op in within if op.kind == "write" and op.end and op.end < end)
                gaps += [later - earlier for earlier, later in zip([start, *writes], [*writes, end], strict=True)]
                operations += within
            rows.append([
                api, len(operations), sum(op.end is None for op in operations),
                f"{1 - sum(gap for gap in gaps if gap > gap_seconds) / sum(gaps):.1%}", f"{max(gaps):.2f}",
                sum(hold.api == api for hold in history.holds)])
        self.table(
            f"Availability: the share of time outside gaps of more than {gap_seconds:g} s between acknowledged writes",
            ["API", "Requests", "Failed", "Available", "Longest gap (s)", "Locks held"], rows)

    def lock_holders(self, beliefs: list[Belief], libraries: list[str]) -> None:
        rows = []
        for library in libraries:
            holds = [belief for belief in beliefs if belief.library == library]
            struck = [belief for belief in holds if belief.is_struck]
            rows.append([
                library, len(holds), len(struck), sum(belief.knows_one_member for belief in struck),
                sum(belief.is_ended_by_notice for belief in struck), sum(belief.is_takeover for belief in holds),
                f"{max((overlap.seconds for overlap in overlaps(holds)), default=0):.2f}",
                f"{LIBRARIES[library].allowed_overlap_seconds:g}"])
        self.table("Lock holders: a hold lasts until the client library says that it may be lost", [
            "Client", "Holds", "Struck by a fault", "Struck, knowing one member", "Struck and ended by a notice",
            "Takeovers by a rival", "Longest overlap (s)", "Allowed (s)"], rows)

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
