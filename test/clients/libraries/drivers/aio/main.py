"""The conformance driver of troupe.aio."""

import asyncio
import contextlib
import datetime
import functools
import json
import pathlib
import sys

import troupe
import troupe.aio
from troupe.api.groups import Groups
from troupe.api.topics import NewMessage, Topics

EPOCH = datetime.datetime.fromtimestamp(0, datetime.timezone.utc)

commands = {}


def outcome(data, fail, marks):
    """Returns or raises what a `finish` asks for."""
    if "retry_after_ms" in marks:
        raise troupe.RetryLater(marks["retry_after_ms"] / 1000, data)
    if marks.get("permanent"):
        raise troupe.PermanentError(data) from RuntimeError(data)
    if fail:
        raise RuntimeError(data)
    return data


def start_options(delay_ms=None, start_at_ms=None, patience_ms=None, **options):
    if patience_ms is not None:
        options["patience"] = patience_ms / 1000
    if delay_ms is not None:
        options["delay"] = delay_ms / 1000
    if start_at_ms is not None:
        options["at"] = EPOCH + datetime.timedelta(milliseconds=start_at_ms)
    return options


class Command:
    """Each op is a method, whose parameters are the command's fields."""

    client = None

    def __init__(self, command_id, fields):
        self.id = command_id
        self.held = None
        self.attempt = None
        self.balancer = None
        self.copy = None
        self.stopping = asyncio.Event()
        self.on_stop = self.stopping.set
        self.outcomes = {}  # By the data of each handler, and by "" for the newest one.
        self.task = asyncio.create_task(self.run(**fields))

    def emit(self, event, **fields):
        # In a handler, `sys.stdout` would copy the event to the task's log.
        print(json.dumps({"id": self.id, "event": event, **fields}), file=sys.__stdout__,
              flush=True)

    async def run(self, op, **fields):
        try:
            self.emit("done", result=await getattr(self, op)(**fields))
        except troupe.Error as error:
            self.emit("error", code=error.code, message=str(error),
                      full=isinstance(error, troupe.JobFull),
                      key=error.run.key if isinstance(error, troupe.KeyTaken) else "",
                      started=[run.key for run in error.started],
                      in_doubt=[run.key for run in error.in_doubt])
        except ValueError as error:
            self.emit("error", code="bad_request", message=str(error))
        except asyncio.CancelledError:
            self.emit("done")

    async def connect(self, servers, session_timeout_ms, timeout_ms, token, ca, **options):
        Command.client = await troupe.aio.connect(
            servers, session_timeout=session_timeout_ms / 1000, timeout=timeout_ms / 1000,
            token=token or None, tls_ca=ca or None, **options)

    async def create(self, path, data, ephemeral, sequential):
        return await self.client.create(path, data, ephemeral=ephemeral, sequential=sequential)

    async def get(self, path):
        return (await self.client.get(path)).data.decode()

    async def put(self, queue, data):
        return await self.client.queue(queue).put(data)

    async def purge(self, queue):
        return str(await self.client.queue(queue).purge())

    async def publish(self, topic, data):
        await Topics(self.client).publish(topic=topic, messages=[NewMessage(data=data.encode())])

    async def leader(self, path):
        return (await self.client.leader(path) or b"").decode()

    async def start(self, **fields):
        return (await self._start(**fields)).key

    async def is_new(self, **fields):
        return (await self._start(**fields)).is_new

    def _start(self, job, data, key, use_default=False, **options):
        return self.client.job(job).start(None if use_default else data, key=key or None,
                                          **start_options(**options))

    async def start_many(self, job, runs, **options):
        keys, tenants = (run["key"] for run in runs), (run.get("tenant") for run in runs)
        if any(run["key"] for run in runs):
            options["key"] = lambda _: next(keys)
        if any("costs" in run for run in runs):
            costs = (run.get("costs") for run in runs)
            options["costs"] = lambda _: next(costs)
        started = await self.client.job(job).start_many(
            (run["data"] for run in runs), tenant=lambda _: next(tenants),
            **start_options(**options))
        return [[run.key, run.is_new] for run in started]

    async def define(self, job, timeout_ms=None, max_backoff_ms=None, failure_queue="", **options):
        if max_backoff_ms is not None:
            options["max_backoff"] = max_backoff_ms / 1000
        if failure_queue:
            options["on_failure"] = {"queue": failure_queue}
        if timeout_ms is not None:
            options["timeout"] = timeout_ms / 1000
        await self.client.job(job).define(**options)

    async def status(self, job, key):
        status = await self.client.job(job).run(key).status()
        return {"state": status.state, "waiting": status.waiting,
                "progress": status.progress.decode()}

    async def name(self, job, key):
        return self.client.job(job).run(key).name

    async def wait(self, job, key, timeout_ms=None):
        return await self.client.job(job).run(key).wait(timeout=timeout_ms and timeout_ms / 1000)

    async def result(self, job, key, task=None, timeout_ms=None):
        run = self.client.job(job).run(key)
        result = await run.result(task, timeout=timeout_ms and timeout_ms / 1000)
        return result.decode()

    async def results(self, job, key, task=None):
        return [result.decode() for result in await self.client.job(job).run(key).results(task)]

    async def results_many(self, job, keys):
        handle = self.client.job(job)
        return [result.decode() for result in await handle.results(map(handle.run, keys))]

    async def json(self, job, key):
        return await self.client.job(job).run(key).json()

    async def set_priority(self, job, key, priority):
        await self.client.job(job).run(key).set_priority(priority)

    async def drain_worker(self, worker):
        await self.client.recipe("tasks").drain_worker(worker=worker)

    async def cancel(self, job, key):
        await self.client.job(job).run(key).cancel()

    async def delete(self, job, key):
        await self.client.job(job).run(key).delete()

    async def check(self, target):
        return "lost" if commands[target].held.lost else "held"

    async def write(self, target, path, data):
        await self.client.transaction(
            commands[target].held.guard(),
            {"op": "create", "path": path, "data": data, "sequential": True})

    async def stale(self, target):
        return commands[target].copy.stale

    async def snapshot(self, target):
        return {path: znode.data.decode()
                for path, znode in commands[target].copy.snapshot().items()}

    async def finish(self, target, data, fail, message="", repeat=1, **marks):
        commands[target].outcomes[message].put_nowait((data * repeat, fail, marks))

    async def progress(self, target, data):
        commands[target].attempt.progress(data)

    async def log(self, target, data):
        commands[target].attempt.log.write(data)

    async def stop(self, target):
        commands[target].on_stop()

    async def watch(self, path):
        async with self.client.watch(path, recursive=True) as changes:
            self.on_stop = changes.close
            self.emit("ready")
            async for change in changes:
                self.emit("change", type=change.type, path=change.path, data=change.data.decode(),
                          zxid=str(change.zxid))

    async def mirror(self, path):
        async def report(events):
            self.emit("changes", changes=[f"{event.type} {event.path} {event.data.decode()}"
                                          for event in events])
        async with self.client.mirror(path, on_change=report) as self.copy:
            self.emit("ready")
            await self.stopping.wait()

    async def observe(self, path):
        async for term in self.client.observe(path):
            self.emit("term", token=str(term.token), data=term.value.decode())

    async def lock(self, path, kind="exclusive", data=""):
        await self._hold(self.client.lock(path, kind=kind, data=data,
                                          on_lost=lambda: self.emit("lost")))

    async def elect(self, path, data):
        await self._hold(self.client.election(path, data, on_lost=lambda: self.emit("lost")))

    async def nest(self, path, inner, permits=0, timeout_ms=None, apart=False):
        def lock(name, **options):
            if permits:
                return self.client.semaphore(name, permits, **options)
            return self.client.lock(name, **options)

        async def take_inner():
            async with lock(inner, timeout=timeout_ms and timeout_ms / 1000):
                return

        async with lock(path) as self.held:
            self.emit("held", token=str(self.held.token))
            other = asyncio.create_task(take_inner()) if apart else None
            await self.stopping.wait()
            if not apart:
                return await take_inner()
        await other

    async def _call_in_handler(self, name):
        async with self.client.lock(name):
            await self.client.queue(f"{name}-inner").put("inner")
            await self.client.job(name).start("inner", key="inner")

    async def _hold(self, lock):
        self.on_stop = self.task.cancel
        async with lock as self.held:
            self.on_stop = self.stopping.set
            self.emit("held", token=str(self.held.token))
            await self.stopping.wait()

    async def permits(self, path, count, permits, data, wait_ms):
        await self._hold(self.client.semaphore(path, permits, count=count, timeout=wait_ms / 1000,
                                               data=data, on_lost=lambda: self.emit("lost")))

    async def partitions(self, group):
        groups, member = Groups(self.client), {"group": group, "member": "driver"}
        member["incarnation"] = (await groups.join(**member)).incarnation
        found = await groups.assignment(**member)
        while not found.owned:
            found = await groups.assignment(**member, etag=found.etag, wait_ms=300_000)
        self.emit("held", token=str(found.owned[0].token))

    async def take(self, queue, visibility_ms, wait_ms, **options):
        self.on_stop = self.task.cancel
        if message := await self.client.queue(queue).take(
                wait=wait_ms / 1000, visibility=visibility_ms / 1000, **options):
            self.on_stop = self.stopping.set
            self.emit("held", token=message.id, deliveries=message.deliveries)
            await self.stopping.wait()
            await message.ack()

    async def add(self, counter):
        return str((await self.client.recipe("sync").add(name=counter))["value"])

    async def consume(self, queue, visibility_ms, retry_delay_ms=None, **options):
        async def handle(message):
            await self._handle("message", data=message.data.decode(), deliveries=message.deliveries)
        delay = {} if retry_delay_ms is None else {"retry_delay": retry_delay_ms / 1000}
        await self.client.queue(queue).consume(handle, visibility=visibility_ms / 1000,
                                               stop=self.stopping, **delay, **options)

    async def work(self, secrets_dir, label="", job="", load_file="", concurrency=1, effects="",
                   json=False, default_name=False, instant=False):
        async def load():
            return float(await asyncio.to_thread(pathlib.Path(load_file).read_bytes))

        decorator = (self.client.job(job).worker if job
                     else functools.partial(self.client.worker, jobs=["*"]))

        @decorator(
            labels=[label] if label else [], secrets_dir=secrets_dir or None,
            name_prefix="" if default_name else "team",
            resources={"vans": 3}, load=load if load_file else 0, slots=concurrency)
        async def worker(task):
            self.attempt = task
            if task.name == "stubborn" and task.attempt == 1:
                with contextlib.suppress(asyncio.CancelledError):
                    await asyncio.Future()
                return await self._handle("ignoring", data="old")
            data = (task.payload or await task.parameters()).decode()
            if data.startswith("await "):
                return await self._await_in_handler(data)
            if data.startswith("read "):
                return await task.result_of(data.split()[1])
            if data.startswith("collect "):
                return len(await task.results_of(data.split()[1]))
            if instant:
                return data
            is_deaf = data.startswith("deaf") and task.attempt == 1
            result = await self._handle("task", is_deaf, data=data,
                                        attempt=task.attempt, env=task.env, secrets=task.secrets,
                                        fire_time=task.fire_time, date=task.date, key=task.key,
                                        tenant=task.tenant,
                                        input=await task.json() if json else None)
            if effects:
                with open(effects, "a") as file:
                    file.write(f"{data}\n")
            if task.name == "list":
                task.items = [result]
            return result
        self.on_stop = worker.stop
        await worker.run()

    async def _await_in_handler(self, data):
        _, job, key = data.split()
        self.emit("task", data=data)
        try:
            return await self.client.job(job).run(key).result()
        except (troupe.TaskCancelled, asyncio.CancelledError):
            self.emit("cancelled")
            raise

    async def _handle(self, event, is_deaf=False, **fields):
        outcomes = self.outcomes[""] = self.outcomes[fields["data"]] = asyncio.Queue()
        self.emit(event, **fields)
        try:
            result = outcome(*await outcomes.get())
            if result.startswith("nested "):
                await self._call_in_handler(result.split()[1])
            if result.startswith("many "):
                await self.client.job(result.split()[1]).start_many(["a", "b"], key=str)
            return result
        except asyncio.CancelledError:
            self.emit("ignoring" if is_deaf else "cancelled")
            if not is_deaf:
                raise
            return outcome(*await outcomes.get())

    async def balance(self, service):
        with await self.client.service(service).balancer() as self.balancer:
            self.emit("ready")
            await self.stopping.wait()

    async def pick(self, target, picks):
        return [commands[target].balancer.pick(**options).id for options in picks]

    async def instances(self, target):
        return [f"{instance.id} {instance.endpoint} {instance.state}"
                for instance in commands[target].balancer.instances()]

    async def register(self, service, address, port):
        instance = await self.client.service(service).register(address, port)
        self.emit("registered", instance=instance)
        await self.stopping.wait()
        await self.client.service(service).deregister(instance)


async def main():
    stdin = asyncio.StreamReader(limit=16 << 20)
    await asyncio.get_running_loop().connect_read_pipe(
        lambda: asyncio.StreamReaderProtocol(stdin), sys.stdin)
    async for line in stdin:
        fields = json.loads(line)
        command_id = fields.pop("id")
        commands[command_id] = Command(command_id, fields)
    if Command.client is not None:
        await Command.client.close()


if __name__ == "__main__":
    asyncio.run(main())
