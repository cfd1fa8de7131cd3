"""The Python package: coroutines as handlers, errors, cancellation, TLS, large snapshots and state directories."""

import os

import pytest
from harness import places
from harness.certificates import Authority
from harness.commands import run_program
from harness.group_replicas import Replicas
from harness.servers import free_port

PRELUDE = """
import asyncio, os, shutil, signal
from contextlib import AsyncExitStack, suppress
from synod_groups import *

async def until(condition):
    async with asyncio.timeout(90):
        while not condition():
            await asyncio.sleep(0.02)

class Ledger(Group):
    def __init__(self, place, seeds=SEEDS, **settings):
        super().__init__("g", SEEDS[place], seeds, failure_timeout=5, **settings)
        self.entries = []
    async def on_deliver(self, payload, sender):
        await asyncio.sleep(0)
        self.entries.append(int(payload))
    async def get_state(self):
        return bytes(self.entries)
    async def set_state(self, state):
        self.entries = list(state)

class Table(Replica):
    state = {}
    def __init__(self, place, **settings):
        super().__init__("g", SEEDS[place], SEEDS, name=f"m{place}", failure_timeout=5, **settings)
    def on_command(self, command):
        key, amount = command
        self.state[key] = self.state.get(key, 0) + amount
        return self.state[key]

class Branch(Program):
    balance, processes, padding = 1000, [], b""
    def __init__(self, place, **settings):
        super().__init__("p", SEEDS[place], SEEDS[:2], name=f"m{place}", failure_timeout=5, **settings)
    def on_processes(self, processes):
        self.processes = processes
    def on_receive(self, payload, sender):
        self.balance += int(payload)
    def get_state(self):
        return b"%d " % self.balance + self.padding
    def set_state(self, state):
        balance, self.padding = state.split(b" ", 1)
        self.balance = int(balance)
    async def transfer(self):
        async with self.lock:
            await self.send(self.processes[1], b"1")
            self.balance -= 1

async def serve(member, stop):
    async with member:
        await stop.wait()

class Members(AsyncExitStack):
    async def start(self, *members):
        stop = asyncio.Event()
        tasks = [asyncio.create_task(serve(member, stop)) for member in members]
        self.push_async_callback(asyncio.gather, *tasks)
        self.callback(stop.set)
        await until(lambda: all(member._ready.is_set() for member in members))
        return members
"""


@pytest.fixture
def run(tmp_path):
    def run_main(source):
        seeds = [f"127.0.0.1:{free_port()}" for _ in range(3)]
        return run_program(replicas.python, "-c", f"SEEDS = {seeds}\n{PRELUDE}\n{source}\nasyncio.run(main())", cwd=tmp_path,
                           timeout=280, env={**os.environ, "SYNOD_BINARY": places.synod()}, code=0)

    with Replicas(tmp_path) as replicas:
        yield run_main


def test_coroutines_are_awaited_and_an_error_in_on_deliver_ends_a_member_only_on_request(run):
    done = run("""
class Strict(Ledger):
    def on_error(self, error):
        raise error

async def main():
    async with Ledger(0, []) as first:
        await first.multicast(b"1")
        with suppress(ValueError):
            async with Strict(1):
                await first.multicast(b"unreadable")
                await asyncio.Future()
        await first.multicast(b"2")
        async with Ledger(2) as third:
            await until(lambda: third.entries == [1, 2])""")
    assert done.stderr.count("on_deliver failed") == 1


def test_the_state_that_only_programs_hold_survives_their_sidecars(run):
    run("""
async def main():
    async with Ledger(1, SEEDS[:2]) as holder:
        await holder.multicast(b"7")
        await until(lambda: holder.entries)
        holder._sidecar._process.kill()
        # The first seed would otherwise create an empty group, while the holder's sidecar restarts.
        async with Ledger(0, SEEDS[:2]) as first:
            await until(lambda: first.entries == [7] and len(holder.view.members) == 2)
            assert holder.entries == [7]""")


def test_a_member_leaves_only_when_the_new_program_has_read_the_state(run):
    run("""
class Slow(Ledger):
    is_loading = may_load = False
    async def set_state(self, state):
        self.is_loading = True
        await until(lambda: self.may_load)
        await super().set_state(state)

async def main():
    stop, old, new = asyncio.Event(), Ledger(0, []), Slow(1)
    leaving = asyncio.create_task(serve(old, stop))
    await until(lambda: old.view)
    await old.multicast(b"7")
    await until(lambda: old.entries)
    joining = asyncio.create_task(new.__aenter__())
    await until(lambda: new.is_loading)
    stop.set()
    assert not (await asyncio.wait([leaving], timeout=2))[0]
    new.may_load = True
    await asyncio.gather(leaving, joining)
    assert new.entries == [7]
    await new.__aexit__()""")


