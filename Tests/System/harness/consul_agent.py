"""A `synod agent` process."""

import signal
import subprocess

from . import places
from .consul import Agents, Client
from .servers import free_port, until


class Agent:
    """`synod agent` in front of all members of a cluster."""

    def __init__(self, cluster: Agents, node: str, *flags: str) -> None:
        self.node, self.client = node, Client(free_port())
        joined = ",".join(f"127.0.0.1:{client.port}" for client in cluster.clients.values())
        self.command = [places.synod(), "agent", f"--join={joined}", f"--node={node}", f"--listen=127.0.0.1:{self.client.port}",
                        "--listen-dns=", *flags]
        self.start()

    def start(self) -> None:
        self.process = subprocess.Popen(self.command, stdout=subprocess.DEVNULL)
        until(30, lambda: self.seen() == "passing", f"{self.node} is no node")

    def seen(self) -> str:
        try:
            checks = self.client.ask("GET", f"health/node/{self.node}")[1]
        except OSError:
            return "nobody answers"
        return next((check["Status"] for check in checks or [] if check["CheckID"] == "serfHealth"), "none")

    def stop(self, how: int = signal.SIGTERM) -> None:
        self.process.send_signal(how)
        self.process.wait(20)
