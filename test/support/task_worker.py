"""A worker of the scheduler that acts only when a test or a benchmark tells it to."""

from collections.abc import Callable
from typing import Any

from .api import Api

POLL_MS = 20_000

Assignment = dict[str, Any]


def calls_of(api: Api) -> Callable[..., Any]:
    """Returns a function that calls a method of the scheduler, and returns its results."""
    return lambda method, **fields: api.call("tasks", method, **fields).ok().json


class TaskWorker:
    """Takes its next tasks from the replies to its reports, and polls if they have none."""

    def __init__(self, call: Callable[..., Any], name: str, **settings: Any) -> None:
        """`call(method, **fields)` calls the scheduler in a session."""
        self.name, self._call = name, call
        self._settings = settings | {"features": ["next-task"]}
        self._next: list[Assignment] = []
        call("register", worker=name, **self._settings)

    def poll(self, wait_ms: int = 0) -> list[Assignment]:
        """Returns all tasks that the worker has."""
        return list(self._call("poll", worker=self.name, wait_ms=wait_ms)["assignments"])

    def report(self, tasks: list[Assignment], state: str = "succeeded") -> None:
        reports = [{"name": task["name"], "attempt": task["attempt"], "fence": task["fence"],
                    "state": state, "output": "1"} for task in tasks]
        reply = self._call("report", worker=self.name, reports=reports,
                           start_next=0 if state == "running" else len(reports))
        self._next = [entry["assignment"] for entry in reply.get("next", ())]

    def complete_some(self, wait_ms: int) -> list[Assignment]:
        """Returns the tasks of one report, or none if the wait has ended."""
        if tasks := self._next or self.poll(wait_ms):
            self.report(tasks)
        return tasks

    def complete(self, count: int) -> list[Assignment]:
        """A worker with several slots may complete more tasks."""
        completed: list[Assignment] = []
        while len(completed) < count:
            tasks = self.complete_some(POLL_MS)
            assert tasks, f"worker {self.name} has got only {len(completed)} of {count} tasks"
            completed += tasks
        return completed

    def leave(self) -> None:
        """The worker keeps its tasks, and gets no more."""
        self._call("register", worker=self.name, **self._settings, draining=True)


def keys_of(tasks: list[Assignment]) -> list[str]:
    """The keys must be plain enough to be the names of their runs."""
    return [task["run"].removeprefix("k-") for task in tasks]
