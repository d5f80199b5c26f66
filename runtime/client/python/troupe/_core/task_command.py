"""Notices the tasks that a worker's function was probably not written for."""

import threading
from collections.abc import Awaitable, Callable

from .._errors import Error
from .._fork import PerProcess
from .._log import log
from .._values import Json

UNUSED_NOTE = "the task's command is not run, because its labels have sent it to a handler"
RETURNED_NOTE = "a handler has returned the task, because its command needs `troupe worker --shell`"
_ADVICE = {UNUSED_NOTE: "remove the command, or change the labels",
           RETURNED_NOTE: "set the worker's `jobs`, or upgrade the servers"}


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
    """A leader before 0.6.0 assigns any task to the worker, so the worker checks each one."""

    def __init__(self, call: Callable[..., Awaitable[Json]], has_labels: bool) -> None:
        self._call = call
        self._has_labels = has_labels
        self._last_warning = ("", "")  # The job and the note.

    async def note_for(self, job: str, run: str, task: str, details: Json) -> str:
        """Returns RETURNED_NOTE if the function must not get the task, or "" without a command."""
        if not details.get("command"):
            return ""
        if kind := details.get("worker_kind"):
            is_sent_here = kind == "any"
        else:
            is_sent_here = self._has_labels and bool(
                (await definition_of(self._call, job, run, task)).get("labels"))
        note = UNUSED_NOTE if is_sent_here else RETURNED_NOTE
        if self._last_warning != (job, note):
            self._last_warning = (job, note)
            log.warning("task %s.%s.%s: %s; %s", job, run, task, note, _ADVICE[note])
        return note
