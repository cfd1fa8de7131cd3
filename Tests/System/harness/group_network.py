"""A network of namespaces on which members of a group can be parted at will. Takes the rights of root."""

import subprocess
import time
from collections.abc import Callable

from torture.isolation import system


class Network:
    """A namespace for each member, each on one of three bridges."""

    def __init__(self, number: int, count: int) -> None:
        self.number, self.bridges = number, [f"syb{number}-{side}" for side in range(3)]
        self.spaces = [f"syn{number}-{member}" for member in range(count)]
        self.close()
        for bridge in self.bridges:
            system("ip", "link", "add", bridge, "type", "bridge")
            system("ip", "link", "set", bridge, "up")
        for member, space in enumerate(self.spaces):
            system("ip", "netns", "add", space)
            system("ip", "link", "add", self.link(member), "type", "veth", "peer", "name", "eth0", "netns", space)
            system("ip", "link", "set", self.link(member), "master", self.bridges[0], "up")
            system(*self.inside(member), "ip", "addr", "add", f"{self.address(member)}/24", "dev", "eth0")
            system(*self.inside(member), "ip", "link", "set", "eth0", "up")
            system(*self.inside(member), "ip", "link", "set", "lo", "up")

    def link(self, member: int) -> str:
        return f"syv{self.number}-{member}"

    def address(self, member: int) -> str:
        return f"10.91.{self.number}.{member + 1}"

    def inside(self, member: int) -> list[str]:
        """Before a command that is to run there."""
        return ["ip", "netns", "exec", self.spaces[member]]

    def part(self, sides: list[int]) -> None:
        """Members on one side hear each other."""
        for member, side in enumerate(sides):
            system("ip", "link", "set", self.link(member), "master", self.bridges[side])

    def heal(self) -> None:
        self.part([0] * len(self.spaces))

    def flap(self, member: int, times: int, draw: Callable[[float, float], float]) -> None:
        """Cuts it off for moments, so that what is sent arrives late, after the system has sent it again."""
        for _ in range(times):
            system("ip", "link", "set", self.link(member), "down")
            time.sleep(draw(0.02, 0.2))
            system("ip", "link", "set", self.link(member), "up")
            time.sleep(draw(0.05, 0.3))

    def close(self) -> None:
        for member, space in enumerate(self.spaces):
            subprocess.run(["ip", "link", "del", self.link(member)], stderr=subprocess.DEVNULL)
            subprocess.run(["ip", "netns", "del", space], stderr=subprocess.DEVNULL)
        for bridge in self.bridges:
            subprocess.run(["ip", "link", "del", bridge], stderr=subprocess.DEVNULL)
