"""Describes an etcd request by the fields that it sets, so that the requests of two clients can be compared."""

from collections.abc import Iterator
from typing import NamedTuple

from grpc_recorder import Request

# The fields of each message in etcd's rpc.proto, by number. A field that has the name of a message holds that message.
MESSAGES = {
    "Range": {1: "key", 2: "range_end", 3: "limit", 4: "revision", 5: "sort_order", 6: "sort_target", 7: "serializable",
              8: "keys_only", 9: "count_only"},
    "Put": {1: "key", 2: "value", 3: "lease", 4: "prev_kv"},
    "DeleteRange": {1: "key", 2: "range_end", 3: "prev_kv"},
    "Txn": {1: "If", 2: "Then", 3: "Else"},
    "If": {1: "result", 2: "target", 3: "key", 4: "version", 5: "create_revision", 6: "mod_revision"},
    "Then": {1: "Range", 2: "Put", 3: "DeleteRange", 4: "Txn"},
    "Compact": {1: "revision", 2: "physical"},
    "LeaseGrant": {1: "TTL", 2: "ID"},
    "Watch": {1: "Create", 2: "Cancel", 3: "Progress"},
    "Create": {1: "key", 2: "range_end", 3: "start_revision", 4: "progress_notify", 5: "filters", 6: "prev_kv",
               7: "watch_id", 8: "fragment"},
    "Cancel": {1: "watch_id"},
    "Progress": {},
}
MESSAGES |= {"Else": MESSAGES["Then"], "RangeStream": MESSAGES["Range"]}
# The value of these fields is a part of the shape.
CONSTANTS = {"target", "limit", "TTL"}


class Shape(NamedTuple):
    resource: str
    fields: str


def read_varint(data: bytes, position: int) -> tuple[int, int]:
    value = shift = 0
    while data[position] & 0x80:
        value, shift, position = value | (data[position] & 0x7F) << shift, shift + 7, position + 1
    return value | data[position] << shift, position + 1


def fields(name: str, message: bytes) -> Iterator[tuple[str, int | bytes]]:
    position = 0
    while position < len(message):
        tag, position = read_varint(message, position)
        number, position = read_varint(message, position)
        field = MESSAGES.get(name, {}).get(tag >> 3, str(tag >> 3))
        if tag & 7 == 0:
            yield field, number
        else:
            yield field, message[position:position + number]
            position += number


def describe(name: str, message: bytes, strings: dict[str, bytes]) -> str:
    """The message without its variable parts. `strings` receives its keys and values by field name."""
    parts = []
    for field, content in fields(name, message):
        if isinstance(content, int):
            parts.append(f"{field}={content}" if field in CONSTANTS or (field, content) == ("mod_revision", 0) else field)
        elif field in MESSAGES:
            parts.append(describe(field, content, strings))
        else:
            strings[field] = content
            parts.append(field)
    return f"{name}({' '.join(parts)})"


def value_sizes(requests: list[Request]) -> dict[Shape, list[int]]:
    """For each shape, the bytes of the value in every request of that shape."""
    sizes: dict[Shape, list[int]] = {}
    for method, message in requests:
        strings: dict[str, bytes] = {}
        text = describe(method, message, strings)
        resource = strings.get("key", b"").decode(errors="replace").removeprefix("/registry/").partition("/")[0]
        sizes.setdefault(Shape(resource, text), []).append(len(strings.get("value", b"")))
    return sizes
