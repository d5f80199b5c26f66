"""The blocking form of the handles for jobs and runs."""

import datetime

from ._core import jobs, runs
from ._core.job_requests import Duration, Key
from ._threads import blocking, run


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
    is_cut = staticmethod(runs.Run.is_cut)
    cancel = blocking(runs.Run.cancel)


class Job:
    """Made by `Client.job`."""

    def __init__(self, core: jobs.Job) -> None:
        self.name = core.name
        self._core = core

    def __repr__(self) -> str:
        return repr(self._core)

    def start(self, parameters: object = None, *, key: Key | None = None,
              priority: int | None = None, allow_empty: bool = False, tenant: Key | None = None,
              delay: Duration | None = None, at: datetime.datetime | None = None) -> Run:
        """Starts a run. Parameters other than bytes and str become JSON; None means the job's.

        If `key` has a run already, that run is returned unchanged, and `is_new` is false. The
        default key is random. A `priority` from 0 to 9, highest first, replaces the priorities of
        the run's tasks. In the job's backlog, the runs of each `tenant` take turns.

        The run starts no earlier than after `delay`, which is seconds or a timedelta, or than `at`,
        a datetime with a time zone. The job's parameters also replace empty ones, with a warning,
        unless `allow_empty` is set. JobFull means that the job has no room for another run.
        """
        return Run(run(self._core.start(parameters, key=key, priority=priority,
                                        allow_empty=allow_empty, tenant=tenant, delay=delay,
                                        at=at)))

    def run(self, key: Key) -> Run:
        """Returns the handle of the run that was started with this key. It sends no request."""
        return Run(self._core.run(key))
