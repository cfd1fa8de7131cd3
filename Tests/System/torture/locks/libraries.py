"""The real lock clients: how to install each, and how long it may believe in a lock that has passed on."""

import functools
import os
import shutil
import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from harness import peers, places, programs, zookeeper
from harness.report import Skip
from harness.swift_flags import FAST_BUILD

from ..member import CHUBBY_PORT, CONSUL_PORT, ETCD_PORT, ZOOKEEPER_PORT

SOURCES = Path(__file__).resolve().parents[1] / "programs"
ROOT = Path(places.ROOT)
# Of ZooKeeper's sessions and etcd's leases. `consul lock` has fixed times, and the cluster's flags set Chubby's.
SESSION_SECONDS = 6


def _kazoo() -> list[str]:
    environment = ROOT / ".build-python/venv-zookeeper"
    if not peers.ensure(["kazoo==2.11.0"], str(environment)):
        raise Skip("kazoo cannot be installed")
    return [str(environment / "bin/python3"), str(SOURCES / "kazoo_contenders.py")]


@places.installing("curator-contenders")
def _curator() -> list[str]:
    jars = zookeeper.class_path("zookeeper", "curator-framework", "curator-recipes", "slf4j-nop")
    if not shutil.which("javac"):
        raise Skip("javac is not on this machine (Debian: default-jdk-headless)")
    source, classes = SOURCES / "CuratorContenders.java", ROOT / ".build-torture/classes"
    compiled = classes / "CuratorContenders.class"
    if not compiled.exists() or compiled.stat().st_mtime < source.stat().st_mtime:
        subprocess.run(["javac", "-d", classes, "-cp", jars, source], check=True)
    return [
        "java", "-Xmx96m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-cp", f"{jars}:{classes}",
        "CuratorContenders"]


def _etcdctl() -> list[str]:
    if not (found := places.etcdctls()):
        raise Skip("etcdctl is not on this machine (Debian: etcd-client)")
    return [found[max(found)]]


def _consul() -> list[str]:
    return [programs.ensure({"consul": "consul"})["consul"]]


@functools.cache
def _swift() -> str:
    if named := os.environ.get("SYNOD_TEST_LOCK_CONTENDERS"):
        return named
    if not shutil.which("swift"):
        raise Skip("swift is not on this machine")
    # The examples are built there too. With its cache, SwiftPM could take the build plan of another package for this one's.
    scratch = ROOT / ".build-examples"
    subprocess.run(
        places.online("swift", "build", "--package-path", SOURCES / "LockContenders", "--scratch-path", scratch,
                      "--disable-build-manifest-caching", *FAST_BUILD), check=True, stdin=subprocess.DEVNULL)
    return str(scratch / "debug/LockContenders")


@dataclass(frozen=True)
class Library:
    # Installs or builds the client, and returns the start of its command line. Raises Skip if it is not available.
    install: Callable[[], list[str]]
    port: int
    # A program serves many contenders. The other two are commands, and each contender is a process.
    interface: Literal["program", "etcdctl", "consul"] = "program"
    allowed_overlap_seconds: float = 0
    # It talks to one agent and sets no timeout, so it can learn nothing while that agent is frozen or out of reach.
    depends_on_agent: bool = False
    # It talks to the leader, whichever member it is given.
    follows_leader: bool = False


LIBRARIES: dict[str, Library] = {
    # ZooKeeper's clients give a connection up after two thirds of the session timeout without a response, which is before
    # the session can expire.
    "kazoo": Library(_kazoo, ZOOKEEPER_PORT),
    "curator": Library(_curator, ZOOKEEPER_PORT),
    # etcd's Go client sets its deadline one TTL after the response to a renewal, and checks that deadline once a second
    # (`deadlineLoop` in lease.go). With etcd too, it therefore notices up to a second after the lease has expired.
    "etcdctl": Library(_etcdctl, ETCD_PORT, "etcdctl", allowed_overlap_seconds=1),
    # `consul lock` gives up when its blocking query has failed four times, 1 s apart. The lock-delay of 15 s covers that.
    "consul": Library(_consul, CONSUL_PORT, "consul", depends_on_agent=True),
    # SynodClient promises to cancel the body before the lock can pass on.
    "swift-etcd": Library(lambda: [_swift(), "etcd"], ETCD_PORT),
    "swift-cell": Library(lambda: [_swift(), "cell"], CHUBBY_PORT, follows_leader=True),
}
