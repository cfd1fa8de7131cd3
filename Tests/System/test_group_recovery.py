"""The counter and the bank of Examples/PythonRecovery through kills, power cuts, lost disks and partitions.

SYNOD_GROUP_SECONDS sets how long the faults last, and SYNOD_GROUP_SEED which are drawn.
"""

import contextlib
import os
import random
import shutil
import signal
import subprocess
import threading
import time
from collections import Counter

import pytest
from harness import places
from harness.certificates import Authority
from harness.group_network import Network
from harness.group_replicas import Replicas
from harness.servers import until
from harness.terminal import Terminal

NAMES = ["anna", "bob", "carol"]
SECONDS = float(os.environ.get("SYNOD_GROUP_SECONDS", "25"))
PATIENCE = 120
# Writes each line at once, so that the sidecar's log cannot split it.
LINE_BUFFERED = (
    "import runpy, sys; sys.stdout.reconfigure(line_buffering=True, write_through=False); "
    "del sys.argv[0]; runpy.run_path(sys.argv[0])")


class Machines:
    def __init__(self, replicas, network, script, mark):
        """`mark` is in the lines by which a program shows progress."""
        self.replicas, self.network, self.script, self.mark = replicas, network, script, mark
        self.seeds = [f"{network.address(member)}:7000" for member in range(3)]
        self.current, self.lives = [None] * 3, []
        shutil.copy(os.path.join(places.ROOT, "Examples", "PythonRecovery", script), replicas.directory)

    def start(self, member):
        terminal = Terminal(
            self.replicas.directory, *self.network.inside(member), "env", f"SYNOD_BINARY={places.synod()}", self.replicas.python,
            "-c", LINE_BUFFERED, self.script, NAMES[member], self.seeds[member], *self.seeds)
        self.current[member] = self.replicas.keep(NAMES[member], terminal)
        self.lives.append(terminal)

    def start_all(self):
        for member, terminal in enumerate(self.current):
            if terminal is None or terminal.process.poll() is not None:
                self.start(member)

    def sidecars(self, member):
        found = subprocess.run(["pgrep", "--parent", str(self.current[member].process.pid)], capture_output=True, text=True)
        return [int(line) for line in found.stdout.split()]

    def kill(self, *members, only_sidecar=False):
        """Stops all the processes before it kills any, so that none reacts to the end of another."""
        programs = [] if only_sidecar else [self.current[member].process.pid for member in members]
        for pid in programs:
            os.kill(pid, signal.SIGSTOP)
        sidecars = [pid for member in members for pid in self.sidecars(member)]
        for number in (signal.SIGSTOP, signal.SIGKILL):
            for pid in sidecars + programs:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, number)
        for member in [] if only_sidecar else members:
            self.current[member].kill()

    def count(self, text):
        return sum(text in line for life in self.lives for line in life.lines)

    def progress(self):
        """Restarts programs that have ended, and waits until each has made progress."""
        def marks():
            self.start_all()
            return {life: sum(self.mark in line for line in life.lines) for life in self.current}

        before = marks()
        until(PATIENCE, lambda: all(count >= before.get(life, 0) + 2 for life, count in marks().items()), "a member makes no progress")

    def strike(self):
        """Returns how often each fault was drawn."""
        draw, faults = random.Random(int(os.environ.get("SYNOD_GROUP_SEED", "1"))), Counter()
        end, kinds = time.monotonic() + SECONDS, []
        while time.monotonic() < end or not faults["power cut"]:
            kinds = kinds or draw.sample(["kill", "kill two", "power cut", "sidecar", "partition", "lost disk"], 6)
            kind, member = kinds.pop(), draw.randrange(3)
            faults[kind] += 1
            if kind == "lost disk":
                # The other disks must have caught up, as a group tolerates only a minority of lost ones.
                self.network.heal()
                self.progress()
            if kind == "partition":
                self.network.part([draw.randrange(3) for _ in NAMES])
            else:
                count = {"kill two": 2, "power cut": 3}.get(kind, 1)
                self.kill(*[(member + offset) % 3 for offset in range(count)], only_sidecar=kind == "sidecar")
            if kind == "lost disk":
                shutil.rmtree(self.replicas.directory / f"{NAMES[member]}.state")
            time.sleep(draw.uniform(0, 3))
            self.start_all()
            if draw.random() < 0.5:
                self.network.heal()
            time.sleep(draw.uniform(0, 3))
            if kind == "lost disk" or draw.random() < 0.5:
                self.network.heal()
                self.progress()
        self.network.heal()
        return dict(faults)


