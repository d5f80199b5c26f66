#!/usr/bin/python3
"""Checks every library's mirror, semaphore and observer of elections."""

import contextlib

from driver import DEADLINE_S, Driver, selected_languages
from scenario import wait_until
from support.api import Api
from support.case import Worker, main
from support.python_package import CuttingProxy, PythonCase

WINDOW_BYTES = 64 * 1024
SESSION_S = 6


def acl(permissions):
    return [{"scheme": "world", "id": "anyone", "permissions": permissions}]


def operation(op, path, **fields):
    return {"op": op, "path": path, **fields}


class Helpers(PythonCase):
    """All tests share one driver for each language, behind a proxy of its own."""

    options = {"tree.change_window": f"{WINDOW_BYTES}B", "sessions.timeout.max": "40s"}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.drivers = [cls.enterClassContext(Driver(name)) for name in selected_languages()]
        for driver in cls.drivers:
            driver.proxy = cls.enterClassContext(contextlib.closing(CuttingProxy(cls.http.port)))
            driver.connect([driver.proxy.url], session_timeout_s=SESSION_S).result()

    def play(self, scenario):
        """`scenario` takes a driver, and a name that no other scenario or driver uses."""
        workers = {driver: Worker(scenario, driver, f"{self._testMethodName}-{driver.language}")
                   for driver in self.drivers}
        for driver, worker in workers.items():
            worker.join()
            driver.proxy.outages = {}
            if worker.error is not None:
                worker.error.add_note(f"The driver's log ends with:\n{driver.log_tail()}")
            with self.subTest(driver.language):
                worker.finish()

    def create(self, root, *names):
        self.client.transaction(*(operation("create", root + name, data="0")
                                  for name in ("", *names)))

    def first_changes(self, mirror):
        events = {event["event"]: event for event in (mirror.next("ready", "changes"),
                                                      mirror.next("ready", "changes"))}
        return events["changes"]["changes"]

    def expect_changes(self, mirror, root, *changes):
        self.assertEqual(mirror.next("changes")["changes"],
                         [change.replace("~", root) for change in changes])

    def expect_tree(self, mirror, root):
        def read(path):
            yield path, self.client.get(path).data.decode()
            for name in self.client.children(path):
                yield from read(f"{path}/{name}")
        self.assertEqual(mirror.send("snapshot").result(), dict(read(root)))

    def test_a_mirror_follows_whole_transactions(self):
        def scenario(driver, name):
            root = f"/{name}"
            mirror = driver.send("mirror", path=root)
            mirror.next("ready")
            self.assertEqual(mirror.send("snapshot").result(), {})
            self.create(root, "/a", "/a/ü x", "/b")
            self.expect_changes(mirror, root, "created ~ 0", "created ~/a 0", "created ~/a/ü x 0",
                                "created ~/b 0")
            self.client.transaction(operation("set", f"{root}/b", data="1"),
                                    operation("delete_tree", f"{root}/a"),
                                    operation("set", f"{root}/b", data="2"))
            self.expect_changes(mirror, root, "deleted ~/a/ü x ", "deleted ~/a ",
                                "data_changed ~/b 2")
            self.expect_tree(mirror, root)
            mirror.stop()
            mirror.send("snapshot").next("error")
        self.play(scenario)

    def test_the_first_read_has_no_part_of_a_transaction(self):
        """The library reads ~/z, and then fails to read ~/m until the transaction has committed.
        Only the second operation can reveal that ~/z is out of date."""
        def scenario(driver, name):
            for number, (op, path) in enumerate((("set", "/a"), ("delete", "/a/x"),
                                                 ("delete", "/m"))):
                root = f"/{name}-{number}"
                self.create(root, "/a", "/a/x", "/m", "/z")
                mirror = self.stalled_mirror(driver, root, "/m")
                self.client.transaction(
                    operation("set", f"{root}/z", data="1"),
                    operation(op, root + path, **({"data": "1"} if op == "set" else {})))
                driver.proxy.outages = {}
                self.assertIn(f"created {root}/z 1", self.first_changes(mirror))
                self.expect_tree(mirror, root)
                mirror.stop()
        self.play(scenario)

    def stalled_mirror(self, driver, root, target):
        """Starts a mirror whose first read fails at `target` until the proxy's outages end."""
        marker = f"/tree{root}{target}".encode()
        driver.proxy.outages = {marker: 0}
        mirror = driver.send("mirror", path=root)
        wait_until(lambda: driver.proxy.outages[marker] < 0, f"the read of ~{target}")
        return mirror

    def test_the_first_read_omits_a_subtree_that_vanished(self):
        def scenario(driver, name):
            root = f"/{name}"
            self.create(root, "/m", "/m/x")
            mirror = self.stalled_mirror(driver, root, "/m")
            self.client.set(f"{root}/m", "1")
            self.client.transaction(operation("delete_tree", f"{root}/m"))
            driver.proxy.outages = {}
            self.assertEqual(self.first_changes(mirror), [f"created {root} 0"])
            mirror.stop()
        self.play(scenario)

    def test_the_first_read_notices_a_hidden_change(self):
        """The data changes behind a closed ACL, between the reads of the data and of the stat."""
        def scenario(driver, name):
            root = f"/{name}"
            self.create(root, "/a")
            mirror = self.stalled_mirror(driver, root, "/a?children")
            self.client.set_acl(f"{root}/a", acl("cdwa"))
            self.client.set(f"{root}/a", "1")
            self.client.set_acl(f"{root}/a", acl("cdrwa"))
            driver.proxy.outages = {}
            self.assertIn(f"created {root}/a 1", self.first_changes(mirror))
            mirror.stop()
        self.play(scenario)

    def test_a_mirror_reports_the_differences_after_an_overrun(self):
        def scenario(driver, name):
            root = f"/{name}"
            self.create(root, "/again", "/changed", "/gone", "/gone/child", "/same")
            mirror = driver.send("mirror", path=root)
            self.first_changes(mirror)
            driver.proxy.outages = {b"/watch/": 0}
            driver.proxy.cut_before = b"data_changed"
            self.client.set(f"{root}/changed", "cut")
            wait_until(lambda: driver.proxy.outages[b"/watch/"] < 0, "the watch to reconnect")
            self.assertEqual(mirror.send("snapshot").result()[f"{root}/changed"], "0")
            for _ in range(6):
                self.client.set(f"{root}/changed", "x" * (WINDOW_BYTES // 2))
            self.client.set(f"{root}/changed", "1")
            self.client.transaction(operation("delete_tree", f"{root}/gone"),
                                    operation("delete", f"{root}/again"))
            self.create(f"{root}/again", "/new")
            driver.proxy.outages = {}
            self.expect_changes(mirror, root, "deleted ~/gone/child ", "deleted ~/gone ",
                                "deleted ~/again ", "created ~/again 0", "created ~/again/new 0",
                                "data_changed ~/changed 1")
            self.client.set(f"{root}/same", "1")
            self.expect_changes(mirror, root, "data_changed ~/same 1")
            self.expect_tree(mirror, root)
            mirror.stop()
        self.play(scenario)

    def test_a_mirror_follows_the_access_to_a_subtree(self):
        def scenario(driver, name):
            root = f"/{name}"
            self.create(root, "/a", "/a/x")
            self.client.set_acl(f"{root}/a", acl("cdwa"))
            mirror = driver.send("mirror", path=root)
            self.assertEqual(self.first_changes(mirror), [f"created {root} 0"])
            self.client.set_acl(f"{root}/a", acl("cdrwa"))
            self.expect_changes(mirror, root, "created ~/a 0", "created ~/a/x 0")
            self.client.set_acl(f"{root}/a", acl("cdwa"))
            self.client.set(f"{root}/a/x", "1")
            self.expect_changes(mirror, root, "deleted ~/a/x ", "deleted ~/a ")
            mirror.stop()
        self.play(scenario)

    def test_permits_end_with_their_block_or_their_session(self):
        def scenario(driver, name):
            def take(count, wait_ms):
                return driver.send("permits", path=name, count=count, permits=3, data="",
                                   wait_ms=wait_ms)

            first = take(2, 0)
            first.next("held")
            self.assertIn(take(2, 0).error(), ("busy", "timed_out"))
            second = take(3, DEADLINE_S * 1000)
            first.stop()
            second.next("held")
            self.assertEqual(second.send("check").result(), "held")
            self.create(f"/{name}")
            mirror = driver.send("mirror", path=f"/{name}")
            self.first_changes(mirror)
            lock, = self.client.recipe("locks").list(path=f"/troupe/locks/{name}")["locks"]
            Api(self.http.port).delete(f"/sessions/{lock['claims'][0]['session']}").ok()
            second.next("lost")
            self.client.set(f"/{name}", "1")  # A mirror needs no session.
            self.expect_changes(mirror, f"/{name}", "data_changed ~ 1")
            mirror.stop()
        self.play(scenario)

    def test_an_observer_sees_each_term_and_value(self):
        def scenario(driver, name):
            def expect(term, value):
                event = observer.next("term")
                self.assertEqual((int(event["token"]), event["data"]), (term.token, value))

            observer = driver.send("observe", path=name)
            for value in ("first", "second"):
                with self.client.election(name, value) as term:
                    expect(term, value)
                    term.proclaim("moved")
                    expect(term, "moved")
        self.play(scenario)


if __name__ == "__main__":
    main()
