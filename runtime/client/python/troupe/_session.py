"""The blocking form of sessions."""

import weakref

from ._core import session
from ._threads import blocking, run


class Session:
    """Owns ephemeral znodes and locks. A lost session never recovers. A forked child sees its
    parent's sessions as lost."""

    def __init__(self, core: session.Session) -> None:
        self.id = core.id
        self.timeout = core.timeout  #: In seconds, as the server granted it.
        self._core = core

    @property
    def lost(self) -> bool:
        """Whether the session has ended, or has gone unconfirmed for its whole timeout."""
        return self._core.lost

    wait_lost = blocking(session.Session.wait_lost)
    close = blocking(session.Session.close)
    write = blocking(session.Session.write)
    call = blocking(session.Session.call)
    _confirm = blocking(session.Session._confirm)


# A session has one blocking form, so that applications can compare sessions.
_forms: weakref.WeakValueDictionary[session.Session, Session] = weakref.WeakValueDictionary()


def _form_of(core: session.Session) -> Session:
    return _forms.setdefault(core, Session(core))


class Sessions:
    """All sessions of a client."""

    def __init__(self, core: session.Sessions) -> None:
        self.core = core

    def shared(self) -> Session:
        return _form_of(run(self.core.shared()))


class RenewedSession:
    """Calling it returns a session, which is new if the last one is lost or closed."""

    def __init__(self, sessions: Sessions, *, deletes_lost: bool = False) -> None:
        self._core = session.RenewedSession(sessions.core, deletes_lost=deletes_lost)

    def __call__(self) -> Session:
        return _form_of(run(self._core()))

    @property
    def last(self) -> Session | None:
        return None if (last := self._core.last) is None else _form_of(last)

    close = blocking(session.RenewedSession.close)
