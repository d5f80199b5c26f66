#!/usr/bin/python3
"""The current program continues the work that release 0.8.0 stored at the levels 3, 5, 7 and 8."""

import shutil
from collections.abc import Set
from typing import Any

from support.answers import AGES, GENERATED, MESSAGES, comparable, http_answer
from support.api import Api
from support.case import main
from support.ensemble import Ensemble
from support.frozen_case import FrozenCase
from support.release import (FROZEN_0_2, FROZEN_0_8, MIN_LEVEL, OWNER, PROGRAM_LEVEL, Server,
                             expected_of, marked_level, shifted_clock, task_counts)
from support.restores import HistoryCase
from support.servers import troupe_program, wait_until

WAIT_MS = 20_000
# Each leader counts its own rates, and the other fields name a remaining time.
VARYING = MESSAGES | AGES | {"recently_succeeded", "recently_failed", "waiting", "wake_in_ms"}
# The fields that the answers of level 5 left empty, and a higher level fills.
EMPTY_AT_LEVEL_5 = {"token", "repairable_runs"}


def without(value: Any, fields: Set[str]) -> Any:
    if isinstance(value, dict):
        return {key: without(item, fields) for key, item in value.items() if key not in fields}
    return [without(item, fields) for item in value] if isinstance(value, list) else value


class Level5(FrozenCase):
    """Runs wait in line and have no indexes, and a purge has no cut-offs."""

    level = 5
    empty_fields = EMPTY_AT_LEVEL_5

    def open(self, at: str = "time") -> None:
        self.context = expected_of(FROZEN_0_8, f"level-{self.level}")
        self.server = Server(troupe_program(), FROZEN_0_8 / "levels.yaml", self.context[at])
        self.server.log_in(self.context["token"])
        shutil.copytree(FROZEN_0_8 / "levels" / str(self.level), self.server.data_dir)
        self.enterContext(self.server).wait_for_recipes()

    def test_answers_are_unchanged_and_receipts_and_tokens_work(self) -> None:
        self.open()
        self.replay([(request, without(frozen, self.empty_fields))
                     for request, frozen in self.context["reads"]], VARYING)
        self.replay(self.context["retries"])
        self.replay(self.context["writes"], MESSAGES | GENERATED | {"version"})
        self.assertEqual(int(self.server.json("status")["feature_level"]), PROGRAM_LEVEL)

    def test_the_interrupted_purge_finishes(self) -> None:
        self.open()
        self.call("queues", "put", queue="purged", data="new")
        client = self.server.connect(auth_data=[("digest", OWNER)])
        wait_until(lambda: len(client.get_children("/troupe/queues/purged/entries")) == 1,
                   "the end of the purge", poll_s=0.1)
        taken = self.call("queues", "take", queue="purged", max=10)["messages"]
        self.assertEqual([message["data"] for message in taken], ["new"])

    def test_waiting_and_failed_runs_finish(self) -> None:
        self.open()
        for job, keys in self.context["waiting"].items():
            self.assertEqual(self.finish_runs(job, len(keys)), keys)
        self.call("tasks", "control", action="resume_job", job="messaged")
        self.assertEqual(len(self.finish_runs("messaged", 1)), 1)
        for key in "xy":
            self.call("tasks", "rerun", job="mail", run=f"k-{key}")
        self.assertEqual(self.finish_runs("mail", 2), ["x", "y"])
        runs = self.call("tasks", "list_runs", job="invoice", newest_first=True)["runs"]
        self.assertEqual([run["run"] for run in runs], ["k-newest", "k-a", "k-z"])

    def test_stored_timers_fire(self) -> None:
        self.open("timers_due")
        for queue, data in (("delayed", "delayed"), ("invisible", "invisible"),
                            ("leased", "2"), ("leased", "3")):
            taken = self.call("queues", "take", queue=queue, wait_ms=WAIT_MS)["messages"]
            self.assertEqual([message["data"] for message in taken], [data])
        self.assertEqual(self.call("queues", "stats", queue="leased")["in_flight"], 3)
        wait_until(lambda: self.call("tasks", "list_runs", job="timed")["runs"], "the fire time")
        if self.level >= 7:
            self.assertEqual(self.finish_runs("patient", 1), ["a"])


