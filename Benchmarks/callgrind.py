"""Runs a server under valgrind's callgrind, and reads what it has executed between two points in time."""

import re
import shlex
import subprocess
import time
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path

ALLOCATORS = re.compile(r"(malloc|calloc|realloc|memalign|posix_memalign|aligned_alloc|[mr]allocx|_Zn[wa]m\w*)(@.*)?")
# Outside valgrind, the vDSO serves these without a system call.
CLOCKS = re.compile(r"(__)?(clock_gettime|gettimeofday|time)(@.*)?")


@dataclass
class Profile:
    #: By the function that executed them itself.
    instructions: Counter[str] = field(default_factory=Counter)
    system_calls: Counter[str] = field(default_factory=Counter)
    #: By the function that called the allocator.
    allocations: Counter[str] = field(default_factory=Counter)


def parse(text: str) -> Profile:
    """Reads a dump with uncompressed names and positions, whose first two events are Ir and sysCount."""
    profile, function, callee, is_call_cost = Profile(), "", "", False
    for line in text.splitlines():
        name, _, value = line.partition("=")
        if name == "fn":
            function = value
        elif name == "cfn":
            callee = value
        elif name == "calls":
            is_call_cost = True
            if ALLOCATORS.fullmatch(callee) and not ALLOCATORS.fullmatch(function):
                profile.allocations[function] += int(value.split()[0])
        elif line[:1].isdigit():
            # The line after a call repeats the cost of the callee. A line leaves out trailing zeros.
            if not is_call_cost:
                instructions, system_calls = map(int, [*line.split(), "0", "0"][1:3])
                profile.instructions[function] += instructions
                profile.system_calls[function] += 0 if CLOCKS.fullmatch(function) else system_calls
            is_call_cost = False
    return profile


class Callgrind:
    """`launcher` takes the place of the program. It counts nothing until `begin`."""

    def __init__(self, program: str, folder: Path) -> None:
        self.output, self.launcher = folder / "callgrind.out", folder / "launcher"
        self.pipes = f"--vgdb-prefix={folder / 'vgdb'}"
        self.dumps, self.last_dump = 0, 0.0
        library = folder / "valgrind_mmap.so"
        source = Path(__file__).with_name("valgrind_mmap.c")
        subprocess.run(["clang", "-shared", "-fPIC", "-O2", source, "-o", library], check=True)
        command = [
            "env", f"LD_PRELOAD={library}", "valgrind", "--tool=callgrind", "--quiet", "--instr-atstart=no",
            "--collect-systime=yes", "--fair-sched=yes", "--demangle=no", "--separate-recs=1", "--compress-strings=no",
            "--compress-pos=no", "--vgdb-poll=500", self.pipes, f"--callgrind-out-file={self.output}", program]
        self.launcher.write_text(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n')
        self.launcher.chmod(0o755)

    def command(self, *words: str) -> None:
        # The server's timers make it poll for the command, so vgdb needs no permission to trace it.
        subprocess.run(["vgdb", self.pipes, "--max-invoke-ms=0", *words], check=True, capture_output=True, timeout=120)

    def begin(self) -> None:
        self.command("instrumentation", "on")
        self.last_dump = time.monotonic()

    def dump(self) -> tuple[Path, float]:
        """The file with all that was counted since the last dump, and the seconds that it covers."""
        self.command("dump")
        previous, self.last_dump = self.last_dump, time.monotonic()
        self.dumps += 1
        return Path(f"{self.output}.{self.dumps}"), self.last_dump - previous
