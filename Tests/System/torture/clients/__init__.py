"""A client for each API, behind one interface."""

from collections.abc import Callable

from .base import Client
from .chubby import ChubbyClient
from .consul import ConsulClient
from .etcd import EtcdClient
from .zookeeper import ZooKeeperClient

# Each takes the addresses of the members, in the order in which it tries them.
CLIENTS: dict[str, Callable[[list[str]], Client]] = {
    "etcd": EtcdClient, "zookeeper": ZooKeeperClient, "consul": ConsulClient, "chubby": ChubbyClient}
