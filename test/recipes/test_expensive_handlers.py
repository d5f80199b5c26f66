#!/usr/bin/python3
"""Many runs of a handler that is not yet slow cost no election, and other clients pass them."""

import os
import re
import unittest

from support.api import Api
from support.case import main
from support.ensemble import Ensemble
from support.servers import wait_until

# One run is far below the limit for a slow handler. All runs together exceed `sync_limit`.
EXPENSIVE = "stall-200"
RUNS = 14


class ExpensiveHandlers(unittest.TestCase):

    def setUp(self):
        self.ensemble = Ensemble("mixed-lock/mixed-lock.yaml")
        self.addCleanup(self.ensemble.remove)
        file = self.ensemble.files[1]
        text = file.read_text().replace(
            "plugins: [ lock ]", f"plugins: [ lock, {{ path: {os.environ['UNSTABLE_PLUGIN']} }} ]")
        file.write_text(text + "  shop: { type: recipe.unstable, mount: /shop }\n")
        self.leader = self.ensemble.start_all()
        follower = min(set(self.ensemble.running) - {self.leader})
        self.api = Api(self.ensemble.members[follower].http_port)
        wait_until(self.api.serves, "the API")
        self.session = self.api.session()
        self.epoch = self.write() >> 32

    def write(self):
        """Returns the zxid of a write by another client."""
        return int(self.api.put("/tree/other").ok().json["stat"]["mzxid"])

    def stat(self, path, field):
        """Returns 0 while the znode is missing."""
        return int(self.api.get(f"/tree{path}?stat").json.get(field, 0))

    def start_call(self, method, **parameters):
        return self.api.start("POST", f"/recipes/shop/{method}", parameters)

    def assert_others_pass(self, kind, handler, cheap=0):
        """Writes and takes a lock during the expensive runs, which follow `cheap` other runs."""
        runs = f"/shop/{handler}"
        wait_until(lambda: self.stat(runs, "num_children") > cheap, "the first expensive run")
        written = self.write()
        self.session.acquire("/locks/a", owner="a").ok()
        wait_until(lambda: self.stat(runs, "num_children") == cheap + RUNS, "the last run")
        self.assertEqual(self.write() >> 32, self.epoch)
        self.assertLess(written, self.stat(runs, "pzxid"))
        self.assertLess(self.stat("/locks/a", "pzxid"), self.stat(runs, "pzxid"))
        log = self.ensemble.log_path(self.leader).read_text()
        self.assertEqual(re.findall(r"warning recipe_paced (plugin=unstable .*) run_ms=", log),
                         [f"plugin=unstable version=1.0.0 mount=/shop kind={kind} "
                          f"handler={handler}"])

    def test_a_first_burst_of_calls(self):
        calls = [self.start_call("run", fault=EXPENSIVE) for _ in range(RUNS)]
        self.assert_others_pass("call", "run")
        self.assertEqual(sorted(self.api.finish(call).ok().json["runs"] for call in calls),
                         list(range(1, RUNS + 1)))

    def test_due_timers_after_cheap_ones(self):
        # The others become due during the first. After 15 timers, the next 16 are one batch.
        timers = [("stall-80", 500)] + 14 * [("none", 510)] + RUNS * [(EXPENSIVE, 530)]
        for call in [self.start_call("arm", fault=fault, delay_ms=ms) for fault, ms in timers]:
            self.api.finish(call).ok()
        self.assert_others_pass("timer", "alarm", cheap=15)


if __name__ == "__main__":
    main()
