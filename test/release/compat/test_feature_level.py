#!/usr/bin/python3
"""The feature level starts at 8, rises when all members offer more, and never falls."""

import json
import pathlib
import shutil
import signal
import socket
import subprocess
import tempfile

from support import servers, wire
from support.accidents import TRIMMED_LOG
from support.api import Api
from support.case import main
from support.release import (FROZEN_0_8, HOLD_PREVIOUS_LEVEL, MIN_LEVEL, PREVIOUS_LEVEL,
                             PREVIOUS_PROGRAM, PREVIOUS_RELEASE, PROGRAM_LEVEL, marked_level,
                             upgrades_from)
from support.restores import HistoryCase

# The first bytes that member 3 of release 0.1.0 sends to member 1.
OLD_HELLO = servers.ROOT / "test/frozen/peer/hello-3-to-1-0.1.0.bin"
REFUSAL = 4  # A kind of frame.
CREATE = {"operations": [{"op": "create", "path": "/keyed-", "sequential": True}]}
WITHOUT_RECIPES = """troupe: 1
node: { id: 1, data_dir: ./data }
components:
  log: { type: storage.wal }
  tree: { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions: { type: session.replicated }
  clients: { type: gateway.zookeeper }
"""


def run(program, *words):
    return subprocess.run([program, *map(str, words)], capture_output=True, text=True, check=False,
                          timeout=60)


def contents(directory):
    return {path: path.is_file() and path.read_bytes() for path in directory.rglob("*")}


class LevelCase(HistoryCase):

    @staticmethod
    def ask(ensemble, number, *words):
        address = f"127.0.0.1:{ensemble.native_ports[number]}"
        return json.loads(
            run(servers.troupe_program(), "--server", address, "--json", *words).stdout)

    @staticmethod
    def restart(ensemble, number, settings=(), program=None):
        if number in ensemble.running:
            ensemble.end(number, signal.SIGTERM)
        ensemble.settings = list(settings)
        ensemble.programs[number] = program or servers.troupe_program()
        ensemble.start(number)

    def expect_level(self, ensemble, level):
        """Opens no session, so it also shows that the level needs no client's write."""
        upgraded = [number for number in ensemble.running
                    if ensemble.programs[number] != PREVIOUS_PROGRAM]
        servers.wait_until(lambda: all(ensemble.facts(number, "tree").get("feature_level")
                                       == str(level) for number in upgraded), f"level {level}")
        servers.wait_until(lambda: all(marked_level(self.directory(ensemble, number)) == level
                                       for number in ensemble.running), "the directories' marks")

    @staticmethod
    def expect_obstacle(ensemble, text):
        servers.wait_until(
            lambda: text in ensemble.facts(ensemble.wait(), "tree").get("level_obstacle", ""), text)


class Floor(LevelCase):

    def expect_start_errors(self, server):
        """The server has the data of a lower level, which a start would mark."""
        before = contents(server.data_dir)
        for option, error in (
                ("max_level=7", f"the lowest feature level is {MIN_LEVEL}.*set it to 8 or delete"
                                ".*Without it, the level rises to 9"),
                ("allow_downgrade=true", "no longer has the option allow_downgrade.*delete the")):
            with self.subTest(option):
                server.arguments = ["--set", f"broadcast.{option}"]
                server.spawn()
                self.assertEqual(server.process.wait(servers.STOP_DEADLINE_S), 2)
                self.assertRegex(server.log(), f"(?s){error}")
                self.assertEqual(contents(server.data_dir), before)

    def test_a_way_back_below_it_stops_a_single_server_before_it_writes(self):
        server = self.single()
        shutil.copytree(FROZEN_0_8 / "levels/7", server.data_dir)
        self.expect_start_errors(server)

    def test_a_way_back_below_it_stops_a_member_before_it_writes(self):
        member = self.stopped_ensemble().members[1]
        self.addCleanup(member.stop)
        shutil.copytree(FROZEN_0_8 / "ensemble/1", member.data_dir)
        self.expect_start_errors(member)

    def test_retired_options_that_ask_for_nothing_pass_silently(self):
        done = run(servers.troupe_program(), "check", servers.troupe_config("ensemble-3.yaml"),
                   "--set=broadcast.allow_downgrade=false", "--set=queues.remembered_bytes=1MiB")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertNotRegex(done.stderr, "allow_downgrade|remembered_bytes")

    def test_members_without_an_ensemble_id_get_one_and_refuse_an_older_program(self):
        ensemble = self.ensemble()
        self.create(ensemble.address(1), range(10))
        for number in ensemble.running:
            ensemble.end(number, signal.SIGTERM)
        for number in ensemble.ports:
            (self.directory(ensemble, number) / "ensemble").unlink(missing_ok=True)
        ensemble.start(1)
        ensemble.start(2)
        ensemble.wait()
        self.assertEqual(ensemble.facts(1, "broadcast")["ensemble_id"], "none")
        with socket.create_connection(ensemble.peers[1], timeout=20) as link:
            link.sendall(OLD_HELLO.read_bytes())
            with link.makefile("rb") as stream:
                self.assertEqual(stream.read(16)[12], REFUSAL)
        self.wait_for_log(ensemble, 1, "upgrade it to 0.8.0 first, or stop all members once")
        ensemble.start_all()
        self.ensemble_id(ensemble)
        self.assertEqual(self.created(ensemble.address(3)), list(range(10)))


