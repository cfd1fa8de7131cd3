"""Selects the etcd, ZooKeeper and Consul binaries to measure, and labels each with the version that it reports.

The benchmarks refer to a server by its kind, such as `etcd-3.5` or `apache`. Tables and JSON files show its label instead.
"""

import argparse
import glob
import os
import re
import subprocess
from typing import Any

from harness import consul, zookeeper
from harness.report import Skip
from harness.servers import program

# The harness starts the binary in SYNOD_TEST_ETCD as this kind, whatever its version is.
GIVEN_ETCD = "etcd-3.5"
LABEL_WIDTH = 16
LABELS: dict[str, str] = {}


def executable(path: str) -> str:
    if not (os.path.isfile(path) and os.access(path, os.X_OK)):
        raise argparse.ArgumentTypeError(f"{path} is not an executable file")
    return os.path.abspath(path)


def jar_folder(path: str) -> str:
    for folder in (os.path.join(path, "lib"), path):
        if glob.glob(os.path.join(glob.escape(folder), "zookeeper*.jar")):
            return os.path.abspath(folder)
    raise argparse.ArgumentTypeError(f"there is no zookeeper*.jar in {path} or in its lib folder")


def add_arguments(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("other servers")
    group.add_argument("--etcd", metavar="BINARY", type=executable, help="measure this etcd, not the installed ones")
    group.add_argument("--zookeeper", metavar="FOLDER", type=jar_folder,
                       help="measure this ZooKeeper: an unpacked binary release, or a folder with all of its jars")
    group.add_argument("--consul", metavar="BINARY", type=executable, help="measure this Consul, not the installed one")


def select(options: argparse.Namespace) -> None:
    """Makes the harness start the given binaries. Raises Skip if one of them reports no version."""
    if options.etcd:
        os.environ["SYNOD_TEST_ETCD"] = options.etcd
        options.servers = [GIVEN_ETCD if kind.startswith("etcd") else kind for kind in options.servers]
        identify(GIVEN_ETCD)
    if options.zookeeper:
        os.environ["SYNOD_TEST_ZOOKEEPER_JARS"] = options.zookeeper
        identify("apache")
    if options.consul:
        # The harness has no environment variable for Consul.
        consul.program = lambda: str(options.consul)
        identify("consul")


def identify(kind: str) -> None:
    """Asks the server of this kind for its version."""
    if kind in LABELS or kind.startswith("synod"):
        return
    if kind == "apache":
        folder = os.environ.get("SYNOD_TEST_ZOOKEEPER_JARS")
        jars = os.path.join(folder, "*") if folder else zookeeper.class_path("zookeeper", "slf4j-simple")
        name, command, prefix = "zookeeper", ["java", "-cp", jars, "org.apache.zookeeper.Version", "--short"], ""
    elif kind == "consul":
        name, command, prefix = "consul", [consul.program(), "version"], "Consul v"
    else:
        name, command, prefix = "etcd", [*program(kind), "--version"], "etcd Version: "
    try:
        output = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60).stdout
    except (OSError, subprocess.TimeoutExpired) as error:
        raise Skip(f"cannot run {command[0]}: {error}") from error
    if not (version := re.search(rf"^{prefix}(\d+\.\d+\.\S+)", output, re.MULTILINE)):
        raise Skip(f"`{' '.join(command)}` does not print a version of {name}")
    LABELS[kind] = f"{name}-{version[1]}"


def label(kind: str) -> str:
    return LABELS.get(kind, kind)


def column(kind: str) -> str:
    """The label, padded for the server column of a table."""
    return f"{label(kind):<{LABEL_WIDTH}}"


def labeled(figures: Any) -> Any:
    """The figures with each server's label in place of its kind."""
    return {label(key): labeled(inner) for key, inner in figures.items()} if isinstance(figures, dict) else figures
