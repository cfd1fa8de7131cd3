"""A wall clock of its own for a member, from Debian's libfaketime.

The monotonic clocks are left alone, because Linux never steps them.
"""

from pathlib import Path

from .isolation import system


def library() -> Path | None:
    return next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)


def prepare() -> None:
    """libfaketime leaves shared memory behind for every killed process. This keeps it inside the run's mount namespace."""
    system("mount", "-t", "tmpfs", "tmpfs", "/dev/shm")


class Clock:
    def __init__(self, file: Path) -> None:
        self.file = file
        self.set_offset(0)

    def set_offset(self, seconds: int) -> None:
        """The member follows within a second."""
        draft = self.file.with_suffix(".tmp")
        draft.write_text(f"{seconds:+}\n")
        draft.replace(self.file)

    @property
    def environment(self) -> dict[str, str]:
        """For a program that then executes the server, such as nsenter.

        The first process that loads libfaketime calls setenv, after which Swift's runtime cannot find the arguments. libc
        is preloaded to displace jemalloc, with which a process under libfaketime hangs at its start.
        """
        return {
            "LD_PRELOAD": f"{library()} libc.so.6", "FAKETIME_TIMESTAMP_FILE": str(self.file),
            "FAKETIME_CACHE_DURATION": "1", "FAKETIME_DONT_FAKE_MONOTONIC": "1", "NO_FAKE_STAT": "1"}
