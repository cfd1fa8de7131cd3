"""An S3 and STS server in memory, with as much of the API as backups use. It checks signatures and checksums."""

import base64
import bisect
import collections
import hashlib
import hmac
import re
import socket
import threading
import time
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, quote, unquote, urlsplit

from .servers import free_port

ACCESS_KEY, SECRET_KEY = "test-access-key", "test-secret-key"
ENVIRONMENT = {"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY}
# What `Bucket.fault` can choose for a request.
FAULTS = ("503", "500", "reset", "cut")

Answer = tuple[int, str | bytes]


def error(status: int, code: str, message: str = "") -> Answer:
    return status, f"<Error><Code>{code}</Code><Message>{message}</Message></Error>"


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: "Bucket"

    def setup(self) -> None:
        super().setup()
        self.connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.server.counts["connections"] += 1

    def log_message(self, *_: object) -> None:
        pass

    def is_signed(self, path: str, query: dict[str, str], body: bytes) -> bool:
        fields = re.fullmatch(
            rf"AWS4-HMAC-SHA256 Credential={ACCESS_KEY}/(\S+), SignedHeaders=(\S+), Signature=(\w+)",
            self.headers["Authorization"])
        assert fields
        scope, names, signature = fields.groups()
        request = "\n".join([
            self.command, path, "&".join(f"{name}={quote(value, safe='')}" for name, value in sorted(query.items())),
            "".join(f"{name}:{self.headers[name]}\n" for name in names.split(";")), names, hashlib.sha256(body).hexdigest()])
        statement = f"AWS4-HMAC-SHA256\n{self.headers['x-amz-date']}\n{scope}\n{hashlib.sha256(request.encode()).hexdigest()}"
        key = f"AWS4{self.server.secret}".encode()
        for part in [*scope.split("/"), statement]:
            key = hmac.digest(key, part.encode(), "sha256")
        return key.hex() == signature and ("Content-MD5" not in self.headers or names.startswith("content-md5;"))

    def answer(self, body: bytes) -> Answer:
        url = urlsplit(self.path)
        query = dict(parse_qsl(url.query, keep_blank_values=True))
        if url.path == "/":
            return self.server.assume_role(dict(parse_qsl(body.decode())))
        if not self.is_signed(url.path, query, body):
            return error(403, "SignatureDoesNotMatch", "Check your key.")
        if self.headers.get("x-amz-security-token") != self.server.session:
            return error(400, "ExpiredToken")
        # As a bucket with Object Lock does.
        if self.command == "PUT" and self.headers["Content-MD5"] != base64.b64encode(hashlib.md5(body).digest()).decode():
            return error(400, "InvalidRequest", "Content-MD5 is required")
        with self.server.lock:
            return self.server.perform(self.command, unquote(url.path).removeprefix("/bucket/"), query, body)

    def serve(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        with self.server.lock:
            fault = self.server.fault(self.command, self.path)
            self.server.counts.update(["requests", *(["faults"] if fault else [])])
        self.close_connection = fault in ("reset", "cut")
        if fault == "reset":
            return
        status, text = error(int(fault), "SlowDown") if fault in ("500", "503") else self.answer(body)
        content = text if isinstance(text, bytes) else text.encode()
        if status == 200 and (wanted := re.fullmatch(r"bytes=(\d+)-", self.headers.get("Range", ""))):
            status, content = 206, content[int(wanted[1]):]
        self.send_response(status)
        self.send_header("ETag", '"tag"')
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content[:(len(content) + 1) // 2] if fault == "cut" else content)

    do_GET = do_PUT = do_POST = do_DELETE = serve  # noqa: N815


class Bucket(ThreadingHTTPServer):
    """The bucket `bucket`. By default a listing has one key on each page."""

    request_queue_size = 64

    def __init__(self, page_size: int = 1, host: str = "127.0.0.1") -> None:
        super().__init__((host, free_port()), Handler)
        self.objects: dict[str, bytes] = {}
        self.uploads: dict[str, dict[str, bytes]] = {}
        self.lock, self.page_size = threading.Lock(), page_size
        self.secret, self.fails_completions, self.aborted = SECRET_KEY, False, 0
        self.counts: collections.Counter[str] = collections.Counter()
        self.fault: Callable[[str, str], str | None] = lambda method, path: None
        # If set, it stands in for the sorted keys of `objects`, which must then stay as they are.
        self.index: list[str] | None = None
        # The token that STS accepts, and the session that it has last issued.
        self.web_token = ""
        self.session: str | None = None
        self.url = f"http://{host}:{self.server_port}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def names(self, suffix: str) -> list[str]:
        return sorted(key for key in list(self.objects) if key.endswith(suffix))

    def assume_role(self, form: dict[str, str]) -> Answer:
        if form["Action"] != "AssumeRoleWithWebIdentity" or form["WebIdentityToken"] != self.web_token:
            return error(400, "InvalidIdentityToken")
        self.session = f"session of {form['RoleArn']} by {self.web_token}"
        fields = {"AccessKeyId": ACCESS_KEY, "SecretAccessKey": self.secret, "SessionToken": self.session,
                  "Expiration": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 3600))}
        return 200, "<Credentials>" + "".join(f"<{name}>{value}</{name}>" for name, value in fields.items()) + "</Credentials>"

    def listing(self, query: dict[str, str]) -> Answer:
        index, after = self.index or sorted(self.objects), query.get("continuation-token", query.get("start-after", ""))
        first = max(bisect.bisect_right(index, after), bisect.bisect_left(index, query["prefix"]))
        keys = [key for key in index[first:first + self.page_size + 1] if key.startswith(query["prefix"])]
        page = "".join(f"<Contents><Key>{each}</Key></Contents>" for each in keys[:self.page_size])
        more = f"<NextContinuationToken>{keys[self.page_size - 1]}</NextContinuationToken>" if keys[self.page_size:] else ""
        self.counts["listings"] += 1
        return 200, f"<ListBucketResult>{page}{more}</ListBucketResult>"

    def perform(self, method: str, key: str, query: dict[str, str], body: bytes) -> Answer:
        if method == "GET" and "list-type" in query:
            return self.listing(query)
        if method == "GET":
            return (200, self.objects[key]) if key in self.objects else error(404, "NoSuchKey")
        if "uploads" in query:
            self.uploads[key] = {}
            return 200, "<InitiateMultipartUploadResult><UploadId>a+b/c=</UploadId></InitiateMultipartUploadResult>"
        if "partNumber" in query:
            self.uploads[key][query["partNumber"]] = body
        elif method == "POST":
            if self.fails_completions:
                return error(200, "InternalError")
            if (parts := self.uploads.pop(key, None)) is None:
                return error(404, "NoSuchUpload")
            self.objects[key] = b"".join(parts[number] for number in re.findall(r"<PartNumber>(\d+)", body.decode()))
            return 200, "<CompleteMultipartUploadResult></CompleteMultipartUploadResult>"
        elif method == "PUT":
            self.objects[key] = body
        elif "uploadId" in query:
            self.aborted += 1
            self.uploads.pop(key, None)
            return 204, ""
        else:
            self.objects.pop(key, None)
            return 204, ""
        return 200, ""
