"""Servers for ZooKeeper's clients, each started from the same zoo.cfg."""

import contextlib
import os

from harness import zookeeper
from harness.servers import program

KINDS = {"synod": "synod-cfg", "apache": "apache"}
SETTINGS = {"maxClientCnxns": 0}
# The JVM chooses its collector, as it does for the servers that Apache's own scripts start.
JAVA_FLAGS = ["-XX:-UseSerialGC"]


def find(kind):
    """Raises Skip where the server is not on this machine."""
    if kind == "synod":
        program("synod")
    elif not os.environ.get("SYNOD_TEST_ZOOKEEPER_JARS"):
        zookeeper.class_path("zookeeper", "slf4j-simple")


def start(kind, size):
    return zookeeper.start(KINDS.get(kind, kind), size, settings=SETTINGS, java_flags=JAVA_FLAGS)


@contextlib.contextmanager
def running(kinds, size):
    """A fresh cluster of each kind."""
    with contextlib.ExitStack() as stack:
        yield {kind: stack.enter_context(start(kind, size)) for kind in kinds}


def ports(members):
    """As the generator takes them."""
    return ",".join(member.address.rpartition(":")[2] for member in members)
