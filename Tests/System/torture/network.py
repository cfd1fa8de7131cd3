"""A network namespace for each member. This process's namespace routes between them, and drops packets on request."""

import subprocess
from pathlib import Path

from .isolation import system


class Host:
    def __init__(self, number: int) -> None:
        self.address = f"10.92.{number}.2"
        # The namespace lasts as long as this process, and so outlives the restarts of its member.
        self.holder = subprocess.Popen(
            ["unshare", "--net", "sh", "-c", "echo; exec cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self.holder.stdout and self.holder.stdout.readline(), "cannot create a network namespace"
        self.enter = ["nsenter", f"--net=/proc/{self.holder.pid}/ns/net"]
        link, router = f"member{number}", f"10.92.{number}.1"
        system("ip", "link", "add", "name", link, "type", "veth", "peer", "name", "eth0", "netns", str(self.holder.pid))
        system("ip", "address", "add", f"{router}/24", "dev", link)
        system("ip", "link", "set", link, "up")
        system(*self.enter, "sh", "-ec", f"ip link set lo up; ip address add {self.address}/24 dev eth0; "
               f"ip link set eth0 up; ip route add default via {router}")


class Network:
    """Clients run in the router's namespace, so they reach every member during a partition."""

    def __init__(self, size: int) -> None:
        system("ip", "link", "set", "lo", "up")
        Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
        self.hosts = [Host(number + 1) for number in range(size)]
        self.rules: list[list[str]] = []

    def drop(self, source: Host, target: Host, port: int | None = None) -> None:
        """Silently drops the packets in one direction, or only those that go to one TCP port."""
        selector = ["ipproto", "tcp", "dport", str(port)] if port else []
        self.rules.append(["from", source.address, "to", target.address, *selector, "blackhole"])
        system("ip", "rule", "add", *self.rules[-1])

    def heal(self) -> None:
        while self.rules:
            system("ip", "rule", "del", *self.rules.pop())
