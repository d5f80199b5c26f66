"""A small client of the HTTP API, and a base for its test cases."""

import base64
import http.client
import itertools
import json

from .http import HttpCase
from .servers import wait_until

DEADLINE_S = 30.0


class Response:
    """A complete response."""

    def __init__(self, answer):
        self.status, self.headers, self.body = answer.status, answer.headers, answer.read()

    @property
    def json(self):
        return json.loads(self.body)

    @property
    def outcome(self):
        """The status and the code of an error."""
        assert self.headers["Content-Type"] == "application/problem+json", (self.status, self.body)
        assert self.json["status"] == self.status and self.json["detail"], self.body
        return self.status, self.json["code"]

    @property
    def token(self):
        """The fencing token of an acquired lock."""
        return self.ok().json["locks"][0]["token"]

    def ok(self):
        assert self.status < 300, (self.status, self.body)
        return self


class Watch:
    """Reads the server-sent events of one watch."""

    def __init__(self, connection):
        self._connection = connection
        self._answer = connection.getresponse()
        assert self._answer.status == 200, self._answer.read()
        assert self._answer.headers["Content-Type"] == "text/event-stream"
        self.last_id = None
        self.contents = []
        while (event := self.event())["data"].get("type") == "present":
            assert self.last_id is None, "a client could resume within the contents"
            self.contents.append(event["data"])
        assert event["event"] == "progress"

    def event(self):
        """The next event's fields, with `data` parsed."""
        fields = {}
        while (line := self._answer.readline().decode()) != "\n" or not fields:
            assert line, "the stream has ended"
            name, _, value = line.rstrip("\n").partition(": ")
            if name:
                fields[name] = value
        self.last_id = fields.get("id", self.last_id)
        return {**fields, "data": json.loads(fields["data"])}

    def change(self):
        while (event := self.event()).get("event") == "progress":
            pass
        return event["data"]

    def close(self):
        self._answer.close()
        self._connection.close()


class Api:
    """Sends requests to one port, each on a new connection, with fixed extra headers."""

    def __init__(self, port, headers=None):
        self.port = port
        self.headers = headers or {}

    def with_headers(self, headers):
        return Api(self.port, {**self.headers, **headers})

    def on(self, other):
        """The same caller on the port of `other`."""
        return Api(other.port, self.headers)

    def as_user(self, credentials):
        encoded = base64.b64encode(credentials.encode()).decode()
        return self.with_headers({"Authorization": f"Basic {encoded}"})

    def with_key(self, key):
        return self.with_headers({"Idempotency-Key": str(key)})

    def session(self, timeout_ms=15_000):
        token = self.post("/sessions", {"timeout_ms": timeout_ms}).ok().json["token"]
        return self.with_headers({"Troupe-Session": token})

    def connect(self):
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=DEADLINE_S)

    def start(self, method, path, body=None, headers=None):
        """Sends a request and returns its connection. A dictionary is sent as JSON."""
        headers = {**self.headers, **(headers or {})}
        if isinstance(body, dict):
            body = json.dumps(body)
            headers.setdefault("Content-Type", "application/json")
        connection = self.connect()
        connection.request(method, "/v1" + path, body, headers)
        return connection

    @staticmethod
    def finish(connection):
        try:
            return Response(connection.getresponse())
        finally:
            connection.close()

    def send(self, method, path, body=None, headers=None):
        return self.finish(self.start(method, path, body, headers))

    def get(self, path, headers=None):
        return self.send("GET", path, None, headers)

    def page(self, path):
        """Gets a path outside /v1."""
        connection = self.connect()
        connection.request("GET", path, None, self.headers)
        return self.finish(connection)

    def put(self, path, body=b"", headers=None):
        return self.send("PUT", path, body, headers)

    def post(self, path, body=None, headers=None):
        return self.send("POST", path, body, headers)

    def delete(self, path, headers=None):
        return self.send("DELETE", path, None, headers)

    def txn(self, *operations):
        return self.post("/txn", {"operations": operations})

    def call(self, component, method, /, **parameters):
        return self.post(f"/recipes/{component}/{method}", parameters)

    def acquire(self, path, **parameters):
        return self.call("locks", "acquire", locks=[{"path": path}], **parameters)

    def start_acquire(self, path):
        """Begins to wait for a lock, and returns the connection."""
        return self.with_key(path).start("POST", "/recipes/locks/acquire",
                                         {"locks": [{"path": path}], "wait_ms": 25_000})

    def claims(self, path):
        return self.call("locks", "claims", path=path).ok().json["claims"]

    def watch(self, path, headers=None):
        return Watch(self.start("GET", "/watch" + path, None, headers))

    def serves(self):
        try:
            return self.get("/tree/").status == 200
        except OSError:
            return False


class ApiCase(HttpCase):
    """One server for the class. Each test has the path `self.root` to itself."""

    numbers = itertools.count()

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.api = Api(cls.http.port)
        wait_until(cls.api.serves, "the API")

    def setUp(self):
        self.root = f"/test{next(self.numbers)}"
        self.tree = "/tree" + self.root

    def watch(self, path, api=None, headers=None):
        watch = (api or self.api).watch(path, headers)
        self.addCleanup(watch.close)
        return watch

    def fact(self, component, name):
        components = self.http.json("/status")["components"]
        return next(one["facts"][name] for one in components if one["name"] == component)

    def wait_until_idle(self):
        wait_until(lambda: (self.fact("http", "api_waiting"), self.fact("native", "api_requests"),
                            self.fact("native", "sessions"), self.fact("native", "streams"))
                   == ("0", "0", "0", "0"), "the end of all requests")
