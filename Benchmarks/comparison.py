#!/usr/bin/env python3
"""Whether a build of Synod is slower than an earlier one, and how surely.

    comparison.py FILE…     pools the turns that `bench.py --earlier PROGRAM --json FILE` wrote

A single row varies by a tenth and more from one start of the servers to the next. So the bench is repeated in turns, each
with fresh servers, and the two builds go first alternately. A figure here is the geometric mean, over the turns, of this
build's figure divided by the earlier one's, with the 95 % interval of that mean (Student's t). A mark follows a figure that
is worse by more than 5 %: `!` if its whole interval is, `?` otherwise. Chance alone puts one true ratio in twenty outside
its interval. To see what chance does on a machine, name the same program as the earlier one.
"""

import argparse
import json
import math
import statistics
from collections.abc import Iterator
from typing import Any, NamedTuple

BUILDS = ("synod", "earlier")
MARGIN = 1.05
# The other figures are waits and costs.
MORE_IS_BETTER = {"rate", "reads"}
# A turn has too few requests for these waits, and stolen time is the machine's.
LEFT_OUT = {"p90", "p99.9", "worst", "stolen"}
# The Kubernetes workload reports a reason as text, and the trials of two searches have different rates.
LEFT_OUT |= {"not sustained", "trials"}
# Student's t at 97.5 % for 1 to 10 degrees of freedom.
FIRST_T = (12.706, 4.303, 3.182, 2.776, 2.571, 2.447, 2.365, 2.306, 2.262, 2.228)

Row = tuple[str, ...]


class Estimate(NamedTuple):
    low: float
    ratio: float
    high: float

    def mark(self, column: str) -> str:
        loss, least_loss = (1 / self.ratio, 1 / self.high) if column in MORE_IS_BETTER else (self.ratio, self.low)
        return "!" if least_loss > MARGIN else "?" if loss > MARGIN else ""


def student_t(freedom: int) -> float:
    # Beyond the table the formula is right within 0.01.
    return FIRST_T[freedom - 1] if freedom <= len(FIRST_T) else 1.96 + 2.6 / freedom


def estimate(ratios: list[float]) -> Estimate:
    logarithms = [math.log(ratio) for ratio in ratios]
    mean = statistics.fmean(logarithms)
    if len(ratios) < 2:
        return Estimate(0.0, math.exp(mean), math.inf)
    reach = student_t(len(ratios) - 1) * statistics.stdev(logarithms) / math.sqrt(len(ratios))
    return Estimate(math.exp(mean - reach), math.exp(mean), math.exp(mean + reach))


def pairs(figures: Any, place: Row = ()) -> Iterator[tuple[Row, Any, Any]]:
    """Every place in a turn's figures that has something of both builds."""
    if not isinstance(figures, dict):
        return
    if all(build in figures for build in BUILDS):
        yield place, *(figures[build] for build in BUILDS)
        return
    for name, inner in figures.items():
        yield from pairs(inner, place if name == "cells" else (*place, str(name)))


def ratios(ours: Any, theirs: Any, place: Row) -> Iterator[tuple[Row, float]]:
    """The last name of a place is its column."""
    if isinstance(ours, dict):
        for name in (name for name in ours if name in theirs and name not in LEFT_OUT):
            yield from ratios(ours[name], theirs[name], (*place, str(name)))
    elif isinstance(ours, list):
        yield from ratios(statistics.median(ours), statistics.median(theirs), place)
    elif ours > 0 and theirs > 0:
        yield place, ours / theirs


def estimates(turns: list[dict[str, Any]]) -> dict[Row, dict[str, Estimate]]:
    """{row: {column: estimate}}"""
    found: dict[Row, dict[str, list[float]]] = {}
    for turn in turns:
        for place, ours, theirs in pairs(turn):
            for (*row, column), ratio in ratios(ours, theirs, place):
                found.setdefault(tuple(row), {}).setdefault(column, []).append(ratio)
    return {row: {column: estimate(each) for column, each in columns.items()} for row, columns in found.items()}


def print_table(turns: list[dict[str, Any]]) -> None:
    print(f"this build's figures divided by the earlier one's, over {len(turns)} turns, with 95 % intervals")
    for row, columns in estimates(turns).items():
        cells = (
            f"{column} {each.ratio:.2f} ({each.low:.2f}–{each.high:.2f}){each.mark(column):<1}"
            for column, each in columns.items())
        print(f"{' '.join(row):<39} {' '.join(cells)}".rstrip())


def turns_in(path: str) -> list[dict[str, Any]]:
    try:
        with open(path) as file:
            turns = json.load(file)
    except (OSError, ValueError) as error:
        raise argparse.ArgumentTypeError(f"{path}: {error}") from None
    if not (isinstance(turns, list) and turns and all(any(pairs(turn)) for turn in turns)):
        raise argparse.ArgumentTypeError(f"{path} was not written by bench.py --earlier")
    return turns


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("files", metavar="FILE", type=turns_in, nargs="+")
    print_table([turn for turns in parser.parse_args().files for turn in turns])


if __name__ == "__main__":
    main()
