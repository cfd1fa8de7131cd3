"""Servers and client agents that run from Consul's configuration files."""

import contextlib
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from . import places
from .consul import Client
from .servers import free_port
from .terminal import Terminal

ROOT_TOKEN = "0c6f2a0e-5b1d-4c3e-9a77-1f2e3d4c5b6a"


class Agent:
    """`synod consul agent` with a configuration directory of its own."""

    def __init__(self, folder: Path, **settings: Any) -> None:
        self.folder, self.port = folder, free_port()
        self.api = Client(self.port, ROOT_TOKEN if "acl" in settings else "")
        self.settings = {"node_name": folder.name, "data_dir": str(folder / "data"), "bind_addr": "127.0.0.1",
                         "ports": {"http": self.port, "server": free_port(), "dns": -1}, **settings}
        (folder / "conf").mkdir(parents=True)
        self.write("agent", self.settings)

    def write(self, name: str, content: Any) -> None:
        """A server for which a test gives no way to get a cluster bootstraps one of its own."""
        if name == "agent" and content.get("server") and not {"bootstrap", "bootstrap_expect", "retry_join"} & set(content):
            content = {**content, "bootstrap_expect": 1}
        (self.folder / "conf" / f"{name}.json").write_text(content if isinstance(content, str) else json.dumps(content))

    def remove(self, name: str) -> None:
        (self.folder / "conf" / f"{name}.json").unlink()

    @contextlib.contextmanager
    def running(self) -> Iterator[Terminal]:
        with Terminal(str(self.folder), places.synod(), "consul", "agent", "-config-dir=conf") as log:
            log.wait("ready to serve" if "server" in self.settings else "registered this machine")
            yield log

    def reload(self) -> tuple[int, Any]:
        return self.api.ask("PUT", "agent/reload")[:2]

    def ports(self) -> dict[str, int]:
        return {name: service["Port"] for name, service in self.api.get("agent/services").items()}

    def statuses(self) -> dict[str, str]:
        return {name: check["Status"] for name, check in self.api.get("agent/checks").items()}
