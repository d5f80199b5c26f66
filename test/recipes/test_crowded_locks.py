#!/usr/bin/python3
"""A lock with many waiters and a directory with many locks both have many children."""

import uuid

from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError

from support.case import main
from support.commands import DEADLINE_S, CommandCase


class ManyChildren(CommandCase):

    def setUp(self):
        super().setUp()
        self.zk = KazooClient(hosts=self.server.hosts)
        self.zk.start(timeout=DEADLINE_S)
        self.addCleanup(self.zk.close)
        self.addCleanup(self.zk.stop)

    def crowd(self, path, kind):
        """Creates 600 of Curator's ephemeral znodes below `path`, and returns their paths."""
        self.zk.ensure_path(path)
        created = [self.zk.create_async(f"{path}/_c_{uuid.uuid4()}-{kind}-", ephemeral=True,
                                        sequence=True) for _ in range(600)]
        return [one.get(timeout=DEADLINE_S) for one in created]

    def assert_refused_below(self, path):
        refusal = self.troupe("lock", f"{path}/sub", "--", "true", code=3).stderr
        self.assertIn("in use as a lock or semaphore", refusal)
        with self.assertRaises(NoAuthError):
            self.zk.create(f"{path}/sub")

    def test_nothing_is_created_among_waiters(self):
        claims = self.crowd("/troupe/locks/a", "lock")
        self.assert_refused_below("/troupe/locks/a")
        for deleted in [self.zk.delete_async(path) for path in claims]:
            deleted.get(timeout=DEADLINE_S)
        self.troupe("lock", "a", "--wait", "0", "--", "true")

    def test_nothing_is_created_among_permits(self):
        self.crowd("/troupe/locks/s/leases", "lease")
        self.assert_refused_below("/troupe/locks/s/leases")

    def test_a_directory_beyond_the_budget_of_a_decision_takes_new_locks(self):
        self.zk.ensure_path("/troupe/locks/users")
        for first in range(0, 21_000, 3000):
            with self.zk.transaction() as multi:
                for number in range(first, first + 3000):
                    multi.create(f"/troupe/locks/users/{number}")
        self.assertEqual(self.zk.exists("/troupe/locks/users").numChildren, 21_000)
        self.troupe("lock", "users/new", "--", "true")


if __name__ == "__main__":
    main()
