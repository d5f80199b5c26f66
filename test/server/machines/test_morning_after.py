#!/usr/bin/python3
"""A nightly run fails during a leader change, is announced, and is repaired a day later."""

import base64
import datetime
import errno
import json
import os
import pathlib
import subprocess
import tempfile
import time
import unittest
import zoneinfo

from support import servers
from support.api import Api
from support.case import main
from support.ensemble import Ensemble
from support.machine_faults import Clocks
from support.secure import environment, run_troupe
from support.servers import wait_until
from support.webhooks import Receiver

DEADLINE_S = 60
POLL_S = 0.2
HOUR = datetime.timedelta(hours=1)
SECRET = "correct-horse-battery-staple"
# In UTC, this is still the day before.
NIGHT = datetime.datetime(datetime.date.today().year + 1, 1, 12, 0, 30,
                          tzinfo=zoneinfo.ZoneInfo("Europe/Berlin"))
RUN = NIGHT.astimezone(datetime.timezone.utc).strftime("%Y%m%dT%H%M%SZ")

# Both tasks print the secret. They run in the worker's directory, where `trace` records them.
ETL = """\
name: etl
schedule: "30 0 * * *"
timezone: Europe/Berlin
skip_dates: [ 01-13 ]
env: {{ STAGE: prod }}
secrets: [ DB_PASSWORD ]
on_failure: {{ webhook: "{webhook}" }}
tasks:
  - name: extract
    command: |
      echo "extract $STAGE $TROUPE_DATE $DB_PASSWORD" >> trace
      echo "rows from db://etl:$DB_PASSWORD@host"
      echo rows > "$TROUPE_RESULT_FILE"
  - name: load
    depends_on: extract
    max_attempts: 1
    command: |
      {load}
"""
BROKEN = 'echo broken >> trace; cat gate; echo "login refused for $DB_PASSWORD" >&2; exit 1'
CORRECTED = 'echo "corrected $TROUPE_DATE" >> trace; echo "loaded $(cat "$TROUPE_UPSTREAM_DIR"/*)"'
CLEANUP = 'name: cleanup\ntasks: [ { name: sweep, command: "true" } ]\n'


def decoded(export):
    """The data of all znodes in the output of `troupe tree-export`."""
    nodes = map(json.loads, export.splitlines())
    return b"".join(base64.b64decode(node["data_base64"]) if "data_base64" in node
                    else (node.get("data") or "").encode() for node in nodes)


