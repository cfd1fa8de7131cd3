"""A group member for tests: group_replica.py SETTINGS-AS-JSON. It prints its events and reads commands.

Its state is the list of delivered entries, and a block of random bytes that only the first member creates.
"""

import asyncio
import json
import os
import sys
import zlib

from synod_groups import Group, input_lines, run

# The sidecar logs to the same pipe, so each line must be a single write.
sys.stdout.reconfigure(line_buffering=True, write_through=False)


class Replica(Group):
    def __init__(self, block_bytes=0, rate=0, **settings):
        super().__init__("test", order="agreed", **settings)
        self.name, self.rate, self.sent = settings["name"], rate, 0
        self.entries, self.block = [], os.urandom(block_bytes)
        print("block", zlib.crc32(self.block))

    def on_view(self, view):
        print("view", *(member.name for member in view.members))

    def on_deliver(self, payload, sender):
        self.entries.append(payload.rstrip())

    def get_state(self):
        return b"\n".join([b" ".join(self.entries), self.block])

    def set_state(self, state):
        entries, self.block = state.split(b"\n", 1)
        self.entries = entries.split()

    def on_excluded(self):
        print("excluded")

    def on_lost(self, numbers):
        print("lost", numbers)

    def on_call(self, payload, sender):
        return payload.upper() + b" " + sender.tags["zone"].encode()

    def on_message(self, payload, sender):
        raise ValueError(f"{sender.name} sent {payload.decode()}")

    async def publish(self, size=0):
        self.sent += 1
        await self.multicast(f"{self.name}:{self.sent}".encode().ljust(size))

    async def produce(self):
        while self.rate:
            pause = 1 / self.rate
            await self.publish(200)
            await asyncio.sleep(pause)


async def main():
    async with Replica(**json.loads(sys.argv[1])) as replica:
        traffic = replica.spawn(replica.produce())
        async for line in input_lines():
            match line.split():
                case ["publish", count, size]:
                    for _ in range(int(count)):
                        await replica.publish(int(size))
                    print("publish", replica.sent)
                case ["quiet"]:
                    replica.rate = 0
                    await traffic
                    print("quiet", replica.sent)
                case ["entries"]:
                    print("entries", b" ".join(replica.entries).decode())
                case ["checksum"]:
                    print("checksum", zlib.crc32(replica.block))
                case ["call", text]:
                    print("call", (await replica.call(replica.view.members[0], text.encode())).decode())
                case ["send", text]:
                    await replica.send(replica.view.members[0], text.encode())


if __name__ == "__main__":
    run(main())
