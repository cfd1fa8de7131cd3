"""What is in Packaging/ fits the program: the unit file, the container's libraries, the manifest, rules and board."""

import json
import os
import re
import shlex
import shutil
import subprocess
import tempfile
import urllib.request

import pytest
from harness import places
from harness.commands import run_program
from harness.gateway import Gateway
from harness.report import need
from harness.servers import Cluster, free_port, until
from harness.web import exchange

FOLDER = os.path.join(places.ROOT, "Packaging")


def read(name):
    with open(os.path.join(FOLDER, name), encoding="utf-8") as file:
        return file.read()


def test_systemd_accepts_the_unit_file():
    """systemd finds nothing to say about the unit file, with the program where it is."""
    need("systemd-analyze")
    with tempfile.TemporaryDirectory(prefix="synod-unit-") as folder:
        path = os.path.join(folder, "synod.service")
        with open(path, "w") as file:
            file.write(read("synod.service").replace("/usr/bin/synod", os.path.abspath(places.synod())))
        done = subprocess.run(["systemd-analyze", "verify", path], capture_output=True, text=True, timeout=60)
        complaints = [line for line in done.stderr.splitlines() if "synod.service" in line]
        assert not complaints, "\n".join(complaints)


@pytest.mark.release
@pytest.mark.parametrize("program", places.PROGRAMS)
def test_the_image_has_each_program_and_its_libraries(program):
    """The image has every library that the program needs, of which none is Swift's."""
    if not shutil.which("dpkg-query"):
        pytest.skip("this is no Debian")
    image = read("Containerfile").split("FROM ")[-1]
    needed = subprocess.run(["ldd", places.beside_synod(program)], capture_output=True, text=True, timeout=60, check=True).stdout
    assert f"/.build/release/{program} " in image, f"the image lacks {program}"
    missing = []
    for name, path in re.findall(r"(\S+) => (/\S+)", needed):
        # Where the library lies, and where its package has put it, differ by a link to /usr.
        found = subprocess.run(
            ["dpkg-query", "-S", path, "/usr" + path, path.removeprefix("/usr")], capture_output=True, text=True)
        packages = {line.split(":")[0] for line in found.stdout.splitlines()}
        if not packages & {"libc6", "libgcc-s1"} and not any(f" {package} " in image for package in packages):
            missing.append(f"{name} of {sorted(packages)}")
    assert not missing, f"not in the image: {', '.join(missing)}"


def test_the_containers_of_the_manifest_form_a_cluster():
    """The StatefulSet's three containers, started here with the addresses that they would have, are a cluster."""
    text = read("kubernetes.yaml")
    arguments = re.findall(r"^ +- (--\S+)$", text, re.MULTILINE)
    probes = re.findall(r"path: (/\w+), port: 2379", text)
    assert len(arguments) > 8 and probes == ["/readyz", "/livez", "/livez"], "the manifest is not read as it is written"
    names = [f"synod-{number}" for number in range(3)]
    ports = {(name, port): free_port() for name in names for port in ("2379", "2380", "2181")}
    with tempfile.TemporaryDirectory(prefix="synod-manifest-") as folder:
        processes = []
        try:
            for name in names:
                own = []
                for argument in arguments:
                    argument = argument.replace("$(POD_NAME)", name).replace("/var/lib/synod", f"{folder}/{name}")
                    argument = re.sub(r"(synod-\d)\.synod:(\d+)", lambda m: f"127.0.0.1:{ports[m[1], m[2]]}", argument)
                    argument = re.sub(r"0\.0\.0\.0:(\d+)", lambda m: f"127.0.0.1:{ports[name, m[1]]}", argument)
                    own.append(argument)
                os.mkdir(f"{folder}/{name}")
                with open(f"{folder}/{name}/log", "wb") as log:
                    processes.append(subprocess.Popen(
                        [places.synod(), "serve", *own], stdin=subprocess.DEVNULL, stdout=log, stderr=log))

            for name in names:
                for path in probes:
                    until(30, lambda: exchange(ports[name, "2379"], "GET", path, timeout=5).status == 200,
                          f"{name} does not answer {path}")
            Gateway("127.0.0.1", ports["synod-0", "2379"]).put("a", "b")
            assert Gateway("127.0.0.1", ports["synod-2", "2379"]).range("a")["count"] == "1", "no cluster"
        except AssertionError:
            for name in names:
                print(open(f"{folder}/{name}/log").read()[-2000:])
            raise
        finally:
            for process in processes:
                process.kill()
                process.wait()


