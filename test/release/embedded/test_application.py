#!/usr/bin/python3
"""Three processes of the program in application/, which links its recipes and has no HTTP port.

BOX_OFFICE is that program in this build. TROUPE_RECORDS is the size of the migration.
"""

import collections
import concurrent.futures
import contextlib
import itertools
import json
import os
import random
import re
import shutil
import subprocess
import threading
import time

from support.case import main
from support.ports import free_port
from support.servers import ROOT, troupe_program, wait_until
from test_examples import BUILD, DEADLINE_S, ExampleCase, run

DEPLOYMENT = """troupe: 1
node: {{ id: {id}, data_dir: {folder}/data-{id} }}
plugins: [ {plugins} ]
components:
  peers:     {{ type: peer.tcp, members: {{ {peers} }} }}
  log:       {{ type: storage.wal, first_segment_bytes: 1MiB, segment_bytes: 16MiB }}
  tree:      {{ type: tree.znode }}
  election:  {{ type: election.fast }}
  broadcast: {{ type: broadcast.zab }}
  sessions:  {{ type: session.replicated }}
  local:     {{ type: gateway.local }}
  native:    {{ type: gateway.rpc, listen: "{address}" }}
  second:    {{ type: gateway.rpc, listen: "127.0.0.1:0" }}
"""


class ProcessEnded(Exception):
    """The caller has ended with its process."""


class Process:

    def __init__(self, program, file, log, environment):
        self.log, self.stderr = log, log.with_suffix(".err")
        self.announced = {}  # The last `role`, `health` and `locale`.
        self._pending, self._ids, self._sending = {}, itertools.count(), threading.Lock()
        with open(self.stderr, "wb") as stderr:
            self._process = subprocess.Popen(
                [program, file, log], env=environment, stdin=subprocess.PIPE,
                stdout=subprocess.PIPE, stderr=stderr, encoding="utf-8", bufsize=1)
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self):
        for line in self._process.stdout:
            key, text = line.rstrip("\n").split(" ", 1)
            if not key.isdigit():
                self.announced[key] = text
            elif text.startswith("ok "):
                self._pending.pop(key).set_result(text[3:])
            else:
                self._pending.pop(key).set_exception(AssertionError(text))
        self._close_input()
        for answer in self._pending.values():
            answer.set_exception(ProcessEnded())

    def _close_input(self):
        with self._sending, contextlib.suppress(BrokenPipeError):
            self._process.stdin.close()

    def send(self, request, **parameters):
        answer, key = concurrent.futures.Future(), str(next(self._ids))
        with self._sending, contextlib.suppress(BrokenPipeError):
            if self._process.stdin.closed:
                raise ProcessEnded()
            self._pending[key] = answer
            self._process.stdin.write(f"{key} {request} {json.dumps(parameters)}\n")
        return answer

    def ask(self, request, **parameters):
        return self.send(request, **parameters).result(DEADLINE_S)

    def serves(self):
        return self.announced.get("role", "none") != "none"

    def has_logged(self, event):
        return self.log.exists() and f"] {event} " in self.log.read_text("utf-8")

    def stop(self):
        self._close_input()
        self._reader.join(DEADLINE_S)
        return self._process.wait(DEADLINE_S)

    def kill(self):
        self._process.kill()
        self.stop()


