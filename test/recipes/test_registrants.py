#!/usr/bin/python3
"""A registrant returns once its id is vacant, unless its instance was deregistered."""

import hashlib
import signal
import subprocess
import urllib.request
from typing import Any

from support.case import Worker, main
from support.messaging import MessagingCase
from support.python_package import DEADLINE_S, end_session
from support.servers import ROOT, wait_until

RECORDS = "/troupe/services/.sdk/data/deregistered"


class Registrants(MessagingCase):
    options = {"sessions.timeout.min": "1s"}

    def setUp(self) -> None:
        super().setUp()
        self.service = self.client.service(self.name)

    def weights(self) -> list[int]:
        """Each registrant of a test has a weight of its own."""
        return [instance.weight for instance in self.service.instances()]

    def expect_weights(self, *expected: int) -> None:
        wait_until(lambda: self.weights() == list(expected), f"the weights {expected}")

    def start_command(self, *flags: str) -> Any:
        process = self.background(*flags, "service", "register", self.name, "h:1", "--weight", "5",
                                  "--", "sh", "-c", "echo up; exec tail -f /dev/null",
                                  stderr=subprocess.PIPE)
        self.assertEqual(self.line_of(process), "up\n")
        return process

    def start_command_without_session(self) -> Any:
        """The process stays paused."""
        process = self.start_command("--timeout", "1s")
        process.send_signal(signal.SIGSTOP)
        self.expect_weights()
        return process

    def expect_notice(self, process: Any, text: str) -> None:
        self.assertTrue(
            Worker(lambda: any(text in line for line in process.stderr)).finish(DEADLINE_S))

    def test_a_command_returns_after_a_second_copy(self) -> None:
        self.start_command()
        for command, code in (("false", 1), ("true", 0)):
            self.troupe("service", "register", self.name, "h:1", "--", command, code=code)
            self.expect_weights(5)

    def test_a_command_with_a_new_session_replaces_no_other(self) -> None:
        first = self.start_command_without_session()
        self.service.register("h", 1)
        first.send_signal(signal.SIGCONT)
        self.expect_notice(first, "another registration has the id h:1")
        self.assertEqual(self.weights(), [1])
        self.service.deregister("h:1")
        self.expect_weights(5)

    def test_a_deregistration_is_final_for_a_command_that_has_missed_it(self) -> None:
        first = self.start_command_without_session()
        self.service.register("h", 1, ttl=60)
        self.troupe("service", "deregister", self.name, "h:1")
        self.service.register("h", 1, weight=2)
        first.send_signal(signal.SIGCONT)
        self.expect_notice(first, "has been deregistered")
        self.troupe("service", "register", self.name, "h:1", "--", "true")
        self.expect_weights(2)  # This registration is newer than the deregistration.

    def test_a_deregistration_is_final_after_the_session_has_expired(self) -> None:
        process = self.start_command("--timeout", "1s")
        self.troupe("service", "drain", self.name, "h:1")
        process.send_signal(signal.SIGSTOP)
        self.expect_weights()
        self.troupe("service", "deregister", self.name, "h:1", code=3)
        process.send_signal(signal.SIGCONT)
        self.expect_notice(process, "has been deregistered")
        self.assertEqual(self.weights(), [])

    def test_a_command_returns_with_the_weight_that_an_operator_has_set(self) -> None:
        def reads() -> float:
            return self.metric("troupe_recipe_calls_total", method="get")

        process = self.start_command("--timeout", "1s")
        self.troupe("service", "update", self.name, "h:1", "--weight", "0")
        before = reads()
        wait_until(lambda: reads() >= before + 2, "the command to read its instance")
        process.send_signal(signal.SIGSTOP)
        self.expect_weights()
        process.send_signal(signal.SIGCONT)
        self.expect_notice(process, "is registered again")
        self.assertEqual(self.weights(), [0])

    def test_a_pause_of_the_server_restarts_a_ttl(self) -> None:
        self.service.register("h", 1, ttl=4)
        self.server.pause()
        try:
            with self.assertRaises(TimeoutError):  # The pause outlasts the TTL.
                urllib.request.urlopen(f"http://127.0.0.1:{self.http.port}/status", timeout=4.2)
        finally:
            self.server.unpause()
        self.assertEqual(self.weights(), [1])  # The overdue timer precedes the heartbeat.
        self.service.heartbeat("h:1")

    def test_a_library_waits_for_its_id_and_keeps_its_weight(self) -> None:
        first, second = self.connect(), self.connect()
        first.service(self.name).register("h", 1, weight=5)
        with self.assertLogs("troupe") as logs:
            second.service(self.name).register("h", 1)
            end_session(first)
            wait_until(lambda: "has replaced" in "".join(logs.output), "the notice")
            self.assertEqual(self.weights(), [1])
            second.close()
            self.expect_weights(5)

    def test_a_replaced_library_does_not_deregister_its_successor(self) -> None:
        self.service.register("h", 1, weight=5)
        self.connect().service(self.name).register("h", 1)
        self.assertFalse(self.service.deregister("h:1"))
        self.assertEqual(self.weights(), [1])

    def test_a_new_session_takes_over_its_own_registration_once(self) -> None:
        instance = {"service": self.name, "address": "h", "port": 1}
        old = self.client.recipe("services").register(**instance)["token"]
        services = self.connect().recipe("services")
        new = services.register(**instance, resumes=old)["token"]
        self.assertNotEqual(new, old)
        self.assertEqual(services.register(**instance, resumes=old)["token"], new)

    def test_a_pick_refuses_a_key_that_it_would_ignore(self) -> None:
        self.service.register("h", 1)
        pick = self.client.recipe("services").pick
        with self.refused("bad_request", "no effect"):
            pick(service=self.name, key="u1")
        for partner in ({"strategy": "hash"}, {"canary_tag": "new"}, {"zone": "eu"}):
            pick(service=self.name, key="u1", **partner)

    def test_an_unusable_address_is_refused_unless_it_is_stored(self) -> None:
        for host in ("0.0.0.0", "[::]", "[0:0::0]", "[::ffff:0.0.0.0]", "10.0.0.300", "10.0.5"):
            done = self.troupe("service", "register", self.name, f"{host}:80", "--ttl", "1m",
                               code=3)
            self.assertIn("clients cannot connect to", done.stderr)
        self.client.create(f"/troupe/services/{self.name}/old",
                           '{"address": "0.0.0.0", "port": 80}', parents=True)
        self.troupe("service", "register", self.name, "0.0.0.0:80", "--id", "old", "--ttl", "1m")

    def test_a_drain_outlasts_a_restart_of_the_command(self) -> None:
        def stop(process: Any) -> None:
            process.terminate()
            self.assertEqual(process.wait(DEADLINE_S), 0)
            self.expect_weights()

        def states() -> list[str]:
            return [instance.state for instance in self.service.instances()]

        process = self.start_command()
        self.troupe("service", "drain", self.name, "h:1")
        stop(process)
        process = self.start_command()
        self.assertEqual(states(), ["draining"])
        stop(process)
        self.troupe("service", "drain", self.name, "h:1", "--undo")
        self.start_command()
        self.assertEqual(states(), ["available"])


