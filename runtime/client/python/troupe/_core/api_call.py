"""The request that a generated method of `troupe.api` passes to a client."""

import dataclasses


@dataclasses.dataclass(frozen=True)
class Call:
    """One request to the HTTP API."""

    method: str
    target: str  #: The escaped path and query.
    body: bytes | None  #: JSON.
    needs_session: bool  #: The route fails without a session.
    keyed: bool  #: The route takes an Idempotency-Key, which makes a retry safe.
    wait: float  #: The seconds that the server may wait before it answers.
    #: If it is set, `target` has only the default name, and the server finds the component.
    recipe_type: str = ""
