"""Network partitions between the members of a cluster on the loopback interface, which leave their clients connected."""

import contextlib
import socket
import struct
import threading
from collections.abc import Callable

from .servers import Cluster, Member, free_port

# The peer protocol: a frame is a length, a checksum, and that many bytes, the first of which is its kind.
HEADER_BYTES = 8
REPLICA_MESSAGE, LEASE_REQUEST, RENEWALS = 3, 4, 13
# The type of a replica message follows its version.
READ_REQUEST = 18


class PeerFilter:
    """Relays all peer connections, and drops frames on those of one member. Create it before the cluster starts."""

    def __init__(self, cluster: Cluster) -> None:
        self._member_id = b""
        self._drops: Callable[[bytes], bool] | None = None
        self._listeners = []
        for member in cluster.members:
            member.listen_peer_port = free_port()
            self._listeners.append(socket.create_server(("127.0.0.1", member.peer_port)))
            threading.Thread(target=self._accept, args=(self._listeners[-1], member.listen_peer_port), daemon=True).start()

    def isolate(self, member: Member) -> None:
        self._filter(member, lambda frame: True)

    def drop_requests(self, member: Member) -> None:
        """The member keeps following the leader, but its renewals and linearizable reads do not arrive."""
        self._filter(member, lambda frame: frame[0] in (LEASE_REQUEST, RENEWALS)
                     or frame[0] == REPLICA_MESSAGE and frame[2] == READ_REQUEST)

    def heal(self) -> None:
        self._drops = None

    def close(self) -> None:
        for listener in self._listeners:
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()

    def _filter(self, member: Member, drops: Callable[[bytes], bool]) -> None:
        self._member_id = struct.pack("<Q", int(member.gateway.status()["header"]["member_id"]))
        self._drops = drops

    def _accept(self, listener: socket.socket, target: int) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._relay, args=(listener.accept()[0], target), daemon=True).start()

    def _relay(self, near: socket.socket, target: int) -> None:
        with near, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", target)) as far:
            # The first frame names the members at both ends.
            greeting = bytearray()
            back = threading.Thread(target=self._pump, args=(far, near, greeting), daemon=True)
            back.start()
            self._pump(near, far, greeting)
            back.join()

    def _pump(self, source: socket.socket, sink: socket.socket, greeting: bytearray) -> None:
        with contextlib.suppress(OSError), source.makefile("rb") as stream:
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while len(header := stream.read(HEADER_BYTES)) == HEADER_BYTES:
                frame = stream.read(int.from_bytes(header[:4], "little"))
                if not greeting:
                    greeting += frame
                drops = self._drops
                if not (frame and drops and self._member_id in greeting and drops(frame)):
                    sink.sendall(header + frame)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)
