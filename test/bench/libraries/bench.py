"""usage: bench.py Python|asyncio ARGUMENTS, which runner/programs.py describes."""

import asyncio
import resource
import sys
import threading
import time
from collections.abc import Callable

import troupe
import troupe.aio


def readings() -> tuple[float, float, int]:
    return (time.monotonic(), time.process_time(),
            resource.getrusage(resource.RUSAGE_SELF).ru_nvcsw)


class Meter:
    """Prints the seconds, processor seconds and sleeps from the first item to the last."""

    def __init__(self, count: int, stop: Callable[[], object]) -> None:
        self._count = count
        self._stop = stop
        self._mutex = threading.Lock()
        self._handled = 0
        self._first = readings()

    def __call__(self, *_: object) -> None:
        with self._mutex:
            self._handled += 1
            if self._handled == 1:
                self._first = readings()
            if self._handled == self._count:
                print(*(last - first for first, last in zip(self._first, readings())))
                self._stop()


def verify(results: list[bytes]) -> None:
    for number, result in enumerate(results, 1):
        if int(result) != number:
            sys.exit(f"verify: run {number} has returned {result!r}")


def blocking(client: troupe.Client, role: str, count: int, setting: int) -> None:
    def work(task: troupe.Task) -> bytes:
        meter()
        return task.parameters().lstrip(b"0")

    stop = threading.Event()
    meter = Meter(count, stop.set)
    if role == "queue":
        client.queue("bench").consume(meter, prefetch=setting, stop=stop)
    elif role == "topic":
        with client.topic("bench").consumer("bench", stop=stop) as records:
            for _ in records:
                meter()
    elif role == "lock":
        for _ in range(count):
            with client.lock("bench"):
                meter()
    elif role == "work":
        worker = client.job("bench").worker(slots=setting)(work)
        meter = Meter(count, worker.stop)
        worker.run()
    elif role == "submit":
        job, began = client.job("bench").define(backlog=count), time.monotonic()
        runs = job.start_many((f"{number:0100}" for number in range(1, count + 1)),
                              key=lambda text: f"p{int(text)}")
        print(time.monotonic() - began)
        if sum(run.is_new for run in runs) != count:
            sys.exit("verify: some runs have not started")
    else:
        job = client.job("bench")
        verify(job.results(job.run(f"p{number}") for number in range(1, count + 1)))


async def with_asyncio(server: str, role: str, count: int, setting: int) -> None:
    async def handle(_message: object) -> None:
        meter()

    async def work(task: troupe.aio.Task) -> bytes:
        meter()
        return (await task.parameters()).lstrip(b"0")

    stop = asyncio.Event()
    meter = Meter(count, stop.set)
    async with troupe.aio.connect(server) as client:
        if role == "queue":
            await client.queue("bench").consume(handle, prefetch=setting, stop=stop)
        elif role == "lock":
            for _ in range(count):
                async with client.lock("bench"):
                    meter()
        elif role == "work":
            worker = client.job("bench").worker(slots=setting)(work)
            meter = Meter(count, worker.stop)
            await worker.run()
        else:
            job = client.job("bench")
            verify(await job.results(job.run(f"p{number}") for number in range(1, count + 1)))


def main(flavour: str, server: str, role: str, count: str, setting: str = "0") -> None:
    if flavour == "asyncio":
        asyncio.run(with_asyncio(server, role, int(count), int(setting)))
    else:
        with troupe.connect(server) as client:
            blocking(client, role, int(count), int(setting))


if __name__ == "__main__":
    main(*sys.argv[1:])
