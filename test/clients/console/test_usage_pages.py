#!/usr/bin/python3
"""The console's views of load and memory in a browser."""

from support.browser import HOSTILE, LONG_SESSIONS
from support.case import main
from test_server_pages import SingleServerCase


class UsagePages(SingleServerCase):

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.start_server(**LONG_SESSIONS)

    def test_top(self):
        self.open("top")
        client = self.kazoo()
        client.add_auth("digest", f"{HOSTILE}:password")
        self.browser.see("Clients of member 1", hex(client.client_id[0] % 2**64),
                         f"digest:{HOSTILE}", "no session", "/troupe/queues")
        self.browser.screenshot("top")
        self.browser.click("Sort by bytes")
        self.browser.see("Sort by requests")

    def test_top_shows_a_polled_path_with_its_client(self):
        client = self.kazoo()
        self.open("top")
        self.browser.click("All members")

        def is_shown():
            for _ in range(50):
                client.exists("/<b>polled")
            return any("/<b>polled" in row and hex(client.client_id[0] % 2**64) in row
                       for row in self.browser.texts("tr"))
        self.browser.wait(is_shown, "the polled path")
        self.browser.see("Member", within="thead")
        self.browser.screenshot("top-paths")

    def test_the_tree_shows_the_memory_of_each_child(self):
        client = self.kazoo()
        self.addCleanup(client.delete, "/measured", recursive=True)
        client.create("/measured/<b>logs/today", bytes(300_000), makepath=True)
        for number in range(21):
            client.create(f"/measured/user-{number}", bytes(1000 * number))
        self.open("tree/measured")
        self.browser.click("Show memory")
        self.browser.see("Watches on member 1", "2 more")
        self.assertRegex(self.browser.texts("tbody tr")[0], r"<b>logs\s*293 KiB\s*2")
        self.browser.screenshot("tree-memory")
        self.browser.click("<b>logs", row="293 KiB")
        self.browser.see("today", within="tbody")


if __name__ == "__main__":
    main()
