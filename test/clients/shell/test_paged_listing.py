#!/usr/bin/python3
"""`troupe ls` of a directory that does not fit into one reply."""

import itertools
import re
import threading

from kazoo.client import KazooClient
from kazoo.security import make_digest_acl

from support.case import Worker, main
from support.commands import DEADLINE_S, CommandCase
from support.http import Http
from support.ports import free_port

NAMES = [f"child-{number:05}" for number in range(20_000)]


class PagedListing(CommandCase):

    @classmethod
    def setUpClass(cls):
        cls.http = Http(free_port())
        cls.options = {"http.listen": f"127.0.0.1:{cls.http.port}",
                       "native.max_reply_bytes": "64KiB", "native.max_data_bytes": "1KiB"}
        super().setUpClass()

    def setUp(self):
        super().setUp()
        self.zk = KazooClient(hosts=self.server.hosts)
        self.zk.start(timeout=DEADLINE_S)
        self.addCleanup(self.zk.close)
        self.addCleanup(self.zk.stop)
        self.path = self.zk.create(f"/{self._testMethodName}")
        for first in range(10):
            with self.zk.transaction() as multi:
                for name in NAMES[first::10]:
                    multi.create(f"{self.path}/{name}")

    def ls(self):
        return self.troupe("ls", self.path).stdout.split()

    def listed_names(self):
        metrics = self.http.get("/metrics")[2]
        return int(re.search(r"^troupe_rpc_listed_names_total\S* (\d+)", metrics, re.M)[1])

    def test_a_changing_directory_is_not_read_again_for_each_page(self):
        done = threading.Event()
        unreadable = [make_digest_acl("other", "secret", all=True)]

        def change():
            for number in itertools.takewhile(lambda _: not done.is_set(), itertools.count()):
                self.zk.delete(self.zk.create(f"{self.path}/temporary-{number}", acl=unreadable))

        before = self.listed_names()
        changing = Worker(change)
        try:
            names = self.ls()
        finally:
            done.set()
        changing.finish()
        self.assertEqual([name for name in names if name.startswith("child")], NAMES)
        self.assertLess(self.listed_names() - before, 3 * len(NAMES))

    def test_a_second_listing_is_current(self):
        self.assertEqual(self.ls(), NAMES)
        self.zk.delete(f"{self.path}/{NAMES[0]}")
        self.zk.create(f"{self.path}/new")
        self.assertEqual(self.ls(), [*NAMES[1:], "new"])


if __name__ == "__main__":
    main()