class Rise(LevelCase):

    def test_it_waits_for_the_option_and_for_an_absent_member(self):
        ensemble = self.ensemble([HOLD_PREVIOUS_LEVEL, *TRIMMED_LOG])
        self.create(ensemble.address(1), range(3))
        self.restart(ensemble, 1, TRIMMED_LOG)
        self.restart(ensemble, 2, TRIMMED_LOG)
        self.expect_obstacle(ensemble, "member 3 has max_level")
        self.expect_obstacle(ensemble, "ends the way back to the previous release")
        self.expect_level(ensemble, PREVIOUS_LEVEL)
        self.assertEqual(int(self.ask(ensemble, 1, "status")["feature_level"]), PREVIOUS_LEVEL)

        ensemble.end(3, signal.SIGTERM)
        self.expect_obstacle(ensemble, "member 3 is absent")
        diagnosis = self.ask(ensemble, ensemble.wait(), "doctor")
        self.assertEqual(diagnosis["feature_level"], PREVIOUS_LEVEL)
        self.assertEqual([found["members"] for found in diagnosis["findings"]
                          if found["check"] == "level"], [[3]])

        ensemble.start_all()
        self.expect_level(ensemble, PROGRAM_LEVEL)
        for number in ensemble.ports:
            self.assertEqual(int(self.ask(ensemble, number, "status")["feature_level"]),
                             PROGRAM_LEVEL)

        # An empty member gets the level with a snapshot, and its option takes nothing back.
        self.create(ensemble.address(1), range(3, 300))
        self.empty(ensemble, 3)
        self.restart(ensemble, 3, [HOLD_PREVIOUS_LEVEL, *TRIMMED_LOG])
        ensemble.wait()
        self.wait_for_log(ensemble, 3, "snapshot_received")
        self.expect_level(ensemble, PROGRAM_LEVEL)

    def test_it_rises_when_the_absent_member_is_removed(self):
        settings = ["broadcast.reconfig=true", f"native.super_digest={servers.SUPER_DIGEST}"]
        ensemble = self.ensemble([HOLD_PREVIOUS_LEVEL, *settings])
        self.create(ensemble.address(1), range(3))
        ensemble.end(3)
        for number in (1, 2):
            self.restart(ensemble, number, settings)
        self.expect_obstacle(ensemble, "member 3 is absent")
        self.troupe("--server", f"127.0.0.1:{ensemble.native_ports[1]}", "--auth",
                    "digest:super:test", "member", "remove", 3)
        self.expect_level(ensemble, PROGRAM_LEVEL)

        self.restore(ensemble, 3, self.save(ensemble, 1))
        self.assertEqual(marked_level(self.directory(ensemble, 3)), PROGRAM_LEVEL)

    def test_a_single_server(self):
        server = self.single()
        for option, level in ((PREVIOUS_LEVEL, PREVIOUS_LEVEL), (PROGRAM_LEVEL, PROGRAM_LEVEL),
                              (PREVIOUS_LEVEL, PROGRAM_LEVEL)):
            server.set_option("broadcast.max_level", option)
            server.start()
            self.create(server.address, [])
            self.assertEqual(marked_level(server.data_dir), level)
            self.assertEqual(server.stop(), 0)
            self.assertEqual(server.log().count("downgrade_blocked"), level - PREVIOUS_LEVEL)
        self.assertEqual(server.log().count("downgrade_impossible"), 1)

    def test_only_a_rise_logs_the_end_of_the_way_back(self):
        ensemble = self.ensemble([HOLD_PREVIOUS_LEVEL])
        self.create(ensemble.address(1), range(3))
        self.expect_level(ensemble, PREVIOUS_LEVEL)
        for number in ensemble.ports:
            self.assertNotIn("downgrade_blocked", ensemble.log_path(number).read_text())
        for number in ensemble.ports:
            self.restart(ensemble, number)
        for number in ensemble.ports:
            self.wait_for_log(ensemble, number, "downgrade_blocked")

    def test_the_removal_of_an_empty_container_marks_a_single_server(self):
        """The decisions of recipes would record the level first."""
        config = self.enterContext(tempfile.NamedTemporaryFile("w", suffix=".yaml"))
        config.write(WITHOUT_RECIPES)
        config.flush()
        server = servers.Troupe(config.name, {"broadcast.max_level": PREVIOUS_LEVEL,
                                              "tree.reap_interval": "1h"})
        self.addCleanup(server.remove)
        self.addCleanup(server.stop)
        server.start()
        link = self.connect(server.address)
        for request in (wire.create_container("/box"), wire.create("/box/a"),
                        wire.delete("/box/a"), wire.close_session()):
            link.ok(request)
        self.assertEqual(server.stop(), 0)
        server.set_option("broadcast.max_level", None)
        server.set_option("tree.reap_interval", "10ms")
        server.start()
        servers.wait_until(lambda: marked_level(server.data_dir) == PROGRAM_LEVEL,
                           "the directory's mark")


