"""Injects faults into three real members with clients of all four APIs, and checks what the clients observe.

Run it as `PYTHONPATH=Tests/System python3 -m torture`. SYNOD_BINARY selects the server. The exit code is 0 without a
violation, 1 with one, and 2 if the run cannot start. A seed repeats the choices, but not the timing.
"""

import argparse
import os
import random
import shutil
import sys
import time
from pathlib import Path

from harness import places

from . import clock, fault_run, flip_run, isolation
from .faults import FAULTS
from .report import Report


def fault_kinds(text: str) -> list[str]:
    kinds = list(dict.fromkeys(text.split(",")))
    if unknown := set(kinds) - set(FAULTS):
        raise argparse.ArgumentTypeError(f"unknown kind {', '.join(unknown)}; choose from {', '.join(FAULTS)}")
    return kinds


def make_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="torture", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    faults = commands.add_parser("faults", help="rounds of faults under load (make torture)")
    faults.add_argument("--seconds", type=float, default=3600, help="how long to run; each kind runs at least once")
    faults.add_argument("--faults", type=fault_kinds, default=list(FAULTS), help=f"any of {','.join(FAULTS)} (default: all)")
    faults.add_argument("--longest-fault", type=float, default=8, help="seconds that a fault lasts at most (default 8)")
    flips = commands.add_parser("flips", help="trials that each change one byte (make bit-flips)")
    flips.add_argument("--flips", type=int, default=1000, help="trials that damage one member (default 1000)")
    flips.add_argument("--pairs", type=int, default=100, help="trials that damage the WALs of two members (default 100)")
    for command in (faults, flips):
        command.add_argument("--seed", type=int, default=random.SystemRandom().getrandbits(32))
        command.add_argument("--recovery-timeout", type=float, default=60, help="seconds for a recovery (default 60)")
        command.add_argument("--output", type=Path, help="a new directory for the results (default: below .build-torture)")
    return parser


def main() -> int:
    parser = make_parser()
    options, binary = parser.parse_args(), places.synod()
    has_clocks = options.command == "faults" and "clock" in options.faults
    if not binary:
        parser.error("there is no server binary: run `make release` or set SYNOD_BINARY")
    if has_clocks and not clock.library():
        parser.error("clock steps need Debian's libfaketime: install it, or leave `clock` out of --faults")
    if options.output and options.output.exists():
        parser.error(f"{options.output} already exists")
    # The program starts itself again in new namespaces, where it is the first process.
    if os.environ.get("TORTURE_IS_ISOLATED") != "1" or os.getpid() != 1:
        if not isolation.is_available():
            parser.error("cannot create namespaces: this needs iproute2, and root or unprivileged user namespaces")
        command = [*isolation.namespace_command(), sys.executable, "-m", "torture", *sys.argv[1:]]
        os.execvpe(command[0], command, {**os.environ, "TORTURE_IS_ISOLATED": "1"})

    name = f"{options.command}-{time.strftime('%Y%m%d-%H%M%S')}"
    folder = (options.output or Path(places.ROOT, ".build-torture", name)).resolve()
    folder.mkdir(parents=True)
    report = Report(f"torture {options.command}, seed {options.seed}", folder)
    print(f"{report.title}, {binary}", flush=True)
    run: fault_run.FaultRun | flip_run.FlipRun
    if options.command == "faults":
        if has_clocks:
            clock.prepare()
        run = fault_run.FaultRun(fault_run.Settings(
            binary, options.seed, options.seconds, options.faults, options.longest_fault, options.recovery_timeout), report)
    else:
        run = flip_run.FlipRun(
            flip_run.Settings(binary, options.seed, options.flips, options.pairs, options.recovery_timeout), report)
    run.run()
    if not report.violations:
        for member in run.cluster.members:
            shutil.rmtree(member.disk.data)
    return report.finish()


if __name__ == "__main__":
    sys.exit(main())
