#!/usr/bin/python3
"""A member without a leader sends its clients to other members."""

import json
import signal
import socket
import subprocess

from support import servers, wire
from support.accidents import AccidentCase
from support.case import main
from support.ensemble import Ensemble
from support.machine_faults import Suspends

# Only the loss of the leader can close a connection within the time of a test.
NO_TIMEOUTS = ("clients.handshake_timeout=1h", "native.handshake_timeout=1h")


class Leaderless(AccidentCase):

    @staticmethod
    def command(ensemble, member, *words):
        return [servers.troupe_program(), "--server",
                f"127.0.0.1:{ensemble.native_ports[member]}", *words]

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
            self.command(ensemble, member, "--timeout", "1", "ls", "/"),
            capture_output=True, text=True, timeout=60, check=False)
        self.assertIn("no majority of the voters is reachable", command.stderr)
        self.assertIn("this server has no leader", command.stderr)
        self.assertEqual(servers.four_letter(address, "ruok"), "imok")

        ensemble.start_all()
        resumed = wire.Wire.open(address, timeout_ms=40000, session=client)
        self.addCleanup(resumed.drop)
        resumed.ok(wire.get_data("/ephemeral"))

    def test_status_shows_what_the_member_waits_for(self):
        ensemble = self.ensemble(["native.max_leader_wait=30ms"])
        zxid = int(ensemble.facts(1, "broadcast")["committed_zxid"], 16)
        ensemble.end(2)
        ensemble.end(3)
        awaited = ("an election: no majority of the voters is reachable; start the other voters, "
                   "or check the network (voters not connected: 2, 3)")
        servers.wait_until(lambda: ensemble.facts(1, "broadcast").get("waiting_for") == awaited,
                           "the reason in /status")
        status = subprocess.run(self.command(ensemble, 1, "--timeout", "1", "--json", "status"),
                                capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(status.returncode, 4)
        shown = json.loads(status.stdout)
        self.assertEqual((shown["server"], shown["mode"], shown["waiting_for"]),
                         ("1", "starting", awaited))
        self.assertGreaterEqual(int(shown["zxid"], 16), zxid)

        with subprocess.Popen(self.command(ensemble, 1, "--timeout", "40", "--json", "status"),
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as waiting:
            self.assertIn(awaited, waiting.stderr.readline())
            ensemble.start_all()
            shown = json.loads(waiting.stdout.read())
        self.assertEqual(waiting.returncode, 0)
        self.assertIn(shown["mode"], ("leader", "follower"))
        self.assertNotIn("waiting_for", shown)

    def test_leader_that_stops_last_does_not_wait_for_its_write(self):
        ensemble = self.ensemble(["broadcast.sync_limit=1m", "broadcast.init_limit=1m"])
        leader = ensemble.leader()
        client = self.connect(ensemble.address(leader))
        for follower in set(ensemble.running) - {leader}:
            ensemble.end(follower, signal.SIGTERM)
        client.submit(wire.create("/pending"))
        servers.wait_until(lambda: ensemble.facts(leader, "clients")["outstanding_requests"] == "1",
                           "the pending write")
        self.assertEqual(ensemble.end(leader, signal.SIGTERM), 0)
        self.assertIn("stopping without a quorum", ensemble.log_path(leader).read_text())
        client.wait_closed()

    def test_member_that_wakes_from_a_suspend_without_its_peers_answers_nothing(self):
        # On the monotonic clock, the proof would last for another 36 s.
        ensemble = Ensemble(settings=["broadcast.sync_limit=20s", "broadcast.init_limit=1m",
                                      "sessions.timeout.max=10m", "clients.max_leader_wait=100ms"])
        self.addCleanup(ensemble.remove)
        suspends = Suspends(ensemble)
        member = ensemble.start_all() % 3 + 1
        client = wire.Wire.open(ensemble.address(member), timeout_ms=600_000)
        self.addCleanup(client.drop)
        client.ok(wire.create("/lock", flags=1))
        for peer in set(ensemble.running) - {member}:
            ensemble.send(peer, signal.SIGSTOP)
        suspends.add_minute(member)
        with self.assertRaises(wire.Closed):
            client.call(wire.exists("/lock"))
        self.wait_for_log(ensemble, member, "stood_still")

    def test_connection_outlasts_an_election_within_the_limit(self):
        ensemble = self.ensemble(["clients.max_leader_wait=1m"])
        leader = ensemble.leader()
        client = self.connect(ensemble.address(leader % 3 + 1))
        ensemble.end(leader, signal.SIGKILL)
        client.ok(wire.create("/after"))


if __name__ == "__main__":
    main()
