#!/usr/bin/python3
"""`troupe backup rotate`, and the finding about backups that have stopped."""

import pathlib
import secrets

from support.backups import BackupCase
from support.case import main
from support.servers import wait_until


class Rotate(BackupCase):

    def rotate(self, *words):
        return pathlib.Path(self.json("backup", "rotate", "all", *words)["file"]).name

    def names(self):
        return {file.name for file in (self.home / "all").iterdir()}

    def is_overdue(self):
        return "last regular backup" in self.troupe("doctor", code=None).stdout

    def test_only_a_verified_backup_of_the_same_history_displaces_another(self):
        self.serve()
        folder = self.home / "all"
        oldest = folder / self.rotate()
        oldest.rename(folder / "troupe-29990101T000000Z.backup")  # As with a wrong clock.
        self.assertEqual(self.json("backup", "save", "all/mine.backup")["server"], self.native)
        (folder / "troupe-20200101T000000Z.backup").write_text("corrupt")
        kept = {"mine.backup", "troupe-20200101T000000Z.backup", self.rotate("--keep", 2),
                self.rotate("--keep", 2)}
        self.assertEqual(self.names(), kept)

        key = self.home / "key"
        key.touch(0o600)
        key.write_text(secrets.token_hex(32))
        self.serve({"log.encryption_key_file": key})
        kept.add(self.rotate("--keep", 1, "--key-file", key))
        failed = self.troupe("backup", "rotate", "all", "--keep", 1, code=1)
        self.assertIn("cannot verify", failed.stderr)
        self.troupe("backup", "rotate", "all", "--keep", 0, code=2)
        self.assertEqual(self.names(), kept)

    def test_the_finding_lasts_until_the_next_backup(self):
        self.serve()
        self.assertFalse(self.is_overdue())
        self.rotate("--warn-after", "1ms")
        wait_until(self.is_overdue, "the finding")
        self.rotate()
        self.assertEqual(self.troupe("get", "/zookeeper/backup").stdout.strip(), "129600000")
        wait_until(lambda: not self.is_overdue(), "the finding's end")
        self.troupe("delete", "/zookeeper/backup")


if __name__ == "__main__":
    main()
