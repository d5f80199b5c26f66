"""Starts many runs of a job in few calls (docs/recipes/submitting-work.md)."""

import binascii
import functools
import json
import os
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, Generic, TypeAlias, TypeVar

from .._errors import Closed, Error, KeyTaken, OlderServer, OutcomeUnknown, Unavailable
from .._log import log
from .._values import Json, encode_value
from .batch_limit import SMALL_BATCH_BYTES, TARGET_S, BatchLimit
from .job_requests import Key, input_fields, key_text, option_fields
from .runs import Run
from .transport import MEMBERS_PER_TIMEOUT

if TYPE_CHECKING:
    from .jobs import Job

Item = TypeVar("Item")
Handle = TypeVar("Handle")
Value = TypeVar("Value")
KeyOf = Callable[[Item], Key]
PerItem: TypeAlias = Callable[[Item], Value | None] | Value | None

# The server's limits.
MAX_CALL_RUNS = 1000
MAX_KEY_BYTES = 256
MAX_TENANT_BYTES = 64
MAX_PARAMETERS_BYTES = 64 << 10
# This limits a call's JSON, so the call also passes a proxy that accepts bodies of up to 1 MiB.
MAX_CALL_BYTES = 1_000_000

_quoted = json.JSONEncoder(separators=(",", ":")).encode


def _checked_text(value: Key, what: str, min_bytes: int, max_bytes: int) -> str:
    text = value if type(value) is str else key_text(value, what)
    if not min_bytes <= (size := len(text.encode())) <= max_bytes:
        raise Error(f"the {what} has {size} bytes; use text of {min_bytes} to {max_bytes} bytes",
                    {"code": "bad_request"})
    return text


def _checked_tenant(tenant: Key | None) -> str:
    text = "" if tenant is None else _checked_text(tenant, "tenant", 0, MAX_TENANT_BYTES)
    if "\0" in text:
        raise Error("the tenant has a NUL character; remove it", {"code": "bad_request"})
    return text


@functools.lru_cache
def _tenant_json(tenant: str) -> str:
    return f',"tenant":{_quoted(tenant)}' if tenant else ""


def _options_json(fields: Json) -> str:
    return f",{_quoted(fields)[1:-1]}" if fields else ""


def _checked_parameters(item: object) -> bytes | None:
    if item is None:
        return None
    if len(data := encode_value(item)) > MAX_PARAMETERS_BYTES:
        raise Error(f"the parameters have {len(data)} bytes; at most {MAX_PARAMETERS_BYTES} are "
                    "allowed, so pass a reference to the data instead", {"code": "bad_request"})
    return data


def _check_arguments(items: object, key: object) -> None:
    if isinstance(items, (Mapping, str, bytes, bytearray, memoryview)):
        values = ", or the dict's values()" if isinstance(items, Mapping) else ""
        raise TypeError(f"start_many takes one item for each run, not a {type(items).__name__}; "
                        f"pass a list{values}, or call `start` for one run")
    if key is not None and not callable(key):
        raise TypeError("each run needs its own key; pass a function of the item, as in "
                        'key=lambda parcel: parcel["id"]')


