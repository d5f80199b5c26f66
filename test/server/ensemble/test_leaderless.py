#!/usr/bin/python3
"""A member without a leader sends its clients to other members."""

import signal
import socket
import subprocess

from support import servers, wire
from support.accidents import AccidentCase
from support.case import main

# Only the loss of the leader can close a connection within the time of a test.
NO_TIMEOUTS = ("clients.handshake_timeout=1h", "native.handshake_timeout=1h")


class Leaderless(AccidentCase):

    def test_connections_are_closed_and_refused_until_a_leader_is_back(self):
        ensemble = self.ensemble(NO_TIMEOUTS)
        leader = ensemble.leader()
        member, other = (number for number in ensemble.ports if number != leader)
        address, native_port = ensemble.address(member), ensemble.native_ports[member]
        client = wire.Wire.open(address, timeout_ms=40000)
        self.addCleanup(client.drop)
        client.ok(wire.create("/ephemeral", flags=1))
        native = self.enterContext(socket.create_connection(("127.0.0.1", native_port), 20))
        ensemble.end(other)
        ensemble.end(leader)

        client.wait_closed()
        while native.recv(4096):
            pass
        with self.assertRaises(wire.Closed):
            self.connect(address)
        command = subprocess.run(
            [servers.troupe_program(), "--server", f"127.0.0.1:{native_port}", "--timeout", "1",
             "ls", "/"], capture_output=True, text=True, timeout=60, check=False)
        self.assertIn("this server has no leader", command.stderr)
        self.assertEqual(servers.four_letter(address, "ruok"), "imok")

        ensemble.start_all()
        resumed = wire.Wire.open(address, timeout_ms=40000, session=client)
        self.addCleanup(resumed.drop)
        resumed.ok(wire.get_data("/ephemeral"))

    def test_connection_outlasts_an_election_within_the_limit(self):
        ensemble = self.ensemble(["clients.max_leader_wait=1m"])
        leader = ensemble.leader()
        client = self.connect(ensemble.address(leader % 3 + 1))
        ensemble.end(leader, signal.SIGKILL)
        client.ok(wire.create("/after"))


if __name__ == "__main__":
    main()
