"""Turns what a task's function has returned or raised into a report."""

import math
import traceback

from .._log import log
from .._secrets import MASKED_NOTE
from .._task_errors import PermanentError, RetryLater
from .._values import Json, encode_value
from .task import Task

MAX_ERROR_BYTES = 1000
# The scheduler's limits. It applies lower ones to the items of some tasks.
MAX_RESULT_BYTES = 64 << 10
MAX_ITEMS = 2000
MAX_ITEMS_BYTES = 3 << 20
MAX_RETRY_AFTER_MS = 10 * 365 * 86400 * 1000


def _summary(error: BaseException) -> str:
    return "".join(traceback.format_exception_only(type(error), error)).strip()


class Outcomes:
    """Makes the final report of one attempt. An error after the function's return is permanent,
    because a retry would repeat the function's effects."""

    def __init__(self, task: Task) -> None:
        self._task = task
        self._name = task._assignment["name"]
        if task.key and not task.run.startswith("k-"):  # The run's name is a hash.
            self._name += f" (key {task.key!r})"
        self._log = task.log
        self._mask = task.log._mask

    def of_result(self, value: object) -> Json:
        try:
            result = b"" if value is None else encode_value(value)
            items = [encode_value(item) for item in self._task.items]
        except Exception as error:
            return self._permanent(
                "result-not-encodable", "the result or an item cannot be encoded; return bytes, "
                f"str or values that JSON has: {self._mask.apply_to_text(_summary(error))}")
        has_readers = self._task._details.get("result_use") == "whole"
        if damage := self._mask.damage_to(result if has_readers else b"", items):
            return self._permanent("secret_in_output", damage)
        if len(items) > MAX_ITEMS or sum(map(len, items)) > MAX_ITEMS_BYTES:
            return self._too_large(f"the items number {len(items)} and have {sum(map(len, items))} "
                                   f"bytes; at most {MAX_ITEMS} with {MAX_ITEMS_BYTES} bytes")
        outcome: Json = {"state": "succeeded", "output": self._mask.apply(result), "items": items}
        if outcome["output"] != result:
            self._log.write(f"\n[troupe: {MASKED_NOTE}]\n")
            outcome["note"] = MASKED_NOTE
        return outcome

    def oversized(self, size: int) -> Json:
        return self._too_large(f"the result has {size} bytes; at most {MAX_RESULT_BYTES}")

    def of_error(self, error: BaseException) -> Json:
        if isinstance(error, RetryLater):
            wait_ms = min(math.ceil(1000 * error.seconds), MAX_RETRY_AFTER_MS)
            return self._failure("RetryLater", f"RetryLater: {error}") | {"retry_after_ms": wait_ms}
        if self._mask.values:  # A logging handler would print the exception unmasked.
            log.error("task %s failed\n%s", self._name,
                      self._mask.apply_to_text("".join(traceback.format_exception(error))).rstrip())
        else:
            log.error("task %s failed", self._name, exc_info=error)
        if not isinstance(error, PermanentError):
            return self._failure(self._class_of(error), _summary(error))
        if len(error.args) == 1 and isinstance(error.args[0], BaseException):
            error = error.args[0]
        return self._failure(type(error).__name__, _summary(error)) | {"retry": False}

    def of_accident(self, error_class: str, message: str) -> Json:
        """Reports a failure that the function has not raised."""
        log.error("task %s failed: %s", self._name, message)
        self._log.write(f"\n[troupe: {message}]\n")
        return {"state": "failed", "error_class": error_class,
                "output": message.encode()[:MAX_ERROR_BYTES]}

    def _class_of(self, error: BaseException) -> str:
        """Returns the nearest base class that the task's `errors` name, or else the error's own."""
        names = [kind.__name__ for kind in type(error).__mro__]
        ruled = self._task._details.get("error_classes", ())
        return next((name for name in names if name in ruled), names[0])

    def _failure(self, error_class: str, message: str) -> Json:
        return {"state": "failed", "error_class": self._mask.apply_to_text(error_class),
                "output": self._mask.apply_to_text(message).encode()[:MAX_ERROR_BYTES]}

    def _too_large(self, excess: str) -> Json:
        return self._permanent("result-too-large", f"{excess} are allowed, so store the data "
                               "elsewhere and return its location")

    def _permanent(self, error_class: str, message: str) -> Json:
        return self.of_accident(error_class, message) | {"retry": False}