def test_a_cancelled_send_is_debited_or_not_sent_and_the_cancellation_still_arrives(run):
    run("""
async def main():
    async with Branch(0) as anna, Branch(1):
        await until(lambda: len(anna.processes) == 2)
        for number in range(100):
            with suppress(TimeoutError):
                async with asyncio.timeout(0.0001 * (number % 20)):
                    await anna.transfer()
        async def transfer_for_ever():
            while True:
                await anna.transfer()
        for number in range(20):
            task = asyncio.create_task(transfer_for_ever())
            await asyncio.sleep(0.001 * number)
            task.cancel()
            await until(task.cancelled)
        processes = (await anna.snapshot()).processes
        assert anna.balance < 1000 and sum(int(each.state) + len(each.messages) for each in processes) == 2000""")


def test_processes_that_forward_from_their_handlers_restart_without_a_rollback(run):
    done = run("""
class Relay(Branch):
    def on_processes(self, processes):
        self.processes = [each for each in processes if each.name != self.name] or self.processes
    async def on_receive(self, payload, sender):
        self.balance += 1
        await self.send(self.processes[0], payload)

def relay(place):
    made = Relay(place, state_dir=f"m{place}")
    made.name = f"m{place}"
    return made

async def main():
    async with Members() as members:
        anna = relay(0)
        starting = asyncio.create_task(members.start(anna))
        for life in range(3):
            async with relay(1) as bob:
                await starting
                if life == 0:
                    async with bob.lock:
                        await bob.send(bob.processes[0], b"ball")
                before = bob.balance
                await until(lambda: bob.balance > before + 20)
                assert abs(anna.balance - bob.balance) <= 1""")
    assert "rolled the program back" not in done.stderr


def test_snapshots_have_no_limit_of_32_mib(run):
    run("""
async def main():
    async with Branch(0) as anna, Branch(1) as bob:
        await until(lambda: len(anna.processes) == 2)
        anna.padding = padding = os.urandom(33 << 20)
        snapshot = await anna.snapshot()
        anna.padding, bob.balance = b"", 0
        await anna.go_back(Snapshot(bytes(snapshot)))
        await until(lambda: anna.padding and bob.balance)
        assert (anna.padding, bob.balance) == (padding, 1000)""")


def test_only_a_certificate_of_the_authority_admits_a_member(run, tmp_path):
    files = {}
    for name in ("ours", "theirs"):
        (tmp_path / name).mkdir()
        authority = Authority(str(tmp_path / name))
        files[name] = (*authority.sign("member"), authority.path)
    run(f"""
async def main():
    ours, theirs = TLS(*{files["ours"]}), TLS(*{files["theirs"][:2]}, {files["ours"][2]!r})
    async with Ledger(0, [], tls=ours) as first:
        await first.multicast(b"7")
        for tls in (None, theirs):
            try:
                async with Ledger(1, SEEDS[:1], tls=tls):
                    assert False, tls
            except GroupError as error:
                assert error.code == "FAILED_PRECONDITION", error
        async with Ledger(1, SEEDS[:1], tls=ours) as second:
            await until(lambda: second.entries == [7])""")


def test_a_replica_applies_each_command_once_through_sidecar_restarts_and_keeps_plain_data_exact(run):
    run("""
async def main():
    async with Members() as members:
        tables = await members.start(*(Table(place) for place in range(3)))
        results = []
        async def add(table):
            for _ in range(30):
                results.append(await table.apply(((1, b"key"), 1), timeout=120))
        adding = asyncio.gather(*(add(table) for table in tables for _ in range(3)))
        await until(lambda: len(results) > 20)
        tables[2]._sidecar._process.kill()
        await adding
        assert sorted(results) == list(range(1, 271))
        assert [await table.read() for table in tables] == [{(1, b"key"): 270}] * 3
        for command, expected in [(("key", "text"), CommandError), (object(), TypeError), (bytes(17 << 20), ReplicaError)]:
            try:
                await tables[0].apply(command)
                assert False
            except expected as error:
                assert not getattr(error, "outcome_unknown", False)""")


def test_a_group_with_lost_directories_says_whom_it_waits_for_and_continues_on_request(run):
    done = run("""
async def synod(*words):
    process = await asyncio.create_subprocess_exec(os.environ["SYNOD_BINARY"], "group", *words, stdout=-1)
    return (await process.communicate())[0].decode()

async def main():
    def tables():
        return [Table(place, state_dir=f"m{place}") for place in range(3)]
    async with Members() as members:
        first, *_ = await members.start(*tables())
        await first.apply(("key", 5))
    shutil.rmtree("m1"), shutil.rmtree("m2")
    async with Members() as members:
        again = tables()
        starting = asyncio.create_task(members.start(*again))
        await until(lambda: again[0].sidecar_address)
        at = "--at=" + again[0].sidecar_address
        async with asyncio.timeout(90):
            while len(status := await synod("status", at)) and status.count(" ok") < 3 or "waits for 1 of" not in status:
                await asyncio.sleep(0.1)
        assert "m1" in status.splitlines()[0].rpartition(":")[2] and not starting.done()
        print(await synod("go-on", "g", at))
        await starting
        assert await again[2].apply(("key", 1)) == 6""")
    assert "continues" in done.stdout
