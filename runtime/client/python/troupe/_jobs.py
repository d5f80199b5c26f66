"""The blocking form of the handles for jobs and runs."""

from ._core import jobs
from ._threads import blocking, run


class Run:
    """Made by `Job.start` and `Job.run`. Timeouts are seconds, and None sets no limit."""

    def __init__(self, core: jobs.Run) -> None:
        self.job = core.job
        self.key = core.key
        self.name = core.name  #: The run's name for workers and for the scheduler's methods.
        self._core = core

    def __repr__(self) -> str:
        return repr(self._core)

    wait = blocking(jobs.Run.wait)
    result = blocking(jobs.Run.result)
    results = blocking(jobs.Run.results)
    json = blocking(jobs.Run.json)
    is_cut = staticmethod(jobs.Run.is_cut)
    cancel = blocking(jobs.Run.cancel)


class Job:
    """Made by `Client.job`."""

    def __init__(self, core: jobs.Job) -> None:
        self.name = core.name
        self._core = core

    def start(self, parameters: object = None, *, key: str | None = None,
              priority: int | None = None, allow_empty: bool = False) -> Run:
        """Starts a run. Parameters other than bytes and str become JSON; None means the job's.

        If `key` has a run already, that run is returned unchanged. The default key is random. A
        `priority` from 0 to 9, highest first, replaces the priorities of the run's tasks.
        The job's parameters also replace empty ones, with a warning, unless `allow_empty` is set.
        """
        return Run(run(self._core.start(parameters, key=key, priority=priority,
                                        allow_empty=allow_empty)))

    def run(self, key: str) -> Run:
        """Returns the handle of the run that was started with this key. It sends no request."""
        return Run(self._core.run(key))
