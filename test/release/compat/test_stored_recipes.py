#!/usr/bin/python3
"""The current program opens the data of releases 0.2.0 to 0.8.0, and answers as they did."""

import json
import shutil
import subprocess
import unittest

from support.answers import AGES, GENERATED, MESSAGES, comparable, offered
from support.case import main
from support.frozen_case import AdditionsCase, FrozenCase
from support.old_runs import STORIES, player_of
from support.release import (DEADLINE_S, FROZEN_0_2, FROZEN_0_3, FROZEN_0_4, FROZEN_0_5, FROZEN_0_6,
                             FROZEN_0_7, FROZEN_0_8, MIN_LEVEL, PROGRAM_LEVEL, Server,
                             assert_same_tree, dump_tree, expected_of, marked_level, missing_names,
                             report_task, task_counts)
from support.servers import troupe_program, wait_until
from support.webhooks import Receiver

WAIT_MS = 20_000


class Release020(FrozenCase):
    frozen = FROZEN_0_2

    def expected(self, name):
        return expected_of(self.frozen, name)

    def open(self, source="stored", at="time", log_in=True):
        self.server = Server(troupe_program(), self.frozen / "deployment.yaml",
                             self.expected("context")[at])
        if (tokens := self.expected("context").get("tokens")) and log_in:
            self.server.log_in(tokens["root"])
        if source.endswith(".backup"):
            for words in (["verify"], ["restore", "--data-dir", self.server.data_dir]):
                subprocess.run([troupe_program(), "backup", *words, self.frozen / source],
                               timeout=DEADLINE_S, check=True, stderr=subprocess.PIPE)
            self.assertEqual(marked_level(self.server.data_dir), MIN_LEVEL)
        else:
            shutil.copytree(self.frozen / source, self.server.data_dir)
        if source == "encrypted":
            self.server.encrypt()
        self.enterContext(self.server).wait_for_recipes()

    def replay_reads(self, *words):
        """Replays the HTTP reads whose path has one of the words."""
        self.replay([(request, frozen) for request, frozen in self.expected("reads")
                     if isinstance(request, list)
                     and any(word in request[1] for word in words)], MESSAGES | AGES)

    def assert_tree(self, frozen):
        actual = dump_tree(self.server)
        # Each new leader writes to a service's znode, in release 0.2.0 too.
        for field in ("version", "mzxid", "mtime"):
            for tree in (actual, frozen):
                del tree["/troupe/services/web"]["stat"][field]
        # Release 0.2.0 counted `.sdk` among the services.
        for tree in (actual, frozen):
            del tree["/troupe/services"]["stat"]["numChildren"]
        assert_same_tree(self, actual, frozen)

    def release_held_runs(self):
        """A restore holds the unfinished runs of every release."""
        jobs = self.call("tasks", "list_jobs")["jobs"]
        self.assertTrue(any(job["held_fire_times"] for job in jobs))
        self.server.run("tasks", "release", "--all")

    def take(self, queue):
        messages = self.call("queues", "take", queue=queue, wait_ms=WAIT_MS)["messages"]
        return [message["data"] for message in messages]

    def test_znodes_and_answers_are_unchanged(self):
        self.open()
        self.assert_tree(self.expected("tree"))
        self.replay(self.expected("reads"), MESSAGES | AGES | {"feature_level"})
        self.assertEqual(marked_level(self.server.data_dir), PROGRAM_LEVEL)

    def test_sessions_tokens_and_receipts_continue_their_work(self):
        self.open()
        writes = self.expected("writes")
        # Before 0.8.0, a last retry ran alone even if no delivery had been lost.
        for request, frozen in writes:
            if request[1] == "/recipes/queues/take":
                for message in frozen["body"].get("messages", []):
                    if message.get("alone") and "returned the message" in message["reason"]:
                        message["alone"] = False
        self.replay(writes, MESSAGES | GENERATED)

    def test_a_retry_gets_the_first_result_and_changes_nothing(self):
        self.open()
        self.replay(self.expected("retries"))
        # The old records must also outlive a record and a snapshot of the current program.
        session = self.server.api.with_headers(self.expected("context")["session"])
        for api in (session, self.server.api):
            api.with_key("new").call("topics", "publish", topic="new", data="x").ok()
        self.server.run("backup", "save", self.server.data_dir.with_name("discarded"))
        self.server.stop()
        self.server.start().wait_for_recipes()
        self.replay(self.expected("retries"))
        self.replay_reads("/tree", "/queues", "/sync", "/config", "/tasks")

    def test_the_encrypted_directory_has_the_same_state(self):
        self.open("encrypted")
        marker = {"/app/marker": self.expected("context")["encrypted_marker"]}
        self.assert_tree(self.expected("tree") | marker)
        self.replay(self.expected("retries"))
        self.replay_reads("/tree", "/queues", "/config", "/tasks")

    def test_the_backup_restores(self):
        self.open("state.backup")
        self.release_held_runs()
        self.replay_reads("/tree", "/queues/peek", "/config/history",
                          "/sync/get_counter", "/tasks/describe_job", "/services/get")
        gap, = self.call("topics", "read", topic="live", offset=1, wait_ms=WAIT_MS)["messages"]
        self.assertIn("a restore has lost changes", gap["data"])
        group, = self.call("topics", "stats", topic="orders")["groups"]
        self.assertEqual((group["offset"], group["consumer"]), (1, ""))
        self.assertRegex(self.server.api.get("/tree/zookeeper/restores").ok().body.decode(),
                         r"source_time_ms=\d{13} ")
        self.assertEqual(int(self.server.json("status")["feature_level"]), PROGRAM_LEVEL)

    def test_stored_timers_fire(self):
        self.open(at="timers_due")
        for queue in ("delayed", "invisible"):
            self.assertEqual(self.take(queue), [queue])
        wait_until(lambda: self.call("queues", "stats", queue="expiring")["ready"] == 0,
                   "the TTL of the message")
        wait_until(lambda: self.call("topics", "stats", topic="brief")["messages"] == 0,
                   "the retention of the topic")
        # The instance's timer was due too, but a new leader restarts every TTL.
        self.assertEqual(self.call("services", "get", service="web", id="b")["state"], "draining")
        wait_until(lambda: self.call("tasks", "list_runs", job="timed")["runs"], "the fire time")

    def test_the_end_of_the_stored_session_releases_what_it_held(self):
        self.open()
        self.server.api.delete("/sessions", self.expected("context")["session"]).ok()
        self.assertEqual(self.take("bound"), ["bound"])
        self.assertEqual(self.server.api.claims("/troupe/locks/backup"), [])
        wait_until(lambda: self.call("groups", "describe", group="crawlers")["size"] == 0,
                   "the empty view")

    def test_rules_deliver_stored_and_new_events_without_a_gap(self):
        self.open()
        self.call("triggers", "resume", name="held")
        self.server.api.put("/tree/watched/b", b"after").ok()
        for name in ("live", "held"):
            wait_until(lambda: self.call("triggers", "describe", name=name)["done"] >= 2, name)
            events = [json.loads(message["data"])
                      for message in self.call("topics", "read", topic=name)["messages"]]
            self.assertEqual([event.get("data") for event in events], ["before", "after"])


