"""The handle of a job (docs/recipes/submitting-work.md)."""

import datetime
import uuid

from .._errors import Error, JobFull, OutcomeUnknown, Unavailable
from .._log import log
from .._values import Json
from .calls import UNSUPPORTED
from .components import name_of
from .job_requests import Duration, Key, newest_need, start_fields
from .runs import Run
from .scheduler import Scheduler


class Job:
    """Made by `Client.job`."""

    def __init__(self, scheduler: Scheduler, name: str) -> None:
        self.name = name
        self._scheduler = scheduler

    def __repr__(self) -> str:
        return f"job {self.name}"

    async def start(self, parameters: object = None, *, key: Key | None = None,
                    priority: int | None = None, allow_empty: bool = False,
                    tenant: Key | None = None, delay: Duration | None = None,
                    at: datetime.datetime | None = None) -> Run:
        """Starts a run. Parameters other than bytes and str become JSON; None means the job's.

        If `key` has a run already, that run is returned unchanged, and `is_new` is false. The
        default key is random. A `priority` from 0 to 9, highest first, replaces the priorities of
        the run's tasks. In the job's backlog, the runs of each `tenant` take turns.

        The run starts no earlier than after `delay`, which is seconds or a timedelta, or than `at`,
        a datetime with a time zone. The job's parameters also replace empty ones, with a warning,
        unless `allow_empty` is set. JobFull means that the job has no room for another run.
        """
        run = self.run(uuid.uuid4().hex if key is None else key)
        fields = start_fields(parameters, priority, allow_empty, tenant, delay, at)
        reply = await self._request_start(run, {"job": self.name, "key": run.key, **fields})
        run.is_new = key is None or not reply.get("reused_key", not reply["started"])
        if parameters is not None and reply.get("used_default"):
            log.warning("the parameters are empty, so %s has the job's default parameters; pass "
                        "allow_empty=True for an empty value, or None for the default", run)
        return run

    def run(self, key: Key) -> Run:
        """Returns the handle of the run that was started with this key. It sends no request."""
        return Run(self._scheduler, self.name, key)

    async def _request_start(self, run: Run, fields: Json) -> Json:
        try:
            return await self._scheduler.sessions.call_repeatable(
                await name_of(self._scheduler.component), "start_run", fields)
        except OutcomeUnknown as error:
            raise OutcomeUnknown(f"{run} may have started; start it again with the key {run.key} "
                                 f"({error})", {"key": run.key}) from error
        except Unavailable as error:
            error.args = (f"{run} has not started, because its request was not sent to a member "
                          f"that could serve it ({error})",)
            raise
        except Error as error:
            if error.code == "quota_exceeded" and f'job "{self.name}" has ' in str(error):
                raise JobFull(str(error), error.problem) from None
            if error.code not in UNSUPPORTED or not (need := newest_need(fields)):
                raise
            raise Error(f"{run} was not started, because {need}; upgrade them, or omit it "
                        f"({error})", {"code": "unimplemented"}) from error
