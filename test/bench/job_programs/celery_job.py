"""usage: celery_job.py HOST:PORT submit | HOST:PORT work SLOTS

Celery keeps its defaults, such as the prefork pool and its prefetch, except that it acknowledges a
task only after its end. The worker sends no events that only other workers or monitors would read.
"""

import sys

from celery import Celery
from submitting import serve


def echo(number: int) -> int:
    return number


def main(address: str, role: str, slots: str = "") -> None:
    app = Celery("bench", broker=f"redis://{address}/0", backend=f"redis://{address}/0")
    app.conf.task_acks_late = True
    task = app.task(echo, name="echo")
    if role == "submit":
        serve(task.delay, lambda handle: handle.get(timeout=120))
    else:
        app.worker_main(["--quiet", "worker", "--concurrency", slots, "--loglevel", "warning",
                         "--without-gossip", "--without-mingle", "--without-heartbeat"])


if __name__ == "__main__":
    main(*sys.argv[1:])
