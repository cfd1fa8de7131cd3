#!/usr/bin/env python3
"""Runs a program under ptrace and records which of its functions it enters. Linux on x86-64 only.

    TRACED_PROGRAM=PATH TRACE_FOLDER=FOLDER function_tracer.py ARGUMENTS…

FOLDER/addresses lists the functions' hexadecimal addresses. Each function starts with a breakpoint that is removed when it is
first hit, so the program soon runs at full speed. The first SIGUSR1 sets all breakpoints again, which begins phase 1, and
then creates FOLDER/PID.ready. Every hit adds the line `PHASE ADDRESS` to FOLDER/PID.trace. PID is that of this process, and
the program is killed when this process ends.
"""

import ctypes
import os
import signal
import sys
import threading
from pathlib import Path

TRACEME, PEEKUSER, POKEUSER, CONT, SETOPTIONS = 0, 3, 6, 7, 0x4200
TRACECLONE, EXITKILL, ALL_THREADS = 0x8, 0x100000, 0x40000000
RIP_OFFSET, BREAKPOINT = 128, 0xCC

libc = ctypes.CDLL(None)
libc.ptrace.argtypes, libc.ptrace.restype = [ctypes.c_long] * 4, ctypes.c_long


class Breakpoints:
    def __init__(self, pid: int, addresses: set[int]) -> None:
        self.addresses, self.first, self.phase = addresses, min(addresses), -1
        self.base = int(Path(f"/proc/{pid}/maps").read_text().partition("-")[0], 16)
        self.memory = os.open(f"/proc/{pid}/mem", os.O_RDWR)
        self.code = os.pread(self.memory, max(addresses) + 1 - self.first, self.base + self.first)

    def set_all(self) -> None:
        self.phase += 1
        code = bytearray(self.code)
        for address in self.addresses:
            code[address - self.first] = BREAKPOINT
        os.pwrite(self.memory, code, self.base + self.first)

    def remove_hit(self, thread: int) -> int | None:
        """The address of the breakpoint at which the thread has stopped, if it is one."""
        address: int = libc.ptrace(PEEKUSER, thread, RIP_OFFSET, 0) - 1 - self.base
        if address not in self.addresses:
            return None
        os.pwrite(self.memory, bytes([self.code[address - self.first]]), self.base + address)
        libc.ptrace(POKEUSER, thread, RIP_OFFSET, self.base + address)
        return address


def await_second_phase(breakpoints: Breakpoints, folder: Path) -> None:
    signal.sigwait([signal.SIGUSR1])
    breakpoints.set_all()
    (folder / f"{os.getpid()}.ready").touch()


def main() -> int:
    program, folder = os.environ["TRACED_PROGRAM"], Path(os.environ["TRACE_FOLDER"])
    if (pid := os.fork()) == 0:
        libc.ptrace(TRACEME, 0, 0, 0)
        os.execv(program, [program, *sys.argv[1:]])
    os.waitpid(pid, 0)
    libc.ptrace(SETOPTIONS, pid, 0, TRACECLONE | EXITKILL)
    breakpoints = Breakpoints(pid, {int(word, 16) for word in (folder / "addresses").read_text().split()})
    breakpoints.set_all()
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
    threading.Thread(target=await_second_phase, args=(breakpoints, folder), daemon=True).start()
    libc.ptrace(CONT, pid, 0, 0)
    with open(folder / f"{os.getpid()}.trace", "w", buffering=1) as trace:
        while True:
            thread, status = os.waitpid(-1, ALL_THREADS)
            if not os.WIFSTOPPED(status):
                if thread == pid:
                    return os.waitstatus_to_exitcode(status)
                continue
            number = os.WSTOPSIG(status)
            is_clone = status >> 16 != 0
            if number == signal.SIGTRAP and not is_clone and (address := breakpoints.remove_hit(thread)) is not None:
                trace.write(f"{breakpoints.phase} {address:x}\n")
            # A new thread begins with SIGSTOP.
            libc.ptrace(CONT, thread, 0, 0 if number in (signal.SIGTRAP, signal.SIGSTOP) else number)


if __name__ == "__main__":
    sys.exit(main())
