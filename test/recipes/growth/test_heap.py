#!/usr/bin/python3
"""Once its bounded tables are full, a member's heap must not grow with further work.

Three members run mix.txt, jobs and watches, with ever new names and sessions. heap_probe.c counts
their allocated bytes before and after TROUPE_HEAP_ROUNDS rounds, once all that expires has gone.
"""

import contextlib
import itertools
import json
import os
import pathlib
import re
import socket
import subprocess
import unittest
from collections.abc import Iterator
from http import HTTPStatus
from typing import NamedTuple

from kazoo.client import KazooClient
from test_real_members import Team, sections, settings

from support.access import Access
from support.api import Response
from support.case import main
from support.ensemble import Ensemble
from support.servers import troupe_program, wait_until

ROUNDS = int(os.environ.get("TROUPE_HEAP_ROUNDS", "300"))
WARM_UP_ROUNDS = 120
SMALL_BOUNDS = ("broadcast.keep_bytes=16KiB", "tasks.max_log_bytes=32KiB", "tasks.keep_runs=1s",
                "tree.retry_window=2s", "groups.max_groups=500", "queues.max_queues=500",
                "services.max_services=500", "sync.max_objects=500")
# A busy machine must not cause an election.
STABLE_LEADER = ("broadcast.sync_limit=30s", "peers.silence=30s")
HISTORY_POINTS = 16_384  # The storage remembers the hashes of so many transactions.


class Heap(NamedTuple):
    """Buffers keep the size of their last burst, so the total varies much more than the small
    blocks, which hold the entries of most tables."""

    total_bytes: int
    small_block_bytes: int


TOLERANCE = Heap(total_bytes=1 << 20, small_block_bytes=32 << 10)


def preload_probe(ensemble: Ensemble) -> None:
    program = pathlib.Path(troupe_program()).read_bytes()
    soname = re.search(rb"libmimalloc\.so[.\d]*", program)
    if soname is None:
        raise unittest.SkipTest("this program has a sanitizer's allocator")
    library = f"{ensemble.folder}/heap_probe.so"
    subprocess.run(["cc", "-std=gnu11", "-O1", "-shared", "-fPIC", "-pthread", "-o", library,
                    f"-Wl,-soname,{soname[0].decode()}",
                    pathlib.Path(__file__).with_name("heap_probe.c")], check=True)
    for member in ensemble.members:
        # The C library would count the free blocks in its per-thread caches as allocated.
        ensemble.environment[member] = {"LD_PRELOAD": library,
                                        "HEAP_SOCKET": f"{ensemble.folder}/heap-{member}",
                                        "GLIBC_TUNABLES": "glibc.malloc.tcache_count=0"}


class PatientTeam(Team):
    """Its history fills the quota, and fresh results and idle objects go only after seconds."""

    def run(self, step: str, name: str) -> Response:
        def attempt() -> list[Response]:
            response = Team.run(self, step, name)
            return [] if response.status == HTTPStatus.INSUFFICIENT_STORAGE else [response]
        return wait_until(attempt, f"room for {step}", poll_s=0.2)[0]