class CorruptRecord(FrozenCase):
    """Release 0.2.0 has stored a record for each message in flight."""

    def test_a_session_releases_its_record_behind_a_corrupt_one(self) -> None:
        context = expected_of(FROZEN_0_2, "context")
        self.server = Server(troupe_program(), FROZEN_0_2 / "deployment.yaml", context["time"])
        self.server.options["tree.skip_acl"] = "true"
        shutil.copytree(FROZEN_0_2 / "stored", self.server.data_dir)
        self.enterContext(self.server).wait_for_recipes()
        self.server.connect().create("/troupe/queues/.sdk/data/queues/bound/in_flight/a", b"junk")
        self.server.api.delete("/sessions", context["session"]).ok()
        messages = self.call("queues", "take", queue="bound", wait_ms=WAIT_MS)["messages"]
        self.assertEqual([message["data"] for message in messages], ["bound"])


class Release030(Release020):
    """Access control is on. The reads and writes include users, task logs and more locks."""

    frozen = FROZEN_0_3

    def test_a_stored_token_expires(self):
        self.open(at="timers_due")
        tokens = self.expected("context")["tokens"]
        for purpose, status in (("billing", 200), ("expiring", 401)):
            login = {"Authorization": f"Bearer {tokens[purpose]}"}
            self.assertEqual(self.server.api.get("/tree/app/config", login).status, status)

    def test_stored_faults_and_notices_are_kept_and_end_with_the_upgrade(self):
        self.open("faulted", log_in=False)
        wait_until(lambda: not list(self.server.data_dir.glob("handler_fault.*")), "the notice")
        frozen = self.expected("quarantine")
        self.assertEqual(comparable(self.server.api.get("/tree/zookeeper/quarantine").ok().json,
                                    frozen), frozen)
        self.assertEqual(self.server.api.get("/quarantines").ok().json["quarantines"], [])
        self.call("config", "set", key="slow", data="[]")


