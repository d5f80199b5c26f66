#!/usr/bin/python3
"""`troupe follow` beside three real ZooKeepers, through faults and up to the migration."""

import contextlib
import importlib.util
import json
import pathlib
import select
import socket
import socketserver
import subprocess
import tempfile
import threading
import unittest

from kazoo import exceptions
from kazoo.client import KazooClient
from kazoo.protocol.states import KazooState
from kazoo.retry import KazooRetry
from kazoo.security import make_acl

from support import pki, servers, wire
from support.case import Worker, main
from support.curator import CuratorLock, curator_installed
from support.kazoo_case import Writer
from support.migrate import findings, troupe
from support.ports import free_port
from support.servers import SUPER_LOGIN, wait_until
from support.zookeeper_ensemble import (CREDENTIALS, DEADLINE_S, Member, PingingWire, Trial,
                                        wait_for_leader)
from support.zookeeper_files import read_tree

RIGHT, WRONG = b"the right data", b"the wrong data"
REFUSAL = "follows a ZooKeeper ensemble"
MODULE = "org.apache.zookeeper.server.auth.DigestLoginModule required"
JAAS = f"""QuorumServer {{ {MODULE} user_member="member-pw"; }};
QuorumLearner {{ {MODULE} username="member" password="member-pw"; }};
Server {{ {MODULE} user_ann="ann-pw" user_bob="bob-pw"; }};
"""


def connect(server, session=None):
    """A trial's writes pass through ZooKeeper's leader, so its clients must ping too."""
    client = PingingWire.open(server.address, timeout_ms=60_000, session=session)
    client.ok(wire.auth("digest", CREDENTIALS))
    return client


class QuorumProxy(socketserver.ThreadingTCPServer):
    """Forwards to a quorum port. After `corrupts` is set, it turns the next RIGHT into WRONG."""

    daemon_threads = True

    def __init__(self, target, corrupts):
        super().__init__(("127.0.0.1", free_port()), None)
        self.target, self.corrupts = target, corrupts
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request, client_address):
        with contextlib.suppress(OSError), socket.create_connection(self.target) as leader:
            while True:
                source = select.select([request, leader], [], [])[0][0]
                data = source.recv(1 << 16)
                if not data:
                    return
                if source is leader and self.corrupts.is_set() and RIGHT in data:
                    self.corrupts.clear()
                    data = data.replace(RIGHT, WRONG)
                (request if source is leader else leader).sendall(data)


class Contest:
    """Contenders take one lock in turn, and add 1 to a counter while they hold it."""

    def __init__(self, counter):
        self.counter = counter
        self.rounds, self.workers = [], []
        self.holder = threading.Lock()
        self.stopping = False

    def add(self, client, acquire, release):
        self.rounds.append(0)
        self.workers.append(Worker(self.contend, len(self.workers), client, acquire, release))

    def contend(self, index, client, acquire, release):
        while not self.stopping:
            acquire()
            assert self.holder.acquire(blocking=False), "two clients hold the lock"
            client.retry(client.sync, self.counter)
            value = int(client.retry(client.get, self.counter)[0])
            client.retry(client.set, self.counter, b"%d" % (value + 1))
            self.rounds[index] += 1
            self.holder.release()
            release()

    def advance(self):
        """Returns when every contender has held the lock again."""
        before = list(self.rounds)

        def has_advanced():
            for worker in self.workers:
                if not worker.is_alive():
                    worker.finish()
            return all(now >= then + 3 for now, then in zip(self.rounds, before))

        wait_until(has_advanced, f"all contenders for {self.counter}", DEADLINE_S)

    def finish(self):
        self.stopping = True
        for worker in self.workers:
            worker.finish(DEADLINE_S)
        return sum(self.rounds)


@unittest.skipUnless(servers.ZooKeeper.installed() and curator_installed(),
                     "zookeeper, libcurator-recipes-java or javac is not installed")
