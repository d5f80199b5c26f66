#!/usr/bin/python3
"""Groups on one server, through the shell, Python, kazoo and Curator."""

import pathlib
import subprocess
import threading
import unittest

from support import servers
from support.case import Worker, main
from support.curator import CURATOR, compile_java, curator_installed
from support.messaging import BINARY, OWNER, OWNER_ONLY, MessagingCase, anyone_may, first
from support.python_package import DEADLINE_S, CuttingProxy, troupe
from support.servers import wait_until

MOUNT = "/troupe/groups"
WORKER = 'echo "$TROUPE_MEMBER [$TROUPE_PARTITIONS]"; exec tail -f /dev/null'


class GroupCase(MessagingCase):

    def setUp(self):
        super().setUp()
        self.group = self.client.group(self.name)
        self.path = f"{MOUNT}/{self.name}"

    def view(self, number):
        view = self.group.views(number - 1, wait=DEADLINE_S)[0]
        return view.members, view.departed

    def run_group(self, command, *words, **options):
        return self.troupe("group", command, self.name, *words, **options)


class FrozenSample(GroupCase):
    options = {"tree.skip_acl": "true"}

    def test_stored_partitions_stay_fixed(self) -> None:
        self.group.configure(partitions=1)
        self.kazoo().set(f"{MOUNT}/.sdk/data/groups/{self.name}",
                         (servers.ROOT / "test/frozen/fixed-group.bin").read_bytes())
        with self.refused("bad_request", "has fixed partitions"):
            self.client.recipe("groups").join(group=self.name, member="bob")
        self.assertTrue(self.client.recipe("groups").join(
            group=self.name, member="bob", fixed_partitions=3)["joined"])
        with self.refused("bad_request", "are fixed"):
            self.group.configure(partitions=1)


class Commands(GroupCase):

    def worker(self, name):
        return self.background("group", "join", self.name, name, "--data", f"{name}:80", "--",
                               "sh", "-c", WORKER)

    def expect_line(self, process, wanted):
        while (line := self.line_of(process)) != wanted:
            self.assertTrue(line, f"the command has ended without {wanted!r}")

    def test_workers_share_the_partitions(self):
        self.run_group("configure", "--partitions", "4")
        follower = self.background("group", "views", self.name, "--after", "1", "--follow")
        ann = self.worker("ann")
        self.assertEqual(self.line_of(ann), "ann [0 1 2 3]\n")
        self.assertEqual(self.line_of(follower), "view 2: [ann], 4 partitions, ann joined\n")
        old = self.group.members()[0].assignment.owned
        bob = self.worker("bob")
        self.assertEqual(self.line_of(ann), "ann [0 1]\n")
        self.expect_line(bob, "bob [2 3]\n")
        self.assertRegex(self.run_group("describe").stdout, r"\nbob +alive +1 +2 3 +bob:80\n")
        self.run_group("verify", "0", str(old[0]))
        self.assertIn("fenced", self.run_group("verify", "3", str(old[3]), code=3).stderr.lower())
        self.assertIn("--wait", self.run_group("join", "bob", "--", "true", code=3).stderr)
        self.assertIn("has members", self.run_group("delete", code=3).stderr)
        ann.terminate()
        self.assertEqual(ann.wait(DEADLINE_S), 0)
        self.assertEqual(self.line_of(bob), "bob [0 1 2 3]\n")
        self.run_group("remove", "bob")
        self.assertEqual((bob.wait(DEADLINE_S), self.line_of(bob)), (3, ""))
        self.assertEqual(self.run_group("views", "--after", "3").stdout,
                         "view 4: [bob], 4 partitions, ann left\n"
                         "view 5: [], 4 partitions, bob removed\n")
        self.assertRegex(self.troupe("group", "list").stdout, rf"\n{self.name} +5 +0 +0 +4 +0 +4\n")
        self.run_group("delete")
        self.assertEqual(follower.wait(DEADLINE_S), 3)
        self.assertIn("no group", self.run_group("views", code=3).stderr)

    def test_only_a_member_with_rejoin_outlasts_its_session(self):
        ann, bob = (self.background("--timeout", timeout, "group", "join", self.name, *words, "--",
                                    "sh", "-c", WORKER, stderr=subprocess.PIPE)
                    for timeout, *words in (("1s", "ann", "--rejoin"), ("2s", "bob")))
        for member in (ann, bob):
            self.assertTrue(self.line_of(member))
        self.server.pause()
        try:
            self.assertEqual(bob.wait(DEADLINE_S), 4)
        finally:
            self.server.unpause()
        wait_until(lambda: len(self.group.members()) == 1, "the end of bob's session")
        self.assertEqual(self.line_of(ann), "ann []\n")
        ann.terminate()
        self.assertEqual(ann.wait(DEADLINE_S), 0)
        self.assertRegex(ann.stderr.read(), "(?s)killing the command.*ann has rejoined")

    def test_the_exit_code_tells_leaving_from_failing(self):
        self.run_group("join", "ann", "--", "true")
        self.assertIn("the command sh has ended with exit code 7",
                      self.run_group("join", "ann", "--", "sh", "-c", "exit 7", code=7).stderr)
        self.assertEqual([self.view(2), self.view(4)],
                         [([], {"ann": "left"}), ([], {"ann": "failed"})])


