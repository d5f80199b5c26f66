#!/usr/bin/python3
"""The client's set of awaited runs, against a model of the leader and an unreliable network."""

import collections
import importlib
import random
import threading
import unittest
import unittest.mock
from typing import Any

from support.case import main
from support.python_package import troupe

awaited_runs = importlib.import_module(f"{troupe.__name__}._core.awaited_runs")
RUNS = [f"k-{number}" for number in range(6)]
MAX_CHANGES = 2


class Leader:
    """Follows the comment of `awaitRuns` in scheduler.capnp."""

    def __init__(self) -> None:
        self.added_by: dict[str, int] | None = None  # For each run, the serial. None: no waiter.
        self.ended: set[str] = set()

    def apply(self, fields: dict[str, Any]) -> bool:
        """Returns whether the waiter is known."""
        serial = fields["serial"]
        if self.added_by is None and not fields.get("reset"):
            return False
        removed = RUNS if fields.get("reset") else [one["run"] for one in fields.get("remove", ())]
        self.added_by = {run: added for run, added in (self.added_by or {}).items()
                         if run not in removed or added > serial}
        for one in fields.get("add", ()):
            self.added_by[one["run"]] = max(serial, self.added_by.get(one["run"], 0))
        return True

    def reply(self, call: Any) -> dict[str, Any] | None:
        """Returns None while the call waits."""
        if self.added_by is None:
            return {"unknown_waiter": True, "ended": []}
        is_waiting = call.kind is awaited_runs.Kind.WAITING
        runs = self.added_by if is_waiting else [one["run"] for one in call.fields.get("add", ())]
        ended = [{"job": "job", "run": run, "summary": {"state": "succeeded"}}
                 for run in runs if run in self.ended][:MAX_CHANGES]
        return {"unknown_waiter": False, "ended": ended} if ended or not is_waiting else None


class World:

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.client, self.leader = awaited_runs.AwaitedRuns("waiter"), Leader()
        self.waits: list[Any] = []
        self.calls: dict[Any, bool] = {}  # In flight, and whether each has reached the leader.
        self.strays: list[dict[str, Any]] = []  # Copies of requests, which may arrive at any time.

    def begin(self) -> None:
        wait = awaited_runs.Wait(("job", self.random.choice(RUNS)), self.random.choice(["", "t"]),
                                 threading.Event(), 0)
        self.waits.append(wait)
        self.client.begin(wait)
        self.send(wait)

    def leave(self) -> None:
        if self.waits:
            wait = self.waits.pop(self.random.randrange(len(self.waits)))
            self.calls = {call: state for call, state in self.calls.items()
                          if call.owner is not wait}
            self.client.end(wait)

    def send(self, owner: Any = None) -> None:
        while call := self.client.next_call(owner):
            assert len(call.fields.get("add", ())) <= MAX_CHANGES
            self.calls[call], owner = False, None
            self.strays.append(call.fields)
        kinds = collections.Counter(call.kind is awaited_runs.Kind.WAITING for call in self.calls)
        assert max(kinds.values(), default=0) <= 1

    def advance(self, call: Any) -> bool:
        """Delivers the call or its reply. Returns false if the call waits."""
        if not self.calls[call] and self.leader.apply(call.fields):
            self.calls[call] = True
            return True
        reply = self.leader.reply(call) if self.calls[call] else {"unknown_waiter": True}
        if reply is None:
            return False
        del self.calls[call]
        for wait in self.client.replied(call, reply):
            assert wait.key[1] in self.leader.ended
            self.waits.remove(wait)
        return True

    def step(self) -> None:
        choice = self.random.randrange(20)
        call = self.random.choice([*self.calls] or [None])
        if choice < 4:
            self.begin()
        elif choice < 6:
            self.leave()
        elif choice < 8:  # A run ends, or is repaired.
            self.leader.ended ^= {self.random.choice(RUNS)}
        elif choice == 8 and self.random.random() < 0.3:  # A new leader fails the open calls.
            self.leader.added_by = None
            for lost in [each for each, has_arrived in self.calls.items() if has_arrived]:
                self.fail(lost)
        elif choice == 9 and call:
            self.fail(call)
        elif choice == 10 and self.strays and self.leader.added_by is not None:
            self.leader.apply(self.random.choice(self.strays))
        elif call:
            self.advance(call)
        self.send()

    def fail(self, call: Any) -> None:
        del self.calls[call]
        self.client.failed(call)

    def settle(self) -> None:
        for _ in range(200):
            if not any(map(self.advance, list(self.calls))):
                return
            self.send()
        raise AssertionError("the client does not stop calling")


class AwaitedRuns(unittest.TestCase):

    def test_every_wait_ends_with_its_run(self) -> None:
        self.enterContext(unittest.mock.patch.object(awaited_runs, "MAX_CHANGES", MAX_CHANGES))
        for seed in range(1000):
            with self.subTest(seed=seed):
                world = World(seed)
                for _ in range(80):
                    world.step()
                world.settle()
                self.assertEqual({wait.key[1] for wait in world.waits} & world.leader.ended, set())
                world.leader.ended = set(RUNS)
                world.settle()
                self.assertEqual((world.waits, world.client.waits()), ([], []))


if __name__ == "__main__":
    main()
