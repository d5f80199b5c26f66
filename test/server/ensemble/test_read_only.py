#!/usr/bin/python3
"""A member without a quorum serves reads to the clients that accept a read-only server."""

import shutil
import signal
import unittest

from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError, NotReadOnlyCallError
from kazoo.protocol.states import KazooState, KeeperState
from kazoo.security import make_digest_acl

from support import servers, wire
from support.accidents import TRIMMED_LOG, AccidentCase
from support.case import main
from support.java_shell import Shell
from support.servers import four_letter, wait_until

ENABLED = ("clients.read_only_mode=true", "clients.max_leader_wait=300ms")
NOT_READ_ONLY = -119
RETRY = {"max_tries": -1, "delay": 0.05, "max_delay": 0.1, "max_jitter": 0.05}


class ReadOnly(AccidentCase):

    def kazoo(self, hosts):
        client = KazooClient(hosts, timeout=40.0, read_only=True, connection_retry=RETRY)
        client.start(30)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        return client

    def reader(self, address, **kwargs):
        link = wire.Wire.open(address, read_only=True, **kwargs)
        self.addCleanup(link.drop)
        return link

    @staticmethod
    def wait_for_mode(ensemble, number=1):
        wait_until(lambda: ensemble.mode(number) == "read-only", "read-only mode")

    def lose_quorum(self, ensemble):
        ensemble.end(2)
        ensemble.end(3)
        self.wait_for_mode(ensemble)

    def assert_does_not_serve(self, ensemble):
        """Restarts member 1, and checks it after the time at which the mode would begin."""
        ensemble.log_path(1).unlink()
        ensemble.start(1)
        self.wait_for_log(ensemble, 1, "clients_turned_away")
        self.wait_for_log(ensemble, 1, "listening")
        self.assertEqual(ensemble.facts(1, "clients")["read_only"], "false")
        self.assertEqual(four_letter(ensemble.address(1), "isro"), "null")
        with self.assertRaises(wire.Closed):
            self.reader(ensemble.address(1))

    def test_kazoo(self):
        ensemble = self.ensemble(ENABLED)
        owner = self.kazoo(ensemble.hosts_of(1))
        owner.create("/lock", b"mine", ephemeral=True)
        owner.create("/secret", b"hidden", acl=[make_digest_acl("ann", "pw", all=True)])
        session, owner_states = owner.client_id, []
        owner.add_listener(owner_states.append)
        self.lose_quorum(ensemble)

        reader = self.kazoo(ensemble.hosts_of(1))
        reader_states = []
        reader.add_listener(reader_states.append)
        self.assertEqual(reader.client_state, KeeperState.CONNECTED_RO)
        self.assertEqual(reader.get("/lock")[0], b"mine")
        self.assertRaises(NoAuthError, reader.get, "/secret")
        reader.add_auth("digest", "ann:pw")
        self.assertEqual(reader.get("/secret")[0], b"hidden")
        self.assertRaises(NotReadOnlyCallError, reader.create, "/refused")
        self.assertRaises(NotReadOnlyCallError, reader.sync, "/")

        ensemble.start_all()
        for client in (owner, reader):
            wait_until(lambda c=client: c.client_state == KeeperState.CONNECTED, "a connection")
        self.assertEqual(owner_states, [KazooState.SUSPENDED, KazooState.CONNECTED])
        self.assertEqual(owner.client_id, session)
        self.assertEqual(owner.exists("/lock").ephemeralOwner, session[0])
        self.assertIn(KazooState.LOST, reader_states)
        reader.create("/accepted", ephemeral=True)
        self.assertIsNone(reader.exists("/refused"))

    def test_connected_client_keeps_reading_and_keeps_its_session(self):
        ensemble = self.ensemble(ENABLED)
        client = self.kazoo(ensemble.hosts_of(1))
        client.create("/node", b"data")
        client.delete(client.create("/former-lock", ephemeral=True))
        session, states = client.client_id, []
        client.add_listener(states.append)
        self.lose_quorum(ensemble)
        wait_until(lambda: client.client_state == KeeperState.CONNECTED_RO, "a read-only client")
        self.assertEqual(client.get("/node")[0], b"data")
        self.assertRaises(NotReadOnlyCallError, client.create, "/refused", ephemeral=True)

        ensemble.start_all()
        wait_until(lambda: client.client_state == KeeperState.CONNECTED, "a connection")
        client.create("/accepted", ephemeral=True)
        self.assertEqual(client.client_id, session)
        self.assertNotIn(KazooState.LOST, states)

    @unittest.skipUnless(servers.ZooKeeper.installed(), "the package zookeeper is not installed")
    def test_java_shell_keeps_reading_and_keeps_its_watch(self):
        ensemble = self.ensemble(ENABLED)
        self.connect(ensemble.address(1)).ok(wire.create("/node", b"old"))
        shell = Shell(ensemble.hosts_of(1), "-r")
        self.addCleanup(shell.kill)
        self.assertEqual(shell.run("get /node"), ["old"])
        self.lose_quorum(ensemble)
        shell.wait_for("state:ConnectedReadOnly")
        self.assertEqual(shell.run("get -w /node"), ["old"])
        self.assertIn("Not a read-only call", "".join(shell.run("set /node refused")))

        ensemble.start_all()
        self.connect(ensemble.address(1)).ok(wire.set_data("/node", b"new"))
        shell.wait_for("state:SyncConnected type:NodeDataChanged path:/node")
        self.assertEqual(shell.run("create /accepted"), ["Created /accepted"])

    def test_protocol_and_reports(self):
        ensemble = self.ensemble(ENABLED)
        address = ensemble.address(1)
        writer = self.reader(address)
        self.assertIs(writer.greeting.read_only, False)
        writer.ok(wire.create("/node", b"data"))
        self.lose_quorum(ensemble)
        writer.wait_closed()

        for refused in ({"read_only": False}, {"read_only": None},
                        {"read_only": True, "session": writer, "password": b"x" * 16},
                        {"read_only": True, "session": writer.session_id + 1000},
                        {"read_only": True, "last_zxid": writer.last_zxid + (1 << 32)}):
            with self.subTest(refused), self.assertRaises(wire.Closed):
                wire.Wire.open(address, **refused)

        first = self.reader(address, timeout_ms=1, last_zxid=writer.last_zxid)
        self.assertEqual((first.greeting.read_only, first.timeout_ms), (True, 4000))
        requests = [wire.set_data("/node"), wire.get_data("/node"), wire.delete("/node"),
                    wire.multi(), wire.reconfig(leaving="3"), wire.get_ephemerals()]
        tickets = [first.submit(request) for request in requests]
        self.assertEqual([first.wait(ticket).err == NOT_READ_ONLY for ticket in tickets],
                         [True, False, True, True, True, False])
        self.assertEqual([reply.xid for reply in first.arrivals], tickets)
        first.ok(wire.ping())

        self.assertTrue(self.reader(address, session=first, password=b"x" * 16).expired)
        second = self.reader(address, session=first, timeout_ms=10**6)
        self.assertEqual((second.session_id, second.timeout_ms), (first.session_id, 40000))
        first.wait_closed()

        self.assertEqual(four_letter(address, "isro"), "ro")
        for word in ("srvr", "stat"):
            self.assertEqual(four_letter(address, word).splitlines()[1],
                             "READ-ONLY mode; serving only read-only clients")
        monitor = ensemble.mntr(1)
        self.assertEqual((monitor["server_state"], monitor["local_sessions"]), ("read-only", "1"))
        http = ensemble.http(1)
        for command in ("is_read_only", "server_stats"):
            self.assertIs(http.json(f"/commands/{command}")["read_only"], True)
        for path in ("/health/ready", "/metrics/zookeeper"):
            self.assertEqual(http.get(path)[0], 503)
        second.ok(wire.close_session())
        second.wait_closed()

        third = self.reader(address)
        ensemble.start_all()
        third.wait_closed()
        self.assertTrue(self.reader(address, session=third).expired)
        self.assertIs(http.json("/commands/is_read_only")["read_only"], False)

    def test_member_that_starts_without_a_quorum(self):
        # A restarted leader could otherwise send its retained log instead of a snapshot.
        ensemble = self.ensemble((*ENABLED, *TRIMMED_LOG, "log.retain=0s"))
        self.create(ensemble.address(1), range(10))
        ensemble.end(1, signal.SIGTERM)
        ensemble.wait()
        self.create(ensemble.address(2), range(10, 310))
        writer = self.connect(ensemble.address(2))
        missed = writer.ok(wire.exists("/all/10"))["stat"].czxid

        def log_is_trimmed():
            writer.ok(wire.set_data("/all", b""))  # Only writes cause snapshots.
            return all(int(ensemble.facts(number, "log")["log_after_zxid"], 16) > missed
                       for number in (2, 3))
        wait_until(log_is_trimmed, "logs that no longer have what member 1 lacks")
        ensemble.end(2)
        ensemble.end(3)
        ensemble.start(1)
        self.wait_for_mode(ensemble)
        stale = self.reader(ensemble.address(1))
        self.assertEqual(len(stale.ok(wire.get_children("/all"))["children"]), 10)

        ensemble.log_path(1).write_text("")
        ensemble.start_all()
        stale.wait_closed()
        self.assertIn("being replaced", self.wait_for_log(ensemble, 1, "read_only_ended"))
        self.assertEqual(self.created(ensemble.address(1)), list(range(310)))

    def test_uncommitted_write_stays_invisible(self):
        ensemble = self.ensemble(ENABLED)
        leader = ensemble.leader()
        followers = [number for number in ensemble.running if number != leader]
        writer = self.connect(ensemble.address(leader))
        writer.ok(wire.create("/committed"))
        for number in followers:
            ensemble.send(number, signal.SIGSTOP)
        writer.submit(wire.create("/uncommitted"))
        wait_until(lambda: int(ensemble.facts(leader, "broadcast")["durable_zxid"], 16)
                   > writer.last_zxid, "the write in the leader's log")
        for number in followers:
            ensemble.end(number)
        for restart in (False, True):
            if restart:
                ensemble.end(leader)
                ensemble.start(leader)
            self.wait_for_mode(ensemble, leader)
            children = self.reader(ensemble.address(leader)).ok(wire.get_children("/"))["children"]
            self.assertEqual([name for name in children if "committed" in name], ["committed"])

    def test_quarantined_or_empty_member_does_not_serve(self):
        ensemble = self.ensemble(ENABLED)
        self.create(ensemble.address(1), range(50))
        ensemble.wait_until_durable()
        for number in ensemble.running:
            ensemble.end(number)
        directory = self.directory(ensemble, 1)
        with open(min((directory / "log").glob("*.log")), "r+b") as segment:
            segment.seek(5000)
            segment.write(b"corrupt" * 10)
        self.assert_does_not_serve(ensemble)
        self.wait_for_log(ensemble, 1, "history_damaged")
        ensemble.end(1)
        shutil.rmtree(directory)
        self.assert_does_not_serve(ensemble)

    def test_mode_is_off_by_default(self):
        ensemble = self.ensemble(ENABLED[1:])
        self.create(ensemble.address(1), range(1))
        ensemble.wait_until_durable()
        for number in ensemble.running:
            ensemble.end(number)
        self.assert_does_not_serve(ensemble)


if __name__ == "__main__":
    main()
