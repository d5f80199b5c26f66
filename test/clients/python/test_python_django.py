#!/usr/bin/python3
"""Django's connections in workers and consumers. django_program.py has the checks."""

import importlib.util
import pathlib
import subprocess
import sys

from support.case import main
from support.postgresql import PostgreSql, needs_django
from support.python_package import DEADLINE_S, PACKAGE, PythonCase
from support.secure import environment

PROGRAM = pathlib.Path(__file__).resolve().with_name("django_program.py")


@needs_django
class Django(PythonCase):

    @classmethod
    def setUpClass(cls) -> None:
        cls.database = cls.enterClassContext(PostgreSql())
        super().setUpClass()

    def execute(self, *arguments: str) -> None:
        done = subprocess.run(
            [sys.executable, "-B", PROGRAM, self.url, *arguments], capture_output=True, text=True,
            env=environment({"PYTHONPATH": PACKAGE, **self.database.environment}),
            timeout=2 * DEADLINE_S, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertNotIn("cannot close", done.stderr)

    def test_a_program_may_import_django_without_settings(self) -> None:
        self.execute("without_settings")

    def test_around_refuses_a_bare_atomic(self) -> None:
        self.execute("bare_atomic")

    def test_a_task_closes_its_connection_and_a_direct_call_does_not(self) -> None:
        self.execute("threads")

    def test_a_consumer_closes_the_connections_of_its_own_threads(self) -> None:
        self.execute("consumers")

    def test_a_consumer_replaces_only_a_broken_connection(self) -> None:
        for program in ("serial_consumers", "asyncio_consumers", "topic_consumers"):
            with self.subTest(program):
                self.execute(program)

    def test_a_child_has_a_working_connection_for_each_task(self) -> None:
        self.execute("processes")
        has_pools = importlib.import_module("django").VERSION >= (5, 1)
        if has_pools and importlib.util.find_spec("psycopg_pool"):
            self.execute("processes", "pool")

    def test_an_event_loop_replaces_only_a_broken_connection(self) -> None:
        self.execute("asyncio_tasks")
        self.execute("asyncio_processes")


if __name__ == "__main__":
    main()
