#!/usr/bin/python3
"""How members come to their history: by a snapshot, from a server that was alone, and from a leader
that hands over."""

import pathlib
import shutil
import signal
import time
import unittest

from kazoo.client import KazooClient

from support import servers
from support.case import main
from support.ensemble import Ensemble
from support.secure import run_troupe
from support.servers import wait_until

# So little log is kept that whoever was away for a thousand writes needs a snapshot.
SHORT_LOG = ("log.segment_bytes=64KiB", "log.first_segment_bytes=16KiB",
             "log.snapshot_log_bytes=64KiB", "log.snapshot_transactions=200",
             "log.snapshots_kept=1", "broadcast.keep_bytes=4KiB")


class History(unittest.TestCase):

    def made(self, settings=()):
        ensemble = Ensemble(settings=settings)
        self.addCleanup(ensemble.remove)
        return ensemble

    def client(self, hosts):
        client = KazooClient(hosts, timeout=10.0)
        client.start(30)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        return client

    @staticmethod
    def directory(ensemble, number):
        return pathlib.Path(ensemble.folder, "data", "ensemble-3", str(number))

    @staticmethod
    def write(client, names):
        for made in [client.create_async(f"/all/{name}", b"x" * 100) for name in names]:
            made.get(30)

    def test_new_member_gets_a_snapshot(self):
        ensemble = self.made(SHORT_LOG)
        leader = ensemble.start_all()
        victim = next(number for number in ensemble.ports if number != leader)
        client = self.client(ensemble.hosts_of(*(n for n in ensemble.ports if n != victim)))
        client.create("/all")
        ensemble.end(victim)
        shutil.rmtree(self.directory(ensemble, victim))
        names = [f"{number:05}" for number in range(2000)]
        self.write(client, names)
        ensemble.start(victim)
        ensemble.wait()
        self.assertIn("snapshot_received", ensemble.log_path(victim).read_text())
        reader = self.client(ensemble.hosts_of(victim))
        reader.sync("/")
        self.assertEqual(sorted(reader.get_children("/all")), names)
        # It counts again: nothing can be committed without it now.
        ensemble.end(next(n for n in ensemble.ports if n not in (victim, ensemble.wait())))
        ensemble.wait()
        self.client(ensemble.hosts_of(victim)).create("/counted")

    def alone(self, ensemble, number, names, *arguments):
        """A server by itself in the directory of that member."""
        member = ensemble.members[number]
        server = servers.Troupe(servers.troupe_config("single.yaml"), {"node.id": number},
                                data_dir=member.data_dir, port=member.port)
        server.arguments = list(arguments)
        with server:
            client = KazooClient(server.hosts, timeout=10.0)
            client.start(30)
            client.ensure_path("/all")
            self.write(client, names)
            client.stop()
            client.close()
        self.assertEqual(server.process.returncode, 0)

    def test_a_founding_with_two_of_three_survives_a_pause_and_a_kill(self):
        for fault in (signal.SIGSTOP, signal.SIGKILL):
            with self.subTest(fault.name):
                ensemble = self.made(["broadcast.init_limit=1s"])
                self.alone(ensemble, 1, ["a"])
                slow = ensemble.add_slow_disks(2000)[2]
                ensemble.start(2)
                wait_until(lambda: "election_begins" in ensemble.members[2].log(), "member 2")
                slow.touch()
                ensemble.start(1)
                wait_until((self.directory(ensemble, 1) / "offered").exists, "the founder's claim")
                ensemble.send(2, signal.SIGSTOP)
                wait_until(lambda: "leading_given_up" in ensemble.members[1].log(), "the timeout")
                slow.unlink()
                if fault == signal.SIGKILL:
                    ensemble.end(2)
                    ensemble.start(2)
                else:
                    ensemble.send(2, signal.SIGCONT)
                # Member 2 leads if init_limit expires again after it has stored the history.
                ensemble.wait()
                for number in (1, 2):
                    reader = self.client(ensemble.hosts_of(number))
                    self.assertEqual(reader.get_children("/all"), ["a"])

    def test_single_server_founds_an_ensemble(self):
        ensemble = self.made()
        names = [f"{number:03}" for number in range(100)]
        self.alone(ensemble, 2, names)
        self.assertEqual(ensemble.start_all(), 2)
        for number in ensemble.ports:
            reader = self.client(ensemble.hosts_of(number))
            reader.sync("/")
            self.assertEqual(sorted(reader.get_children("/all")), names)
        # From now on its data is that of a majority.
        ensemble.end(2)
        ensemble.wait()
        self.client(ensemble.hosts_of(1, 3)).create("/all/later")

    def test_ensemble_goes_on_from_the_only_member_that_is_left(self):
        """What docs/operate/operations.md says to do when a majority is lost for good."""
        ensemble = self.made()
        ensemble.start_all()
        self.client(ensemble.hosts).create("/all")
        self.write(self.client(ensemble.hosts), ["before"])
        ensemble.wait_until_durable()
        for number in ensemble.ports:
            ensemble.end(number)
        for number in (1, 3):
            shutil.rmtree(self.directory(ensemble, number))
        self.alone(ensemble, 2, ["alone"], "--set", "broadcast.leave_ensemble=true")
        self.assertEqual(ensemble.start_all(), 2)
        ensemble.end(2)
        ensemble.wait()
        client = self.client(ensemble.hosts_of(1, 3))
        self.assertEqual(sorted(client.get_children("/all")), ["alone", "before"])

    def test_second_server_with_a_history_is_refused(self):
        ensemble = self.made()
        self.alone(ensemble, 2, ["ours"])
        ensemble.start(2)
        ensemble.start(1)
        self.assertEqual(ensemble.wait(), 2)
        self.alone(ensemble, 3, [f"foreign-{number}" for number in range(50)])
        ensemble.start(3)
        wait_until(lambda: "empty data directory" in ensemble.log_path(3).read_text(),
                   "it says what to do", 30.0)
        self.assertIsNone(ensemble.mode(3))
        wait_until(lambda: "member_waiting:3" in ensemble.facts(2, "peers"), "a probe of member 3")
        listed = run_troupe("--server", f"127.0.0.1:{ensemble.native_ports[2]}", "member", "list")
        self.assertRegex(listed.stdout, r"(?m)^3\s+follower\s+waiting")
        client = self.client(ensemble.hosts_of(1, 2))
        self.assertEqual(client.get_children("/all"), ["ours"])
        client.create("/all/goes on")
        # What was its own is still there.
        ensemble.end(3)
        self.alone(ensemble, 3, ["more"])

    def test_leader_hands_over(self):
        # A leader gives handing over up after half of it, which one slow sync could take.
        # The successor, which needs several syncs, starts an election after half of ping_interval.
        ensemble = self.made(["broadcast.sync_limit=10s", "broadcast.ping_interval=4s"])
        leader = ensemble.start_all()
        others = [number for number in ensemble.ports if number != leader]
        client = self.client(ensemble.hosts_of(*others))
        client.create("/all")
        before = {number: len(ensemble.log_path(number).read_text()) for number in others}
        began = time.monotonic()
        self.assertEqual(ensemble.end(leader, signal.SIGTERM), 0)
        self.write(client, ["after"])
        print(f"a write after the leader's SIGTERM: {(time.monotonic() - began) * 1000:.0f} ms")
        next_leader = ensemble.wait()
        log = ensemble.log_path(next_leader).read_text()[before[next_leader]:]
        self.assertIn('leader_lost reason="the leader reports: the server is stopping"', log)
        self.assertNotIn("election_begins", log)

    def test_leader_restarts_while_another_member_is_down(self):
        """Nobody can lead until it is back. So nobody tries, and there is an election at once."""
        ensemble = self.made()
        leader = ensemble.start_all()
        other, down = (number for number in ensemble.ports if number != leader)
        ensemble.end(down)
        wait_until(lambda: ensemble.facts(other, "peers")["links_up"] == "3",
                   "one link with the leader on each channel, and no other")
        self.assertEqual(ensemble.end(leader, signal.SIGTERM), 0)
        ensemble.start(leader)
        ensemble.wait()
        log = ensemble.log_path(other).read_text()
        self.assertIn('leader_lost reason="the leader reports: the server is stopping"', log)
        self.assertNotIn("leading_given_up", log)


if __name__ == "__main__":
    main()
