#!/usr/bin/python3
"""The members change while the ensemble serves: ZooKeeper's reconfig and `troupe member`."""

import json
import os
import re
import signal
import subprocess
import threading
import unittest

from kazoo import exceptions
from kazoo.client import KazooClient
from kazoo.retry import KazooRetry

from support import servers
from support.case import main
from support.ensemble import Ensemble
from support.kazoo_case import Writer
from support.servers import wait_until

SUPER, LOGIN = servers.SUPER_DIGEST, servers.SUPER_LOGIN
SETTINGS = [f"clients.super_digest={SUPER}", f"native.super_digest={SUPER}"]


class Reconfig(unittest.TestCase):

    def start(self, enabled=True):
        """Starts members 1 to 3. Only the file of servers 4 and 5 lists all five."""
        self.ensemble = Ensemble("ensemble-5.yaml",
                                 [*SETTINGS, f"broadcast.reconfig={str(enabled).lower()}"])
        self.addCleanup(self.ensemble.remove)
        three = self.ensemble.files[1].with_name("three.yaml")
        three.write_text(re.sub(r"(?m)^      [45]: .*\n", "", self.ensemble.files[1].read_text()))
        for number in (1, 2, 3):
            self.ensemble.files[number] = three
            self.ensemble.start(number)
        return self.ensemble.wait()

    def client(self, *members, login=LOGIN):
        forever = KazooRetry(max_tries=-1, delay=0.02, backoff=1.2, max_delay=0.2)
        client = KazooClient(self.ensemble.hosts_of(*members), timeout=20.0,
                             connection_retry=forever, command_retry=forever.copy(),
                             auth_data=[("digest", login)])
        client.start(30)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        return client

    def peer(self, number):
        return "{}:{}".format(*self.ensemble.peers[number])

    def line(self, number, role="participant"):
        return f"server.{number}={self.peer(number)}:0:{role}"

    def troupe(self, *words, code=0, login=True):
        ports = (self.ensemble.native_ports[number] for number in self.ensemble.running)
        done = subprocess.run(
            [servers.troupe_program(), "--json", *(["--auth", f"digest:{LOGIN}"] if login else []),
             "--server", ",".join(f"127.0.0.1:{port}" for port in ports), *map(str, words)],
            capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr if code else json.loads(done.stdout)

    def members(self, column="role"):
        rows = self.troupe("member", "list", login=False)["members"]
        return {int(row["id"]): row[column] for row in rows}

    def test_every_voter_is_replaced_under_load(self):
        self.start()
        writer = Writer(self.client(1, 2, 3, 4, 5))
        writer.start()
        self.addCleanup(setattr, writer, "stopping", True)
        admin = self.client(3)
        self.assertEqual(admin.get("/zookeeper/config")[0].decode().split("\n"),
                         [self.line(1), self.line(2), self.line(3), "version=0"])
        changed = threading.Event()
        admin.get("/zookeeper/config", watch=lambda event: changed.set())

        data, stat = admin.reconfig(f"{self.line(4)},{self.line(5)}", None, None, 0)
        self.assertTrue(changed.wait(10))
        self.assertEqual(data.decode().split("\n")[-2:], [self.line(5), f"version={stat.mzxid:x}"])
        self.assertEqual(stat.version, -1)
        self.ensemble.start_all()
        writer.advance()
        self.assertEqual(self.ensemble.mntr(self.ensemble.wait())["quorum_size"], "5")

        # Member 2 misses the change that removes the leader.
        self.troupe("member", "transfer-leader", 1)
        self.ensemble.end(2)
        file = self.ensemble.files[1].with_name("members.txt")
        lines = "".join(f"{self.line(number)}\r\n" for number in (4, 5, 2))
        file.write_bytes(lines.encode("utf-16"))
        self.assertIn("members.txt:1: the text is not UTF-8",
                      self.troupe("reconfig", "-file", file, code=2))
        self.troupe("reconfig", "-members", f"{self.line(4)},{self.line(5)},{self.line(2)}")
        self.assertIn(self.ensemble.wait(4, 5), (4, 5))
        writer.advance()
        wait_until(lambda: "not_a_member" in self.ensemble.log_path(1).read_text(), "a warning")
        writer.stopping = True
        writer.join(30)
        for number in self.ensemble.running:
            self.ensemble.end(number)

        # Its file and its log both name members that are gone.
        self.ensemble.start(2)
        self.ensemble.start(4)
        self.ensemble.wait()
        self.assertLessEqual(writer.written, set(self.client(2).get_children("/load")))
        self.assertEqual(self.members("state"), {2: "synced", 4: "synced", 5: "unreachable"})

    def test_the_member_commands(self):
        leader = self.start()
        self.assertIn("super_users", self.troupe("member", "remove", 3, code=3, login=False))
        self.assertIn("has no port", self.troupe("member", "add", 4, "nowhere", code=3))
        self.assertIn("cannot reach", self.troupe("member", "add", 4, "0.0.0.0:2888", code=3))
        self.assertIn("same address", self.troupe("member", "add", 4, self.peer(1), code=3))
        self.assertIn("not a member", self.troupe("member", "remove", 9, code=3))
        self.troupe("member", "add", 4, self.peer(4), "--client-address", "example.org:2181")
        self.assertIn("has not caught up (its state is unreachable)",
                      self.troupe("member", "promote", 4, "--wait", "100ms", code=3))
        self.assertIn("not a voter", self.troupe("member", "transfer-leader", 4, code=3))
        self.ensemble.start(4)
        self.assertIn(self.line(4) + ";example.org:2181",
                      self.troupe("member", "promote", 4)["config"])
        wait_until(lambda: self.ensemble.mode(4) == "follower", "the new role")
        self.assertEqual(self.troupe("member", "transfer-leader", 4), {"leader": 4})
        self.assertEqual(self.members()[leader], "follower")

        self.troupe("member", "remove", 1)
        self.ensemble.end(1)
        self.ensemble.end(2)
        wait_until(lambda: self.members("state")[2] == "unreachable", "the leader to notice")
        self.assertIn("no quorum: server 2 is not in sync",
                      self.troupe("member", "remove", 3, code=3))
        self.assertEqual(sorted(self.members()), [2, 3, 4])

    def expect_removal(self, number, reason):
        """The member's /health, doctor and log give the reason, and suggest no recovery."""
        http = self.ensemble.http(number)
        wait_until(lambda: http.answers() and reason in http.get("/health")[2], reason)
        doctor, listing = (subprocess.run(
            [servers.troupe_program(), "--server",
             f"127.0.0.1:{self.ensemble.native_ports[number]}", "--auth", f"digest:{LOGIN}",
             *words], capture_output=True, text=True, timeout=60, check=False)
            for words in (["doctor"], ["--timeout", "2s", "ls", "/"]))
        for text in (doctor.stdout, listing.stderr,
                     json.dumps(http.json("/health", 503)["findings"])):
            self.assertIn(reason, text)
            self.assertNotRegex(text, "start the|Start any|#no-leader|has no link")
        log = self.ensemble.log_path(number)
        wait_until(lambda: re.search(f"no_leader .*{reason}", log.read_text()), "the log's reason")

    def test_a_removed_member_says_so(self):
        self.start()
        self.troupe("member", "transfer-leader", 2)
        self.troupe("member", "remove", 3)
        self.expect_removal(3, "this server was removed")
        self.troupe("member", "add", 3, self.peer(3))
        self.troupe("member", "promote", 3)
        wait_until(lambda: "removed" not in self.ensemble.http(3).get("/health")[2], "its return")

        self.ensemble.end(1)
        self.troupe("member", "remove", 1)
        self.ensemble.start(1)
        self.expect_removal(1, "probably removed")

    def test_the_files_make_up_for_wrong_stored_addresses(self):
        self.start()
        self.troupe("member", "transfer-leader", 3)
        for number, unused in ((1, 4), (2, 5)):
            self.troupe("reconfig", "-add", f"server.{number}={self.peer(unused)}")
        for number in (1, 2, 3):
            self.ensemble.end(number, signal.SIGTERM)
        for number in (1, 2, 3):
            self.ensemble.start(number)
        self.ensemble.wait()
        self.assertEqual(self.members("address")[1], self.peer(4))

    def test_zookeepers_errors(self):
        self.start()
        admin = self.client(1)
        for error, arguments in (
                (exceptions.BadVersionError, (None, "3", None, 77)),
                (exceptions.BadArgumentsError, ("server.4=host", None, None)),
                (exceptions.BadArgumentsError, (None, "1,2,3", None)),
                (exceptions.NewConfigNoQuorumError, (self.line(4), "1,2", None))):
            with self.subTest(arguments), self.assertRaises(error):
                admin.reconfig(*arguments)
        guest = self.client(1, login="guest:guest")
        for error, arguments in ((exceptions.NoAuthError, (None, "3", None)),
                                 (exceptions.NoAuthError, (None, None, None)),
                                 (exceptions.BadArgumentsError, ("garbage", None, None)),
                                 (exceptions.BadArgumentsError, (None, "1,2,3", None))):
            with self.subTest(arguments), self.assertRaises(error):
                guest.reconfig(*arguments)
        # Only an administrator learns of Troupe's own limits, but every client of bad syntax.
        for line in ("server.999=db-4:1:2;3", "server.-1=db-4:1:2;3", "server.4=0.0.0.0:1:2;3",
                     "server.4=db-4:0:2;3", "server.4=a:1:2|b:1:2;3", "server.4=db~4:1:2;3",
                     "server.4=a:1:2;3,server.4=b:1:2;3", "server.4=db-4:1:2;3,weight.4=5000"):
            for client, error, arguments in (
                    (guest, exceptions.NoAuthError, (line, None, None)),
                    (guest, exceptions.NoAuthError, (None, None, line)),
                    (admin, exceptions.BadArgumentsError, (line, None, None)),
                    (guest, exceptions.BadArgumentsError, (f"{line},server.5=db", None, None)),
                    (guest, exceptions.BadArgumentsError, (line, "three", None))):
                with self.subTest(arguments), self.assertRaises(error):
                    client.reconfig(*arguments)
        with self.assertRaises(exceptions.NoAuthError):
            guest.reconfig(None, str(2**40), None)
        with self.assertRaises(exceptions.BadArgumentsError):
            admin.set("/zookeeper/config", b"server.1=elsewhere:1")

    def test_without_the_option_only_the_leader_can_change(self):
        leader = self.start(enabled=False)
        self.assertIn("reconfig: true", self.troupe("member", "remove", 3, code=3))
        heir = self.troupe("member", "transfer-leader")["leader"]
        self.assertNotEqual(heir, leader)
        self.assertEqual(self.ensemble.wait(), heir)
        for number in (1, 2, 3):
            client = self.client(number)
            text, stat = client.get("/zookeeper/config")
            self.assertRegex(text.decode(), rf"(?s)^server\.1={self.peer(1)}:\d+:participant.*"
                                            r"\nserver\.3=.*\nversion=0$")
            self.assertEqual((stat.version, stat.dataLength), (-1, len(text)))
            self.assertEqual(client.exists("/zookeeper/config"), stat)

    def test_a_restored_backup_forgets_the_members(self):
        self.start()
        self.troupe("member", "add", 4, self.peer(4))
        folder = self.ensemble.folder
        self.troupe("backup", "save", f"{folder}/backup")
        for number in self.ensemble.running:
            self.ensemble.end(number)
        os.rename(f"{folder}/data", f"{folder}/lost")
        subprocess.run([servers.troupe_program(), "backup", "restore", f"{folder}/backup",
                        "--data-dir", f"{folder}/data/ensemble-5/1"], check=True, timeout=60,
                       capture_output=True)
        for number in (1, 2, 3):
            self.ensemble.start(number)
        self.ensemble.wait()
        self.assertEqual(sorted(self.members()), [1, 2, 3])

    def test_a_survivor_forgets_the_members_and_founds_a_new_ensemble(self):
        self.start()
        self.troupe("member", "add", 4, self.peer(4))
        self.client(1).create("/kept")
        for number in self.ensemble.running:
            self.ensemble.end(number, signal.SIGTERM)
        own = self.ensemble.files[1]
        alone = own.with_name("alone.yaml")
        text = re.sub(r"(?ms)^  peers:.*?^  log:", "  log:", own.read_text())
        alone.write_text(re.sub(r"(?m)^  election:.*\n", "", text).replace(
            "broadcast.zab", "broadcast.local, leave_ensemble: true"))
        self.ensemble.files[1] = alone
        self.ensemble.settings = SETTINGS
        self.ensemble.start(1)
        wait_until(lambda: self.ensemble.mode(1) == "standalone", "the single server")
        self.assertEqual(self.members(), {1: "standalone"})
        self.ensemble.end(1, signal.SIGTERM)

        self.ensemble.files[1] = own
        for number in (1, 2, 3):
            if number != 1:
                directory = f"{self.ensemble.folder}/data/ensemble-5/{number}"
                os.rename(directory, directory + ".old")
            self.ensemble.start(number)
        self.ensemble.wait()
        self.assertEqual(sorted(self.members()), [1, 2, 3])
        self.assertTrue(self.client(3).exists("/kept"))


if __name__ == "__main__":
    main()
