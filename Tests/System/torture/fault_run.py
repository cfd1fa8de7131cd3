"""`make torture`: rounds of faults under load, with checks after each round and at the end of each cluster.

A round starts only when the cluster is healthy, and destroys data on at most one member. Every committed write therefore
keeps an intact copy. A new cluster takes over at regular times, after an alarm, and after a violation that affects the data.
"""

import contextlib
import itertools
import random
import time
from dataclasses import dataclass

from . import checkers, health, unseen_rollback
from .clients import CLIENTS
from .cluster import Cluster
from .faults import FAULTS
from .history import Belief, History, append_records
from .locks.contest import Contest
from .locks.launcher import Launcher
from .locks.overlaps import idle_libraries, two_holders
from .markers import Markers
from .member import Exit, Member
from .network import Host
from .report import Report
from .scenarios import SCENARIOS, Round
from .schedule import GROWN_ONLY, Schedule
from .workload import Workload, read_back

# A member that is down for a few seconds needs a checkpoint.
FLAGS = ["--snapshot-count=200", "--snapshot-catchup-entries=100"]
# The data directories of this many failed clusters are saved.
KEPT_CLUSTERS = 5


@dataclass(frozen=True)
class Settings:
    binary: str
    seed: int
    seconds: float
    kinds: list[str]
    longest_fault_seconds: float
    recovery_seconds: float
    cluster_seconds: float
    request_pause_seconds: float
    server_flags: list[str]
    # The command of each lock library that takes part.
    libraries: dict[str, list[str]]


