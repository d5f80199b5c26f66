#!/usr/bin/python3
"""A released lock's container gets in no caller's way, whether it stays or goes."""

import re
import runpy
from typing import Any

from support.case import main
from support.messaging import MessagingCase
from support.servers import ROOT, wait_until


class BeforeTheSweep(MessagingCase):
    options = {"tree.reap_interval": "1h", "locks.dialect": "kazoo"}

    def setUp(self) -> None:
        super().setUp()
        self.path = f"/troupe/locks/{self.name}"
        for child in ("web", "db/primary"):
            self.troupe("lock", f"{self.name}/{child}", "--", "true")

    def test_the_parent_is_a_lock(self) -> None:
        self.assertEqual(self.client.recipe("locks").claims(path=self.path)["claims"], [])
        self.troupe("lock", self.name, "--wait", "5m", "--", "true")
        self.troupe("lock", f"{self.name}/web", "--", "true")

    def test_the_parent_is_a_semaphore(self) -> None:
        self.client.recipe("locks").acquire_permits(path=self.path, permits=2, count=2)

    def test_the_parent_is_an_election(self) -> None:
        self.assertIsNone(self.client.leader(self.path))
        with self.client.election(self.path, timeout=0):
            self.assertIsNotNone(self.client.leader(self.path))

    def test_a_zookeeper_holder_of_the_parent_still_excludes(self) -> None:
        with self.kazoo().Lock(self.path), self.refused("busy"):
            self.client.recipe("locks").acquire(locks=[{"path": self.path}])

    def test_held_locks_and_other_znodes_stay(self) -> None:
        locks = self.client.recipe("locks")
        with self.client.lock(f"{self.path}/db/primary"), self.refused("foreign_node"):
            locks.acquire(locks=[{"path": self.path}])
        self.client.create(f"{self.path}/web/notes")
        with self.refused("foreign_node"):
            locks.acquire(locks=[{"path": self.path}])


class AfterTheSweep(MessagingCase):
    options = {"tree.reap_interval": "100ms"}

    def use_twice(self, lock_class: Any) -> None:
        kazoo = self.kazoo()
        lock = lock_class(kazoo, f"/troupe/locks/{self.name}")
        with self.client.lock(self.name):
            self.assertFalse(lock.acquire(blocking=False))
        wait_until(lambda: not kazoo.exists(lock.path), "the removal of the container")
        with lock:
            self.assertEqual(kazoo.get_children(lock.path), [lock.node])

    def test_the_kazoo_lock_of_the_manual(self) -> None:
        page = (ROOT / "docs" / "recipes" / "locks.md").read_text()
        source = self.home / "manual.py"
        source.write_text(re.findall(r"(?ms)^import uuid$.*?(?=^zk = )", page)[0])
        self.use_twice(runpy.run_path(str(source))["CuratorLock"])

    def test_the_kazoo_lock_of_the_example(self) -> None:
        source = ROOT / "configs" / "mixed-lock" / "kazoo_turns.py"
        self.use_twice(runpy.run_path(str(source))["CuratorLock"])


if __name__ == "__main__":
    main()
