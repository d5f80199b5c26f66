#!/usr/bin/python3
"""An argument that the Python library accepts takes effect, or gets a warning."""

import asyncio
import contextlib
import warnings

from support.case import main
from support.python_package import PythonCase, aio, troupe


class Arguments(PythonCase):

    @contextlib.contextmanager
    def expect_warning(self, pattern):
        with self.subTest(pattern):
            with self.assertWarnsRegex(UserWarning, pattern) as caught:
                yield
            self.assertEqual(caught.filename, __file__)

    def test_queues_and_topics(self):
        queue, topic = self.client.queue("mail"), self.client.topic("news")
        with self.expect_warning("ttl=0, the message never expires"):
            queue.put("a", ttl=0)
        with self.expect_warning("each key of the dict becomes a message"):
            queue.put_many({"to": "ann"})
        with self.expect_warning("each key of the dict becomes a message"):
            topic.publish_many({"to": "ann"})
        self.assertEqual([message.data for message in queue.peek()], [b"a", b"to"])
        with self.expect_warning("a visibility of 0 hides the message"):
            queue.take(visibility=0)
        message = queue.take()
        with self.expect_warning("a visibility of 0 hides the message"):
            message.extend(0)
        with self.expect_warning("a wait of -1 seconds tries only once"):
            self.assertIsNone(queue.take(wait=-1))
        with self.expect_warning("a limit of 0 selects the mount's limit"):
            topic.configure(max_age=0)

    def test_asyncio_names_the_callers_line_too(self):
        async def put():
            async with aio.connect(self.url) as client:
                await client.queue("async").put("a", ttl=0)
        with self.expect_warning("ttl=0, the message never expires"):
            asyncio.run(put())

    def test_services(self):
        service = self.client.service("web")
        with self.expect_warning("ttl=0, the instance never expires"):
            service.register("127.0.0.1", 80, ttl=0)
        with self.expect_warning("interval has no effect without check"):
            service.register("127.0.0.1", 80, interval=1)
        with service.balancer() as balancer:
            pass
        with self.expect_warning("the balancer of the service web is closed"):
            self.assertEqual(balancer.pick().port, 80)

    def test_other_recipes(self):
        self.client.queue("events").put("a")
        with self.expect_warning("match only braces"):
            self.client.triggers.define("braces", "/{a,z}/*", queue="events")
        with self.expect_warning("burst=0 allows a burst"):
            self.client.sync.rate_limit("api").set(5, burst=0)
        with self.expect_warning("a wait of -1 seconds"), self.client.lock("a", timeout=-1):
            pass
        with self.expect_warning("a backoff of 3600 s, but its retries wait at most 60 s"):
            self.client.job("slow").define(backoff=3600)
        with self.expect_warning("a timeout of 600 s, but its task ends after 5 s"):
            self.client.job("cut").define(timeout=600, total_timeout=5)

    def test_the_keys_of_a_job(self):
        job = self.client.job("invoice")
        job.define(pool="db", unique_keys=True, on_failure={"queue": "failures"})
        stored = self.client.recipe("tasks").describe_job(job="invoice")["definition"]
        self.assertEqual((stored["tasks"][0]["pool"], stored["unique_keys"],
                          stored["on_failure"]["queue"]), ("db", True, "failures"))
        self.assertRaisesRegex(TypeError, "must be a dict", job.define, on_failure=print)
        for action in ({}, {"mail": "ops"}, {"queue": ""}, {"queue": "a", "topic": "b"}):
            self.assertRaisesRegex(troupe.Error, "must map one of", job.define, on_failure=action)

    def test_a_shorter_session_timeout_is_logged(self):
        with self.assertLogs("troupe", "WARNING") as logged:
            self.connect(session_timeout=300)
        self.assertIn(" s instead of 300 s", logged.output[0])

    def test_arguments_that_take_effect_get_no_warning(self):
        with warnings.catch_warnings(), self.assertNoLogs("troupe", "WARNING"):
            warnings.simplefilter("error", UserWarning)
            client = self.connect(session_timeout=12.0004)
            client.queue("quiet").put_many([{"to": "ann"}], ttl=60)
            client.queue("quiet").take(wait=-0.2, visibility=5).extend()
            client.triggers.define("plain", "/{a}/*", queue="quiet")
            client.service("quiet").register("127.0.0.1", 80, check="ttl", interval=1)
            client.job("patient").define(backoff=3600, max_backoff=7200, timeout=600)
        [task] = client.recipe("tasks").describe_job(job="patient")["definition"]["tasks"]
        self.assertEqual((task["backoff_ms"], task["max_backoff_ms"]), (3_600_000, 7_200_000))


if __name__ == "__main__":
    main()
