"""A message of a work queue."""

import json
from typing import Any

from .._hints import hinted
from .._values import Json, bytes_in
from .arguments import check_visibility
from .calls import Calls, milliseconds

MAX_BATCH = 500  # The server's limit for the messages or receipts of one call.


@hinted("Message")
class Message:
    """A message of a queue. Its methods raise Fenced once this delivery has ended."""

    def __init__(self, call: Calls, fields: Json) -> None:
        self.id: str = fields["id"]
        self.data = bytes_in(fields, "data")
        self.group: str = fields["group"]
        self.deliveries: int = fields["deliveries"]  #: Including this one.
        self.put_at_ms: int = fields["put_at_ms"]
        self.reason: str = fields["reason"]  #: Why the last delivery has failed.
        self.receipt: str = fields["receipt"]  #: Empty after `peek`.
        self._call = call
        self._settled = False  # `ack` or `nack` has succeeded.

    def __repr__(self) -> str:
        return f"<troupe.Message {self.id}, {len(self.data)} bytes>"

    def json(self) -> Any:
        """Decodes the data as JSON."""
        return json.loads(self.data)

    async def ack(self) -> None:
        """Deletes the message, because it was handled."""
        await self._call("ack", receipt=self.receipt)
        self._settled = True

    async def nack(self, *, delay: float = 0, reason: str = "") -> bool:
        """Returns the message to the queue. The result says whether it became a dead letter."""
        return await self._nack(reason, delay_ms=milliseconds(delay))

    async def _nack(self, reason: str, **fields: object) -> bool:
        results = await self._call("nack", receipt=self.receipt,
                                   reason=reason.encode(errors="replace").decode(), **fields)
        self._settled = True
        return bool(results["dead"])

    async def extend(self, visibility: float | None = None) -> None:
        """Restarts the visibility timeout, with these seconds or the mount's default."""
        check_visibility(visibility)
        await self._call("extend", receipt=self.receipt, visibility_ms=milliseconds(visibility))


async def release(call: Calls, messages: list[Message]) -> None:
    """Returns unhandled messages, whose deliveries then do not count."""
    await call("release", receipts=[message.receipt for message in messages])