class Release040(Release020):
    """The clock has stepped three times. The reads and writes include leases, teams and repairs."""

    frozen = FROZEN_0_4
    test_a_stored_token_expires = Release030.test_a_stored_token_expires

    def worker(self):
        return self.server.api.with_headers(self.expected("context")["session"])

    def test_a_job_and_a_worker_that_the_upgrade_changes_are_named(self):
        def findings():
            health = self.server.api.page("/health").json
            return {each["name"]: str(each) for each in health["ensemble_findings"]}

        self.open()
        for name, text in (("scheduler_jobs_changed_by_upgrade", "report (task "),
                           ("scheduler_worker_without_jobs", "w1 (takes")):
            wait_until(lambda: text in findings().get(name, ""), name, poll_s=0.1)

    def test_sessions_keep_their_users(self):
        self.open()
        sessions = self.server.api.get("/sessions").ok().json["sessions"]
        self.assertLessEqual({"user:root", "user:search"}, {each.get("user") for each in sessions})

    def test_a_lease_returns_only_its_overdue_messages(self):
        self.open(at="timers_due")
        self.assertEqual(self.take("leased") + self.take("leased"), ["2", "3"])
        self.assertEqual(self.call("queues", "stats", queue="leased")["in_flight"], 3)

    def test_active_failed_and_repaired_runs_finish(self):
        self.open()
        self.call("tasks", "rerun", job="report", run="k-failed")
        for run, tasks in (("k-active", ["send", "archive"]), ("k-failed", ["send", "archive"]),
                           ("k-repaired", ["count", "send", "archive"])):
            for task in tasks:
                report_task(self.worker(), f"report.{run}.{task}", "succeeded")
            summary = self.call("tasks", "describe_run", job="report", run=run)["summary"]
            self.assertEqual(summary["state"], "succeeded", run)

    def test_stored_runs_finish_in_the_order_of_their_graphs(self):
        self.open("runs.backup", log_in=False)
        self.release_held_runs()
        player = player_of(self.server, "new")
        for job in STORIES:
            with self.subTest(job):
                player.finish(job, "frozen")

    def test_stored_and_new_failures_are_announced_once(self):
        self.open()
        report_task(self.worker(), "report.k-active.send", "failed")
        self.assertEqual([json.loads(self.take("failures")[0])["run"] for _ in range(4)],
                         ["k-failed", "k-skipped", "k-repaired", "k-active"])
        self.assertEqual(self.server.api.call("queues", "put", queue="full-b", data="x").outcome,
                         (507, "quota_exceeded"))
        self.server.run("quota-remove", "/troupe/queues/full-*")
        self.call("triggers", "resume", name="on_failure:tasks:unheard")
        self.assertEqual([json.loads(data)["job"] for data in self.take("full-failures")],
                         ["unheard"])

    def test_an_interrupted_repair_or_cancellation_continues(self):
        for name, counts in self.expected("batches").items():
            with self.subTest(name):
                self.open(f"batches/{name}.backup", log_in=False)
                wait_until(lambda: task_counts(self.server.api, "large", "k-a") == counts,
                           f"the tasks {counts}", poll_s=0.1)


