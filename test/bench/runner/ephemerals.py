"""How much the end of a session with very many ephemeral znodes disturbs other clients."""

import concurrent.futures
import contextlib
import pathlib
import struct
import threading
import time

from support.servers import START_DEADLINE_S, Server

from .ensembles import TroupeEnsemble
from .http_api import Figures
from .paired import Timing
from .servers import BenchError
from .session import (CLOSE, CREATE, EPHEMERAL, EXISTS, LONG_SESSIONS, SET_DATA, Session,
                      create_record, sized)
from .single import figure

BATCH = 1000
PROBE_INTERVAL_S = 0.002
# Half of the default `sync_limit`, after which members abandon a silent leader.
MAX_WAIT_MS = 1000
PROBES = {"read": (EXISTS, sized(b"/probe") + b"\0"),
          "write": (SET_DATA, sized(b"/probe") + sized(b"x") + struct.pack(">i", -1))}


def probe(session: Session, kind: str, done: threading.Event) -> tuple[float, bool]:
    """Repeats a request until `done`. Returns the longest wait in ms, and whether it failed."""
    longest, connected = 0.0, True
    while connected:
        start = time.monotonic()
        try:
            session.call(*PROBES[kind])
        except OSError:
            connected = False
        longest = max(longest, time.monotonic() - start)
        if done.wait(PROBE_INTERVAL_S):
            break
    session.disconnect()
    return 1000 * longest, not connected


def elections_won(ensemble: TroupeEnsemble) -> int:
    """Also counts a leader that lost its role and was elected again."""
    return sum(member.log().count(" leading ")
               for member in ensemble.members if member.process is not None)


def await_no_children(member: Server, path: bytes) -> None:
    deadline = time.monotonic() + START_DEADLINE_S
    while True:
        member.wait_for_service(deadline)
        try:
            session = Session(member.port).await_open()
            while session.child_count(path) > 0:
                if time.monotonic() > deadline:
                    raise BenchError(f"{path.decode()} keeps children after their session's end")
                time.sleep(0.02)  # polling
            return session.disconnect()
        except OSError:  # The member has lost its leader.
            if time.monotonic() > deadline:
                raise


def close_ephemerals(folder: pathlib.Path, _timing: Timing, _kinds: list[str],
                     count: int = 400_000) -> Figures:
    """A session with 400,000 ephemeral znodes closes, while clients of all three members work."""
    with (TroupeEnsemble(folder / "ephemerals", **LONG_SESSIONS) as ensemble,
          concurrent.futures.ThreadPoolExecutor(len(PROBES) * len(ensemble.members)) as pool):
        owner = Session(ensemble.members[0].port).await_open()
        owner.pipeline(CREATE, map(create_record, (b"/probe", b"/e")))
        for first in range(0, count, BATCH):
            owner.create_all((b"/e/%08d" % n for n in range(first, min(first + BATCH, count))),
                             EPHEMERAL)
        if (created := owner.child_count(b"/e")) != count:
            raise BenchError(f"the session has {created} ephemeral znodes, not {count}")
        if (elections := elections_won(ensemble)) == 0:
            raise BenchError("no member has logged the event `leading`")
        done = threading.Event()
        try:
            probes = [(kind, pool.submit(probe, Session(member.port).await_open(), kind, done))
                      for kind in PROBES for member in ensemble.members]
            start = time.monotonic()
            with contextlib.suppress(OSError):  # The figures below report a lost leader.
                owner.call(CLOSE)
            for member in ensemble.members:
                await_no_children(member, b"/e")
            seconds = time.monotonic() - start
        finally:
            done.set()
            owner.disconnect()
        results = [(kind, *future.result()) for kind, future in probes]
        return [figure("until every member has removed the znodes", seconds, "s"),
                *(figure(f"longest {kind} of another client",
                         max(wait for name, wait, _ in results if name == kind), "ms", MAX_WAIT_MS)
                  for kind in PROBES),
                figure("other clients disconnected", sum(lost for *_, lost in results), "", 0),
                figure("leader elections", elections_won(ensemble) - elections, "", 0)]


EPHEMERALS = {"close-ephemerals": close_ephemerals}
