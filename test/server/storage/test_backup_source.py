#!/usr/bin/python3
"""What a backup records about its source, where it is written, and where it is restored."""

import datetime
import os
import pathlib
import pty
import secrets
import shutil
import subprocess
import time

from support import servers, wire
from support.backups import BackupCase
from support.case import main
from support.secure import environment


class BackupSource(BackupCase):

    def save_to(self, output, *flags):
        return subprocess.run(
            [servers.troupe_program(), "--server", self.native, "backup", "save", "-", *flags],
            stdout=output, stderr=subprocess.PIPE, text=True, timeout=30, check=False,
            cwd=self.home, env=environment(None))

    def kept(self):
        return sorted(self.home.glob("b.replaced-*"))

    def test_members_replace_each_others_backups_but_another_source_does_not(self):
        ensemble = self.ensemble()
        identity, before = self.ensemble_id(ensemble), int(time.time())
        self.create(ensemble.address(1), range(3))
        for number in ensemble.running:
            self.native = f"127.0.0.1:{ensemble.native_ports[number]}"
            self.assertEqual(self.troupe("backup", "save", "b").stderr, "")
        self.assertEqual(self.kept(), [])
        verified = self.json("backup", "verify", "b")
        self.assertEqual(verified["ensemble"], identity)
        taken = datetime.datetime.fromisoformat(verified["time"]).timestamp()
        self.assertTrue(before <= taken <= time.time(), verified)
        self.assertEqual(self.json("backup", "restore", "b", "--data-dir", "d")["ensemble"],
                         identity)

        for count in (1, 2):
            good = (self.home / "b").read_bytes()
            other = self.serve()
            self.create(other.address, range(100 * count))  # Its zxid may well be higher.
            done = self.troupe("backup", "save", "b")
            self.assertRegex(done.stderr, "warning: the old .*/b is kept as .*, because it is from")
            self.assertEqual(len(self.kept()), count)
            self.assertEqual(self.kept()[-1].read_bytes(), good)
            self.assertNotIn("ensemble", self.json("backup", "verify", "b"))

    def test_a_backup_of_the_last_release_is_read_and_kept(self):
        frozen = servers.ROOT / "test/frozen/release-0.2.0/state.backup"
        shutil.copyfile(frozen, self.home / "b")
        self.assertNotIn("time", self.json("backup", "verify", "b"))
        self.serve()
        kept = self.json("backup", "save", "b")["kept"]
        self.assertEqual(pathlib.Path(kept).read_bytes(), frozen.read_bytes())

    def test_the_frozen_backup_with_a_source_is_read(self):
        frozen = servers.ROOT / "test/frozen/backup/with-source.backup"
        verified = self.json("backup", "verify", frozen)
        self.assertEqual([verified[key] for key in ("zxid", "time", "ensemble")],
                         ["0x100000006", "2026-12-28T23:25:31Z", "5e35d2405144caee"])
        self.assertIn("value", self.troupe("tree-export", "/kept", "--from", frozen).stdout)

    def test_standard_output(self):
        self.serve()
        self.troupe("create", "/kept", "value")
        with open(self.home / "b", "wb") as output:
            done = self.save_to(output)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn(self.json("backup", "verify", "b")["zxid"], done.stderr)
        self.assertIn("value", self.troupe("tree-export", "/kept", "--from", "b").stdout)
        with open("/dev/full", "wb") as output:
            done = self.save_to(output)
        self.assertIn("cannot write the backup to standard output: No space", done.stderr)
        self.assertEqual(done.returncode, 1)
        for end in (terminal := pty.openpty()):
            self.addCleanup(os.close, end)
        done = self.save_to(terminal[1])
        self.assertIn("terminal", done.stderr)
        self.assertEqual(done.returncode, 2)

    def test_an_earlier_state_of_an_encrypted_server(self):
        key = self.home / "key"
        key.write_text(secrets.token_hex(32))
        key.chmod(0o600)
        server = self.serve({"log.encryption_key_file": key})
        self.create(server.address, range(3))
        link = self.connect(server.address)
        link.ok(wire.create("/all/3"))
        point = hex(link.last_zxid)
        self.troupe("deleteall", "/all")
        self.troupe("backup", "save", "b")
        self.assertIn("--key-file",
                      self.troupe("backup", "save", "b", "--at", point, code=1).stderr)
        self.assertEqual(self.kept(), [])

        done = self.troupe("backup", "save", "b", "--at", point, "--key-file", key)
        self.assertIn("is above the new backup's " + point, done.stderr)
        with open(self.home / "piped", "wb") as output:
            self.assertEqual(self.save_to(output, "--at", point, "--key-file", key).returncode, 0)
        for name in ("b", "piped"):
            verified = self.json("backup", "verify", name, "--key-file", key)
            self.assertEqual((verified["zxid"], verified["encrypted"]), (point, True))
            self.assertIn("time", verified)

        # The deployment file decides about the directory; --key-file only opens the backup.
        config, data = servers.troupe_config("single.yaml"), self.home / "data"
        restore = ("backup", "restore", "b", "--config", config)
        self.assertFalse(self.json(*restore, "--key-file", key)["encrypted"])
        self.assertEqual(self.created(self.serve(data_dir=data).address), [0, 1, 2, 3])
        self.json(*restore, "--set", "node.data_dir=secret", "--set",
                  f"log.encryption_key_file={key}")
        self.assertIn("--key-file", self.troupe("inspect", "secret", code=1).stderr)

    def test_the_configuration_names_the_directory_and_the_id(self):
        self.create(self.serve().address, range(3))
        self.troupe("backup", "save", "b")
        config = servers.troupe_config("single.yaml")
        restored = self.json("backup", "restore", "b", "--config", config, "--id", 7)
        self.assertEqual((restored["data_dir"], restored["server"]), (str(self.home / "data"), 7))
        server = self.serve({"node.id": 7}, data_dir=self.home / "data")
        self.assertEqual(self.created(server.address), [0, 1, 2])

        (self.home / "zoo.cfg").write_text(
            f"tickTime=2000\nclientPort=2181\ndataDir={self.home}/zk\ndataLogDir={self.home}/log\n")
        self.assertEqual(self.json("backup", "restore", "b", "--config", "zoo.cfg")["data_dir"],
                         str(self.home / "log/troupe"))

        (self.home / "memory.yaml").write_text(
            pathlib.Path(config).read_text().replace("storage.wal", "storage.memory"))
        done = self.troupe("backup", "restore", "b", "--config", "memory.yaml", code=1)
        self.assertIn("keeps its data in storage.memory", done.stderr)
        done = self.troupe("backup", "restore", "b", "--config", config,
                           "--set", "log.type=storage.sqlite", code=2)
        self.assertRegex(done.stderr, "(?s)no plugin with the type .storage.sqlite.*storage.wal")
        self.assertNotIn("which no component gives", done.stderr)
        for flags in ([], ["--config", config, "--data-dir", "x"], ["--config", "missing.yaml"],
                      ["--data-dir", "x", "--set", "node.id=2"]):
            self.troupe("backup", "restore", "b", *flags, code=2)
        self.assertFalse((self.home / "x").exists())


if __name__ == "__main__":
    main()
