"""Writes that fill the WAL. Consul keeps no history, so overwriting one of its keys leaves the store small."""

from .clients.base import FAILURES
from .clients.consul import ConsulClient

FILLER_BYTES = 500_000


def fill_wal(address: str, size: int) -> bool:
    """Writes more than `size` bytes. Returns False at the first write that fails."""
    client = ConsulClient([address])
    try:
        for _ in range(size // FILLER_BYTES + 1):
            client.write("filler", bytes(FILLER_BYTES))
        client.write("filler", b"")
        return True
    except FAILURES:
        return False
    finally:
        client.disconnect()
