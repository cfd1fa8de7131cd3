"""Ensembles that are started from a zoo.cfg with a super user, and kazoo as their client."""

import base64
import contextlib
import glob
import hashlib
import os
import sys

from . import peers
from . import zookeeper as servers
from .client_suites import venv
from .options import SERVER
from .report import Skip

KAZOO = ["kazoo==2.11.0"]
KAZOO_WITH_SASL = [*KAZOO, "pure-sasl==0.6.2"]
#: The kind of the server under test, when it is started from a zoo.cfg.
KIND = "synod-cfg" if SERVER == "synod" else SERVER
SUPER = "super:test"
DIGEST = "super:" + base64.b64encode(hashlib.sha1(SUPER.encode()).digest()).decode()
#: Of who may change the ensemble.
AUTHORITY = {"auth_data": [("digest", SUPER)]}


def find_kazoo(packages=KAZOO):
    """Makes it importable, from an environment of the tree's own."""
    if not peers.ensure(packages, venv("zookeeper")):
        raise Skip(f"no {', '.join(packages)}")
    sys.path += glob.glob(os.path.join(venv("zookeeper"), "lib", "python3*", "site-packages"))


@contextlib.contextmanager
def started(client, seconds):
    """Starts a kazoo client within that time, and ends its session afterward."""
    try:
        client.start(seconds)
        yield client
    finally:
        client.stop()
        client.close()


def ensemble(kind, size, **settings):
    """Members by their file; what Apache's servers want to be told as Java's properties they are told so."""
    java = [f"-Dzookeeper.DigestAuthenticationProvider.superDigest={DIGEST}"]
    if settings.get("readonlymode.enabled"):
        java.append("-Dreadonlymode.enabled=true")
    if kind == "apache":
        return servers.start(kind, size, java_flags=java, settings=settings)
    settings["DigestAuthenticationProvider.superDigest"] = DIGEST
    return servers.start(kind, size, settings=settings)
