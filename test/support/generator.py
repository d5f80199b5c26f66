"""The load generator beside a trial's own clients. It verifies every answer, and ends with an error when something was
refused, lost or out of order."""

import contextlib
import os
import signal
import subprocess

from . import servers
from .servers import wait_until

PROGRAM = os.environ.get("TROUPE_BENCH_PROGRAM",
                         str(servers.ROOT / "build" / "release" / "bin" / "troupe_bench"))
WHY_NOT = None if os.path.exists(PROGRAM) else "the load generator is not built"
DEADLINE_S = 120

PIPELINED = ("write", "--connections", "8", "--outstanding", "8")
# What cannot be done for a while waits in the connections, and is done in order.
PACED = ("mixed", "--reads", "50", "--connections", "8", "--pace", "2000")
LOCKS = ("lock", "--connections", "8")


@contextlib.contextmanager
def beside(trial, *workloads):
    """Meanwhile these go on at one follower, whose connections must stay; yields the other members."""
    member = trial.follower()
    started = [_start(trial, member, workload) for workload in workloads]
    _under_way(trial, member, started)
    yield [one for one in trial.ensemble.running if one != member]
    _under_way(trial, member, started)
    for process in started:
        process.send_signal(signal.SIGINT)
    for process in started:
        printed, _ = process.communicate(timeout=DEADLINE_S)
        trial.assertEqual(process.returncode, 0, printed)
        trial.assertRegex(printed, r"\([1-9]\d* .*, verified\)")


def _start(trial, member, workload):
    host, port = trial.ensemble.address(member)
    process = subprocess.Popen(
        [PROGRAM, *workload, "--server", f"{host}:{port}", "--verify", "--warm-up", "0",
         "--duration", "86400", "--stall", "60"],
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    trial.addCleanup(process.stdout.close)
    trial.addCleanup(process.wait)
    trial.addCleanup(process.kill)
    return process


def _under_way(trial, member, started):
    """Until the member has done much more than the trial's own clients ask for; or one has ended, as none should."""
    def received():
        return int(trial.ensemble.mntr(member).get("packets_received", 0))
    before = received()
    wait_until(lambda: received() > before + 5000 or any(one.poll() is not None for one in started),
               "the load generator to go on", 40.0)
