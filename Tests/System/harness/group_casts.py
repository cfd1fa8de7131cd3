"""The programs that are members in test_group_faults.py, and what must hold of each kind in the end."""

import os
import shutil
import subprocess
import time
from collections.abc import Callable
from contextlib import suppress

from . import peers, places
from .group_network import Network
from .report import Skip, expect
from .terminal import Terminal

MEMBER = os.path.join(places.ROOT, "Benchmarks", "Groups", ".build", "release", "group-member")
SWIFT_MAP = os.path.join(places.ROOT, ".build-examples", "debug", "ReplicatedMap")
PYTHON = os.path.join(places.ROOT, ".build-python", "venv-group")
PACKAGE = os.path.join(places.ROOT, "Python")
ORDERS = {"views": "fifo", "views-causal": "causal", "sequencer": "sequencer", "agreed": "agreed"}


def python_package(directory: str) -> str:
    """Lets scripts in the directory import synod_groups. Returns the Python that has gRPC."""
    if not peers.ensure(["grpcio==1.86.1", "grpcio-tools==1.86.0"], PYTHON):
        raise Skip("no gRPC for Python")
    os.symlink(os.path.join(PACKAGE, "synod_groups"), os.path.join(directory, "synod_groups"))
    return os.path.join(PYTHON, "bin", "python3")


class Cast:
    """Each start of a member is a life, of one process or two."""

    def __init__(self, network: Network, directory: str) -> None:
        self.network, self.directory = network, directory
        self.addresses = [f"{network.address(member)}:7000" for member in range(len(network.spaces))]
        self.running: list[list[Terminal]] = [[] for _ in self.addresses]

    def run(self, member: int, *command: object) -> Terminal:
        self.running[member].append(Terminal(self.directory, *self.network.inside(member), *command))
        return self.running[member][-1]

    def kill(self, member: int) -> None:
        for terminal in self.running[member]:
            terminal.kill()
        self.running[member] = []

    def work(self) -> None:
        """Called a few times a second."""


class Recorders(Cast):
    """They multicast numbers and write down what they see. Without a state the judge of simulated groups reads that; with
    one the state says which multicasts went into it."""

    def __init__(self, network: Network, directory: str, kind: str, rate: float, until: float) -> None:
        if not os.path.exists(MEMBER):
            raise Skip("Benchmarks/Groups was not built")
        super().__init__(network, directory)
        self.has_state, self.kind = kind.startswith("state-"), kind.removeprefix("state-")
        order = self.kind.removesuffix("-uniform")
        self.flags = ["--order", ORDERS[order], "--rate", rate, "--until", until, "--seeds", ",".join(self.addresses)]
        self.flags += ["--uniform"] * (order != self.kind) + ["--state"] * self.has_state
        self.until, self.records, self.programs = until, [], [MEMBER]

    def start(self, member: int) -> None:
        name = f"m{member}-{len(self.records)}"
        self.records.append(os.path.join(self.directory, name))
        open(self.records[-1], "w").close()
        program = self.programs[len(self.records) % len(self.programs)]
        self.run(member, program, "--name", name, "--listen", self.addresses[member], "--record", name, *self.flags)

    def finish(self, supervise: Callable[[], None]) -> str:
        while time.time() < self.until - 5:
            supervise()
            time.sleep(0.2)
        for (terminal,) in self.running:
            code = terminal.process.wait(timeout=self.until - time.time() + 60)
            expect(code == 0, "a member has ended with an error:\n" + "\n".join(terminal.lines[:20]))
        lives = {}
        for record in self.records:
            with open(record) as file:
                lives[os.path.basename(record)] = [line.split() for line in file if not line.startswith("delivers")]
        told = [sum(line[:1] == [word] for lines in lives.values() for line in lines) for word in ("yields", "lost")]
        return f"{self.judge_states(lives) if self.has_state else self.judge()}; {told[0]} yields, {told[1]} told of a loss"

    def judge(self) -> str:
        judged = subprocess.run(
            [places.synod(), "simulate", "multicast", "--kind", self.kind, "--judge", ",".join(self.records)],
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        expect(judged.returncode == 0, judged.stdout)
        return judged.stdout.strip()

    def judge_states(self, lives: dict[str, list[list[str]]]) -> str:
        def said(name: str, word: str) -> list[list[str]]:
            return [line[1:] for line in lives[name] if line[:1] == [word]]

        for name in lives:
            expect(not said(name, "again"), f"{name} delivers twice or out of order: {said(name, 'again')[:3]}")
        last = [name for name in lives if said(name, "ends")]
        views, states = [said(name, "view")[-1] for name in last], [said(name, "state")[0] for name in last]
        expect(views == views[:1] * len(self.addresses) and len(views[0]) == 1 + len(last), f"the last views are {views}")
        expect(states == states[:1] * len(last), "the states differ in the end")
        stretches = [word.split(":") for word in states[0]]
        for name in last:
            known = [stretch[1:] for stretch in stretches if stretch[0] == name] + said(name, "lost")
            there = {number for first, end in known for number in range(int(first), int(end) + 1)}
            untold = sorted(set(range(1, len(said(name, "sends")) + 1)) - there)
            expect(not untold, f"{name} was not told that {untold[:5]} are lost")
        return f"one state of {sum(int(end) - int(first) + 1 for _, first, end in stretches)} multicasts"


class Maps(Cast):
    """The replicated maps of Examples, in Swift and in Python by turns. Whatever was typed at one that lives to the end is in
    the map of all, also where its group has yielded."""

    def __init__(self, network: Network, directory: str) -> None:
        if not os.path.exists(SWIFT_MAP):
            raise Skip("Examples/ReplicatedMap was not built")
        super().__init__(network, directory)
        self.python = python_package(directory)
        shutil.copy(os.path.join(places.ROOT, "Examples", "PythonMap", "replicated_map.py"), directory)
        self.typed: list[list[str]] = [[] for _ in self.addresses]
        self.lives = self.keys = 0

    def start(self, member: int) -> None:
        self.lives += 1
        self.typed[member] = []
        addresses = [self.addresses[member], *self.addresses]
        if self.lives % 2:
            self.run(member, SWIFT_MAP, *addresses)
        else:
            self.run(member, places.synod(), "group").wait("^Serving groups")
            self.run(member, self.python, "-u", "replicated_map.py", "127.0.0.1:7100", *addresses)

    def work(self) -> None:
        for member, terminals in enumerate(self.running):
            if terminals:
                self.keys += 1
                self.typed[member].append(f"k{self.keys}")
                self.type(terminals[-1], f"k{self.keys} typed at {member}\nshared {self.keys}")

    def type(self, terminal: Terminal, text: str) -> None:
        # A program that has found no group in time has ended, and is started again.
        with suppress(BrokenPipeError):
            terminal.type(text)

    def finish(self, supervise: Callable[[], None]) -> str:
        end = time.monotonic() + 90
        while True:
            supervise()
            for *_, terminal in self.running:
                self.type(terminal, "")
            time.sleep(1)
            wanted = {key for keys in self.typed for key in keys}
            maps = [([""] + [line for line in each[-1].lines if line.startswith("map:")])[-1] for each in self.running]
            missing = wanted - {entry.split()[0] for entry in maps[0].removeprefix("map:").split(",") if entry.strip()}
            if maps[0] and maps == maps[:1] * len(maps) and not missing:
                return f"one map of {maps[0].count(',') + 1} keys, of {self.keys} typed at {self.lives} lives"
            expect(time.monotonic() < end, f"maps of {[one.count(',') + 1 for one in maps]}, without {sorted(missing)[:5]}")
