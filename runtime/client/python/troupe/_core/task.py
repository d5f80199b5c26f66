"""What a worker's function gets."""

import json
from typing import Any, Protocol

from .._hints import hinted
from .._task_errors import PermanentError
from .._task_log import TaskLog
from .._values import Json, bytes_in, encode_value
from .port import Port
from .task_results import read_outcomes, result_in


class Caller(Protocol):
    """What a task needs of its worker's registration."""

    port: Port

    async def call(self, method: str, /, **parameters: object) -> Json:
        """Repeats a call of the scheduler through outages."""


class InvalidParameters(PermanentError, ValueError):
    """A retry would get the same parameters."""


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

    def __init__(self, registration: Caller, assignment: Json) -> None:
        self.job: str = assignment["job"]
        self.run: str = assignment["run"]
        self.name: str = assignment["task"]
        self.key = self.run[2:] if self.run.startswith("k-") else ""
        self.tenant = ""
        self.attempt: int = assignment["attempt"]
        self.fence = int(assignment["fence"])
        self.payload = bytes_in(assignment, "payload")
        self.item = bytes_in(assignment, "item")  #: The input of one task of a fan-out.
        self.items: list[Any] = []
        self.env: dict[str, str] = {variable["name"]: variable["value"]
                                    for variable in assignment.get("env", ())}
        self.secrets: dict[str, str] = {}
        self.fire_time: str = assignment.get("fire_time", "")
        self.date: str = assignment.get("date", "")
        self.cancelled = registration.port.event()
        #: Receives what the function prints. Other threads can write to it directly.
        self.log = TaskLog()
        self._registration = registration
        self._assignment = assignment
        self._details: Json = {}  # From `describe_task`. Empty if the worker may not read them.
        self._progress = b""

    async def parameters(self) -> bytes:
        """Returns the parameters of the run."""
        return bytes_in(self._details or await self._describe(), "parameters")

    async def json(self) -> Any:
        """Decodes the parameters of the run as JSON. Empty ones give None.

        Other text raises a ValueError, which fails the task without a retry.
        """
        parameters = await self.parameters()
        try:
            return json.loads(parameters) if parameters else None
        except ValueError as error:
            raise InvalidParameters(f"the parameters of run {self.run} of job {self.job} are not "
                                    f"JSON ({error}); `parameters` returns their bytes") from error

    def progress(self, value: object) -> None:
        """Sets what the run's status shows as its progress. It is encoded as a result is.

        It never waits: the worker sends up to 1,000 bytes of the newest value once a second.
        """
        self._progress = encode_value(value)

    async def result_of(self, task: str) -> bytes:
        """Reads the result of an upstream task.

        Raises NoResult for a fanned-out task, and IncompleteResult for a cut or masked result.
        """
        return (await self._upstream(task))[0]

    async def results_of(self, task: str) -> list[bytes]:
        """Reads one result for each item of an upstream task, or its only one if it has no fan-out.

        An item that has not succeeded has an empty result.
        """
        return await self._upstream(task, items=True)

    def _set_details(self, details: Json) -> None:
        self._details = details
        self.key = details["key"]
        self.tenant = details["tenant"]

    async def _upstream(self, task: str, items: bool = False) -> list[bytes]:
        return list(map(result_in, await read_outcomes(
            self._registration.call, job=self.job, runs=[self.run], task=task, items=items,
            upstream=True)))

    async def _describe(self) -> Json:
        return await self._registration.call("describe_task", job=self.job, run=self.run,
                                             task=self.name)
