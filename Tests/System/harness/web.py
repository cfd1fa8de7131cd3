"""Single HTTP requests, and a website for the programs under test to visit."""

import contextlib
import http.client
import http.server
import json
import socket
import ssl
import threading
from typing import Any, NamedTuple


class Response(NamedTuple):
    status: int
    body: bytes
    headers: http.client.HTTPMessage

    @property
    def json(self) -> Any:
        return json.loads(self.body)


def send(address: int | str, method: str, path: str, body: Any = None, headers: dict[str, str] | None = None,
         timeout: float = 30, context: ssl.SSLContext | None = None, **options: Any) -> http.client.HTTPConnection:
    """Sends a request on a new connection. The address is a port on 127.0.0.1, `host:port`, or the path of a Unix socket."""
    host = f"127.0.0.1:{address}" if str(address).isdigit() else str(address)
    socket_path, host = (host, "localhost") if host.startswith("/") else (None, host)
    link = (http.client.HTTPSConnection(host, timeout=timeout, context=context, **options) if context
            else http.client.HTTPConnection(host, timeout=timeout, **options))
    try:
        if socket_path:
            link.sock = socket.socket(socket.AF_UNIX)
            link.sock.connect(socket_path)
        link.request(method, path, body, headers or {})
    except BaseException:
        link.close()
        raise
    return link


def exchange(*request: Any, **options: Any) -> Response:
    """Takes the arguments of `send`, reads the whole response, and closes the connection."""
    with contextlib.closing(send(*request, **options)) as link:
        response = link.getresponse()
        return Response(response.status, response.read(), response.headers)


class Website(http.server.ThreadingHTTPServer):
    """Responds to every GET with the same page, on a free port."""

    def __init__(self, page: str = "", headers: dict[str, str] | None = None, context: ssl.SSLContext | None = None) -> None:
        super().__init__(("127.0.0.1", 0), _PageHandler)
        self.page, self.headers = page.encode(), headers or {}
        if context:
            self.socket = context.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()


class _PageHandler(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        for header in self.server.headers.items():
            self.send_header(*header)
        self.end_headers()
        self.wfile.write(self.server.page)

    def log_message(self, *_: object) -> None:
        pass
