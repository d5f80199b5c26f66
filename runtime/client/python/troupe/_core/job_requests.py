"""Checks the arguments of a job's handle, and turns them into the fields of a request."""

import datetime
import hashlib
import math
import re
import uuid
from collections.abc import Iterable, Mapping

from .._errors import Error
from .._values import Json, encode_value

Key = str | int | uuid.UUID
Duration = float | datetime.timedelta
Labels = Iterable[str]
Costs = Mapping[str, int]

MAX_ACTIVE = 3000  # The server's limit.
MAX_DELAY_MS = 3653 * 86_400_000  # The server's limit, ten years.
DEFAULT_BACKLOG = 100_000

_FAILURE_TARGETS = ("receiver", "webhook", "queue", "topic", "job")
_NAME = re.compile(r"[a-zA-Z0-9_-]{1,64}")
_EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.timezone.utc)
_MILLISECOND = datetime.timedelta(milliseconds=1)


def _invalid(text: str) -> Error:
    return Error(text, {"code": "bad_request"})


def key_text(key: Key, what: str = "key") -> str:
    """The keys 42 and "42" are the same."""
    if isinstance(key, str):
        return str.__str__(key)  # An enumeration would otherwise format as its name.
    if isinstance(key, uuid.UUID):
        return str(key)
    if isinstance(key, int) and not isinstance(key, bool):
        return str(int(key))
    raise TypeError(f"a {what} must be a str, an int or a UUID, not {type(key).__name__}")


def run_name(key: str) -> str:
    if _NAME.fullmatch(key):
        return f"k-{key}"
    return f"h-{hashlib.sha256(key.encode()).hexdigest()[:32]}"


def _seconds(duration: Duration, what: str) -> float:
    if isinstance(duration, datetime.timedelta):
        return duration.total_seconds()
    if isinstance(duration, (str, datetime.date)) or callable(duration):
        raise TypeError(f"{what} must be seconds or a timedelta, not {type(duration).__name__}")
    return duration


def duration_ms(duration: Duration, what: str) -> int:
    """Rounds up, so that nothing happens early."""
    if not 0 <= (seconds := _seconds(duration, what)) < math.inf:
        raise _invalid(f"{what} must be zero or more seconds, not {seconds}")
    return math.ceil(round(seconds * 1000, 3))


