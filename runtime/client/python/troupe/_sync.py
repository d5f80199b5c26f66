"""Barriers, latches, counters and rate limits of the sync recipe. Durations are seconds."""

import contextlib
import functools
from collections.abc import Callable, Iterator
from typing import Literal

from ._calls import Calls
from ._core.arguments import check_positive
from ._core.calls import milliseconds, polls
from ._core.components import Component
from ._core.transport import MAX_WAIT_MS
from ._errors import Error
from ._session import Session
from ._values import unique_key

Encoding = Literal["ascii", "i32be", "i64be"]
Overflow = Literal["error", "saturate", "wrap"]


class BarrierBroken(Error):
    """A member of a double barrier has failed or lost its session instead of leaving."""

    code = "barrier_broken"


class Barrier:
    """Holds back its waiters while it is set."""

    def __init__(self, call: Calls) -> None:
        self._call = call

    def set(self) -> bool:
        """Closes the barrier. Returns False if it was already closed."""
        return bool(self._call("set_barrier")["created"])

    def remove(self) -> bool:
        """Opens the barrier. Returns False if it was already open."""
        return bool(self._call("remove_barrier")["removed"])

    def wait(self, timeout: float | None = None) -> bool:
        """Returns whether the barrier has opened in time, even if it is closed again."""
        results = self._call("wait_barrier")
        return results["open"] or any(
            self._call("wait_barrier", instance=results["instance"], wait_ms=wait_ms)["open"]
            for wait_ms in polls(timeout))


class DoubleBarrier:
    """Lets a fixed number of members start a piece of work together, and end it together."""

    def __init__(self, session: Callable[[], Session], component: Component, name: str,
                 parties: int) -> None:
        self._session = session
        self._component = component
        self._name = name
        self._parties = parties

    @contextlib.contextmanager
    def enter(self, timeout: float | None = None) -> Iterator[int]:
        """Is a member during a `with` block, and yields the generation.

        `timeout` applies to entering and to leaving. An exception in the block breaks the
        generation: the other members get BarrierBroken at the end of their blocks.
        """
        session = self._session()  # A member must not continue in the client's next session.
        call = Calls(lambda: session, self._component, name=self._name, member=unique_key())
        try:
            for wait_ms in polls(timeout):
                if (entered := call("enter", parties=self._parties, wait_ms=wait_ms))["entered"]:
                    break
            else:
                raise self._timed_out("entered")
            generation: int = entered["generation"]
            yield generation
            # Between two short polls, the last member could leave and delete the barrier.
            for wait_ms in polls(timeout, MAX_WAIT_MS / 1000):
                if (left := call("leave", generation=generation, wait_ms=wait_ms))["left"]:
                    break
            else:
                raise self._timed_out("left")
        except BaseException:
            with contextlib.suppress(Error):  # The end of the session has the same effect.
                call("withdraw")
            raise
        if left["broken"]:
            raise BarrierBroken(f"the double barrier {self._name} is broken: a member of "
                                f"generation {generation} has failed or lost its session")

    def delete(self) -> None:
        """Deletes the double barrier, which must have no members."""
        Calls(self._session, self._component, name=self._name)("delete_double_barrier")

    def _timed_out(self, verb: str) -> Error:
        return Error(f"not all {self._parties} parties have {verb} the double barrier "
                     f"{self._name} in time", {"code": "timed_out"})


class Latch:
    """Opens after a number of events, and stays open."""

    def __init__(self, call: Calls) -> None:
        self._call = call

    def create(self, count: int) -> None:
        """Raises NodeExists if the latch exists."""
        self._call("create_latch", count=count)

    def count_down(self) -> int:
        """Subtracts one unless the latch is open, and returns the remaining count."""
        return int(self._call("count_down")["count"])

    def get(self) -> int:
        """Returns the remaining count."""
        return int(self._call("wait_latch")["count"])

    def wait(self, timeout: float | None = None) -> bool:
        """Returns whether the count has reached zero in time."""
        results = self._call("wait_latch")
        return results["count"] == 0 or any(
            self._call("wait_latch", instance=results["instance"], wait_ms=wait_ms)["count"] == 0
            for wait_ms in polls(timeout))

    def delete(self) -> None:
        """Deletes the latch. Unless it has opened, its waiters get NoNode."""
        self._call("delete_latch")