@upgrades_from(PREVIOUS_RELEASE)
class WithPreviousRelease(LevelCase):

    def previous_ensemble(self):
        ensemble = self.stopped_ensemble(TRIMMED_LOG)
        ensemble.programs = dict.fromkeys(ensemble.ports, PREVIOUS_PROGRAM)
        ensemble.start_all()
        self.create(ensemble.address(1), range(3))
        return ensemble

    def replace_all(self, ensemble, settings, program=None):
        for number in ensemble.ports:
            self.restart(ensemble, number, settings, program)
            ensemble.wait()

    def previous_restores(self, ensemble):
        """Returns the outcome of the previous release's restore of a new backup."""
        return run(PREVIOUS_PROGRAM, "backup", "restore", self.save(ensemble, 1), "--data-dir",
                   pathlib.Path(ensemble.folder, "restored"))

    def test_an_upgraded_follower_shows_the_findings_of_an_older_leader(self):
        ensemble = self.stopped_ensemble(["tree.enforce_quota=true"])
        ensemble.programs = dict.fromkeys(ensemble.ports, PREVIOUS_PROGRAM)
        follower = min(set(ensemble.members) - {ensemble.start_all()})
        self.restart(ensemble, follower, ensemble.settings)
        ensemble.wait()
        api = Api(ensemble.http(follower).port)
        api.put("/tree/full", b"x" * 90).ok()
        self.ask(ensemble, follower, "quota-set", "/full", "--hard-bytes", "100")
        servers.wait_until(lambda: b"/full (90 of 100" in api.page("/health").ok().body, "its name")
        differences = api.get("/members/reports").json["differences"]
        self.assertEqual([found["kind"] for found in differences], ["version"])

    def test_a_held_level_keeps_the_way_back(self):
        ensemble = self.previous_ensemble()
        self.replace_all(ensemble, [HOLD_PREVIOUS_LEVEL, *TRIMMED_LOG])
        self.expect_level(ensemble, PREVIOUS_LEVEL)
        first = Api(ensemble.http(1).port).with_key("k").post("/txn", CREATE).ok().json
        self.create(ensemble.address(1), range(3, 300))
        self.assertEqual(self.previous_restores(ensemble).returncode, 0)

        self.empty(ensemble, 1)  # It needs a snapshot that this release has written.
        self.replace_all(ensemble, TRIMMED_LOG, PREVIOUS_PROGRAM)
        self.wait_for_log(ensemble, 1, "snapshot_received")
        for number in ensemble.ports:
            self.assertEqual(self.created(ensemble.address(number)), list(range(300)))
            self.assertEqual(
                Api(ensemble.http(number).port).with_key("k").post("/txn", CREATE).ok().json,
                first)

    def test_the_last_upgrade_keeps_the_previous_release_out(self):
        ensemble = self.previous_ensemble()
        for number in (1, 2):
            self.restart(ensemble, number, TRIMMED_LOG)
            ensemble.wait()
        ensemble.end(3, signal.SIGTERM)
        ensemble.wait()
        ensemble.start_all()
        self.expect_obstacle(ensemble, "member 3 runs an older release")
        self.expect_level(ensemble, PREVIOUS_LEVEL)
        self.restart(ensemble, 3, TRIMMED_LOG)
        ensemble.wait()
        self.expect_level(ensemble, PROGRAM_LEVEL)
        self.assertNotEqual(self.previous_restores(ensemble).returncode, 0)

        self.restart(ensemble, 3, TRIMMED_LOG, PREVIOUS_PROGRAM)
        self.assertEqual(ensemble.wait_for_end(3), 1)
        self.assertIn(f"Run Troupe 0.{PROGRAM_LEVEL}.0 or later",
                      self.wait_for_log(ensemble, 3, "NOT DAMAGED"))
        self.empty(ensemble, 3)
        ensemble.start(3)
        self.wait_for_log(ensemble, 3, "Upgrade this member to the leader's release")
        self.assertIsNone(ensemble.mode(3))
        self.restart(ensemble, 3, TRIMMED_LOG)
        ensemble.wait()
        self.assertEqual(self.created(ensemble.address(3)), list(range(3)))


if __name__ == "__main__":
    main()
