#!/usr/bin/python3
"""Every member shows the findings of the whole ensemble, with the names that a caller may read."""

import os
import pty
import signal
import subprocess
import unittest

from support import servers
from support.access import ANONYMOUS, Access
from support.case import main
from support.doctor import SLOW_SYNC
from support.ensemble import Ensemble
from support.machine_faults import Clocks
from support.secure import environment
from support.servers import wait_until


class FindingsCase(unittest.TestCase):

    def setUp(self):
        self.ensemble = Ensemble(settings=[f"log.slow_sync={SLOW_SYNC}", "tree.enforce_quota=true"])
        self.addCleanup(self.ensemble.remove)
        self.access = Access({number: (member.native_port, member.http_port)
                              for number, member in self.ensemble.members.items()})

    def start(self):
        self.leader = self.ensemble.start_all()
        self.follower, self.third = set(self.ensemble.members) - {self.leader}

    def call(self, component, method, /, **parameters):
        return self.access.api(member=self.follower).call(component, method, **parameters).ok()

    def page(self, path, member, token=None):
        return self.access.api(token, member).page(path).ok()

    def findings(self, token=None):
        health = self.page("/health", self.follower, token).json
        return {found["name"]: found for found in health["ensemble_findings"]}

    def expect(self, name, text, token=None):
        wait_until(lambda: self.findings(token).get(name, {}).get("message", "").endswith(text),
                   f"{name} to end with {text!r}", 40, 0.1)

    def run_job(self, name, **keys):
        task = {"name": "t", "command": "false", "max_attempts": 1}
        self.call("tasks", "define_job", job={"name": name, "tasks": [task], **keys})
        self.access.troupe("tasks", "run", name)

    def register(self, service):
        self.call("services", "register", service=service, id="a", address="127.0.0.1", port=1,
                  ttl_ms=600_000)


class Teams(FindingsCase):

    def test_a_follower_shows_the_trouble_of_the_ensemble(self):
        self.start()
        for team in ("ann", "bob"):
            self.register(f"{team}-web")
            self.call("services", "drain", service=f"{team}-web", id="a")
            self.run_job(f"{team}-etl")
        self.access.troupe("create", "/bob-data", "x" * 90)
        self.access.troupe("quota-set", "/bob-data", "--hard-bytes", "100")
        self.access.enable()
        ann = self.access.add_user("ann", "read /troupe/tasks/jobs/ann-*",
                                   "read /troupe/services/ann-*")
        with self.access.background("worker", "--shell"):
            self.expect("scheduler_runs_failed", "2; ann-etl, bob-etl")
        self.check_names(ann)
        self.check_metrics()
        self.check_doctor()
        self.check_failed_member()

    def check_names(self, ann):
        self.expect("scheduler_runs_failed", "2; ann-etl", ann)
        self.expect("discovery_service_down", "2; ann-web (1 unavailable)", ann)
        self.expect("discovery_service_down", ": 2", ANONYMOUS)
        failed = self.findings(ann)["scheduler_runs_failed"]
        self.assertEqual((failed["mount"], failed["more_objects"]), ("/troupe/tasks", 1))
        self.assertIn("`troupe tasks runs JOB --state failed`", str(failed))
        self.assertEqual(failed["objects"], [{
            "name": "ann-etl", "path": "/troupe/tasks/jobs/ann-etl",
            "text": "The job ann-etl has failed."}])
        self.expect("quota_nearly_full", "/bob-data (90 of 100 bytes)")
        for member in (self.leader, self.follower):
            for path in ("/health", "/health/ready", "/metrics"):
                self.assertNotIn(b"bob-", self.page(path, member, ann).body)
                self.assertNotRegex(self.page(path, member, ANONYMOUS).body, b"ann-|bob-")

    def check_metrics(self):
        token = self.access.add_user("prometheus", "read /troupe/tasks/jobs",
                                     "read /zookeeper/quota")
        text = self.page("/metrics", self.leader, token).body.decode()
        self.assertRegex(text, r'scheduler_job_failing\{.*job_name="bob-etl"} 1')
        self.assertRegex(text, r'troupe_quota_used\{.*quota="/bob-data",resource="bytes"} 90')
        # Otherwise an alert would fire once for each member.
        text = self.page("/metrics", self.follower, token).body.decode()
        self.assertNotRegex(text, r"troupe_quota_used\{|troupe_health_finding\{component.*} 1")
        self.assertRegex(text, r"troupe_rpc_recipe_calls_total\{.*} [1-9]")
        self.access.troupe("quota-remove", "/bob-data")
        self.assertNotIn(b"bob-data", self.page("/metrics", self.leader, token).body)

    def check_doctor(self):
        words = ["doctor", "--ignore", "disk"]
        self.assertRegex(self.access.troupe(*words).stdout,
                         "(?s)^OK: the servers are healthy, but this needs attention: "
                         ".*The job ann-etl has failed. The job bob-etl has failed.")
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        self.addCleanup(os.close, terminal)
        subprocess.run([servers.troupe_program(), *words], stdout=terminal, check=True, timeout=30,
                       env=environment(self.access.variables()))
        self.assertRegex(os.read(screen, 4096), rb"^\S*ATTENTION\S*: ")

    def check_failed_member(self):
        self.ensemble.end(self.third)
        self.expect("voter_missing", f"has no link to member {self.leader}")
        findings = self.findings()
        self.assertEqual(findings["voter_missing"]["members"], [self.third])
        self.assertNotIn("link_down", findings)


