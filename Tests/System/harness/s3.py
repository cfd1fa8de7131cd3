"""An S3 server in memory, with as much of the API as scheduled backups use. It checks signatures and body hashes."""

import hashlib
import hmac
import re
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, quote, unquote, urlsplit

from .servers import free_port

ACCESS_KEY, SECRET_KEY = "test-access-key", "test-secret-key"


class Handler(BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def is_signed(self, path, query, body):
        scope, names, signature = re.fullmatch(
            rf"AWS4-HMAC-SHA256 Credential={ACCESS_KEY}/(\S+), SignedHeaders=(\S+), Signature=(\w+)",
            self.headers["Authorization"]).groups()
        request = "\n".join([
            self.command, path, "&".join(f"{name}={quote(value, safe='')}" for name, value in sorted(query.items())),
            "".join(f"{name}:{self.headers[name]}\n" for name in names.split(";")), names, hashlib.sha256(body).hexdigest()])
        statement = f"AWS4-HMAC-SHA256\n{self.headers['x-amz-date']}\n{scope}\n{hashlib.sha256(request.encode()).hexdigest()}"
        key = f"AWS4{self.server.secret}".encode()
        for part in [*scope.split("/"), statement]:
            key = hmac.digest(key, part.encode(), "sha256")
        return key.hex() == signature

    def answer(self):
        url = urlsplit(self.path)
        query = dict(parse_qsl(url.query, keep_blank_values=True))
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if not self.is_signed(url.path, query, body):
            return 403, "<Error><Code>SignatureDoesNotMatch</Code><Message>Check your key.</Message></Error>"
        with self.server.lock:
            return self.server.perform(self.command, unquote(url.path).removeprefix("/bucket/"), query, body)

    def serve(self):
        status, text = self.answer()
        self.send_response(status)
        self.send_header("ETag", '"tag"')
        content = text if isinstance(text, bytes) else text.encode()
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    do_GET = do_PUT = do_POST = do_DELETE = serve  # noqa: N815


class Bucket(ThreadingHTTPServer):
    """The bucket `bucket`. By default a listing has one key on each page."""

    def __init__(self, page_size=1):
        super().__init__(("127.0.0.1", free_port()), Handler)
        self.objects, self.uploads, self.lock = {}, {}, threading.Lock()
        self.page_size = page_size
        self.secret, self.fails_completions, self.aborted = SECRET_KEY, False, 0
        self.url = f"http://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def perform(self, method, key, query, body):
        if method == "GET" and "list-type" not in query:
            return 200, self.objects[key]
        if method == "GET":
            keys = sorted(k for k in self.objects if k.startswith(query["prefix"]) and k > query.get("continuation-token", ""))
            page = "".join(f"<Contents><Key>{each}</Key></Contents>" for each in keys[:self.page_size])
            more = f"<NextContinuationToken>{keys[self.page_size - 1]}</NextContinuationToken>" if keys[self.page_size:] else ""
            return 200, f"<ListBucketResult>{page}{more}</ListBucketResult>"
        if "uploads" in query:
            self.uploads[key] = {}
            return 200, "<InitiateMultipartUploadResult><UploadId>a+b/c=</UploadId></InitiateMultipartUploadResult>"
        if "partNumber" in query:
            self.uploads[key][query["partNumber"]] = body
        elif method == "POST":
            if self.fails_completions:
                return 200, "<Error><Code>InternalError</Code></Error>"
            parts = self.uploads.pop(key)
            self.objects[key] = b"".join(parts[number] for number in re.findall(r"<PartNumber>(\d+)", body.decode()))
            return 200, "<CompleteMultipartUploadResult></CompleteMultipartUploadResult>"
        elif method == "PUT":
            self.objects[key] = body
        else:
            self.aborted += "uploadId" in query
            del (self.uploads if "uploadId" in query else self.objects)[key]
            return 204, ""
        return 200, ""
