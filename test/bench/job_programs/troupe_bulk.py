"""usage: troupe_bulk.py HOST:PORT submit|check COUNT

runner/bulk_jobs.py describes the roles.
"""

import sys
import time

import troupe

SAMPLES = 100


def parameters(number: int) -> str:
    return f"{number:0100}"


def submit(address: str, count: int) -> None:
    with troupe.connect(address) as client:
        job = client.job("bench").define(backlog=count)
        began = time.perf_counter()
        items = map(parameters, range(1, count + 1))
        runs = job.start_many(items, key=lambda text: f"p{int(text)}")
        print(time.perf_counter() - began)
    if sum(run.is_new for run in runs) != count:
        sys.exit("verify: some runs have not started")


def check(address: str, count: int) -> None:
    with troupe.connect(address) as client:
        for number in range(1, count + 1, max(count // SAMPLES, 1)):
            if (result := client.job("bench").run(f"p{number}").json(timeout=10)) != number:
                sys.exit(f"verify: run {number} has returned {result}")


if __name__ == "__main__":
    {"submit": submit, "check": check}[sys.argv[2]](sys.argv[1], int(sys.argv[3]))
