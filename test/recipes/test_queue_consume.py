#!/usr/bin/python3
"""`troupe queue consume` with several messages at a time."""

import os
import pathlib
import signal
import subprocess

from support.case import main
from support.messaging import MessagingCase
from support.python_package import DEADLINE_S
from support.servers import wait_until

# Prints its message, and ends when the test has created a file of that name.
GATED = 'm=$(cat); echo "$m"; until test -e "$TROUPE_QUEUE.$m"; do :; done'


def has_ended(pid: str) -> bool:
    try:
        return ") Z " in pathlib.Path(f"/proc/{pid}/stat").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return True


class Consume(MessagingCase):

    def setUp(self):
        super().setUp()
        self.queue = self.client.queue(self.name)

    def consume(self, *words):
        return self.background("queue", "consume", self.name, *words, "--", "sh", "-c", GATED)

    def started(self, consumer, count=1):
        return sorted(self.line_of(consumer).strip() for _ in range(count))

    def finish(self, *messages):
        for message in messages:
            (self.home / f"{self.name}.{message}").touch()

    def await_in_flight(self, count):
        wait_until(lambda: self.queue.stats().in_flight == count, f"{count} messages in flight")

    def ready(self):
        return [(message.data, message.deliveries) for message in self.queue.peek()]

    def test_commands_run_side_by_side_and_a_group_in_order(self):
        self.queue.put_many(["g1", "g2"], group="g")
        self.queue.put("other")
        consumer = self.consume("--concurrency", "3", "--prefetch", "5", "-n", "3")
        self.assertEqual(self.started(consumer, 2), ["g1", "other"])
        self.assertEqual(self.queue.stats().blocked, 1)
        self.finish("g1")
        self.assertEqual(self.started(consumer), ["g2"])
        self.finish("g2", "other")
        self.assertEqual(consumer.wait(DEADLINE_S), 0)
        self.assertEqual((self.ready(), self.queue.stats().in_flight), ([], 0))

    def test_a_command_over_its_time_limit_fails_and_the_next_one_runs(self) -> None:
        self.queue.put_many(["tail -f /dev/null", "true"])
        done = self.troupe("queue", "consume", self.name, "--time-limit", "2s", "--retry-delay",
                           "1h", "-n", "2", "--", "sh", "-c", 'trap "exit 0" TERM; $(cat)')
        self.assertIn("exceeded --time-limit", done.stderr)
        stats = self.queue.stats()
        self.assertEqual((stats.delayed, stats.ready, stats.in_flight), (1, 0, 0))

    def test_prefetched_messages_stay_hidden_and_return_uncharged(self):
        self.queue.put_many(["a", "b", "c"])
        consumer = self.consume("--prefetch", "2", "--visibility", "1s")
        self.assertEqual(self.started(consumer), ["a"])
        self.assertIsNone(self.queue.take(wait=1.5))
        consumer.terminate()
        self.await_in_flight(1)
        self.assertEqual(self.ready(), [(b"b", 0), (b"c", 0)])
        self.finish("a")
        self.assertEqual(consumer.wait(DEADLINE_S), 0)
        self.assertEqual(self.queue.stats().in_flight, 0)

    def test_a_descendant_finishes_before_the_ack(self):
        self.queue.put("a")
        os.mkfifo(self.home / "gate")
        consumer = self.background("queue", "consume", self.name, "-n", "1", "--", "sh", "-c",
                                   "cat gate &", stderr=subprocess.PIPE)
        self.read_until(consumer.stderr.fileno(), "waiting for its background processes: cat")
        self.assertEqual(self.queue.stats().in_flight, 1)
        (self.home / "gate").write_text("finished\n")
        self.assertEqual(self.started(consumer), ["finished"])
        self.assertEqual(consumer.wait(DEADLINE_S), 0)

    def run_scripts(self, *scripts):
        self.queue.put_many(scripts)
        return self.background("queue", "consume", self.name, "--retry-delay", "1h", "--", "sh")

    def test_commands_share_a_keeper_but_no_group_descriptor_or_variable(self) -> None:
        consumer = self.run_scripts(*['echo $PPID $(cut -d" " -f5 /proc/$$/stat) $$ '
                                      "$TROUPE_MESSAGE_ID $(ls /proc/self/fd | wc -l)"] * 10)
        keepers, groups, pids, messages, descriptors = map(
            set, zip(*(line.split() for line in self.started(consumer, 10))))
        self.assertLess(len(keepers), 10)
        self.assertEqual((len(groups), len(messages), descriptors), (10, 10, {"4"}))
        self.assertFalse(groups & pids, "the leader of a group cannot call setsid")

    def test_each_command_has_its_own_outcome_also_if_its_keeper_dies(self) -> None:
        consumer = self.run_scripts("exit 3", "true", "kill -9 $PPID", "true", "kill -9 0",
                                    "echo $PPID")
        idle_keeper, = self.started(consumer)
        self.await_in_flight(0)
        if not has_ended(idle_keeper):
            os.kill(int(idle_keeper), signal.SIGKILL)
        wait_until(lambda: has_ended(idle_keeper), "the keeper's end")
        self.queue.put("echo again")
        self.assertEqual(self.started(consumer), ["again"])
        self.await_in_flight(0)
        self.assertEqual(self.queue.stats().delayed, 3)

    def test_a_killed_consumer_leaves_no_idle_or_reused_keeper_and_no_descendant(self) -> None:
        for script in ("echo $PPID", "setsid tail -f /dev/null & echo $PPID $$ $!; wait"):
            consumer = self.run_scripts("true", script)
            pids = self.line_of(consumer).split()
            self.await_in_flight(int("wait" in script))
            consumer.kill()
            wait_until(lambda: all(map(has_ended, pids)), f"the end of {pids}")

    def test_a_slow_command_holds_back_no_ack(self):
        self.queue.put_many(["a", "b", "c"])
        self.finish("a")
        consumer = self.consume("--prefetch", "2")
        self.assertEqual(self.started(consumer, 2), ["a", "b"])
        self.await_in_flight(2)

    def test_the_second_signal_stops_every_command(self):
        self.queue.put_many(["a", "b"])
        consumer = self.consume("--concurrency", "2")
        self.started(consumer, 2)
        consumer.send_signal(signal.SIGTERM)
        self.assertIsNone(self.queue.take(wait=0.5))
        consumer.send_signal(signal.SIGTERM)
        self.assertEqual(consumer.wait(DEADLINE_S), 0)
        self.assertEqual([message.reason for message in self.queue.peek()],
                         ["the consumer was stopped"] * 2)

    def test_a_message_that_has_timed_out_twice_runs_alone(self):
        self.queue.put_many(["suspect", "b", "c"])
        for _ in range(2):
            self.queue.take(visibility=0.001)
            self.await_in_flight(0)
        consumer = self.consume("--concurrency", "3")
        self.assertEqual(self.started(consumer), ["suspect"])
        self.assertEqual(self.ready(), [(b"b", 0), (b"c", 0)])
        self.finish("suspect")
        self.assertEqual(self.started(consumer, 2), ["b", "c"])

    def test_a_last_retry_after_ordinary_failures_runs_beside_others(self):
        self.queue.put("unlucky")
        for _ in range(9):
            self.queue.take().nack()
        self.queue.put("slow", priority=0)
        self.queue.put_many(["a", "b"])
        consumer = self.consume("--concurrency", "4")
        self.assertEqual(self.started(consumer, 4), ["a", "b", "slow", "unlucky"])
        self.finish("a", "b", "slow", "unlucky")
        self.await_in_flight(0)

    def test_a_message_that_has_often_failed_waits_for_minutes(self):
        self.queue.put("a")
        for _ in range(8):
            self.queue.take().nack()
        self.troupe("queue", "consume", self.name, "-n", "1", "--", "false")
        self.assertIsNone(self.queue.take(wait=1.5))
        self.assertEqual(self.queue.stats().delayed, 1)


if __name__ == "__main__":
    main()
