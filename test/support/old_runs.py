"""Scheduler runs that release 0.4.0 begins, and the order in which they must finish.

A step is `ok TASK` or `fail TASK` for a worker's report, or an operator's `succeed TASK` or
`rerun [TASK]`. After a colon, it lists all tasks that must then be in progress.
"""

import collections

from .recipe_load import expect
from .servers import wait_until

Story = collections.namedtuple("Story", "tasks before after")

# If `extract` dies, release 0.4.0 skips `transform` and starts `publish`.
CHAIN = [{"name": "extract"}, {"name": "transform", "depends_on": ["extract"]},
         {"name": "publish", "depends_on": ["transform"], "rule": "none_failed"}]
FAN_OUT = [{"name": "list"}, {"name": "fast"},
           {"name": "each", "depends_on": ["list", "fast"], "for_each": "list",
            "rule": "one_success"}]
PUBLISHED_EARLY = ["fail extract: publish", "ok publish:"]
IN_ORDER = ["ok transform: publish", "ok publish:"]
ITEMS = ["ok each~0: each~1", "ok each~1:"]

STORIES = {
    "started": Story(CHAIN, ["ok extract: transform"], IN_ORDER),
    "fails-later": Story(CHAIN, [], ["fail extract:", "succeed extract: transform", *IN_ORDER]),
    "failed-marked": Story(CHAIN, PUBLISHED_EARLY, ["succeed extract: transform", *IN_ORDER]),
    "failed-rerun": Story(CHAIN, PUBLISHED_EARLY,
                          ["rerun: extract", "ok extract: transform", *IN_ORDER]),
    "publishing": Story(CHAIN, ["fail extract: publish"],
                        ["succeed extract: publish transform", "ok publish: transform", *IN_ORDER]),
    "repairing": Story(CHAIN, [*PUBLISHED_EARLY, "rerun: extract"],
                       ["ok extract: transform", *IN_ORDER]),
    "repairing-wrongly": Story(CHAIN, [*PUBLISHED_EARLY, "succeed extract: transform"], IN_ORDER),
    "listing": Story(FAN_OUT, [], ["ok fast: list", "ok list: each~0 each~1", *ITEMS]),
    "ended-without-items": Story(FAN_OUT, ["ok fast: list"], ["ok list: each~0 each~1", *ITEMS]),
    "failed-item": Story(FAN_OUT, ["ok list: each~0 each~1 fast", "ok fast: each~0 each~1",
                                   "ok each~0: each~1", "fail each~1:"],
                         ["rerun: each~1", "ok each~1:"]),
}


class Player:
    """The worker and the operator. `call(method, **fields)` calls the scheduler in a session."""

    def __init__(self, call, worker):
        self.call, self.worker = call, worker
        call("register", worker=worker, jobs=["*"], slots=100)

    def begin(self, key):
        for job, story in STORIES.items():
            self.call("define_job", job={"name": job, "tasks": story.tasks, "worker_grace_ms": 100})
            self.call("start_run", job=job, key=key)
            self.play(job, key, story.before)

    def finish(self, job, key):
        self.play(job, key, STORIES[job].after)
        run = self.call("describe_run", job=job, run=f"k-{key}")
        expect(run["summary"]["state"], "succeeded", f"the run {key} of {job}")

    def play(self, job, key, steps):
        run = {"job": job, "run": f"k-{key}"}
        for step in steps:
            action, wanted = step.split(":")
            verb, _, task = action.partition(" ")
            assignments = {name: self._assignment(run | {"task": name})
                           for name in self._in_progress(run)}
            if verb == "rerun":
                self.call("rerun", **run, task=task)
            elif verb == "succeed":
                self.call("control", action="mark_success", **run, task=task)
            else:
                self._report(assignments[task], "succeeded" if verb == "ok" else "failed")
            expect(self._in_progress(run), wanted.split(), f"in progress in {run} after `{action}`")

    def _in_progress(self, run):
        return sorted(task["task"] for task in self.call("describe_run", **run)["tasks"]
                      if task["state"] in ("ready", "assigned", "running", "lost"))

    def _assignment(self, task):
        def find():
            assignments = self.call("poll", worker=self.worker)["assignments"]
            return next((each for each in assignments if task.items() <= each.items()), None)
        return wait_until(find, f"the assignment of {task}")

    def _report(self, assignment, state):
        report = {key: assignment[key] for key in ("name", "attempt", "fence")}
        items = ["x", "y"] if assignment["task"] == "list" else []
        self.call("report", worker=self.worker,
                  reports=[report | {"state": state, "retry": False, "items": items}])


def player_of(server, worker):
    session = server.api.session()
    return Player(lambda method, **fields: session.call("tasks", method, **fields).ok().json,
                  worker)