@pytest.fixture
def machines(tmp_path, request):
    if os.geteuid() != 0 or not shutil.which("ip"):
        pytest.skip("network namespaces need root and the program ip")
    script, mark, number = request.param
    with contextlib.closing(Network(number, 3)) as network, Replicas(tmp_path) as replicas:
        started = Machines(replicas, network, script, mark)
        yield started
        started.kill(*(member for member in range(3) if started.current[member].process.poll() is None))


def use_counter(machines, member, history, is_over):
    """Adds 1 or reads, one operation at a time. An operation is its kind, its start, its end and its result."""
    while not is_over.wait(0.02):
        terminal, is_read = machines.current[member], random.random() < 0.3
        since, start, result = len(terminal.lines), time.monotonic(), None
        if terminal.process.poll() is not None:
            continue
        with contextlib.suppress(AssertionError, OSError):
            terminal.type("" if is_read else 1)
            line = terminal.wait("^(count|failed): ", since, seconds=3600)
            if line.endswith("nothing was changed"):
                continue
            result = int(line.split()[1]) if line.startswith("count") else None
        history.append((is_read, start, time.monotonic(), result))


@pytest.mark.parametrize("machines", [("counter.py", "count:", 210)], indirect=True)
def test_the_counter_is_linearizable_and_loses_nothing(machines, tmp_path):
    Authority(str(tmp_path), "ca", signs=NAMES)
    machines.start_all()
    history, is_over = [], threading.Event()
    clients = [threading.Thread(target=use_counter, args=(machines, member, history, is_over), daemon=True) for member in range(3)]
    for client in clients:
        client.start()
    try:
        machines.progress()
        faults = machines.strike()
        machines.progress()
    finally:
        is_over.set()
    for client in clients:
        client.join(PATIENCE)
    since = len(machines.current[0].lines)
    machines.current[0].type("")
    final = int(machines.current[0].wait("^count: ", since).split()[1])

    added = [result for is_read, _, _, result in history if not is_read and result is not None]
    unknown = sum(not is_read and result is None for is_read, _, _, result in history)
    assert len(set(added)) == len(added) and max(added) <= final <= len(added) + unknown
    known = [each for each in history if each[3] is not None]
    by_end, returned, highest = sorted(known, key=lambda each: each[2]), 0, 0
    for is_read, start, _, result in sorted(known, key=lambda each: each[1]):
        while by_end[returned][2] < start:
            returned, highest = returned + 1, max(highest, by_end[returned][3])
        assert result >= highest + (not is_read)
    assert not machines.count("Traceback")
    print(f"{faults}: {len(added)} additions and {len(known) - len(added)} reads; {unknown} unknown, of which {final - len(added)} applied")


@pytest.mark.parametrize("machines", [("branch.py", "total:", 211)], indirect=True)
def test_the_bank_keeps_its_money(machines, tmp_path):
    machines.start_all()
    machines.progress()

    rollbacks = machines.count("continuing with")
    machines.current[1].process.terminate()
    assert machines.current[1].process.wait(PATIENCE) == 0
    machines.progress()
    machines.network.part([0, 0, 1])
    machines.current[0].wait("removed: carol")
    machines.network.heal()
    machines.progress()
    assert machines.count("continuing with") == rollbacks + 1, "only the restarted branch loads a state"

    faults = machines.strike()
    machines.progress()
    totals = [line for life in machines.lives for line in life.lines if line.startswith("total:")]
    assert [line for line in totals if not line.startswith("total: 3000,")] == []
    assert not machines.count("Traceback")
    machines.kill(0, 1, 2)
    kept = max((list((tmp_path / f"{name}.state" / "bank").glob("snapshot-*-*-*[!w]")) for name in NAMES), key=len)
    assert 1 <= len(kept) <= 4
    listing = subprocess.check_output([places.synod(), "group", "snapshot", kept[0].parent.parent], text=True)
    assert sum(int(line.split('"')[1]) for line in listing.splitlines() if line.endswith('"')) == 3000, listing
    print(f"{faults}: {len(totals)} snapshots, {machines.count('rolled the program back')} rollbacks")
