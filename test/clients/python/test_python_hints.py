#!/usr/bin/python3
"""What users of other libraries try first either works, or names the right form."""

import asyncio
import copy
import inspect
import pickle
import re
import unittest.mock
from typing import Any

from support.case import main
from support.python_package import PythonCase, aio, troupe

table = troupe._hint_table


class Hints(PythonCase):

    def subjects(self) -> dict[str, list[Any]]:
        """Returns objects of both clients, which need no connection for this."""
        async def connect() -> Any:
            async with aio.connect(self.url) as client:
                return client

        other, client = asyncio.run(connect()), self.client
        both = [client, other]
        jobs = [each.job("job") for each in both]
        classes = {"Task": [troupe.Task, aio.Task], "Message": [troupe.Message, aio.Message],
                   "HeldLock": [troupe.HeldLock, aio.HeldLock]}
        return {"module": [troupe, aio], "aio": [aio], "Client": both, "aio.Client": [other],
                "Job": jobs, "Run": [job.run("key") for job in jobs],
                "Worker": [job.worker()(print) for job in jobs],
                "Queue": [each.queue("queue") for each in both], "Topic": [client.topic("topic")],
                "Lock": [client.lock("lock"), other.lock("lock")], "aio.Lock": [other.lock("lock")],
                **{name: [kind.__new__(kind) for kind in kinds] for name, kinds in classes.items()}}

    def test_every_guessed_name_has_a_hint(self) -> None:
        subjects = self.subjects()
        for subject, entries in table.NAMES.items():
            guesses = " ".join(entries).split()
            self.assertEqual(len(guesses), len(set(guesses)), subject)
            for value in subjects[subject]:
                for guess in guesses:
                    if (value, guess) != (troupe, "aio"):  # This test has imported it.
                        with self.subTest(f"{subject}.{guess}"):
                            self.assertRaisesRegex(AttributeError, f"'{guess}'; .", getattr, value,
                                                   guess)

    def test_every_guessed_argument_has_a_hint(self) -> None:
        async def call(function: Any, *arguments: Any, **keywords: Any) -> None:
            await function(*arguments, **keywords)

        subjects = self.subjects()
        for entry, entries in table.ARGUMENTS.items():
            subject, _, method = entry.rpartition(".")
            for value in subjects[subject or "module"]:
                function = getattr(value, method)
                for guess in " ".join(entries).split():
                    arguments = ([0] * 9, {}) if guess == table.POSITIONAL else ([], {guess: 0})
                    with self.subTest(f"{entry}({guess})"), self.assertRaisesRegex(
                            TypeError, rf"^{entry}\(\) .*; ."):
                        asyncio.run(call(function, *arguments[0], **arguments[1]))

    def test_the_hints_name_what_exists(self) -> None:
        owners = {name.lower(): values[0] for name, values in self.subjects().items()}
        owners |= {"troupe": troupe, "held": owners["heldlock"]}
        set_by_constructors = {"task.key", "task.run", "task.attempt", "task.cancelled",
                               "message.data"}
        advice = [text for entries in (*table.NAMES.values(), *table.ARGUMENTS.values(),
                                       table.CONSTRUCTORS) for text in entries.values()]
        for name in set(re.findall(r"(?<=[`@ ])[a-z]+\.\w+", " ".join(advice))):
            owner, attribute = name.split(".")
            if name not in set_by_constructors:
                self.assertIn(attribute, dir(owners[owner]), name)

    def test_constructors_name_their_factories(self) -> None:
        for construct, text in ((lambda: troupe.Queue("low", connection=None), "client.queue"),
                                (lambda: troupe.Lock(self.client, "/lock"), "with client.lock"),
                                (lambda: troupe.Worker(["low"]), "@job.worker"),
                                (lambda: troupe.Job("job"), "client.job")):
            self.assertRaisesRegex(TypeError, re.escape(text), construct)

    def test_a_timeout_is_no_task(self) -> None:
        self.assertRaisesRegex(TypeError, "timeout=60", self.client.job("job").run(1).result, 60)

    def test_introspection_is_unaffected(self) -> None:
        job = self.client.job("job")
        self.assertFalse(hasattr(job, "delay") or hasattr(troupe, "Celery") or "delay" in dir(job))
        self.assertRaisesRegex(AttributeError, "no attribute 'other'$", getattr, job, "other")
        self.assertEqual(copy.copy(job.run("key")).key, "key")
        self.assertIs(pickle.loads(pickle.dumps(troupe.connect)), troupe.connect)
        self.assertIn("tenant", inspect.signature(job.start).parameters)
        self.assertIsInstance(unittest.mock.Mock(spec=aio.Job).start, unittest.mock.AsyncMock)

    def test_the_configuration_needs_no_call(self) -> None:
        self.client.config.set("mode", "on")
        for config in (self.client.config(), self.client.config(recipe="config")):
            self.assertEqual(config.get("mode").data, b"on")

    def test_messages_can_be_json(self) -> None:
        mail, news, value = self.client.queue("mail"), self.client.topic("news"), {"to": ["zoë"]}
        mail.put(value)
        news.publish(value)
        self.assertEqual([mail.take().json(), news.read().messages[0].json()], [value] * 2)
        self.assertRaisesRegex(TypeError, "cannot be None", mail.put, None)


if __name__ == "__main__":
    main()
