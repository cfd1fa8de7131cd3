#!/usr/bin/env python3
"""Draws the headline ratios of docs/reference/benchmarks.md as docs/images/benchmarks.svg.

The chart has every row for three members that has a throughput ratio. Of a range it takes the end that is worse for Synod.
"""

import argparse
import math
from collections.abc import Callable, Iterator
from fractions import Fraction
from html import escape
from pathlib import Path
from typing import NamedTuple

DOCS = Path(__file__).resolve().parent.parent / "docs"
# The page's sections, and their headings in the chart.
SYSTEMS = {"etcd": "etcd 3.7.1", "ZooKeeper": "ZooKeeper 3.9.5", "Consul": "Consul 1.7.3"}
WIDTH, TOP, ROW_HEIGHT, PIXELS_PER_DOUBLING = 840, 112, 22, 48
# The chart has its own background, so it stays readable where the page's theme differs from the system's.
STYLE = """
svg { --paper: #ffffff; --ink: #1f2328; --grid: #d8dee4; --ahead: #0969da; --behind: #bc4c00 }
@media (prefers-color-scheme: dark) {
  svg { --paper: #0d1117; --ink: #e6edf3; --grid: #30363d; --ahead: #58a6ff; --behind: #f0883e }
}
text { font: 13px system-ui, sans-serif; fill: var(--ink, #1f2328) }
line { stroke: var(--grid, #d8dee4) }
.paper { fill: var(--paper, #ffffff) }
.heading { font-weight: 600 }
.parity { stroke: var(--ink, #1f2328) }
.ahead { fill: var(--ahead, #0969da) }
.behind { fill: var(--behind, #bc4c00) }
"""

Row = dict[str, str]


class Panel(NamedTuple):
    title: str
    column: str
    # The x coordinate of a ratio of 1.
    parity: int
    ticks: tuple[float, ...]
    worse: Callable[[list[float]], float]

    def x(self, ratio: float) -> float:
        return round(self.parity + math.log2(ratio) * PIXELS_PER_DOUBLING, 1)


PANELS = (
    Panel("Throughput (higher is better)", "Throughput ratio", 330, (0.5, 1, 2, 4, 8), min),
    Panel("CPU per request (lower is better)", "CPU ratio", 750, (0.125, 0.25, 0.5, 1, 2), max),
)


def table_rows(page: str, section: str) -> Iterator[Row]:
    """The rows of all tables below a second-level heading, by the names of their columns."""
    head: list[str] = []
    for line in page.split(f"\n## {section}\n")[1].split("\n## ")[0].splitlines():
        cells = [cell.strip() for cell in line.split("|")[1:-1]]
        if not cells or not head:
            head = cells
        elif not cells[0].startswith("--"):
            yield dict(zip(head, cells, strict=True))


def text(x: float, y: float, words: str, style: str = "label", anchor: str = "start") -> str:
    return f'<text class="{style}" x="{x:g}" y="{y:g}" text-anchor="{anchor}">{escape(words)}</text>'


def bar(panel: Panel, cell: str, y: int) -> Iterator[str]:
    if not cell:
        yield text(panel.parity - 6, y, "no figure", anchor="end")
        return
    ends = {float(end): end for end in cell.split("–")}
    ratio = panel.worse(list(ends))
    style = "ahead" if panel.worse([ratio, 1]) == 1 else "behind"
    left, right = sorted((panel.x(ratio), panel.parity))
    yield f'<rect class="{style}" x="{left:g}" y="{y - 12}" width="{right - left:.1f}" height="15"/>'
    x, anchor = (right + 5, "start") if ratio >= 1 else (left - 5, "end")
    yield text(x, y, f"{ends[ratio]}×", style, anchor)


def axis(panel: Panel, bottom: int) -> Iterator[str]:
    yield text(panel.x(panel.ticks[2]), TOP - 36, panel.title, "heading", "middle")
    for tick in panel.ticks:
        x, style = panel.x(tick), "parity" if tick == 1 else "grid"
        yield text(x, TOP - 16, f"{Fraction(tick)}×", anchor="middle")
        yield f'<line class="{style}" x1="{x:g}" x2="{x:g}" y1="{TOP - 10}" y2="{bottom}"/>'


def chart(page: str) -> str:
    shapes, y = [], TOP
    for section, name in SYSTEMS.items():
        y += 8
        shapes.append(text(16, y, name, "heading"))
        y += ROW_HEIGHT
        for row in table_rows(page, section):
            if row.get("Throughput ratio") and row.get("Members", "3") == "3":
                shapes.append(text(16, y, f"{row['Request']}, {row['In flight']} in flight"))
                shapes += [shape for panel in PANELS for shape in bar(panel, row[panel.column], y)]
                y += ROW_HEIGHT
    title = "Synod as a multiple of etcd, ZooKeeper and Consul"
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{y}" viewBox="0 0 {WIDTH} {y}" role="img">',
        f"<title>{title}</title>", f"<style>{STYLE}</style>",
        f'<rect class="paper" width="{WIDTH}" height="{y}" rx="8"/>',
        text(16, 26, title, "heading"),
        text(16, 46, "Three members and the load on two cores. The scales are logarithmic. Orange: Synod is behind."),
        *(shape for panel in PANELS for shape in axis(panel, y - 12)), *shapes, "</svg>", ""])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--page", type=Path, default=DOCS / "reference" / "benchmarks.md")
    parser.add_argument("--output", type=Path, default=DOCS / "images" / "benchmarks.svg")
    options = parser.parse_args()
    options.output.write_text(chart(options.page.read_text(encoding="utf-8")), encoding="utf-8")


if __name__ == "__main__":
    main()
