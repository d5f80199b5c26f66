"""Base class for tests that restore members and read the alarms about their histories."""

import pathlib
import shutil
import subprocess

from . import servers
from .accidents import AccidentCase
from .ensemble import Ensemble
from .servers import wait_until


class HistoryCase(AccidentCase):

    def stopped_ensemble(self, settings=()):
        ensemble = Ensemble(settings=settings)
        self.addCleanup(ensemble.remove)
        return ensemble

    def troupe(self, *words, code=0):
        done = subprocess.run([servers.troupe_program(), *map(str, words)], capture_output=True,
                              text=True, check=False, timeout=60)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr

    def save(self, ensemble, number):
        backup = pathlib.Path(ensemble.folder, "backup")
        self.troupe("--server", f"127.0.0.1:{ensemble.native_ports[number]}", "backup", "save",
                    backup)
        return backup

    def empty(self, ensemble, number):
        if number in ensemble.running:
            ensemble.end(number)
        shutil.rmtree(self.directory(ensemble, number), ignore_errors=True)

    def restore(self, ensemble, number, backup, *flags):
        self.empty(ensemble, number)
        self.troupe("backup", "restore", backup, "--data-dir", self.directory(ensemble, number),
                    "--id", number, *flags)

    def alarm(self, ensemble, number, text):
        """Waits until /health has `text`, checks the metric and the log, and returns the reason."""
        http = ensemble.http(number)

        def reason():
            page = http.answers() and http.get("/health")
            return page and page[0] == 503 and text in page[2] and page[2]
        found = wait_until(reason, f"'{text}' in the health of member {number}")
        self.assertRegex(http.get("/metrics")[2], r"(?m)^troupe_peer_history_conflict\S* 1$")
        self.wait_for_log(ensemble, number, "error history_conflict")
        return found

    def assert_never_served(self, ensemble, number, log_offset=0):
        self.assertIsNone(ensemble.mode(number))
        self.assertNotRegex(ensemble.log_path(number).read_text()[log_offset:],
                            r"info (leading|following) ")

    def outdated_backup(self, ensemble):
        self.create(ensemble.address(3), range(3))
        backup = self.save(ensemble, 3)
        self.create(ensemble.address(3), range(3, 6))
        return backup
