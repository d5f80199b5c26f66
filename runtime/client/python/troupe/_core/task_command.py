"""Notices the tasks that a worker's function was probably not written for."""

import threading
from collections.abc import Awaitable, Callable

from .._errors import Error
from .._fork import PerProcess
from .._log import log
from .._values import Json

UNUSED_NOTE = "the task's command is not run, because its labels have sent it to a handler"


async def definition_of(call: Callable[..., Awaitable[Json]], job: str, run: str,
                        task: str) -> Json:
    """Returns the task's entry in the run's revision of the job, or {} if it cannot be read."""
    try:
        summary = (await call("describe_run", job=job, run=run)).get("summary") or {}
        found = await call("describe_job", job=job, revision=summary.get("revision", 0))
    except Error as error:
        log.warning("cannot read the definition of task %s.%s.%s: %s", job, run, task, error)
        return {}
    return next((defined for defined in (found.get("definition") or {}).get("tasks", ())
                 if defined["name"] == task.partition("~")[0]), {})


class JobCheck:
    """Warns once when a worker without `jobs` gets a second job."""

    def __init__(self, names_jobs: bool) -> None:
        self._mutex = PerProcess(threading.Lock)
        self._is_silent = names_jobs
        self._first = ""

    def note(self, job: str) -> None:
        with self._mutex():
            self._first = self._first or job
            if self._is_silent or job == self._first:
                return
            self._is_silent = True
        log.warning('a worker without `jobs` runs one function for the jobs %s and %s; set its '
                    '`jobs`, or take all jobs on purpose with jobs=["*"]', self._first, job)


class CommandCheck:
    """Warns of the tasks whose command the worker's function does not run."""

    def __init__(self) -> None:
        self._warned_job = ""  # That of the last warning.

    def note_for(self, job: str, run: str, task: str, details: Json) -> str:
        """Returns the note for the task's reports, or "" if the task has no command."""
        if not details["command"]:
            return ""
        if self._warned_job != job:
            self._warned_job = job
            log.warning("task %s.%s.%s: %s; remove the command, or change the labels", job, run,
                        task, UNUSED_NOTE)
        return UNUSED_NOTE