class EnsembleCase(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.members = [Member(self.folder, number) for number in (1, 2, 3)]
        self.hosts = ",".join(member.hosts for member in self.members)
        self.states = []

    def start_zookeeper(self, *lines, flags=()):
        for member in self.members:
            self.addCleanup(member.stop)
            member.configure(self.members, *lines, sync_limit=10)
            member.flags = list(flags)
            member.start_zookeeper()
        wait_for_leader(self.members)

    def new_trial(self, name, ensemble, *settings):
        trial = Trial(self.folder / name, ensemble, "broadcast.snapshot_backoff=100ms", *settings)
        self.addCleanup(lambda: trial.running() and trial.kill9())
        return trial

    def kazoo(self, hosts, timeout=60, **options):
        forever = KazooRetry(max_tries=-1, max_delay=0.2)
        client = KazooClient(hosts, timeout=timeout, randomize_hosts=False,
                             connection_retry=forever, command_retry=forever.copy(), **options)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        client.add_listener(self.states.append)
        client.start(DEADLINE_S)
        return client


class Plain(EnsembleCase):
    def test_a_trial_serves_the_tree_of_zookeeper(self):
        self.start_zookeeper()
        self.write_each_kind(self.members[0], "/before")
        self.trial = self.new_trial("trial", self.members[0].config).start()
        self.write_each_kind(self.trial, "/through")
        self.move_a_session()
        self.compare_trees(self.trial)
        status = self.trial.status()
        self.assertEqual(status["mismatches"], "0")
        self.assertGreater(int(status["verified"]), 0)

    def test_sessions_outlast_a_stalled_and_a_hung_leader(self):
        self.start_zookeeper()
        trial = self.new_trial("trial", self.members[0].config).start()
        brief, patient = self.kazoo(trial.hosts, timeout=6), self.kazoo(trial.hosts, timeout=30)
        interruptions = []
        patient.add_listener(interruptions.append)
        leader = wait_for_leader(self.members)
        self.addCleanup(leader.unpause)
        brief.sync("/")
        leader.pause()
        wait_until(lambda: not brief.connected, "the brief client's disconnection", DEADLINE_S)
        leader.unpause()
        brief.retry(brief.create, "/brief", ephemeral=True)
        patient.sync("/")
        self.assertEqual(interruptions, [])
        leader.pause()
        wait_for_leader([member for member in self.members if member is not leader])
        brief.retry(brief.set, "/brief", b"alive")
        self.assertNotIn(KazooState.LOST, self.states)

    def test_from_the_trial_to_the_migration(self):
        self.start_zookeeper()
        self.direct = self.kazoo(self.hosts, auth_data=[("digest", SUPER_LOGIN)])
        self.write_each_kind(self.members[0], "/before")
        self.writers = [self.start_writer(self.direct)]
        self.attach()
        self.write_each_kind(self.trial, "/through")
        self.move_a_session()
        self.start_contests()
        for fault in (self.kill_the_leader, self.pause_troupe, self.kill_troupe, self.reconfigure):
            fault()
            wait_until(self.trial.answers, f"the trial after {fault.__name__}", DEADLINE_S)
            for load in (*self.contests, *self.writers):
                load.advance()
        self.stop_the_load()
        self.compare_trees(self.trial)
        self.use_the_tools()
        self.check_refusals()
        self.plant_a_wrong_transaction()
        self.migrate()

    def start_writer(self, client):
        writer = Writer(client)
        writer.start()
        self.addCleanup(setattr, writer, "stopping", True)
        writer.advance()
        return writer

    def write_each_kind(self, server, top):
        client = connect(server)
        private = [wire.Acl(31, "auth", "")]
        for request in (
                wire.create(top), wire.create(f"{top}/null", None),
                wire.create(f"{top}/größe", b"\0\xff"), wire.create(f"{top}/gone"),
                wire.create(f"{top}/private", b"x", private), wire.set_acl(f"{top}/null", private),
                wire.create(f"{top}/item-", flags=2), wire.create(f"{top}/owned", flags=1),
                wire.create_container(f"{top}/container"), wire.create_ttl(f"{top}/ttl", 10**9),
                wire.multi(wire.delete(f"{top}/gone"), wire.set_data(top, b"y" * 100_000))):
            client.ok(request)
        client.call(wire.multi(wire.create(f"{top}/failed"), wire.check("/missing")))
        self.assertEqual(client.call(wire.create(top)).err, exceptions.NodeExistsError.code)
        client.close()

    def attach(self):
        self.trial = self.new_trial("trial", self.members[0].config).start()
        self.assertEqual(list(self.folder.glob("[123]/**/troupe*")), [])
        self.assertIn("zk_synced_followers\t2\n",
                      servers.four_letter(wait_for_leader(self.members).address, "mntr"))
        self.canary = self.kazoo(self.trial.hosts)
        for forbidden in (self.canary.get, lambda path: self.canary.set(path, b"")):
            with self.assertRaises(exceptions.NoAuthError):
                forbidden("/before/private")
        changed = threading.Event()
        self.canary.get("/before", watch=lambda event: changed.set())
        self.direct.set("/before", b"watched")
        self.assertTrue(changed.wait(DEADLINE_S))
        self.writers.append(self.start_writer(self.kazoo(self.trial.hosts)))

    def move_a_session(self):
        """A session that either kind of server has opened goes to the other, and comes back."""
        for first, second in ((self.trial, self.members[1]), (self.members[1], self.trial)):
            client = session = connect(first)
            client.ok(wire.create("/moving", flags=1))
            for server in (second, first):
                client.drop()
                client = connect(server, session)
                self.assertEqual(client.ok(wire.set_data("/moving", b""))["stat"].ephemeral_owner,
                                 session.session_id)
            client.close()

    def start_contests(self):
        """Each lock has one contender that stays with the trial, and one with ZooKeeper."""
        self.contests = [Contest("/kazoo"), Contest("/curator")]
        for contest in self.contests:
            self.direct.create(contest.counter, b"0")
            self.addCleanup(setattr, contest, "stopping", True)
        for hosts in (self.trial.hosts, self.hosts):
            client = self.kazoo(hosts)
            lock = client.Lock("/kazoo")
            self.contests[0].add(client, lock.acquire, lock.release)
            java = self.enterContext(CuratorLock(hosts, "/curator", self.folder, pinned=True))
            self.contests[1].add(client, lambda java=java: java.ask("acquire"),
                                 lambda java=java: java.ask("release"))
        for contest in self.contests:
            contest.advance()

    def kill_the_leader(self):
        leader = wait_for_leader(self.members)
        leader.kill9()
        wait_for_leader([member for member in self.members if member is not leader])
        for contest in self.contests:
            contest.advance()
        leader.start_zookeeper()
        wait_for_leader(self.members)

    def pause_troupe(self):
        """The pause lasts until a client has left the trial, which takes longer than syncLimit."""
        self.roamer = self.kazoo(f"{self.trial.hosts},{self.hosts}", timeout=30)
        self.roamer.Lock("/roamer", "roamer").acquire()
        self.assertEqual(self.roamer.client_id[0] >> 56, int(self.trial.status()["server"]))
        self.trial.pause()
        self.writers[0].advance()
        self.assertEqual(len(self.roamer.retry(self.roamer.get_children, "/roamer")), 1)
        self.writers[0].advance()
        self.trial.unpause()

    def kill_troupe(self):
        self.trial.kill9()
        self.writers[0].advance()
        self.trial.start()

    def reconfigure(self):
        """The leader leaves, and joins again."""
        leader = wait_for_leader(self.members)
        others = ",".join(member.hosts for member in self.members if member is not leader)
        admin = self.kazoo(others, auth_data=[("digest", SUPER_LOGIN)])
        for joining, leaving in ((None, str(leader.number)), (leader.line, None)):
            def change(joining=joining, leaving=leaving):
                with contextlib.suppress(exceptions.NewConfigNoQuorumError):
                    admin.retry(admin.reconfig, joining, leaving, None)
                    return True
                return False

            wait_until(change, "the reconfiguration", DEADLINE_S, poll_s=0.1)
            self.writers[1].advance()
            # The migration reads the members from the files, so each server must store each change.
            wait_until(lambda joining=joining: all(
                member.mode() and bool(joining) == (leader.line in member.configuration())
                for member in self.members), "the new members", DEADLINE_S, poll_s=0.1)

    def stop_the_load(self):
        for contest in self.contests:
            rounds = contest.finish()
            self.direct.sync("/")
            self.assertEqual(int(self.direct.get(contest.counter)[0]), rounds)
        for writer in self.writers:
            writer.stopping = True
            writer.join(DEADLINE_S)
            self.direct.sync("/")
            self.assertLessEqual(writer.written, set(self.direct.get_children("/load")))
        self.assertNotIn(KazooState.LOST, self.states)

    def compare_trees(self, trial):
        trees = []
        for server in (self.members[0], trial):
            client = connect(server)
            client.ok(wire.sync("/"))
            trees.append({**read_tree(client), "root": client.ok(wire.exists("/")),
                          "members": client.ok(wire.get_data("/zookeeper/config"))["data"]})
            client.close()
        self.assertEqual(*trees)

    def use_the_tools(self):
        trial = self.trial
        status = trial.status()
        self.assertEqual((status["mode"], status["mismatches"]), ("observer", "0"))
        self.canary.create("/counted")
        self.assertGreater(int(trial.status()["verified"]), int(status["verified"]))
        self.assertIn("lag_ms", status)
        self.assertRegex(trial.request("/metrics")[1],
                         r"\ntroupe_follow_verified_transactions_total\S* [1-9]")
        self.assertIn("/counted", trial.troupe("changes", "/counted").stdout)
        self.assertIn("/counted", trial.troupe("tree-export", "/counted").stdout)
        self.assertIn("/counted", trial.troupe("undo", "/counted", "--to", status["zxid"]).stdout)
        self.assertIn("zookeeper", trial.troupe("top").stdout)
        self.assertEqual(trial.request("/v1/tree/counted")[0], 200)
        self.assertEqual(trial.request("/v1/tree/before/private")[0], 401)
        self.assertEqual(trial.troupe("get", "/before/private", "--auth",
                                      f"digest:{CREDENTIALS.decode()}").stdout.strip(), "x")
        self.assertNotIn("feature_level", status)
        self.assertNotIn("feature level", trial.troupe("doctor", "--ignore", "disk").stdout)
        backup = self.folder / "backup"
        self.assertRegex(trial.troupe("backup", "save", backup).stdout, "possibly_behind +true")
        self.assertRegex(troupe("backup", "verify", backup).stdout, "possibly_behind +true")

    def check_refusals(self):
        for words in (("create", "/refused"), ("set", "/counted", "x"), ("user", "add", "ann"),
                      ("queue", "put", "mail", "x"), ("lock", "name", "--", "true"),
                      ("undo", "/counted", "--to", "1s", "--apply")):
            self.assertIn(REFUSAL, self.trial.troupe(*words, code=3).stderr)
        self.assertIn("has no users", self.trial.troupe("user", "list", code=3).stderr)
        for path, method in (("/v1/tree/refused", "PUT"), ("/v1/recipes/queues/put", "POST")):
            code, text = self.trial.request(path, method, b"{}")
            self.assertEqual((code, REFUSAL in text), (501, True), text)
        self.assertIsNone(self.direct.exists("/refused"))
        taken = self.new_trial("taken", self.members[0].config, "node.id=2")
        taken.spawn()
        self.assertNotEqual(taken.process.wait(DEADLINE_S), 0)
        self.assertIn("server.2", taken.log())

    def migration_check(self, trial, code):
        done = troupe("migrate", "--check", "--json", self.members[0].config, "--trial", trial.http)
        self.assertEqual(done.returncode, code, done)
        return json.loads(done.stdout)

    def plant_a_wrong_transaction(self):
        corrupts = threading.Event()
        addresses = []
        for member in self.members:
            proxy = self.enterContext(QuorumProxy(("127.0.0.1", member.quorum_port), corrupts))
            self.addCleanup(proxy.shutdown)
            addresses.append("{}:{}".format(*proxy.server_address))
        misled = self.new_trial("misled", ",".join(addresses), "node.id=100").start()
        reader = self.kazoo(misled.hosts)
        corrupts.set()
        zxid = self.direct.set("/counted", RIGHT).mzxid
        self.assertEqual(wait_until(lambda: reader.retry(reader.get, "/counted")[0],
                                    "the new data", DEADLINE_S), RIGHT)
        status = misled.status()
        self.assertEqual((status["mismatches"], status["last_mismatch"]), ("1", hex(zxid)))
        self.assertIn("trial_mismatch", [found["name"] for found in misled.health()["findings"]])
        self.assertIn("trial_mismatch", findings(self.migration_check(misled, 1), "error"))
        self.compare_trees(misled)
        reader.remove_listener(self.states.append)
        reader.stop()
        self.assertEqual(misled.stop(), 0)

    def migrate(self):
        evidence = self.migration_check(self.trial, 0)["trial"]
        self.assertEqual((evidence["serving"], evidence["mismatches"]), (True, 0))
        self.assertGreater(evidence["verified"], 0)
        tree = self.members[0].tree()
        sessions = [client.client_id for client in (self.direct, self.roamer)]
        self.assertNotIn(KazooState.LOST, self.states)
        self.assertEqual(self.trial.stop(), 0)
        for member in self.members:
            member.stop()
        for member in self.members:
            member.start_troupe()
        self.assertEqual(wait_for_leader(self.members).tree(), tree)
        for client, session in zip((self.direct, self.roamer), sessions):
            client.retry(client.sync, "/")
            self.assertEqual(client.client_id, session)
        self.assertEqual(self.direct.Lock("/roamer").contenders(), ["roamer"])


@unittest.skipUnless(importlib.util.find_spec("puresasl"), "python3-pure-sasl is not installed")
class Secure(EnsembleCase):
    def sasl_client(self, hosts, user):
        return self.kazoo(hosts, sasl_options={"mechanism": "DIGEST-MD5", "username": user,
                                               "password": f"{user}-pw"})

    def start_secure_zookeeper(self):
        """The key store is a JKS, and only the running JVMs know the JAAS file."""
        authority = pki.Authority(self.folder, "ca")
        subprocess.run(["keytool", "-importkeystore", "-srcstorepass", "key-secret",
                        "-srckeystore", authority.issue("member").pkcs12(b"key-secret"),
                        "-destkeystore", self.folder / "keys.jks", "-deststoretype", "JKS",
                        "-deststorepass", "key-secret"], check=True, capture_output=True)
        (self.folder / "jaas.conf").write_text(JAAS)
        self.start_zookeeper(
            "sslQuorum=true", f"ssl.quorum.keyStore.location={self.folder}/keys.jks",
            "ssl.quorum.keyStore.password=key-secret",
            f"ssl.quorum.trustStore.location={authority.pem}", "quorum.auth.enableSasl=true",
            "quorum.auth.learnerRequireSasl=true", "quorum.auth.serverRequireSasl=true",
            "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
            "sessionRequireClientSASLAuth=true",
            flags=[f"-Djava.security.auth.login.config={self.folder}/jaas.conf",
                   "-Dzookeeper.fips-mode=false"])

    def test_quorum_tls_and_sasl(self):
        self.start_secure_zookeeper()
        trial = self.new_trial("trial", self.members[0].config).start()
        self.sasl_client(trial.hosts, "ann").create("/ann", b"x", [make_acl("auth", "", all=True)])
        direct = self.sasl_client(self.hosts, "ann")
        direct.sync("/")
        self.assertEqual(direct.get_acls("/ann")[0], [make_acl("sasl", "ann", all=True)])
        with self.assertRaises(exceptions.NoAuthError):
            self.sasl_client(trial.hosts, "bob").set("/ann", b"y")
        anonymous = wire.Wire.open(trial.address)
        self.assertEqual(anonymous.call(wire.create("/anonymous")).err, -124)
        anonymous.drop()
        self.assertIsNone(direct.exists("/anonymous"))

        self.assertEqual(trial.status()["mismatches"], "0")
        self.assertEqual(trial.request("/v1/tree/ann")[0], 401)
        trial.troupe("backup", "save", self.folder / "backup", code=3)
        trial.troupe("backup", "save", self.folder / "backup",
                     TROUPE_AUTH=(trial.data_dir / "admin.auth").read_text().strip())
        self.assertNotRegex(trial.log(), "member-pw|key-secret")

        stranger = self.new_trial("stranger", self.members[1].config, "broadcast.sasl_password=no")
        stranger.spawn()
        wait_until(lambda: "SASL" in (stranger.health()["reason"] or ""), "the reason", DEADLINE_S)
        self.assertEqual(stranger.health()["trial"]["verified"], 0)


if __name__ == "__main__":
    main()
