"""The connection to `synod group`, and the process itself if the program has not named a running one."""

import asyncio
import logging
import os
from collections.abc import AsyncGenerator
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

import grpc  # type: ignore[import-not-found, import-untyped, unused-ignore]

from .errors import GroupError
from .wire import Message

_START_SECONDS = 15
_STOP_SECONDS = 15
_PROBE_SECONDS = 2
_SILENT_SECONDS = 30
_MAX_MESSAGE_BYTES = 32 << 20
_READY = "Serving groups on "
_CHANNEL_OPTIONS = [
    ("grpc.max_receive_message_length", _MAX_MESSAGE_BYTES),
    ("grpc.enable_http_proxy", 0),
    ("grpc.use_local_subchannel_pool", 1),
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 1000),
]


Path = str | os.PathLike[str]


@dataclass(frozen=True)
class TLS:
    """PEM files for mutual TLS between members. Every certificate that `authority` has signed admits its holder."""

    certificate: Path
    key: Path
    authority: Path


class Sidecar:
    def __init__(self, address: str | None, tls: TLS | None = None, state_dir: Path | None = None) -> None:
        flags = {"data-dir": state_dir}
        if tls:
            flags |= {"peer-cert-file": tls.certificate, "peer-key-file": tls.key, "peer-trusted-ca-file": tls.authority}
        if "" in flags.values():
            raise ValueError("a path in tls or state_dir is empty")
        # The program may change its working directory before the sidecar restarts.
        self._flags = [f"--{flag}={os.path.abspath(path)}" for flag, path in flags.items() if path is not None]
        if self._flags and address is not None:
            raise ValueError("tls and state_dir configure the package's own sidecar; give yours --peer-cert-file or --data-dir")
        self.address = address or ""
        self._is_owned = address is None
        self._process: asyncio.subprocess.Process | None = None
        self._channel: Any = None

    async def connect(self) -> None:
        if self._is_owned and (self._process is None or self._process.returncode is not None):
            await self.close()
            await self._start()
        self._channel = self._channel or grpc.aio.insecure_channel(self.address, options=_CHANNEL_OPTIONS)
        try:
            async with asyncio.timeout(_START_SECONDS):
                await self._channel.channel_ready()
        except TimeoutError:
            raise GroupError("UNAVAILABLE", f"no response from a synod group sidecar at {self.address}") from None

    async def _start(self) -> None:
        binary = os.environ.get("SYNOD_BINARY", "synod")
        try:
            # In its own session, the sidecar does not get the terminal's Ctrl-C, so the program can leave in order.
            # The pipe stops it if the program is killed.
            self._process = await asyncio.create_subprocess_exec(
                binary, "group", "--listen=127.0.0.1:0", "--exit-on-eof", f"--max-message-bytes={_MAX_MESSAGE_BYTES}", *self._flags,
                stdin=asyncio.subprocess.PIPE, stdout=asyncio.subprocess.PIPE, start_new_session=True)
        except OSError as error:
            remedy = "add synod to PATH or set SYNOD_BINARY"
            raise GroupError("FAILED_PRECONDITION", f"cannot start {binary}: {error.strerror}; {remedy}") from None
        assert self._process.stdout
        line = ""
        with suppress(TimeoutError):
            async with asyncio.timeout(_START_SECONDS):
                line = (await self._process.stdout.readline()).decode(errors="replace")
        if not line.startswith(_READY):
            await self.close()
            raise GroupError("UNAVAILABLE", f"`{binary} group` did not start; see its error output")
        self.address = line.removeprefix(_READY).strip()

    async def supervise(self) -> None:
        """Kills the package's own sidecar if it stops responding, which fails its calls and so leads to a restart."""
        while True:
            await asyncio.sleep(_PROBE_SECONDS)
            process = self._process
            if self._channel and not await self._responds():
                logging.getLogger("synod_groups").warning(
                    "the sidecar at %s has not responded for %d s", self.address, _SILENT_SECONDS)
                if process and process.returncode is None:
                    process.kill()

    async def _responds(self) -> bool:
        probe = self._channel.unary_unary("/synod.group.v1.Group/Status")(b"")
        try:
            # A pause of this program must not count against the sidecar, so this counts sleeps and reads no clock.
            for _ in range(_SILENT_SECONDS):
                await asyncio.sleep(1)
                if probe.done():
                    return True
            return False
        finally:
            probe.cancel()

    async def call(self, method: str, request: bytes) -> bytes:
        try:
            return bytes(await self._channel.unary_unary(f"/synod.group.v1.{method}")(request))
        except grpc.aio.AioRpcError as error:
            raise GroupError(error.code().name, error.details()) from None

    async def stream(self, method: str, request: bytes) -> AsyncGenerator[Message, None]:
        call = self._channel.unary_stream(f"/synod.group.v1.{method}")(request)
        try:
            async for response in call:
                yield Message(response)
        except grpc.aio.AioRpcError as error:
            raise GroupError(error.code().name, error.details()) from None
        finally:
            call.cancel()

    async def close(self) -> None:
        channel, process, self._channel, self._process = self._channel, self._process, None, None
        if channel:
            await channel.close()
        if process and process.stdin:
            process.stdin.close()
            # A sidecar that takes longer is finishing a state transfer, and then exits by itself.
            with suppress(TimeoutError):
                async with asyncio.timeout(_STOP_SECONDS):
                    await process.wait()