class Release050(Release040):
    """The same work at feature level 5."""

    frozen = FROZEN_0_5
    # Only release 0.4.0 has stored runs that were out of order.
    test_stored_runs_finish_in_the_order_of_their_graphs = None


class Additions050(AdditionsCase):
    """A restored directory with evicted and waiting runs, a receiver, and idle objects."""

    frozen = FROZEN_0_5

    def prepare(self) -> None:
        self.receiver = Receiver()
        self.addCleanup(self.receiver.close)
        (self.server.folder / "url").write_text(self.receiver.url)
        self.server.fill_in("URL_FILE", self.server.folder / "url")

    def await_event(self, field: str, value: str) -> None:
        wait_until(lambda: any(post.event.get(field) == value for post in self.receiver.posts),
                   f"an event whose {field} is {value}")

    def test_answers_are_unchanged(self) -> None:
        self.open()
        self.replay(self.context["reads"], MESSAGES | AGES | {"version"})

    def test_a_failure_reaches_its_receiver_and_the_waiting_run_starts(self) -> None:
        self.open()
        report_task(self.session, "solo.k-active.t", "failed")
        self.await_event("run", "k-active")
        report_task(self.session, "solo.k-waiting.t", "succeeded")

    def test_the_rule_of_a_retired_token_goes_on(self) -> None:
        self.open()
        self.call("triggers", "resume", name="search-rule")
        self.server.api.put("/tree/watched/b", b"after").ok()
        for data in ("before", "after"):
            self.await_event("data", data)

    def test_a_backfill_starts_the_held_fire_times_but_not_the_dismissed_one(self) -> None:
        def runs() -> set[str]:
            return {run["run"] for run in self.call("tasks", "list_runs", job="pay")["runs"]}

        self.open()
        self.call("tasks", "backfill", job="pay", max_active=3,
                  from_ms=(self.context["time"] - 4 * 3600) * 1000,
                  until_ms=self.context["time"] * 1000)
        wait_until(lambda: "20260601T113000Z" in runs(), "the last held fire time")
        self.assertEqual(runs(), {"20260601T103000Z", "20260601T113000Z"})

    def test_idle_objects_expire_and_semaphores_keep_their_size(self) -> None:
        paths = self.context["idle"]
        self.open(900, **{f"{path.split('/')[2]}.keep_idle": "1s" for path in paths})
        for path in paths:
            wait_until(lambda: self.server.api.get(f"/tree{path}").status == 404,
                       f"the removal of {path}", poll_s=0.1)
        for path in ("/troupe/locks/expired/pool", "/troupe/locks/idle/pool"):
            self.session.call("locks", "acquire_permits", path=path, count=1).ok()
            self.assertEqual(self.server.api.get(f"/tree{path}").ok().body, b"3")


class Release060(Release050):
    """The same work at feature level 6."""

    frozen = FROZEN_0_6


