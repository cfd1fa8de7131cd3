"""etcd through its JSON gateway. The lock is a key with a lease."""

import contextlib

from harness.gateway import Gateway, GatewayError, decode, encode

from ..member import ETCD_PORT
from .base import TIMEOUT_SECONDS, Client

NOT_FOUND = 5


def gateway(address: str) -> contextlib.closing[Gateway]:
    return contextlib.closing(Gateway(address, ETCD_PORT, TIMEOUT_SECONDS))


class EtcdClient(Client):
    session_seconds = 3

    def __init__(self, addresses: list[str]) -> None:
        super().__init__(addresses)
        self._gateway = Gateway(self.address, ETCD_PORT, TIMEOUT_SECONDS)
        self.lease = ""

    @property
    def gateway(self) -> Gateway:
        self._gateway.host = self.address
        return self._gateway

    def disconnect(self) -> None:
        self._gateway.close()

    def write(self, key: str, value: bytes) -> None:
        self.gateway.put(key, value)

    def read(self, key: str) -> bytes | None:
        pairs = self.gateway.range(key).get("kvs")
        return decode(pairs[0].get("value")) if pairs else None

    def open_session(self) -> None:
        self.lease = self.gateway.call("/v3/lease/grant", {"TTL": self.session_seconds})["ID"]

    def try_lock(self) -> bool:
        key = encode("lock")
        return bool(self.gateway.call("/v3/kv/txn", {
            "compare": [{"key": key, "target": "CREATE", "create_revision": 0}],
            "success": [{"request_put": {"key": key, "lease": self.lease}}]}).get("succeeded"))

    def close_session(self) -> None:
        try:
            self.gateway.call("/v3/lease/revoke", {"ID": self.lease})
        except GatewayError as error:
            if error.code != NOT_FOUND:
                raise
