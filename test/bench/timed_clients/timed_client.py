"""Times operations of Troupe's library or of kazoo; runner/peer_delay.py describes the protocol."""

import functools
import queue
import sys
import threading
import time
from collections.abc import Callable

from kazoo.client import KazooClient

import troupe

DEADLINE_S = 60
PATH = "/timed"
VALUE = bytes(128)

Operations = dict[str, Callable[[], float]]  # Each returns its seconds.


def seconds_of(action: Callable[[], object]) -> float:
    began = time.monotonic()
    action()
    return time.monotonic() - began


def timed(**actions: Callable[[], object]) -> Operations:
    return {name: functools.partial(seconds_of, action) for name, action in actions.items()}


def run_operations(client: troupe.Client, address: str) -> Operations:
    """Starts a worker with a client of its own. Its job is unique to the member."""
    name = "timed-" + address.rpartition(":")[2]
    entries: queue.SimpleQueue[float] = queue.SimpleQueue()
    client.recipe("tasks").define_job(job={"name": name, "tasks": [{"name": "t"}]})
    worker = troupe.connect(address).worker(jobs=[name])(lambda _: entries.put(time.monotonic()))
    threading.Thread(target=worker.run, daemon=True).start()

    def to_handler() -> float:
        began = time.monotonic()
        run = client.job(name).start()
        seconds = entries.get(timeout=DEADLINE_S) - began
        run.wait(timeout=DEADLINE_S)
        return seconds

    def to_result() -> float:
        seconds = seconds_of(lambda: client.job(name).start().result(timeout=DEADLINE_S))
        entries.get(timeout=DEADLINE_S)
        return seconds

    return {"run": to_handler, "result": to_result}


def library_operations(address: str) -> Operations:
    def lock() -> None:
        with client.lock("timed"):
            pass

    client = troupe.connect(address)
    client.put(PATH, VALUE)
    return {**timed(lock=lock, write=lambda: client.put(PATH, VALUE),
                    call=lambda: client.queue("timed").put(VALUE), read=lambda: client.get(PATH)),
            **run_operations(client, address)}


def kazoo_operations(address: str) -> Operations:
    def lock() -> None:
        with mutex:
            pass

    def read() -> None:
        client.sync_async(PATH)
        client.get(PATH)

    client = KazooClient(address, timeout=30)
    client.start(DEADLINE_S)
    client.ensure_path(PATH)
    mutex = client.Lock("/kazoo-lock")
    return timed(lock=lock, write=lambda: client.set(PATH, VALUE), read=read)


def main() -> None:
    library, address = sys.argv[1:]
    operations = kazoo_operations(address) if library == "kazoo" else library_operations(address)
    for line in sys.stdin:
        print(operations[line.strip()](), flush=True)


if __name__ == "__main__":
    main()
