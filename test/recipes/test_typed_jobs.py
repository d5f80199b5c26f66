#!/usr/bin/python3
"""Job files, schedules and worker records, as people type and save them."""

import json

from kazoo.client import KazooClient
from support.case import main
from support.commands import DEADLINE_S, CommandCase


def job(schedule, **keys):
    return json.dumps({"name": "timed", "schedule": schedule, "tasks": [{"name": "a"}], **keys})


class TypedJobs(CommandCase):

    def check(self, text, *options, code=0):
        (self.home / "job.yaml").write_bytes(text if isinstance(text, bytes) else text.encode())
        return self.troupe("check", "job.yaml", *options, code=code)

    def fire_times(self, schedule, **keys):
        return json.loads(self.check(job(schedule, **keys), "--json").stdout)["next_fire_times"]

    def test_the_workers_table_shows_the_values_in_effect(self):
        client = KazooClient(self.server.hosts, timeout=10.0)
        client.start(DEADLINE_S)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        path = client.create("/troupe/tasks/workers/typed", b"jobs: *", ephemeral=True)
        for record, slots, draining, problem in (
                (b"Slots: 4\ndraining: True\nJobs: *", "4", "yes", "^$"),
                (b"slot: 4\njobs: *", "1", "no", "ignored keys: slot"),
                (b"draining: soon", "0", "no", 'gets no tasks: the field draining is "soon"'),
                (b"slots: 4\nslots: 8", "0", "no", "slots has two values"),
                (b'{"slots": 4}', "0", "no", "key: value"),
                ("slots: 4".encode("utf-16"), "0", "no", "UTF-8")):
            client.set(path, record)
            row = self.json("tasks", "workers")["workers"][0]
            self.assertEqual((row["slots"], row["draining"]), (slots, draining))
            self.assertRegex(row["problem"], problem)

    def test_common_spellings_of_a_schedule_are_accepted(self):
        # These fire rarely, so that no fire time passes between two commands.
        for typed, plain in (("0 9 */31 7 SAT-SUN", "0 9 */31 7 0,6"), ("@Yearly\n", "0 0 1 1 *"),
                             ("0\t9\t1 July *", "0 9 1 7 *"), ("0 9 L 7 *", "0 9 31 7 *"),
                             ("0 9 ? 7 FRI#1", "0 9 */31,2-7 7 FRI")):
            self.assertEqual(self.fire_times(typed), self.fire_times(plain))
            self.troupe("tasks", "define", "-", stdin=job(typed))

    def test_a_schedule_may_name_its_zone(self):
        typed = "CRON_TZ=Asia/Tokyo 0 5 1 7 *"
        self.assertRegex(self.fire_times(typed)[0], "-06-30T20:00:00Z$")
        self.troupe("tasks", "define", "-", stdin=job(typed))
        stored = self.json("tasks", "show", "timed")["job"]
        self.assertEqual((stored["schedule"], stored["zone"]), ("0 5 1 7 *", "Asia/Tokyo"))
        conflict = self.troupe("tasks", "define", "-", stdin=job(typed, zone="UTC"), code=3)
        self.assertIn("remove one of them", conflict.stderr)

    def test_a_misleading_schedule_is_refused(self):
        for schedule, advice in (("0 12 * * ? *", "AWS"), ("0 0 9 ? * 2-6", "Quartz"),
                                 ("0 9 * * 6#3", "Quartz"), ("*/90 * * * *", "@every 90m"),
                                 ("*/45 * * * *", "0-59/45"), ("0 3 31 2 *", "never fires"),
                                 ("0 9 1-7 * MON", "either matches"),
                                 ("@at 1800000000", "@at 1800000000000")):
            self.assertIn(advice, self.check(job(schedule), code=2).stderr)
            self.assertIn(advice, self.define_in_json("wrong", schedule, code=3).stderr)
        past = "@at 2020-01-01T00:00:00Z"
        self.assertIn("no further fire time", self.check(job(past)).stdout)
        self.assertIn("in the past", self.define_in_json("wrong", past, code=3).stderr)
        (self.home / "table").write_text("CRON_TZ=UTC\n*/45 * * * * true\n")
        self.troupe("tasks", "apply", "--crontab", "table", "--dry-run")

    def define_in_json(self, name, schedule, code=0):
        """Bypasses the checks of the job file's reader."""
        definition = {"name": name, "schedule": schedule, "tasks": [{"name": "t"}]}
        return self.troupe("--json", "call", "tasks", "define_job",
                           json.dumps({"job": definition}), code=code)

    def test_a_wildcard_keeps_firing_in_the_repeated_hour(self):
        for name, times, repeats in (("often", "*/15 *", True), ("fixed", "30 2", False)):
            for _ in range(2):
                done = self.define_in_json(name, f"CRON_TZ=Europe/Berlin {times} * 10 *")
                self.assertEqual(json.loads(done.stdout)["revision"], 1)
            stored = self.json("tasks", "show", name)["job"]
            self.assertEqual(stored.get("repeatDst", False), repeats)
        once = job("@hourly", timezone="Europe/Berlin", repeat_dst=False)
        self.assertIn("repeat_dst is false", self.check(once, code=2).stderr)

    def test_a_clear_schedule_has_fire_times_and_no_warning(self):
        for schedule in ("*/15 9-17/3 * * 1-5", "0 0 9 ? * FRI#3", "@daily", "@every 90m"):
            self.assertRegex(self.troupe("tasks", "define", "-", stdin=job(schedule)).stderr,
                             r"\Anext fire times:\n(  \S+Z\n){5}\Z")

    def test_anchors_merge_keys_and_json_escapes_are_read(self):
        self.troupe("tasks", "define", "-", stdin="""\ufeffname: merged
schedule: "0 3 1 1 *"
repeat_dst: True
x-defaults: &defaults { max_attempts: 5, priority: 2 }
tasks:
  - { priority: 7, <<: [ *defaults, { max_attempts: 9 } ], name: &first a }
  - { name: b, depends_on: *first, payload: "\\ud83c\\udf89" }
""")
        stored = self.json("tasks", "show", "merged")["job"]
        self.assertEqual(stored["tasks"], [
            {"name": "a", "priority": 7, "mostAttempts": 5},
            {"name": "b", "upstream": ["a"], "payload": "\U0001f389"}])
        self.assertTrue(stored["repeatDst"])

    def test_a_syntax_error_names_its_cause(self):
        for schedule in ("*/5 * * * *", "* * * * *", "@every 5m"):
            done = self.check(f"name: a\nschedule: {schedule}  # often\n", code=2)
            self.assertRegex(done.stderr, f"starts with [{schedule[0]}].* needs quotes")
        swallowed = "name: a\ntasks:\n  - name: b\n    command: 'true\n  - name: c\n"
        self.assertIn("a quote is not closed", self.check(swallowed, code=2).stderr)

    def test_a_date_that_does_not_exist_is_refused(self):
        done = self.troupe("tasks", "runs", "--from", "2026-02-31T00:00:00Z", code=2)
        self.assertIn("is not a time", done.stderr)


