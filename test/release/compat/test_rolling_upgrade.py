#!/usr/bin/python3
"""Workers, restores and `troupe doctor` beside members of the previous release."""

import signal
import subprocess

from support import servers
from support.api import Api
from support.case import main
from support.doctor import DoctorCase
from support.release import (HOLD_PREVIOUS_LEVEL, PREVIOUS_LEVEL, PREVIOUS_PROGRAM,
                             PREVIOUS_RELEASE, PROGRAM_LEVEL, upgrades_from)
from support.restores import HistoryCase
from support.secure import run_troupe


@upgrades_from(PREVIOUS_RELEASE)
class RollingUpgrade(HistoryCase):

    def test_a_new_worker_serves_old_members(self):
        ensemble = self.stopped_ensemble()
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
                         r"^\d{4}-\d\d-\d\d$")

    @staticmethod
    def restart(ensemble, number, settings, program=None):
        ensemble.end(number, signal.SIGTERM)
        ensemble.settings = settings
        ensemble.programs[number] = program or servers.troupe_program()
        ensemble.start(number)

    def test_the_previous_release_is_refused_once_max_level_is_gone(self):
        def wait_for_level(level):
            servers.wait_until(lambda: all(ensemble.facts(number, "tree")["feature_level"] == level
                                           for number in ensemble.running), f"level {level}", 30)

        ensemble = self.stopped_ensemble()
        ensemble.programs = dict.fromkeys(ensemble.ports, PREVIOUS_PROGRAM)
        self.create(ensemble.address(ensemble.start_all()), range(3))
        for number, settings in ((1, [HOLD_PREVIOUS_LEVEL]), (2, []), (3, [])):
            self.restart(ensemble, number, settings)
            ensemble.wait()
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

    def test_members_of_the_previous_release_are_evidence_against_a_restore(self):
        for witness, restored in ((3, 1), (1, 3)):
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


@upgrades_from(PREVIOUS_RELEASE)
class DoctorDuringUpgrade(DoctorCase):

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


if __name__ == "__main__":
    main()
