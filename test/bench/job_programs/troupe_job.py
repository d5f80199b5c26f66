"""usage: troupe_job.py HOST:PORT submit | HOST:PORT work SLOTS [threads|processes [STEPS]]

A task computes for STEPS steps of a loop, and returns its parameters.
"""

import sys

from submitting import serve

import troupe


def main(address: str, role: str, slots: str = "", pool: str = "threads", steps: str = "0") -> None:
    def echo(task: troupe.Task) -> object:
        for _ in range(int(steps)):
            pass
        return task.json()

    with troupe.connect(address) as client:
        job = client.job("bench").define()
        if role == "submit":
            serve(job.start, lambda run: run.json(timeout=120))
        else:
            job.worker(slots=int(slots), processes=pool == "processes")(echo).run()


if __name__ == "__main__":
    main(*sys.argv[1:])
