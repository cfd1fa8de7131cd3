"""Lists, adds and observes the members of a cluster."""

import os

from .commands import run_program
from .gateway import GatewayError
from .report import need
from .servers import Member, log, until

QUIET = ["--listen-zookeeper=", "--listen-consul=", "--listen-consul-dns="]


def members(member):
    """What one process says of all of them, by name; one that has not started has none."""
    answer = member.gateway.call("/v3/cluster/member/list", {"linearizable": True})
    return {each.get("name", ""): each for each in answer["members"]}


def etcdctl(endpoints, *arguments, fails=False):
    done = run_program(need("etcdctl"), f"--endpoints={endpoints}", *arguments, timeout=30,
                       env={**os.environ, "ETCDCTL_API": "3"})
    assert (done.returncode != 0) == fails, f"{arguments}: exit code {done.returncode}: {done.stdout}{done.stderr}"
    return done.stdout + done.stderr


def joining(cluster, number):
    """A process that is to be taken in, with the flags that `etcdctl member add` prints."""
    member = Member(cluster, number - 1)
    member.flags = ["--initial-cluster-state=existing"]
    return member


def has_vote(asked, member):
    """Whether the process serves clients, which a member without a vote does not."""
    try:
        return member.gateway.range("ready", timeout=1) is not None and member.name in members(asked)
    except GatewayError:
        return False


def says(member, *words):
    """Waits for a line with all these words."""
    def found():
        return any(all(word in line for word in words) for line in log(member).splitlines())
    until(20, found, f"{member.name} does not say {words}")
