"""`synod lab serve` on a free port."""

import signal
import subprocess

from . import places


class Lab:
    def __init__(self):
        self.process = subprocess.Popen(
            [places.synod(), "lab", "serve", "--listen", "127.0.0.1:0", "--states", "100000"], stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, text=True)
        self.address = self.process.stdout.readline().split()[-1].rstrip("/")
        assert self.address.startswith("http://127.0.0.1:"), self.address

    def close(self):
        self.process.send_signal(signal.SIGTERM)
        assert self.process.wait(20) == 0, "the lab does not end in order"
