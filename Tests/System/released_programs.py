#!/usr/bin/env python3
"""Programs as they were when a release came out (Tests/Compatibility): they build with the libraries of today, or speak to the
server of today, and do what they did."""

import os
import re
import subprocess
import tempfile

from examples import PythonTerminals
from harness import places
from harness.cells import Cell
from harness.gateway import decode
from harness.report import Report, expect
from harness.servers import free_port, until
from harness.swift_flags import FAST_BUILD
from harness.terminal import Terminal

RELEASED = os.path.join(places.ROOT, "Tests", "Compatibility")
# Shared with the examples: what both depend on takes most of the time.
SCRATCH = os.path.join(places.ROOT, ".build-examples")

# What each says last.
VERDICTS = {
    "CausalChat-0.1.0": "Everybody saw each question before its answers.",
    "TokenRing-0.1.0": "In every snapshot three tokens are there.",
    "Auction-0.2.0": r"after 60 bids all three say that it goes to \d for 20",
    "Bank-0.2.0": r"after a crash all went back to a snapshot, and the bank has .*: 3000",
    "Chat-0.2.0": "everybody saw 3 questions and 9 answers, and no answer before its question",
    "MutualExclusion-0.2.0": "on sockets they enter in turns:( (anna|bob|carol)){9}",
}


def build():
    done = subprocess.run(
        ["swift", "build", "--package-path", RELEASED, "--scratch-path", SCRATCH, *FAST_BUILD], stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=900)
    errors = [line for line in done.stdout.splitlines() if "error:" in line]
    expect(done.returncode == 0, "\n".join(errors) or done.stdout[-2000:])


def run(program):
    done = subprocess.run(
        [os.path.join(SCRATCH, "debug", program)], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120)
    last = (done.stdout.strip().splitlines() or [""])[-1]
    expect(done.returncode == 0, f"exit code {done.returncode}: {last}\n{done.stderr[-2000:]}")
    expect(re.fullmatch(VERDICTS[program], last), f"it says {last!r}")
    return last


def in_python(release, example):
    folder = os.path.join(RELEASED, release)
    return PythonTerminals(example, folder, os.path.join(folder, "proto"))


def auction():
    with in_python("0.2.0", "PythonAuction") as terminals:
        for name in terminals.names:
            terminals.open[name].wait("3 take part")
        for amount in range(1, 21):
            for terminal in terminals.open.values():
                terminal.type(amount)
        bids = []
        for terminal in terminals.open.values():
            for name in terminals.names:
                terminal.wait(f"^{name} 20:")
            bids.append([line for line in terminal.lines if ":" in line])
        expect(len(bids[0]) == 60 and bids[0] == bids[1] == bids[2], "the orders differ")
        return bids[0][-1]


def bank():
    with in_python("0.2.0", "PythonBank") as terminals:
        return [terminal.wait(r"in branches and \d+ on the way: 3000$") for terminal in terminals.open.values()][-1]


def checked_model(program, code, verdict):
    with tempfile.TemporaryDirectory(prefix="synod-released-") as folder:
        done = subprocess.run(
            [os.path.join(SCRATCH, "debug", program), "check"], cwd=folder, capture_output=True, text=True, timeout=120)
    expect(done.returncode == code and re.search(verdict, done.stdout), f"exit code {done.returncode}: {done.stdout}{done.stderr}")


def leader():
    with Cell(1) as cell:
        cell.run("put", "/ls/local/greeting", "good day")
        with Terminal(None, os.path.join(SCRATCH, "debug", "Leader-0.3.0"), "anna", cell.endpoints, cell.cell_endpoints) as anna:
            anna.wait("anna leads")
            gateway = cell.members[0].gateway
            until(30, lambda: [decode(row["value"]) for row in gateway.range("report").get("kvs", [])] == [b"good day from anna"],
                  "the leader has not written its report")


def replicated_map():
    """The Swift program and the Python program replicate one map."""
    first, second = (f"127.0.0.1:{free_port()}" for _ in range(2))
    maps = in_python("0.3.0", "PythonMap")
    try:
        python, _, script, _, _, beside = maps.command("python")
        with Terminal(None, os.path.join(SCRATCH, "debug", "ReplicatedMap-0.3.0"), first) as swift:
            swift.wait("1 take part")
            with Terminal(maps.directory, python, "-u", script, beside, second, first) as other:
                swift.wait("2 take part")
                swift.type("colour green")
                other.type("shape round")
                for terminal in (swift, other):
                    def has_both():
                        terminal.type("")
                        return any(re.fullmatch(r"map: colour \d+ green, shape \d+ round", line) for line in terminal.lines)
                    until(30, has_both, "a map lacks an entry")
    finally:
        maps.__exit__()


def main():
    report = Report("released programs")
    report.check("all build", build)
    for program in VERDICTS:
        report.check(program, run, program)
    report.check("PythonAuction-0.2.0", auction)
    report.check("PythonBank-0.2.0", bank)
    report.check("FlawedLock-0.3.0", checked_model, "FlawedLock-0.3.0", 1, "never both inside: broken after 7 steps")
    report.check("RingElection-0.3.0", checked_model, "RingElection-0.3.0", 0, "at most one leader: holds in every state")
    report.check("Leader-0.3.0", leader)
    report.check("ReplicatedMap-0.3.0 and PythonMap-0.3.0", replicated_map)
    return report.close()


if __name__ == "__main__":
    raise SystemExit(main())