class Level3(Level5):
    """Taken messages have records instead of leases, and no run waits in line."""

    level = 3
    empty_fields = Level5.empty_fields | {"masking", "stdout_masking", "result_use", "started"}

    def test_the_interrupted_repair_without_a_plan_finishes(self) -> None:
        self.open()
        wait_until(lambda: task_counts(self.server.api, "large", "k-a").get("ready")
                   == self.context["items"], "the end of the repair", poll_s=0.1)

    def test_a_quota_counts_the_messages_of_a_topic_whose_contents_had_no_name(self) -> None:
        def used_bytes() -> int:
            quota, = self.server.api.get("/quotas").ok().json["quotas"]
            return int(quota["bytes"])

        self.open()
        self.server.run("quota-set", "/troupe/topics/orders", "--hard-bytes", "1MiB")
        self.call("topics", "publish", topic="orders", data="x" * 10_000)
        wait_until(lambda: used_bytes() > 10_000, "the message in the quota", poll_s=0.1)


class Level7(Level5):
    """There are also a backlog, a deferred retry and durable entities."""

    level = 7
    empty_fields = set()

    def test_the_backlog_drains_by_priority_and_tenant(self) -> None:
        self.open()
        acme = [f"acme-{number:02}" for number in range(self.context["burst"])]
        self.assertEqual(self.finish_runs("deliver", len(acme) + 4), [
            "first", "urgent", acme[0], "bakery/Größe 0", acme[1], "bakery/Größe 1", *acme[2:]])


class Level8(Level7):
    """The retry is postponed, and the purge has cut-offs."""

    level = 8

    def test_the_interrupted_deletion_of_a_backlog_finishes(self) -> None:
        self.open()
        self.assertTrue(self.call("tasks", "start_run", job="mistake", key="1499")["started"])
        self.assertEqual(self.finish_runs("mistake", 1), ["1499"])
        wait_until(lambda: not self.call("tasks", "describe_job",
                                         job="mistake")["summary"].get("backlog"), "the clean-up")


class TwoOfThreeMembers(HistoryCase):
    """An absent member holds the level back, but never below the lowest one."""

    def await_level(self, ensemble: Ensemble, level: int) -> None:
        wait_until(lambda: all(ensemble.facts(number, "tree").get("feature_level") == str(level)
                               and marked_level(self.directory(ensemble, number)) == level
                               for number in ensemble.running), f"level {level}")

    def test_a_restored_backup_of_the_oldest_format_gets_the_lowest_level(self) -> None:
        ensemble = self.stopped_ensemble()
        self.restore(ensemble, 1, FROZEN_0_2 / "state.backup")
        for number in (1, 2):
            ensemble.start(number)
        ensemble.wait()
        self.await_level(ensemble, MIN_LEVEL)
        Api(ensemble.http(2).port).get("/tree/app/config").ok()

    def test_members_that_stopped_at_level_5_continue_their_work(self) -> None:
        context = expected_of(FROZEN_0_8, "ensemble")
        ensemble = self.stopped_ensemble(context["settings"])
        clock = shifted_clock(ensemble.members[1].folder, context["time"])
        for number, member in ensemble.members.items():
            shutil.copytree(FROZEN_0_8 / "ensemble" / str(number), member.data_dir)
            ensemble.environment[number] = clock
        for number in (1, 2):
            ensemble.start(number)
        api = Api(ensemble.http(ensemble.wait()).port)
        wait_until(api.serves, "the recipes")
        self.await_level(ensemble, MIN_LEVEL)
        for request, frozen in context["reads"]:
            with self.subTest(request):
                kept = without(frozen, EMPTY_AT_LEVEL_5)
                self.assertEqual(comparable(http_answer(api, request), kept, VARYING), kept)
        api.call("queues", "ack", queue="mail", receipt=context["receipt"]).ok()

        ensemble.start_all()
        self.await_level(ensemble, PROGRAM_LEVEL)
        session = Api(ensemble.http(3).port, context["session"])
        wait_until(session.serves, "the recipes of member 3")
        self.assertEqual(session.call("queues", "stats", queue="mail").ok().json["in_flight"], 0)
        session.call("locks", "release", path="/troupe/locks/backup",
                     token=context["lock_token"]).ok()
        answer = session.call("tasks", "report", worker="w1",
                              reports=[context["report"] | {"state": "succeeded"}])
        self.assertEqual(answer.ok().json["replies"], ["accepted"])


if __name__ == "__main__":
    main()
