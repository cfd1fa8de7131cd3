"""The floor under one put in flight: a bare process that answers each message on loopback after one durable write.

Its slowest answers are the machine's own: other programs and the kernel take the cores, and the disk pauses.
"""

import mmap
import multiprocessing
import os
import socket
import tempfile
import time

import stolen_time
from figures import Cell

BLOCK_BYTES, BLOCKS, MESSAGE = 4096, 1024, bytes(200)


def answer(listener: socket.socket, path: str) -> None:
    try:
        file = os.open(path, os.O_WRONLY | os.O_DSYNC | os.O_DIRECT)
    except OSError:
        # The file system cannot pass by its cache.
        file = os.open(path, os.O_WRONLY | os.O_DSYNC)
    block, count = mmap.mmap(-1, BLOCK_BYTES), 0
    with listener.accept()[0] as connection:
        while connection.recv(len(MESSAGE), socket.MSG_WAITALL):
            # As in a log, about twenty records share a block.
            os.pwrite(file, block, count // 20 % BLOCKS * BLOCK_BYTES)
            connection.sendall(b".")
            count += 1


def measure(count: int) -> dict[str, float]:
    with tempfile.NamedTemporaryFile(prefix="synod-bench-") as file, socket.create_server(("127.0.0.1", 0)) as listener:
        file.write(bytes(BLOCKS * BLOCK_BYTES))
        file.flush()
        os.fsync(file.fileno())
        server = multiprocessing.get_context("fork").Process(target=answer, args=(listener, file.name), daemon=True)
        server.start()
        times, cell, ticks = [], Cell(), stolen_time.ticks()
        with socket.create_connection(listener.getsockname(), timeout=60) as connection:
            for _ in range(count):
                begun = time.monotonic_ns()
                connection.sendall(MESSAGE)
                if not connection.recv(1):
                    raise ConnectionError("the bare process has ended")
                times.append((time.monotonic_ns() - begun) // 1000)
        server.join()
    cell.add(sum(times) / 1e6, 0, times)
    return {**cell.figures(), "worst": max(times) / 1000, "stolen": stolen_time.percent_since(ticks)}