class Python(GroupCase):
    options = {"groups.max_members": "3", "groups.max_views": "4"}

    def test_a_handoff_by_weight(self):
        self.group.configure(partitions=4)
        with self.group.member("ann", BINARY) as ann:
            old = ann.partitions()
            with self.assertRaises(ZeroDivisionError), self.group.member("bob", weight=3) as bob:
                self.assertEqual(bob.partitions(), {})
                self.assertEqual(list(ann.assignment(DEADLINE_S).revoked), [1, 2, 3])
                self.assertEqual(bob.partitions(0.05), {})
                self.assertEqual(ann.partitions(), {0: old[0]})
                self.assertGreater(bob.partitions(DEADLINE_S)[3], old[3])
                self.assertRaises(troupe.Fenced, self.group.verify, 3, old[3])
                raise ZeroDivisionError
            self.assertEqual(list(ann.partitions(DEADLINE_S)), [0, 1, 2, 3])
            self.assertEqual(self.view(4), (["ann"], {"bob": "failed"}))
            self.assertEqual([member.data for member in self.group.members()], [BINARY])
            self.group.remove("ann")
            self.assertRaises(troupe.Fenced, ann.partitions)
        self.assertEqual([(view.number, view.missed) for view in self.group.views(0)],
                         [(2, 1), (3, 0), (4, 0), (5, 0)])

    def test_a_guard_accepts_only_the_token_of_its_partition(self):
        def guard(path, token):
            self.client.transaction({"op": "guard", "path": f"{self.path}/{path}", "token": token})

        self.group.configure(partitions=2)
        with self.group.member("ann") as ann, self.group.member("bob") as bob:
            status = self.group.members()[0]
            token = status.assignment.revoked[1]
            guard("partitions/1", token)
            self.assertEqual(ann.partitions(), {0: token})
            guard("partitions/0", token)
            guard("partitions/1", bob.partitions(DEADLINE_S)[1])
            guard("ann", status.incarnation)
            for path in ("partitions/1", "partitions/2", "partitions/x", "partitions", "other/0"):
                self.assertRaises(troupe.Fenced, guard, path, token)
        self.assertRaises(troupe.Fenced, guard, "partitions/0", token)

    def test_a_settle_period_delays_the_view(self):
        self.group.configure(settle=600)
        with self.group.member("ann"), self.group.member("bob"):
            self.assertEqual([member.state for member in self.group.members()], ["joining"] * 2)
            self.assertEqual(self.group.views(wait=0.05), [])
            self.group.configure(settle=0)
            self.assertEqual(self.view(1), (["ann", "bob"], {}))

    def test_a_lost_response_joins_once(self):
        proxy = CuttingProxy(self.http.port)
        self.addCleanup(proxy.close)
        group = self.connect(proxy.url).group(self.name)
        proxy.cut_before = b'"incarnation"'
        with group.member("ann"):
            self.assertEqual((proxy.cuts, self.group.views()[0].number), (1, 1))
            with self.assertRaises(troupe.NodeExists), self.group.member("ann", timeout=0.05):
                pass

    def test_limits(self):
        def join(name, data=b"", **options):
            return self.enterContext(self.group.member(name, data, **options))
        for text, call in (("data", lambda: join("a", bytes(1025))),
                           ("weight", lambda: join("a", weight=1001)),
                           ("max_partitions", lambda: self.group.configure(partitions=1025)),
                           ("settle_ms", lambda: self.group.configure(settle=601))):
            with self.refused("limit_exceeded", text):
                call()
        for call in (lambda: join("a/b"), lambda: self.group.configure(partitions=-2),
                     lambda: self.group.views(1)):
            with self.refused("bad_request"):
                call()
        for name in "bcd":
            join(name)
        with self.refused("limit_exceeded", "max_members"):
            join("a")
        self.kazoo().create(f"{self.path}/a", ephemeral=True)
        self.assertEqual(self.json("group", "describe", self.name)["excluded"], 1)
        self.group.remove("d")
        self.assertEqual(self.view(4), (["a", "b", "c"], {"d": "removed"}))

    def test_acls(self):
        owner, group = self.connect(auth=OWNER), self.group
        owner.create(self.path, acl=OWNER_ONLY, parents=True)
        owner.set_acl(MOUNT, anyone_may("cdrwa"))
        owner.group(self.name).configure(partitions=1)
        self.enterContext(owner.group(self.name).member("ann", "secret"))
        changes = (group.configure, group.delete, lambda: group.remove("ann"),
                   lambda: self.enterContext(group.member("eve")))
        for call in (group.views, group.members, lambda: group.verify(0, 1), *changes):
            self.assertRaises(troupe.NoAuth, call)
        self.assertNotIn(f"{self.name} ", self.troupe("group", "list").stdout)
        owner.set_acl(self.path, anyone_may("r"))
        self.assertEqual([(member.name, member.data) for member in group.members()], [("ann", b"")])
        for call in changes:
            self.assertRaises(troupe.NoAuth, call)


