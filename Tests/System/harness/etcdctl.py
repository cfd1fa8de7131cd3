"""Runs etcdctl against a cluster."""

import json
import os
import subprocess
import time

from . import places
from .commands import run_program
from .report import Skip, expect


class Ctl:
    """With the certificate of that name, where clients are to have one."""

    def __init__(self, path, version, cluster, name="client"):
        self.path, self.version, self.cluster, self.name = path, version, cluster, name

    @property
    def environment(self):
        encryption = self.cluster.encryption
        return {**os.environ, "ETCDCTL_API": "3", **(encryption.environment(self.name) if encryption else {})}

    def command(self, *arguments, endpoints=None):
        return [self.path, f"--endpoints={endpoints or self.cluster.endpoints}", *arguments]

    def __call__(self, *arguments, endpoints=None, stdin="", fails=False, timeout=30):
        """Runs a command, expects it to succeed (or to fail), and returns what it printed."""
        done = run_program(*self.command(*arguments, endpoints=endpoints), input=stdin, timeout=timeout,
                           env=self.environment)
        text = done.stdout + done.stderr
        expect((done.returncode != 0) == fails, f"{arguments}: exit code {done.returncode}: {text}")
        return text if fails else done.stdout

    def start(self, *arguments):
        return subprocess.Popen(
            self.command(*arguments), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            text=True, env=self.environment)


def save(cluster, path):
    version, program = sorted(places.etcdctls().items())[-1]
    Ctl(program, version, cluster)("snapshot", "save", path, endpoints=cluster.members[0].endpoint)
    return program


def hash_of_all(cluster, timeout=60, flags=()):
    """The one HashKV of all processes, at the same revision."""
    ctl = next(iter(places.etcdctls().values()), None)
    if ctl is None:
        raise Skip("no etcdctl to ask for HashKV")
    deadline = time.monotonic() + timeout
    while True:
        done = run_program(ctl, f"--endpoints={cluster.endpoints}", *flags, "endpoint", "hashkv", "-w", "json",
                           env={**os.environ, "ETCDCTL_API": "3"})
        hashes = json.loads(done.stdout) if done.returncode == 0 else []
        states = {(h["HashKV"]["header"]["revision"], h["HashKV"]["hash"]) for h in hashes}
        if len(states) == 1 and len(hashes) == len(cluster.members):
            return "revision {}, hash {}".format(*states.pop())
        expect(time.monotonic() < deadline, f"HashKV differs: {done.stdout}{done.stderr}")
        time.sleep(0.3)
