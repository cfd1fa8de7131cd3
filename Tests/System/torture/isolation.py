"""Runs a command in network, mount and PID namespaces of its own.

The links, routing rules, mounts and processes of a run therefore never touch the host, and disappear however the run ends.
"""

import os
import subprocess


def namespace_command() -> list[str]:
    """The words to put before a command. A user other than root also needs a user namespace."""
    user = [] if os.geteuid() == 0 else ["--map-root-user"]
    return ["unshare", *user, "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]


def is_available() -> bool:
    probe = [*namespace_command(), "ip", "link", "add", "name", "near", "type", "veth", "peer", "name", "far"]
    return subprocess.run(["env", *probe], capture_output=True).returncode == 0


def system(*words: str) -> None:
    done = subprocess.run(words, capture_output=True, text=True)
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(words)}: {done.stderr.strip()}")
