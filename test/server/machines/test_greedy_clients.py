#!/usr/bin/python3
"""A client that takes all room for watches or waiting calls is refused, and no other is."""

import http.client
import resource

from support import wire
from support.api import DEADLINE_S, Api, Response
from support.case import main
from support.machine_case import MachineCase

MEMORY_CAP = ["prlimit", f"--data={512 << 20}"]
GREEDY_ADDRESS = "127.0.0.2"
HTTP_CONNECTIONS = 1024  # The default of max_connections.


class GreedyApi(Api):
    """Connects from a loopback address of its own."""

    def connect(self):
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=DEADLINE_S,
                                          source_address=(GREEDY_ADDRESS, 0))


class GreedyClients(MachineCase):

    def setUp(self):
        _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, 4 * HTTP_CONNECTIONS), hard))
        self.prepare("single.yaml").members[1].launcher = MEMORY_CAP
        self.start()

    def connect(self):
        link = wire.Wire.open(self.ensemble.address(1), 40_000)
        self.addCleanup(link.drop)
        return link

    def message_of(self, name):
        return " ".join(found["message"] for found in self.diagnose() if found.get("name") == name)

    def flood_with_watches(self, requests):
        """`requests` ask for more memory than the server has."""
        modest, greedy = self.connect(), self.connect()
        modest.call(wire.exists("/before", watch=True))
        try:
            self.assertTrue(any(greedy.call(request).err for request in requests), "no refusal")
        except wire.Closed:
            pass  # A client ignores the error of a setWatches, so that refusal closes the link.
        modest.call(wire.exists("/after", watch=True))
        for path in ("/before", "/after"):
            self.app.api.put("/tree" + path).ok()
        self.assertEqual([event.path for event in modest.settled_events()], ["/before", "/after"])
        self.expect_finding("watches_refused", 1)
        self.expect_status(1, "/health", 200)
        self.app.check()

    def test_watches_on_long_paths(self):
        self.flood_with_watches(wire.add_watch(f"/{number}-" + "x" * 100_000, 0)
                                for number in range(6_000))

    def test_watches_on_short_paths(self):
        self.flood_with_watches(
            wire.set_watches(0, exist=[f"/{batch}/{number}" for number in range(30_000)])
            for batch in range(200))

    def take_all_waiting_slots(self):
        greedy = GreedyApi(self.app.api.port)
        for _ in range(HTTP_CONNECTIONS):
            connection = greedy.start("GET", "/watch/idle")
            self.addCleanup(connection.close)
            answer = connection.getresponse()
            self.addCleanup(answer.close)
            if answer.status != 200:
                return Response(answer)
        self.fail("no refusal")

    def test_http_waiting_slots(self):
        other = self.app.api.session(40_000)
        self.app.call("queues", "put", queue="ready", data="work")
        self.assertEqual(self.take_all_waiting_slots().outcome, (429, "throttled"))
        with self.subTest("a free lock"):
            other.with_key(1).acquire("/troupe/locks/free", wait_ms=10_000).ok()
        with self.subTest("a ready message"):
            taken = other.call("queues", "take", queue="ready", wait_ms=10_000).ok()
            self.assertEqual(len(taken.json["messages"]), 1)
        with self.subTest("a watch"):
            watch = other.watch("/busy")
            self.addCleanup(watch.close)
            other.put("/tree/busy").ok()
            self.assertIn("/busy", str(watch.change()))
        self.expect_finding("waiting_refused", 1)
        with self.subTest("the client's name"):
            self.assertIn(GREEDY_ADDRESS, self.message_of("waiting_refused"))
        self.app.check()


if __name__ == "__main__":
    main()
