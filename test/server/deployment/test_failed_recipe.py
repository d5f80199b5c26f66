#!/usr/bin/python3
"""A component that cannot start is named, with its reason, wherever an operator looks."""

import os
import pathlib
import subprocess
import tempfile

from support import servers
from support.api import Api
from support.case import main
from support.commands import DEADLINE_S, CommandCase
from support.ensemble import Ensemble
from support.http import Http
from support.ports import free_port
from support.servers import wait_until

KEY = "0123456789abcdef" * 2 + "\n"
MISSING = r"component 'locks' \(recipe.lock\) .*token_key_file: cannot read \S*key: No such file"


class FailedRecipe(CommandCase):

    @classmethod
    def setUpClass(cls):
        cls.key = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()), "key")
        cls.http = Http(free_port())
        cls.options = {"locks.token_key_file": cls.key, "http.listen": f"127.0.0.1:{cls.http.port}"}
        super().setUpClass()

    def check(self, config, setting, code):
        return self.troupe("check", servers.troupe_config(config), "--set", "node.id=1", "--set",
                           "node.data_dir=data", "--set", setting, code=code).stderr

    def test_check_reads_the_token_key(self):
        def check(name, code=2):
            return self.check("single.yaml", f"locks.token_key_file={name}", code)
        self.assertRegex(check("./key"), r'"locks" cannot start: .*cannot read ./key: No such file')
        self.assertIn("Is a directory", check("."))
        for contents, reason in (("\n", "key is empty"), ("short", "a key of 5 characters")):
            (self.home / "key").write_text(contents)
            self.assertIn(reason, check("key"))
        (self.home / "key").write_text(KEY)
        check("key", code=0)
        os.mkfifo(self.home / "pipe")
        check("pipe", code=0)

    def test_check_reads_the_secret_of_the_peers(self):
        def check(code=2):
            return self.check("ensemble-3.yaml", "peers.secret_file=./secret", code)
        (self.home / "data").mkdir()
        self.assertIn("secret_file: cannot read data/./secret: No such file", check())
        for contents, reason in (("\r\n", "it is empty"), ("s" * 4097, "longer than 4096 bytes")):
            (self.home / "data" / "secret").write_text(contents)
            self.assertIn(reason, check())
        (self.home / "data" / "secret").write_text("s\n")
        check(code=0)

    def test_health_and_commands_give_the_reason_until_the_recipe_starts(self):
        wait_until(lambda: self.http.answers("/health/ready"), "a server that serves the tree")
        for path, status in (("/health", 503), ("/health/ready", 200)):
            health = self.http.json(path, status)
            self.assertEqual(health["status"], "degraded")
            self.assertRegex(health["reason"], MISSING)
        self.assertRegex(self.http.json("/troupe/locks/a", 500)["error"], MISSING)
        for words in (["lock", "a", "--", "true"], ["lock", "/troupe/locks/a"], ["observe", "a"]):
            self.assertRegex(self.troupe(*words, code=3).stderr, MISSING)

        self.key.write_text(KEY)
        wait_until(lambda: self.http.answers("/health"), "the recipe to start", DEADLINE_S)
        self.assertEqual(self.http.json("/health")["status"], "serving")
        self.troupe("lock", "a", "--", "true")

    def test_a_follower_passes_on_the_reason_of_its_leader(self):
        ensemble = Ensemble(settings=["locks.token_key_file=${KEY_FILE}"])
        self.addCleanup(ensemble.remove)
        (self.home / "present").write_text(KEY)
        ensemble.environment = dict.fromkeys((1, 2, 3), {"KEY_FILE": str(self.home / "key")})
        follower = ensemble.start_all() % 3 + 1
        ensemble.end(follower)
        ensemble.environment[follower] = {"KEY_FILE": str(self.home / "present")}
        ensemble.start(follower)
        self.assertNotEqual(ensemble.wait(), follower)
        done = subprocess.run([servers.troupe_program(), "lock", "a", "--server",
                               f"127.0.0.1:{ensemble.native_ports[follower]}"],
                              capture_output=True, text=True, timeout=DEADLINE_S, check=False)
        self.assertRegex(done.stderr, "on the leader, " + MISSING)
        # After `no_node`, a client would conclude that an earlier attempt had no effect.
        api = Api(ensemble.members[follower].http_port)
        self.assertEqual(api.call("locks", "list").outcome, (404, "unknown_recipe"))


if __name__ == "__main__":
    main()
