"""A base class for tests of `troupe doctor` and `troupe recipe`."""

import json
import subprocess
import unittest

from . import servers
from .commands import DEADLINE_S
from .ensemble import Ensemble
from .servers import wait_until

EXIT_CODES = {"ok": 0, "warning": 1, "critical": 2, "unknown": 3}
# Otherwise one slow sync on a busy machine would be a finding for a minute.
SLOW_SYNC = "1h"


def outline_of(findings):
    """For each finding, a text such as "warning member 3"."""
    return [" ".join([found["severity"], found["check"], *map(str, found["members"])])
            for found in findings]


def diagnose(native_port):
    """The outline of the findings of the server at this loopback port."""
    done = subprocess.run(
        [servers.troupe_program(), "--server", f"127.0.0.1:{native_port}", "--json", "doctor"],
        capture_output=True, timeout=DEADLINE_S, check=False)
    return outline_of(json.loads(done.stdout)["findings"])


class DoctorCase(unittest.TestCase):

    native = ""  # The value of --server.

    def troupe(self, *words, code=0):
        """With `code=None`, every exit code is accepted."""
        done = subprocess.run([servers.troupe_program(), "--server", self.native, *words],
                              text=True, capture_output=True, timeout=DEADLINE_S, check=False)
        if code is not None:
            self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done

    def expect(self, outline, *words):
        """Waits for findings with this outline, and returns their texts by check."""
        findings = []

        def matches():
            done = self.troupe("--json", "doctor", *words, code=None)
            result = json.loads(done.stdout)
            self.assertEqual(done.returncode, EXIT_CODES[result["status"]])
            findings[:] = result["findings"]
            return outline == outline_of(findings)
        try:
            wait_until(matches, outline, poll_s=0.1)
        except AssertionError as error:
            raise AssertionError(f"{error}; the last findings were {findings}") from error
        return {found["check"]: f"{found['message']}. {found['advice']}" for found in findings}

    def recipes(self, *words):
        listed = json.loads(self.troupe("--json", "recipe", "list", *words).stdout)
        return {recipe["name"]: recipe for recipe in listed["recipes"]}

    def ensemble(self, *settings):
        ensemble = Ensemble(settings=[f"log.slow_sync={SLOW_SYNC}", *settings])
        self.addCleanup(ensemble.remove)
        self.native = ",".join(f"127.0.0.1:{port}" for port in ensemble.native_ports.values())
        return ensemble
