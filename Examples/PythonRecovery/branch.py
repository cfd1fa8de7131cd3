"""python3 branch.py NAME ADDRESS SEED...: a branch that trades with the others, and counts the money of all once a second."""

import asyncio
import random
import sys
from contextlib import suppress

from synod_groups import GroupError, Member, Program, run


class Branch(Program):
    balance = 1000
    others: tuple[Member, ...] = ()

    def __init__(self, name: str, address: str, *seeds: str) -> None:
        super().__init__("bank", address, seeds, name=name, state_dir=f"{name}.state", snapshot_interval=1)
        self.name = name

    def on_processes(self, processes: list[Member]) -> None:
        self.others = tuple(process for process in processes if process.name != self.name)

    def on_receive(self, payload: bytes, sender: str) -> None:
        self.balance += int(payload)

    def get_state(self) -> bytes:
        return str(self.balance).encode()

    def set_state(self, state: bytes) -> None:
        self.balance = int(state)
        print("continuing with", self.balance)

    async def trade(self) -> None:
        while True:
            await asyncio.sleep(0.05)
            async with self.lock:
                if self.balance and self.others:
                    amount = random.randint(1, self.balance)
                    with suppress(GroupError):
                        await self.send(random.choice(self.others), str(amount).encode())
                        self.balance -= amount


async def main(*arguments: str) -> None:
    async with Branch(*arguments) as branch:
        branch.spawn(branch.trade())
        while True:
            await asyncio.sleep(1)
            with suppress(GroupError):
                processes = (await branch.snapshot()).processes
                in_transit = sum(int(payload) for process in processes for _, payload in process.messages)
                print(f"total: {sum(int(process.state) for process in processes) + in_transit}, in transit: {in_transit}")

run(main(*sys.argv[1:]))
