"""Evaluates the shipped alert rules with promtool, on metrics that are scraped from real members."""

import http.client
import json
import re
import subprocess
import tempfile
import time
from pathlib import Path

from . import places
from .web import exchange

RULES = Path(places.ROOT, "Packaging/alerts.yaml")
Samples = dict[str, float]


def scrape(endpoint: str) -> Samples:
    """The samples that the rules use, and `up` as Prometheus adds it."""
    try:
        page = exchange(endpoint, "GET", "/metrics", timeout=5).body.decode()
    except (OSError, http.client.HTTPException):
        return {"up": 0}
    used = set(re.findall(r"\w+", RULES.read_text()))
    return {"up": 1} | {series: float(value) for series, name, value in re.findall(r"(?m)^((\w+).*) (\S+)$", page) if name in used}


def firing(before: list[Samples], after: list[Samples], rules: Path = RULES, job: str = "synod") -> set[str]:
    """The alerts that fire when the members have gone from one state to the other, and stayed there for 15 minutes."""
    inputs = []
    for number, (old, new) in enumerate(zip(before, after, strict=True)):
        for series in old | new:
            name, _, labels = series.rstrip("}").partition("{")
            values = [f"{old[series]:f}" if series in old else "_", f"{new[series]:f}x15" if series in new else "stale"]
            inputs.append({"series": f'{name}{{job="{job}",instance="{number}",{labels}}}', "values": " ".join(values)})
    # promtool prints a result only if it is unexpected, so this expects none.
    query = {"expr": 'count by (alertname) (ALERTS{alertstate="firing"})', "eval_time": "16m", "exp_samples": []}
    test = {"interval": "1m", "input_series": inputs, "promql_expr_test": [query]}
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
        json.dump({"rule_files": [str(rules)], "tests": [test]}, file)
        file.flush()
        done = subprocess.run(["promtool", "test", "rules", file.name], capture_output=True, text=True, timeout=120)
    names = set(re.findall(r'alertname="(\w+)"', done.stdout + done.stderr))
    assert bool(names) == bool(done.returncode), done.stdout + done.stderr
    return names


class Monitor:
    """Watches a cluster as Prometheus and an operator do. Creating it waits until the cluster raises no alert."""

    def __init__(self, endpoints: list[str]) -> None:
        self.endpoints = endpoints
        deadline = time.monotonic() + 90
        while True:
            self.healthy = [scrape(endpoint) for endpoint in endpoints]
            # The disk of the machine that runs the test may really be nearly full.
            alerts = firing(self.healthy, self.healthy) - {"SynodDiskFillsUp"}
            if not alerts and all(samples["up"] for samples in self.healthy):
                return
            assert time.monotonic() < deadline, f"a healthy cluster is not scraped, or raises {alerts}"
            time.sleep(1)

    def expect(self, alert: str, check: str | None = None, culprit: str = "", directory: str = "", enter=()) -> None:
        """Waits until the alert fires, and the first finding of the member in `directory` is `check` and names the culprit."""
        doctor = [*enter, places.synod(), "admin", "doctor", "--json", f"--data-dir={directory}"]
        deadline, alerts = time.monotonic() + 90, None
        while True:
            output = subprocess.run(doctor, capture_output=True, timeout=120).stdout if check else None
            findings = json.loads(output or "{}").get("findings", [])
            if not check or any(first["check"] == check and culprit in first["problem"] for first in findings[:1]):
                alerts = firing(self.healthy, [scrape(endpoint) for endpoint in self.endpoints])
                if alert in alerts:
                    return
            assert time.monotonic() < deadline, f"expected {alert} and {check}, found {alerts} and {findings}"
            time.sleep(1)
