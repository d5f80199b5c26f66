"""Calls of a recipe that change nothing. They have no session and no key, so they cost least."""

import contextlib
import time
from collections.abc import Callable

from .._values import Json
from .components import Component
from .port import Event
from .session import call_request
from .transport import CHECK_S, FAILURES, MEMBERS_PER_TIMEOUT, Exchange, Transport


class Reads:
    """Reads from one component."""

    def __init__(self, transport: Transport, component: Component) -> None:
        self._transport = transport
        self._component = component
        self._never = transport.port.event()

    async def __call__(self, method: str, fields: Json, cancel: Event | None = None) -> Json:
        """Repeats the call until a member serves it, as `Transport.send` does."""
        request = call_request(self._component, method, fields, is_write=False)
        return (await self._transport.send(request, cancel)).json()

    async def once(self, method: str, fields: Json, deadline: float,
                   is_unwanted: Callable[[], bool]) -> Json | None:
        """Makes one attempt, which ends soon after the deadline. Any failure gives None."""
        request = call_request(self._component, method, fields, is_write=False)
        transport = self._transport
        start, patience = time.monotonic(), transport.timeout / MEMBERS_PER_TIMEOUT
        end = min(start + request.wait + patience, max(deadline, start) + CHECK_S)
        with (contextlib.suppress(*FAILURES),
              contextlib.closing(Exchange(transport, request, self._never)) as exchange):
            await exchange.send(min(patience, end - start))
            while (remaining := end - time.monotonic()) > 0:
                if await exchange.responds_within(min(remaining, CHECK_S)):
                    return (await exchange.response()).json()
                if is_unwanted() or transport.connections.has_left(exchange.member, True):
                    break
        return None