class FaultRun:
    def __init__(self, settings: Settings, report: Report) -> None:
        self.settings, self.report = settings, report
        self.cluster = Cluster(
            settings.binary, report.folder, [*FLAGS, *settings.server_flags], has_tmpfs="full-disk" in settings.kinds,
            has_clocks="clock" in settings.kinds)
        self.launcher = Launcher(settings.libraries, Host(len(self.cluster.members) + 1), report.folder)
        self.schedule = Schedule(settings.kinds, settings.seed)
        self.start = time.monotonic()
        self.rounds: list[list[str]] = []
        self.recoveries: dict[str, list[float]] = {}
        # These cover all clusters.
        self.history, self.kept_clusters = History(), 0
        self.beliefs: list[Belief] = []
        self.exits: list[Exit] = []
        self.spans: list[tuple[float, float]] = []

    def run(self) -> None:
        try:
            for number in itertools.count(1):
                if not self._run_cluster(number) or (self._is_time_over() and not self.schedule.untried):
                    break
        except KeyboardInterrupt:
            self.report.add_violations("no verdict", ["the run was interrupted"])
        self.cluster.stop()
        self._summarize()

    def _is_time_over(self) -> bool:
        return time.monotonic() - self.start >= self.settings.seconds

    def _run_cluster(self, number: int) -> bool:
        """Returns False if the cluster did not even form."""
        cluster, report, name = self.cluster, self.report, f"cluster-{number}"
        earlier_violations = len(report.violations)
        cluster.erase(self.schedule.is_grown(number))
        print(f"{name}, {'grown from one server' if cluster.is_grown else 'from --initial-cluster'}", flush=True)
        workload = Workload(cluster.addresses, f"{self.settings.seed}/{number}", self.settings.request_pause_seconds)
        try:
            if problem := self._form_cluster(workload):
                report.add_violations(name, [f"no cluster: {problem}"])
                return False
            is_serving = self._run_rounds(workload)
            workload.stop()
            if is_serving and (problem := self._final_problem(workload.history)):
                report.add_violations(name, [f"no recovery: {problem}"])
                is_serving = False
        finally:
            workload.stop()
            self._check_history(name, workload)
        if unseen_rollback.KIND in self.settings.kinds and is_serving:
            self._run_unseen_rollback(random.Random(f"{self.settings.seed}/{number}"))
        cluster.stop()
        self._check_exits(name)
        if len(report.violations) > earlier_violations and self.kept_clusters < KEPT_CLUSTERS:
            self.kept_clusters += 1
            for member in cluster.members:
                if member.disk.data.exists():
                    member.disk.copy(report.folder / name / member.name)
        return True

    def _form_cluster(self, workload: Workload) -> str | None:
        self.cluster.start()
        if problem := health.wait_for(self.settings.recovery_seconds, lambda: health.voter_problem(self.cluster), 0.5):
            return problem
        workload.start()
        return self._wait_for_recovery(workload)

    def _run_rounds(self, workload: Workload) -> bool:
        """Returns whether the cluster is still fit for use."""
        start, is_serving = time.monotonic(), True
        while is_serving:
            is_over = self._is_time_over() or time.monotonic() - start >= self.settings.cluster_seconds
            if (is_over and not self.schedule.untried) or not (drawn := self.schedule.next(self.cluster.is_grown)):
                break
            is_serving = self._run_round(workload, *drawn)
        self.spans.append((start, time.monotonic()))
        return is_serving

    def _run_round(self, workload: Workload, kinds: list[str], chance: random.Random) -> bool:
        cluster, settings, scenario = self.cluster, self.settings, SCENARIOS.get(kinds[0])
        name, leader, checked = f"round-{len(self.rounds) + 1}", cluster.leader(), len(workload.history.operations)
        member = self._choose_member(kinds[0], leader, chance)
        layouts = scenario.layouts if scenario else ("pinned", chance.choice(["roaming", "bystander"]))
        contest = Contest(self.launcher, name, layouts, member, cluster.others(member), member is leader)
        markers = Markers(workload.history, name)
        this = Round(cluster, member, chance, contest, markers, self.launcher.remote_host, settings.recovery_seconds)
        this.expect(contest.wait_for_holders(settings.recovery_seconds))
        contest.start_rivals()
        # The fault meets the sessions at any phase of their renewals.
        time.sleep(chance.uniform(0, settings.longest_fault_seconds / 3))

        began = time.monotonic()
        description = f"{kinds[0]} {scenario.run(this)}" if scenario else self._inject_faults(this, kinds, leader)
        ended = time.monotonic()
        may_stop = bool(scenario and scenario.may_stop_cluster)
        problem = self._wait_for_recovery(workload, may_stop)
        recovery = time.monotonic() - ended
        is_stopped = may_stop and bool(health.corrupt_alarm(cluster))
        violations = [f"no recovery: {problem}"] if problem and not is_stopped else []
        if is_stopped:
            violations += unseen_rollback.stopped_cluster_violations(cluster, markers, settings.recovery_seconds)
        elif any(op.key == markers.key for op in workload.history.operations[checked:]):
            markers.read(cluster.members)
        # A write that is still in flight is not in the history yet. Unlike the other checks, this one needs no such write.
        violations += checkers.lost_writes(workload.history.operations[checked:])

        outcome = "stopped with an alarm" if is_stopped else "never" if problem else f"{recovery:.2f}"
        self._note_round(began, leader, description, ended - began, outcome)
        if not problem and not is_stopped:
            self.recoveries.setdefault(kinds[0] + (" with a second fault" if kinds[1:] else ""), []).append(recovery)
        context = f"{name}, {description}"
        self._check_locks(context, contest)
        self._check_exits(context)
        self.report.add_violations(context, this.problems + violations)
        return not is_stopped and not violations

    def _choose_member(self, kind: str, leader: Member | None, chance: random.Random) -> Member:
        members = self.cluster.members
        if kind == GROWN_ONLY:
            members = members[:1]
        elif kind == "wipe" and self.cluster.is_grown:
            # A second fault could hide the peers from the first member, whose flags name none. It then has to start alone.
            members = members[1:]
        member = chance.choice(members)
        return leader if chance.random() < 0.3 and leader and leader in members else member

    def _inject_faults(self, this: Round, kinds: list[str], leader: Member | None) -> str:
        chance, descriptions = this.chance, []
        this.contest.note_fault()
        with contextlib.ExitStack() as stack:
            for kind in kinds:
                member = self._choose_member(kind, leader, chance) if descriptions else this.member
                descriptions.append(f"{kind} {stack.enter_context(FAULTS[kind](self.cluster, member, chance))}")
            # A clock step takes up to a second to reach the member.
            time.sleep(chance.uniform(1.2 if "clock" in kinds else 0.3, max(1.2, self.settings.longest_fault_seconds)))
        return "; ".join(descriptions)

    def _run_unseen_rollback(self, chance: random.Random) -> None:
        began, leader = time.monotonic(), self.cluster.leader()
        description, violations = unseen_rollback.run(self.cluster, chance, self.settings.recovery_seconds)
        self._note_round(began, leader, f"{unseen_rollback.KIND} {description}", time.monotonic() - began, "not required")
        self.report.add_violations(f"round-{len(self.rounds)}, {unseen_rollback.KIND} {description}", violations)

    def _note_round(self, began: float, leader: Member | None, description: str, seconds: float, recovery: str) -> None:
        # The server logs have the time of day, and the histories have the monotonic clock.
        time_of_day = time.strftime("%H:%M:%S", time.gmtime(time.time() - (time.monotonic() - began)))
        self.rounds.append([
            str(len(self.rounds) + 1), time_of_day, f"{began:.1f}", leader.name if leader else "none", description,
            f"{seconds:.1f}", recovery])
        print("round-{} at {} ({}), leader {}: {} for {} s; recovery (s): {}".format(*self.rounds[-1]), flush=True)

    def _wait_for_recovery(self, workload: Workload, may_stop: bool = False) -> str | None:
        since = time.monotonic()

        def problem() -> str | None:
            if may_stop and health.corrupt_alarm(self.cluster):
                return None
            return (
                workload.progress_problem(since) or health.voter_problem(self.cluster)
                or health.key_hash_problem(self.cluster))

        return health.wait_for(self.settings.recovery_seconds, problem, self.settings.request_pause_seconds)

    def _final_problem(self, history: History) -> str | None:
        """Reads every key back. The members' states are equal, so one member's responses stand for all."""
        cluster, seconds = self.cluster, self.settings.recovery_seconds
        # The sessions of the last round's clients expire meanwhile, and each changes the state.
        if problem := health.wait_for(
            seconds, lambda: health.voter_problem(cluster) or health.state_hash_problem(cluster), 0.5
        ):
            return problem
        for api, make_client in CLIENTS.items():
            keys = sorted({op.key for op in history.operations if op.api == api})
            if problem := read_back(history, api, make_client(cluster.addresses), keys, seconds):
                return problem
        return health.quorum_problem(cluster, seconds)

    def _check_locks(self, context: str, contest: Contest) -> None:
        beliefs, errors = contest.finish(self.settings.recovery_seconds)
        self.beliefs += beliefs
        append_records(self.report.folder / "holders.jsonl", beliefs)
        self.report.add_violations(context, errors + two_holders(beliefs))

    def _check_exits(self, context: str) -> None:
        exits = self.cluster.take_exits()
        self.exits += exits
        self.report.add_violations(context, checkers.silent_exits(exits))

    def _check_history(self, name: str, workload: Workload) -> None:
        history, folder = workload.history, self.report.folder / name
        folder.mkdir()
        history.save(folder)
        self.history.operations += history.operations
        self.history.holds += history.holds
        self.report.add_violations(name, [
            *workload.errors, *checkers.overlapping_holds(history.holds),
            *checkers.nonlinearizable(history.operations, self.settings.binary, folder / "history.jsonl"),
            *checkers.wrong_values(history.operations), *checkers.lost_writes(history.operations)])

    def _summarize(self) -> None:
        report, libraries = self.report, list(self.settings.libraries)
        if self.settings.kinds != [unseen_rollback.KIND]:
            granted = {hold.api for hold in self.history.holds}
            report.add_violations("the whole run", [
                *(f"no progress: {api} never granted its lock" for api in CLIENTS if api not in granted),
                *idle_libraries(self.beliefs, libraries)])
        report.table(
            "Faults", ["Round", "Start (UTC)", "Start (s)", "Leader", "Fault", "Duration (s)", "Recovery (s)"], self.rounds)
        report.recovery_times(
            "Recovery: from the end of a fault to three healthy voters and writes on every API", self.recoveries)
        # Shorter gaps arise from the clients' own pauses.
        report.availability(self.history, self.spans, max(1, 6 * self.settings.request_pause_seconds))
        report.lock_holders(self.beliefs, libraries)
        report.exits(self.exits)
