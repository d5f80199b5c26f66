#!/usr/bin/python3
"""No command writes to the data directory of another user's server."""

import os
import pathlib
import pwd
import re
import shlex
import shutil
import subprocess
import tempfile
import threading
import unittest

from support import servers
from support.case import main

SERVICE = pwd.getpwnam("daemon").pw_uid
OTHER = pwd.getpwnam("bin").pw_uid
NOBODY = 65534
POD, OTHER_POD = 10001, 10002  # These ids have no account.
GROUP = 10003
DEADLINE_S = 20
BACKUP = servers.ROOT / "test/frozen/release-0.3.0/state.backup"

DEPLOYMENT = """troupe: 1
node: { id: 1, data_dir: DATA }
components:
  log: { type: storage.wal }
  broadcast: { type: broadcast.local }
  tree: { type: tree.znode }
  sessions: { type: session.replicated }
  native: { type: gateway.rpc, listen: "127.0.0.1:0" }
  audit: { type: audit.file, path: audit.log }
"""


def state_of(folder):
    return {path: (path.stat().st_uid, path.stat().st_ctime_ns)
            for path in (folder, *folder.rglob("*"))}


@unittest.skipUnless(os.geteuid() == 0, "only root can act as another user")
class DirectoryOwner(unittest.TestCase):

    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.home.chmod(0o755)
        self.data = self.home / "data"
        self.config = self.home / "troupe.yaml"
        self.config.write_text(DEPLOYMENT.replace("DATA", str(self.data)), "utf-8")
        self.config.chmod(0o644)
        if subprocess.run(["test", "-x", servers.troupe_program()], user=SERVICE, group=GROUP,
                          extra_groups=[], check=False).returncode:
            self.skipTest("other users cannot run the program")

    def make(self, user, mode=0o750):
        self.data.mkdir()
        os.chown(self.data, user, GROUP)
        self.data.chmod(mode)

    def start(self, user, words, variables=None):
        environment = {name: value for name, value in os.environ.items() if name != "SUDO_UID"}
        process = self.enterContext(subprocess.Popen(
            [servers.troupe_program(), *map(str, words)], user=user, group=GROUP, extra_groups=[],
            env=environment | (variables or {}), cwd=self.home, text=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT))
        self.addCleanup(process.kill)
        deadline = threading.Timer(DEADLINE_S, process.kill)
        deadline.start()
        self.addCleanup(deadline.cancel)
        return process

    def outcome(self, user, *words, variables=None):
        """Returns the exit code and the output. A server is stopped once it is ready."""
        process = self.start(user, words, variables)
        output = ""
        for line in process.stdout:
            output += line
            if " info ready " in line:
                process.terminate()
        return process.wait(), output

    def serve(self, user, *words, variables=None):
        code, output = self.outcome(user, "run", self.config, *words, variables=variables)
        self.assertEqual(code, 0, output)

    def refusal(self, user, *words, expected_code=1):
        """Returns the command that the error advises."""
        before = state_of(self.home)
        code, output = self.outcome(user, *words)
        self.assertEqual(code, expected_code, output)
        self.assertEqual(state_of(self.home), before)
        self.assertIn("nothing was changed", output)
        return shlex.split(re.search("Run `(.*)`", output)[1])

    def test_each_writing_command_is_refused_with_the_command_to_type(self):
        self.make(SERVICE, 0o770)
        self.serve(SERVICE)
        backup = shutil.copy(BACKUP, self.home / "a backup")
        backup.chmod(0o644)
        restore = ("backup", "restore", backup, "--replace", "--config", self.config)
        for user in (0, OTHER):
            for words in (("run", self.config), ("run", self.config, "--set", "node.id=1"), restore,
                          ("backup", "restore", "--from-data-dir", "data", "--data-dir", "data"),
                          ("import", self.home / "zookeeper", "--data-dir", self.data)):
                with self.subTest(user=user, words=words):
                    self.assertEqual(self.refusal(user, *words),
                                     ["sudo", "-u", "daemon", servers.troupe_program(),
                                      *map(str, words)])
        self.assertEqual(self.outcome(0, "inspect", self.data)[0], 0)
        code, output = self.outcome(SERVICE, *restore)
        self.assertEqual(code, 0, output)
        self.serve(SERVICE)

    def test_a_trial_is_refused(self):
        self.make(SERVICE)
        self.refusal(0, "follow", "127.0.0.1:1", "--set", f"node.data_dir={self.data}",
                     expected_code=2)

    def test_an_empty_or_missing_directory_belongs_to_its_server_too(self):
        self.make(SERVICE, 0o770)
        for user in (0, OTHER):
            self.refusal(user, "run", self.config)
            self.refusal(user, "run", self.config, "--set", f"node.data_dir={self.data}/a/b/")

    def test_a_first_start_beside_zookeepers_files_needs_their_user(self):
        zookeeper = self.home / "zookeeper"
        zookeeper.mkdir()
        os.chown(zookeeper, SERVICE, GROUP)
        self.refusal(0, "run", self.config, "--set", f"node.zookeeper_data_dir={zookeeper}")

    def test_sudo_may_create_a_directory_in_its_callers_own(self):
        os.chown(self.home, OTHER, GROUP)
        self.serve(0, variables={"SUDO_UID": str(OTHER)})

    def test_a_volume_serves_any_user_that_may_write_to_it(self):
        for owner, mode in ((0, 0o2770), (NOBODY, 0o770), (OTHER_POD, 0o2770), (SERVICE, 0o777)):
            with self.subTest(owner=owner):
                self.make(owner, mode)
                self.serve(POD)
                self.serve(POD)
                advised = self.refusal(0, "run", self.config)
                self.assertEqual(advised[:2], ["setpriv", f"--reuid={POD}"])
            self.data.rename(self.home / f"volume-{owner}")

    def test_a_volume_survives_a_change_of_the_pods_user(self):
        self.make(0, 0o2770)
        self.serve(POD)
        subprocess.run(["chmod", "-R", "g+rwX", self.data], check=True)  # As for fsGroup.
        self.serve(OTHER_POD)

    def test_the_advice_omits_a_secret(self):
        self.make(SERVICE)
        advised = self.refusal(0, "backup", "restore", "--data-dir", self.data,
                               "--from-data-dir", "password=sesame")
        self.assertEqual(advised[-2:], ["--from-data-dir", "..."])


if __name__ == "__main__":
    main()