class Counter:
    """An integer that changes atomically. It is zero before its first change.

    After a restore, `add` and `reserve` raise Fenced until `set` or `troupe counter release`.
    """

    def __init__(self, call: Calls, encoding: Encoding | None) -> None:
        self._call = functools.partial(call, encoding=encoding)
        self._delete = functools.partial(call, "delete_counter")

    def get(self) -> int:
        """Returns the value."""
        return int(self._call("get_counter")["value"])

    def add(self, delta: int = 1, *, minimum: int | None = None, maximum: int | None = None,
            overflow: Overflow = "error") -> int:
        """Returns the new value. `overflow` decides about a sum outside the bounds."""
        return int(self._call("add", delta=delta, min=minimum, max=maximum,
                              overflow=overflow)["value"])

    def set(self, value: int) -> int:
        """Replaces the value, and returns the previous one."""
        return int(self._call("set_counter", value=value)["previous"])

    def compare_and_set(self, expected: int, value: int) -> bool:
        """Replaces the value only if it is `expected`, and returns whether it was."""
        return bool(self._call("compare_and_set", expected=expected, value=value)["swapped"])

    def reserve(self, count: int) -> range:
        """Returns `count` ids that no other call of `reserve` gets while the counter only grows."""
        results = self._call("reserve", count=count)
        return range(results["first"], results["last"] + 1)

    def delete(self) -> None:
        """Deletes the counter, which then starts at zero again."""
        self._delete()


class RateLimit:
    """A token bucket that all its clients share."""

    def __init__(self, call: Calls) -> None:
        self._call = call

    def set(self, rate: int, *, per: float = 1, burst: int | None = None) -> None:
        """Allows `rate` tokens in `per` seconds, and `burst` at once (default: `rate`)."""
        check_positive("burst", burst, "for evenly spaced tokens, pass burst=1")
        self._call("set_rate_limit", rate=rate, period_ms=milliseconds(per), burst=burst)

    def acquire(self, tokens: int = 1, *, wait: float | None = 0) -> bool:
        """Takes all the tokens or none, and returns which. `wait=None` sets no limit."""
        # Each call starts at the end of the line, so one call waits as long as it can.
        return any(self._call("acquire", tokens=tokens, wait_ms=wait_ms)["granted"]
                   for wait_ms in polls(wait, MAX_WAIT_MS / 1000))

    def available(self) -> int:
        """Returns the whole tokens in the bucket."""
        return int(self._call("get_rate_limit")["available"])

    def delete(self) -> None:
        """Deletes the rate limit. Its waiters get NoNode."""
        self._call("delete_rate_limit")


class Sync:
    """Made by `Client.sync`. Its methods send no request."""

    def __init__(self, session: Callable[[], Session], component: Component) -> None:
        self._session = session
        self._component = component

    def __call__(self, *, recipe: str) -> "Sync":
        """Returns the objects of the component `recipe`."""
        return Sync(self._session, recipe)

    def barrier(self, name: str) -> Barrier:
        """Returns a barrier, which is open until it is set."""
        return Barrier(self._calls(name))

    def double_barrier(self, name: str, parties: int) -> DoubleBarrier:
        """Returns a double barrier. Threads may share it."""
        return DoubleBarrier(self._session, self._component, name, parties)

    def latch(self, name: str) -> Latch:
        """Returns a countdown latch, which one client must create."""
        return Latch(self._calls(name))

    def counter(self, name: str, *, encoding: Encoding | None = None) -> Counter:
        """Returns a counter. Without `encoding`, it has that of its first change, or `ascii`."""
        return Counter(self._calls(name), encoding)

    def rate_limit(self, name: str) -> RateLimit:
        """Returns a rate limit, which one client must set."""
        return RateLimit(self._calls(name))

    def _calls(self, name: str) -> Calls:
        return Calls(self._session, self._component, name=name)
