"""Calls for the recipes that only the blocking client has helpers for."""

from collections.abc import Callable

from ._core.components import Component
from ._session import Session
from ._values import Json


class Calls:
    """Calls the methods of one recipe for one topic, group or rule."""

    def __init__(self, session: Callable[[], Session], component: Component,
                 **subject: str) -> None:
        self._session = session
        self._component = component
        self._subject = subject

    def __call__(self, method: str, /, **parameters: object) -> Json:
        return self._session().call(self._component, method, self._subject | parameters).json()

    def in_session(self, session: Session) -> "Calls":
        """Returns the same calls, which raise SessionExpired once this session is lost."""
        return Calls(lambda: session, self._component, **self._subject)
