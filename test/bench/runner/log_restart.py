"""A restart that replays a million znodes from the log, alone or beside another program."""

import contextlib
import pathlib
import statistics

from . import first_answer
from .http_api import Figures
from .paired import Timing
from .servers import Troupe
from .single import MILLION, figure, known_read, load_znodes
from .snapshots import NEVER


def restart_log(folder: pathlib.Path, timing: Timing, _kinds: list[str], count: int = MILLION,
                baseline: str | None = None) -> Figures:
    """From a kill to the first read, with a million znodes in the log and no snapshot."""
    def restart(server: Troupe) -> float:
        seconds: float = first_answer.seconds_to(server, known_read(count))
        server.kill9()
        return seconds

    servers = [Troupe(folder / "restart-log", **NEVER)]
    if baseline:
        servers.append(Troupe(folder / "restart-log-baseline", **NEVER))
        servers[-1].program = baseline
    with contextlib.ExitStack() as cleanup:
        for server in servers:
            load_znodes(cleanup.enter_context(server), count)
            server.kill9()
        rounds = [[restart(server) for server in servers] for _ in range(timing.rounds)]
    figures = [figure(name, statistics.median(times), "s")
               for name, times in zip(("restart", "restart of the baseline"), zip(*rounds))]
    if baseline:
        figures.append(figure("speed as a share of the baseline",
                              statistics.median(100 * other / own for own, other in rounds), "%"))
    return figures


LOG_RESTART = {"restart-log": restart_log}
