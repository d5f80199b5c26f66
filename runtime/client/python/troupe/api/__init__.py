"""Typed calls for the server's routes and for the shipped recipes, one module for each component.

    from troupe.api.queues import Queues
    print(Queues(client).stats(queue="mail").ready)

With an asyncio client, the same methods are coroutines. The manual is
docs/use/generating-clients.md in Troupe's repository.
"""

from .._core.api_call import Call
from ._calls import AsyncCaller, Caller, CallerT, Calls, Request, method, recipe, route
from ._codec import Empty, empty_list

__all__ = ["AsyncCaller", "Call", "Caller", "CallerT", "Calls", "Empty", "Request",
           "empty_list", "method", "recipe", "route"]
