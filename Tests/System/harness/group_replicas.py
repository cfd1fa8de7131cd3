"""Starts and commands the members of group_replica.py."""

import json
import os
import shutil
from contextlib import ExitStack


from . import places, servers
from .group_casts import python_package
from .terminal import Terminal


class Replica(Terminal):
    def ask(self, command):
        since = len(self.lines)
        self.type(command)
        return self.wait(rf"^{command.split()[0]}\b", since, seconds=60).split()[1:]

    def views(self):
        return [line.split()[1:] for line in self.lines if line.startswith("view ")]

    def wait_for_view(self, *names, seconds=60):
        servers.until(seconds, lambda: self.views()[-1:] == [list(names)], f"no view of {names}")


class Replicas(ExitStack):
    def __init__(self, directory):
        super().__init__()
        self.directory = directory
        self.python = python_package(directory)
        shutil.copy(os.path.join(os.path.dirname(__file__), "group_replica.py"), directory)

    def keep(self, name, terminal):
        # pytest shows this output for a test that fails.
        self.callback(lambda: print(f"--- {name}", *(line[:200] for line in terminal.lines[-25:]), sep="\n"))
        return self.enter_context(terminal)

    def sidecar(self, *flags, prefix=(), binary=None):
        terminal = self.keep("sidecar", Terminal(None, *prefix, binary or places.synod(), "group", "--listen=127.0.0.1:0", *flags))
        terminal.address = terminal.wait("^Serving groups on ").split()[-1]
        return terminal

    def start(self, name, seeds=(), sidecar=None, prefix=(), **settings):
        """Without `sidecar`, the package starts one."""
        settings.setdefault("address", f"127.0.0.1:{servers.free_port()}")
        settings.update(name=name, seeds=[seed.address for seed in seeds], sidecar=sidecar and sidecar.address)
        command = ["env", f"SYNOD_BINARY={places.synod()}", self.python, "-u", "group_replica.py", json.dumps(settings)]
        replica = self.keep(name, Replica(self.directory, *prefix, *command))
        replica.name, replica.address, replica.sidecar = name, settings["address"], sidecar
        return replica
