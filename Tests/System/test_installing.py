"""The package and the tarball, installed outside of the tree: the program serves, is upgraded with its data, and goes again.
And what a git URL brings."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from harness import places
from harness.commands import run_program
from harness.servers import Cluster, log
from harness.swift_flags import FAST_BUILD

# RHEL 9 has this version, and Ubuntu 22.04 the next.
NEWEST_GLIBC = (2, 34)

pytestmark = pytest.mark.release


def run(*command, **variables):
    return run_program(*map(str, command), env={**os.environ, **variables}, timeout=300, code=0).stdout


def package(folder, revision):
    """The paths of the tarball and of the Debian package."""
    return run(Path(places.ROOT, "scripts", "package"), places.synod(), folder, revision).splitlines()


@pytest.fixture(scope="module")
def files(tmp_path_factory):
    return package(tmp_path_factory.mktemp("packages"), 1)


def check_siblings(program):
    assert "snapshot-bank" in run(program, "lab", "list")
    assert "--listen" in run(program, "group", "--help")


def check_tarball(folder, file):
    run("tar", "-C", folder, "-xf", file)
    [program] = folder.glob("synod-*/synod")
    assert run(program, "version") == run(places.synod(), "version"), "it is another program"
    assert "| `--name` |" in (program.parent / "docs/operations/flags.md").read_text(), "the page of flags is missing"
    for name in ("synod.1", "completions/synod.bash", "completions/synod.zsh", "completions/synod.fish"):
        assert "synod" in (program.parent / name).read_text(), f"{name} is empty"
    check_siblings(program)


def test_the_tarball(tmp_path, files):
    check_tarball(tmp_path, files[0])


def test_a_build_without_the_siblings_is_not_packaged(tmp_path):
    alone = shutil.copy(places.synod(), tmp_path)
    done = subprocess.run([Path(places.ROOT, "scripts/package"), alone, tmp_path], capture_output=True, text=True, timeout=60)
    assert done.returncode == 1 and "synod-lab" in done.stderr and "make release" in done.stderr, done


@pytest.mark.parametrize("program", places.PROGRAMS)
def test_the_programs_run_on_the_oldest_glibc(program):
    """Packed relocations would show as the version GLIBC_ABI_DT_RELR, which came with glibc 2.36."""
    needed = set(re.findall(r"Name: GLIBC_(\S+)", run("readelf", "--version-info", places.beside_synod(program))))
    too_new = [name for name in needed if not name[0].isdigit() or tuple(map(int, name.split(".")))[:2] > NEWEST_GLIBC]
    assert needed and not too_new, f"the binary needs glibc {too_new}"


def test_only_a_release_is_packaged_and_measured(tmp_path):
    binary = os.path.join(places.ROOT, ".build/debug/synod")
    if not os.path.exists(binary):
        pytest.skip("there is no development build: run make build")
    for command in ["scripts/package", binary, tmp_path], [sys.executable, "Benchmarks/bench.py"]:
        done = run_program(*command, cwd=places.ROOT, env={**os.environ, "SYNOD_BINARY": binary}, timeout=120)
        assert done.returncode == 1 and "not optimized" in done.stderr and "make release" in done.stderr, done
    for program, is_quick in (binary, True), (places.synod(), False):
        cluster = Cluster("synod")
        cluster.members[0].binary = program
        with cluster:
            assert ("make release" in log(cluster.members[0])) == is_quick, f"the log of {program} is wrong"


def test_the_debian_package(tmp_path, files):
    """By dpkg into a root of its own, with this machine's libraries."""
    if not shutil.which("dpkg"):
        pytest.skip("this is no Debian")
    root = tmp_path / "root"
    (root / "var/lib/dpkg").mkdir(parents=True)
    dpkg = ["dpkg", f"--root={root}", f"--log={tmp_path}/log", "--force-depends,script-chrootless,not-root,bad-path"]
    run(*dpkg, "--install", files[1], SYNOD_LINKS="etcd zkServer.sh")
    depends = re.findall(r"lib[\w+.-]+|zlib1g", run("dpkg-deb", "--field", files[1], "Depends"))
    for library in set(re.findall(r"(\S+) => /", run("ldd", *(root / "usr/bin" / name for name in places.PROGRAMS)))):
        owners = {line.split(":")[0] for line in run("dpkg-query", "--search", f"*/{library}").splitlines()}
        assert owners & set(depends), f"the package does not ask for {library}"
    assert run(root / "usr/local/bin/etcd", "--version").startswith("etcd Version"), "the link is no etcd"
    check_siblings(root / "usr/bin/synod")
    enabled = root / "etc/systemd/system/multi-user.target.wants/synod.service"
    assert not enabled.is_symlink(), "a server without settings would bootstrap a cluster of one"
    contents = run("dpkg-deb", "--contents", files[1])
    for name in ("man/man1/synod.1.gz", "bash-completion/completions/synod", "zsh/vendor-completions/_synod",
                 "fish/vendor_completions.d/synod.fish"):
        assert f"./usr/share/{name}\n" in contents, f"the package lacks {name}"
    settings = root / "etc/synod/environment"
    settings.write_text("SYNOD_NAME=mine\n")
    cluster = Cluster("synod")
    member = cluster.members[0]
    member.binary = root / "usr/bin/synod"
    with cluster:
        revision = member.gateway.put("kept", "1")
        run(*dpkg, "--install", package(tmp_path, 2)[1])
        cluster.restart(member)
        assert member.gateway.put("next", "1") == revision + 1, "its data are gone"
    assert settings.read_text() == "SYNOD_NAME=mine\n" and (root / "usr/local/bin/etcd").exists(), (
        "the upgrade undoes settings")
    assert not enabled.is_symlink(), "the upgrade enables the unit"
    run(*dpkg, "--purge", "synod")
    settings.parent.mkdir(parents=True, exist_ok=True)
    settings.write_text("SYNOD_NAME=mine\n")
    run(*dpkg, "--force-confold", "--install", files[1])
    assert enabled.is_symlink(), "the unit of a configured server is not enabled"
    run(*dpkg, "--purge", "synod")
    assert not enabled.is_symlink() and not list(root.glob("usr/**/bin/*")), "something is left"


def test_by_a_git_url(tmp_path):
    """What is committed makes a package of the program that was built here, and is a dependency for others."""
    if subprocess.run(["git", "-C", places.ROOT, "rev-parse", "HEAD"], capture_output=True).returncode != 0:
        pytest.skip("this tree is no repository")
    clone, user = tmp_path / "synod", tmp_path / "TokenRing"
    run("git", "clone", "--quiet", Path(places.ROOT).as_uri(), clone)
    run("git", "-C", clone, "checkout", "--quiet", "-B", "main")
    check_tarball(tmp_path, run(clone / "scripts/package", places.synod(), tmp_path).splitlines()[0])
    shutil.copytree(clone / "Examples/TokenRing", user)
    manifest = user / "Package.swift"
    text, count = re.subn(r'name: "synod", path: "[./]+"', f'url: "{clone.as_uri()}", branch: "main"', manifest.read_text())
    assert count == 1, "the example names the libraries in another way"
    manifest.write_text(text)
    assert "three tokens are there" in run("swift", "run", "--package-path", user, *FAST_BUILD, SYNOD_CORE="1"), (
        "the example does not run")
