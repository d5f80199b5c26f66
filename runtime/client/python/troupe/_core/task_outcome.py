"""Turns what a task's function has returned or raised into a report."""

import traceback

from .._log import log
from .._secrets import MASKED_NOTE, Mask
from .._task_log import TaskLog
from .._values import Json

MAX_ERROR_BYTES = 1000
# The scheduler's limits. It applies lower ones to the items of some tasks.
MAX_RESULT_BYTES = 64 << 10
MAX_ITEMS = 2000
MAX_ITEMS_BYTES = 3 << 20


def _summary(error: BaseException) -> str:
    return "".join(traceback.format_exception_only(type(error), error)).strip()


class Outcomes:
    """Makes the final report of one attempt. An error after the function's return is permanent,
    because a retry would repeat the function's effects."""

    def __init__(self, name: str, task_log: TaskLog, mask: Mask, masking: str) -> None:
        self._name = name
        self._log = task_log
        self._mask = mask
        self._masking = masking

    def success(self, result: bytes, items: list[bytes]) -> Json:
        if damage := self._mask.damage_to(result, items, self._masking):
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

    def not_encodable(self, error: Exception) -> Json:
        return self._permanent("result-not-encodable",
                               "the result or an item cannot be encoded; return bytes, str or "
                               f"values that JSON has: {self._mask.apply_to_text(_summary(error))}")

    def failure(self, error: BaseException) -> Json:
        if self._mask.values:  # A logging handler would print the exception unmasked.
            log.error("task %s failed\n%s", self._name,
                      self._mask.apply_to_text("".join(traceback.format_exception(error))).rstrip())
        else:
            log.error("task %s failed", self._name, exc_info=error)
        return {"state": "failed", "error_class": self._mask.apply_to_text(type(error).__name__),
                "output": self._mask.apply_to_text(_summary(error)).encode()[:MAX_ERROR_BYTES]}

    def _too_large(self, excess: str) -> Json:
        return self._permanent("result-too-large", f"{excess} are allowed, so store the data "
                               "elsewhere and return its location")

    def _permanent(self, error_class: str, message: str) -> Json:
        log.error("task %s failed: %s", self._name, message)
        self._log.write(f"\n[troupe: {message}]\n")
        return {"state": "failed", "error_class": error_class, "retry": False,
                "output": message.encode()[:MAX_ERROR_BYTES]}
