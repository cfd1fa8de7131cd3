"""Injects faults into three real members with clients of all four APIs, and checks what the clients observe.

Run it as `PYTHONPATH=Tests/System python3 -m torture`. SYNOD_BINARY selects the server. The exit code is 0 without a
violation, 1 with one, and 2 if the run cannot start. A seed repeats the choices, but not the timing.
"""

import argparse
import json
import os
import random
import shutil
import sys
import time
from collections.abc import Callable, Collection
from pathlib import Path

from harness import places
from harness.report import Skip

from . import clock, fault_run, flip_run, isolation
from .locks.libraries import LIBRARIES
from .report import Report
from .schedule import KINDS


def list_of(choices: Collection[str]) -> Callable[[str], list[str]]:
    def parse(text: str) -> list[str]:
        names = list(dict.fromkeys(text.split(",")))
        if unknown := set(names) - set(choices):
            raise argparse.ArgumentTypeError(f"unknown name {', '.join(unknown)}; choose from {', '.join(choices)}")
        return names

    return parse


def positive(text: str) -> float:
    if not 0 < float(text) < 1e9:
        raise argparse.ArgumentTypeError(f"{text} is not a positive number of seconds")
    return float(text)


def make_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="torture", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    faults = commands.add_parser("faults", help="rounds of faults under load (make torture)")
    faults.add_argument("--seconds", type=float, default=3600, help="how long to run; each kind runs at least once")
    faults.add_argument("--faults", type=list_of(KINDS), default=KINDS, help=f"any of {','.join(KINDS)} (default: all)")
    faults.add_argument(
        "--clients", type=list_of(LIBRARIES), default=list(LIBRARIES), help=f"any of {','.join(LIBRARIES)} (default: all)")
    faults.add_argument("--skip-missing-clients", action="store_true", help="leave out the clients that cannot be installed")
    faults.add_argument("--cluster-seconds", type=positive, default=600, help="how long one cluster is used (default 600)")
    faults.add_argument(
        "--request-pause", type=positive, default=0.1, help="mean seconds between a client's requests (default 0.1)")
    faults.add_argument("--longest-fault", type=float, default=8, help="most seconds for a short fault (default 8)")
    faults.add_argument(
        "--server-flag", action="append", default=[], metavar="FLAG",
        help="a further flag for all members, as in --server-flag=--election-timeout=1000; may be repeated")
    flips = commands.add_parser("flips", help="trials that each change one byte (make bit-flips)")
    flips.add_argument("--flips", type=int, default=1000, help="trials that damage one member (default 1000)")
    flips.add_argument("--pairs", type=int, default=100, help="trials that damage the WALs of two members (default 100)")
    for command in (faults, flips):
        command.add_argument("--seed", type=int, default=random.SystemRandom().getrandbits(32))
        command.add_argument("--recovery-timeout", type=float, default=60, help="seconds for a recovery (default 60)")
        command.add_argument("--output", type=Path, help="a new directory for the results (default: below .build-torture)")
    return parser


def install_libraries(parser: argparse.ArgumentParser, options: argparse.Namespace) -> dict[str, list[str]]:
    commands = {}
    for name in options.clients:
        try:
            commands[name] = LIBRARIES[name].install()
        except Skip as reason:
            if not options.skip_missing_clients:
                parser.error(f"{reason}: install it, or leave `{name}` out of --clients")
            print(f"notice: {name} is left out: {reason}", flush=True)
    return commands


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
        # The package registries are out of reach from inside the namespaces.
        libraries = install_libraries(parser, options) if options.command == "faults" else {}
        environment = {**os.environ, "TORTURE_IS_ISOLATED": "1", "TORTURE_LIBRARIES": json.dumps(libraries)}
        os.execvpe(command[0], command, environment)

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
            binary, options.seed, options.seconds, options.faults, options.longest_fault, options.recovery_timeout,
            options.cluster_seconds, options.request_pause, options.server_flag,
            json.loads(os.environ["TORTURE_LIBRARIES"])), report)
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