def test_the_metrics_of_the_alerts_and_the_dashboard_are_served():
    """Every metric that rules and board ask for is served by members of a cluster."""
    board = json.loads(read("dashboard.json"))
    asked = re.findall(r"expr: (.*)", read("alerts.yaml"))
    asked += [target["expr"] for panel in board["panels"] for target in panel["targets"]]
    names = {name for text in asked for name in re.findall(r"\b(?:etcd|synod|process|grpc)_\w+(?=[{\[) ]|$)", text)}
    labels = set(re.findall(r"(\w+)!?=~?\"|by \((\w+)\)", " ".join(asked)))
    names -= {label for pair in labels for label in pair}
    # Only a server with TLS reports it; test_vote_restoration.py checks that.
    names.remove("synod_certificate_expiry_days")
    assert len(names) > 15, f"only {names}"
    with Cluster("synod", 3) as cluster:
        member = cluster.members[0]
        member.gateway.put("a", "b")
        # One of gRPC's counters appears with the first call.
        subprocess.run(
            shlex.split(f"{sorted(places.etcdctls().items())[-1][1]} --endpoints={member.endpoint} get a"),
            env={"ETCDCTL_API": "3"}, capture_output=True, timeout=20)

        def missing():
            page = urllib.request.urlopen(f"http://{member.endpoint}/metrics", timeout=5).read().decode()
            return names - set(re.findall(r"^(\w+)", page, re.MULTILINE))

        until(10, lambda: not missing(), f"not served: {sorted(missing())}")


def test_the_quorum_alert_fires_for_each_cluster_size():
    """By Prometheus's own tool: of one to five members any number is down for hours, beside a target that is no member."""
    tool = need("promtool")
    alarming = {1: [1], 2: [1, 2], 3: [1, 2, 3], 4: [1, 2, 3, 4], 5: [2, 3, 4, 5]}
    tests = []
    for size, counts in alarming.items():
        for down in range(size + 1):
            series = [{"series": 'up{job="kv",instance="other"}', "values": "0+0x130"}]
            for number in range(size):
                labels = f'{{job="kv",instance="m{number}"}}'
                series += [{"series": "up" + labels, "values": "1 1 0+0x130" if number < down else "1+0x130"},
                           {"series": "etcd_server_has_leader" + labels, "values": "1 1" if number < down else "1+0x130"}]
            firing = [{"labels": '{alertname="SynodLosesQuorum"}', "value": 1}] * (down in counts)
            tests.append({"name": f"{down} of {size}", "interval": "1m", "input_series": series, "promql_expr_test": [
                {"expr": 'sum by (alertname) (ALERTS{alertstate="firing"})', "eval_time": "2h", "exp_samples": firing}]})
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
        json.dump({"rule_files": [os.path.join(FOLDER, "alerts.yaml")], "tests": tests}, file)
        file.flush()
        run_program(tool, "test", "rules", file.name, timeout=120, code=0)


def test_alerts_and_panels_are_explained():
    """Every alert and panel has a description, and the manual says how to respond to every alert."""
    with open(os.path.join(places.ROOT, "docs/operations/monitoring.md"), encoding="utf-8") as file:
        documented = set(re.findall(r"^\| `(Synod\w+)`", file.read(), re.MULTILINE))
    alerts = {rule.split()[0]: rule for rule in read("alerts.yaml").split("- alert: ")[1:]}
    assert documented == set(alerts), f"only in the rules or only in the manual: {documented ^ set(alerts)}"
    bare = [name for name, rule in alerts.items() if "summary:" not in rule or "description:" not in rule]
    bare += [panel["title"] for panel in json.loads(read("dashboard.json"))["panels"] if not panel.get("description")]
    assert not bare, f"without a description: {bare}"
