"""`make torture`: rounds of faults under load, followed by the checks.

A round starts only when the cluster is healthy, and destroys data on at most one member. Every committed write therefore
keeps an intact copy.
"""

import contextlib
import random
import time
from collections.abc import Iterator
from dataclasses import dataclass

from . import checkers, health
from .clients import CLIENTS
from .cluster import Cluster
from .faults import FAULTS, OVERLAPPING
from .report import Report
from .workload import Workload, read_back

# A member that is down for a few seconds needs a checkpoint.
FLAGS = ["--snapshot-count=200", "--snapshot-catchup-entries=100"]


@dataclass(frozen=True)
class Settings:
    binary: str
    seed: int
    seconds: float
    kinds: list[str]
    longest_fault_seconds: float
    recovery_seconds: float


class FaultRun:
    def __init__(self, settings: Settings, report: Report) -> None:
        self.settings, self.report = settings, report
        self.cluster = Cluster(
            settings.binary, report.folder, FLAGS, has_tmpfs="full-disk" in settings.kinds,
            has_clocks="clock" in settings.kinds)
        self.workload = Workload(self.cluster.addresses, settings.seed)
        self.rounds: list[list[str]] = []
        self.recoveries: dict[str, list[float]] = {}

    def run(self) -> None:
        self.cluster.start()
        self.workload.start()
        problem = self._wait_for_recovery()
        start = time.monotonic()
        try:
            problem = problem or self._inject_faults(start)
        except KeyboardInterrupt:
            problem = "the run was interrupted"
        end = time.monotonic()
        self.workload.stop()
        if problem := problem or self._final_problem():
            self.report.violations.append(f"no recovery: {problem}")
        self.cluster.stop()
        self._check(start, end)

    def _schedule(self) -> Iterator[tuple[list[str], random.Random]]:
        """Each pass has every kind once. A round draws from its own generator, so timing cannot shift later rounds."""
        chance, kinds = random.Random(self.settings.seed), self.settings.kinds
        while True:
            for kind in chance.sample(kinds, len(kinds)):
                second = [other for other in OVERLAPPING if other in kinds and other != kind]
                overlaps = second and chance.random() < 0.3
                yield [kind, chance.choice(second)] if overlaps else [kind], random.Random(chance.getrandbits(64))

    def _inject_faults(self, start: float) -> str | None:
        for kinds, chance in self._schedule():
            began = time.monotonic() - start
            if began >= self.settings.seconds and len(self.rounds) >= len(self.settings.kinds):
                break
            leader, descriptions = self.cluster.leader(), []
            with contextlib.ExitStack() as stack:
                for kind in kinds:
                    member = chance.choice(self.cluster.members)
                    if chance.random() < 0.3 and leader:
                        member = leader
                    descriptions.append(f"{kind} {stack.enter_context(FAULTS[kind](self.cluster, member, chance))}")
                # A clock step takes up to a second to reach the member.
                time.sleep(chance.uniform(1.2 if "clock" in kinds else 0.3, max(1.2, self.settings.longest_fault_seconds)))
            ended = time.monotonic()
            problem = self._wait_for_recovery()
            recovery = time.monotonic() - ended
            self.rounds.append([
                f"{began:.1f}", leader.name if leader else "none", "; ".join(descriptions), f"{ended - start - began:.1f}",
                "never" if problem else f"{recovery:.2f}"])
            print("{} s, leader {}: {} for {} s; recovery (s): {}".format(*self.rounds[-1]), flush=True)
            if problem:
                return f"after {'; '.join(descriptions)}: {problem}"
            self.recoveries.setdefault(kinds[0] + (" with a second fault" if kinds[1:] else ""), []).append(recovery)
            time.sleep(chance.uniform(0, self.settings.longest_fault_seconds / 3))
        return None

    def _wait_for_recovery(self) -> str | None:
        since = time.monotonic()
        return health.wait_for(self.settings.recovery_seconds, lambda: (
            self.workload.progress_problem(since) or health.voter_problem(self.cluster)
            or health.key_hash_problem(self.cluster)))

    def _final_problem(self) -> str | None:
        """Reads every key back. The members' states are equal, so one member's responses stand for all."""
        cluster, history, seconds = self.cluster, self.workload.history, self.settings.recovery_seconds
        if problem := health.wait_for(seconds, lambda: health.voter_problem(cluster) or health.state_hash_problem(cluster)):
            return problem
        for api, make_client in CLIENTS.items():
            keys = sorted({op.key for op in history.operations if op.api == api})
            if problem := read_back(history, api, make_client(cluster.addresses), keys, seconds):
                return problem
        return health.quorum_problem(cluster, seconds)

    def _check(self, start: float, end: float) -> None:
        history, report, exits = self.workload.history, self.report, self.cluster.take_exits()
        history.save(report.folder)
        report.violations += [
            *self.workload.errors, *checkers.silent_exits(exits), *checkers.overlapping_holds(history.holds),
            *checkers.nonlinearizable(history.operations, self.settings.binary, report.folder / "history.jsonl"),
            *checkers.wrong_values(history.operations), *checkers.lost_writes(history.operations),
            *(f"no progress: {api} never granted its lock" for api in set(CLIENTS) - {hold.api for hold in history.holds})]
        report.table("Faults", ["Start (s)", "Leader", "Fault", "Duration (s)", "Recovery (s)"], self.rounds)
        report.recovery_times(
            "Recovery: from the end of a fault to three healthy voters and writes on every API", self.recoveries)
        report.availability(history, start, end)
        report.exits(exits)
