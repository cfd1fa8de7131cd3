"""A member's disk: a directory that can be wiped or rolled back, and optionally a tmpfs that can be made full."""

import filecmp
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

    def copy(self, destination: Path) -> None:
        system("cp", "--archive", "--sparse=always", str(self.data), str(destination))

    def take_snapshot(self) -> None:
        self.copy(self.path / "snapshot")
        # The links keep the inodes of files that the member replaces, such as the one by which it recognizes a copy.
        shutil.rmtree(self.path / "inodes", ignore_errors=True)
        system("cp", "--archive", "--link", str(self.data), str(self.path / "inodes"))

    def roll_back(self, is_block_level: bool) -> None:
        """Restoring a copy creates every file again. At block level, a file that was not written in place gets its inode back."""
        snapshot, inodes = self.path / "snapshot", self.path / "inodes"
        for file in list(inodes.rglob("*")) if is_block_level else []:
            copy = snapshot / file.relative_to(inodes)
            if file.is_file() and copy.is_file() and filecmp.cmp(file, copy, shallow=False):
                file.replace(copy)
        shutil.rmtree(inodes)
        self.wipe()
        snapshot.rename(self.data)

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
