"""Lowers the CPU priority of a process and its children."""

import contextlib
import ctypes
import os
from pathlib import Path

PR_CAPBSET_DROP, CAP_SYS_NICE = 24, 23


def lower(nice: int) -> None:
    """Also starts a new session, which the terminal's Ctrl-C does not reach. Signal its process group to stop it.

    With a `nice` of 19, the processes get only the CPU time that nothing else wants.
    """
    # Linux shares the CPU equally between sessions, whatever the priorities within each, and every test server has its own.
    os.setsid()
    with contextlib.suppress(OSError):
        Path("/proc/self/autogroup").write_text(str(nice), encoding="ascii")
    os.nice(nice)
    # Swift's worker threads reset their priority if they are allowed to, as they are under root.
    ctypes.CDLL(None).prctl(PR_CAPBSET_DROP, CAP_SYS_NICE, 0, 0, 0)
