#!/usr/bin/python3
"""`./dev run demo` fills every page. It has fixed ports, so the test uses a private network."""

import os
import pathlib
import re
import signal
import socket
import subprocess
import unittest

from support import isolation, servers
from support.browser import BrowserCase
from support.case import main

COMMAND = ["/usr/bin/python3", "-B", servers.ROOT / "configs" / "demo" / "demo.py",
           servers.troupe_program()]
VIEWS = {
    "locks": ["db/schema", "2 of 5 permits", "waits for", "backup-2"],
    "locks/lock/deploy": ["deployer", "reporter"],
    # The jobs of etl.yaml, link-check.yaml and nightly-backup.yaml.
    "tasks": ["etl", "@every 10s", "Europe/Berlin"],
    "tasks/workers": ["worker-1", "worker-2"],
    "tasks/job/etl": ["k-first", "for each of validate"],
    "queues": ["mail", "thumbnails"],
    "queues/queue/mail": ["newsletter"],
    "queues/queue/mail/dead": ["550 mailbox unavailable"],
    "queues/queue/mail/in-flight": ["newsletter", "anonymous client"],
    "queues/queue/thumbnails/consumers": ["anonymous client"],
    "triggers": ["shop-changes"],
    "triggers/rule/shop-changes": ["cache-invalidations"],
    "sync": ["maintenance"],
    "sync/double-barriers": ["1 of 3"],
    "sync/latches": ["shards-loaded"],
    "sync/counters": ["mails-sent"],
    "sync/rate-limits": ["30 per 1 min"],
    "topics": ["orders"],
    "topics/topic/orders": ["analytics", "billing-1"],
    "services": ["degraded", "healthy"],
    "services/service/web": ["draining", "failing", "stopped sending heartbeats"],
    "groups": ["crawlers"],
    "groups/group/crawlers": ["crawler-2 failed"],
    "config": ["shop/database", "staged"],
    "config/key/shop/database": ["Move to db2"],
    "config/key/shop%2Fcheckout": ["Staged rollout", "web-4"],
    "tasks/job/etl/k-first": ["3 of 3 succeeded", "503 Service Unavailable"],
    "tasks/job/etl/k-first/partner-export": ["Attempts", "outage"],
    "tasks/job/etl/k-first/partner-export/log": ["Newest attempt"],
    "tasks/grid/etl": ["Tasks by runs"],
}


def setUpModule():
    try:
        isolation.enter_network_namespace()
    except OSError as error:
        raise unittest.SkipTest(f"cannot create a network namespace: {error}")


def processes_in(folder):
    """The processes whose working directory is, or was, in `folder`."""
    found = []
    for link in pathlib.Path("/proc").glob("[0-9]*/cwd"):
        try:
            if os.readlink(link).startswith(folder):
                found.append(link.parent.name)
        except OSError:
            pass  # The process has ended, or belongs to another user.
    return found


class Demo(BrowserCase):

    def start(self):
        """Returns the process, the console's port and the data folder."""
        demo = self.enterContext(subprocess.Popen(COMMAND, stdout=subprocess.PIPE, text=True,
                                                  start_new_session=True))
        self.addCleanup(demo.terminate)
        output = ""
        while "Ctrl-C" not in output:
            line = demo.stdout.readline()
            self.assertTrue(line, f"the demo has ended after:\n{output}")
            output += line
        port = re.search(r"^console: http://127\.0\.0\.1:(\d+)/ui/$", output, re.M)[1]
        return demo, int(port), re.search(r"^logs and data: (.*)$", output, re.M)[1]

    def interrupt(self, demo, folder):
        self.assertGreaterEqual(len(processes_in(folder)), 5)
        os.killpg(demo.pid, signal.SIGINT)
        self.assertEqual(demo.wait(30), 0)
        servers.wait_until(lambda: not processes_in(folder), "the end of the killed commands", 10)
        self.assertFalse(os.path.exists(folder))

    def repair_the_failed_run(self, port):
        browser = self.browser
        browser.open(port, "recipes/tasks/job/etl/k-first")
        browser.wait(lambda: "failed" in browser.text(".stats"), "the failure", 90)
        browser.click("Overview")
        browser.see("needs attention", "The queue mail has 3 dead letters.", "Failed runs")
        browser.screenshot("demo-overview")
        browser.open(port, "recipes/tasks/failed")
        browser.see("partner-export", "503 Service Unavailable")
        browser.screenshot("demo-failed-runs")
        browser.click("Rerun", row="503 Service Unavailable")
        browser.confirm("Rerun")
        browser.open(port, "recipes/tasks/job/etl/k-first")
        # The repair waits for its turn if a scheduled run has started.
        browser.wait(lambda: "12 of 12" in browser.text(".stats"), "the repair", 90)

    def test_every_page_has_data_and_a_second_run_works(self):
        demo, port, folder = self.start()
        self.browser.open(port)
        for view, texts in VIEWS.items():
            self.browser.script("location.hash = arguments[0]", f"#/recipes/{view}")
            self.browser.see(*texts, within="main")
            self.browser.screenshot("demo-" + re.sub(r"\W+", "-", view))
        self.repair_the_failed_run(port)
        self.interrupt(demo, folder)
        demo, _, folder = self.start()
        self.interrupt(demo, folder)

    def test_it_leaves_another_server_alone(self):
        with socket.create_server(("127.0.0.1", 2172)):
            result = subprocess.run(COMMAND, capture_output=True, text=True, timeout=30)
        self.assertEqual(result.returncode, 1)
        self.assertIn("port 2172 is in use", result.stderr)


if __name__ == "__main__":
    main()
