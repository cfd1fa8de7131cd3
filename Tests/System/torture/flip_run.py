"""`make bit-flips`: trials that change one byte on one member, or one byte in different WAL records of two members.

All trials use one cluster. After a violation, its data directories are kept and a new cluster takes its place.
"""

import collections
import random
import signal
import time
from dataclasses import dataclass, field

from . import checkers, damage, health, wal
from .cluster import Cluster
from .dataset import Dataset
from .filler import fill_wal
from .member import Exit, Member
from .report import Report

FLAGS = ["--snapshot-count=10", "--snapshot-catchup-entries=5"]
# The first of these that a damaged member logs names the outcome of a trial.
OUTCOMES = {
    "memory fault in": "memory fault", "restarting to repair": "repaired while running",
    "repaired the store": "store repaired", "the store is damaged": "store repaired", "Repairing the WAL": "WAL repaired",
    "rewritten from memory": "page rewritten", "corrected a damaged byte": "file corrected", "damaged": "other repair"}
NO_EFFECT = "no repair logged"


@dataclass(frozen=True)
class Settings:
    binary: str
    seed: int
    flips: int
    pairs: int
    recovery_seconds: float


@dataclass
class Trial:
    file: str = "none"
    state: str = "not started"
    flips: list[str] = field(default_factory=list)
    has_trimmed_wal: bool = False
    recovery_seconds: float = 0
    outcome: str = NO_EFFECT


