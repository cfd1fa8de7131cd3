"""A member's disk: a directory that can be wiped, and optionally a tmpfs that can be made full."""

import shutil
from pathlib import Path

from .isolation import system

CAPACITY_BYTES = 2 << 30


class Disk:
    def __init__(self, path: Path, is_tmpfs: bool) -> None:
        self.path, self.data = path, path / "data"
        path.mkdir()
        if is_tmpfs:
            system("mount", "-t", "tmpfs", "-o", f"size={CAPACITY_BYTES}", "tmpfs", str(path))

    def wipe(self) -> None:
        shutil.rmtree(self.data)

    def fill(self) -> None:
        """Shrinks the file system to the space in use. The kernel refuses if the member has written more meanwhile."""
        for attempts_left in reversed(range(20)):
            try:
                return self._resize(shutil.disk_usage(self.path).used)
            except RuntimeError:
                if not attempts_left:
                    raise

    def free(self) -> None:
        self._resize(CAPACITY_BYTES)

    def _resize(self, size: int) -> None:
        system("mount", "--options-mode=ignore", "-o", f"remount,size={size}", str(self.path))
