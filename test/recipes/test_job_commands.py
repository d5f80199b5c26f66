#!/usr/bin/python3
"""`troupe check` for job files, and the `tasks` commands that need no worker."""

import datetime
import json
import signal
import subprocess
import zoneinfo

from support.api import Api
from support.case import main
from support.commands import CommandCase
from support.ensemble import Ensemble
from support.ports import free_port
from support.servers import troupe_program, wait_until

JOB = """name: etl
schedule: "0 3 * * *"
timezone: Europe/Berlin
tasks:
  - { name: fetch, command: "echo 42", timeout: 5m, max_attempts: 5 }
  - { name: pack, command: "./pack.sh", depends_on: fetch }
"""


class JobCommands(CommandCase):
    http_port = free_port()
    options = {"http.listen": f"127.0.0.1:{http_port}"}

    def check(self, text, *options, code=0):
        (self.home / "job.yaml").write_text(text)
        self.environment["TROUPE_SERVER"] = "127.0.0.1:1"
        return self.troupe("check", "job.yaml", *options, code=code)

    def test_check_prints_the_next_fire_times_without_a_server(self):
        self.assertIn("03:00:00 Europe/Berlin", self.check(JOB).stdout)
        times = [datetime.datetime.fromisoformat(each)
                 for each in self.json("check", "job.yaml")["next_fire_times"]]
        self.assertEqual([each.astimezone(zoneinfo.ZoneInfo("Europe/Berlin")).hour
                          for each in times], [3] * 5)
        self.assertEqual(times, sorted(set(times)))

    def test_check_names_what_the_server_would_refuse(self):
        for old, new, message in (("depends_on: fetch", "depends_on: fech", '"fech"'),
                                  ("Europe/Berlin", "Europe/Berlim", "Europe/Berlim"),
                                  ("Europe/Berlin", "Canada", "group of time zones"),
                                  ("0 3 * * *", "0 25 * * *", "25"),
                                  ("5m", "300", "job.yaml:5:")):
            self.assertIn(message, self.check(JOB.replace(old, new), code=2).stderr)
        self.assertIn("never fires", self.check(JOB.replace("* * *", "31 2 *"), code=2).stderr)

    def test_check_warns_of_a_fan_out_that_can_exceed_a_limit(self):
        job = "name: wide\ntasks:\n  - { name: list }\n" + "".join(
            f"  - {{ name: e{i}, depends_on: list, for_each: list, max_items: 1000 }}\n"
            for i in range(10))
        for output in (self.troupe("tasks", "define", "-", stdin=job).stderr,
                       self.check(job).stdout):
            self.assertIn("10011 tasks in one run, but the limit is 10000", output)
            self.assertIn("from the items of list, but the limit is 2000", output)
        self.assertNotIn("warning", self.check(job.replace("1000", "200")).stdout)

    def test_check_refuses_set_for_a_job_file(self):
        self.assertIn("--set applies only to a deployment file",
                      self.check(JOB, "--set", "name=other", code=2).stderr)

    def test_wait_names_pauses_and_full_pools(self):
        self.define("held", {"name": "a", "pool": "db"})
        self.troupe("tasks", "pause", "held")
        self.addCleanup(self.troupe, "tasks", "resume", "--all")
        waiter = self.enterContext(subprocess.Popen(
            [troupe_program(), "tasks", "run", "held", "--key", "1", "--wait"],
            stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, env=self.environment))
        self.addCleanup(waiter.kill)
        self.read_until(waiter.stderr.fileno(), "waiting: the job is paused")
        for command, reason in (("pool db --limit 0", "the pool db is full (limit 0)"),
                                ("pool db --limit 1 --pause", "the pool db is paused"),
                                ("pause --all", "all jobs are paused")):
            self.troupe("tasks", *command.split())
            self.read_until(waiter.stderr.fileno(), reason)
        self.troupe("tasks", "cancel", "held", "1")
        self.assertEqual(waiter.wait(60), 1)

    def test_rerun_waits_and_ctrl_c_leaves_the_run_active(self):
        self.define("left", {"name": "a"})
        for words, advice in (("run left --key 1", "troupe tasks run left --key 1 --wait"),
                              ("rerun left 1", "troupe tasks explain left k-1")):
            waiter = self.enterContext(subprocess.Popen(
                [troupe_program(), "tasks", *words.split(), "--wait"], stdout=subprocess.DEVNULL,
                stderr=subprocess.PIPE, env=self.environment,
                preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)))
            self.addCleanup(waiter.kill)
            self.read_until(waiter.stderr.fileno(), "a READY")
            waiter.send_signal(signal.SIGINT)
            self.assertEqual(waiter.wait(60), -signal.SIGINT)
            self.assertIn(f"{advice}`, or stop it with `troupe tasks cancel left k-1`",
                          waiter.stderr.read().decode())
            self.assertEqual(self.json("tasks", "explain", "left", "1")["run"]["state"], "active")
            self.troupe("tasks", "cancel", "left", "1")

    def test_check_reads_stdin(self):
        for name in ("-", "/dev/stdin"):
            self.assertIn("ok, job etl", self.troupe("check", name, stdin=JOB).stdout)

    def test_a_mistyped_command_line_gets_a_hint(self):
        self.assertIn('did you mean "explain"', self.troupe("tasks", "explian", "a", code=2).stderr)
        self.assertIn("after `--`", self.troupe("lock", "backup", "echo", "hi", code=2).stderr)

    def test_define_reads_stdin(self):
        self.assertEqual(self.troupe("tasks", "define", "-", stdin=JOB).stdout, "1\n")
        shown = self.troupe("tasks", "show", "etl").stdout
        self.assertIn("command: echo 42", shown)
        self.assertNotRegex(shown, r"(?m)^[ -]*[a-z]+[A-Z]\w*:")
        self.assertEqual(self.troupe("tasks", "define", "-", stdin=shown).stdout, "1\n")
        self.assertIn("stdin:1:1", self.troupe("tasks", "define", "-", stdin="a: 1", code=2).stderr)
        self.assertIn("cannot be read", self.troupe("tasks", "define", ".", code=2).stderr)

    def test_define_reads_the_json_of_show(self):
        self.define("shown", {"name": "a", "payload_base64": "/wA=", "timeout": "5m",
                              "command": "a\t\x1b\x7f\u2028 é\n", "resources": {"cpu": 2}},
                    overlap="forbid", env={"A": "null"})
        self.assertEqual(self.json("tasks", "show", "shown")["job"]["tasks"][0]["payload_base64"],
                         "/wA=")
        shown = self.troupe("tasks", "show", "shown", "--json").stdout
        self.assertEqual(self.troupe("tasks", "define", "-", stdin=shown).stdout, "1\n")
        self.assertIn("ok, job shown", self.check(shown).stdout)
        self.assertIn("not base64", self.check(shown.replace("/wA=", "?"), code=2).stderr)

    def test_a_large_definition_gets_a_stated_limit(self):
        def job(size):
            return {"name": "large",
                    "tasks": [{"name": f"t{i}", "command": "x" * size} for i in range(1000)]}

        self.troupe("tasks", "define", "-", stdin=json.dumps(job(700)))
        text = json.dumps(job(1000))
        for done in (self.troupe("tasks", "define", "-", stdin=text, code=3),
                     self.check(text, code=2)):
            self.assertIn("the limit is 1048575; move long commands", done.stderr)
        for method in ("check_job", "define_job"):
            response = Api(self.http_port).call("tasks", method, job=job(1000))
            self.assertIn("the limit is 1048575", str(response.body))

    def test_the_aliases_of_all_documents_count_together(self):
        aliases = f"x-a: &a {'x' * 40_000}\nx-b: [{'*a,' * 100}]\n"
        jobs = [f"---\nname: j{i}\ntasks: [{{name: a}}]\n{aliases}" for i in range(20)]
        self.check("".join(jobs[:10]))
        self.assertIn("use fewer aliases", self.check("".join(jobs), code=2).stderr)

    def test_empty_lines_are_not_read_again_for_each_document(self):
        jobs = "".join(f"---\nname: j{i}\ntasks: [{{name: a}}]\n" for i in range(1000))
        text = "\n" * 2_000_000 + jobs.replace("j999", "j0")
        self.assertIn("job.yaml:2002999: error: the job j0 is also defined in job.yaml:2000002",
                      self.check(text, code=2).stderr)
        self.assertIn("stopped after 10", self.check(jobs.replace("a}", "a"), code=2).stderr)

    def test_a_run_is_found_by_its_key(self):
        self.define("keyed", {"name": "a"})
        for key in ("first", "k-odd", "20260101T000000Z"):
            self.troupe("tasks", "run", "keyed", "--key", key)
            self.assertEqual(self.json("tasks", "explain", "keyed", key)["run"]["name"], f"k-{key}")
        self.assertIn("waiting to be assigned",
                      self.troupe("tasks", "result", "keyed", "first", "a", code=3).stderr)
        self.assertIn("no such task",
                      self.troupe("tasks", "result", "keyed", "first", "b", code=3).stderr)
        self.troupe("tasks", "cancel", "keyed", "first")
        done = self.troupe("tasks", "run", "keyed", "--key", "first", "--wait", code=3)
        self.assertIn("cancelled", done.stderr)

    def test_explain_has_readable_times_and_the_original_text(self):
        self.define("timed", {"name": "a"})
        self.troupe("tasks", "run", "timed", "--key", "1")
        self.assertRegex(self.troupe("tasks", "explain", "timed", "1").stdout,
                         r"^run k-1 ACTIVE due=20\d\d-\d\d-\d\dT\S+Z .* ended=- ")
        fields = self.json("tasks", "explain", "timed", "1")
        self.assertIn(f"due={fields['run']['due_ms']} ", fields["explanation"])
        self.assertEqual(fields["tasks"][0]["state"], "ready")

    def test_the_shell_completes_subcommands_and_jobs(self):
        self.define("completed", {"name": "a"})
        self.expect_completion("tasks exp", "explain")
        self.expect_completion("tasks explain compl", "completed")


class StopWithoutQuorum(CommandCase):

    def test_a_leader_with_an_open_decision_stops_cleanly(self):
        ensemble = Ensemble()
        self.addCleanup(ensemble.remove)
        leader = ensemble.start_all()
        self.environment["TROUPE_SERVER"] = f"127.0.0.1:{ensemble.native_ports[leader]}"
        self.define("often", {"name": "a"}, schedule="* * * * * *")
        for follower in set(ensemble.running) - {leader}:
            ensemble.send(follower, signal.SIGSTOP)
        wait_until(lambda: ensemble.facts(leader, "tasks")["decisions_open"] != "0", "a decision")
        self.assertEqual(ensemble.end(leader, signal.SIGTERM), 0, ensemble.tails())


if __name__ == "__main__":
    main()
