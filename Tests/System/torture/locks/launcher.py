"""Starts the contenders of all libraries, and samples their processes for stalls."""

import threading
import time
from pathlib import Path

from ..network import Host
from .commands import ConsulContender, EtcdctlContender
from .contender import Contender, Placement
from .libraries import LIBRARIES
from .program import Program
from .stalls import SAMPLE_SECONDS

COMMANDS = {"etcdctl": EtcdctlContender, "consul": ConsulContender}


class Launcher:
    def __init__(self, commands: dict[str, list[str]], remote_host: Host, folder: Path) -> None:
        """`commands` has the result of `Library.install` for each library that takes part."""
        self.commands, self.remote_host, self.folder = commands, remote_host, folder
        self._programs: dict[tuple[str, bool], Program] = {}
        self._contenders: list[Contender] = []
        self._guard = threading.Lock()
        threading.Thread(target=self._sample_forever, daemon=True).start()

    def start(self, placement: Placement) -> Contender:
        name, key = placement.library, (placement.library, placement.is_remote)
        command = [*(self.remote_host.enter if placement.is_remote else []), *self.commands[name]]
        log = self.folder / f"{name}.log"
        contender: Contender
        if make := COMMANDS.get(LIBRARIES[name].interface):
            contender = make(placement, command, log)
        else:
            if key not in self._programs or self._programs[key].process.poll() is not None:
                self._programs[key] = Program(command, log)
            contender = self._programs[key].start(placement)
        with self._guard:
            self._contenders.append(contender)
        return contender

    def forget_contenders(self) -> None:
        """Takes a last sample of their processes."""
        self._sample(0)
        with self._guard:
            self._contenders = []

    def _sample(self, lateness: float) -> None:
        with self._guard:
            for meter in {contender.meter for contender in self._contenders}:
                meter.sample(lateness)

    def _sample_forever(self) -> None:
        while True:
            due = time.monotonic() + SAMPLE_SECONDS
            time.sleep(SAMPLE_SECONDS)
            self._sample(time.monotonic() - due)