class Units(CommandCase):
    """Job files and commands share one syntax for durations, sizes and times."""

    def refusal(self, line):
        return self.troupe(*line.split(), code=2).stderr

    def test_a_job_file_takes_fractions_and_times(self):
        for typed, stored in (("@every 1.5h", "@every 5400s"),
                              ("@at 2100-01-01T02:00:00+02:00", "@at 4102444800000")):
            self.define("units", {"name": "a", "timeout": "1.5m"}, schedule=typed)
            shown = self.troupe("--json", "tasks", "show", "units").stdout
            self.assertIn(stored, shown)
            self.assertIn("90000", shown)

    def test_topics(self):
        self.troupe("topic", "publish", "t", "a")
        self.troupe("topic", "configure", "t", "--max-age", "1.5h", "--max-bytes", "1MiB")
        retention = self.json("topic", "stats", "t")["retention"]
        self.assertEqual((retention["max_age_ms"], retention["max_bytes"]), (5_400_000, 1 << 20))
        for time, offset in (("2100-01-01T02:00:00+02:00", 1), ("2020-01-01T00:00:00.000Z", 0)):
            moved = self.json("topic", "seek", "t", time, "--group", "g", "--create")
            self.assertEqual(moved["offset"], offset)

    def test_ttls_and_quotas(self):
        self.troupe("create", "-t", "5s", "/accepted")
        self.troupe("create", "-t", "1.5h", "/unit")
        self.troupe("create", "-t", "5400000", "/bare")
        self.troupe("backup", "save", "saved")
        for path in ("/unit", "/bare"):
            exported = self.troupe("tree-export", path, "--from", "saved").stdout
            self.assertEqual(json.loads(exported)["ttl_ms"], 5_400_000)
        self.troupe("create", "/limited")
        self.troupe("quota-set", "/limited", "-b", "1.5KiB", "-B", "4096")
        self.assertIn("bytes=1536=;byteHardLimit=4096", self.troupe("quota", "/limited").stdout)
        self.troupe("quota-set", "/limited", "-b", "-1")
        self.assertIn("bytes=-1=;byteHardLimit=4096", self.troupe("quota", "/limited").stdout)
        self.troupe("quota-set", "/limited", "-b", "10", "-B", "-2")
        self.assertIn("bytes=10", self.troupe("quota", "/limited").stdout)
        self.assertNotIn("4096", self.troupe("quota", "/limited").stdout)
        for negative in ("-1", "-2", "-1s"):
            self.troupe("lock", "unlimited", "--wait", negative, "--", "true")

    def test_an_error_names_the_option_the_text_and_the_form(self):
        for line, expected in (
                ("topic configure t --max-bytes 1MB", '--max-bytes: "1MB" .* did you mean 1MiB'),
                ("topic configure t --max-bytes -1", '--max-bytes: "-1" .* negative.* 64MiB'),
                ("queue put q a --ttl nan", '--ttl: "nan" is not a duration.* 1h30m'),
                ("queue put q a --ttl 4000d", '--ttl: "4000d" is out of range.* ten years'),
                ("create -t 0s /a", '--ttl: "0s" is out of range.* 1ms'),
                ("--timeout 1e30 ls", '--timeout: "1e30" is too large'),
                ("topic seek t 2026-11-22 --group g", 'TO: "2026-11-22" is not a time.* zone'),
                ("tasks runs --until noon", '--until: "noon" is not a time.* zone')):
            self.assertRegex(self.refusal(line), expected)

    def test_max_wait_leaves_the_run_active(self):
        self.define("unserved", {"name": "a"})
        words = ("tasks", "run", "unserved", "--key", "1", "--max-wait")
        self.assertEqual(self.json(*words, "50ms", code=3)["state"], "active")
        self.troupe("tasks", "succeed", "unserved", "1", "a")
        self.troupe(*words, "1h")


if __name__ == "__main__":
    main()
