#!/usr/bin/python3
"""The current program continues with the backlogs, entities and remote copies of release 0.7.0."""

import os
import shutil
import subprocess
import unittest.mock

from support import programs
from support.answers import GENERATED, MESSAGES
from support.case import main
from support.frozen_case import AdditionsCase
from support.release import DEADLINE_S, FROZEN_0_7, Server
from support.servers import troupe_program, wait_until

HOUR_S = 3600
MAX_QUEUES = 10
RATES = {"recently_succeeded", "recently_failed"}  # Each leader counts its own.
COPIES = sorted((FROZEN_0_7 / "copies").iterdir())


class Additions070(AdditionsCase):
    frozen = FROZEN_0_7

    def test_answers_are_unchanged(self) -> None:
        self.open()
        self.replay(self.context["reads"], MESSAGES | RATES | {"waiting", "wake_in_ms"})
        self.replay(self.context["writes"], MESSAGES | GENERATED | {"version"})

    def test_the_backlog_drains_by_priority_and_tenant(self) -> None:
        self.open()
        acme = [f"acme-{number:02}" for number in range(self.context["burst"])]
        self.assertEqual(self.finish_runs("deliver", len(acme) + 5), [
            "first", "urgent", acme[0], "bakery/Größe 0", acme[1], "bakery/Größe 1", *acme[2:],
            "last"])
        waiting = self.call("tasks", "list_runs", job="deliver", backlog=True)["runs"]
        self.assertCountEqual([run["key"] for run in waiting], ["delayed", "dated", "distant"])

    def test_start_times_and_a_deferred_retry_come(self) -> None:
        self.open(3 * HOUR_S)
        self.session.delete("/sessions").ok()
        self.assertEqual(self.finish_runs("patient", 1), ["a"])
        keys = self.finish_runs("deliver", self.context["burst"] + 7)
        self.assertCountEqual([key for key in keys if key.startswith("d")], ["delayed", "dated"])

    def test_the_repair_of_all_failed_runs_continues(self) -> None:
        self.open()
        self.session.delete("/sessions").ok()
        self.server.run("tasks", "resume", "mail")
        self.assertCountEqual(self.finish_runs("mail", 2), ["x", "y"])

    def test_a_member_takes_its_name_back_and_gets_the_due_alarms(self) -> None:
        self.open(3 * HOUR_S)
        member = self.context["member"]
        joined = self.server.api.session().call(
            "groups", "join", fixed_partitions=1, durable=True,
            takeover_key=self.context["takeover_key"], **member).ok().json
        self.assertTrue(joined["joined"])
        grants = wait_until(lambda: self.call("groups", "assignment", **member,
                                              incarnation=joined["incarnation"])["owned"],
                            "the partition")
        alarms = self.call("groups", "take_alarms", group="accounts", grants=grants)["alarms"]
        self.assertEqual([alarm["key"] for alarm in alarms], ["fired", "sleeping"])

    def test_new_queues_replace_all_idle_ones(self) -> None:
        def put(queue: str) -> bool:
            return bool(self.server.api.call("queues", "put", queue=queue, data="x").status == 200)

        # Only the stored reading of the clock tells a new leader the age of the last idle queue.
        self.open(HOUR_S)
        for number in range(MAX_QUEUES):
            wait_until(lambda: put(f"new-{number}"), f"room for the queue {number}", 60, 0.05)

    @programs.needs("rclone")
    def test_a_new_copy_replaces_the_oldest_and_ends_the_failure(self) -> None:
        self.open()
        remote, config = self.server.folder / "copies", self.server.folder / "rclone.conf"
        shutil.copytree(FROZEN_0_7 / "copies", remote)
        config.write_text(f"[far]\ntype = alias\nremote = {remote}\n")
        with unittest.mock.patch.dict(os.environ, RCLONE_CONFIG=str(config)):
            self.server.run("backup", "rotate", self.server.folder / "rotated", "--keep", 2,
                            "--copy-to", "far:")
        self.assertEqual([(remote / copy.name).exists() for copy in COPIES], [False, True])
        self.assertEqual(len(list(remote.iterdir())), 2)
        self.assertFalse(self.exists("/zookeeper/backup-copy-failed"))

    def test_a_copy_restores(self) -> None:
        server = Server(troupe_program(), FROZEN_0_7 / "additions.yaml")
        server.log_in(self.context["token"])
        subprocess.run([troupe_program(), "backup", "restore", "-", "--data-dir", server.data_dir],
                       input=COPIES[-1].read_bytes(), stdout=subprocess.DEVNULL,
                       timeout=DEADLINE_S, check=True)
        self.enterContext(server).wait_for_recipes()
        self.assertEqual(server.api.get("/tree/copied").ok().body, b"newer")


if __name__ == "__main__":
    main()
