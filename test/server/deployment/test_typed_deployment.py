#!/usr/bin/python3
"""Deployment files, as people type and save them."""

import os
import pathlib
import subprocess
import tempfile
import unittest

from support import servers
from support.case import main

DEADLINE_S = 60
DEPLOYMENT = """troupe: 1
node:
  id: 1
  data_dir: ./data
components:
  log: { type: storage.wal }
  tree: { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions: { type: session.replicated }
"""


class TypedDeployment(unittest.TestCase):

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = {**os.environ, "HOME": str(self.folder / "user")}

    def command(self, verb, text):
        (self.folder / "file").write_bytes(text if isinstance(text, bytes) else text.encode())
        return [servers.troupe_program(), verb, "file"]

    def check(self, text, code=0):
        done = subprocess.run(self.command("check", text), cwd=self.folder, env=self.environment,
                              capture_output=True, text=True, timeout=DEADLINE_S, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def created_logs(self, data_dir):
        """Runs a server until it has a log directory, and returns all such directories."""
        def logs():
            return [str(each.relative_to(self.folder)) for each in self.folder.rglob("log")]
        with subprocess.Popen(self.command("run", DEPLOYMENT.replace("./data", data_dir)),
                              cwd=self.folder, env=self.environment,
                              stderr=subprocess.DEVNULL) as server:
            try:
                return servers.wait_until(logs, "the log is created")
            finally:
                server.kill()

    def test_a_tilde_is_the_home_directory(self):
        self.assertEqual(self.created_logs("~/troupe"), ["user/troupe/log"])

    def test_an_existing_directory_named_tilde_keeps_opening(self):
        (self.folder / "~/troupe").mkdir(parents=True)
        self.assertEqual(self.created_logs("~/troupe"), ["~/troupe/log"])
        self.assertIn("existing directory ./~/troupe",
                      self.check(DEPLOYMENT.replace("./data", "~/troupe")))

    def test_a_data_directory_gets_no_unintended_name(self):
        del self.environment["HOME"]
        self.environment["FROM_WINDOWS"] = "./data\r"
        for data_dir, cause in (("~/troupe", "HOME is not set"), ("~ann/troupe", "absolute path"),
                                ("$HOME/troupe", "write ${HOME}"), ("/srv/$USER", "write ${USER}"),
                                ("${FROM_WINDOWS}", "line break"),
                                ("${A:-${B}}", "another variable")):
            self.assertIn(cause, self.check(DEPLOYMENT.replace("./data", data_dir), code=2))

    def test_common_spellings_are_accepted(self):
        expected = self.check(DEPLOYMENT)
        anchored = DEPLOYMENT.replace("{ type: storage.wal }", "{ <<: *log }")
        for text in ("x-log: &log { type: storage.wal, direct_writes: True }\n" + anchored,
                     DEPLOYMENT.replace("replicated", "replicated, timeout: { max: 1m30s }"),
                     "# comment\r" + DEPLOYMENT.replace("\n", "\r")):
            self.assertEqual(self.check(text), expected)

    def test_a_refusal_names_its_cause(self):
        for text, cause in (
                (DEPLOYMENT + "  c: { type: gateway.rpc, listen: [::1]:2190 }\n", "IPv6"),
                (DEPLOYMENT + "  c:\n    listen: [::1]:2190\n", "IPv6"),
                (DEPLOYMENT.replace("./data", '"./data'), "file:4:13: error: this is not valid "
                                                          "YAML: a quote is not closed"),
                (DEPLOYMENT.replace("./data", "\u201c./data\u201d"), "typographic quotes"),
                (DEPLOYMENT.replace("./data", "./data\u00a0"), "no-break space"),
                (DEPLOYMENT.replace("id: ", "id:\u00a0"), "no-break space"),
                (f"```yaml\n{DEPLOYMENT}```\n", "code fence"),
                ('// comment\n{"troupe":1}', "file:1:1: error"),
                (DEPLOYMENT.encode("utf-16"), "the text is not UTF-8")):
            self.assertIn(cause, self.check(text, code=2))

    def test_zookeepers_format_is_recognised(self):
        for text in ("# The tick\ntickTime=2000\n# The data\ndataDir=/var/lib/zookeeper\n",
                     "clientPort = 2181\r\n", "server.1=a:2888:3888;2181\n"):
            self.assertRegex(self.check(text, code=2), "(dataDir|clientPort) is not set")

    def test_the_hint_names_a_missing_plugin(self):
        text = DEPLOYMENT + ("  local: { type: gateway.local }\n"
                             "  locks: { type: recipe.lock, mount: /locks }\n")
        self.assertIn("set `plugins: [ lock ]` in the file\n1 error", self.check(text, code=2))
        self.check("plugins: [ lock ]\n" + text)


if __name__ == "__main__":
    main()