class BulkStart(Generic[Handle]):
    """One call of `start_many`. `wrap` makes the handles that the caller gets.

    `options` are the arguments of `option_fields`, or functions of the item that return them.
    The first `len(_started)` runs have started. The others before `_doubt_end` may have.
    """

    def __init__(self, job: "Job", wrap: Callable[[Run], Handle], **options: Any) -> None:
        self._job = job
        self._wrap = wrap
        if isinstance(options["labels"], Iterator):  # Each item may read them again.
            options["labels"] = list(options["labels"])
        self._functions = {name: value for name, value in options.items() if callable(value)}
        self._constants = options | dict.fromkeys(self._functions)
        self._shared = option_fields(**self._constants)
        self._shared_json = _options_json(self._shared)
        self._are_keys_random = False
        # The key, parameters, tenant and option fields of each run.
        self._inputs: list[tuple[str, bytes | None, str, Json]] = []
        self._encoded: list[str] = []  # The same as elements of a call's `runs`.
        self._started: list[Handle] = []
        self._doubt_end = 0
        self._call_runs = MAX_CALL_RUNS  # The size of the next call.
        # On a thin link, a call must still arrive within one member's share of the timeout.
        share = job._scheduler.sessions._transport.timeout / MEMBERS_PER_TIMEOUT
        self._call_bytes = BatchLimit(SMALL_BATCH_BYTES, MAX_CALL_BYTES, min(TARGET_S, share / 2))

    async def start(self, items: Iterable[Item], key: KeyOf[Item] | None,
                    tenant: PerItem[Item, Key]) -> list[Handle]:
        await self._prepare(items, key, tenant)
        try:
            while len(self._started) < len(self._inputs):
                if not await self._start_until(self._end_of_call()):
                    await self._start_next()
        except BaseException as error:
            self._add_progress(error)
            raise
        return self._started

    async def _prepare(self, items: Iterable[Item], key_of: KeyOf[Item] | None,
                       tenant_of: PerItem[Item, Key]) -> None:
        """Checks and encodes all runs, so that an invalid item starts none."""
        _check_arguments(items, key_of)
        self._are_keys_random = key_of is None
        port = self._job._scheduler.sessions.port
        for index, item in enumerate(items):
            key = os.urandom(16).hex() if key_of is None else key_of(item)
            tenant = tenant_of(item) if callable(tenant_of) else tenant_of
            own = self._functions and {name: of(item) for name, of in self._functions.items()}
            try:
                self._add(_checked_text(key, "key", 1, MAX_KEY_BYTES), _checked_parameters(item),
                          _checked_tenant(tenant), own)
            except (Error, TypeError, ValueError) as error:
                text = f"no run of {self._job} has started; item {index} is invalid: {error}"
                if isinstance(error, Error):
                    raise Error(text, error.problem) from None
                raise (TypeError if isinstance(error, TypeError) else ValueError)(text) from error
            if (index + 1) % MAX_CALL_RUNS == 0:
                await port.wait(port.event(), 0)  # An event loop runs its other tasks.

    def _add(self, key: str, parameters: bytes | None, tenant: str, own: dict[str, Any]) -> None:
        fields = _tenant_json(tenant)
        if parameters:
            data = binascii.b2a_base64(parameters, newline=False).decode()
            fields += f',"parameters_base64":"{data}"'
        elif parameters is not None:
            fields += ',"allow_empty":true'
        options, options_json = self._shared, self._shared_json
        if own:
            options = option_fields(**self._constants | own)
            options_json = _options_json(options)
        self._inputs.append((key, parameters, tenant, options))
        self._encoded.append(f'{{"key":{_quoted(key)}{fields}{options_json}}}')

    def _end_of_call(self) -> int:
        """Returns the index of the first run that the next bulk call does not carry."""
        first, size = len(self._started), 0
        end = min(first + self._call_runs, len(self._encoded))
        for index in range(first, end):
            if (size := size + len(self._encoded[index]) + 1) > self._call_bytes.count:
                return max(index, first + 1)
        return end

    async def _start_until(self, end: int) -> bool:
        """Returns False if the server has refused the call, which has then changed nothing."""
        first, scheduler = len(self._started), self._job._scheduler
        runs = ",".join(self._encoded[first:end])
        body = f'{{"job":{_quoted(self._job.name)},"runs":[{runs}]}}'.encode()
        earlier_doubt, self._doubt_end = self._doubt_end, max(self._doubt_end, end)
        sent_at = time.monotonic()
        try:
            reply = await scheduler.sessions.call_encoded(scheduler.component, "start_runs", body)
        except Error as error:
            if error.problem.get("result_gone"):  # The keys make another call safe.
                return True
            if _is_in_doubt(error):
                raise
            self._doubt_end = earlier_doubt
            if isinstance(error, (Unavailable, Closed, OlderServer)):
                raise
            # A gateway or a proxy may accept only smaller bodies.
            self._call_runs = (end - first + 1) // 2
            return False
        self._call_bytes.arrived(len(body), len(body), time.monotonic() - sent_at)
        for index, is_new in enumerate(reply["started"], first):
            self._append(self._job.run(self._inputs[index][0]), is_new)
        self._doubt_end = earlier_doubt
        # The server reads a whole call, even if it has time for only a part of it.
        if (accepted := reply["accepted"]) < end - first:
            self._call_runs = accepted
        self._call_runs = min(self._call_runs + self._call_runs // 4 + 1, MAX_CALL_RUNS)
        return True

    async def _start_next(self) -> None:
        """Uses `start`, which defines a missing lazy job, and explains an error."""
        index = len(self._started)
        key, parameters, tenant, options = self._inputs[index]
        earlier_doubt, self._doubt_end = self._doubt_end, max(self._doubt_end, index + 1)
        try:
            run = await self._job._start(key, input_fields(parameters, tenant) | options)
        except Error as error:
            if not _is_in_doubt(error):
                self._doubt_end = earlier_doubt
            raise
        self._append(run, run.is_new)

    def _append(self, run: Run, is_new: bool) -> None:
        run.is_new = is_new or self._are_keys_random
        self._started.append(self._wrap(run))

    def _add_progress(self, error: BaseException) -> None:
        in_doubt = [self._wrap(self._job.run(key))
                    for key, *_ in self._inputs[len(self._started):self._doubt_end]]
        vars(error).update(started=self._started, in_doubt=in_doubt)
        if isinstance(error, KeyTaken):
            error.run = self._wrap(error.run)
        progress = (f"{len(self._started)} of {len(self._inputs)} runs of {self._job} have started"
                    + (f", and the next {len(in_doubt)} may have" if in_doubt else ""))
        if isinstance(error, Error):
            error.args = (f"{progress}: {error}",)
        else:  # A cancellation or a KeyboardInterrupt shows no message.
            log.warning("start_many was interrupted; %s", progress)


def _is_in_doubt(error: Error) -> bool:
    return isinstance(error, OutcomeUnknown) or bool(error.problem.get("in_doubt"))
