#!/usr/bin/python3
"""The consumers of topics in each library, also through outages and a restore."""

import signal
from collections.abc import Iterator
from typing import Any

from driver import Command
from scenario import ScenarioCase, Subject, wait_until
from support.case import main


class TopicCase(ScenarioCase):

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.languages = [name for name in cls.languages if name != "aio"]  # It has no consumer.

    def call(self, client: Subject, method: str, **parameters: Any) -> Any:
        return self.cluster.call("topics", method, topic=client.name, **parameters)

    def publish(self, client: Subject, *texts: str) -> None:
        self.call(client, "publish", messages=[{"data": text} for text in texts])

    def subscribe(self, client: Subject, group: str = "main", **options: bool) -> Command:
        consumer: Command = client.send("subscribe", topic=client.name, group=group, **options)
        return consumer

    def await_group(self, client: Subject, group: str, offset: int, active: bool = True) -> None:
        wait_until(lambda: (group, offset, active) in [
            (entry["group"], entry["offset"], bool(entry["consumer"]))
            for entry in self.call(client, "stats")["groups"]], f"{group} at offset {offset}")

    def receive(self, consumer: Command, offset: int, data: str) -> int:
        """Returns the consumer's token."""
        record = consumer.next("record")
        self.assertEqual((record["offset"], record["data"]), (offset, data))
        return int(record["token"])

    def drain(self, consumer: Command) -> None:
        consumer.send("stop").result()
        consumer.finish()
        consumer.result()


class TopicConsumers(TopicCase):

    def test_commits_and_standbys(self) -> None:
        def scenario(client: Subject) -> None:
            client.connect_securely().result()
            self.assertEqual([client.send("append", topic=client.name, data=text).result()
                              for text in ("ä", "", "c")], [0, 1, 2])
            first = self.subscribe(client)
            token = self.receive(first, 0, "ä")
            second, third = self.subscribe(client), self.subscribe(client)
            first.finish()
            self.receive(first, 1, "")
            third.stop()
            first.finish(fail=True)
            self.assertEqual(first.error(), "handler_failed")
            self.assertGreater(self.receive(second, 1, ""), token)
            self.drain(second)
            self.await_group(client, "main", 2, active=False)

        self.play(scenario)

    def test_a_dedup_id_appends_once(self) -> None:
        def scenario(client: Subject) -> None:
            client.connect_securely().result()
            self.assertEqual([client.send("append", topic=client.name, data="", dedup_id=name)
                              .result() for name in ("a", "b", "a")], [0, 1, 0])

        self.play(scenario)

    def test_a_takeover_and_a_seek_fence(self) -> None:
        def scenario(client: Subject) -> None:
            client.connect_securely().result()
            self.publish(client, "old")
            first = self.subscribe(client, latest=True)
            self.await_group(client, "main", 1)
            self.publish(client, "new")
            self.receive(first, 1, "new")
            second = self.subscribe(client, takeover=True)
            self.receive(second, 1, "new")
            first.finish()
            self.assertEqual(first.error(), "fenced")
            second.finish()
            self.await_group(client, "main", 2)
            self.call(client, "seek", group="main", to="earliest")
            self.assertEqual(second.error(), "fenced")

        self.play(scenario)

    def test_missed_messages(self) -> None:
        def scenario(client: Subject) -> None:
            client.connect_securely().result()
            self.publish(client, "a", "b", "c")
            self.call(client, "seek", group="main", to="earliest", create=True)
            self.call(client, "configure", max_messages=1)
            wait_until(lambda: self.call(client, "stats")["first_offset"] == 2, "the retention")
            self.assertEqual(self.subscribe(client).error(), "messages_missed")
            self.receive(self.subscribe(client, skip_missed=True), 2, "c")
            self.assertIn("deleted 2 messages from offset 0", client.log_tail())
            self.await_group(client, "main", 2)

        self.play(scenario)


class TopicOutages(TopicCase):

    def test_a_leader_kill_repeats_nothing(self) -> None:
        def scenario(client: Subject) -> Iterator[None]:
            client.connect_securely().result()
            self.publish(client, "a")
            consumer = self.subscribe(client)
            token = self.receive(consumer, 0, "a")
            yield
            consumer.finish()
            self.publish(client, "b")
            self.assertEqual(self.receive(consumer, 1, "b"), token)

        self.play(scenario, self.cluster.kill_leader)

    def test_outage_beyond_the_session(self) -> None:
        def scenario(client: Subject) -> Iterator[None]:
            client.connect_securely(session_timeout_s=4, timeout_s=3).result()
            self.publish(client, "a")
            busy, stopped = self.subscribe(client), self.subscribe(client, "stopped")
            idle = self.subscribe(client, "idle", latest=True)
            token = self.receive(busy, 0, "a")
            self.receive(stopped, 0, "a")
            self.await_group(client, "idle", 1)
            yield
            busy.finish()
            stopped.send("stop").result()
            stopped.finish()
            end = stopped.next("done", "error")  # After a session timeout, so all are lost.
            self.assertEqual(end.get("code"),
                             None if client.language == "python" else "outcome_unknown")
            yield
            self.publish(client, "b")
            self.receive(idle, 1, "b")
            record = busy.next("record")
            if record["offset"] == 0:  # The session has expired before the commit.
                busy.finish()
                record = busy.next("record")
            self.assertEqual(record["data"], "b")
            self.assertGreater(int(record["token"]), token)
            self.drain(busy)
            self.await_group(client, "main", 2, active=False)

        self.play(scenario, lambda: self.cluster.signal_all(signal.SIGSTOP),
                  self.cluster.restart_all)

    def test_an_expired_consumer_waits_for_its_successor(self) -> None:
        def scenario(client: Subject) -> None:
            client.connect_securely(session_timeout_s=4).result()
            other = self.subject(client.language)
            other.connect_securely().result()
            self.publish(client, "a", "b", "c")
            paused = self.subscribe(client, takeover=True)
            self.receive(paused, 0, "a")
            client.pause()
            successor = other.send("subscribe", topic=client.name, group="main")
            self.receive(successor, 0, "a")
            client.resume()
            paused.finish()
            wait_until(lambda: "be delivered again" in client.log_tail(), "the warning")
            successor.finish()
            token = self.receive(successor, 1, "b")
            self.drain(successor)
            self.assertGreater(self.receive(paused, 2, "c"), token)

        self.play(scenario)

    def test_restore(self) -> None:
        def scenario(client: Subject) -> Iterator[None]:
            client.connect_securely().result()
            self.publish(client, "a")
            busy, idle = self.subscribe(client), self.subscribe(client, "idle", latest=True)
            token = self.receive(busy, 0, "a")
            self.await_group(client, "idle", 1)
            yield
            busy.finish()
            self.publish(client, "b")
            self.assertGreater(self.receive(busy, 0, "a"), token)
            self.receive(idle, 1, "b")
            self.assertIn("joins again after a restore", client.log_tail())

        self.play(scenario, self.cluster.restore)

    def test_revoked_token(self) -> None:
        def scenario(client: Subject) -> Iterator[None]:
            client.connect_securely(token=token).result()
            self.publish(client, "a")
            consumer = self.subscribe(client, latest=True)
            self.await_group(client, "main", 1)
            yield
            self.assertEqual(consumer.error(), "auth_failed")

        access = self.cluster.access
        token = access.add_user("subscriber", "read,write /")
        self.play(scenario, lambda: (access.troupe("token", "revoke", token), access.sync()))


if __name__ == "__main__":
    main()
