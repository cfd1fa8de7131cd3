"""Other people's servers from conda-forge, in an environment of the tree's own."""

import contextlib
import os
import shutil
import signal
import subprocess
from typing import Any

from . import places
from .report import Skip

FOLDER = os.path.join(places.ROOT, ".build-python", "programs")


@places.installing("micromamba")
def ensure(packages, timeout=300):
    """{package: path of its program}, or Skip. `packages` gives the program's name by the package's."""
    paths = {package: os.path.join(FOLDER, "bin", program) for package, program in packages.items()}
    missing = [package for package, path in paths.items() if not os.access(path, os.X_OK)]
    if not missing:
        return paths
    if not shutil.which("micromamba"):
        raise Skip("micromamba is not on this machine, which installs " + ", ".join(missing))
    verb = "install" if os.path.isdir(os.path.join(FOLDER, "conda-meta")) else "create"
    done = subprocess.run(
        places.online("micromamba", verb, "--yes", "--quiet", "--prefix", FOLDER, "--channel", "conda-forge", *missing),
        capture_output=True, text=True, timeout=timeout)
    if done.returncode != 0:
        raise Skip(f"no {', '.join(missing)} from conda-forge: {done.stderr.strip()[-300:]}")
    return paths


class Launcher:
    """Starts programs whose files and logs are in one folder."""

    def __init__(self, folder: str, paths: dict[str, str]) -> None:
        self.folder, self.paths = folder, paths
        self.processes: list[subprocess.Popen[bytes]] = []

    def write(self, name: str, text: str) -> str:
        path = os.path.join(self.folder, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def start(self, program: str, *arguments: str, **options: Any) -> subprocess.Popen[bytes]:
        """Its log has its name and number."""
        with open(os.path.join(self.folder, f"{program}-{len(self.processes)}.log"), "wb") as log:
            process = subprocess.Popen([self.paths[program], *arguments], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                       cwd=self.folder, start_new_session=True, **options)
        self.processes.append(process)
        return process

    def close(self) -> None:
        """Ends them with whatever they have started."""
        for process in self.processes:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
