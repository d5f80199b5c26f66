"""What idle workers of the Python library cost the server."""

import contextlib
import pathlib
import select
import subprocess
import sys

from support.api import Api
from support.servers import ROOT, wait_until

from .http_api import Figures
from .paired import Timing
from .queues import QueueTroupe
from .single import figure
from .task_crowd import polling_workers, processor_seconds

POLL_PERIOD_S = 25
WORKERS = """
import sys, threading, troupe
for _ in range(int(sys.argv[2])):
    worker = troupe.connect(sys.argv[1]).worker(jobs=["*"])(lambda task: None)
    threading.Thread(target=worker.run, daemon=True).start()
sys.stdin.read()
"""


def idle_workers(folder: pathlib.Path, _timing: Timing, _kinds: list[str], count: int = 50,
                 duration_s: float = POLL_PERIOD_S) -> Figures:
    """The processor time of a server with 50 idle Python workers, and of one without."""
    with contextlib.ExitStack() as cleanup:
        polled, empty = (cleanup.enter_context(QueueTroupe(folder / name))
                         for name in ("idle-workers", "no-workers"))
        workers = cleanup.enter_context(subprocess.Popen(
            [sys.executable, "-Bc", WORKERS, f"127.0.0.1:{polled.http_port}", str(count)],
            cwd=ROOT / "runtime/client/python", stdin=subprocess.PIPE))
        cleanup.callback(workers.kill)
        wait_until(lambda: polling_workers(Api(polled.http_port)) == count, "the workers' polls")
        select.select([], [], [], duration_s / 2)  # A new client polls more often.
        before = [processor_seconds(server.pid) for server in (polled, empty)]
        select.select([], [], [], duration_s)  # The period of the measurement.
        after = [processor_seconds(server.pid) for server in (polled, empty)]
    return [figure(name, 1000 * (end - start) / duration_s, "ms/s")
            for name, start, end in zip(("with idle workers", "without clients"), before, after)]


IDLE_WORKERS = {"idle-workers": idle_workers}
