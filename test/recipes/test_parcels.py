#!/usr/bin/python3
"""The example configs/parcels, as real processes: one centre dies, one sleeps through its session,
one is a plain ZooKeeper client; every parcel is delivered once, and everything can be explained."""

import collections
import os
import pathlib
import re
import signal
import subprocess

from kazoo import exceptions as errors

from support.case import main
from support.kazoo_case import KazooCase
from support.ports import free_port
from support.servers import ROOT, Troupe, wait_until

EXAMPLE = ROOT / "configs" / "parcels"
PROGRAM = os.environ.get("PARCELS_PROGRAM", str(ROOT / "build" / "release" / "bin" / "parcels"))
PARCELS, SLOTS, MS = 200, 60, 25
CENTRES = ("north", "south", "east", "west")
TASK = re.compile(r"^task (\S+) (\S+) (\S+) ready=\d+ attempts=(\d+)$")
ATTEMPT = re.compile(r"^attempt (\S+) (\d+) fence=(\d+) worker=(\S+) assigned=(\d+) .* (\S+)"
                     r" chosen=\"([^\"]*)\"$")


class Process:
    """One of the example's programs, with what it has said so far."""

    def __init__(self, case, name, *command):
        self._path = pathlib.Path(case.server.log_path.parent) / f"{name}.txt"
        with open(self._path, "wb") as out:
            self.popen = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=out,
                                          stderr=subprocess.STDOUT)
        case.addCleanup(self.end)

    def end(self):
        if self.popen.poll() is None:
            self.popen.kill()
        self.popen.wait()

    def said(self):
        return self._path.read_text("utf-8", "replace")

    def lines(self, word):
        """The names after `word` in its lines."""
        return [line.split()[2] for line in self.said().splitlines()
                if len(line.split()) == 3 and line.split()[1] == word]


def best_objective(importances, centres, slots):
    """Σ importance × load for unit weights: the most important parcels take the least load."""
    loads = sorted(load for load in range(slots) for _ in range(centres))
    return sum(i * load for i, load in zip(sorted(importances, reverse=True), loads))


class Example(KazooCase):
    """A server of the configuration `config`, and the example's programs."""

    config = EXAMPLE / "parcels.yaml"

    @classmethod
    def setUpClass(cls):
        cls.native = free_port()
        cls.server = Troupe(config=str(cls.config), options={
            "native.listen": f"127.0.0.1:{cls.native}"}).start()
        cls.address = cls.server.address

    def depot(self, parcels):
        return Process(self, "depot", PROGRAM, f"127.0.0.1:{self.native}", "depot", str(parcels))

    def centre(self, name, couriers=SLOTS, ms=MS, load=0):
        """Starts a centre, and waits until the scheduler knows it."""
        zk = self.client()
        wait_until(lambda: zk.exists("/tasks/asked"), "the scheduler")
        if name == "west":
            command = [EXAMPLE / "plain_centre.py", self.server.hosts, name, couriers, ms]
        else:
            command = [PROGRAM, f"127.0.0.1:{self.native}", "centre", name, couriers, ms, load]
        process = Process(self, name, *map(str, command))
        wait_until(lambda: zk.exists(f"/tasks/inbox/{name}"), f"the centre {name}")
        return process

    def await_success(self, depot):
        wait_until(lambda: depot.popen.poll() is not None, "the end of the run", 60)
        self.assertEqual(depot.popen.returncode, 0, depot.said()[-2000:])


class PlainClientsOnly(Example):
    """The ready configuration, with a worker that knows nothing but ZooKeeper."""

    config = ROOT / "configs" / "scheduler.yaml"

    def test_a_run(self):
        zk = self.client()
        west = self.centre("west")
        self.await_success(self.depot(20))
        self.assertEqual(sorted(west.lines("delivered")),
                         sorted(f"parcels.k-today.p{i}" for i in range(20)))
        self.assertEqual(zk.get_children("/tasks/inbox/west"), [])

    def test_what_is_not_theirs(self):
        zk = self.client()
        wait_until(lambda: zk.exists("/tasks/asked"), "the scheduler")
        for path in ("/tasks/jobs/mine", "/tasks/workers/me", "/tasks/inbox/me"):
            with self.assertRaises(errors.NoAuthError):
                zk.create(path, b"")
        with self.assertRaises(errors.NoAuthError):
            zk.delete("/tasks/ready")
        line = wait_until(lambda: next((line for line in self.server.log_tail(500).splitlines()
                                        if "/tasks/jobs/mine belongs" in line), None), "the log")
        self.assertIn(f"0x{zk.client_id[0]:x}", line)


