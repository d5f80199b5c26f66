#!/usr/bin/python3
"""`troupe export` names the protection that ZooKeeper would not continue."""

import os

from support.case import main
from support.import_case import ImportCase
from support.migrate import troupe
from support.ports import free_port
from support.servers import wait_until

FLAG = "--drop-access-control"


class LostProtection(ImportCase):

    def start(self, options=None):
        self.native = f"127.0.0.1:{free_port()}"
        self.login = {}
        self.running = self.server({"native.listen": self.native, **(options or {})}).start()
        wait_until(lambda: " info ready " in self.running.log(), "all components")

    def run_commands(self, *lines):
        for line in lines:
            done = troupe("--server", self.native, *line.split(), **self.login)
            self.assertEqual(done.returncode, 0, f"{line}: {done.stderr}")
        return done.stdout.strip()

    def add_administrator(self):
        self.login["TROUPE_AUTH_TOKEN"] = self.run_commands(
            "user add root", "role grant admins admin /", "user grant root admins",
            "token create root")

    def export(self, *words, source=None, code=0):
        self.running.stop()
        done = self.troupe("export", source or self.target, "--zookeeper", self.source, *words)
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertEqual(self.source.exists(), code == 0)
        return done.stderr

    def test_access_control_needs_the_flag_and_returns_with_a_later_import(self):
        self.start()
        self.add_administrator()
        self.run_commands(
            "create /pay", "create /pay/ann", "create /pay/bob", "create /public",
            "create /closed", "create /closed/open", "setacl /closed ip:10.0.0.7:r",
            "setacl /public world:anyone:rw", "user add guest --identity world:anyone",
            "role grant guests read /public", "user grant guest guests", "auth enable",
            f"backup save {self.home}/backup")
        for printed in (self.export(code=1), self.export(source=self.home / "backup", code=1)):
            self.assertIn(FLAG, printed)
        for printed in (printed, self.export(FLAG)):
            for line in ("/pay and 2 znodes below it: read, write, create, delete, admin for every",
                         "/public: write for every", "/closed/open: read, write",
                         "/closed: the clients that the ACL names need no grant"):
                self.assertIn(f"warning: {line}", printed)
            self.assertNotIn("/closed: read", printed)

        self.target = self.home / "again"
        self.imported("--standalone", "--allow-missing-log")
        self.start()
        self.assertEqual(troupe("--server", self.native, "get", "/pay").returncode, 3)

    def test_the_list_of_open_subtrees_is_bounded(self):
        self.start()
        self.add_administrator()
        self.run_commands(*(f"create /app{number}" for number in range(25)), "auth enable")
        printed = self.export(code=1)
        self.assertEqual(printed.count("for every client"), 20)
        self.assertRegex(printed, r"and \d+ more: also open to every client")

    def test_other_protection_gets_a_warning(self):
        key = self.home / "key"
        key.write_text(os.urandom(32).hex())
        self.start({"log.encryption_key_file": key})
        self.add_administrator()
        self.run_commands("create /mine", "setacl /mine user:root:cdrwa", "create /limited",
                          "quota-set /limited --hard-bytes 100", "queue put jobs hello",
                          "auth enable --audit-only")
        self.running.kill9()  # The directory then has a log, and no snapshot.
        printed = self.export("--encryption-key-file", key)
        for text in ("nor their tokens", "match no client of ZooKeeper, in /mine;",
                     "hard quotas, on /limited;", "runs no recipe", "is not encrypted"):
            self.assertIn(text, printed)


if __name__ == "__main__":
    main()
