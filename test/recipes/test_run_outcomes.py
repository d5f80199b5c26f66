#!/usr/bin/python3
"""The fields and the text of `describe_run`, before and after a run moves to the history."""

from support.api import Api
from support.case import main
from support.commands import CommandCase
from support.ports import free_port
from support.servers import wait_until

ERROR = 'no file "C:\\in"\n\tü log="x"'
LOG = "D:\\logs\\a b"


class RunOutcomes(CommandCase):
    api = Api(free_port())
    options = {"http.listen": f"127.0.0.1:{api.port}", "tasks.keep_runs": "1ms",
               "broadcast.max_level": "8"}  # At this level, a start archives a failed run.

    def call(self, method, caller=None, **parameters):
        return (caller or self.api).call("tasks", method, **parameters).ok().json

    def fail_a_run(self):
        self.define("copy", {"name": "a", "max_attempts": 1}, {"name": "b", "depends_on": ["a"]})
        self.call("start_run", job="copy", key="1")
        worker = self.api.session()
        self.call("register", worker, worker="w", jobs=["*"], slots=1)
        [task] = self.call("poll", worker, worker="w", wait_ms=20_000)["assignments"]
        self.call("report", worker, worker="w", reports=[{
            "name": task["name"], "attempt": task["attempt"], "fence": task["fence"],
            "state": "failed", "output": ERROR, "log": LOG}])

    def describe(self):
        run = self.call("describe_run", job="copy", run="k-1")
        self.assertIn(' error="no file  C: in   ü log= x " log="D: logs a b" chosen=', run["text"])
        for fields in (run, self.json("tasks", "explain", "copy", "1")):
            [attempt] = fields["tasks"][0]["attempts"]
            self.assertEqual((attempt["error"], attempt["log"]), (ERROR, LOG))
        return run

    def test_errors_keep_their_bytes_and_the_history_frees_the_key(self):
        wait_until(self.api.serves, "the API")
        self.fail_a_run()
        recent = self.describe()
        self.assertFalse(self.call("start_run", job="copy", key="1")["started"])
        self.server.stop()
        self.server.start()  # A new leader compacts at once.
        wait_until(self.api.serves, "the API")
        self.assertEqual(self.describe(), recent)
        wait_until(lambda: "an earlier run had the key 1" in
                   self.troupe("tasks", "run", "copy", "--key", "1").stderr, "a free key")
        # The new run has moved the failed one to the history, and hides it.
        self.call("control", action="delete_run", job="copy", run="k-1")
        recent["summary"]["archived"] = True
        self.assertEqual(self.describe(), recent)


if __name__ == "__main__":
    main()