class ApplicationCase(ExampleCase):
    plugins = ()

    def setUp(self):
        super().setUp()
        self.members, self.started = {}, []
        self.environment = {**os.environ, "LC_ALL": "C"}
        self.addresses = {member: f"127.0.0.1:{free_port()}" for member in (1, 2, 3)}
        peers = ", ".join(f'{member}: "127.0.0.1:{free_port()}"' for member in self.addresses)
        for member, address in self.addresses.items():
            self.file(member).write_text(
                DEPLOYMENT.format(id=member, folder=self.folder, peers=peers, address=address,
                                  plugins=", ".join(self.plugins))
                + "".join(f"  {name}: {{ type: recipe.{name}, mount: /{name}, "
                          "wires: { host: native } }\n" for name in self.plugins))

    def file(self, member):
        return self.folder / f"member-{member}.yaml"

    def start(self, member, program):
        log = self.folder / f"start-{len(self.started)}.log"
        process = Process(program, self.file(member), log, self.environment)
        self.addCleanup(process.kill)
        self.members[member] = process
        self.started.append(process)
        return process

    def troupe(self, *words):
        return run(troupe_program(), "--server", ",".join(self.addresses.values()), *words)

    def recipes(self):
        listed = json.loads(self.troupe("--json", "recipe", "list"))["recipes"]
        return {recipe["mount"]: recipe for recipe in listed}

    def await_health(self):
        """The machine's disk may be slow or nearly full."""
        wait_until(lambda: all(
            re.fullmatch(r"serving( disk_\w+)*", process.announced.get("health", ""))
            for process in self.members.values()), "no findings", DEADLINE_S)

    def stop_all(self):
        for process in self.members.values():
            self.assertEqual(process.stop(), 0)
            self.assertTrue(process.has_logged("stopped"))
            self.assertEqual(process.announced["health"], "stopped")
        for process in self.started:
            self.assertEqual(process.stderr.read_text("utf-8"), "")


class Linked(ApplicationCase):
    plugins = ("barrier", "sync")

    def test_an_application_operates_its_members_and_calls_their_linked_recipes(self):
        # The search finds these first, so a member that loads a library cannot start.
        for name in self.plugins:
            (self.folder / f"libtroupe_{name}.so").touch()
        self.environment["TROUPE_PLUGIN_PATH"] = str(self.folder)
        first = self.start(1, os.environ["BOX_OFFICE"])
        wait_until(lambda: first.has_logged("ready"), "the first member", DEADLINE_S)
        self.assertRegex(first.ask("health"), "^starting .*not_serving")
        self.assertFalse(first.serves())

        for member in (2, 3):
            self.start(member, os.environ["BOX_OFFICE"])
        self.await_health()
        self.assertEqual(sorted(process.announced["role"] for process in self.members.values()),
                         ["follower", "follower", "leader"])
        self.assertEqual(first.ask("barrier join", group="a", member="b"), '{"size":1}')
        # The second gateway, which hosts no recipe, must not keep calls from the leader.
        for member, process in self.members.items():
            self.assertEqual(json.loads(process.ask("sync add", name="n"))["value"], member)
        self.assertIn("0.1.0", json.dumps(self.recipes()["/barrier"]))
        self.assertRegex(first.ask("metrics"), r'_bucket\{[^}]*le="\+Inf"\} [1-9]')
        self.assertRegex(self.troupe("doctor", "--ignore", "disk"), "^OK")
        self.troupe("reload")
        self.troupe("backup", "save", self.folder / "backup")
        self.stop_all()

        # The program `troupe` has no such plugin.
        self.file(1).write_text(self.file(1).read_text().replace("barrier", "seats"))
        shutil.rmtree(self.folder / "data-1")
        run(troupe_program(), "backup", "restore", self.folder / "backup", "--config", self.file(1))


