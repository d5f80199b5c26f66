"""The blocking form of the handles for jobs and runs."""

import datetime
import functools
import os
from collections.abc import Callable, Iterable, Mapping, Sequence

from ._core import jobs, runs
from ._core.bulk_start import BulkStart, Item, KeyOf, PerItem
from ._core.job_requests import DEFAULT_BACKLOG, MAX_ACTIVE, Costs, Duration, Key, Labels
from ._errors import KeyTaken
from ._hints import hinted
from ._threads import blocking, documented_as, run
from ._worker import Around, TaskFunction, Worker


@hinted("Run")
class Run:
    """Made by `Job.start` and `Job.run`. Timeouts are seconds, and None sets no limit."""

    def __init__(self, core: runs.Run) -> None:
        self.job = core.job
        self.key = core.key
        self.name = core.name  #: Workers and the scheduler's methods use this name.
        #: Whether the `start` that returned this handle has created the run.
        self.is_new = core.is_new
        self._core = core

    def __repr__(self) -> str:
        return repr(self._core)

    status = blocking(runs.Run.status)
    wait = blocking(runs.Run.wait)
    result = blocking(runs.Run.result)
    results = blocking(runs.Run.results)
    json = blocking(runs.Run.json)
    cancel = blocking(runs.Run.cancel)
    set_priority = blocking(runs.Run.set_priority)
    delete = blocking(runs.Run.delete)


@hinted("Job")
class Job:
    """Made by `Client.job`."""

    def __init__(self, core: jobs.Job) -> None:
        self.name = core.name
        self._core = core

    def __repr__(self) -> str:
        return repr(self._core)

    @documented_as(jobs.Job.define)
    def define(self, *, timeout: Duration | None = None, max_attempts: int | None = None,
               backoff: Duration | None = None, total_timeout: Duration | None = None,
               max_active: int = MAX_ACTIVE, backlog: int = DEFAULT_BACKLOG,
               max_backoff: Duration | None = None, pool: str | None = None,
               unique_keys: bool = False, on_failure: Mapping[str, str] | None = None,
               tenant_limit: int | None = None, lazy: bool = False) -> "Job":
        run(self._core.define(timeout=timeout, max_attempts=max_attempts, backoff=backoff,
                              total_timeout=total_timeout, max_active=max_active, backlog=backlog,
                              max_backoff=max_backoff, pool=pool, unique_keys=unique_keys,
                              on_failure=on_failure, tenant_limit=tenant_limit, lazy=lazy))
        return self

    @documented_as(jobs.Job.worker)
    def worker(self, *, slots: int = 1, processes: bool = False, labels: Sequence[str] = (),
               secrets_dir: str | os.PathLike[str] | None = None, name_prefix: str = "",
               resources: Mapping[str, int] | None = None,
               load: float | Callable[[], float] = 0, around: Around | None = None,
               max_tasks_per_child: int | None = None) -> Callable[[TaskFunction], Worker]:
        def decorate(function: TaskFunction) -> Worker:
            worker = Worker(scheduler.sessions, scheduler.component, function, slots, labels,
                            [self.name], secrets_dir, name_prefix, resources, load, processes,
                            around, max_tasks_per_child,
                            functools.partial(scheduler.definitions.send_lazy, self.name))
            functools.update_wrapper(worker, function, updated=())
            return worker

        scheduler = self._core._scheduler
        return decorate

    @documented_as(jobs.Job.start)
    def start(self, parameters: object = None, *, key: Key | None = None,
              priority: int | None = None, tenant: Key | None = None,
              delay: Duration | None = None, at: datetime.datetime | None = None,
              labels: Labels | None = None, costs: Costs | None = None,
              patience: Duration | None = None) -> Run:
        try:
            return Run(run(self._core.start(parameters, key=key, priority=priority, tenant=tenant,
                                            delay=delay, at=at, labels=labels, costs=costs,
                                            patience=patience)))
        except KeyTaken as error:
            error.run = Run(error.run)
            raise

    @documented_as(jobs.Job.start_many)
    def start_many(self, parameters: Iterable[Item], *, key: KeyOf[Item] | None = None,
                   priority: PerItem[Item, int] = None, tenant: PerItem[Item, Key] = None,
                   delay: PerItem[Item, Duration] = None,
                   at: PerItem[Item, datetime.datetime] = None,
                   labels: PerItem[Item, Labels] = None, costs: PerItem[Item, Costs] = None,
                   patience: PerItem[Item, Duration] = None) -> list[Run]:
        bulk = BulkStart(self._core, Run, priority=priority, delay=delay, at=at, labels=labels,
                         costs=costs, patience=patience)
        return run(bulk.start(parameters, key, tenant))

    @documented_as(jobs.Job.results)
    def results(self, runs: Iterable[Run], task: str | None = None, *,
                timeout: float | None = None) -> list[bytes]:
        return run(self._core.results((each._core for each in runs), task, timeout=timeout))

    def run(self, key: Key) -> Run:
        """Returns the handle of the run that was started with this key. It sends no request."""
        return Run(self._core.run(key))
