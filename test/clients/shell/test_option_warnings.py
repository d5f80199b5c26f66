#!/usr/bin/python3
"""An option or a job's key that a command accepts takes effect, or gets a warning."""

import json

from support.case import main
from support.commands import CommandCase

# Each command, its warning, and a similar command that has none.
OPTIONS = (
    ("queue put mail a --ttl 0", "the message never expires", "queue put mail b"),
    ("queue take mail --visibility 0", "for the mount's default time", "queue take mail"),
    ("service register web 127.0.0.1:80 --ttl 1m --interval 1s", "no effect without --check",
     "service register web 127.0.0.1:80 --ttl 1m --interval 1s --check ttl"),
    ("service register web 127.0.0.1:80 --ttl 1m --max-outage 1m", "no effect with --ttl",
     "service register web 127.0.0.1:81 --max-outage 1m -- true"),
    ("trigger define a /{a,z}/* --queue mail", "match only braces",
     "trigger define b /{a}/x,y --queue mail"),
    ("lock a --timeout 5m -- true", "session timeout, for which the server has granted \\d+s",
     "lock a --timeout 15s -- true"),
    ("lock a --wait 5m", "the lock is only listed", "lock a"),
    ("ls -R -w /zookeeper", "-R ignores -s and -w", "ls -R /zookeeper"),
    ("ratelimit set api 5 --burst 0", "allows a burst of RATE", "ratelimit set api 5"),
    ("group views team --max-outage 1m", "no effect without --follow", "group views team"),
    ("config get mode --revision 1 --label canary", "--revision selects the value",
     "config get mode --label canary"),
    ("recipe timers queues --force", "no effect without --drop", "recipe timers queues"),
    ("describe tree.znode --all-options", "TYPE has no effect", "describe --all-options"),
)
SCHEDULE = {"schedule": "0 3 * * *"}
# The keys of a job and of its task, their warning, and the keys that make them take effect.
KEYS = (
    ({}, {"backoff": "1h"}, "a backoff of 1h, but its retries wait at most 1m",
     {}, {"max_backoff": "1h"}),
    ({}, {"timeout": "1h", "total_timeout": "5m"}, "a timeout of 1h, but it ends after 5m",
     {}, {"total_timeout": "1h"}),
    ({}, {"max_items": 5}, "no effect without for_each",
     {}, {"depends_on": "list", "for_each": "list"}),
    ({"jitter": "1m"}, {}, "jitter has no effect without a schedule", SCHEDULE, {}),
    ({"repeat_dst": True}, {}, "repeat_dst has no effect", SCHEDULE, {}),
    ({"misfire": "skip"}, {}, "misfire has no effect", SCHEDULE, {}),
    ({"max_missed": 3, **SCHEDULE}, {}, "max_missed has no effect", {"misfire": "fire_all"}, {}),
    ({"max_queued": 3, **SCHEDULE}, {}, "max_queued has no effect", {"overlap": "queue"}, {}),
    ({"follow_rule": "all_done"}, {}, "follow_rule has no effect", {"follows": "other"}, {}),
)


class Warnings(CommandCase):

    def write_job(self, keys, task_keys):
        tasks = [{"name": "list"}, {"name": "work", **task_keys}]
        (self.home / "job.yaml").write_text(json.dumps({"name": "etl", "tasks": tasks, **keys}))

    def test_options(self):
        self.troupe("group", "configure", "team", "--partitions", "2")
        self.troupe("config", "set", "mode", "on")
        for line, warning, quiet in OPTIONS:
            with self.subTest(line):
                self.assertRegex(self.troupe(*line.split()).stderr, f"warning: .*{warning}")
                self.assertNotIn("warning", self.troupe(*quiet.split()).stderr)

    def test_the_shell_does_not_limit_a_watch(self):
        self.assertIn("--max-wait has no effect in the shell",
                      self.troupe("shell", stdin="get -w / --max-wait 1s\n").stderr)

    def test_job_keys(self):
        for keys, task_keys, warning, more_keys, more_task_keys in KEYS:
            with self.subTest(warning):
                self.write_job(keys, task_keys)
                self.assertRegex(self.troupe("check", "job.yaml").stdout, f"warning: .*{warning}")
                self.write_job(keys | more_keys, task_keys | more_task_keys)
                self.assertNotIn("warning", self.troupe("check", "job.yaml").stdout)

    def test_every_command_that_has_the_definition_warns(self):
        self.write_job({}, {"backoff": "1h"})
        for line in ("tasks apply job.yaml", "tasks define job.yaml", "tasks show etl"):
            with self.subTest(line):
                done = self.troupe(*line.split())
                self.assertRegex(done.stderr, "warning: .*raise max_backoff")
                self.assertNotIn("warning", done.stdout)


if __name__ == "__main__":
    main()