class Jobs(FindingsCase):

    def test_a_cancelled_run_leaves_a_job_failing(self):
        self.start()
        self.run_job("etl")
        with self.access.background("worker", "--shell") as worker:
            self.expect("scheduler_runs_failed", "1; etl")
            worker.terminate()
            worker.wait()
        self.access.troupe("tasks", "run", "etl", "--key", "second")
        self.access.troupe("tasks", "cancel", "etl", "k-second")
        self.assertIn("failing", self.access.troupe("tasks", "jobs").stdout)

    def test_replaced_and_overdue_runs_outlast_a_leader(self):
        self.start()
        self.run_job("late", sla_ms=100)
        self.run_job("slow", schedule="@every 1s", overlap="replace")
        self.expect("scheduler_sla_missed", "1; late")
        self.ensemble.end(self.leader)
        wait_until(lambda: "voter_missing" in str(
            self.access.api(member=self.follower).page("/health").json), "a new leader", 40, 0.1)
        wait_until(self.access.api(member=self.follower).serves, "the API")
        self.expect("scheduler_sla_missed", "1; late")
        self.expect("scheduler_runs_replaced", "1; slow")


class Waits(FindingsCase):

    def restart_later(self, clocks, seconds):
        self.ensemble.wait_until_durable()
        for member in self.ensemble.running:
            self.ensemble.end(member)
        clocks.set(seconds, *self.ensemble.members)  # A downtime counts as elapsed time.
        self.start()

    def test_work_behind_a_worker_or_consumer_that_hangs(self):
        clocks = Clocks(self.ensemble)
        self.start()
        self.call("queues", "put", queue="ordered", messages=[{"data": "x", "group": "g"}] * 2)
        self.call("queues", "take", queue="ordered", visibility_ms=3_600_000)
        self.call("queues", "put", queue="last", messages=[{"data": "x"}])
        taken = self.call("queues", "take", queue="last", visibility_ms=120_000).json["messages"]
        self.call("queues", "extend", queue="last", receipt=taken[0]["receipt"],
                  visibility_ms=3_600_000)
        self.call("topics", "publish", topic="orders", messages=[{"data": "x"}])
        for group, offset in (("billing", 0), ("current", 1)):
            self.call("topics", "seek", topic="orders", group=group, to=str(offset), create=True)
        self.call("triggers", "define", name="full", path="/a", queue="full", max_attempts=0)
        self.access.troupe("create", "/troupe/queues/full")
        self.access.troupe("quota-set", "/troupe/queues/full", "--hard-bytes", "1")
        self.access.troupe("create", "/a")
        # This worker has one slot, and never reports.
        self.run_job("hung")
        session = self.access.api().session(40_000)
        session.put("/tree/troupe/tasks/workers/w?ephemeral", b"features: only-commands").ok()
        wait_until(lambda: "hung" in self.access.troupe(
            "ls", "/troupe/tasks/inbox/w", code=None).stdout, "the assignment", poll_s=0.1)
        self.run_job("etl")
        self.restart_later(clocks, 1200)

        self.expect("queue_unconsumed", "1; ordered (1 blocked)")
        # The message of "ordered" is within the visibility timeout of its take.
        wait_until(lambda: ": 1; last" in self.findings().get("queue_message_held", {}).get(
            "message", ""), "the finding of the held message", 40, 0.1)
        self.expect("topic_groups_stalled", "1; orders (billing)")
        self.expect("trigger_backlog", "1; full (1 pending event)")
        self.expect("scheduler_tasks_stalled", "1; etl (no slot is free)")

    def test_work_that_has_waited_for_twenty_minutes(self):
        clocks = Clocks(self.ensemble)
        self.start()
        self.run_job("etl", sla_ms=60_000)
        self.register("retired")
        self.call("services", "deregister", service="retired", id="a")
        self.access.troupe("service", "register", "web", "127.0.0.1:1", "--", "false", code=1)
        for queue in ("mail", "busy"):
            self.call("queues", "put", queue=queue, messages=[{"data": "x"}] * 2)
        self.call("queues", "take", queue="busy", visibility_ms=3_600_000)
        self.call("groups", "configure", group="crawlers", partitions=2, settle_ms=0)
        for member in ("ann", "bob"):
            session = self.access.api().session(40_000)
            session.call("groups", "join", group="crawlers", member=member).ok()
        self.restart_later(clocks, 1200)

        self.expect("group_partitions_unreleased", "1; crawlers (ann holds partition 1)")
        self.expect("queue_unconsumed", "2; busy (1 ready), mail (2 ready)")
        self.expect("discovery_service_down", "1; web (no instances)")
        self.expect("scheduler_no_worker", "1; etl (there is no worker: a task with a command "
                                           "needs `troupe worker --shell`)")
        self.expect("scheduler_sla_missed", "1; etl")
        self.access.troupe("setacl", "/troupe/services/web", "ip:127.0.0.1:cdrwa")
        self.expect("discovery_service_down", ": 1")

        self.call("groups", "remove", group="crawlers", member="ann")
        for queue in ("mail", "busy"):
            self.call("queues", "take", queue=queue)
        self.register("web")
        self.access.troupe("tasks", "pause", "etl")
        wait_until(lambda: [name for name, found in self.findings().items()
                            if found["check"] == "recipe"] == ["scheduler_sla_missed"],
                   "the other findings to end", 40, 0.1)

    def test_a_member_that_hangs_does_not_fail_the_health_of_another(self):
        self.start()
        self.ensemble.send(self.third, signal.SIGSTOP)

        def is_reported():
            return any(found["members"] == [self.third] for found in self.findings().values()
                       if found["check"] != "disk")
        wait_until(is_reported, "a finding about the member", 40, 0.1)
        self.ensemble.send(self.third, signal.SIGCONT)
        wait_until(lambda: not is_reported(), "the finding to end", 40, 0.1)


if __name__ == "__main__":
    main()
