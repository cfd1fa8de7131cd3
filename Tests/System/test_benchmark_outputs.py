"""What the benchmarks generate is current: the chart of the manual, and the order of the binary's functions."""

import re
import subprocess
import sys
from pathlib import Path

import pytest
from harness import places

ROOT = Path(places.ROOT)
CHART = ROOT / "Benchmarks/chart.py"


def run(*command):
    return subprocess.check_output(command, text=True, timeout=180)


@pytest.mark.release
def test_the_release_has_its_hot_functions_together():
    listed = set((ROOT / "Packaging/function-order.txt").read_text().partition("# Start and load")[0].splitlines())
    rows = (line.split() for line in run("nm", "--defined-only", places.synod()).splitlines())
    # They span 2.5 MiB, with sections of libraries that the linker cannot split, and 13 MiB without the order.
    own = re.compile(r"\$s(7Runtime|7Replica|6Member|12Coordination|11EtcdDialect|9LMDBStore)")
    addresses = sorted(int(row[0], 16) for row in rows if len(row) == 3 and row[2] in listed and own.match(row[2]))
    assert addresses[len(addresses) * 9 // 10] - addresses[len(addresses) // 10] < 5 << 20


def test_the_chart_matches_the_page(tmp_path):
    run(sys.executable, CHART, "--output", tmp_path / "chart.svg")
    committed = (ROOT / "docs" / "images" / "benchmarks.svg").read_text()
    assert (tmp_path / "chart.svg").read_text() == committed, "run Benchmarks/chart.py"


def test_the_chart_follows_the_page(tmp_path):
    page = (ROOT / "docs" / "reference" / "benchmarks.md").read_text()
    (tmp_path / "page.md").write_text(re.sub(r"(?m)^(\| lease get \| 1 \|) [\d.]+", r"\1 0.123", page))
    run(sys.executable, CHART, "--page", tmp_path / "page.md", "--output", tmp_path / "chart.svg")
    assert re.search(r'<text class="behind"[^>]*>0\.123×', (tmp_path / "chart.svg").read_text())
