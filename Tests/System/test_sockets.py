"""Where a server is heard: addresses that are taken, sockets in the file system, and the service manager's."""

import os
import socket
import stat
import subprocess
import tempfile

from harness import places
from harness.gateway import Gateway
from harness.servers import free_port, wait_for_read

CLEAN = {name: value for name, value in os.environ.items() if not name.startswith(("SYNOD_", "ETCD_", "NOTIFY_"))}


class Server:
    """`synod serve` in a folder of its own, ended with SIGTERM."""

    def __init__(self, folder, *arguments, client=None, peer=None, env=None):
        self.client, self.peer = client or free_port(), peer or free_port()
        url, peer_url = f"http://127.0.0.1:{self.client}", f"http://127.0.0.1:{self.peer}"
        command = [
            places.synod(), "serve", "--data-dir=d", f"--listen-client-urls={url}", f"--advertise-client-urls={url}",
            f"--listen-peer-urls={peer_url}", f"--initial-advertise-peer-urls={peer_url}",
            f"--initial-cluster=default={peer_url}", *arguments,
        ]
        self.process = subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, cwd=folder,
            env={**CLEAN, **(env or {})})

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.process.poll() is None:
            self.process.kill()
        self.process.communicate()

    def wait_ready(self):
        wait_for_read(Gateway("127.0.0.1", self.client), self.process, "the server", 20)

    def stop(self):
        self.process.terminate()
        assert self.process.wait(20) == 0, f"exit code {self.process.returncode}"

    def refusal(self):
        """What it says when it does not start."""
        _, errors = self.process.communicate(timeout=20)
        assert self.process.returncode == 1, f"exit code {self.process.returncode}: {errors}"
        return errors


def test_an_address_in_use_is_named_before_anything_else_happens():
    """Each address is named, with the reason, and the member has taken part in nothing."""
    with socket.create_server(("127.0.0.1", 0)) as other:
        port = other.getsockname()[1]
        said = []
        for arguments, audience in (
            ({"client": port}, "clients"), ({"peer": port}, "peers"),
            ({"metrics": f"--listen-metrics-urls=http://127.0.0.1:{port}"}, "metrics"),
        ):
            metrics = [arguments.pop("metrics")] if "metrics" in arguments else []
            with tempfile.TemporaryDirectory() as folder, Server(folder, *metrics, **arguments) as server:
                text, has_begun = server.refusal(), os.path.exists(os.path.join(folder, "d"))
            assert f"http://127.0.0.1:{port}" in text and "Address already in use" in text, text
            assert audience in text, text
            assert audience == "peers" or not has_begun, f"{audience}: there is a data directory"
            said.append(text.strip().splitlines()[-1].split(" ", 1)[1])
        print(said[0])


def over(path, request):
    with socket.socket(socket.AF_UNIX) as client:
        client.settimeout(10)
        client.connect(path)
        client.sendall(request)
        data = b""
        while part := client.recv(65536):
            data += part
        return data


def test_clients_are_served_over_unix_sockets():
    health = b"GET /health HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
    with tempfile.TemporaryDirectory() as folder:
        path = os.path.join(folder, "etcd.sock")
        client, peer = free_port(), free_port()
        flags = f"--listen-client-urls=http://127.0.0.1:{client},unix://{path},unix://localhost:17"
        with Server(folder, flags, client=client, peer=peer) as server:
            server.wait_ready()
            for name in (path, os.path.join(folder, "localhost:17")):
                assert b'"health":"true"' in over(name, health), name
            # A second server does not take away what the first listens on.
            with Server(folder, "--data-dir=e", f"--listen-metrics-urls=unix://{path}") as second:
                text = second.refusal()
                assert f"unix://{path}" in text and "Address already in use" in text, text
            assert b'"health":"true"' in over(path, health), "after the second"
            server.process.kill()
            server.process.wait()
        assert stat.S_ISSOCK(os.stat(path).st_mode), "a process that was killed leaves its socket"
        with Server(folder, flags, client=client, peer=peer) as server:
            server.wait_ready()
            assert b'"health":"true"' in over(path, health), "after a kill"
            server.stop()
        assert not os.path.exists(path), "the socket is gone with a clean end"
        with open(path, "w") as file:
            file.write("precious")
        with Server(folder, flags, client=client, peer=peer) as server:
            assert f"unix://{path}" in server.refusal(), "a file that is no socket"
        assert open(path).read() == "precious", "a file that is no socket was changed"


def test_the_service_manager_is_notified():
    """READY=1 once clients are served, STOPPING=1 at the end, to a path and to a name without a file."""
    with tempfile.TemporaryDirectory() as folder:
        peer = free_port()
        for name in (os.path.join(folder, "notify"), f"@synod-{os.getpid()}"):
            with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
                manager.bind(name.replace("@", "\0") if name[0] == "@" else name)
                manager.settimeout(20)
                with Server(folder, peer=peer, env={"NOTIFY_SOCKET": name}) as server:
                    assert manager.recv(999) == b"READY=1", "READY=1"
                    assert Gateway("127.0.0.1", server.client).get("/health")[0] == 200, "ready and not serving"
                    server.stop()
                    assert manager.recv(999) == b"STOPPING=1", "STOPPING=1"
        # A manager that has gone is no reason not to serve.
        with Server(folder, peer=peer, env={"NOTIFY_SOCKET": os.path.join(folder, "nobody")}) as server:
            server.wait_ready()
            server.stop()
