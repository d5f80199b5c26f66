#!/usr/bin/python3
"""`troupe migrate` on generated ZooKeeper files. conformance:migrate_command has a real server."""

import os
import pathlib
import shutil
import socket
import subprocess
import tempfile
import time
import unittest
import urllib.error
import urllib.request

import yaml

from support import servers, wire
from support.case import main
from support.jute import Acl
from support.migrate import Site, findings, troupe
from support.ports import free_port
from support.servers import wait_until
from support.zookeeper_files import LONGEST_TTL_MS, TTL, History, read_tree

MISMATCHES = {"znode_too_large", "ttl_disabled", "acl_without_login"}
JAAS = ('Server { org.apache.zookeeper.server.auth.DigestLoginModule required\n'
        '  user_ann="ann-secret"; };\n')
NOBODY = 65534


def small_history(epoch=0):
    history = History(epoch=epoch)
    history.snapshot()
    history.open_session()
    history.log(history.create("/app", b"data"))
    return history


class MigrateCase(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.site = self.new_site("site")

    def new_site(self, name):
        site = Site(self.home / name)
        self.addCleanup(site.stop)
        site.configure()
        return site

    def save(self, history):
        history.save(self.site.data_dir, self.site.log_dir)

    def save_unusual_data(self):
        history = small_history()
        history.log(history.create("/big", bytes(3_000_000)))
        history.log(history.create("/ttl", owner=TTL + LONGEST_TTL_MS))
        history.log(history.create("/closed", acl=(Acl(31, "sasl", "ann"),)))
        self.save(history)

    def jaas_flag(self):
        (self.home / "jaas.conf").write_text(JAAS)
        return f"-Djava.security.auth.login.config={self.home}/jaas.conf"


class Checks(MigrateCase):
    def test_data_that_the_settings_do_not_allow_is_reported_until_the_advice_is_followed(self):
        self.save_unusual_data()
        before = self.site.files()
        errors = findings(self.site.migrate("--check", code=1), "error")
        self.assertEqual(set(errors), MISMATCHES)
        for code, path in (("znode_too_large", "/big"), ("ttl_disabled", "/ttl"),
                           ("acl_without_login", "/closed")):
            self.assertIn(path, errors[code]["message"])
        self.assertFalse(self.site.write_output(code=1)["ready"])
        self.assertEqual(self.site.files(), before)

        self.site.configure(*(errors[code]["advice"].split()[1]
                              for code in ("znode_too_large", "ttl_disabled")))
        flags = self.jaas_flag()
        report = self.site.migrate("--check", SERVER_JVMFLAGS=flags)
        self.assertEqual(set(findings(report, "warning")), {"jvm_not_found", "zxid_not_compared"})
        self.assertEqual((report["data"]["zxid"], report["data"]["shortest_session_timeout_ms"]),
                         ("0x5", 20_000))
        report = self.site.migrate("--check", "--set", "tree.acl_schemes=digest,ip", code=1,
                                   SERVER_JVMFLAGS=flags)
        self.assertEqual(set(findings(report, "error")), {"acl_scheme_disabled"})

    def test_check_names_the_command_until_the_data_is_imported(self):
        self.save_unusual_data()
        self.assertRegex(troupe("check", self.site.config).stdout,
                         "^.* ok, .* data was not checked; run `troupe migrate --check`")
        self.assertIn("not checked", troupe("check", self.site.config, "--json").stderr)
        self.assertRegex(troupe("migrate", "--check", self.site.config).stdout,
                         "\n  trial +not checked")
        self.site.program = [servers.troupe_program(), "run", self.site.config]
        self.site.start()
        self.assertNotIn("not checked", troupe("check", self.site.config).stdout)
        self.assertIn("already_imported", findings(self.site.migrate("--check"), "warning"))

    def test_a_refusal_of_the_first_start_is_reported(self):
        self.save(small_history())
        self.site.program = [servers.troupe_program(), "run", self.site.config]
        self.site.start()
        self.site.stop()
        shutil.rmtree(self.site.log_dir / "troupe")
        errors = findings(self.site.migrate("--check", code=1), "error")
        self.assertIn("imported before", errors["start_refused"]["message"])

    def test_a_busy_port_of_a_new_gateway_is_an_error(self):
        self.save(small_history())
        with socket.create_server(("127.0.0.1", self.site.http)):
            errors = findings(self.site.write_output(code=1), "error")
        self.assertIn("--set http.listen=", errors["port_in_use"]["advice"])

    def test_the_tree_is_compared_with_its_limit(self):
        self.save_unusual_data()
        for limit, severity, code in (("2MiB", "error", "tree_full"),
                                      ("3MiB", "warning", "tree_nearly_full")):
            report = self.site.migrate("--check", "--set", f"tree.max_bytes={limit}", code=1)
            self.assertIn(code, findings(report, severity))

    def test_a_corrupt_log_is_an_error(self):
        history = small_history()
        history.log(history.create("/later"))
        self.save(history)
        (log,) = self.site.log_dir.glob("version-2/log.*")
        log.write_bytes(log.read_bytes().replace(b"data", b"dada"))
        errors = findings(self.site.migrate("--check", code=1), "error")
        self.assertIn(f"{log}, offset", errors["import_refused"]["message"])

    def test_a_missing_log_is_an_error_until_the_operator_allows_it(self):
        history = small_history()
        history.snapshot()
        history.log(history.create("/later"))
        self.save(history)
        self.site.configure(f"dataLogDir={self.site.data_dir}")
        errors = findings(self.site.migrate("--check", code=1), "error")
        message = errors["import_refused"]["message"]
        self.assertIn("holds no transaction log", message)
        report = self.site.write_output(*message.split()[-2:])
        self.assertIn("import_warning", findings(report, "warning"))
        self.site.spawn_unit()
        wait_until(lambda: "import_finished" in self.site.log(), "the import")

    def test_the_text_has_the_pause_and_escapes_the_data(self):
        history = small_history()
        history.open_session(timeout_ms=500)
        history.log(history.create("/odd", acl=(Acl(31, "\x1b[2J", "x"),)))
        self.save(history)
        done = troupe("migrate", "--check", self.site.config)
        self.assertEqual(done.returncode, 1)
        self.assertIn("zoo.cfg: not ready, 1 error, 3 warnings\n", done.stdout)
        self.assertRegex(done.stdout, r"pause +about \w+; the shortest session timeout is 500ms")
        self.assertIn("reaches the shortest session timeout", done.stdout)
        self.assertNotIn("\x1b", done.stdout)

    def test_a_single_server_without_data_is_not_ready(self):
        report = self.site.migrate("--check", code=1)
        self.assertIn("no_data", findings(report, "warning"))
        self.assertIn("start_refused", findings(report, "error"))

    def test_wrong_settings_and_arguments_give_exit_code_2(self):
        for words in ((), ("--check", "--out", self.home), ("--out", "a\nb")):
            self.assertEqual(troupe("migrate", self.site.config, *words).returncode, 2)
        self.site.configure("maxSessionTimeout=long")
        self.assertIn("invalid_settings", findings(self.site.migrate("--check", code=2), "error"))
        self.assertIn("maxSessionTimeout cannot be", self.site.printed)


class Output(MigrateCase):
    def test_a_second_run_overwrites_nothing(self):
        self.save(small_history())
        options = ("--set", "clients.four_letter_words=srvr,ruok")
        self.site.write_output(*options)
        deployment = self.site.out / "deployment.yaml"
        self.assertEqual(troupe("check", deployment).returncode, 0)
        written = self.site.files()
        (self.site.out / "troupe-zookeeper.service").unlink()
        self.site.write_output(*options)
        self.assertEqual(self.site.files(), written)

        deployment.write_text(deployment.read_text() + "# edited\n")
        (self.site.out / "troupe-zookeeper.service").unlink()
        edited = self.site.files()
        errors = findings(self.site.write_output(*options, code=1), "error")
        self.assertIn("deployment.yaml", errors["output_differs"]["message"])
        self.assertEqual(self.site.files(), edited)

    def test_the_server_outlives_each_of_zookeepers_directories(self):
        history = small_history(epoch=3)
        history.snapshot()
        history.log(history.create("/later"))
        self.save(history)
        secret = self.site.data_dir / "key"
        secret.write_text(os.urandom(32).hex())
        self.site.write_output("--set", f"log.encryption_key_file={secret}")
        for directory in (self.site.data_dir, self.site.log_dir):
            self.site.spawn_unit()
            self.site.wait_for_service(time.monotonic() + 60)
            self.site.stop()
            kept = directory.rename(self.home / "away")
            self.assertEqual(read_tree(wire.Wire.open(self.site.start().address)), history.tree())
            self.site.stop()
            kept.rename(directory)

    def test_the_printed_way_back_moves_nothing_after_a_failed_export(self):
        self.save(small_history())
        printed = troupe("migrate", self.site.config, "--out", self.site.out).stdout
        commands = [line for line in printed.partition("To go back to ZooKeeper")[2].splitlines()
                    if line.startswith(" " * 7) and "systemctl" not in line]
        before = self.site.files()
        done = subprocess.run(["sh", "-c", "\n".join(commands)], capture_output=True, text=True,
                              timeout=60, check=False)
        self.assertIn("troupe export:", done.stderr)
        self.assertEqual(self.site.files(), before)

    @unittest.skipUnless(shutil.which("systemd-analyze"), "systemd is not installed")
    def test_systemd_accepts_the_unit(self):
        self.save(small_history())
        self.site.write_output()
        unit = shutil.copy(self.site.out / "troupe-zookeeper.service", self.home)
        done = subprocess.run(["systemd-analyze", "verify", "--man=no", unit], text=True,
                              capture_output=True, timeout=60, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertNotIn("troupe-zookeeper", done.stderr)

    def test_the_service_gets_the_user_of_the_data_and_its_files(self):
        if os.geteuid() != 0:
            return self.skipTest("only root can give files to another user")
        self.save(small_history())
        os.chown(self.site.data_dir / "version-2", NOBODY, NOBODY)
        errors = findings(self.site.write_output(code=1), "error")
        self.assertEqual(set(errors), {"output_unreachable", "data_dir_unwritable"})
        self.home.chmod(0o755)
        (self.site.folder / "troupe-logs").mkdir()
        errors = findings(self.site.write_output(code=1), "error")
        advice = errors["data_dir_unwritable"]["advice"].partition(": ")[2]
        subprocess.run(["sh", "-c", advice], check=True, timeout=60)
        self.site.write_output()
        owners = {path.name: path.stat().st_uid
                  for path in (self.site.out, *self.site.out.iterdir())}
        self.assertEqual({name for name, owner in owners.items() if owner}, {"deployment.yaml"})
        self.assertIn("\nUser=nobody\n", (self.site.out / "troupe-zookeeper.service").read_text())

    def test_the_administrator_can_log_in_where_clients_must(self):
        self.save(small_history())
        self.site.configure("sessionRequireClientSASLAuth=true")
        report = self.site.write_output(SERVER_JVMFLAGS=self.jaas_flag())
        login = (self.site.out / "admin.auth").read_text().strip()
        for secret in ("ann-secret", login.rpartition(":")[2]):
            self.assertNotIn(secret, self.site.printed)
            self.assertNotIn(secret, (self.site.out / "deployment.yaml").read_text())
        self.site.spawn_unit()
        wait_until(lambda: " info ready " in self.site.log() and self.site.mode(), "the server")
        self.site.follow(report["steps"])
        self.assertTrue((self.site.folder / "migrated.backup").exists())
        self.assertIn("TROUPE_AUTH must be", troupe("ls", "/", "--server", self.site.hosts,
                                                    TROUPE_AUTH="password").stderr)

    def test_renumbered_members_form_an_ensemble_in_which_only_administrators_take_backups(self):
        history = small_history(epoch=3)
        sites = {number: self.new_site(str(number)) for number in (0, 1, 1001)}
        lines = [f"server.{number}=127.0.0.1:{free_port()}:{free_port()}" for number in sites]
        reports, admin_port = {}, free_port()
        for number, site in sites.items():
            site.configure(*lines,
                           f"DigestAuthenticationProvider.superDigest={servers.SUPER_DIGEST}",
                           *(["admin.enableServer=true", "admin.serverAddress=127.0.0.1",
                              f"admin.serverPort={admin_port}"] if number == 0 else []))
            (site.data_dir / "myid").write_text(f"{number}\n")
            history.save(site.data_dir, site.log_dir)
            reports[number] = site.write_output()
            self.assertEqual(reports[number]["renumbered_ids"], reports[0]["renumbered_ids"])
            site.spawn_unit()
        self.assertEqual(set(reports[0]["renumbered_ids"]), {"0", "1001"})
        for number, site in sites.items():
            wait_until(lambda: " info ready " in site.log() and site.mode(), "a leader", 60)
            node = yaml.safe_load((site.out / "deployment.yaml").read_text())["node"]
            self.assertEqual(node["id"], reports[0]["renumbered_ids"].get(str(number), number))
            client = wire.Wire.open(site.address)
            self.assertEqual(read_tree(client), history.tree())
            client.close()
            save = ("--server", f"127.0.0.1:{site.native}", "backup", "save", self.home / "backup")
            self.assertEqual(troupe(*save).returncode, 3)
            self.assertEqual(troupe(*save, "--auth", f"digest:{servers.SUPER_LOGIN}").returncode, 0)
            site.follow(reports[number]["steps"])
        for port in (admin_port, sites[0].http):
            with self.assertRaises(urllib.error.HTTPError) as refusal:
                urllib.request.urlopen(f"http://127.0.0.1:{port}/commands/snapshot", timeout=20)
            with refusal.exception as response:
                self.assertIn(response.code, (401, 403))


if __name__ == "__main__":
    main()
