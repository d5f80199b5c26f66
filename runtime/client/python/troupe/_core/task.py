"""What a worker's function gets."""

from typing import Any

from .._log import log
from .._task_log import TaskLog
from .._values import Json, bytes_in
from .task_results import checked_result, is_fanned_out
from .worker_registration import Registration


class Task:
    """One attempt of a task. A task can run more than once, so its effects must be idempotent.

    It has the names `job`, `run` and `name`, the number `attempt`, the fencing token `fence`, and
    the inputs `payload` and `item`. The function may fill the list `items` for `for_each` tasks,
    and write text or bytes to `log`. The event `cancelled` is set, and true, after a cancellation,
    a timeout or a reassignment, and when the worker has had no session for the job's
    `worker_grace`.

    `env` and `secrets` map names to values. `fire_time` (RFC 3339) and `date` (YYYY-MM-DD) are in
    the job's zone, and empty if the server is older than release 0.4.0.
    """

    def __init__(self, registration: Registration, assignment: Json) -> None:
        self.job: str = assignment["job"]
        self.run: str = assignment["run"]
        self.name: str = assignment["task"]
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

    async def parameters(self) -> bytes:
        """Reads the parameters of the run."""
        return bytes_in(await self._describe(self.name), "parameters")

    async def result_of(self, task: str) -> bytes:
        """Reads the result of an upstream task. For a fanned-out task, call `results_of`."""
        details = await self._describe(task)
        if is_fanned_out(details):
            log.warning("%s is fanned out, so its own result is empty; call `results_of`",
                        self._title(task))
        return checked_result(details, self._title(task))

    async def results_of(self, task: str) -> list[bytes]:
        """Reads one result for each item of an upstream task, or its only one if it has no fan-out.

        An item that has not succeeded has an empty result.
        """
        details = await self._describe(task)
        if not is_fanned_out(details):
            return [checked_result(details, self._title(task))]
        return [await self.result_of(f"{task}~{index}") for index in range(details["items"])]

    def _title(self, task: str) -> str:
        return f"task {task} of run {self.run} of job {self.job}"

    async def _describe(self, task: str) -> Json:
        return await self._registration.call("describe_task", job=self.job, run=self.run, task=task)
