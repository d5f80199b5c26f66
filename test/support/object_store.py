"""One S3 bucket on the loopback, with as much of the protocol as rclone uses for small files.

Debian's rclone cannot serve S3. The store checks no signature.
"""

import hashlib
import http.server
import threading
import urllib.parse

MODIFIED = "2026-01-01T00:00:00.000Z"


class ObjectStore(http.server.ThreadingHTTPServer):
    """A key may list, read, write and delete. It may create the bucket only if that is missing."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.objects: dict[str, bytes] = {}
        self.has_bucket = True
        self.max_objects = 100
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def close(self) -> None:
        self.shutdown()
        self.server_close()


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: ObjectStore

    def log_message(self, *_: object) -> None:
        pass

    def reply(self, status: int, body: bytes = b"", stored: bytes = b"") -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Last-Modified", "Thu, 01 Jan 2026 00:00:00 GMT")
        self.send_header("ETag", f'"{hashlib.md5(stored).hexdigest()}"')
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def refuse(self, status: int, code: str) -> None:
        self.reply(status, f"<Error><Code>{code}</Code><Message>{code}</Message></Error>".encode())

    def list_objects(self, query: str) -> None:
        prefix = urllib.parse.parse_qs(query).get("prefix", [""])[0]
        entries = "".join(
            f"<Contents><Key>{key}</Key><Size>{len(data)}</Size>"
            f"<LastModified>{MODIFIED}</LastModified></Contents>"
            for key, data in sorted(self.server.objects.items()) if key.startswith(prefix))
        self.reply(200, f"<ListBucketResult><IsTruncated>false</IsTruncated>{entries}"
                        "</ListBucketResult>".encode())

    def put_object(self, key: str, body: bytes) -> None:
        objects = self.server.objects
        if len(objects) >= self.server.max_objects:
            self.refuse(403, "QuotaExceeded")
        elif source := self.headers["x-amz-copy-source"]:
            objects[key] = objects[urllib.parse.unquote(source).lstrip("/").partition("/")[2]]
            self.reply(200, b"<CopyObjectResult></CopyObjectResult>")
        else:
            objects[key] = body
            self.reply(200, stored=body)

    def serve(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        url = urllib.parse.urlsplit(self.path)
        key = urllib.parse.unquote(url.path).lstrip("/").partition("/")[2]
        store = self.server
        if self.command == "PUT" and not key and store.has_bucket:
            self.refuse(403, "AccessDenied")
        elif self.command == "PUT" and not key:
            store.has_bucket = True
            self.reply(200)
        elif not store.has_bucket:
            self.refuse(404, "NoSuchBucket")
        elif not key:
            self.list_objects(url.query)
        elif self.command == "PUT":
            self.put_object(key, body)
        elif key not in store.objects:
            self.refuse(404, "NoSuchKey")
        elif self.command == "DELETE":
            del store.objects[key]
            self.reply(204)
        else:
            self.reply(200, store.objects[key], store.objects[key])

    do_GET = do_HEAD = do_PUT = do_DELETE = serve
