"""Threads that work in the background while a `with` block lasts."""

import threading
from collections.abc import Iterable
from typing import Self


class Workers:
    """Starts the threads on entry. On exit it sets `is_over`, and waits for each thread for at most `patience` seconds."""

    def __init__(self, threads: Iterable[threading.Thread], patience: float | None = None) -> None:
        self.threads, self.patience, self.is_over = list(threads), patience, threading.Event()

    def __enter__(self) -> Self:
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.is_over.set()
        for thread in self.threads:
            thread.join(self.patience)
