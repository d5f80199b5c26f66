#!/usr/bin/python3
"""Members are upgraded one by one, from 0.1.0 and from the previous release, and downgraded."""

import re
import shutil
import signal
import socket
import subprocess

from support import servers
from support.accidents import TRIMMED_LOG, AccidentCase
from support.api import Api
from support.case import main
from support.doctor import DoctorCase
from support.ensemble import Ensemble
from support.ports import free_port
from support.recipe_load import Caller, expect_same_result
from support.release import (HOLD_PREVIOUS_LEVEL, PREVIOUS_LEVEL, PREVIOUS_PROGRAM,
                             PREVIOUS_RELEASE, PROGRAM_LEVEL, upgrades_from, upgrades_since)
from support.restores import HistoryCase
from support.secure import run_troupe

# The first bytes that member 3 of release 0.1.0 sends to member 1.
OLD_HELLO = servers.ROOT / "test" / "frozen" / "peer" / "hello-3-to-1-0.1.0.bin"
HELLO, REFUSAL = 1, 4
HOLD = "broadcast.max_level=3"  # Without it, no release before 0.4.0 can come back.


class RollingUpgrade(AccidentCase):

    @staticmethod
    def answer_to_old_hello(ensemble):
        """Returns the kind of the first frame with which member 1 answers."""
        with socket.create_connection(ensemble.peers[1], timeout=20) as link:
            link.sendall(OLD_HELLO.read_bytes())
            with link.makefile("rb") as stream:
                return stream.read(16)[12]

    def test_old_member_is_accepted_until_all_have_the_id(self):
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
        self.assertEqual(self.answer_to_old_hello(ensemble), HELLO)
        ensemble.start_all()
        self.ensemble_id(ensemble)
        self.assertEqual(self.answer_to_old_hello(ensemble), REFUSAL)
        self.assertEqual(self.created(ensemble.address(3)), list(range(10)))

    @upgrades_since("0.3.0")
    def test_a_new_worker_serves_old_members(self):
        ensemble = Ensemble()
        self.addCleanup(ensemble.remove)
        ensemble.programs = dict.fromkeys(ensemble.ports, PREVIOUS_PROGRAM)
        server = ("--server", f"127.0.0.1:{ensemble.native_ports[ensemble.start_all()]}")
        Api(ensemble.http(1).port).call("tasks", "define_job", job={"name": "etl", "tasks": [
            {"name": "load", "command": "echo ${TROUPE_DATE-unset}"}]}).ok()
        worker = subprocess.Popen([servers.troupe_program(), *server, "worker", "--shell"],
                                  stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(worker.wait)
        self.addCleanup(worker.kill)
        run_troupe(*server, "tasks", "run", "etl", "--key", "a", "--wait")
        self.assertRegex(run_troupe(*server, "tasks", "result", "etl", "a", "load").stdout.strip(),
                         "^unset$" if PREVIOUS_RELEASE == "0.3.0" else r"^\d{4}-\d\d-\d\d$")

    @upgrades_from("0.6.0")
    def test_top_and_du_name_a_member_that_is_too_old(self):
        ensemble = Ensemble()
        self.addCleanup(ensemble.remove)
        ensemble.programs[3] = PREVIOUS_PROGRAM
        ensemble.start_all()
        old, new = (("--server", f"127.0.0.1:{ensemble.native_ports[n]}") for n in (3, 1))
        servers.wait_until(lambda: re.match(
            "Paths of members 1, 2,.*\nIncomplete: member 3 runs a release before 0.7.0",
            run_troupe(*new, "top", "--all", "--paths").stdout), "the older member")
        for words in (["du"], ["top", "--all"], ["top", "--paths"]):
            self.assertIn("upgrade it", run_troupe(*old, *words, code=3).stderr)
        self.assertIn("member 3 only", run_troupe(*old, "top").stdout)

    @upgrades_from("0.1.0")
    def test_upgrade_and_rollback_with_the_old_program(self):
        for leader_first in (False, True):
            with self.subTest(leader_first=leader_first):
                self.upgrade_and_roll_back(leader_first)

    def upgrade_and_roll_back(self, leader_first):
        ensemble = Ensemble()
        self.addCleanup(ensemble.remove)
        file = ensemble.files[1]
        file.write_text(re.sub(r"(?m)^(plugins:|.*recipe\.).*\n|, api: true", "", file.read_text()))
        new_program = ensemble.programs[1]
        ensemble.programs = dict.fromkeys(ensemble.ports, PREVIOUS_PROGRAM)
        leader = ensemble.start_all()
        order = sorted(ensemble.ports, key=lambda number: (number == leader) != leader_first)
        ensemble.settings = [HOLD]
        for step, number in enumerate(order):
            ensemble.end(number, signal.SIGTERM)
            ensemble.programs[number] = new_program
            ensemble.start_all()
            self.create(ensemble.address(number), [step])
        self.ensemble_id(ensemble)
        ensemble.settings = []
        # The first old member is refused. With the second one, the old release has the quorum.
        for number in order:
            ensemble.end(number, signal.SIGTERM)
            ensemble.programs[number] = PREVIOUS_PROGRAM
            ensemble.start(number)
        ensemble.wait()
        for number in ensemble.ports:
            self.assertEqual(self.created(ensemble.address(number)), [0, 1, 2])


class Downgrade(AccidentCase):
    """Older releases refuse a history whose retry records or feature level they would ignore."""

    SHORT_WINDOW, ALLOW = "tree.retry_window=3s", "broadcast.allow_downgrade=true"
    CREATE = {"operations": [{"op": "create", "path": "/keyed-", "sequential": True}]}

    def wait_for_downgrade(self, ensemble, state):
        servers.wait_until(lambda: all(ensemble.facts(number, "log")["downgrade"] == state
                                       for number in ensemble.running), f"downgrade {state}", 30)
        version = {"allowed": "1\n", "blocked": "2 "}[state]
        for number in ensemble.running:
            self.assertRegex((self.directory(ensemble, number) / "identity").read_text(),
                             f"^troupe-identity {version}")

    def keyed_write(self, ensemble, number, key):
        return Api(ensemble.http(number).port).with_key(key).post("/txn", self.CREATE)

    @staticmethod
    def restart(ensemble, number, settings, program=None):
        ensemble.end(number, signal.SIGTERM)
        ensemble.settings = settings
        ensemble.programs[number] = program or servers.troupe_program()
        ensemble.start(number)

    def test_a_key_blocks_the_downgrade_until_it_is_allowed_and_has_expired(self):
        ensemble = self.ensemble([HOLD, self.SHORT_WINDOW, *TRIMMED_LOG])
        self.create(ensemble.address(1), range(3))
        self.wait_for_downgrade(ensemble, "allowed")
        ensemble.end(3, signal.SIGTERM)
        ensemble.wait()
        self.keyed_write(ensemble, 1, "first").ok()
        self.wait_for_downgrade(ensemble, "blocked")
        self.create(ensemble.address(1), range(3, 300))
        ensemble.start_all()
        self.wait_for_log(ensemble, 3, "snapshot_received")
        self.wait_for_downgrade(ensemble, "blocked")
        for number in ensemble.ports:
            ensemble.end(number)
        ensemble.start_all()
        self.wait_for_downgrade(ensemble, "blocked")

        self.restart(ensemble, 1, [HOLD, self.SHORT_WINDOW, self.ALLOW])
        ensemble.wait()
        self.wait_for_log(ensemble, 1, "downgrade_requested")
        self.wait_for_downgrade(ensemble, "allowed")
        self.assertIn("allow_downgrade", self.keyed_write(ensemble, 2, "second").body.decode())
        self.restart(ensemble, 1, [HOLD, self.SHORT_WINDOW])
        ensemble.wait()
        self.keyed_write(ensemble, 2, "second").ok()
        self.wait_for_downgrade(ensemble, "blocked")

    def test_a_single_server(self):
        port = free_port()
        server = self.single({"tree.retry_window": "1s", "http.listen": f"127.0.0.1:{port}",
                              "broadcast.max_level": 3})
        identity, api = server.data_dir / "identity", Api(port)
        server.start()
        self.assertRegex(identity.read_text(), "^troupe-identity 1\n")
        api.with_key("first").post("/txn", self.CREATE).ok()
        for _ in range(2):
            self.assertRegex(identity.read_text(), "^troupe-identity 2 .*allow_downgrade")
            self.assertEqual(server.stop(), 0)
            server.start()
            api.put("/tree/plain").ok()
        server.stop()
        server.set_option("broadcast.allow_downgrade", "true")
        server.start()
        servers.wait_until(lambda: "downgrade_allowed" in server.log_tail(), "the downgrade")
        api.with_key("second").call("queues", "put", queue="q", data="a").ok()
        self.assertRegex(identity.read_text(), "^troupe-identity 1\n")

    @upgrades_from("0.2.0")
    def test_release_0_2_reads_retained_history_but_cannot_send_it(self):
        ensemble = self.ensemble([HOLD, *TRIMMED_LOG])
        self.create(ensemble.address(1), range(300))
        self.restart(ensemble, 3, TRIMMED_LOG, PREVIOUS_PROGRAM)
        ensemble.wait()
        self.assertEqual(self.created(ensemble.address(3)), list(range(300)))
        old, new = (f"127.0.0.1:{ensemble.native_ports[number]}" for number in (3, 1))
        self.assertIn("upgrade it, or use another member",
                      run_troupe("--server", old, "changes", "/all", code=3).stderr)
        self.assertIn("create /all/0 ", run_troupe("--server", new, "changes", "/all").stdout)

    @upgrades_from("0.2.0")
    def test_a_member_of_release_0_2_has_a_version_and_no_report(self):
        ensemble = self.ensemble([HOLD])
        self.restart(ensemble, 3, [], PREVIOUS_PROGRAM)
        ensemble.wait()
        api = Api(ensemble.http(1).port)
        servers.wait_until(lambda: api.get("/members/reports").json["members"][2]
                           == {"id": 3, "connected": True, "version": "0.2.0"}, "the older member")
        [difference] = api.get("/members/reports").json["differences"]
        self.assertEqual(difference["values"][1], {"value": "0.2.0", "members": [3]})
        self.assertNotIn("does not know", ensemble.log_path(3).read_text())

    @upgrades_from("0.2.0")
    def test_back_to_release_0_2(self):
        ensemble = self.ensemble([HOLD, self.SHORT_WINDOW])
        self.keyed_write(ensemble, 1, "first").ok()
        self.wait_for_downgrade(ensemble, "blocked")
        self.restart(ensemble, 3, [], PREVIOUS_PROGRAM)
        self.assertEqual(ensemble.wait_for_end(3), 1)
        self.wait_for_log(ensemble, 3, "--set broadcast.allow_downgrade=true")
        shutil.rmtree(self.directory(ensemble, 3))
        ensemble.start(3)
        self.wait_for_log(ensemble, 3, "retry records that releases before 0.3.0 cannot read")
        self.assertIsNone(ensemble.mode(3))

        self.restart(ensemble, 3, [HOLD, self.SHORT_WINDOW, self.ALLOW])
        ensemble.wait()
        self.wait_for_downgrade(ensemble, "allowed")
        caller = Caller(ensemble)
        puts = {}
        for number in ensemble.ports:
            put = ("/recipes/queues/put", {"queue": "q", "data": "x"}, number)
            puts[number] = put, caller.post(*put)
            self.restart(ensemble, number, [], PREVIOUS_PROGRAM)
            ensemble.wait()
            for request, first in puts.values():
                expect_same_result(caller.post(*request), first, request[0])
        self.assertEqual(caller.post("/recipes/queues/stats", {"queue": "q"})["ready"], 3)

    @upgrades_since("0.3.0")
    def test_the_previous_release_is_refused_once_max_level_is_gone(self):
        def wait_for_level(level):
            servers.wait_until(lambda: all(ensemble.facts(number, "tree")["feature_level"] == level
                                           for number in ensemble.running), f"level {level}", 30)

        ensemble = Ensemble()
        self.addCleanup(ensemble.remove)
        ensemble.programs = dict.fromkeys(ensemble.ports, PREVIOUS_PROGRAM)
        self.create(ensemble.address(ensemble.start_all()), range(3))
        for number, settings in ((1, [HOLD_PREVIOUS_LEVEL]), (2, []), (3, [])):
            self.restart(ensemble, number, settings)
            ensemble.wait()
        self.keyed_write(ensemble, 2, "first").ok()
        wait_for_level(str(PREVIOUS_LEVEL))
        self.restart(ensemble, 3, [], PREVIOUS_PROGRAM)  # One member's option holds the level.
        ensemble.wait()
        for number in (3, 1):
            self.restart(ensemble, number, [])
            ensemble.wait()
        wait_for_level(str(PROGRAM_LEVEL))
        ensemble.wait_until_durable()

        self.restart(ensemble, 3, [], PREVIOUS_PROGRAM)
        self.assertEqual(ensemble.wait_for_end(3), 1)
        self.wait_for_log(ensemble, 3, f"0.{PROGRAM_LEVEL}.0 or later")
        # The refusal has left the directory as it was: members 2 and 3 are the quorum.
        ensemble.end(1, signal.SIGTERM)
        ensemble.programs[3] = servers.troupe_program()
        ensemble.start(3)
        ensemble.wait()
        self.assertEqual(self.created(ensemble.address(3)), list(range(3)))


@upgrades_since("0.2.0")
class RestoreDuringUpgrade(HistoryCase):

    def test_members_of_the_previous_release_are_evidence(self):
        for witness, restored in ((3, 1), (1, 3)):  # Before 0.4.0, only higher ids dial.
            with self.subTest(witness=witness):
                ensemble = self.stopped_ensemble()
                ensemble.programs[witness] = PREVIOUS_PROGRAM
                ensemble.start_all()
                self.ensemble_id(ensemble)
                self.restore(ensemble, restored, self.outdated_backup(ensemble))
                self.empty(ensemble, 2)
                offsets = {n: len(ensemble.log_path(n).read_text()) for n in (restored, 2)}
                for number in offsets:
                    ensemble.start(number)
                for number, offset in offsets.items():
                    self.alarm(ensemble, number, f"Leave the data of server {witness} as it is")
                    self.assert_never_served(ensemble, number, offset)
                # The operator wants the backup, and an empty member of that release joins.
                self.empty(ensemble, witness)
                ensemble.end(restored)
                ensemble.start_all()
                self.assertEqual(self.created(ensemble.address(witness)), list(range(3)))


class DoctorDuringUpgrade(DoctorCase):

    @upgrades_since("0.3.0")
    def test_a_member_of_the_previous_release(self):
        ensemble = self.ensemble()
        ensemble.programs[3] = PREVIOUS_PROGRAM
        ensemble.start_all()
        for port in ensemble.native_ports.values():
            self.native = f"127.0.0.1:{port}"
            servers.wait_until(
                lambda: (f"{PREVIOUS_RELEASE} on member 3"
                         in self.troupe("doctor", code=None).stdout),
                "the difference of the versions", poll_s=0.1)
            self.troupe("doctor", code=1)

    @upgrades_from("0.2.0")
    def test_a_member_of_release_0_2(self):
        ensemble = self.ensemble()
        ensemble.programs[3] = PREVIOUS_PROGRAM
        ensemble.start_all()
        self.assertIn("0.2.0", self.expect(["warning difference", "unknown report 3"])["report"])
        self.native = f"127.0.0.1:{ensemble.native_ports[3]}"
        self.expect(["unknown quarantine", "unknown report"])
        self.assertIsNone(self.recipes()["locks"]["bytes"])
        ensemble.end(1)
        ensemble.end(2)
        servers.wait_until(lambda: self.troupe("doctor", code=None).returncode == 2, "CRITICAL")


if __name__ == "__main__":
    main()
