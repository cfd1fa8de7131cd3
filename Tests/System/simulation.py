#!/usr/bin/env python3
"""The simulator as a user starts it: seeds with faults of every kind, and the replay of one of them.

    simulation.py [--seeds N] [--protocol-seeds N]

`make simulate` runs 2,000 seeds each that stress the protocol with three and with five voters, and 2,000 that stress
clients and stores; this is a part of them that a test run has time for.
"""

import argparse
import json
import re
import signal
import subprocess

from harness import places
from harness.report import Report, expect


def simulate(*arguments):
    done = subprocess.run(
        [places.synod(), "simulate", *map(str, arguments)], stdin=subprocess.DEVNULL, capture_output=True, text=True,
        timeout=1200)
    return done.returncode, done.stdout


def sweep(processes, seeds):
    code, text = simulate("--processes", processes, "--seeds", seeds)
    expect(code == 0, f"exit code {code}:\n{text}")
    expect(f"{processes} processes, seeds from 1: 0 failures" in text, text)
    return f"{seeds} seeds"


# A Chubby client that a wrong clock misleads is rare, so these short runs inject only the faults that lead to one.
WRONG_CLOCKS = [
    "--faults", "cell-clients,clock-rates,partitions,pauses,clock-jumps,suspensions", "--operations", 150,
    "--seeds", 10, "--from", 130]


def members(seeds):
    code, text = simulate("members", "--seeds", seeds)
    expect(code == 0 and "members, seeds from 1: 0 failures" in text, f"exit code {code}:\n{text}")
    code, clocks = simulate("members", *WRONG_CLOCKS)
    expect(code == 0, f"exit code {code}:\n{clocks}")
    missed = [line.strip() for line in text.splitlines() if line.endswith(": never") and line in clocks.splitlines()]
    expect(not missed, f"no run came by {missed}")
    first, again = (simulate("members", "--seed", 7, "--trace") for _ in range(2))
    expect(first == again and first[1].count("\n") > 1000, "seed 7 has two traces, or a short one")
    return f"{seeds} seeds"


def rare_run(seed):
    code, text = simulate("members", "--seed", seed)
    expect(code == 0, text[-3000:])


def migrations(runs):
    for source in ("--zookeeper", "--consul"):
        code, text = simulate("migration", source, "--runs", runs)
        expect(code == 0, text)
    code, text = simulate("migration", "--runs", runs)
    found = re.search(r"0 failures; (\d+) fences, (\d+) aborted", text)
    expect(code == 0 and found and int(found[1]) > runs and 0 < int(found[2]) < runs, text[-3000:])
    return text.strip()


def multicasts(runs):
    code, text = simulate("multicast", "--runs", runs)
    expect(code == 0, f"exit code {code}:\n{text}")
    found = re.findall(rf"^(\S+): {runs} runs, 0 failures; .* (\d+) crashes, .* at most (\d+) held at once$", text, re.MULTILINE)
    expect(len(found) == text.count("\n") > 10, text)
    idle = [kind for kind, crashes, held in found if int(crashes) <= 5 or int(held) <= 5]
    expect(not idle, f"nothing happens in the runs of {idle}")
    return f"{len(found)} kinds, {runs} seeds each"


def soak():
    """The exit code says that everything arrived, and that no member held more than its windows allow."""
    figures = []
    for count in 600, 3000:
        code, text = simulate("multicast", "--soak", count)
        expect(code == 0, f"exit code {code}:\n{text}")
        figures.append(re.findall(r"^(\S+): .* at most (\d+) held .* (\d+) messages;", text, re.MULTILINE))
        expect(len(figures[-1]) == text.count("\n") > 10, text)
    for (_, _, few), (kind, held, many) in zip(*figures, strict=True):
        expect(int(held) > 10 and int(many) < 6 * int(few), f"{kind}: {held} held, {few} and {many} messages")


def replay(processes, seed):
    first, again = (simulate("--processes", processes, "--seed", seed, "--trace") for _ in range(2))
    expect(first[0] == 0 and first[1].count("\n") > 1000, f"a trace of {first[1].count(chr(10))} lines")
    expect(first == again, f"seed {seed} has two traces")
    return f"{first[1].count(chr(10))} lines"


def as_json():
    code, text = simulate("--processes", 3, "--seeds", 3, "--json")
    found = json.loads(text)
    expect(code == 0 and found["seeds"] == 3 and found["failures"] == [], text)
    expect(found["counts"]["chosen entries"] > 0 and "torn tail repaired" in found["points"], text)
    code, text = simulate("--processes", 3, "--seeds", 3, "--json", "--flaw", "appliesOutOfOrder")
    failure = json.loads(text)["failures"][0]
    expect(code == 1 and f"--seed {failure['seed']} " in failure["replay"], text)
    return failure["rule"]


def interrupted():
    running = subprocess.Popen(
        [places.synod(), "simulate", "--seeds", "1000000", "--json"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
        stderr=subprocess.PIPE, text=True)
    # The first progress says that the sweep is under way; a sweep of so many seeds does not end by itself.
    line = running.stderr.readline()
    expect(" of 1000000 seeds" in line, line)
    running.send_signal(signal.SIGINT)
    text, _ = running.communicate(timeout=60)
    expect(running.returncode == 130, f"exit code {running.returncode}")
    found = json.loads(text)
    expect(found["interrupted"] and 0 < found["seeds"] < 1000000, text)
    return f"{found['seeds']} seeds"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seeds", type=int, default=120, help="of members and of three voters; half as many of five")
    parser.add_argument("--protocol-seeds", type=int, help="replaces --seeds for the voters")
    options = parser.parse_args()
    seeds = options.protocol_seeds or options.seeds
    report = Report("simulation")
    report.check_together([
        ("whole members with faults tell clients nothing wrong", members, options.seeds),
        ("three processes with faults keep every promise", sweep, 3, seeds),
        ("five processes with faults keep every promise", sweep, 5, max(1, seeds // 2)),
        ("multicasts of every kind keep their promises", multicasts, 40),
        ("a long run of multicasts needs no more memory or messages per multicast", soak),
        ("a removed member that was elected unawares gives up the lead when it learns more", rare_run, 12250026),
        ("a repeated write to the cell is not refused for want of room once it took effect", rare_run, 929),
        ("a first member that restarts between a checkpoint and its forming does not leave", rare_run, 12287208),
        ("a member whose WAL lacks slots starts with a fetched store that has them", rare_run, 92003458),
        ("members wait if one is wiped and another, just given its vote back, has a damaged WAL", rare_run, 66000326),
        ("members wait if one is wiped, another has a torn last write and neither knows of the replacement", rare_run, 67002136),
        ("members wait if one that joined later is wiped and another has a torn last write", rare_run, 68009407),
        ("a read that waits through a disk replacement is confirmed by the new disk's promise", rare_run, 73007953),
        ("in a migration only one side accepts writes, and none is lost", migrations, 200),
        ("a seed has the same trace twice", replay, 5, 7),
        ("what was found is there for programs", as_json),
        ("Ctrl-C ends a sweep with what it has found so far", interrupted),
    ])
    return report.close()


if __name__ == "__main__":
    raise SystemExit(main())
