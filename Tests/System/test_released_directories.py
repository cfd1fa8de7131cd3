"""Data directories that earlier releases have written open whole: keys, revisions, history, leases, users and znodes,
and from 0.3 on the data of Consul and Chubby.

Each directory is that of a member which was killed, so that a part of it stands in the log alone. Beside it stands what the
program that wrote it answered. The present program must answer the same, also once it has written to the directory and was
started again, and take the same backup from it before it was ever started on it.

To add a release, set SYNOD_TEST_RECORD_RELEASE to its number and SYNOD_TEST_EARLIER_BINARY to its binary. Its test then first
writes released/RELEASE.tar.xz and RELEASE.json.
"""

import json
import os
import re
import shutil
import subprocess
import tarfile
import time
from collections.abc import Iterator

import pytest
from harness import places, released_data
from harness.backups import CLEAN, fill, leases
from harness.gateway import Gateway
from harness.servers import free_port, until, wait_for_read
from harness.session import Session

FOLDER = os.path.join(os.path.dirname(os.path.abspath(__file__)), "released")
RECORDED = os.environ.get("SYNOD_TEST_RECORD_RELEASE")
RELEASES = [RECORDED] if RECORDED else sorted(
    name.removesuffix(".tar.xz") for name in os.listdir(FOLDER) if name.endswith(".tar.xz"))
#: By which members know each other; a single one is called by nobody.
PEER_URL = "http://127.0.0.1:7001"
#: The first release has neither users nor ZooKeeper's clients.
FIRST = "0.1.0"
NODES = {"/plain": b"text", "/parent": b"", "/parent/child": b"\0\1\2", "/parent/other": b""}


class Server:
    """A member that is alone, on a directory of any release."""

    def __init__(self, program: str, directory: str, release: str) -> None:
        self.program, self.directory, self.release = program, directory, release
        self.port, self.zookeeper = free_port(), f"127.0.0.1:{free_port()}"
        self.gateway = Gateway("127.0.0.1", self.port)
        self.has_all_apis = release not in (FIRST, "0.2.0")
        self.consul, self.chubby = free_port(), f"127.0.0.1:{free_port()}"

    def __enter__(self) -> "Server":
        client = f"http://127.0.0.1:{self.port}"
        flags = [] if self.release == FIRST else [f"--listen-zookeeper={self.zookeeper}"]
        if self.has_all_apis:
            flags += released_data.flags(self.consul, self.chubby)
        self.log = open(self.directory + ".log", "ab")
        self.process = subprocess.Popen(
            [self.program, "serve", "--name=m1", f"--data-dir={self.directory}", f"--listen-client-urls={client}",
             f"--advertise-client-urls={client}", "--listen-peer-urls=http://127.0.0.1:0",
             f"--initial-advertise-peer-urls={PEER_URL}", f"--initial-cluster=m1={PEER_URL}", *flags],
            stdin=subprocess.DEVNULL, stdout=self.log, stderr=self.log, env=CLEAN)
        try:
            wait_for_read(self.gateway, self.process, "the server", 60)
        except AssertionError as error:
            self.__exit__()
            with open(self.directory + ".log") as log:
                raise AssertionError(f"{error}\n{log.read()[-2000:]}") from error
        return self

    def __exit__(self, *_: object) -> None:
        self.gateway.close()
        self.process.kill()
        self.process.wait()
        self.log.close()


def shown(server: Server, revisions: list[int]) -> dict[str, object]:
    """What clients see, in a form that JSON keeps. Of a lease the time that is left is not told."""
    gateway, seen = server.gateway, {}
    for revision in revisions:
        answer = gateway.call("/v3/maintenance/hashkv", {"revision": revision}, timeout=30)
        rows = gateway.range("\0", "\0", revision=revision, serializable=True).get("kvs", [])
        seen[str(revision)] = {
            "hash": answer["hash"], "compacted": answer.get("compact_revision"),
            "rows": [[row.get(field) for field in ("key", "value", "create_revision", "mod_revision", "version", "lease")]
                     for row in rows]}
    seen["leases"] = [[lease, granted, sorted(keys)] for lease, (granted, keys) in leases(server).items()]
    if server.release != FIRST:
        seen["users"] = gateway.call("/v3/auth/user/list", {}).get("users")
        seen["rights"] = gateway.call("/v3/auth/role/get", {"role": "reader"}).get("perm")
        with Session(server.zookeeper) as session:
            seen["nodes"] = {
                path: [session.ask("getData", path, False)["data"].hex(), {
                    name: value for name, value in session.stat(path).items()}]
                for path in NODES}
    if server.has_all_apis:
        seen.update(released_data.shown(server.consul, server.chubby))
    return seen


