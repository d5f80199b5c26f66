#!/usr/bin/python3
"""Checks every library's mirror, semaphore and observer of elections."""

from driver import DEADLINE_S
from proxied import ProxiedCase
from scenario import wait_until
from support.api import Api
from support.case import main

WINDOW_BYTES = 64 * 1024
WITHOUT_MIRRORS = ("node",)  # These libraries have no observer either.


def acl(permissions):
    return [{"scheme": "world", "id": "anyone", "permissions": permissions}]


def operation(op, path, **fields):
    return {"op": op, "path": path, **fields}


class Helpers(ProxiedCase):

    options = {"tree.change_window": f"{WINDOW_BYTES}B", "sessions.timeout.max": "40s"}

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
        self.play(scenario, WITHOUT_MIRRORS)

    def test_an_interrupted_first_read_starts_again(self):
        """The library has received ~/a when the stream breaks, and then a transaction commits."""
        def scenario(driver, name):
            root = f"/{name}"
            self.create(root, "/a", "/m", "/z")
            driver.proxy.outages = {b"/watch/": 1}
            driver.proxy.cut_before = b"event: progress"
            mirror = driver.send("mirror", path=root)
            wait_until(lambda: driver.proxy.outages[b"/watch/"] < 0, "the watch to reconnect")
            self.client.transaction(operation("delete", f"{root}/a"),
                                    operation("set", f"{root}/z", data="1"))
            driver.proxy.outages = {}
            self.assertEqual(self.first_changes(mirror),
                             [f"created {root} 0", f"created {root}/m 0", f"created {root}/z 1"])
            mirror.stop()
        self.play(scenario, WITHOUT_MIRRORS)

    def test_the_first_read_needs_no_request_for_each_znode(self):
        """The contents also exceed what a watch may have unacknowledged."""
        def scenario(driver, name):
            root = f"/{name}"
            self.create(root)
            for number in range(12):
                self.client.create(f"{root}/{number}", "x" * 100_000)
            driver.proxy.outages = {b"/tree/": 0}
            mirror = driver.send("mirror", path=root)
            self.assertEqual(len(self.first_changes(mirror)), 13)
            self.assertEqual(driver.proxy.outages, {b"/tree/": 0})
            mirror.stop()
        self.play(scenario, WITHOUT_MIRRORS)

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
            wait_until(lambda: mirror.send("stale").result(), "a stale mirror")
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
            self.assertIs(mirror.send("stale").result(), False)
            self.client.set(f"{root}/same", "1")
            self.expect_changes(mirror, root, "data_changed ~/same 1")
            self.expect_tree(mirror, root)
            mirror.stop()
        self.play(scenario, WITHOUT_MIRRORS)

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
            self.expect_changes(mirror, root, "deleted ~/a/x ", "deleted ~/a ")
            mirror.stop()
        self.play(scenario, WITHOUT_MIRRORS)

    def test_a_mirror_drops_each_znode_that_an_acl_closes(self):
        """The stream has already reported an earlier znode at the same path as closed."""
        def scenario(driver, name):
            root = f"/{name}"
            self.create(root)
            mirror = driver.send("mirror", path=root)
            self.first_changes(mirror)
            self.client.transaction(operation("create", f"{root}/a", acl=acl("cdwa")))
            self.client.set_acl(f"{root}/a", acl("wa"))
            self.client.delete(f"{root}/a")
            self.create(f"{root}/a")
            self.expect_changes(mirror, root, "created ~/a 0")
            self.client.set_acl(f"{root}/a", acl("cdwa"))
            self.expect_changes(mirror, root, "deleted ~/a ")
            mirror.stop()
            self.assertEqual(driver.send("mirror", path=f"{root}/a").error(), "no_auth")
        self.play(scenario, WITHOUT_MIRRORS)

    def test_permits_are_lost_with_any_of_their_znodes(self):
        def scenario(driver, name):
            for count in (1, 2):
                held = driver.send("permits", path=name, count=count, permits=2, data="",
                                   wait_ms=DEADLINE_S * 1000)
                held.next("held")
                leases = f"/troupe/locks/{name}"
                if "leases" in self.client.children(leases):  # Curator's layout
                    leases += "/leases"
                self.client.delete(f"{leases}/{self.client.children(leases)[-1]}")
                held.next("lost")
                held.send("stop")
            with self.client.semaphore(name, 2, count=2, timeout=DEADLINE_S):
                pass  # The permit that was left has been released.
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
            if has_mirror := driver.language not in WITHOUT_MIRRORS:
                self.create(f"/{name}")
                mirror = driver.send("mirror", path=f"/{name}")
                self.first_changes(mirror)
            lock, = self.client.recipe("locks").list(path=f"/troupe/locks/{name}")["locks"]
            Api(self.http.port).delete(f"/sessions/{lock['claims'][0]['session']}").ok()
            second.next("lost")
            if has_mirror:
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
        self.play(scenario, WITHOUT_MIRRORS)


if __name__ == "__main__":
    main()
