"""Lowers a process and its children so far that they get only the CPU time that nothing else wants."""

import contextlib
import ctypes
import os
from pathlib import Path

LOWEST = 19
PR_CAPBSET_DROP, CAP_SYS_NICE = 24, 23


def use_idle_time_only() -> None:
    """Also starts a new session, which the terminal's Ctrl-C does not reach. Signal its process group to stop it."""
    # Linux shares the CPU equally between sessions, whatever the priorities within each, and every test server has its own.
    os.setsid()
    with contextlib.suppress(OSError):
        Path("/proc/self/autogroup").write_text(str(LOWEST), encoding="ascii")
    os.nice(LOWEST)
    # Swift's worker threads reset their priority if they are allowed to, as they are under root.
    ctypes.CDLL(None).prctl(PR_CAPBSET_DROP, CAP_SYS_NICE, 0, 0, 0)