class Additions060(AdditionsCase):
    """Indexed runs, unconfirmed stops, a fixed group, and idle data under quotas."""

    frozen = FROZEN_0_6

    def test_answers_are_unchanged(self) -> None:
        self.open()
        self.replay(self.context["reads"], MESSAGES | AGES | {"version", "feature_level"})
        self.replay(self.context["writes"], MESSAGES | GENERATED)

    def test_indexed_runs_finish_by_priority_or_in_line(self) -> None:
        self.open()
        priorities = self.context["priorities"]
        keys = self.finish_runs("backlog", len(priorities) + 2)
        self.assertEqual(set(keys), {*priorities, "old-0", "old-1"})
        self.assertEqual([priorities[key] for key in keys if key in priorities],
                         sorted(priorities.values(), reverse=True))
        self.assertEqual(self.finish_runs("line", 3), ["c", "b", "a"])

    def test_a_retry_and_a_run_wait_until_the_stored_stops_are_confirmed(self) -> None:
        self.open()
        self.assertTrue(self.call("tasks", "describe_run", job="deleted",
                                  run="k-b")["summary"]["waiting"])
        self.assertEqual(task_counts(self.server.api, "slow", "k-a"), {"cancelling": 1})
        self.session.call("tasks", "report", worker="w2", reports=[
            attempt | {"state": "cancelled"} for attempt in self.context["stopping"].values()]).ok()
        report_task(self.session, "deleted.k-b.t", "succeeded")
        report_task(self.session, "slow.k-a.t", "succeeded")

    def test_idle_queues_and_consumed_messages_make_room_under_their_quotas(self) -> None:
        def queues_have_made_room() -> bool:
            """Writes use that room at once, but a new leader delays the removal by a minute."""
            self.server.api.call("queues", "put", queue="team-live", data="x" * 500)
            quota, = (each for each in self.server.api.get("/quotas").ok().json["quotas"]
                      if each["name"] == "/troupe/queues/team-*")
            return quota["bytes"] > quota["hard_bytes"] or not any(
                self.exists(f"/troupe/queues/{queue}") for queue in self.context["idle_queues"])

        def messages_have_gone() -> bool:
            self.server.api.call("topics", "publish", topic="team-news", data="x" * 500)
            return bool(self.call("topics", "stats", topic="team-news")["first_offset"] >= 6)

        self.open()
        wait_until(queues_have_made_room, "the room of the idle queues", 120, 0.05)
        wait_until(messages_have_gone, "the removal of the consumed messages", 120, 0.05)
        unread = self.call("topics", "read", topic="team-news", offset=6)["messages"][:2]
        self.assertEqual([message["data"] for message in unread], ["6" * 300, "7" * 300])
        self.assertTrue(all(map(self.exists, self.context["idle"])), "these have no quota")

    def test_idle_objects_expire(self) -> None:
        paths = self.context["idle"]
        self.open(**{f"{path.split('/')[2]}.keep_idle": "1s" for path in paths})
        wait_until(lambda: not any(map(self.exists, paths)), "the removals", 60, 0.1)


class Release070(Release050):
    """The same work at feature level 7. test_stored_level_7.py has that release's additions."""

    frozen = FROZEN_0_7


class Release080(Release050):
    """The same work at feature level 8. test_stored_levels.py has that release's other data."""

    frozen = FROZEN_0_8

    def test_routes_methods_and_fields_remain(self) -> None:
        self.open()
        self.assertEqual(missing_names("offered", offered(self.server)), set())


class Comparison(unittest.TestCase):

    def test_only_added_fields_and_varying_values_pass(self):
        frozen = {"code": "busy", "detail": "old", "items": [{"n": 1}]}
        grown = {"code": "busy", "detail": "new", "items": [{"n": 1, "more": 2}], "more": 3}
        self.assertEqual(comparable(grown, frozen, MESSAGES), frozen)
        for change in ({"code": "other"}, {"detail": 1}, {"detail": ""}, {"items": []},
                       {"items": [{}]}, {"items": [{"n": "1"}]}):
            self.assertNotEqual(comparable(grown | change, frozen, MESSAGES), frozen, change)


if __name__ == "__main__":
    main()
