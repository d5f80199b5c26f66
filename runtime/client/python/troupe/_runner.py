"""The blocking form of a runner, for the helpers that only the blocking client has."""

from collections.abc import Callable

from ._core import runner
from ._core.port import Result, Work
from ._lifecycle import Intent
from ._session import Sessions
from ._threads import blocking, run


def _as_coroutine(action: Callable[[], Result]) -> Callable[[], Work[Result]]:
    async def call() -> Result:
        return action()
    return call


class Runner:
    """Retries one helper's calls, and knows when the helper must stop."""

    def __init__(self, sessions: Sessions, subject: str,
                 stop: Callable[[], bool] | None = None) -> None:
        self._core = runner.Runner(sessions.core, subject, stop)
        self.subject = subject
        self.should_stop = self._core.should_stop
        self.idling = self._core.idling
        self.release_signal = self._core.release_signal
        self.interrupted = self._core.interrupted

    def __enter__(self) -> "Runner":
        return self

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        self._core.__exit__(kind, error, trace)

    @property
    def is_stopping(self) -> bool:
        return self._core.is_stopping

    @property
    def is_inherited(self) -> bool:
        return self._core.is_inherited

    def retry(self, action: Callable[[], Result], intent: Intent = Intent.WORK) -> Result:
        return run(self._core.retry(_as_coroutine(action), intent))

    def retry_in_session(self, action: Callable[[], Result],
                         intent: Intent = Intent.WORK) -> Result:
        return run(self._core.retry_in_session(_as_coroutine(action), intent))

    pause = blocking(runner.Runner.pause)
