"""Two PostgreSQL servers under Patroni, whatever store they agree by."""

import json
import os
import pwd
import signal
import subprocess
from typing import Any

from harness.programs import Launcher
from harness.queries import ask
from harness.servers import free_port


class PatroniPair:
    """Each is known by the port of its REST interface. `store` is the section of the settings that says where they meet."""

    def __init__(self, site: Launcher, store: dict[str, Any]) -> None:
        user = "nobody" if os.getuid() == 0 else None
        if user:
            os.chown(site.folder, pwd.getpwnam(user).pw_uid, -1)
        searched = os.pathsep.join([os.path.dirname(site.paths["postgresql"]), os.environ["PATH"]])
        self.members: dict[int, subprocess.Popen[bytes]] = {}
        for number in (1, 2):
            rest, database = free_port(), free_port()
            settings = site.write(f"patroni{number}.yml", json.dumps({
                **store,
                "scope": "pair", "name": f"p{number}", "restapi": {"listen": f"127.0.0.1:{rest}", "connect_address": f"127.0.0.1:{rest}"},
                "bootstrap": {"dcs": {"ttl": 20, "loop_wait": 5, "retry_timeout": 5}, "initdb": ["data-checksums"]},
                "postgresql": {
                    "listen": f"127.0.0.1:{database}", "connect_address": f"127.0.0.1:{database}", "data_dir": f"{site.folder}/data{number}",
                    "pgpass": f"{site.folder}/pass{number}", "parameters": {"unix_socket_directories": site.folder, "shared_buffers": "16MB"},
                    "pg_hba": ["local all all trust", "host all all 127.0.0.1/32 trust", "host replication all 127.0.0.1/32 trust"],
                    "authentication": {
                        "superuser": {"username": "boss", "password": "x"}, "replication": {"username": "copy", "password": "x"}}}}))
            self.members[rest] = site.start("patroni", settings, user=user, env={**os.environ, "PATH": searched, "HOME": site.folder})

    def which(self, role: str) -> list[int]:
        return [port for port, member in self.members.items() if member.poll() is None and ask(f"http://127.0.0.1:{port}/{role}")[0] == 200]

    def status(self, port: int) -> dict[str, Any]:
        return json.loads(ask(f"http://127.0.0.1:{port}/patroni")[1])

    def kill(self, port: int) -> None:
        os.killpg(self.members[port].pid, signal.SIGKILL)
        self.members[port].wait()
