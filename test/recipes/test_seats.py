#!/usr/bin/python3
"""The example plugin seats on three members, with access control and a team's token."""

import collections
import dataclasses
import http.client
import json
import pathlib
import unittest
import uuid
from typing import Any

from support.access import Access
from support.api import Api, Response
from support.case import main
from support.ensemble import Ensemble
from support.secure import run_troupe
from support.servers import ROOT, wait_until

MOUNT = "/troupe/seats"
POOL = "billing-hall"
OTHER_POOL = "billing-stalls"
QUEUE = "billing-expiries"
JOB = "billing-refund"
CAPACITY = 3
CALLERS = 50
LONG_MS = 250_000


@dataclasses.dataclass
class Caller:
    number: int
    count: int
    fate: str  # "releases", "expires", "cancels" or "times out"
    connection: http.client.HTTPConnection

    def response(self) -> Response:
        """Raises TimeoutError if the call keeps waiting."""
        response: Response = Api.finish(self.connection)
        return response


def plan(number: int) -> tuple[int, str]:
    """Returns a caller's count and fate. A caller that cancels follows one that keeps a seat, and
    asks for all, so it is always first in line for a while."""
    return [(1, "releases"), (2, "expires"), (1, "times out"), (1, "releases"),
            (CAPACITY, "cancels"), (1, "expires"), (CAPACITY, "releases"), (1, "releases"),
            (2, "releases"), (CAPACITY, "expires")][number % 10]