class RecordsCase(MessagingCase):
    options = {"tree.skip_acl": "true"}

    def register(self, instance_id: str, resumes: int = 0) -> None:
        self.client.recipe("services").register(service="web", id=instance_id, address="h", port=1,
                                                resumes=str(resumes))

    def add_record(self, instance_id: str) -> None:
        self.register(instance_id)
        self.client.service("web").deregister(instance_id)


class Records(RecordsCase):

    def test_the_frozen_sample(self) -> None:
        sample = (ROOT / "test" / "frozen" / "deregistered.txt").read_text()
        self.kazoo().create(f"{RECORDS}/{sample[0]}", sample.encode(), makepath=True)
        with self.refused("no_node", "has been deregistered"):
            self.register("a", resumes=4294967309)
        self.register("a", resumes=4294967311)

    def test_repeated_deregistrations_share_one_record(self) -> None:
        digits = hashlib.sha256(b"web/twice").hexdigest()[:16]
        self.add_record("twice")
        self.client.service("web").deregister("twice")
        self.assertEqual(self.kazoo().get(f"{RECORDS}/{digits[0]}")[0].decode().count(digits), 1)

    def test_a_znode_keeps_its_newest_records(self) -> None:
        hashes = {str(number): hashlib.sha256(b"web/%d" % number).hexdigest()[:16]
                  for number in range(5000)}
        ids = [name for name, digits in hashes.items() if digits.startswith("0")][:260]
        for instance_id in ids:
            self.add_record(instance_id)
        self.assertEqual(self.kazoo().get(f"{RECORDS}/0")[0].decode().split()[::2],
                         [hashes[name] for name in ids[4:]])


class Expiry(RecordsCase):
    options = {**RecordsCase.options, "services.keep_idle": "1s"}

    def test_the_records_go_away(self) -> None:
        kazoo = self.kazoo()
        self.add_record("a")
        self.assertTrue(kazoo.exists(RECORDS))
        wait_until(lambda: not kazoo.exists(RECORDS), "the removal of the records", DEADLINE_S)


if __name__ == "__main__":
    main()
