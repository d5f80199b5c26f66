"""The conformance driver of the blocking Python client."""

import datetime
import functools
import json
import pathlib
import queue
import sys
import threading

import troupe

CHECK_INTERVAL_S = 0.05  # A thread cannot wait for a queue and an event at once.
EPOCH = datetime.datetime.fromtimestamp(0, datetime.timezone.utc)

output_mutex = threading.Lock()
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

    def __init__(self, command_id):
        self.id = command_id
        self.held = None
        self.attempt = None
        self.balancer = None
        self.copy = None
        self.stopping = threading.Event()
        self.on_stop = self.stopping.set
        self.outcomes = {}  # By the data of each handler, and by "" for the newest one.

    def emit(self, event, **fields):
        with output_mutex:
            # In a handler, `sys.stdout` would copy the event to the task's log.
            print(json.dumps({"id": self.id, "event": event, **fields}), file=sys.__stdout__,
                  flush=True)

    def run(self, op, **fields):
        try:
            self.emit("done", result=getattr(self, op)(**fields))
        except troupe.Error as error:
            self.emit("error", code=error.code, message=str(error),
                      full=isinstance(error, troupe.JobFull),
                      key=error.run.key if isinstance(error, troupe.KeyTaken) else "",
                      started=[run.key for run in error.started],
                      in_doubt=[run.key for run in error.in_doubt])
        except ValueError as error:
            self.emit("error", code="bad_request", message=str(error))

    def connect(self, servers, session_timeout_ms, timeout_ms, token, ca, **options):
        Command.client = troupe.connect(servers, session_timeout=session_timeout_ms / 1000,
                                        timeout=timeout_ms / 1000, token=token or None,
                                        tls_ca=ca or None, **options)

    def create(self, path, data, ephemeral, sequential):
        return self.client.create(path, data, ephemeral=ephemeral, sequential=sequential)

    def get(self, path):
        return self.client.get(path).data.decode()

    def put(self, queue, data):
        return self.client.queue(queue).put(data)

    def purge(self, queue):
        return str(self.client.queue(queue).purge())

    def publish(self, topic, data):
        self.client.recipe("topics").publish(topic=topic, messages=[{"data": data}])

    def leader(self, path):
        return (self.client.leader(path) or b"").decode()

    def start(self, **fields):
        return self._start(**fields).key

    def is_new(self, **fields):
        return self._start(**fields).is_new

    def _start(self, job, data, key, use_default=False, **options):
        return self.client.job(job).start(None if use_default else data, key=key or None,
                                          **start_options(**options))

    def start_many(self, job, runs, **options):
        keys, tenants = (run["key"] for run in runs), (run.get("tenant") for run in runs)
        if any(run["key"] for run in runs):
            options["key"] = lambda _: next(keys)
        if any("costs" in run for run in runs):
            costs = (run.get("costs") for run in runs)
            options["costs"] = lambda _: next(costs)
        started = self.client.job(job).start_many(
            (run["data"] for run in runs), tenant=lambda _: next(tenants),
            **start_options(**options))
        return [[run.key, run.is_new] for run in started]

    def define(self, job, timeout_ms=None, max_backoff_ms=None, failure_queue="", **options):
        if max_backoff_ms is not None:
            options["max_backoff"] = max_backoff_ms / 1000
        if failure_queue:
            options["on_failure"] = {"queue": failure_queue}
        if timeout_ms is not None:
            options["timeout"] = timeout_ms / 1000
        self.client.job(job).define(**options)

    def status(self, job, key):
        status = self.client.job(job).run(key).status()
        return {"state": status.state, "waiting": status.waiting,
                "progress": status.progress.decode()}

    def name(self, job, key):
        return self.client.job(job).run(key).name

    def wait(self, job, key, timeout_ms=None):
        return self.client.job(job).run(key).wait(timeout=timeout_ms and timeout_ms / 1000)

    def result(self, job, key, task=None, timeout_ms=None):
        run = self.client.job(job).run(key)
        result = run.result(task, timeout=timeout_ms and timeout_ms / 1000)
        return result.decode()

    def results(self, job, key, task=None):
        return [result.decode() for result in self.client.job(job).run(key).results(task)]

    def results_many(self, job, keys):
        handle = self.client.job(job)
        return [result.decode() for result in handle.results(map(handle.run, keys))]

    def json(self, job, key):
        return self.client.job(job).run(key).json()

    def set_priority(self, job, key, priority):
        self.client.job(job).run(key).set_priority(priority)

    def drain_worker(self, worker):
        self.client.recipe("tasks").drain_worker(worker=worker)

    def cancel(self, job, key):
        self.client.job(job).run(key).cancel()

    def delete(self, job, key):
        self.client.job(job).run(key).delete()

    def check(self, target):
        return "lost" if commands[target].held.lost else "held"

    def write(self, target, path, data):
        self.client.transaction(commands[target].held.guard(),
                                {"op": "create", "path": path, "data": data, "sequential": True})

    def stale(self, target):
        return commands[target].copy.stale

    def snapshot(self, target):
        return {path: znode.data.decode()
                for path, znode in commands[target].copy.snapshot().items()}

    def finish(self, target, data, fail, message="", repeat=1, **marks):
        commands[target].outcomes[message].put((data * repeat, fail, marks))

    def progress(self, target, data):
        commands[target].attempt.progress(data)

    def log(self, target, data):
        commands[target].attempt.log.write(data)

    def stop(self, target):
        commands[target].on_stop()

    def watch(self, path):
        with self.client.watch(path, recursive=True) as changes:
            self.on_stop = changes.close
            self.emit("ready")
            for change in changes:
                self.emit("change", type=change.type, path=change.path, data=change.data.decode(),
                          zxid=str(change.zxid))

    def mirror(self, path):
        def report(events):
            self.emit("changes", changes=[f"{event.type} {event.path} {event.data.decode()}"
                                          for event in events])
        with self.client.mirror(path, on_change=report) as self.copy:
            self.emit("ready")
            self.stopping.wait()

    def observe(self, path):
        for term in self.client.observe(path):
            self.emit("term", token=str(term.token), data=term.value.decode())

    def lock(self, path, kind="exclusive", data=""):
        self._hold(self.client.lock(path, kind=kind, data=data, on_lost=lambda: self.emit("lost")))

    def elect(self, path, data):
        self._hold(self.client.election(path, data, on_lost=lambda: self.emit("lost")))

    def nest(self, path, inner, permits=0, timeout_ms=None, apart=False):
        def lock(name, **options):
            if permits:
                return self.client.semaphore(name, permits, **options)
            return self.client.lock(name, **options)

        if apart:
            outer = lock(path)
            self.emit("held", token=str(outer.__enter__().token))
            self.on_stop = lambda: outer.__exit__(None, None, None)
            with lock(inner):
                return
        with lock(path) as self.held:
            self.emit("held", token=str(self.held.token))
            self.stopping.wait()
            with lock(inner, timeout=timeout_ms and timeout_ms / 1000):
                return

    def _call_in_handler(self, name):
        with self.client.lock(name):
            self.client.queue(f"{name}-inner").put("inner")
            self.client.job(name).start("inner", key="inner")

    def _hold(self, lock):
        with lock as self.held:
            self.emit("held", token=str(self.held.token))
            self.stopping.wait()

    def permits(self, path, count, permits, data, wait_ms):
        self._hold(self.client.semaphore(path, permits, count=count, timeout=wait_ms / 1000,
                                         data=data, on_lost=lambda: self.emit("lost")))

    def partitions(self, group):
        with self.client.group(group).member("driver", rejoin=True) as member:
            while not (tokens := member.partitions(wait=None)):
                pass
            self.emit("held", token=str(min(tokens.values())))
            self.stopping.wait()

    def enter(self, barrier):
        with self.client.sync.double_barrier(barrier, 2).enter() as generation:
            self.emit("held", token=str(generation))

    def take(self, queue, visibility_ms, wait_ms, **options):
        if message := self.client.queue(queue).take(wait=wait_ms / 1000,
                                                    visibility=visibility_ms / 1000, **options):
            self.emit("held", token=message.id, deliveries=message.deliveries)
            self.stopping.wait()
            message.ack()

    def add(self, counter):
        return str(self.client.sync.counter(counter).add())

    def consume(self, queue, visibility_ms, retry_delay_ms=None, **options):
        def handle(message):
            self._handle(threading.Event(), "message", data=message.data.decode(),
                         deliveries=message.deliveries)
        delay = {} if retry_delay_ms is None else {"retry_delay": retry_delay_ms / 1000}
        self.client.queue(queue).consume(handle, visibility=visibility_ms / 1000,
                                         stop=self.stopping, **delay, **options)

    def work(self, secrets_dir, label="", job="", load_file="", concurrency=1, effects="",
             json=False, default_name=False, instant=False):
        def load():
            return float(pathlib.Path(load_file).read_bytes())

        decorator = (self.client.job(job).worker if job
                     else functools.partial(self.client.worker, jobs=["*"]))

        @decorator(
            labels=[label] if label else [], secrets_dir=secrets_dir or None,
            name_prefix="" if default_name else "team",
            resources={"vans": 3}, load=load if load_file else 0, slots=concurrency)
        def worker(task):
            self.attempt = task
            if task.name == "stubborn" and task.attempt == 1:
                task.cancelled.wait()
                return self._handle(threading.Event(), "ignoring", data="old")
            data = (task.payload or task.parameters()).decode()
            if data.startswith("await "):
                return self._await_in_handler(data)
            if data.startswith("read "):
                return task.result_of(data.split()[1])
            if data.startswith("collect "):
                return len(task.results_of(data.split()[1]))
            if instant:
                return data
            is_deaf = data.startswith("deaf") and task.attempt == 1
            cancelled = threading.Event() if is_deaf else task.cancelled
            result = self._handle(cancelled, "task", data=data,
                                  attempt=task.attempt, env=task.env, secrets=task.secrets,
                                  fire_time=task.fire_time, date=task.date, key=task.key,
                                  tenant=task.tenant, input=task.json() if json else None)
            if effects and result is not None:
                with open(effects, "a") as file:
                    file.write(f"{data}\n")
            if task.name == "list":
                task.items = [result]
            return result
        self.on_stop = worker.stop
        worker.run()

    def _await_in_handler(self, data):
        _, job, key = data.split()
        self.emit("task", data=data)
        try:
            return self.client.job(job).run(key).result()
        except troupe.TaskCancelled:
            self.emit("cancelled")
            raise

    def _handle(self, cancelled, event, **fields):
        outcomes = self.outcomes[""] = self.outcomes[fields["data"]] = queue.Queue()
        self.emit(event, **fields)
        while not cancelled.is_set():
            try:
                result = outcome(*outcomes.get(timeout=CHECK_INTERVAL_S))
            except queue.Empty:
                continue
            if result.startswith("nested "):
                self._call_in_handler(result.split()[1])
            if result.startswith("many "):
                self.client.job(result.split()[1]).start_many(["a", "b"], key=str)
            return result
        return self.emit("cancelled")

    def append(self, topic, data, dedup_id=None):
        return self.client.topic(topic).publish(data, dedup_id=dedup_id)

    def subscribe(self, topic, group, latest=False, instant=False, **options):
        with self.client.topic(topic).consumer(group, start="latest" if latest else "earliest",
                                               stop=self.stopping, **options) as records:
            for record in records:
                if instant:
                    continue
                try:
                    self._handle(threading.Event(), "record", data=record.data.decode(),
                                 offset=record.offset, token=str(records.token))
                except RuntimeError as error:
                    raise troupe.Error(str(error), {"code": "handler_failed"}) from error

    def balance(self, service):
        with self.client.service(service).balancer() as self.balancer:
            self.emit("ready")
            self.stopping.wait()

    def pick(self, target, picks):
        return [commands[target].balancer.pick(**options).id for options in picks]

    def instances(self, target):
        return [f"{instance.id} {instance.endpoint} {instance.state}"
                for instance in commands[target].balancer.instances()]

    def register(self, service, address, port):
        instance = self.client.service(service).register(address, port)
        self.emit("registered", instance=instance)
        self.stopping.wait()
        self.client.service(service).deregister(instance)


def main():
    for line in sys.stdin:
        fields = json.loads(line)
        command = Command(fields.pop("id"))
        commands[command.id] = command
        threading.Thread(target=command.run, kwargs=fields, daemon=True).start()
    output_mutex.acquire()  # The interpreter aborts if a thread is printing while it exits.
    if Command.client is not None:
        Command.client.close()


if __name__ == "__main__":
    main()
