#!/usr/bin/python3
"""An argument of the Python library takes effect as written, or is refused."""

import asyncio
from unittest import mock

from support.case import main
from support.python_package import DEADLINE_S, PythonCase, aio, troupe
from support.servers import wait_until


class Arguments(PythonCase):

    def test_refused_arguments(self):
        client = self.client
        queue, topic, service = client.queue("none"), client.topic("none"), client.service("none")
        config, job = client.config, client.job("none")
        client.queue("taken").put("a")
        message = client.queue("taken").take()
        with service.balancer() as closed:
            pass
        rows = (
            (lambda: client.worker()(print), "must name the jobs"),
            (lambda: client.worker(jobs=[], labels=["gpu"])(print), "must name the jobs"),
            (lambda: client.worker(jobs=[""])(print), "must name the jobs"),
            (lambda: aio.Client(self.url).worker()(print), "must name the jobs"),
            (lambda: job.define(backoff=3600, max_backoff=60), "max_backoff below its backoff"),
            (lambda: job.define(timeout=600, total_timeout=5), "total_timeout below its timeout"),
            (lambda: job.define(timeout=0), "timeout of job none must be positive"),
            (lambda: job.define(total_timeout=0), "total_timeout of job none must be positive"),
            (lambda: job.define(on_failure=print), "must be a dict"),
            (lambda: job.define(on_failure={}), "must map one of"),
            (lambda: job.define(on_failure={"mail": "ops"}), "must map one of"),
            (lambda: job.define(on_failure={"queue": ""}), "must map one of"),
            (lambda: job.define(on_failure={"queue": "a", "topic": "b"}), "must map one of"),
            (lambda: queue.put("a", ttl=0), "ttl must be positive"),
            (lambda: queue.put("a", dedup_id=""), "dedup id cannot be empty"),
            (lambda: queue.put_many({"to": "ann"}), "not a dict"),
            (lambda: queue.put_many(bytearray(b"ab")), "not a single message"),
            (lambda: queue.put_many(["a", "b"], dedup_ids="17"), "not a single id"),
            (lambda: queue.take(visibility=0), "visibility must be positive"),
            (lambda: queue.take(wait=-1), "pass None to wait without a limit"),
            (lambda: message.extend(0), "visibility must be positive"),
            (lambda: topic.publish("a", dedup_id=""), "dedup id cannot be empty"),
            (lambda: topic.publish_many({"to": "ann"}), "not a dict"),
            (lambda: client.lock("none", timeout=-1), "pass None to wait without a limit"),
            (lambda: service.register("127.0.0.1", 80, ttl=0), "ttl must be positive"),
            (lambda: service.register("127.0.0.1", 80, interval=5), "interval needs a check"),
            (lambda: service.pick(key="ann"), "a key needs the strategy hash"),
            (lambda: closed.pick(key="ann"), "a key needs the strategy hash"),
            (closed.pick, "the balancer of the service none is closed"),
            (lambda: client.sync.rate_limit("none").set(5, burst=0), "burst must be positive"),
            (lambda: config.get("none", 0), "revision must be positive"),
            (lambda: config.promote("none", 0), "revision must be positive"),
            (lambda: config.abort("none", 0), "revision must be positive"),
            (lambda: config.retarget("none", percent=5, revision=0), "revision must be positive"),
            (lambda: client.triggers.define("none", "/{a,z}/*", queue="taken"), "in braces"),
        )
        for index, (call, pattern) in enumerate(rows):
            with self.subTest(pattern, row=index):
                self.assertRaisesRegex((TypeError, ValueError, troupe.Error), pattern, call)
        for read in (queue.stats, topic.stats, job.start):
            self.assertRaises(troupe.NoNode, read)

    def test_the_keys_of_a_job(self):
        rows = (
            ({"timeout": 600, "total_timeout": 600}, {"timeout_ms": 600_000,
                                                      "total_timeout_ms": 600_000}),
            ({"backoff": 0, "max_attempts": 7}, {"backoff_ms": 0, "max_attempts": 7}),
            ({"backoff": 3600, "max_backoff": 7200}, {"max_backoff_ms": 7_200_000}),
            ({"backoff": 3600}, {"backoff_ms": 3_600_000, "max_backoff_ms": 3_600_000}),
            ({"max_active": 2, "backlog": 0}, {"max_active": 2, "backlog": 0}),
            ({"pool": "db", "unique_keys": True}, {"pool": "db", "unique_keys": True}),
        )
        for arguments, expected in rows:
            with self.subTest(**arguments):
                stored = self.stored_job(**arguments)
                fields = stored | stored["tasks"][0]
                self.assertEqual({name: fields[name] for name in expected}, expected)
        self.assertEqual(self.stored_job(on_failure={"queue": "failures"})["on_failure"]["queue"],
                         "failures")

    def stored_job(self, **arguments):
        self.client.job("invoice").define(**arguments)
        return self.client.recipe("tasks").describe_job(job="invoice")["definition"]

    def test_the_result_shows_a_dropped_message(self):
        queue, topic = self.client.queue("mail"), self.client.topic("news")
        for send, send_many in ((queue.put, queue.put_many), (topic.publish, topic.publish_many)):
            first, second = (send(data, dedup_id="a") for data in ("first", "second"))
            self.assertEqual((second, first.duplicate, second.duplicate), (first, False, True))
            batch = send_many(["x"] * 4, dedup_ids=["a", "b", "b", None])
            self.assertEqual((batch[0], len(batch), batch.duplicates), (first, 4, 2))

    def test_the_result_shows_a_dropped_message_with_asyncio(self):
        async def put():
            async with aio.connect(self.url) as client:
                return (await client.queue("async").put("a", dedup_id="a")).duplicate
        self.assertEqual([asyncio.run(put()) for _ in range(2)], [False, True])

    def test_retarget_keeps_an_omitted_target(self):
        config = self.client.config
        config.set("app/db", "old")
        config.stage("app/db", "new", percent=10, label="canary")
        for arguments, expected in (({"percent": 50}, (50, "canary")), ({"label": "a"}, (50, "a")),
                                    ({"label": ""}, (50, "")),
                                    ({"percent": 0, "label": "b"}, (0, "b"))):
            config.retarget("app/db", **arguments)
            status = config.status("app/db")
            self.assertEqual((status.percent, status.label), expected)

    def test_promote_needs_force_for_an_unconfirmed_revision(self):
        config = self.client.config
        config.set("app/cache", "old")
        staged = config.stage("app/cache", "new", percent=100)
        values = config.subscribe("app/cache", "web-1")
        self.addCleanup(values.close)
        self.assertEqual(next(values).revision, staged)
        self.assertRaisesRegex(troupe.Error, "not confirmed", config.promote, "app/cache")
        config.promote("app/cache", force=True)
        self.assertEqual(config.get("app/cache").data, b"new")

    def test_configure_keeps_an_omitted_limit(self):
        topic = self.client.topic("prices")
        topic.configure(max_messages=2)
        for arguments, kept in (({"max_age": 3600}, 2), ({"max_messages": 0}, 5)):
            topic.configure(**arguments)
            topic.publish_many(["a", "b", "c"])
            wait_until(lambda: topic.stats().messages == kept, f"{kept} messages", DEADLINE_S)

    def test_seek_creates_a_group_only_on_request(self):
        topic = self.client.topic("orders")
        topic.publish("a")
        self.assertRaises(troupe.NoNode, topic.seek, "typo", "latest")
        self.assertEqual(topic.seek("billing", "latest", create=True), 1)
        self.assertEqual(list(topic.stats().groups), ["billing"])

    def test_a_session_timeout_takes_effect_or_is_refused(self):
        self.assertEqual(self.connect(session_timeout=12.0004).session.timeout, 12)
        with self.assertRaisesRegex(ValueError, "is 300 s, but the server allows at most"):
            self.connect(session_timeout=300)
        with mock.patch.object(troupe._core.client, "DEFAULT_SESSION_TIMEOUT_S", 300):
            self.assertLess(self.connect().session.timeout, 300)


if __name__ == "__main__":
    main()
