#!/usr/bin/python3
"""The READY=1 and STATUS= messages that members send while an operator starts them one by one."""

import pathlib
import signal
import socket
import unittest

from support import servers, wire
from support.case import main
from support.ensemble import Ensemble

NO_QUORUM = "STATUS=Not serving: waiting for a quorum"
SERVING = {"STATUS=Serving (leader)": "leader", "STATUS=Serving (follower)": "follower"}


class ServiceStatus(unittest.TestCase):

    def setUp(self):
        self.ensemble = Ensemble()
        self.addCleanup(self.ensemble.remove)
        self.managers = {}

    def start(self, member):
        path = str(pathlib.Path(self.ensemble.folder, f"notify-{member}"))
        manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        manager.bind(path)
        manager.settimeout(servers.START_DEADLINE_S)
        self.managers[member] = manager
        self.ensemble.environment[member] = {"NOTIFY_SOCKET": path}
        self.ensemble.start(member)

    def receive(self, member):
        return self.managers[member].recv(4096).decode()

    def wait_for(self, member, *prefixes):
        while not (message := self.receive(member)).startswith(prefixes):
            pass
        return message

    def test_a_member_is_ready_alone_and_its_status_follows_the_quorum(self):
        self.start(1)
        self.assertEqual(self.receive(1), "READY=1")
        self.assertIn(NO_QUORUM, self.receive(1))

        self.start(2)
        self.start(3)
        modes = {member: SERVING[self.wait_for(member, *SERVING)] for member in (1, 2, 3)}
        self.assertEqual(modes, self.ensemble.modes())
        client = wire.Wire.open(self.ensemble.address(1))
        client.ok(wire.create("/written", b"value"))
        client.close()

        self.ensemble.end(2)
        self.ensemble.end(3)
        self.wait_for(1, NO_QUORUM)

        self.assertEqual(self.ensemble.end(1, signal.SIGTERM), 0)
        self.wait_for(1, "STOPPING=1")
        self.assertEqual(self.receive(1), "STATUS=")

    def test_the_status_names_a_component_that_is_down(self):
        self.enterContext(socket.create_server(("127.0.0.1", self.ensemble.http(1).port)))
        self.start(1)
        self.assertEqual(self.receive(1), "READY=1")
        self.assertIn("; component http is down", self.receive(1))

    def test_the_status_names_the_cause_of_a_failed_start(self):
        self.enterContext(socket.create_server(self.ensemble.address(1)))
        self.start(1)
        self.assertRegex(self.receive(1), rf"^STATUS=Failed: .*{self.ensemble.ports[1]}")
        self.assertEqual(self.ensemble.wait_for_end(1), 5)


if __name__ == "__main__":
    main()
