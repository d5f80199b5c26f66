"""The part of S3 that ClickHouse's S3Queue reads: one bucket in memory, on loopback."""

import hashlib
import http.server
import threading
import urllib.parse
from xml.sax.saxutils import escape


def etag(data: bytes) -> str:
    return f'"{hashlib.md5(data).hexdigest()}"'


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: "ObjectStore"

    def do_GET(self) -> None:
        url = urllib.parse.urlsplit(self.path)
        key = urllib.parse.unquote(url.path).removeprefix("/bucket").lstrip("/")
        objects = dict(self.server.objects)
        if not key:
            query = dict(urllib.parse.parse_qsl(url.query))
            entries = "".join(
                f"<Contents><Key>{escape(name)}</Key><Size>{len(data)}</Size>"
                f"<ETag>{etag(data)}</ETag><LastModified>2026-01-01T00:00:00Z</LastModified>"
                "</Contents>" for name, data in sorted(objects.items())
                if name.startswith(query.get("prefix", "")) and name > query.get("start-after", ""))
            self.reply(200, "<ListBucketResult><IsTruncated>false</IsTruncated>"
                            f"{entries}</ListBucketResult>".encode())
        elif key in objects:
            first, _, last = self.headers.get("Range", "0-").removeprefix("bytes=").partition("-")
            self.reply(200, objects[key][int(first):int(last) + 1 if last else None],
                       etag(objects[key]))
        else:
            self.reply(404, b"<Error><Code>NoSuchKey</Code></Error>")

    do_HEAD = do_GET

    def reply(self, status: int, body: bytes, tag: str | None = None) -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        if tag:
            self.send_header("ETag", tag)
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(body)

    def log_message(self, format: str, *args: object) -> None:
        pass


class ObjectStore(http.server.ThreadingHTTPServer):
    """Serves `objects`, a dictionary of keys and bytes, below `url` inside a with block."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.objects: dict[str, bytes] = {}
        self.url = f"http://127.0.0.1:{self.server_port}/bucket"

    def __enter__(self) -> "ObjectStore":
        threading.Thread(target=self.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()
