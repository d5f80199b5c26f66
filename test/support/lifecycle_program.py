"""The processes of recipes/test_lifecycle.py: `lifecycle_program.py ROLE [NAME SERVERS TIMEOUT]`.

Each runs in a folder of its own. It records its work in the file `journal`, and cannot finish a
piece of work while the test has locked the file `gate`.
"""

import asyncio
import fcntl
import importlib
import os
import pathlib
import select
import signal
import sys
import threading

INBOX_POLL_S = 0.1
HEARTBEAT_S = 0.5


def record(line):
    with open("journal", "a", encoding="utf-8") as journal:
        print(line, file=journal)


def work(item):
    item = item.decode() if isinstance(item, bytes) else item
    record(f"begin {item}")
    with open("gate", encoding="utf-8") as gate:
        fcntl.flock(gate, fcntl.LOCK_SH)
    record(f"end {item}")


def work_on_inbox():
    """Stands for the requests that reach a service, a leader or the owner of a partition."""
    for request in pathlib.Path("inbox").iterdir():
        work(request.name)
        request.unlink()


def job():
    work(sys.stdin.read().strip())


def service():
    """Handles SIGTERM itself, as a web server does."""
    signals = []
    signal.signal(signal.SIGTERM, lambda *_: signals.append(True))
    while not signals:
        work_on_inbox()
        select.select([], [], [], INBOX_POLL_S)


def worker(client, name):
    client.worker(jobs=["*"], labels=[name])(lambda task: work(task.payload)).run()


def queue_consumer(client, name):
    client.queue(name).consume(lambda message: work(message.data), visibility=600)


def topic_consumer(client, name):
    with client.topic(name).consumer("g") as records:
        for message in records:
            work(message.data)


def subscriber(client, name):
    for value in client.config().subscribe(name, "s"):
        if value.data != b"initial":
            work(value.data)


def group_watch(client, name):
    for view in client.group(name).watch(after=0):
        for member in view.joined:
            work(member)


def member(client, name, rejoin=True):
    with client.group(name).member("m", timeout=None, rejoin=rejoin) as membership:
        while True:
            if membership.partitions(INBOX_POLL_S):
                work_on_inbox()


def member_without_rejoin(client, name):
    member(client, name, rejoin=False)


def candidate(client, name):
    election = client.election(name)
    while True:
        with election as term:
            while not term.wait_lost(INBOX_POLL_S):
                work_on_inbox()


def instance(client, name):
    client.service(name).register("127.0.0.1", 80, instance_id="i")
    service()


def ttl_instance(client, name):
    """Its TTL is that of a session, so it is shorter than the outage."""
    def send_heartbeats():
        troupe, is_in_outage = sys.modules["troupe"], False
        while not done.wait(HEARTBEAT_S):
            try:
                instances.heartbeat("i")
                if is_in_outage:
                    print("reconnected", flush=True)
                is_in_outage = False
            except (troupe.Unavailable, troupe.OutcomeUnknown, troupe.SessionExpired) as error:
                print("reconnecting:", error, flush=True)
                is_in_outage = True
    instances, done = client.service(name), threading.Event()
    instances.register("127.0.0.1", 80, instance_id="i", ttl=client.session.timeout)
    heartbeats = threading.Thread(target=send_heartbeats)
    heartbeats.start()
    service()
    done.set()
    heartbeats.join()
    instances.deregister("i")


def watch(client, name):
    for event in client.watch(f"/{name}"):
        print(event.data.decode(), flush=True)


def mirror(client, name):
    with client.mirror(f"/{name}", on_change=lambda events: print(events[-1].data.decode(),
                                                                  flush=True)):
        threading.Event().wait()


def observer(client, name):
    for term in client.observe(name):
        print(term.value.decode(), flush=True)


def balancer(client, name):
    with client.service(name).balancer() as picks:
        shown = None
        while not threading.Event().wait(INBOX_POLL_S):
            if (ids := [found.id for found in picks.instances()]) != shown:
                print(shown := ids, flush=True)


def drain_on_sigterm(stop):
    """The asyncio helpers leave signals to the application."""
    def drain():
        print("draining", flush=True)
        stop()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, drain)


async def aio_worker(client, name):
    helper = client.worker(jobs=["*"], labels=[name])(
        lambda task: asyncio.to_thread(work, task.payload))
    drain_on_sigterm(helper.stop)
    await helper.run()


async def aio_queue_consumer(client, name):
    stop = asyncio.Event()
    drain_on_sigterm(stop.set)
    await client.queue(name).consume(lambda message: asyncio.to_thread(work, message.data),
                                     visibility=600, stop=stop)


async def aio_candidate(client, name):
    stop = asyncio.Event()
    drain_on_sigterm(stop.set)
    while not stop.is_set():
        async with client.election(name) as term:
            while not stop.is_set() and not await term.wait_lost(INBOX_POLL_S):
                await asyncio.to_thread(work_on_inbox)


async def aio_instance(client, name):
    stop = asyncio.Event()
    drain_on_sigterm(stop.set)
    await client.service(name).register("127.0.0.1", 80, instance_id="i")
    while not stop.is_set():
        await asyncio.to_thread(work_on_inbox)
        await asyncio.sleep(INBOX_POLL_S)  # polling


async def aio_watch(client, name):
    async for event in await client.watch(f"/{name}"):
        print(event.data.decode(), flush=True)


async def aio_balancer(client, name):
    with await client.service(name).balancer() as picks:
        shown = None
        while True:
            if (ids := [found.id for found in picks.instances()]) != shown:
                print(shown := ids, flush=True)
            await asyncio.sleep(INBOX_POLL_S)  # polling


async def run_with_asyncio(role, name, connection):
    async with connection as client:
        await role(client, name)


def main(role, name=None, servers=None, timeout=None):
    if name is None:
        globals()[role]()
        return
    # Only these roles have the package on their path.
    package = importlib.import_module("troupe.aio" if role.startswith("aio_") else "troupe")
    max_outage = os.environ.get("MAX_OUTAGE")
    connection = package.connect(servers, session_timeout=float(timeout), timeout=float(timeout),
                                 max_outage=max_outage and float(max_outage))
    if role.startswith("aio_"):
        asyncio.run(run_with_asyncio(globals()[role], name, connection))
        return
    with connection as client:
        globals()[role](client, name)


if __name__ == "__main__":
    main(*sys.argv[1:])
