#!/usr/bin/python3
"""`troupe init`. test/release/docs/test_production.py installs its members on hosts."""

import fcntl
import json
import os
import pathlib
import shlex
import shutil
import subprocess
import tempfile
import unittest

import yaml

from support import isolation, programs, servers
from support.case import main
from support.secure import environment, run_troupe

SHARED = ("ca-key.pem", "disk.key", "peer.secret")


class Init(unittest.TestCase):

    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.site = self.home / "my site"

    def init(self, members=None, *words, code=0):
        return run_troupe("init", self.site, *(("--members", members) if members is not None
                                               else ()), *words, code=code)

    def files(self):
        return {str(file.relative_to(self.site)): file.read_bytes()
                for file in self.site.rglob("*") if file.is_file()}

    def secrets(self):
        return {name: text for name, text in self.files().items()
                if name.endswith(("-key.pem", ".key", ".secret"))}

    def deployment(self, host):
        run_troupe("check", self.site / host / "troupe.yaml")
        return yaml.safe_load((self.site / host / "troupe.yaml").read_text())

    def add_queue(self, file, name):
        with (self.site / file).open("a") as stream:
            stream.write(f"  {name}: {{ type: recipe.queue, mount: /{name} }}\n")

    def peers(self, host):
        return self.deployment(host)["components"]["peers"]

    def verifies(self, name, *checks):
        return subprocess.run(["openssl", "verify", "-x509_strict", "-CAfile", self.site / "ca.pem",
                               *checks, self.site / name], capture_output=True,
                              check=False).returncode == 0

    def test_names_and_addresses(self):
        report = json.loads(
            self.init("DB-1,10.0.0.2,[FD00:0::3]", "--host", "lb.example", "--json").stdout)
        self.assertIn(f"scp -r '{self.site}/fd00::3' '[fd00::3]:'", report["next"])
        self.assertEqual(self.files()["admin/servers"], b"db-1:2190,10.0.0.2:2190,[fd00::3]:2190\n")
        for number, (host, check, listen) in enumerate((("db-1", "-verify_hostname", "[::]"),
                                                        ("10.0.0.2", "-verify_ip", "0.0.0.0"),
                                                        ("fd00::3", "-verify_ip", "[::]")), 1):
            file = self.deployment(host)
            self.assertEqual(file["node"]["id"], number)
            self.assertEqual(file["components"]["native"]["listen"], f"{listen}:2190")
            self.assertIn("lb.example", file["components"]["http"]["allowed_hosts"])
            self.assertTrue(self.verifies(f"{host}/server.pem", check, host))
            self.assertTrue(self.verifies(f"{host}/server.pem", "-verify_hostname", "lb.example"))
        self.assertFalse(self.verifies("10.0.0.2/server.pem", "-verify_hostname", "db-1"))
        run_troupe("init-security", self.site, "--issue-client", "ann")

    def test_members_get_the_files_that_their_options_name(self) -> None:
        self.init("a")
        shared = self.site / "troupe.yaml"
        shared.write_text(shared.read_text().replace("webhook_hosts: []", (
            'receivers: { ops: { url_file: "${file.dir}/ops.url" } }, '
            "webhook_secret_file: /etc/troupe/ca-key.pem")))
        self.assertIn(f"save it as {self.site}/ops.url", self.init().stderr)
        (self.site / "ops.url").write_text("http://127.0.0.1:1/")
        self.assertNotIn("ops.url", self.init("a,b").stderr)
        self.assertEqual(self.files()["b/ops.url"], b"http://127.0.0.1:1/")
        self.assertEqual((self.site / "b/ops.url").stat().st_mode & 0o777, 0o600)
        self.assertNotIn("b/ca-key.pem", self.files())

    def test_each_private_key_exists_once_and_is_closed(self):
        self.addCleanup(os.umask, os.umask(0))
        self.init("a,b,c")
        keys = [text for text in self.files().values() if b"PRIVATE KEY" in text]
        self.assertEqual((len(keys), len(set(keys))), (5, 5))
        for name in self.secrets():
            self.assertEqual((self.site / name).stat().st_mode & 0o777, 0o600, name)
        for name in (".", "a", "admin"):
            self.assertEqual((self.site / name).stat().st_mode & 0o777, 0o700, name)

    def test_later_calls_keep_secrets_ids_and_edits(self):
        self.init("a,b,c", "--host", "lb")
        self.add_queue("troupe.yaml", "mail")
        self.init()
        before, secrets = self.files(), self.secrets()
        self.init()
        self.assertEqual({name for name, text in self.files().items() if text != before[name]},
                         {"a/server.pem", "b/server.pem", "c/server.pem", "admin/admin.pem"})
        self.assertIn("troupe member add 4 d:2888", self.init("d,c,b,a").stdout)
        self.assertIn("mail", self.deployment("d")["components"])
        self.assertIn("troupe member remove 4", self.init("a,b,c,e", code=2).stderr)
        shutil.rmtree(self.site / "d")
        self.init("a,b,c,e")
        self.assertEqual(self.deployment("b")["components"]["peers"]["members"],
                         {1: "a:2888", 2: "b:2888", 3: "c:2888", 5: "e:2888"})
        self.assertTrue(self.verifies("e/server.pem", "-verify_hostname", "lb"))
        self.assertLessEqual(secrets.items(), self.secrets().items())

    def test_a_member_with_its_own_edits_keeps_them(self):
        self.init("a,b,c")
        self.add_queue("a/troupe.yaml", "own")
        self.add_queue("troupe.yaml", "shared")
        shared = self.site / "troupe.yaml"
        shared.write_bytes(shared.read_bytes().replace(b"\n", b" \r\n"))
        self.assertRegex(self.init("a,b,c,d").stderr, r"^.*/a/troupe.yaml has its own edits.*\n$")
        for host, queue in ("a", "own"), ("b", "shared"), ("d", "shared"):
            self.assertEqual({"own", "shared"} & set(self.deployment(host)["components"]), {queue})
        (self.site / "a/troupe.yaml").unlink()
        self.assertEqual(self.init().stderr, "")
        self.assertIn("shared", self.deployment("a")["components"])

    def test_a_site_of_release_0_4_moves_with_its_options(self):
        self.init("a,b,c")
        (self.site / "troupe.yaml").unlink()
        (self.site / "site.json").write_text(
            '{"hosts":[],"last_id":3,"members":[[1,"a"],[2,"b"],[3,"c"]]}')
        for host in "abc":
            self.add_queue(f"{host}/troupe.yaml", "mail")
        backup = servers.ROOT / "test/frozen/release-0.4.0/state.backup"
        self.assertEqual(self.init("x,y,z", "--restore", backup, "--run-missed").stderr, "")
        self.assertIn("mail", self.deployment("z")["components"])
        self.assertEqual(self.files()["x/restore.backup"], backup.read_bytes())
        self.assertRegex(self.files()["x/install.sh"], b"source='backup'.* --run-missed")
        self.assertIn("no longer restore", self.init().stderr)
        self.assertNotIn("x/restore.backup", self.files())
        self.assertEqual(self.files()["x/install.sh"], self.files()["a/install.sh"])

    def test_a_frozen_site_keeps_its_state(self):
        frozen = servers.ROOT / "test/frozen"
        self.init("a,b,c,d")
        shutil.copytree(frozen / "site", self.site, dirs_exist_ok=True)
        (self.site / "peer-next.secret").write_text("5e" * 32 + "\n")
        self.add_queue("troupe.yaml", "mail")
        done = self.init()
        self.assertIn("no longer restore", done.stderr)
        self.assertIn("Both peer secrets are valid", done.stdout)
        self.assertEqual(self.peers("b")["observers"], [4])
        self.assertIn("mail", self.deployment("a")["components"])
        for min_epoch in b"1000010000", b"1000020000":
            self.init(None, "--restore", frozen / "release-0.4.0/state.backup")
            self.assertIn(b"--min-epoch " + min_epoch, self.files()["a/install.sh"])

    def test_a_wrong_change_leaves_the_site_alone(self):
        self.assertIn("not a site", self.init("a,b,c", "--rotate", "peer-secret", code=2).stderr)
        self.init("a,b,c,d", "--observers", "d")
        before = self.files()
        for members, *words, message in (
                ("x,y,z", "--survivor or --restore"),
                ("x,y,z", "--restore", __file__, "Nothing was changed"),
                ("x,y,z", "--survivor", "a", "not a member"),
                ("x,y,z", "--survivor", "x", "new to this site"),
                ("d,y,z", "--survivor", "d", "must vote"), (None, "--survivor", "a,b", "one host"),
                (None, "--observers", "a,b,c,d", "all members"), (None, "--run-missed", "add --")):
            self.assertIn(message, self.init(members, *words, code=2).stderr)
        self.assertEqual(self.files(), before)

    def test_observers(self):
        self.init("a,b,c")
        self.assertNotIn("promote", self.init("a,b,c,d", "--observers", "d").stdout)
        self.assertIn("member 4, an observer", self.init().stdout)
        self.assertEqual(self.peers("a")["observers"], [4])
        self.assertIn("member promote 4", self.init(None, "--observers", "none").stdout)
        self.assertNotIn("observers", self.peers("d"))
        self.init(None, "--observers", "b,c,d")
        self.assertRegex(self.init(None, "--observers", "a").stdout, "(?s)promote 4.*remove 1")

    def test_a_restore_onto_observers_says_how_they_vote(self):
        self.init("a,b,c,x,y,z", "--observers", "x,y,z")
        for members in ("x,y,z", "x,y,new"):
            self.assertIn("--observers none", self.init(members, "--survivor", "x", code=2).stderr)
        self.assertRegex(self.init("a,y,z", "--survivor", "a").stderr,
                         "Only 1 of 3 members will vote, and not y, z; .* `--observers none`")
        self.assertEqual(self.init(None, "--survivor", "a", "--observers", "none").stderr, "")
        self.assertNotIn("observers", self.peers("y"))

    @programs.needs("strace")
    def test_a_killed_call_is_completed(self):
        for renames in (1, 2, 4, 6, 13, 33):
            shutil.rmtree(self.site, ignore_errors=True)
            killed = subprocess.run(
                ["strace", "-o", os.devnull, "-e", f"inject=/^rename:signal=KILL:when={renames}",
                 servers.troupe_program(), "init", self.site, "--members", "a,b,c"],
                capture_output=True, check=False)
            self.assertEqual(killed.returncode, -9, killed.stderr)
            secrets = self.secrets()
            self.assertIn("Created", self.init("a,b,c").stdout)
            self.assertLessEqual(secrets.items(), self.secrets().items())
            self.assertFalse(list(self.site.rglob(".*")))
            self.deployment("a")

    def test_a_damaged_site_is_left_alone(self):
        self.init("a,b,c")
        for name, text, message in (*((name, None, "is missing") for name in SHARED),
                                    ("site.json", "{", "is corrupt"),
                                    ("troupe.yaml", "a: [\n", "troupe.yaml:"),
                                    ("c/disk.key", "other", "differs from"),
                                    ("c/server-key.pem", "junk", "not in PEM format"),
                                    ("c/troupe.yaml", "troupe: 1\n", "ends with `# init`")):
            with self.subTest(name):
                file = self.site / name
                file.rename(self.home / "intact")
                if text:
                    file.write_text(text)
                before = self.files()
                self.assertIn(message, self.init("a,b,c,d", code=2).stderr)
                self.assertEqual(self.files(), before)
                (self.home / "intact").rename(file)
        directory = os.open(self.site, os.O_RDONLY)
        self.addCleanup(os.close, directory)
        fcntl.flock(directory, fcntl.LOCK_EX)
        self.assertIn("another command", self.init(code=1).stderr)

    def test_bad_input(self):
        for members, message in ((None, "has no members yet"), ("a,,b", "not a host name"),
                                 ("a:2888", "without a port"), ("../a", "not a host name"),
                                 ("a;b", "not a host name"), ("a,b,A", "twice"),
                                 ("fd00::1,fd00:0::1", "twice"), ("Admin", "reserved"),
                                 ("ca.pem", "reserved"), ("*.a", "one host"), ("::", "one host"),
                                 ("a,localhost", "cannot reach")):
            self.assertIn(message, self.init(members, code=2).stderr)
        self.assertFalse(self.site.exists())

    def isolate(self):
        try:
            isolation.enter_network_namespace()  # The members have the default ports.
        except OSError as error:
            self.skipTest(f"cannot create a network namespace: {error.strerror}")

    def start(self, directory):
        server = self.enterContext(subprocess.Popen(
            [servers.troupe_program(), "run", f"{directory}/troupe.yaml"], cwd=self.home,
            env=environment({}), stderr=subprocess.DEVNULL))
        self.addCleanup(server.kill)
        return server

    def test_an_observer_joins_during_a_rotation_and_no_member_restarts(self):
        def troupe(host, *words, code=0):
            return run_troupe("--server", f"{host}:2190", *words, code=code,
                              variables={"TROUPE_SECURITY_DIR": self.site / "admin"}).stdout

        def join():
            server = self.start(self.site / observer)
            troupe(observer, "sync", "/")
            server.kill()
            server.wait()

        self.isolate()
        voter, observer = "127.0.0.1", "127.0.0.2"
        self.init(voter)
        old = self.files()["peer.secret"]
        self.start(self.site / voter)
        troupe(voter, "sync", "/")
        self.init(f"{voter},{observer}", "--observers", observer)
        self.assertIn("peers.members", troupe(voter, "reload", code=1))
        added = run_troupe("--server", f"{voter}:2190", "member", "add", 2, f"{observer}:2888",
                           variables={"TROUPE_SECURITY_DIR": self.site / "admin"})
        self.assertNotIn("promote", added.stderr)
        self.init(None, "--rotate", "peer-secret")
        self.assertIn("next_secret_file", troupe(voter, "reload"))
        self.assertIn("Both peer secrets", self.init().stdout)
        self.init(None, "--rotate", "peer-secret")
        self.assertNotIn(old, self.files().values())
        join()
        troupe(voter, "reload")
        join()
        (self.site / observer / "peer.secret").write_bytes(old)
        with subprocess.Popen(["timeout", "60", servers.troupe_program(), "run",
                               self.site / observer / "troupe.yaml"],
                              stderr=subprocess.PIPE, text=True) as outdated:
            is_refused = any("secret differs" in line for line in outdated.stderr)
            outdated.terminate()
        self.assertTrue(is_refused)

    def test_a_rehearsed_promotion_stops_the_old_voter(self):
        self.isolate()
        voter, observer = "127.0.0.1", "127.0.0.2"
        login = {"TROUPE_SECURITY_DIR": self.site / "admin"}
        self.init(f"{voter},{observer}", "--observers", observer)
        members = [self.start(self.site / host) for host in (voter, observer)]
        run_troupe("--timeout", "60", "--server", f"{observer}:2190", "create", "/a",
                   variables=login)
        for member in reversed(members):
            member.terminate()
            member.wait()
        promoted = self.init(observer, "--observers", "none", "--survivor", observer, "--json")
        run_troupe(*shlex.split(json.loads(promoted.stdout)["next"][0])[1:])
        self.start(self.site / observer)
        run_troupe("--timeout", "60", "get", "/a", variables=login)
        self.start(self.site / voter).wait(60)
        self.assertIn("supersedes", (self.site / voter / "data/superseded").read_text())

    def test_a_restore_describes_its_backup(self):
        backup = next((servers.ROOT / "test/frozen/release-0.7.0/copies").glob("*.backup"))
        info = json.loads(run_troupe("--json", "backup", "verify", backup).stdout)
        expected = {"bytes": backup.stat().st_size, "time": info["time"]}
        described = json.loads(self.init("127.0.0.1", "--restore", backup, "--json").stdout)
        self.assertEqual(described["backup"], expected)

        self.isolate()
        shutil.rmtree(self.site)
        self.init("127.0.0.1")
        self.start(self.site / "127.0.0.1")
        servers.wait_until((self.site / "127.0.0.1/data/ensemble").exists, "the ensemble's id")
        backup = self.home / "new.backup"
        info = json.loads(run_troupe("--json", "--timeout", "60", "backup", "save", backup,
                                     variables={"TROUPE_SECURITY_DIR": self.site / "admin"}).stdout)
        text = self.init("127.0.0.2", "--restore", backup).stdout
        self.assertIn(f"{backup.stat().st_size} bytes, from ensemble {info['ensemble']}, "
                      f"as of {info['time']}", text)
        self.assertIn(f"--supersede {info['ensemble']}", text)

    def test_moved_members_are_closed_from_their_first_start(self):
        self.isolate()
        hosts = ("127.0.0.1", "127.0.0.2", "127.0.0.3")
        self.init(",".join(hosts))
        run_troupe("init-security", self.site, "--issue-client", "ann")
        for host in hosts:
            (self.site / host).rename(self.home / host)
            self.start(host)
        login = {"TROUPE_SECURITY_DIR": self.site / "admin"}
        ann = ("--tls-certificate", self.site / "ann.pem", "--tls-key", self.site / "ann-key.pem")
        refused = run_troupe("--timeout", "20", *ann, "create", "/a", variables=login, code=3)
        self.assertIn("CN=ann", refused.stderr)
        run_troupe("create", "/a", variables=login)
        run_troupe("changes", "/a", "--since", "1m", variables=login)  # It needs disk.key.
        run_troupe("backup", "rotate", self.home / "backups", variables=login)
        run_troupe(*ann, "set", "/zookeeper/backup", "0", variables=login, code=3)
        self.assertTrue((self.home / hosts[2] / "data").is_dir())


if __name__ == "__main__":
    main()