class Seats(unittest.TestCase):

    def setUp(self) -> None:
        self.ensemble = Ensemble()
        self.addCleanup(self.ensemble.remove)
        file = self.ensemble.files[1]
        file.write_text(file.read_text().replace("plugins: [", "plugins: [ seats,")
                        + f"  seats: {{ type: recipe.seats, mount: {MOUNT}, queue: {QUEUE}, "
                        f"job: {JOB} }}\n")
        self.leader = self.ensemble.start_all()
        self.followers = [number for number in self.ensemble.ports if number != self.leader]
        self.access = Access({number: (member.native_port, member.http_port)
                              for number, member in self.ensemble.members.items()})
        self.access.enable()
        self.ensemble.token = self.access.admin
        teams = pathlib.Path(self.ensemble.folder, "teams.yaml")
        teams.write_text("teams: { billing: { quota: 16MiB }, search: {} }\n")
        self.access.troupe("auth", "apply", teams)
        self.token = self.access.troupe("token", "create", "billing").stdout.strip()
        self.access.sync()
        self.api = self.access.api(self.token, self.followers[0])
        self.call("tasks", "define_job", job={"name": JOB, "tasks": [{"name": "refund"}]})
        for pool in (POOL, OTHER_POOL):
            self.call("seats", "open", pool=pool, capacity=CAPACITY)

    def call(self, component: str, method: str, **parameters: Any) -> Any:
        return self.api.call(component, method, **parameters).ok().json

    def hold(self, count: int, pool: str = POOL, ttl_ms: int = LONG_MS) -> str:
        hold: str = self.call("seats", "hold", pool=pool, count=count, ttl_ms=ttl_ms)["hold"]
        return hold

    def metric(self, name: str, **labels: str) -> float:
        """Returns the leader's value for the mount."""
        wanted = {"mount": MOUNT, **labels}.items()
        _, _, samples = self.ensemble.http(self.leader).metrics().get(name, ("", "", {}))
        return float(sum(value for (_, found), value in samples.items() if wanted <= set(found)))

    def wait_for_line(self, length: int) -> None:
        wait_until(lambda: self.metric("troupe_recipe_calls_open") == length,
                   f"{length} waiting calls at the leader")

    def arrive(self, number: int, count: int, fate: str) -> Caller:
        """Starts a call at a follower, and returns when the leader has it."""
        before = self.metric("troupe_recipe_calls_total", method="hold")
        api = self.access.api(self.token, self.followers[number % 2]).with_key(uuid.uuid4())
        connection = api.start("POST", "/recipes/seats/hold", {
            "pool": POOL, "count": count, "ttl_ms": 1 if fate == "expires" else LONG_MS,
            "wait_ms": 1000 if fate == "times out" else LONG_MS})
        self.addCleanup(connection.close)
        wait_until(lambda: self.metric("troupe_recipe_calls_total", method="hold") > before,
                   f"the call of caller {number}", poll_s=0.002)
        return Caller(number, count, fate, connection)

    def change_leader(self, waiting: int) -> None:
        """The first leader has no callers, so it can be killed. Later ones hand over."""
        old = self.leader
        if old in self.followers:
            heir = next(number for number in self.ensemble.ports if number not in self.followers)
            self.access.troupe("member", "transfer-leader", heir, member=old)
        else:
            self.ensemble.end(old)
            self.ensemble.wait()
        self.leader = self.ensemble.start_all()
        self.assertNotEqual(self.leader, old)
        self.wait_for_line(waiting)

    def assert_announced_once(self, holds: list[str]) -> None:
        def runs() -> list[str]:
            return sorted(run["run"] for run in self.call("tasks", "list_runs", job=JOB)["runs"])
        wait_until(lambda: len(runs()) >= len(holds), "a run for each expiry")
        self.assertEqual(runs(), [f"k-{hold}" for hold in holds])
        messages = self.call("queues", "peek", queue=QUEUE, max=100)["messages"]
        self.assertEqual(sorted(json.loads(message["data"])["hold"] for message in messages), holds)

    def form_line(self) -> tuple[collections.deque[Caller], list[tuple[str, int]]]:
        """Returns the waiting callers, and the ids and counts of the holds that fill the pool."""
        held = [(self.hold(CAPACITY - 1), CAPACITY - 1)]
        first = self.arrive(0, CAPACITY, "times out")
        second = self.arrive(1, 1, "releases")
        self.assertEqual(first.response().outcome, (409, "sold_out"))
        held.append((second.response().ok().json["hold"], 1))  # No znode's change has woken it.
        callers = [self.arrive(number, *plan(number)) for number in range(CALLERS)]
        for caller in callers:
            if caller.fate == "times out":
                self.assertEqual(caller.response().outcome, (409, "sold_out"))
        return collections.deque(caller for caller in callers if caller.fate != "times out"), held

    def test_callers_get_seats_in_their_order(self) -> None:
        line, held = self.form_line()
        self.wait_for_line(len(line))
        granted, expired = [], []
        changes_before = [0, 17, 37]  # These callers are first in line at a leader change.
        while line:
            caller = line[0]
            free = CAPACITY - sum(count for _, count in held)
            if caller.count <= free:
                line.popleft()
                hold = caller.response().ok().json["hold"]
                granted.append(hold)
                if caller.fate == "expires":
                    expired.append(hold)
                else:
                    held.append((hold, caller.count))
                continue
            self.wait_for_line(len(line))
            if caller.number in changes_before:
                changes_before.remove(caller.number)
                self.assertEqual(free, 0)  # Else a call could overtake one that is on its way.
                expired.append(self.hold(1, OTHER_POOL, ttl_ms=50))
                self.change_leader(len(line))
            elif caller.fate == "cancels":
                newcomer = self.api.call("seats", "hold", pool=POOL)
                self.assertEqual(newcomer.outcome, (409, "sold_out"))
                line.popleft().connection.close()
            else:
                self.call("seats", "release", pool=POOL, hold=held.pop(0)[0])
        self.assertEqual(changes_before, [])
        self.assertEqual(granted, sorted(set(granted)))  # An id is the zxid of the grant.
        self.assertEqual(len(granted), CALLERS * 8 // 10)
        self.assertEqual(self.api.call("seats", "hold", pool="search-hall").outcome[0], 403)
        self.assert_announced_once(sorted(expired))
        listed = self.call("seats", "list", pool=POOL)["holds"]
        self.assertEqual([(hold["hold"], hold["count"]) for hold in listed], held)


class Check(unittest.TestCase):

    def test_an_option_that_names_no_mount_is_reported(self) -> None:
        file = ROOT / "plugins/seats/seats.yaml"
        self.assertEqual(run_troupe("check", file).stderr, "")
        self.assertRegex(run_troupe("check", file, "--set", "seats.tasks=/jobs").stderr,
                         '(?s)seats.tasks is "/jobs", which is not the mount of a recipe.scheduler'
                         '.*set tasks to "/troupe/tasks"')


if __name__ == "__main__":
    main()
