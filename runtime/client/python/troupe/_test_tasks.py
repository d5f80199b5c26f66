"""Tasks with which a test calls a worker's function directly. They need no server."""

import base64
import itertools
from collections.abc import Mapping
from typing import Any

from . import _lazy, _worker
from ._core import task as core
from ._core.job_requests import Key, key_text, run_name
from ._core.port import Port
from ._errors import NoNode, NoResult
from ._threads import ThreadPort
from ._values import Json, encode_value


def _field(name: str, value: object) -> Json:
    data = b"" if value is None else encode_value(value)
    return {f"{name}_base64": base64.b64encode(data).decode()}


class _Upstream:
    """Answers the task's reads of other tasks."""

    def __init__(self, port: Port, results: Mapping[str, object]) -> None:
        self.port = port
        self._results = results

    async def call(self, method: str, /, **parameters: object) -> Json:
        assert method == "read_results"
        name = str(parameters["task"])
        names = [name] if name in self._results else list(itertools.takewhile(
            self._results.__contains__, (f"{name}~{index}" for index in itertools.count())))
        if not names:
            raise NoNode(f"the test's task has no upstream task {name}; pass "
                         f"results={{{name!r}: VALUE}}", {"code": "no_node"})
        if names != [name] and not parameters["items"]:
            raise NoResult(f"task {name} is fanned out; call `results_of`")
        return {"total": len(names), "outcomes": [
            {"code": "ok", **_field("result", self._results[each])} for each in names]}


def task(parameters: object = None, *, key: Key = "test", tenant: Key = "", attempt: int = 1,
         payload: object = None, item: object = None, env: Mapping[str, str] | None = None,
         secrets: Mapping[str, str] | None = None,
         results: Mapping[str, object] | None = None) -> _worker.Task:
    """Returns a task for a direct call of a worker. Values are encoded as `job.start` encodes them.

    `results` has the upstream results by task, and those of a fan-out as `NAME~0`, `NAME~1` and so
    on. The test may assign other attributes, such as `date`, and call `cancelled.set()`.
    """
    return _worker.Task(_make(ThreadPort(), parameters, key, tenant, attempt, payload, item, env,
                              secrets, results))


def aio_task(parameters: object = None, *, key: Key = "test", tenant: Key = "", attempt: int = 1,
             payload: object = None, item: object = None, env: Mapping[str, str] | None = None,
             secrets: Mapping[str, str] | None = None,
             results: Mapping[str, object] | None = None) -> core.Task:
    """Like `task`, for an `async` function."""
    port = _lazy.load(".aio._port").AsyncioPort()
    return _make(port, parameters, key, tenant, attempt, payload, item, env, secrets, results)


def _make(port: Port, parameters: object, key: Key, tenant: Key, attempt: int, payload: object,
          item: object, env: Mapping[str, str] | None, secrets: Mapping[str, str] | None,
          results: Mapping[str, Any] | None) -> core.Task:
    made = core.Task(_Upstream(port, results or {}), {
        "job": "test", "run": run_name(key_text(key)), "task": "main", "attempt": attempt,
        "fence": attempt, **_field("payload", payload), **_field("item", item)})
    made._set_details({"key": key_text(key), "tenant": key_text(tenant, "tenant"),
                       **_field("parameters", parameters)})
    made.env, made.secrets = dict(env or {}), dict(secrets or {})
    return made