class SecondRelease(ApplicationCase):
    plugins = ("shows",)
    records = int(os.environ.get("TROUPE_RECORDS", "100000"))
    seats = 1_234_567

    def build(self, release):
        """Returns a copy of the program, which has no plugin library beside it."""
        source = self.folder / "application"
        shutil.copytree(ROOT / "test/release/embedded/application", source, dirs_exist_ok=True)
        shutil.copytree(ROOT / "configs/shows" / release, source / "shows", dirs_exist_ok=True,
                        copy_function=shutil.copy)
        run("cmake", "-G", "Ninja", "-S", source, "-B", source / "build",
            f"-DCMAKE_PREFIX_PATH={self.folder}/prefix",
            "-DCMAKE_CXX_FLAGS=-Wall -Wextra -Werror -D_GLIBCXX_ASSERTIONS")
        run("cmake", "--build", source / "build", "--parallel", "1", "--target", "box_office")
        run(self.folder / "prefix/bin/troupe", "check", self.file(1),
            "--plugin-path", source / "build/plugins")
        return shutil.copy(source / "build/box_office", self.folder / release)

    def call_for_each_show(self, method, parameters_of):
        for first in range(0, self.records, 3000):
            answers = [self.members[show % 3 + 1].send(f"shows {method}", show=f"s{show}",
                                                       **parameters_of(show))
                       for show in range(first, min(first + 3000, self.records))]
            yield from (json.loads(answer.result(DEADLINE_S)) for answer in answers)

    def keep_calling(self, member, done):
        """Returns how often it has booked each show: certainly, and as its process ended."""
        booked, unknown = collections.Counter(), collections.Counter()
        while not done.wait(0.005):
            process, show = self.members[member], random.randrange(self.records)
            with contextlib.suppress(ProcessEnded):
                found = json.loads(process.ask("shows get", show=f"s{show}"))
                self.assertEqual(found["title"], f"Götterdämmerung {show}")
                unknown[show] += 1
                process.ask("shows book", show=f"s{show}", seats=1)
                unknown[show] -= 1
                booked[show] += 1
        return booked, unknown

    def member_that_logged(self, event):
        return wait_until(lambda: [member for member, process in self.members.items()
                                   if process.has_logged(event)], event, 300)[0]

    def upgrade_with_leader_kill(self, program):
        for member in (1, 2, 3):
            wait_until(lambda: all(process.serves() for process in self.members.values()),
                       "all members to serve", DEADLINE_S)
            self.assertEqual(self.recipes()["/shows"]["data_version"]["stored"], 1)
            self.assertEqual(self.members[member].stop(), 0)
            self.start(member, program)
        leader = self.member_that_logged("recipe_upgrade_started")
        began = time.monotonic()
        self.members[leader].ask("shows setPrice", show="s0", price=4500)
        self.members[leader].kill()
        self.assertFalse(self.members[leader].has_logged("recipe_upgrade_finished"),
                         "the kill came too late; raise TROUPE_RECORDS")
        self.member_that_logged("recipe_upgrade_finished")
        print(f"migrated {self.records} records in {time.monotonic() - began:.1f} s")
        self.start(leader, program)
        self.await_health()

    def test_a_rolling_upgrade_migrates_all_records_through_a_leader_kill(self):
        run("cmake", "--install", BUILD, "--prefix", self.folder / "prefix")
        first, second = self.build("v1"), self.build("v2")
        run("localedef", "-i", "de_DE", "-f", "UTF-8", self.folder / "de_DE.UTF-8")
        self.environment.update(LOCPATH=str(self.folder), LC_ALL="de_DE.UTF-8")
        for member in (1, 2, 3):
            self.start(member, first)
        self.await_health()
        self.assertEqual(self.members[1].announced["locale"], "0,500000")
        list(self.call_for_each_show(
            "add", lambda show: {"title": f"Götterdämmerung {show}", "seats": self.seats}))

        done = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            callers = [pool.submit(self.keep_calling, member, done) for member in self.members]
            try:
                self.upgrade_with_leader_kill(second)
            finally:
                done.set()
        booked, unknown = (sum(counts, collections.Counter())
                           for counts in zip(*(caller.result() for caller in callers)))
        print(f"{booked.total()} bookings during the upgrade")
        self.assertTrue(booked)
        self.assertEqual(self.recipes()["/shows"]["data_version"]["stored"], 2)
        for show, found in enumerate(self.call_for_each_show("get", lambda show: {})):
            self.assertEqual(found["title"], f"Götterdämmerung {show}")
            self.assertEqual(found["price"], 4500 if show == 0 else 0)
            self.assertIn(self.seats - found["free"] - booked[show], range(unknown[show] + 1))
        self.stop_all()


if __name__ == "__main__":
    main()
