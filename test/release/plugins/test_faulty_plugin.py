#!/usr/bin/python3
"""The life of a faulty plugin in a running ensemble, with an installation of TROUPE_BUILD.

The plugin of test/recipes/unstable is built outside the tree and added with `troupe reload`. Its
handlers stall, crash and loop while Curator holds a lock. A fixed version then replaces it.
"""

import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import unittest
import uuid

from support import pki
from support.api import Api
from support.case import main
from support.curator import CuratorLock, curator_installed
from support.ensemble import Ensemble
from support.servers import ROOT, wait_until
from test_install import configure, install, run

DEADLINE_S = 60
LIBRARY = "libtroupe_unstable.so"
FAULTY, FIXED = "1.0.0", "1.0.1"
LOCK = "/troupe/locks/held"
# The stall is longer than the other members wait for a leader, and shorter than the watchdog.
STALL, WATCHDOG = "stall-2400", "3s"
REFUSED = (423, "quarantined")
HANDLERS = {"call": "run", "timer": "alarm"}
FAULTS = ((STALL, "recipe_slow"), ("divide", "recipe_crashed"), ("loop", "decision_hangs"))

# Only faults.cpp depends on the version.
PROJECT = """
cmake_minimum_required(VERSION 4.4)
project(unstable LANGUAGES CXX)
find_package(Troupe REQUIRED)
set(folder test/recipes/unstable)
troupe_add_plugin(unstable SOURCES ${folder}/handlers.cpp ${folder}/faults.cpp
                  SCHEMAS "${TROUPE_SCHEMA_DIR}/recipe.capnp" ${folder}/unstable.capnp)
set_source_files_properties(${folder}/faults.cpp PROPERTIES
                            COMPILE_DEFINITIONS "UNSTABLE_VERSION=\\"${VERSION}\\"")
"""


def answered(request):
    """Repeats a request that meets an election. A busy machine can cause one at any time."""
    def attempt():
        answer = request()
        return None if answer.status in {503, 504} else answer
    return wait_until(attempt, "a leader's answer", DEADLINE_S, poll_s=0.1)