class Site:
    """The members, and one team that uses them."""

    def __init__(self, ensemble: Ensemble) -> None:
        self.ensemble = ensemble
        self.leader = ensemble.start_all()
        self.access = Access({number: (member.native_port, member.http_port)
                              for number, member in ensemble.members.items()})
        self.access.enable()
        ensemble.token = self.access.admin
        self.access.troupe("auth", "apply", "-",
                           stdin=json.dumps({"teams": {"team": {"quota": "256KiB"}}}))
        self.team = PatientTeam(self.access, "team")
        self.members = itertools.cycle(ensemble.members)
        # A followed subtree keeps its window for minutes, so all rules follow the same one.
        self.lives = [[step.replace("/${team}/${name}", "/${team}/ruled") for step in life]
                      if life[0].startswith("triggers") else life for life in sections("life")]

    @contextlib.contextmanager
    def zookeeper_client(self, member: int) -> Iterator[KazooClient]:
        client = KazooClient(self.ensemble.hosts_of(member), timeout=30,
                             auth_data=[("digest", f"team:{self.team.token}")])
        client.start(30)
        try:
            yield client
        finally:
            client.stop()
            client.close()

    def fill_history(self) -> None:
        with self.zookeeper_client(self.leader) as client:
            client.create("/team/filler")
            for _ in range(HISTORY_POINTS // 512):
                for result in [client.set_async("/team/filler", b"x") for _ in range(512)]:
                    result.get(30)

    def watch(self, member: int) -> None:
        """One watch fires, and the others end with their connections."""
        path = f"/team/{next(self.team.names)}"
        with (contextlib.closing(self.team.api.watch("/team?recursive")) as stream,
              self.zookeeper_client(member) as client):
            client.exists(path, watch=lambda _: None)
            client.create(path, ephemeral=True)
            client.get_children(path, watch=lambda _: None)
            client.exists(f"{path}/never", watch=lambda _: None)
            wait_until(lambda: stream.event()["data"].get("path") == path, "the stream's event")

    def use_new_job(self) -> None:
        """A new worker finishes one run of a new job, which is deleted during its second run."""
        self.team.play([
            'tasks define_job {"job": {"name": "${name}", "max_active": 1, "backlog": 9,'
            ' "tasks": [{"name": "a"}]}}',
            *('tasks start_run {"job": "${name}", "key": "%d", "tenant": "${name}"}' % key
              for key in range(4)),
            'tasks register {"worker": "${name}", "slots": 1, "jobs": ["${name}"]}',
            'tasks poll {"worker": "${name}", "wait_ms": 20000}'])
        [task] = self.team.results["poll"]["assignments"]
        job, report = task["job"], {key: task[key] for key in ("name", "attempt", "fence")}
        api = self.team.api
        api.call("tasks", "report", worker=job, reports=[{**report, "state": "succeeded"}]).ok()
        api.call("tasks", "control", action="delete_job", job=job).ok()

    def run_rounds(self, count: int) -> None:
        for number, member in zip(range(count), self.members):
            self.team.api = self.access.api(self.team.token, member).session(40_000)
            for life in self.lives:
                self.team.play(life)
            self.use_new_job()
            self.team.work(number % 10 == 0)
            self.watch(member)
            self.team.api.delete("/sessions").ok()
            if number % 10 == 0:  # The command uses the native port.
                self.access.troupe("ls", "/team", token=self.team.token, member=member)

    def is_quiet(self, member: int) -> bool:
        """Whether the retry records, the idle objects and the team's traffic counts have gone."""
        api = self.access.api(member=member)
        page = api.page("/metrics").ok().body.decode()
        return not (re.search(r"(?m)^troupe_tree_retry_bytes\S* [^0]", page)
                    or b'"team"' in api.get("/top").ok().body
                    or any(b"team-" in api.get(f"/tree/troupe/{mount}?children").ok().body
                           for mount in ("locks", "services", "groups", "sync")))

    def read_probe(self, member: int) -> Heap:
        with socket.socket(socket.AF_UNIX) as probe:
            probe.connect(self.ensemble.environment[member]["HEAP_SOCKET"])
            return Heap(*map(int, probe.recv(64).split()))

    def measure(self) -> dict[int, Heap]:
        members = self.ensemble.members
        wait_until(lambda: all(map(self.is_quiet, members)), "the expiry of all records", 120, 1)
        self.team.rotate_token()  # A change of the policy empties the tree's cache of callers.
        return {member: min(self.read_probe(member) for _ in range(50)) for member in members}


class HeapLevel(unittest.TestCase):

    def test_further_rounds_take_no_further_memory(self) -> None:
        ensemble = Ensemble(settings=[*settings(), *SMALL_BOUNDS, *STABLE_LEADER])
        self.addCleanup(ensemble.remove)
        preload_probe(ensemble)
        site = Site(ensemble)
        site.fill_history()
        site.run_rounds(WARM_UP_ROUNDS)
        before = site.measure()
        site.run_rounds(ROUNDS)
        after = site.measure()
        self.assertEqual(ensemble.leader(), site.leader, "a new leader starts with empty tables")
        for member in ensemble.members:
            role = "leader" if member == site.leader else "follower"
            print(f"member {member}, {role}: from {before[member]} to {after[member]}")
            for name, first, last, allowed in zip(Heap._fields, before[member], after[member],
                                                  TOLERANCE):
                with self.subTest(member=member, role=role, measure=name):
                    self.assertLessEqual(last - first, allowed)


if __name__ == "__main__":
    main()
