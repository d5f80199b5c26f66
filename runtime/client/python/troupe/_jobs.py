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
from ._threads import blocking, run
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

    def define(self, *, timeout: Duration | None = None, max_attempts: int | None = None,
               backoff: Duration | None = None, total_timeout: Duration | None = None,
               max_active: int = MAX_ACTIVE, backlog: int = DEFAULT_BACKLOG,
               max_backoff: Duration | None = None, pool: str | None = None,
               unique_keys: bool = False, on_failure: Mapping[str, str] | None = None,
               tenant_limit: int | None = None, lazy: bool = False) -> "Job":
        """Creates or updates a job with one task, and returns this handle. It is safe to repeat.

        `timeout` limits one attempt, and `total_timeout` all of them with their pauses; neither has
        a default. `max_attempts` is 3 by default, and `backoff`, 1 s by default, bounds the pause
        before the first retry. The bound doubles up to `max_backoff`, by default a minute or a
        longer `backoff`. Beyond `max_active` runs, up to `backlog` more can wait. Each tenant can
        have `tenant_limit` active runs; its other runs wait, and delay no other tenant. A run for
        which a task of its own job waits may exceed that limit.

        The task counts against the limit of `pool`, which `troupe tasks pool` sets. With
        `unique_keys`, a key starts no second run for 30 days. `on_failure` says where a failed run
        is announced, as in a job file: `{"queue": "failures"}`.

        With `lazy`, this call sends no request. The job's worker defines the job when it starts,
        and `start` defines it only if it is missing.

        It raises BadVersion instead of replacing a job that a file or an operator has defined.
        """
        run(self._core.define(timeout=timeout, max_attempts=max_attempts, backoff=backoff,
                              total_timeout=total_timeout, max_active=max_active, backlog=backlog,
                              max_backoff=max_backoff, pool=pool, unique_keys=unique_keys,
                              on_failure=on_failure, tenant_limit=tenant_limit, lazy=lazy))
        return self

    def worker(self, *, slots: int = 1, processes: bool = False, labels: Sequence[str] = (),
               secrets_dir: str | os.PathLike[str] | None = None, name_prefix: str = "",
               resources: Mapping[str, int] | None = None,
               load: float | Callable[[], float] = 0, around: Around | None = None,
               max_tasks_per_child: int | None = None) -> Callable[[TaskFunction], Worker]:
        """Returns a decorator that makes a function a worker of this job. Its `run` executes tasks.

        Decorating starts nothing, so any program may import the function's module. The arguments
        are those of `Client.worker`.
        """
        def decorate(function: TaskFunction) -> Worker:
            worker = Worker(scheduler.sessions, scheduler.component, function, slots, labels,
                            [self.name], secrets_dir, name_prefix, resources, load, processes,
                            around, max_tasks_per_child,
                            functools.partial(scheduler.definitions.send_lazy, self.name))
            functools.update_wrapper(worker, function, updated=())
            return worker

        scheduler = self._core._scheduler
        return decorate

    def start(self, parameters: object = None, *, key: Key | None = None,
              priority: int | None = None, tenant: Key | None = None,
              delay: Duration | None = None, at: datetime.datetime | None = None,
              labels: Labels | None = None, costs: Costs | None = None,
              patience: Duration | None = None) -> Run:
        """Starts a run. Parameters other than bytes and str become JSON; None means the job's.

        If `key` has a run already, that run is returned unchanged, and `is_new` is false. If that
        run has other parameters or was cancelled, this raises KeyTaken. The default key is random.
        A `priority` from 0 to 9, highest first, replaces the priorities of the run's tasks. In the
        job's backlog, the runs of each `tenant` take turns.

        The run starts no earlier than after `delay`, which is seconds or a timedelta, or than `at`,
        a datetime with a time zone. JobFull means that the job has no room for another run.

        Only a worker that has all `labels` gets the run. `costs` maps workers' labels to 0 to
        10,000, and replaces the costs of the run's tasks; other workers cost 10,000. For `patience`
        after it is due, the run waits for a worker of the lowest cost, and then takes any.
        A job's waiting runs can have 32 combinations of `labels`, `costs` and `patience`; one more
        raises JobFull. So state costs by region, not for each run.
        """
        try:
            return Run(run(self._core.start(parameters, key=key, priority=priority, tenant=tenant,
                                            delay=delay, at=at, labels=labels, costs=costs,
                                            patience=patience)))
        except KeyTaken as error:
            error.run = Run(error.run)
            raise

    def start_many(self, parameters: Iterable[Item], *, key: KeyOf[Item] | None = None,
                   priority: PerItem[Item, int] = None, tenant: PerItem[Item, Key] = None,
                   delay: PerItem[Item, Duration] = None,
                   at: PerItem[Item, datetime.datetime] = None,
                   labels: PerItem[Item, Labels] = None, costs: PerItem[Item, Costs] = None,
                   patience: PerItem[Item, Duration] = None) -> list[Run]:
        """Starts a run for each item as `start` does, but in few calls. It keeps their order.

        `key` is a function of the item. Every other option is such a function, or one value for all
        items. All keys, tenants and parameters are checked first. After that, an error or an
        interruption has the runs that have `started`, and those `in_doubt`.
        """
        bulk = BulkStart(self._core, Run, priority=priority, delay=delay, at=at, labels=labels,
                         costs=costs, patience=patience)
        return run(bulk.start(parameters, key, tenant))

    def results(self, runs: Iterable[Run], task: str | None = None, *,
                timeout: float | None = None) -> list[bytes]:
        """Waits for runs of this job, and returns their results in order, in few requests.

        It raises what `Run.result` raises for the first run without a result.
        """
        return run(self._core.results((each._core for each in runs), task, timeout=timeout))

    def run(self, key: Key) -> Run:
        """Returns the handle of the run that was started with this key. It sends no request."""
        return Run(self._core.run(key))