def more(gateway: Gateway, count: int) -> int:
    return [gateway.put(f"some/{number % 50}", f"later {number}") for number in range(count)][-1]


@pytest.fixture
def scratch() -> Iterator[str]:
    folder = places.scratch("released")
    yield folder
    shutil.rmtree(folder)


def record(release: str, program: str, scratch: str) -> None:
    directory = os.path.join(scratch, release)
    # From 0.4 on, a compaction and etcd's users need an administrator as soon as Consul has ACLs.
    server = Server(program, directory, release)
    server.has_all_apis = False
    with server:
        gateway = server.gateway
        # A small one, so that the directory is.
        since = fill(type("Alone", (), {"members": [server]}), large=2_000)
        if release != FIRST:
            gateway.call("/v3/auth/user/add", {"name": "root", "password": "mighty"})
            gateway.call("/v3/auth/role/add", {"name": "reader"})
            gateway.call("/v3/auth/role/grant", {
                "name": "reader", "perm": {"permType": "READ", "key": "YQ==", "range_end": "Yg=="}})
    with Server(program, directory, release) as server:
        gateway = server.gateway
        if release != FIRST:
            with Session(server.zookeeper) as session:
                for path, data in NODES.items():
                    session.create(path, data)
                session.ask("setData", "/plain", b"changed", 0)
        if server.has_all_apis:
            released_data.fill(server.consul, server.chubby)
        # From here on it stands in the log alone: a durable point comes after five seconds.
        time.sleep(7)
        if server.has_all_apis:
            released_data.change(server.consul, server.chubby)
        last = more(gateway, 120)
        expected = {"revisions": [since, last - 60, last], "seen": shown(server, [since, last - 60, last])}
    with tarfile.open(os.path.join(FOLDER, f"{release}.tar.xz"), "w:xz") as archive:
        archive.add(directory, "directory")
    with open(os.path.join(FOLDER, f"{release}.json"), "w") as file:
        json.dump(expected, file, indent=1)
        file.write("\n")


@pytest.mark.parametrize("release", RELEASES)
def test_the_directory_of_a_release_opens_whole(release: str, scratch: str) -> None:
    if RECORDED:
        record(release, os.environ["SYNOD_TEST_EARLIER_BINARY"], scratch)
    with tarfile.open(os.path.join(FOLDER, f"{release}.tar.xz")) as archive:
        archive.extractall(scratch, filter="data")
    with open(os.path.join(FOLDER, f"{release}.json")) as file:
        expected = json.load(file)
    revisions, last = expected["revisions"], expected["revisions"][-1]
    directory, copy = os.path.join(scratch, "directory"), os.path.join(scratch, "copy")
    shutil.copytree(directory, copy)

    def compare(server: Server, when: str) -> None:
        seen = json.loads(json.dumps(shown(server, revisions)))
        for part, wanted in expected["seen"].items():
            assert seen[part] == wanted, f"{when}, {part} differs"

    program = places.synod()
    with Server(program, directory, release) as server:
        # Once, the server records that the secret of Consul's initial management token has been used.
        start = last + server.has_all_apis
        until(30, lambda: int(server.gateway.range("ready")["header"]["revision"]) == start, f"the revision is not {start}")
        compare(server, "at the first start")
        # So much that durable points and segments of the present release follow.
        assert more(server.gateway, 300) == start + 300, "the revision does not go on"
        time.sleep(6)
    with Server(program, directory, release) as server:
        compare(server, "after a start on what this release has written")
    backup = os.path.join(scratch, "backup")
    done = subprocess.run(
        [program, "backup", backup, f"--data-dir={copy}"], capture_output=True, text=True, timeout=60, env=CLEAN)
    held = re.search(r"holds revision (\d+)", done.stdout)
    assert held and int(held[1]) == last, done.stdout + done.stderr