class Priority(Example):

    def test_one_courier_delivers_the_urgent_parcels_first(self):
        north = self.centre("north", couriers=1, ms=0)
        self.await_success(self.depot(9))
        self.assertEqual([int(name[1:]) % 3 for name in north.lines("delivered")],
                         [2, 2, 2, 1, 1, 1, 0, 0, 0])


class Load(Example):

    def test_a_loaded_centre_gets_nothing_while_another_has_room(self):
        north, south = self.centre("north", load=50), self.centre("south")
        depot = self.depot(20)
        self.await_success(depot)
        self.assertEqual((len(north.lines("delivered")), len(south.lines("delivered"))), (0, 20))
        self.assertIn("\nsouth: 20 delivered, 0 lost\n", depot.said())


class Parcels(Example):

    def test_parcels(self):
        """The couriers of north and south never arrive, so both centres fail with parcels."""
        zk = self.client()
        north, south = (self.centre(name, ms=3_600_000) for name in ("north", "south"))
        east, west = self.centre("east"), self.centre("west")
        depot = self.depot(PARCELS)
        for name in ("north", "south"):
            wait_until(lambda name=name: self.inbox(zk, name), f"parcels at {name}")
        north.popen.send_signal(signal.SIGKILL)
        south.popen.send_signal(signal.SIGSTOP)
        self.await_success(depot)

        delivered = east.lines("delivered") + [name.split(".")[-1]
                                               for name in west.lines("delivered")]
        self.assertEqual(set(delivered), {f"p{i}" for i in range(PARCELS)})
        for name in ("north", "south"):
            self.assertRegex(depot.said(), rf"\n{name}: 0 delivered, [1-9]\d* lost\n")
        self.check_history(depot.said())

        self.assertIsNone(zk.exists("/tasks/workers/south"))
        south.popen.send_signal(signal.SIGCONT)
        wait_until(lambda: zk.exists("/tasks/workers/south"), "the resumed centre to register")

    @staticmethod
    def inbox(zk, name):
        try:
            return zk.get_children(f"/tasks/inbox/{name}")
        except errors.NoNodeError:  # nothing is given to it
            return []

    def check_history(self, text):
        """Every parcel succeeded, with a reason for the centre of each attempt, under one fence
        after the other; and the first assignment was as good as the best one."""
        tasks, attempts = {}, collections.defaultdict(list)
        for line in text.splitlines():
            if task := TASK.match(line):
                tasks[task[1]] = task
            elif attempt := ATTEMPT.match(line):
                attempts[attempt[1]].append(attempt)
        self.assertEqual(len(tasks), PARCELS)
        self.assertEqual({task[2] for task in tasks.values()}, {"SUCCEEDED"})
        objective, importances = 0, []
        for name, task in tasks.items():
            own = attempts[name]
            self.assertEqual(len(own), int(task[4]), name)
            self.assertEqual([int(one[3]) for one in own], list(range(1, len(own) + 1)))
            self.assertEqual([one[6] for one in own].count("completed"), 1)
            for one in own:
                self.assertTrue(one[7].startswith(f"{one[4]}: "), one[0])
            objective += int(own[0][7].split("; ")[0].split(": ")[1])
            importances.append(100 * (1 + int(name[1:]) % 3))
        best = best_objective(importances, len(CENTRES), SLOTS)
        self.assertLessEqual(objective, 1.05 * best)
        self.assertTrue(any(len(own) > 1 for own in attempts.values()))


if __name__ == "__main__":
    main()