class FlipRun:
    def __init__(self, settings: Settings, report: Report) -> None:
        self.settings, self.report = settings, report
        self.cluster = Cluster(settings.binary, report.folder, FLAGS)
        self.dataset = self._new_dataset()
        self.trials: list[Trial] = []
        self.exits: list[Exit] = []

    def _new_dataset(self) -> Dataset:
        return Dataset(self.cluster.addresses, random.Random(self.settings.seed), self.settings.recovery_seconds)

    def run(self) -> None:
        are_pairs = [False] * self.settings.flips + [True] * self.settings.pairs
        random.Random(self.settings.seed).shuffle(are_pairs)
        try:
            problem = self._bootstrap()
            for number, is_pair in enumerate(are_pairs, 1):
                if problem:
                    break
                if not self._run_trial(number, is_pair):
                    problem = self._replace_cluster(number)
            problem = problem or health.quorum_problem(self.cluster, self.settings.recovery_seconds)
        except KeyboardInterrupt:
            problem = "the run was interrupted"
        self.cluster.stop()
        self.report.violations += [*filter(None, [problem]), *checkers.silent_exits(self.cluster.take_exits())]
        self._summarize()

    def _bootstrap(self) -> str | None:
        self.cluster.start()
        return self._wait_until_healthy() or self.dataset.populate()

    def _replace_cluster(self, number: int) -> str | None:
        self.cluster.stop()
        self.cluster.take_exits()
        for member in self.cluster.members:
            member.disk.data.rename(member.disk.path / f"after-trial-{number}")
        self.dataset = self._new_dataset()
        return self._bootstrap()

    def _run_trial(self, number: int, is_pair: bool) -> bool:
        """Returns whether the trial passed."""
        chance, trial = random.Random(f"{self.settings.seed}/{number}"), Trial()
        log_sizes = {member: member.log_size() for member in self.cluster.members}
        # Every trial adds to the WAL, and halfway through even a short run fills a whole segment, so that it is trimmed.
        is_halfway = number == (self.settings.flips + self.settings.pairs) // 2
        fill_wal(self.cluster.addresses[0], wal.SEGMENT_BYTES if is_halfway else 1)
        problem = (self._damage_two if is_pair else self._damage_one)(trial, chance)
        exits = self.cluster.take_exits()
        violations = self.dataset.take_violations() + checkers.silent_exits(exits)
        violations += [f"no recovery: {problem}"] if problem else []
        logs = "".join(member.log_since(size) for member, size in log_sizes.items())
        repair = next((name for text, name in OUTCOMES.items() if text in logs), NO_EFFECT)
        trial.outcome = "VIOLATION" if violations else repair
        description = f"trial {number}, {trial.state}: {'; '.join(trial.flips)}"
        print(f"{description}: {trial.outcome}, {trial.recovery_seconds:.2f} s", flush=True)
        self.report.violations += [f"{description}: {violation}" for violation in violations[:3]]
        self.trials.append(trial)
        self.exits += exits
        return not violations

    def _damage_one(self, trial: Trial, chance: random.Random) -> str | None:
        member = chance.choice(self.cluster.members)
        stop = chance.choice([None, None, signal.SIGKILL, signal.SIGTERM])
        if problem := self.dataset.update():
            return problem
        if stop:
            member.stop(stop)
        flip = damage.flip_random_byte(member.disk.data, chance)
        trial.file, trial.state = damage.file_kind(flip.path, member.disk.data), "stopped" if stop else "running"
        trial.flips, trial.has_trimmed_wal = [f"{member.name} {flip}"], wal.is_trimmed(member.disk.data)
        if not stop:
            if problem := self._verify(trial, [member]):
                return problem
            # Only a start reads the WAL and the small files. Without one, their damage would carry over to later trials.
            member.stop(chance.choice([signal.SIGKILL, signal.SIGTERM]))
        member.start()
        return self._verify(trial, [member])

    def _damage_two(self, trial: Trial, chance: random.Random) -> str | None:
        """In half of these trials the third member misses the writes, so each damaged record has exactly one intact copy."""
        *pair, third = chance.sample(self.cluster.members, 3)
        is_third_behind = chance.random() < 0.5
        trial.file, trial.state = "log/N.wal", "two stopped, third behind" if is_third_behind else "two stopped"
        if is_third_behind:
            third.stop()
        if problem := self.dataset.update() or (None if is_third_behind else self._wait_until_healthy()):
            return problem
        for member in pair:
            member.stop()
        choices = [
            (first, second) for first, first_values in self._latest_records(pair[0])
            for second, second_values in self._latest_records(pair[1]) if not first_values & second_values]
        if not choices:
            # A member that lagged has logged all the values in one record, or has received them in a checkpoint.
            for member in [*pair, third] if is_third_behind else pair:
                member.start()
            return self._wait_until_healthy() or self._damage_two(trial, chance)
        for member, record in zip(pair, chance.choice(choices), strict=True):
            trial.flips.append(f"{member.name} {damage.flip_in_record(record, chance)}")
        trial.has_trimmed_wal = any(wal.is_trimmed(member.disk.data) for member in pair)
        for member in [*pair, third] if is_third_behind else pair:
            member.start()
        return self._verify(trial, pair)

    def _latest_records(self, member: Member) -> list[tuple[wal.Record, set[str]]]:
        """The WAL records that hold any of the latest values, each with those values."""
        records = [record for segment in wal.segments(member.disk.data)[-2:] for record in wal.records(segment)][-100:]
        contents = [(record, record.read()) for record in records]
        found = [(record, {value for value in self.dataset.latest if value.encode() in data}) for record, data in contents]
        return [(record, values) for record, values in found if values]

    def _verify(self, trial: Trial, damaged: list[Member]) -> str | None:
        """Reads from the damaged members as soon as they respond, and then waits for full health."""
        start = time.monotonic()
        problem = next(filter(None, (self.dataset.read_all(member.host.address) for member in damaged)), None)
        problem = problem or self._wait_until_healthy()
        trial.recovery_seconds = max(trial.recovery_seconds, time.monotonic() - start)
        return problem

    def _wait_until_healthy(self) -> str | None:
        return health.wait_for(
            self.settings.recovery_seconds,
            lambda: health.voter_problem(self.cluster) or health.state_hash_problem(self.cluster))

    def _summarize(self) -> None:
        counts = collections.Counter((trial.file, trial.state, trial.outcome) for trial in self.trials)
        trimmed = collections.Counter((one.file, one.state, one.outcome) for one in self.trials if one.has_trimmed_wal)
        self.report.table(
            f"Outcomes of {len(self.trials)} trials", ["File", "Member", "Outcome", "Trials", "With a trimmed WAL"],
            [[*key, count, trimmed[key]] for key, count in sorted(counts.items())])
        recoveries: dict[str, list[float]] = {}
        for trial in self.trials:
            if trial.outcome != "VIOLATION":
                recoveries.setdefault(f"{trial.state}: {trial.outcome}", []).append(trial.recovery_seconds)
        self.report.recovery_times(
            "Recovery: until all data is read back and three healthy voters have equal hashes", recoveries)
        self.report.exits(self.exits)