class MorningAfter(unittest.TestCase):

    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.receiver = Receiver()
        self.addCleanup(self.receiver.close)
        self.ensemble = Ensemble(settings=[f"triggers.webhook_hosts={self.receiver.host}"])
        self.addCleanup(self.ensemble.remove)
        self.clocks = Clocks(self.ensemble)
        self.addresses = ",".join(f"127.0.0.1:{port}"
                                  for port in self.ensemble.native_ports.values())
        for folder in ("jobs", "secrets"):
            (self.home / folder).mkdir()
        (self.home / "secrets/DB_PASSWORD").write_text(SECRET + "\n")
        (self.home / "jobs/cleanup.yaml").write_text(CLEANUP)
        os.mkfifo(self.home / "gate")

    def troupe(self, *words, **options):
        done = run_troupe(*words, variables={"TROUPE_SERVER": self.addresses}, cwd=self.home,
                          **options)
        self.assertNotIn(SECRET, done.stdout + done.stderr, words)
        return done.stdout

    def call(self, method, **parameters):
        """Retries while the recipe starts on a new leader."""
        def answer():
            api = Api(self.ensemble.members[self.ensemble.wait()].http_port)
            response = api.call("tasks", method, **parameters)
            return response.status != 503 and response
        response = wait_until(answer, method, DEADLINE_S, POLL_S).ok()
        self.assertNotIn(SECRET.encode(), response.body, method)
        return response.json

    def runs(self, job):
        return {run["run"]: run for run in self.call("list_runs", job=job)["runs"]}

    def wait(self, condition, what):
        try:
            return wait_until(condition, what, DEADLINE_S, POLL_S)
        except AssertionError as error:
            output = "".join(path.read_text() for path in self.home.glob("worker.out"))
            raise AssertionError(f"{error}\n{output}\n{self.ensemble.tails()}") from None

    def restart_at(self, moment):
        """A downtime of less than a day counts as elapsed time, unlike a step of the clocks."""
        for member in self.ensemble.running:
            self.ensemble.end(member)
        self.clocks.set(round(moment.timestamp() - time.time()), *self.ensemble.members)
        self.ensemble.start_all()
        # The next downtime counts from the last write.
        self.troupe("create", f"/up-at-{moment:%d-%H%M}")
        self.ensemble.wait_until_durable()

    def apply(self, load):
        (self.home / "jobs/etl.yaml").write_text(ETL.format(webhook=self.receiver.url, load=load))
        self.troupe("tasks", "apply", "jobs")

    def start_worker(self):
        with open(self.home / "worker.out", "ab") as output:
            worker = subprocess.Popen(
                [servers.troupe_program(), "worker", "--shell", "--secrets-dir", "secrets",
                 "--log-dir", "task-logs"], cwd=self.home, stdin=subprocess.DEVNULL, stdout=output,
                stderr=output, env=environment({"TROUPE_SERVER": self.addresses}))
        self.addCleanup(worker.wait)
        self.addCleanup(worker.kill)
        return worker

    def hold_gate(self):
        """Returns the FIFO once `load` reads from it. The task goes on when it is closed."""
        try:
            return os.fdopen(os.open(self.home / "gate", os.O_WRONLY | os.O_NONBLOCK), "wb")
        except OSError as error:
            if error.errno != errno.ENXIO:
                raise
            return None

    def findings_about_the_job(self):
        findings = json.loads(self.troupe("--json", "doctor", code=None))["findings"]
        return [finding for finding in findings
                if finding.get("name") == "scheduler_runs_failed" and "etl" in json.dumps(finding)]

    def job_metric(self, name):
        text = self.ensemble.http(self.ensemble.wait()).get("/metrics")[2]
        return next((float(line.split()[-1]) for line in text.splitlines()
                     if line.startswith(name + "{") and '"etl"' in line), None)

    def check_failure_is_visible(self):
        self.wait(self.findings_about_the_job, "doctor to name the job")
        self.wait(lambda: self.job_metric("scheduler_job_failing") == 1, "the job's metric")
        self.assertIn(RUN, self.troupe("tasks", "runs", "--state", "failed"))

    def evening(self):
        self.restart_at(NIGHT - 6 * HOUR)
        self.apply(BROKEN)
        self.assertEqual([job["job"] for job in self.call("list_jobs")["jobs"]], ["cleanup", "etl"])

    def night(self):
        self.restart_at(NIGHT - datetime.timedelta(seconds=2))
        worker = self.start_worker()
        with self.wait(self.hold_gate, "the second task"):
            leader = self.ensemble.wait()
            self.ensemble.end(leader)
        self.wait(lambda: self.receiver.posts, "the webhook")
        event = self.receiver.posts[0].event
        self.assertEqual((event["job"], event["run"]), ("etl", RUN))
        self.assertEqual([task["task"] for task in event["failed_tasks"]], ["load"])
        self.assertIn("login refused for", event["failed_tasks"][0]["log"])
        self.ensemble.start_all()
        self.check_failure_is_visible()
        for key in ("older", "newer"):
            self.troupe("tasks", "run", "cleanup", "--key", key, "--wait")
        worker.terminate()
        worker.wait(DEADLINE_S)

    def next_day(self):
        self.restart_at(NIGHT + 13 * HOUR)
        self.restart_at(NIGHT + 26 * HOUR)
        # This shows that the scheduler has counted the time.
        self.wait(lambda: self.runs("cleanup")["k-older"]["archived"], "a run in the history")
        self.check_failure_is_visible()
        self.assertIn("login refused for", self.troupe("tasks", "logs", "etl", RUN, "load"))

        self.start_worker()
        self.apply(CORRECTED)
        self.troupe("tasks", "rerun", "etl", RUN, "--task", "load", "--latest")
        self.wait(lambda: self.runs("etl")[RUN]["state"] == "succeeded", "the repaired run")
        self.assertEqual(list(self.runs("etl")), [RUN])
        self.assertEqual(self.troupe("tasks", "result", "etl", RUN, "load"), "loaded rows\n")
        self.assertEqual((self.home / "trace").read_text().splitlines(), [
            f"extract prod {NIGHT:%F} {SECRET}", "broken", f"corrected {NIGHT:%F}"])
        self.wait(lambda: not self.findings_about_the_job(), "the finding's end")
        self.wait(lambda: (self.job_metric("scheduler_job_last_success_timestamp_seconds") or 0) >
                  (NIGHT + 25 * HOUR).timestamp(), "the time of the last success")
        self.assertEqual(len({post.headers["Idempotency-Key"] for post in self.receiver.posts}), 1)

    def check_secret_is_nowhere(self):
        """Each place must have the text around the secret, or the search would prove nothing."""
        self.troupe("backup", "save", "backup")
        self.ensemble.wait_until_durable()
        for member in self.ensemble.running:
            self.ensemble.end(member)

        def contents(*paths):
            return b"".join(path.read_bytes() for path in paths if path.is_file())
        places = {
            "the webhook": b"".join(post.body for post in self.receiver.posts),
            "the worker's logs": contents(self.home / "worker.out",
                                          *(self.home / "task-logs").rglob("*")),
            # A backup is compressed.
            "the backup": decoded(self.troupe("tree-export", "/troupe", "--from", "backup")),
            **{f"member {number}": contents(member.log_path, *member.data_dir.rglob("*"))
               for number, member in self.ensemble.members.items()}}
        for place, data in places.items():
            with self.subTest(place):
                self.assertTrue(b"login refused for " in data, "the task's error is missing")
                self.assertFalse(SECRET.encode() in data, "the secret is there")

    def test_a_failed_run_is_announced_and_repaired(self):
        self.evening()
        self.night()
        self.next_day()
        self.check_secret_is_nowhere()


if __name__ == "__main__":
    main()
