"""What the rows of recipes/test_lifecycle.py work on, and what the server must show of them."""

import dataclasses
import queue

from .case import Worker

ITEMS = ("item-first", "item-restart", "item-later", "item-outage", "item-sigterm")


class Subject:
    """The object of a recipe that one row works on. Its name is the row's."""

    keeps_offers = True  # False if a row that is not listening yet misses an offer.

    def __init__(self, client, name, folder):
        self.client, self.name, self.folder = client, name, folder

    def prepare(self, cleanup):
        """Runs before the row starts."""

    def offer(self, item):
        """Gives the row something to do or to print."""
        (self.folder / "inbox" / item).touch()

    def shown_as(self, item):
        """What a row that only prints shows of an item."""
        return item

    def is_served(self):
        """Whether the server has what it should while the row runs and has nothing to do."""
        return self.is_left_clean()

    def is_left_clean(self):
        """Whether the row has reported all its work, and has left nothing behind."""
        return True


class Job(Subject):
    def offer(self, item):
        tasks = self.client.recipe("tasks")
        self.job = f"{self.name}-{item}"
        tasks.define_job(job={"name": self.job, "worker_grace_ms": 600_000, "tasks": [
            {"name": "only", "labels": [self.name], "payload": item, "max_attempts": 1}]})
        self.run = tasks.start_run(job=self.job, key="1")["run"]

    def is_left_clean(self):
        task = self.client.recipe("tasks").describe_task(job=self.job, run=self.run, task="only")
        return (task["state"], task["attempt"]) == ("succeeded", 1)


class Run(Subject):
    """A run without a worker. An offer cancels the task that is named like the item."""

    def prepare(self, cleanup):
        self.tasks = self.client.recipe("tasks")
        self.tasks.define_job(job={"name": self.name, "tasks": [
            {"name": name, "labels": ["absent"]} for name in (*ITEMS, "last")]})
        self.run = self.tasks.start_run(job=self.name, key="1")["run"]

    def offer(self, item):
        self.tasks.control(action="cancel_task", job=self.name, run=self.run, task=item)

    def shown_as(self, item):
        return f"{item} CANCELLED"


class TaskLog(Subject):
    """A task of the test's own worker, which writes each offer to its log."""

    def prepare(self, cleanup):
        def write_offers(task):
            for item in iter(self.offers.get, None):
                print(item, file=task.log)
        self.offers = queue.Queue()
        tasks = self.client.recipe("tasks")
        tasks.define_job(job={"name": self.name, "worker_grace_ms": 600_000,
                              "tasks": [{"name": "only", "labels": [self.name]}]})
        tasks.start_run(job=self.name, key="1")
        worker = self.client.worker(jobs=["*"], labels=[self.name])(write_offers)
        cleanup.callback(Worker(worker.run).finish)
        cleanup.callback(self.offers.put, None)
        cleanup.callback(worker.stop)

    def offer(self, item):
        self.offers.put(item)


class Queue(Subject):
    def offer(self, item):
        self.client.queue(self.name).put(item)

    def is_left_clean(self):
        return not any(dataclasses.astuple(self.client.queue(self.name).stats()))


class Topic(Subject):
    def prepare(self, cleanup):
        self.client.topic(self.name).configure()

    def offer(self, item):
        self.client.topic(self.name).publish(item)


class ConsumerGroup(Topic):
    def is_served(self):
        return self._state() == (0, True)

    def is_left_clean(self):
        return self._state() == (0, False)

    def _state(self):
        group = self.client.topic(self.name).stats().groups["g"]
        return group.lag, bool(group.consumer)


class Instance(Subject):
    state = "available"

    def states(self):
        return [found.state for found in self.client.service(self.name).instances()]

    def is_served(self):
        return self.states() == [self.state]

    def is_left_clean(self):
        return not self.states()


class DrainedInstance(Instance):
    def drain(self):
        self.client.service(self.name).drain("i")
        self.state = "draining"


class Member(Subject):
    def prepare(self, cleanup):
        self.client.group(self.name).configure(partitions=1)

    def is_served(self):
        return [list(found.assignment.owned)
                for found in self.client.group(self.name).members()] == [[0]]

    def is_left_clean(self):
        return self.client.group(self.name).views()[0].departed == {"m": "left"}


class Holder(Subject):
    other_claims = 0

    def is_served(self):
        return self._claims() == self.other_claims + 1

    def is_left_clean(self):
        return self._claims() == self.other_claims

    def _claims(self):
        return len(self.client.recipe("locks").claims(path=f"/troupe/locks/{self.name}")["claims"])


class Election(Subject):
    keeps_offers = False

    def prepare(self, cleanup):
        self.term = cleanup.enter_context(self.client.election(self.name))

    def offer(self, item):
        self.term.proclaim(item)


class Standby(Holder):
    other_claims = 1
    offer = None  # A standby does nothing.

    def prepare(self, cleanup):
        cleanup.enter_context(self.client.election(self.name))


class Key(Subject):
    def prepare(self, cleanup):
        self.offer("initial")

    def offer(self, item):
        self.client.config().set(self.name, item)


class MissingKey(Key):
    def prepare(self, cleanup):
        """The first item creates the key."""


class Service(Subject):
    def offer(self, item):
        self.client.service(self.name).register("127.0.0.1", 80, instance_id=item, ttl=3600)


class Views(Subject):
    def prepare(self, cleanup):
        self.client.group(self.name).configure(partitions=1)

    def offer(self, item):
        self.client.create(f"/troupe/groups/{self.name}/{item}")


class Znode(Subject):
    keeps_offers = False

    def offer(self, item):
        self.client.put(f"/{self.name}", item)


class ZnodeWithoutData(Znode):
    def shown_as(self, item):
        return f"data_changed /{self.name}"
