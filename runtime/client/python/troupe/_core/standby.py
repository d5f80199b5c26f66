"""Lets a script that defines a job's worker, and then waits for a run, execute that run itself.

The worker starts at the wait, and not at its decorator, because the script may not yet have defined
all that the function uses. A module that is only imported never starts its workers.
"""

import dataclasses
import mmap
import sys
import threading
from collections.abc import Callable

from .._errors import Closed
from .._fork import Origin
from .._log import log
from .own_job import current_task
from .port import Event, Port
from .worker import Task, Worker

QUIET_DRAIN_S = 2.0  # A longer wait for the worker's tasks is logged.
# How many runs a process remembers as its own, with and without a worker in its main script.
MAX_OWN_RUNS, MAX_EARLY_RUNS = 1_000_000, 1000


class _RunsOfChildren:
    """Whether a task in a forked child has used a run. The parent cannot know which run."""

    def __init__(self) -> None:
        self._origin = Origin()
        self._shared = mmap.mmap(-1, 1)

    def note_run(self) -> None:
        if current_task() is not None and self._origin.is_inherited:
            self._shared[0] = 1

    @property
    def exist(self) -> bool:
        return self._shared[0] == 1


_runs_of_children = _RunsOfChildren()


@dataclasses.dataclass
class _Background:
    worker: Worker
    ended: Event


class Standby:
    """The background form of one decorated function. It starts at most once."""

    def __init__(self, port: Port, function: object, make_worker: Callable[[], Worker]) -> None:
        self.name: str = getattr(function, "__name__", "")
        self.is_in_script = getattr(function, "__module__", None) == "__main__"
        self._port = port
        self._make_worker = make_worker
        self._origin = Origin()
        self._may_start = True
        self._background: _Background | None = None

    @property
    def is_unused(self) -> bool:
        return self._may_start

    def start(self, on_task: Callable[[Task], None]) -> None:
        if self._may_start:
            self._may_start = False
            worker = self._make_worker()
            worker._abandon_hung_functions()
            worker._on_task = on_task
            worker.prepare()
            self._background = _Background(worker, self._port.event())
            self._port.spawn(self._serve(self._background), "troupe-worker")

    def stop(self) -> None:
        """A signal handler may call it."""
        self._may_start = False
        if self._background is not None:
            self._background.worker.stop()

    async def finish(self) -> None:
        """Stops the worker, and waits for its tasks, unless the caller may be one of them."""
        self.stop()
        if self._background is None or self._origin.is_inherited or current_task() is not None:
            return
        if not await self._port.wait(self._background.ended, QUIET_DRAIN_S):
            log.warning("waiting for the worker %s to finish its tasks", self.name)
            await self._port.wait(self._background.ended, None)

    async def _serve(self, background: _Background) -> None:
        try:
            await background.worker.run()
        except Closed:
            pass
        except Exception:
            log.exception("the worker %s has failed", self.name)
        finally:
            background.ended.set()


class Standbys:
    """The workers that one process's main script has defined for the jobs of one scheduler."""

    def __init__(self, port: Port) -> None:
        self._port = port
        self._mutex = threading.Lock()
        self._by_job: dict[str, list[Standby]] = {}
        self._has_used_runs = False  # The script may just be a client this time.
        # Hashes of the runs that have a handle here. None after the warning, or beyond the limit.
        self._own_runs: set[int] | None = set()

    def note_run(self, job: str, run: str) -> None:
        self._has_used_runs = True
        _runs_of_children.note_run()
        if (own := self._own_runs) is not None:
            own.add(hash((job, run)))
            if len(own) > (MAX_OWN_RUNS if self._by_job else MAX_EARLY_RUNS):
                self._own_runs = None

    def _warn_if_foreign(self, task: Task) -> None:
        with self._mutex:
            own = self._own_runs
            if own is None or hash((task.job, task.run)) in own or _runs_of_children.exist:
                return
            self._own_runs = None
        log.warning("this script executes run %s of job %s, which it has not started: while the "
                    "script waits, its function is a worker for all runs of that job; to prevent "
                    "this, move the function to a module, or use a server of your own",
                    task.run, task.job)

    def add(self, job: str, function: object, make_worker: Callable[[], Worker]) -> Standby:
        """A function replaces an earlier one of its name, as when a notebook repeats a cell."""
        standby = Standby(self._port, function, make_worker)
        if standby.is_in_script:
            with self._mutex:
                for earlier in self._by_job.setdefault(job, []):
                    if earlier.name == standby.name:
                        earlier.stop()
                self._by_job[job].append(standby)
        return standby

    def wake(self, job: str) -> None:
        """A process that executes a task has already chosen which workers to run."""
        if job in self._by_job and current_task() is None:
            with self._mutex:
                for standby in self._by_job[job]:
                    standby.start(self._warn_if_foreign)

    async def finish(self) -> None:
        """Runs when the client closes or the script ends."""
        with self._mutex:
            standbys = [standby for each in self._by_job.values() for standby in each]
        has_failed = sys.exc_info()[0] is not None or hasattr(sys, "last_value")
        if (standbys and all(standby.is_unused for standby in standbys)
                and not self._has_used_runs and not has_failed):
            log.warning("the worker %s has never run; call %s.run() to execute tasks",
                        standbys[0].name, standbys[0].name)
        for standby in standbys:
            standby.stop()
        for standby in standbys:
            await standby.finish()
