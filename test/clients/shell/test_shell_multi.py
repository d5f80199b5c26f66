#!/usr/bin/python3
"""What the program's `multi` can do beyond ZooKeeper's, and `observe`, against a real server."""

import json
import os
import subprocess
import unittest

from kazoo.client import KazooClient
from support import servers
from support.case import main
from support.ports import free_port

DEADLINE_S = 60


class MultiAndObserve(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        port = free_port()
        cls.server = servers.Troupe(config=str(servers.ROOT / "configs" / "locks.yaml"))
        cls.server.set_option("native.listen", f"127.0.0.1:{port}")
        cls.server.set_option("locks.guards", "/orders=/locks/orders")
        cls.server.set_option("tree.decision_accesses", "300")
        cls.addClassCleanup(cls.server.remove)
        cls.addClassCleanup(cls.server.stop)
        cls.server.start()
        cls.environment = {**os.environ, "TROUPE_SERVER": f"127.0.0.1:{port}",
                           "TROUPE_LOCK_PATH": "", "TROUPE_LOCK_TOKEN": ""}

    def run_it(self, line, *more):
        return subprocess.run([servers.troupe_program(), *line.split(), *more], text=True,
                              capture_output=True, timeout=DEADLINE_S, env=self.environment,
                              check=False)

    def said(self, line, *more):
        done = self.run_it(line, *more)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def refused(self, line, code=3):
        done = self.run_it(line)
        self.assertEqual((done.returncode, done.stdout), (code, ""), done.stderr)
        return done.stderr

    def start(self, line):
        started = subprocess.Popen([servers.troupe_program(), *line.split()], text=True,
                                   stdout=subprocess.PIPE, env=self.environment)
        self.addCleanup(started.stdout.close)
        self.addCleanup(started.wait)
        self.addCleanup(started.kill)
        return started

    def test_a_script_under_a_lock_writes_fenced(self):
        script = ('"$0" multi guard , create /orders one && '
                  '"$0" multi guard $TROUPE_LOCK_PATH $TROUPE_LOCK_TOKEN , set /orders two && '
                  '! "$0" set /orders unguarded && echo $TROUPE_LOCK_TOKEN')
        token = self.said("lock /locks/orders -- sh -c", script,
                          servers.troupe_program()).split()[-1]
        late = f"multi guard /locks/orders {token} , set /orders late"
        self.assertRegex(self.refused(late),
                         r"^troupe: /locks/orders: this token does not hold the lock.*\(FENCED\)")
        # Nor does the old token count while somebody else has the lock.
        self.assertIn("FENCED",
                      self.refused(f"lock /locks/orders -- {servers.troupe_program()} {late}"))
        self.assertIn("under `troupe lock`", self.refused("multi guard , set /orders x", 2))
        self.assertEqual(self.said("get /orders"), "two\n")

    def test_steps(self):
        self.assertEqual(
            self.said("multi check --absent /s , create -p /s/a/b , create --if-absent /s/n 010 , "
                      "create --if-absent /s/n 7 , add /s/n 010 , add /s/n -3"),
            "/s/a/b\n/s/n\n/s/n\n20\n17\n")
        self.assertEqual(
            self.said("--json multi deleteall --most 2 /s/a , add /s/n 1 , "
                      "setacl /s/n world:anyone:r"), '{"deleted":2}\n{"sum":18}\n{}\n')
        self.assertEqual(self.said("tree /s"), "/s\n  n\n")
        self.assertEqual(self.said("acl /s/n"), "world:anyone  r\n")

    def test_refusals(self):
        self.said("multi create /r text , create /r/n 9223372036854775807")
        for step, why in (("check /none", "/none: there is no such znode"),
                          ("check --absent /r", "/r: the znode already exists"),
                          ("create /none/a", "/none: there is no such znode"),
                          ("create --if-absent /none/a", "/none: there is no such znode"),
                          ("deleteall --most 1 /r",
                           "/r: the subtree has more znodes than --most 1"),
                          ("add /r 1", "/r: the znode's data is not a 64-bit integer"),
                          ("add /r/n 1", "/r/n: the sum does not fit"),
                          ("create -p " + "/deep" * 300, "decision_accesses"),
                          ("if check --absent r , then delete /r , end", "path of a condition"),
                          ("if check /r , then delete /r , end", "/r: the znode has children")):
            with self.subTest(step[:40]):
                self.assertIn(why, self.refused(f"multi create /undone , {step} , set /r other"))
        self.refused("get /undone")

    def test_choices(self):
        choice = ("multi if check /c , check --absent /c/stop , then add /c 1 , "
                  "if check -v 2 /c , then create /c/stop , end , "
                  "else create --if-absent /c 0 , end , add /c 0")
        self.assertEqual(self.said(choice), "else\n/c\n0\n")
        self.assertEqual(self.said(choice), "then\n1\nthen\n/c/stop\n1\n")
        self.assertEqual(self.said("--json " + choice),
                         '{"chosen":"else"}\n{"created":"/c"}\n{"sum":1}\n')
        self.assertEqual(self.said("multi if guard /locks/c 1 , else add /c 1 , end"), "else\n2\n")

    def test_observing(self):
        client = KazooClient(self.server.hosts, timeout=10.0)
        client.start(DEADLINE_S)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        first = client.Lock("/kazoo/boss", "ann")
        first.acquire(timeout=DEADLINE_S)
        node, session = f"/kazoo/boss/{first.node}", hex(client.client_id[0])
        token = str(client.exists(node).czxid)
        self.assertEqual(self.said("observe -n 1 /kazoo/boss"),
                         f"elected /kazoo/boss {token} {session} ann\n")
        observer = self.start("observe /kazoo/boss -n 3 --json")
        term = {"event": "elected", "path": "/kazoo/boss", "token": token, "session": session,
                "node": node, "overrun": False, "data": "ann"}
        self.assertEqual(json.loads(observer.stdout.readline()), term)
        client.set(node, b"news")
        self.assertEqual(json.loads(observer.stdout.readline()),
                         {**term, "event": "proclaimed", "data": "news"})
        first.release()
        next_token = self.said("lock /kazoo/boss --kind leader -- printenv TROUPE_LOCK_TOKEN")
        last = json.loads(observer.communicate(timeout=DEADLINE_S)[0])
        self.assertEqual((observer.returncode, last["event"], last["token"]),
                         (0, "elected", next_token.strip()))

    def test_observing_what_is_no_election(self):
        self.assertIn("/kazoo", self.refused("observe boss --mount nothing", 2))
        self.assertIn("not below a lock mount", self.refused("observe /elsewhere/boss"))
        self.assertIn("troupe: /kazoo/boss: ", self.refused("observe /kazoo/boss --mount /locks"))


if __name__ == "__main__":
    main()
