"""The exceptions of the package."""

from collections.abc import Sequence
from typing import Any

from ._values import Json


class Error(Exception):
    """The base of all exceptions. `code` is the HTTP API's error code, or a recipe's own."""

    code = "error"
    #: From `Job.start_many`: the runs of the first items, which have started.
    started: Sequence[Any] = ()
    #: From `Job.start_many`: the runs of the next items, which may have started.
    in_doubt: Sequence[Any] = ()

    def __init__(self, message: str, problem: Json | None = None) -> None:
        super().__init__(message)
        #: The server's whole error, with fields such as `path` and `operation`, or empty.
        self.problem = problem or {}
        self.code = self.problem.get("code", self.code)

    def __reduce__(self) -> tuple[Any, ...]:
        """A run's handle belongs to its process, so a pickled error has the runs' keys instead."""
        state = {name: [getattr(run, "key", run) for run in value]
                 if name in ("started", "in_doubt") else value
                 for name, value in vars(self).items()}
        if "run" in state:
            state["run"] = getattr(state["run"], "key", state["run"])
        return type(self), self.args, state


class NoNode(Error):
    """The znode or its parent does not exist."""

    code = "no_node"


class NodeExists(Error):
    """The znode already exists."""

    code = "node_exists"


class BadVersion(Error):
    """The znode has another version than the request expects."""

    code = "bad_version"


class NoAuth(Error):
    """An ACL forbids the request, or the user has no grant for it."""

    code = "no_auth"


class AuthFailed(Error):
    """The server has rejected the credentials, such as a revoked token. The session is lost."""

    code = "auth_failed"


class SessionExpired(Error):
    """The session has ended. A request that was in progress may have taken effect."""

    code = "session_expired"


class Unavailable(Error):
    """No member served the request in time. The request changed nothing."""

    code = "unavailable"


class TlsError(Unavailable):
    """The first TLS handshake has failed with every member. The message names the cause."""

    code = "tls_error"


class MaxOutageExceeded(Unavailable):
    """A long-running helper has had no connection for the client's `max_outage`."""

    code = "max_outage_exceeded"


class OutcomeUnknown(Error):
    """No member has confirmed the request, which may have taken effect."""

    code = "outcome_unknown"


class OlderServer(Error):
    """The server lacks the call, or one of its fields, and has changed nothing."""


class Closed(Error):
    """The client was closed."""

    code = "closed"


class Stopped(Error):
    """A helper was told to stop while it waited."""

    code = "stopped"


class LockTimeout(Error):
    """The lock did not become free in time."""

    code = "timed_out"


class LockLost(Error):
    """The lock was lost before its `with` block ended."""

    code = "lock_lost"


class Fenced(Error):
    """A lock's token, a message's receipt or a topic consumer's token is stale, or a restore
    holds a counter."""

    code = "fenced"


class Quarantined(Error):
    """The recipe's handler has crashed, hung or stalled a server. The client does not retry."""

    code = "quarantined"


class JobFull(Error):
    """The job has its maximum of unfinished runs, so the run has not started."""

    code = "quota_exceeded"


class KeyTaken(Error):
    """The key belongs to a run that has other parameters or was cancelled. No run has started."""

    code = "key_taken"
    #: From `Job.start` and `Job.start_many`: the handle of the run that has the key.
    run: Any = None


class TaskCancelled(Error):
    """The task whose function waited for a run was cancelled. The awaited run continues."""

    code = "task_cancelled"


class RunTimeout(Error):
    """The wait for a run has timed out. The run continues, and the message gives its status."""

    code = "timed_out"


class RunFailed(Error):
    """A task of the run has failed, and has no attempts left."""

    code = "run_failed"

    def __init__(self, message: str, problem: Json | None = None) -> None:
        super().__init__(message, problem)
        self.task: str = self.problem.get("task", "")
        self.error: str = self.problem.get("error", "")  #: That of the task's last attempt.


class RunCancelled(Error):
    """The run was cancelled."""

    code = "run_cancelled"


class NoResult(Error):
    """The run has ended without the requested result. The message gives the reason."""

    code = "no_result"


class IncompleteResult(NoResult):
    """The task has succeeded, but its worker has cut the result or masked a secret in it."""

    code = "incomplete_result"


_BY_CODE = {kind.code: kind for kind in (
    NoNode, NodeExists, BadVersion, NoAuth, AuthFailed, SessionExpired, Unavailable, OutcomeUnknown,
    Fenced, Quarantined, KeyTaken, IncompleteResult)}
_BY_CODE["session_lost"] = SessionExpired  # The lock recipe's name for it.
_UNKNOWN_NAMES = ("unknown_field", "unknown_method")
_BY_CODE |= dict.fromkeys((*_UNKNOWN_NAMES, "unimplemented"), OlderServer)


def error_from(problem: Json) -> Error:
    """Returns the exception for an `application/problem+json` document."""
    prefix = f"{problem['code']}: "
    message = prefix + problem["detail"].removeprefix(prefix)
    if problem["code"] in _UNKNOWN_NAMES:  # Such a server cannot know that the name is newer.
        message += ("; if the name and the component are right, the server is older than this "
                    "client, so upgrade it")
    kind = JobFull if problem.get("recipe_code") == "job_full" else _BY_CODE.get(problem["code"])
    return (kind or Error)(message, problem)