class Restart(GroupCase):
    options = {"groups.max_groups": "1"}

    def test_metrics_max_groups_and_a_restart(self):
        self.group.configure(partitions=2)
        self.kazoo().create(f"{MOUNT}/second/a", ephemeral=True, makepath=True)
        for call in (self.client.group("second").views, self.client.group("third").configure):
            with self.refused("limit_exceeded", "max_groups"):
                call()
        stop = threading.Event()
        self.addCleanup(stop.set)
        views = self.group.watch(1, stop=stop)
        with self.group.member("ann") as ann:
            tokens = ann.partitions()
            self.assertEqual([self.metric("group_events_total", event=event)
                              for event in ("view", "joined", "granted")], [2, 1, 2])
            watcher = Worker(lambda: first(views, 2))
            self.server.kill9()
            self.server.start()
            self.assertEqual(ann.partitions(), tokens)
            wait_until(lambda: (self.metric("group_members"), self.metric("group_members_excluded"),
                                self.metric("group_partitions", state="owned")) == (1, 1, 2),
                       "the gauges")
        self.assertEqual([view.members for view in watcher.finish(DEADLINE_S)], [["ann"], []])


class ZooKeeperClients(GroupCase):

    def test_a_kazoo_party(self):
        client = self.kazoo()
        client.create(f"{self.path}/{'x' * 256}", makepath=True)
        client.create(f"{self.path}/large", bytes(2000))
        party = client.Party(self.path, "kim")
        party.join()
        wait_until(lambda: [len(view.members) for view in self.group.views()] == [2], "the view")
        self.assertCountEqual([(member.data, member.data_bytes) for member in self.group.members()],
                              [(b"kim", 3), (b"", 2000)])
        self.assertEqual(self.json("group", "describe", self.name)["excluded"], 1)

    @unittest.skipUnless(curator_installed(), "libcurator-recipes-java or javac is not installed")
    def test_curator_in_both_directions(self):
        source = pathlib.Path(__file__).with_name("CuratorMember.java")
        compile_java(source, self.home)
        curator = self.enterContext(subprocess.Popen(
            [servers.JAVA, *servers.JVM_FLAGS, "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
             "-cp", f"{CURATOR}:{self.home}", "CuratorMember", self.server.hosts, self.path, "jay",
             "j1"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self.addCleanup(curator.kill)

        def seen_by_curator(new_data=""):
            print(new_data, file=curator.stdin, flush=True)
            return self.line_of(curator).strip()

        self.assertEqual(self.view(1), (["jay"], {}))
        self.group.configure(partitions=2)
        with self.group.member("ann", "a1") as ann:
            self.assertEqual(list(ann.partitions()), [0, 1])
            wait_until(lambda: seen_by_curator() == "{ann=a1, jay=j1}", "Curator to see ann")
            seen_by_curator("j2")
            wait_until(lambda: [member.data for member in self.group.members()] == [b"a1", b"j2"],
                       "the new data")
        wait_until(lambda: seen_by_curator() == "{jay=j2}", "Curator to see ann's departure")
        self.assertEqual(self.view(4), (["jay"], {"ann": "left"}))
        curator.stdin.close()
        self.assertEqual(self.view(5), ([], {"jay": "gone"}))


if __name__ == "__main__":
    main()
