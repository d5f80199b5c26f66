#!/usr/bin/python3
"""Once a library's call has returned, none of its delayed attempts takes effect."""

import contextlib
import queue
import select
import socket
import socketserver
import threading

from driver import DEADLINE_S, Driver, installed, selected_languages
from scenario import play, wait_until
from support.api import ApiCase
from support.case import Worker, main
from support.ports import free_port

TIMEOUT_S = 6  # A library repeats a silent attempt after a third of this.


class HeldAttempt:
    """The rest of a request that waits in the proxy."""

    def __init__(self, client, server, chunk):
        self._client, self._server, self._chunk = client, server, chunk

    def cut_client(self):
        self._client.shutdown(socket.SHUT_RDWR)

    def deliver(self):
        """Returns when the server has answered the attempt, or has closed its connection."""
        with contextlib.suppress(ConnectionError):
            self._server.sendall(self._chunk)
            response = self._server.recv(65536)
            with contextlib.suppress(OSError):
                self._server.shutdown(socket.SHUT_WR)
            while chunk := self._server.recv(65536):
                response += chunk
            self._client.sendall(response)

    def wait_until_read(self):
        """A client closes a finished connection only after it has read the response."""
        self._client.shutdown(socket.SHUT_WR)
        assert not self._client.recv(1), "the client has reused a finished connection"


class HoldingProxy(socketserver.ThreadingTCPServer):
    """Forwards any protocol to a loopback port, and holds back chosen requests."""

    daemon_threads = True

    def __init__(self, port):
        super().__init__(("127.0.0.1", 0), None)
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self._port = port
        self._marker, self._permits = b"", threading.Semaphore(0)
        self._held = queue.Queue()
        self._closed = threading.Event()
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def hold(self, text, count):
        """Holds back the next `count` requests that contain `text`."""
        self._marker, self._permits = text.encode(), threading.Semaphore(count)

    def next_held(self):
        return self._held.get(timeout=DEADLINE_S)

    def finish_request(self, client, _):
        client.settimeout(DEADLINE_S)
        with contextlib.suppress(OSError), \
                socket.create_connection(("127.0.0.1", self._port), DEADLINE_S) as server:
            while True:
                source = select.select([server, client], [], [])[0][0]
                if not (chunk := source.recv(65536)):
                    return
                if source is client and self._marker in chunk and self._permits.acquire(False):
                    self._held.put(HeldAttempt(client, server, chunk))
                    self._closed.wait()
                    return
                (server if source is client else client).sendall(chunk)

    def __exit__(self, *_):
        self._closed.set()
        self.shutdown()
        self.server_close()


class LateAttempts(ApiCase):

    @classmethod
    def setUpClass(cls):
        native_port = free_port()
        cls.options = {"native.listen": f"127.0.0.1:{native_port}"}
        languages = [*selected_languages(), "cpp"]
        for build in [Worker(installed, language) for language in languages]:
            build.join()
        super().setUpClass()
        cls.drivers = [cls.enterClassContext(Driver(language)) for language in languages]
        for driver in cls.drivers:
            port, scheme = (native_port, "") if driver.language == "cpp" else (cls.http.port,
                                                                               "http://")
            driver.proxy = cls.enterClassContext(HoldingProxy(port))
            driver.connect([scheme + driver.proxy.address], timeout_s=TIMEOUT_S).result()

    def call(self, component, method, /, **parameters):
        return self.api.call(component, method, **parameters).ok().json

    def put_five(self, name):
        self.call("queues", "put", queue=name, messages=[{"data": "x"}] * 5)

    def ready(self, name):
        return self.call("queues", "stats", queue=name)["ready"]

    def empty_queue(self, name):
        self.put_five(name)
        self.call("queues", "purge", queue=name)
        return name

    def test_a_late_purge_deletes_nothing(self):
        def scenario(driver):
            name = self.empty_queue(f"late-purge-{driver.language}")
            driver.proxy.hold(name, 1)
            purge = driver.send("purge", queue=name)
            first = driver.proxy.next_held()
            first.cut_client()
            self.assertEqual(purge.result(), "0")
            self.put_five(name)
            first.deliver()
            self.assertEqual(self.ready(name), 5)
        play(self, self.drivers, scenario, ())

    def test_a_late_start_of_a_full_job_starts_nothing(self):
        def scenario(driver):
            def send(op, key, **fields):
                return driver.send(op, job=job, key=key, **fields)

            def runs():
                return [run["run"] for run in self.call("tasks", "list_runs", job=job)["runs"]]

            job = f"full-{driver.language}"
            driver.send("define", job=job, max_active=1, backlog=0).result()
            send("start", "early", data="").result()
            driver.proxy.hold("delayed", 1)
            start = send("start", "delayed", data="")
            first = driver.proxy.next_held()
            first.cut_client()
            self.assertTrue(start.next("error")["full"])
            send("delete", "early").result()
            wait_until(lambda: not runs(), "room in the job")
            first.deliver()
            self.assertEqual(runs(), [])
            send("start", "fresh", data="").result()
        play(self, self.drivers, scenario, ())

    def test_the_answer_to_an_earlier_attempt_does_not_end_a_call(self):
        """The first attempt finds no message, and its repetition finds five."""
        def scenario(driver):
            name = self.empty_queue(f"overlap-{driver.language}")
            driver.proxy.hold(name, 2)
            purge = driver.send("purge", queue=name)
            first, second = driver.proxy.next_held(), driver.proxy.next_held()
            first.deliver()
            first.wait_until_read()
            self.put_five(name)
            second.deliver()
            self.assertEqual(int(purge.result()), 5 - self.ready(name))
        # The C++ client closes an attempt's connection before it repeats the call.
        play(self, [each for each in self.drivers if each.language != "cpp"], scenario, ())


if __name__ == "__main__":
    main()
