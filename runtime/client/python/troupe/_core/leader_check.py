"""Keeps a leader of an older release from dropping a run's placement or a tenant limit."""

from collections.abc import Awaitable, Callable

from .._errors import NoAuth, OlderServer
from .port import Result
from .reads import Reads


class LeaderCheck:
    """An upgraded member passes the new fields on, and an older leader would ignore them.

    A leader that has `list_pools` knows the fields, and refuses them below feature level 9. So one
    accepted request proves that level, which never falls.
    """

    def __init__(self, reads: Reads) -> None:
        self._reads = reads
        self._is_level_proven = False

    async def send(self, has_new_fields: bool, request: Callable[[], Awaitable[Result]]) -> Result:
        if not has_new_fields or self._is_level_proven:
            return await request()
        try:
            await self._reads("list_pools", {})
        except NoAuth:
            pass  # The leader has the method.
        except OlderServer as error:
            raise OlderServer("labels, costs, patience and tenant_limit need feature level 9, but "
                              "the server is older than this client; upgrade all members",
                              error.problem) from None
        result = await request()
        self._is_level_proven = True
        return result
