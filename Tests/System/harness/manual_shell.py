"""A shell for the commands of the manual.

It has its own network and PID namespaces. Servers can therefore use the standard ports while other tests run, no
command reaches another host, and every process ends with the shell.
"""

import os
import select
import shutil
import subprocess
import time
from pathlib import Path

from . import manual_pages, places

UNSHARE = ["unshare", "--map-root-user", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
PATH = "/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin:/usr/share/zookeeper/bin"
# Programs of other projects that the manual uses.
TOOLS = ["curl", "dig", "etcd", "etcdctl", "jq", "nc", "openssl", "promtool", "zkCli.sh"]
LIMIT_SECONDS = 60
POLL_SECONDS = 0.05


def unavailable():
    """Why the manual's commands cannot run on this machine, or None."""
    missing = [tool for tool in [*TOOLS, "ip", "unshare"] if not shutil.which(tool, path=PATH)]
    if missing:
        return f"{', '.join(missing)} not installed; run scripts/bootstrap test"
    if subprocess.run([*UNSHARE, "true"], capture_output=True).returncode != 0:
        return "this user may not create namespaces"
    return None


class Shell:
    def __init__(self, folder):
        self.folder, self.home, self.count = folder, folder / "home", 0
        self.home.mkdir()
        (folder / "bin").mkdir()
        (folder / "bin/synod").symlink_to(Path(places.synod()).resolve())
        environment = {"PATH": f"{folder}/bin:{PATH}", "HOME": str(self.home), "LANG": "C.UTF-8", "TZ": "UTC"}
        self.process = subprocess.Popen(
            [*UNSHARE, "bash", "--norc"], cwd=self.home, env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.run(manual_pages.Command(0, "ip link set lo up"), "the shell")

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.process.kill()
        self.process.communicate()

    def write(self, file):
        path = self.home / file.name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(file.text, encoding="utf-8")

    def run(self, command, page):
        """Raises AssertionError unless the command exits and prints as the page shows."""
        deadline = time.monotonic() + LIMIT_SECONDS
        # A background command goes on printing, so the page shows only the start of its output.
        shown = command.shown + [manual_pages.ELLIPSIS] * (command.is_background or not command.shown)
        code, output = self._execute(command)
        while True:
            printed = output.read_text(encoding="utf-8", errors="replace")
            if code == command.exit_code and manual_pages.matches(shown, printed):
                return
            if code is None or time.monotonic() > deadline or not (command.is_background or command.is_retried):
                break
            time.sleep(POLL_SECONDS)
            if not command.is_background:
                code, output = self._execute(command)
        outcome = f"did not return in {LIMIT_SECONDS} s" if code is None else f"exited with {code}"
        raise AssertionError(
            f"{page}:{command.line}: `{command.text}` {outcome} and printed\n{printed[-4000:]}\n"
            f"The page shows exit code {command.exit_code} and\n" + "\n".join(command.shown))

    def _execute(self, command):
        """Returns the exit code, or None after the time limit, and the file that receives the output."""
        self.count += 1
        script, output = self.folder / f"{self.count}.sh", self.folder / f"{self.count}.out"
        script.write_text(command.text + "\n", encoding="utf-8")
        output.touch()
        self.process.stdin.write(f"source '{script}' </dev/null >>'{output}' 2>&1; echo $?\n".encode())
        self.process.stdin.flush()
        if not select.select([self.process.stdout], [], [], LIMIT_SECONDS)[0]:
            return None, output
        return int(os.read(self.process.stdout.fileno(), 16) or 255), output