def _time_ms(at: datetime.datetime) -> int:
    """Rounds up. The server reads zero as `not set`."""
    if not isinstance(at, datetime.datetime):
        raise TypeError(f"at must be a datetime, not {type(at).__name__}; `delay` takes seconds")
    if at.utcoffset() is None:
        raise _invalid(f"the start time {at} has no time zone; give it a tzinfo, or call its "
                       "astimezone() if it is in this machine's zone")
    return max(-((_EPOCH - at) // _MILLISECOND), 1)


def checked_priority(priority: int) -> int:
    if priority not in range(10):  # The server reads -1 as `not set`.
        raise _invalid(f"the priority {priority!r} is invalid; pass 0 (lowest) to 9 (highest)")
    return int(priority)


def _label_list(labels: Labels) -> list[str]:
    if isinstance(labels, (str, bytes, Mapping)):
        raise TypeError(f'labels must be a list such as ["gpu"], not {type(labels).__name__}')
    return list(labels)


def _cost_list(costs: Costs) -> list[Json]:
    if not isinstance(costs, Mapping):
        raise TypeError('costs must be a dict such as {"north": 0, "east": 5}, not '
                        f"{type(costs).__name__}")
    return [{"name": label, "amount": cost} for label, cost in costs.items()]


def input_fields(parameters: object, tenant: Key | None) -> Json:
    """Omits every field that has its default."""
    fields: Json = {}
    if parameters is not None:
        fields["parameters"] = encode_value(parameters)
        if not fields["parameters"]:  # The job's parameters would otherwise replace these.
            fields["allow_empty"] = True
    if tenant is not None and (name := key_text(tenant, "tenant")):
        fields["tenant"] = name
    return fields


def option_fields(*, priority: int | None, delay: Duration | None, at: datetime.datetime | None,
                  labels: Labels | None, costs: Costs | None, patience: Duration | None) -> Json:
    """Returns the fields that say when and where a run executes, except those with defaults."""
    fields: Json = {}
    if priority is not None:
        fields["priority"] = checked_priority(priority)
    if delay is not None and at is not None:  # The server would not see a delay of zero.
        raise _invalid("a run can have a delay or a start time, but not both")
    # A negative delay is the rest of a time that has passed.
    if delay is not None and (delay_ms := duration_ms(max(_seconds(delay, "delay"), 0), "delay")):
        if delay_ms > MAX_DELAY_MS:  # The server's error would speak of milliseconds.
            raise _invalid(f"a delay of {delay_ms // 1000} seconds is over ten years; for a point "
                           "in time, pass `at=` with a datetime")
        fields["delay_ms"] = delay_ms
    if at is not None:
        fields["start_at_ms"] = _time_ms(at)
    if labels is not None and (names := _label_list(labels)):
        fields["labels"] = names
    if costs is not None and (amounts := _cost_list(costs)):
        fields["costs"] = amounts
    if patience is not None and (patience_ms := duration_ms(patience, "patience")):
        fields["patience_ms"] = patience_ms
    return fields


def _failure_action(on_failure: Mapping[str, str]) -> Json:
    if not isinstance(on_failure, Mapping):
        raise TypeError('on_failure must be a dict such as {"job": "cleanup"}, not '
                        f"{type(on_failure).__name__}; a worker of that job gets each failure")
    if len(on_failure) != 1 or not all(kind in _FAILURE_TARGETS and name and isinstance(name, str)
                                       for kind, name in on_failure.items()):
        raise _invalid(f"on_failure must map one of {', '.join(_FAILURE_TARGETS)} to a name, as in "
                       '{"queue": "failures"}')
    return dict(on_failure)


def definition(name: str, max_active: int, backlog: int, max_attempts: int | None,
               durations: dict[str, Duration | None], *, pool: str | None, unique_keys: bool,
               on_failure: Mapping[str, str] | None, tenant_limit: int | None) -> Json:
    """Every library must build the same job, or their programs would replace each other's."""
    task: Json = {f"{key}_ms": duration_ms(value, key)
                  for key, value in durations.items() if value is not None}
    if task.get("backoff_ms", 0) > task.get("max_backoff_ms", math.inf):
        # The server cannot tell a max_backoff of a minute from its default.
        raise _invalid(f"job {name} has a max_backoff below its backoff, which would cut every "
                       "wait; raise max_backoff")
    for key in ("timeout", "total_timeout"):
        if task.get(f"{key}_ms") == 0:  # The server reads zero as `no limit`.
            raise _invalid(f"the {key} of job {name} must be positive; pass None for no limit")
    if task.get("timeout_ms", 0) > task.get("total_timeout_ms", math.inf):
        raise _invalid(f"job {name} has a total_timeout below its timeout, which no attempt could "
                       "then reach; raise total_timeout")
    if max_attempts is not None:
        task["max_attempts"] = max_attempts
    if pool:
        task["pool"] = pool
    job: Json = {"name": name, "max_active": max_active, "backlog": backlog,
                 "tasks": [{"name": "main", **task}]}
    if unique_keys:
        job["unique_keys"] = True
    if on_failure is not None:
        job["on_failure"] = _failure_action(on_failure)
    if tenant_limit is not None:
        if tenant_limit not in range(1, MAX_ACTIVE + 1):  # The server reads zero as `no limit`.
            raise _invalid(f"the tenant_limit of job {name} must be 1 to {MAX_ACTIVE}; pass None "
                           "for no limit")
        job["tenant_limit"] = int(tenant_limit)
    return job
