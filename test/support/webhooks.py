"""A receiver of webhooks on loopback."""

import collections
import http.server
import json
import ssl
import threading
import time

Post = collections.namedtuple("Post", "time path headers event body")


class Receiver(http.server.ThreadingHTTPServer):
    """Receives webhooks on loopback. `answer` returns the status for an event."""

    def __init__(self, credential=None):
        """With a `credential` of the module pki, it serves HTTPS."""
        super().__init__(("127.0.0.1", 0), ReceiverHandler)
        if credential:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(credential.pem, credential.key_file)
            self.socket = context.wrap_socket(self.socket, server_side=True)
        self.host = f"127.0.0.1:{self.server_address[1]}"
        self.url = f"{'https' if credential else 'http'}://{self.host}/hook?key=secret"
        self.reset()
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def reset(self):
        self.posts = []
        self.answer = lambda event: 204
        self.interim = b""  # Sent before each response.
        self.response_headers = {}
        self.response_body = b""

    def handle_error(self, request, client_address):
        """The server closes the connection of a webhook that is too slow."""

    def close(self):
        self.shutdown()
        self.server_close()


class ReceiverHandler(http.server.BaseHTTPRequestHandler):

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        event = json.loads(body)
        self.server.posts.append(Post(time.monotonic(), self.path, self.headers, event, body))
        self.wfile.write(self.server.interim)
        self.send_response(self.server.answer(event))
        for name, value in self.server.response_headers.items():
            self.send_header(name, value)
        self.send_header("Content-Length", str(len(self.server.response_body)))
        self.end_headers()
        self.wfile.write(self.server.response_body)

    def log_message(self, *_):
        pass
