"""Three members that serve all four APIs, each with its own network namespace, disk and clock."""

import subprocess
from pathlib import Path

from harness.gateway import GatewayError

from .clients.etcd import gateway
from .clock import Clock
from .disk import Disk
from .member import CHUBBY_PORT, CONSUL_PORT, ETCD_PORT, PEER_PORT, ZOOKEEPER_PORT, Exit, Member
from .network import Network

FLAGS = [
    "--election-timeout=500", "--heartbeat-interval=50", "--chubby-lease=4s", "--auto-disarm-nospace",
    "--listen-consul-dns="]


class Cluster:
    def __init__(
        self, binary: str, folder: Path, flags: list[str], has_tmpfs: bool = False, has_clocks: bool = False
    ) -> None:
        self.network = Network(3)
        hosts = {f"m{number + 1}": host for number, host in enumerate(self.network.hosts)}
        initial = ",".join(f"{name}=http://{host.address}:{PEER_PORT}" for name, host in hosts.items())
        # Releases before 0.4 have no scrub, and can still be tested for comparison.
        if "--scrub-interval" in subprocess.run([binary, "serve", "--help"], capture_output=True, text=True).stdout:
            flags = ["--scrub-interval=5s", *flags]
        self.members: list[Member] = []
        # Whether it began as a single server, which the others have joined.
        self.is_grown = False
        self._initial_cluster = f"--initial-cluster={initial}"
        for name, host in hosts.items():
            disk, address = Disk(folder / name, has_tmpfs), host.address
            command = [
                binary, "serve", f"--name={name}", f"--data-dir={disk.data}",
                f"--listen-peer-urls=http://{address}:{PEER_PORT}",
                f"--initial-advertise-peer-urls=http://{address}:{PEER_PORT}",
                f"--listen-client-urls=http://{address}:{ETCD_PORT}",
                f"--advertise-client-urls=http://{address}:{ETCD_PORT}",
                f"--listen-zookeeper={address}:{ZOOKEEPER_PORT}", f"--listen-consul={address}:{CONSUL_PORT}",
                f"--listen-chubby={address}:{CHUBBY_PORT}", *FLAGS, *flags, self._initial_cluster]
            clock = Clock(folder / f"{name}.clock") if has_clocks else None
            self.members.append(Member(name, host, disk, clock, folder / f"{name}.log", command))

    @property
    def addresses(self) -> list[str]:
        return [member.host.address for member in self.members]

    def start(self) -> None:
        for member in self.members:
            member.start()

    def erase(self, is_grown: bool) -> None:
        """Stops the members and prepares them to form a new cluster."""
        self.stop()
        self.is_grown, first = is_grown, self.members[0]
        for member in self.members:
            if member.disk.data.exists():
                member.disk.wipe()
            member.command = [word for word in member.command if not word.startswith(("--initial-cluster=", "--join="))]
            if not is_grown:
                member.command.append(self._initial_cluster)
            elif member is not first:
                member.command.append(f"--join={first.host.address}")

    def stop(self) -> None:
        for member in self.members:
            member.stop()

    def others(self, member: Member) -> list[Member]:
        return [other for other in self.members if other is not member]

    def take_exits(self) -> list[Exit]:
        """The unrequested exits since the last call."""
        return [member.exits.pop(0) for member in self.members for _ in range(len(member.exits))]

    def leader(self) -> Member | None:
        for member in self.members:
            try:
                with gateway(member.host.address) as client:
                    status = client.status()
            except (OSError, GatewayError):
                continue
            if status.get("leader") == status["header"]["member_id"]:
                return member
        return None
