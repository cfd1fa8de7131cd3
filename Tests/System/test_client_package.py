"""The client's own package: its release script, a user's package that depends on a tag, its traits and the example service.

The tests that run a compiler take about 15 minutes, so they run only with SYNOD_LONG_TESTS=1: `make client-tests`.
"""

import json
import os
import re
import signal
import subprocess
import urllib.request
from pathlib import Path

import pytest
from harness import peers, places
from harness.commands import run_program
from harness.servers import Cluster, free_port, until
from harness.swift_flags import FAST_BUILD
from harness.terminal import Terminal

ROOT = Path(places.ROOT)
REPORTER = ROOT / "Examples" / "Reporter"
AUTHOR = {f"GIT_{role}_{part}": "test" for role in ("AUTHOR", "COMMITTER") for part in ("NAME", "EMAIL")}
# SwiftPM finds tests through the index.
TEST_BUILD = [flag for flag in FAST_BUILD if flag != "--disable-index-store"]
long = pytest.mark.skipif(not os.environ.get("SYNOD_LONG_TESTS"), reason="runs a compiler: make client-tests")


def run(*command, **options):
    return run_program(*map(str, command), timeout=1800, code=0, **options).stdout


def release(version, repository):
    command = [ROOT / "scripts" / "release-client", version, repository]
    return subprocess.run(command, capture_output=True, text=True, env={**os.environ, **AUTHOR}, timeout=60)


def test_a_release_has_only_prefixed_modules_and_no_links(tmp_path):
    repository = tmp_path / "synod-client"
    for version in "0.4.0", "0.4.1-rc.1":
        assert release(version, repository).returncode == 0
    assert run("git", "tag", cwd=repository).split() == ["0.4.0", "0.4.1-rc.1"]
    assert all(each.name.startswith("Synod") and any(each.rglob("*.swift")) for each in (repository / "Sources").iterdir())
    assert not any(each.is_symlink() or each.suffix == ".c" for each in repository.rglob("*"))
    assert "exists already" in release("0.4.0", repository).stderr
    assert "a version such as" in release("v1", repository).stderr


def test_a_release_does_not_overwrite_another_project(tmp_path):
    (tmp_path / "notes").write_text("mine")
    assert "neither empty nor" in release("0.4.0", tmp_path).stderr
    run("git", "init", "-q", cwd=tmp_path)
    run("git", "add", ".", cwd=tmp_path)
    assert "another project" in release("0.4.0", tmp_path).stderr
    assert (tmp_path / "notes").read_text() == "mine"


def test_the_package_has_every_module_of_the_server_that_its_sources_import():
    sources = ROOT / "Packaging" / "Client" / "Sources"
    linked = {each.resolve().name for each in sources.iterdir()}
    ours = {each.name for each in ROOT.glob("Sources/*/*")}
    for file in (file for module in sources.iterdir() for file in module.resolve().rglob("*.swift")):
        assert set(re.findall(r"^\s*import (\w+)", file.read_text(), re.M)) & ours <= linked, file


def test_the_tutorial_shows_the_code_of_the_example():
    code = " ".join(
        " ".join(file.read_text().split()) for part in ("Sources", "Tests") for file in (REPORTER / part).rglob("*.swift")
    )
    code += " ".join((REPORTER / "Package.swift").read_text().split())
    tutorial = ROOT / "Sources/Clients/SynodClient/SynodClient.docc/BuildingAService.md"
    blocks = re.findall(r"```swift\n(.*?)```", tutorial.read_text(), re.S)
    assert len(blocks) > 5 and [block for block in blocks if " ".join(block.split()) not in code] == []


@long
def test_a_package_with_everyday_target_names_depends_on_a_tag(tmp_path):
    assert release("0.4.0", tmp_path / "synod-client").returncode == 0
    app, names = tmp_path / "app", ["Models", "HTTP", "Runtime", "Endpoints", "Member", "Automata"]
    for name in [*names, "App"]:
        (app / "Sources" / name).mkdir(parents=True)
    for name in names:
        (app / "Sources" / name / "Names.swift").write_text(f'public let nameOf{name} = "{name}"\n')
    (app / "Sources/App/main.swift").write_text(
        "import Automata\nimport Models\nimport SynodClient\n"
        "let etcd = try EtcdClient(endpoints: [CommandLine.arguments[1]])\n"
        "try await etcd.withLock(nameOfModels) { print(try await etcd.increment(nameOfAutomata, fencedBy: $0).value) }\n"
    )
    (app / "Package.swift").write_text(f"""// swift-tools-version: 6.1
import PackageDescription
let names = {json.dumps(names)}
let package = Package(
    name: "app", dependencies: [.package(url: "file://{tmp_path}/synod-client", from: "0.4.0")],
    targets: names.map {{ .target(name: $0) }} + [.executableTarget(name: "App",
        dependencies: names.map {{ .target(name: $0) }} + [.product(name: "SynodClient", package: "synod-client")])])
""")
    print(run("swift", "build", cwd=app).splitlines()[-1])
    resolved = {pin["identity"] for pin in json.loads((app / "Package.resolved").read_text())["pins"]}
    assert {name for name in resolved if not name.startswith("swift-nio")} == {
        "synod-client", "swift-atomics", "swift-collections", "swift-system",
    }  # fmt: skip
    assert not re.search(r" T read$", run("nm", app / ".build/debug/App"), re.M)
    peers.ensure()
    for kind in "synod", "etcd-3.5":
        with Cluster(kind, 1) as cluster:
            assert run(app / ".build/debug/App", cluster.endpoints) == "1\n"


@long
def test_the_package_passes_its_tests_with_all_traits():
    scratch = ROOT / ".build-client"
    output = run(
        "swift", "test", "--enable-all-traits", "--scratch-path", scratch, *TEST_BUILD, cwd=ROOT / "Packaging/Client"
    )
    assert re.search(r'Suite "Package traits" passed', output)


@long
def test_the_example_service_passes_its_tests_and_hands_over_on_sigterm():
    scratch = ROOT / ".build-reporter"
    assert re.search(
        r"Test run with [1-9]\d* tests? .*passed", run("swift", "test", "--scratch-path", scratch, *TEST_BUILD, cwd=REPORTER)
    )
    program, ports = str(scratch / "debug" / "Reporter"), [free_port(), free_port()]
    addresses = [f"127.0.0.1:{port}" for port in ports]

    def status(address):
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                f"http://{address}/status", timeout=5
            ) as response:
                return json.load(response)
        except OSError:
            return {}

    with Cluster("synod", 1) as cluster, Terminal(None, program, str(ports[0]), cluster.endpoints) as first:
        until(30, lambda: status(addresses[0]).get("leader") == addresses[0], "the first instance does not lead")
        with Terminal(None, program, str(ports[1]), cluster.endpoints):
            until(30, lambda: status(addresses[1]).get("instances") == sorted(addresses), "the instances are not found")
            cluster.members[0].gateway.put("reporter/config/title", "Sales")
            until(30, lambda: status(addresses[1])["report"]["title"] == "Sales", "the title is not reloaded")
            first.process.send_signal(signal.SIGTERM)
            assert first.process.wait(30) == 0
            after = status(addresses[1])
            assert (after["leader"], after["instances"]) == (addresses[1], addresses[1:])
