"""The blocking form of a scheduler worker."""

import contextlib
import inspect
import os
import threading
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Any, cast

from . import _django
from ._core import worker
from ._core.components import Component
from ._core.session import Sessions
from ._core.task_function import check_around
from ._hints import hinted
from ._threads import blocking, run


@hinted("Task")
class Task:
    """One attempt of a task. A task can run more than once, so its effects must be idempotent.

    It has the names `job`, `run` and `name`, the number `attempt`, the fencing token `fence`, and
    the inputs `payload` and `item`. The function may fill the list `items` for `for_each` tasks,
    and write text or bytes to `log`. The event `cancelled` is set, and true, after a cancellation,
    a timeout or a reassignment, and when the worker has had no session for the job's
    `worker_grace`.

    `env` and `secrets` map names to values. `fire_time` (RFC 3339) and `date` (YYYY-MM-DD) are in
    the job's zone. `key` and `tenant` are those that the run was started with, or empty.
    """

    def __init__(self, core: worker.Task) -> None:
        self.job = core.job
        self.run = core.run
        self.name = core.name
        self.key = core.key
        self.tenant = core.tenant
        self.attempt = core.attempt
        self.fence = core.fence
        self.payload = core.payload
        self.item = core.item  #: The input of one task of a fan-out.
        self.items = core.items
        self.env = core.env
        self.secrets = core.secrets
        self.fire_time = core.fire_time
        self.date = core.date
        self.cancelled = cast(threading.Event, core.cancelled)
        #: Receives what the function prints. Other threads can write to it directly.
        self.log = core.log
        self._core = core

    parameters = blocking(worker.Task.parameters)
    json = blocking(worker.Task.json)
    result_of = blocking(worker.Task.result_of)
    results_of = blocking(worker.Task.results_of)

    def progress(self, value: object) -> None:
        """Sets what the run's status shows as its progress. It is encoded as a result is.

        It never waits: the worker sends up to 1,000 bytes of the newest value once a second.
        """
        self._core.progress(value)


TaskFunction = Callable[[Task], Any]
Around = Callable[[Task], contextlib.AbstractContextManager[object]]


@hinted("Worker")
class Worker:
    """A function that executes the scheduler's tasks.

    Calling the worker calls only the function, without `around`.
    """

    def __init__(self, sessions: Sessions, component: Component, function: TaskFunction,
                 slots: int, labels: Sequence[str], jobs: Sequence[str] = (),
                 secrets_dir: str | os.PathLike[str] | None = None, name_prefix: str = "",
                 resources: Mapping[str, int] | None = None,
                 load: float | Callable[[], float] = 0, processes: bool = False,
                 around: Around | None = None, max_tasks_per_child: int | None = None,
                 define: Callable[[], Awaitable[None]] | None = None) -> None:
        if inspect.iscoroutinefunction(function) or processes and not callable(function):
            raise TypeError(f"this worker cannot call {function!r}; pass a plain function, or use "
                            "troupe.aio for an `async` one")
        check_around(around)
        self._function = function
        self._around: Around = contextlib.nullcontext if around is None else around
        self._core = worker.Worker(sessions, component, self._execute, slots, labels, jobs,
                                   secrets_dir, name_prefix, resources, load, processes,
                                   max_tasks_per_child=max_tasks_per_child, define=define)

    def __call__(self, task: Task) -> Any:
        return self._function(task)

    def run(self) -> None:
        """Executes tasks until `stop` or a SIGTERM.

        After a lost session it registers again, and keeps its tasks for their `worker_grace`.
        """
        run(self._core.run())

    def stop(self) -> None:
        """Makes `run` finish the assigned tasks and return. A signal handler may call it."""
        self._core.stop()

    def _execute(self, core: worker.Task) -> Any:
        task, result = Task(core), None
        with _django.closing_connections(), self._around(task):
            result = self._function(task)
        core.items = task.items  # The function may have replaced the list.
        return result
