"""python3 counter.py NAME ADDRESS SEED...: type a number to add it, or an empty line to read."""

import sys

from synod_groups import TLS, Replica, ReplicaError, input_lines, run


class Counter(Replica):
    state = 0

    def on_command(self, amount: int) -> int:
        self.state += amount
        return self.state


async def main(name: str, address: str, *seeds: str) -> None:
    tls = TLS(f"{name}.pem", f"{name}.key", "ca.pem")
    async with Counter("counter", address, seeds, name=name, tls=tls, state_dir=f"{name}.state") as counter:
        async for line in input_lines():
            try:
                print("count:", await (counter.apply(int(line)) if line else counter.read()))
            except ReplicaError as error:
                print("failed:", error)

run(main(*sys.argv[1:]))