@unittest.skipUnless(curator_installed(), "libcurator-recipes-java or javac is not installed")
class FaultyPlugin(unittest.TestCase):

    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.work = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        prefix, source = cls.work / "prefix", cls.work / "author"
        install(os.environ["TROUPE_BUILD"], prefix)
        cls.program = prefix / "bin" / "troupe"
        shutil.copytree(ROOT / "test/recipes/unstable", source / "test/recipes/unstable")
        (source / "CMakeLists.txt").write_text(PROJECT)
        for version in (FAULTY, FIXED):
            build = configure(source, prefix, f"-DVERSION={version}")
            run("cmake", "--build", build)
            shutil.copy(build / "plugins" / LIBRARY, cls.work / version)

    def test_with_plain_links(self):
        self.live_through_faults(["peers.secret=a-secret-that-all-members-share"])

    def test_with_tls_links(self):
        authority = pki.Authority(self.work, "ca")
        member = authority.issue("member")
        self.live_through_faults(["peers.tls=required", f"peers.tls_certificate={member.pem}",
                                  f"peers.tls_key={member.key_file}",
                                  f"peers.tls_ca={authority.pem}"])

    def live_through_faults(self, link_settings):
        self.start_ensemble(link_settings)
        try:
            self.add_plugin()
            for kind in HANDLERS:
                for fault, event in FAULTS:
                    self.survive(kind, fault, event)
            self.check_quarantine()
            self.roll_out_fix()
            self.check_recovery()
        except AssertionError as error:
            error.add_note(self.ensemble.tails())
            raise

    # ------------------------------------------------------------------ steps

    def start_ensemble(self, link_settings):
        self.ensemble = Ensemble(settings=[*link_settings, f"tree.decision_watchdog={WATCHDOG}"])
        self.addCleanup(self.ensemble.remove)
        self.harmless_timers = 0
        self.members = sorted(self.ensemble.ports)
        self.plugins = pathlib.Path(self.ensemble.folder, "plugins")
        self.plugins.mkdir()
        for member in self.members:
            self.ensemble.programs[member] = self.program
            self.ensemble.environment[member] = {"TROUPE_PLUGIN_PATH": str(self.plugins)}
            self.ensemble.members[member].launcher = ["prlimit", "--core=0"]
        self.ensemble.start_all()
        self.curator = self.enterContext(
            CuratorLock(self.ensemble.hosts, LOCK, self.ensemble.folder))
        self.holder = self.curator.ask("acquire")

    def add_plugin(self):
        shutil.copyfile(self.work / FAULTY, self.plugins / LIBRARY)
        file = self.ensemble.files[1]
        file.write_text(file.read_text().replace("plugins: [", "plugins: [ unstable,")
                        + "  orders: { type: recipe.unstable, mount: /orders }\n")
        for member in self.members:
            self.assertEqual(self.reload(member),
                             (0, {("added", "plugin unstable"), ("added", "orders")}))
        self.assert_serving(self.members)
        self.assertEqual(self.call(1, "run", fault="none").ok().json, {"runs": 1})

    def survive(self, kind, fault, event):
        """Provokes one fault through a follower, and brings its victim back."""
        print(f"{fault} in a {kind}", flush=True)
        leader = self.ensemble.wait()
        follower = min(set(self.members) - {leader})
        begins = {member: len(self.log(member)) for member in self.members}

        def members_that_logged(events):
            line = (f" (?:{events}) plugin=unstable version={FAULTY} .*mount=/orders "
                    f"kind={kind} handler={HANDLERS[kind]} ")
            return [member for member, begin in begins.items()
                    if re.search(line, self.log(member)[begin:])]

        if kind == "timer":
            self.call(follower, "arm", fault=fault, delay_ms=300).ok()
        else:
            answer = self.call(follower, "run", fault=fault)
            # A stalled leader may still commit, if the others are too busy to replace it.
            if fault != STALL or answer.status != 200:
                self.assertEqual(answer.outcome, REFUSED)
        victim = wait_until(lambda: members_that_logged(event), event, DEADLINE_S)[0]
        if fault != STALL:
            self.assertEqual(self.ensemble.wait_for_end(victim),
                             -signal.SIGFPE if fault == "divide" else -signal.SIGABRT)
        survivors = [member for member in self.members if member != victim]
        self.assert_serving(survivors)
        if fault != STALL:
            self.assertEqual(self.quarantines(survivors[0]).get(HANDLERS[kind]),
                             "suspended" if fault == "divide" else "quarantined")
            since_notice = self.log(survivors[0]).rpartition(" recipe_fault_received ")[2]
            self.assertNotRegex(since_notice, f" quarantine_ended .* handler={HANDLERS[kind]} ")
        if fault != STALL and kind == "call":
            for member in survivors:
                self.assertEqual(self.call(member, "run", fault=fault).outcome, REFUSED)

        self.ensemble.start_all()
        self.assert_serving(self.members)
        if fault != "loop":
            self.wait_until_handler_works(kind, follower)
        self.assertEqual(members_that_logged("recipe_slow|recipe_crashed|decision_hangs"), [victim])

    def wait_until_handler_works(self, kind, member):
        """Timers fire in order, so a harmless one also shows that the faulty one is parked."""
        if kind == "call":
            wait_until(lambda: self.call(member, "run", fault="none").status == 200,
                       "the method to serve again", DEADLINE_S, poll_s=0.1)
            return
        timer = self.call(member, "arm", fault="none").ok().json["timer"]
        self.harmless_timers += 1
        wait_until(lambda: self.alarms(member) >= self.harmless_timers, f"the timer {timer}",
                   DEADLINE_S, poll_s=0.1)

    def check_quarantine(self):
        """Each handler has ended two members, and stays off although all members are back."""
        for member in self.members:
            self.assertEqual(self.quarantines(member),
                             {"run": "quarantined", "alarm": "quarantined"})
        self.assertEqual(self.call(1, "run", fault="none").outcome, REFUSED)
        doctor = self.troupe(1, "doctor")
        self.assertNotEqual(doctor.returncode, 0)
        self.assertIn("the method run of /orders is quarantined", doctor.stdout)

    def roll_out_fix(self):
        shutil.copyfile(self.work / FIXED, self.plugins / LIBRARY)  # In place, as `cp` does.
        self.assert_serving(self.members)
        leader = self.ensemble.wait()
        for member in sorted(self.members, key=lambda one: one == leader):
            self.assertEqual(self.reload(member), (1, {("needs_restart", "plugin unstable")}))
            self.assertEqual(self.version(member), FAULTY)
            self.assertEqual(self.ensemble.end(member, signal.SIGTERM), 0)
            self.ensemble.start_all()
            self.assert_serving(self.members)
            self.assertEqual(self.version(member), FIXED)

    def check_recovery(self):
        for member in self.members:
            self.assertEqual(self.quarantines(member), {})
            self.call(member, "run", fault="divide").ok()
        timers = len(FAULTS) + self.harmless_timers
        wait_until(lambda: self.alarms(1) >= timers, "the parked timers", DEADLINE_S)
        self.assert_serving(self.members)
        self.assertEqual(self.alarms(1), timers)
        self.curator.ask("release")
        self.try_lock(1).ok()

    # ------------------------------------------------------------------ observations

    def assert_serving(self, members):
        """The members run, Curator has its lock, and the other recipes and methods work."""
        self.ensemble.wait(*members)
        self.assertEqual(self.curator.ask("status"), self.holder)
        member = members[0]
        self.assertEqual(self.try_lock(member).outcome, (409, "busy"))
        self.post(member, "queues", "put", queue="mail", data="hello").ok()
        self.call(member, "other", fault="none").ok()
        self.assertEqual(self.ensemble.ended(), [])

    def post(self, member, component, method, in_session=False, **parameters):
        api = self.api(member)
        if in_session:
            opened = answered(lambda: api.post("/sessions", {"timeout_ms": 30_000}))
            api = api.with_headers({"Troupe-Session": opened.ok().json["token"]})
        keyed = api.with_key(uuid.uuid4())
        return answered(lambda: keyed.call(component, method, **parameters))

    def call(self, member, method, **parameters):
        return self.post(member, "orders", method, **parameters)

    def try_lock(self, member):
        return self.post(member, "locks", "acquire", in_session=True, locks=[{"path": LOCK}],
                         owner="a")

    def api(self, member):
        return Api(self.ensemble.members[member].http_port)

    def alarms(self, member):
        answer = answered(lambda: self.api(member).get("/tree/orders/alarm?children"))
        return 0 if answer.status == 404 else len(answer.ok().json["children"])

    def quarantines(self, member):
        """The states of whole handlers, without those of single calls and timers."""
        answer = answered(lambda: self.api(member).get("/quarantines"))
        return {entry["handler"]: entry["state"]
                for entry in answer.ok().json["quarantines"]
                if entry["plugin"] == "unstable" and entry["state"] in {"suspended", "quarantined"}}

    def version(self, member):
        return self.ensemble.http(member).json("/status")["plugins"]["unstable"]

    def log(self, member):
        return self.ensemble.members[member].log()

    def troupe(self, member, *words):
        server = f"127.0.0.1:{self.ensemble.native_ports[member]}"
        return subprocess.run([self.program, "--server", server, *words], capture_output=True,
                              text=True, timeout=DEADLINE_S, check=False)

    def reload(self, member):
        """Returns the exit code and the changes."""
        done = self.troupe(member, "reload", "--json")
        self.assertTrue(done.stdout, done.stderr)
        return done.returncode, {(change["change"], change["subject"])
                                 for change in json.loads(done.stdout)["changes"]}


if __name__ == "__main__":
    os.environ.pop("TROUPE_PLUGIN_PATH", None)
    main()
