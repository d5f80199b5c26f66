"""The recipe calls whose results last only as long as their session. Go and Java list the same."""

import json
import re

from .transport import Request

_METHODS = re.compile(r"/v1/recipes/[^/]+/(acquire|acquire_permits|assignment|enter|join|take)")
# A rate limit's `acquire` and a plain `take` outlast the session.
_REQUIRED_FIELDS = {"acquire": "locks", "take": "release_with_session"}


def is_grant(request: Request) -> bool:
    if not (found := _METHODS.fullmatch(request.target)):
        return False
    field = _REQUIRED_FIELDS.get(found[1])
    return field is None or bool(json.loads(request.body or "{}").get(field))
