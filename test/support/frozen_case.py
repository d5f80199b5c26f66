"""Base classes for the tests that open what an earlier release has stored."""

import pathlib
import shutil
import unittest
from collections.abc import Sequence, Set
from typing import Any

from .answers import answer, comparable
from .release import Server, expected_of
from .servers import troupe_program, wait_until

# Before 0.9.0, a worker could mask a result that other tasks read.
MASKING = frozenset({"masking", "stdout_masking"})


class FrozenCase(unittest.TestCase):
    maxDiff = None
    frozen: pathlib.Path
    server: Server

    def call(self, component: str, method: str, /, **parameters: Any) -> Any:
        return self.server.api.call(component, method, **parameters).ok().json

    def replay(self, exchanges: Sequence[Any], varying: Set[str] = frozenset()) -> None:
        self.assertTrue(exchanges)
        for request, frozen in exchanges:
            if isinstance(request, list) and request[1] == "/recipes/queues/nack":
                request[2].setdefault("delay_ms", 0)  # The default of releases before 0.9.0.
            with self.subTest(request):
                actual = answer(self.server, request)
                self.assertEqual(comparable(actual, frozen, varying | MASKING), frozen)

    def finish_runs(self, job: str, count: int) -> list[str]:
        """Returns the keys in the order in which a worker with one slot has got them."""
        def assignments() -> list[dict[str, Any]]:
            return list(worker.call("tasks", "poll", worker=job).ok().json["assignments"])

        worker, keys = self.server.api.session(), []
        worker.call("tasks", "register", worker=job, jobs=[job], features=["no-commands"]).ok()
        for _ in range(count):
            task, = wait_until(assignments, f"a task of {job}")
            report = {key: task[key] for key in ("name", "attempt", "fence")}
            keys.append(self.call("tasks", "describe_run", job=job,
                                  run=task["run"])["summary"]["key"])
            worker.call("tasks", "report", worker=job,
                        reports=[report | {"state": "succeeded"}]).ok()
        self.assertEqual(self.call("tasks", "list_runs", job=job, state="active")["runs"], [])
        return keys


class AdditionsCase(FrozenCase):
    """Opens the data directory `additions`, which has what its release has introduced."""

    def setUp(self) -> None:
        self.context = expected_of(self.frozen, "additions")

    def prepare(self) -> None:
        """Runs before the server starts."""

    def open(self, later_s: int = 0, **options: str) -> None:
        self.server = Server(troupe_program(), self.frozen / "additions.yaml",
                             self.context["time"] + later_s)
        self.server.options |= options
        self.server.log_in(self.context["token"])
        shutil.copytree(self.frozen / "additions", self.server.data_dir)
        self.prepare()
        self.enterContext(self.server).wait_for_recipes()
        self.session = self.server.api.with_headers(self.context["session"])

    def exists(self, path: str) -> bool:
        return bool(self.server.api.get(f"/tree{path}").status != 404)
