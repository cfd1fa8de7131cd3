"""The commands with which scripts/test runs builds and Swift tests as stages, and adds up the whole run."""

import argparse
import json
import math
import sys

from . import priority
from .results import Result, failure_excerpt, summary
from .stages import LIMIT_SECONDS, LOGS, Run, Stage


def run(stage: Stage) -> int:
    started = Run(stage)
    print(started.report(), flush=True)
    return 1 if started.wait().failed else 0


def close(pytest_exit_code: int) -> int:
    results = [Result(**json.loads(path.read_text(encoding="utf-8"))) for path in sorted(LOGS.glob("*.json"))]
    # pytest could not be installed, crashed, or did not get to run its stages.
    if pytest_exit_code != 0 and not any(result.failed for result in results):
        results.append(Result("pytest", failed=1))
    # A viewer of CI output may show only its end.
    excerpts: list[str] = []
    for result in results:
        log = LOGS / f"{result.name}.log"
        if result.failed and log.exists():
            excerpts += [f"=== the failures of {result.name}", failure_excerpt(log.read_text(encoding="utf-8", errors="replace"))]
    print(summary(results, excerpts))
    return 1 if any(result.failed for result in results) else 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(dest="verb", required=True)
    parser.set_defaults(nice=0)
    commands.add_parser("make", help="make a target").add_argument("target")
    stage = commands.add_parser("stage", help="run a command that runs tests")
    stage.add_argument("--nice", type=int, default=0, help="lower the CPU priority by 1 to 19, in a new session")
    stage.add_argument("--limit", type=float, default=LIMIT_SECONDS, help="the time limit in seconds")
    stage.add_argument("name")
    stage.add_argument("command", nargs=argparse.REMAINDER)
    commands.add_parser("close", help="print the summary of all stages").add_argument("pytest_exit_code", type=int)
    options = parser.parse_args()
    if options.nice:
        priority.lower(options.nice)
    if options.verb == "make":
        print(f"=== making {options.target}", flush=True)
        return run(Stage(options.target, ("make", "--no-print-directory", options.target), math.inf, is_build=True))
    if options.verb == "stage":
        return run(Stage(options.name, tuple(options.command), options.limit))
    return close(options.pytest_exit_code)


if __name__ == "__main__":
    sys.exit(main())
