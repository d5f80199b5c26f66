#!/usr/bin/python3
"""Backups that leave the machine through rclone, and come back through the standard input."""

import concurrent.futures
import os
import pathlib
import re
import shlex
import shutil
import signal
import socket
import subprocess
import time

from support import programs, servers
from support.backups import BackupCase
from support.case import main
from support.object_store import ObjectStore
from support.ports import free_port
from support.secure import environment
from support.servers import ROOT, wait_until

TARGET = "far:bucket/troupe"
COPY_FAILED = 6


@programs.needs("rclone")
class CopyCase(BackupCase):
    """The remote `far` is a local directory."""

    def setUp(self) -> None:
        super().setUp()
        self.remote = self.home / "far/bucket/troupe"
        self.config = self.home / "rclone.conf"
        self.config.write_text(f"[far]\ntype = alias\nremote = {self.home}/far\n")
        for folder in ("tools", "tmp"):
            (self.home / folder).mkdir()
        (self.home / "tools/troupe").symlink_to(os.path.abspath(servers.troupe_program()))
        self.tool("sleep", "")  # The pause before a second attempt.

    def tool(self, name: str, script: str) -> None:
        """Puts a program in front of PATH. Its script finds the real rclone in $rclone."""
        file = self.home / "tools" / name
        file.write_text(f"#!/bin/sh\nrclone={shutil.which('rclone')}\n{script}\n")
        file.chmod(0o755)

    def variables(self, **further: object) -> dict[str, str]:
        """rclone gets only the test's remotes, and looks for no credentials elsewhere."""
        inherited = {name: value for name, value in environment({}).items()
                     if not name.startswith(("AWS_", "RCLONE_"))}
        own = {"TROUPE_SERVER": self.native or "", "RCLONE_CONFIG": self.config, "HOME": self.home,
               "PATH": f"{self.home}/tools:{os.environ['PATH']}", "TMPDIR": self.home / "tmp",
               "AWS_EC2_METADATA_DISABLED": "true", "no_proxy": "127.0.0.1", **further}
        return inherited | {name: str(value) for name, value in own.items()}

    def execute(self, *words: object, code: int = 0, stdin: bytes = b"",
                **variables: object) -> str:
        """Returns both outputs."""
        done = subprocess.run(
            [str(word) for word in words], input=stdin, cwd=self.home, timeout=120, check=False,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env=self.variables(**variables))
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout.decode()

    def rotate(self, *words: object, folder: str = "all", code: int = 0) -> str:
        return self.execute("troupe", "backup", "rotate", folder, "--copy-to", TARGET, *words,
                            code=code)

    def copy(self, *words: object, folder: str = "all") -> str:
        """Rotates, and returns the name of the new copy."""
        return re.findall(rf"(?m)^copy +{TARGET}/(.*)", self.rotate(*words, folder=folder))[0]

    def copies(self) -> set[str]:
        return {file.name for file in self.remote.glob("*")}

    def backups(self, folder: str = "all") -> list[pathlib.Path]:
        return sorted((self.home / folder).glob("*.backup"))

    def has_finding(self) -> bool:
        return "attempt to copy a backup" in self.troupe("doctor", code=None).stdout

    def fail_once(self) -> None:
        self.tool("rclone", f'mkdir {self.home}/failed 2>/dev/null && exit 1; exec $rclone "$@"')


class Copies(CopyCase):

    def test_keep_deletes_only_older_copies_of_the_same_history(self) -> None:
        self.serve()
        foreign = self.copy(folder="other")
        self.serve()
        first = self.copy()
        self.assertEqual((self.remote / first).read_bytes(), self.backups()[0].read_bytes())
        self.assertEqual((self.remote / first).stat().st_mode & 0o077, 0)
        stem = first[:-len("0000000000000001.backup")]
        strangers = {"notes.txt", "troupe-20200101T000000Z.backup", f"{stem}{0:016x}.backup",
                     f"{stem}{2**60:016x}.backup", f"{stem}{2**60:016x}.backup.1.partial"}
        for name in (*strangers, f"{first}.1.partial"):
            shutil.copy(self.remote / foreign, self.remote / name)
        # As with a wrong clock.
        (self.remote / first).rename(self.remote / f"troupe-2999{first[len('troupe-2999'):]}")
        second = self.copy(folder="second machine")
        output = self.rotate("--keep", 2)
        self.assertRegex(output, r"deleted_copies +1\n")
        self.assertIn("1 copy of other ensembles", output)
        self.assertIn(f"{0:016x}.backup is kept, because it is from", output)
        self.assertEqual(self.copies(), {foreign, second, *strangers,
                                         *re.findall(rf"copy +{TARGET}/(.*)", output)})

    def test_machines_share_a_target(self) -> None:
        self.serve()
        folders = ("a", "b", "c")
        self.copy()
        for folder in folders:
            self.troupe("backup", "rotate", folder)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            names = list(pool.map(
                lambda folder: self.copy("--keep", 1, "--copy-only", folder=folder), folders))
        self.assertIn(names[-1], self.copies())
        self.assertEqual(self.copy("--keep", 1, "--copy-only", folder="c"), names[-1])
        self.assertEqual(self.copies(), {names[-1]})

    def test_a_late_copy_counts_warn_after_from_the_backup(self) -> None:
        def allowed_age_ms() -> int:
            return int(self.troupe("get", "/zookeeper/backup").stdout)

        self.serve()
        self.troupe("backup", "rotate", "all", "--warn-after", "2h")
        self.copy("--copy-only")
        self.assertEqual(allowed_age_ms(), 7_200_000)
        self.copy("--copy-only", "--warn-after", "1h")
        self.assertIn(allowed_age_ms(), range(1, 3_600_000))

    def test_a_copy_that_reads_back_wrong_displaces_nothing_and_is_a_finding(self) -> None:
        self.serve()
        good = self.copy()
        for damage in ("head -c -1", "tr t x", "cat - rclone.conf"):
            self.tool("rclone", f'[ $1 = cat ] || exec $rclone "$@"; $rclone "$@" | {damage}')
            self.assertIn("read back differs", self.rotate("--keep", 1, code=COPY_FAILED))
            self.assertEqual(self.copies(), {good})
        wait_until(self.has_finding, "the finding")

        (self.home / "tools/rclone").unlink()
        (saved,) = self.backups()
        repeated = self.copy("--keep", 1, "--copy-only")
        self.assertEqual((self.backups(), self.copies()), ([saved], {repeated}))
        self.assertEqual((self.remote / repeated).read_bytes(), saved.read_bytes())
        wait_until(lambda: not self.has_finding(), "the finding's end")

    def test_a_failure_keeps_the_backup_and_shows_no_credential(self) -> None:
        self.serve()
        self.assertIn("no backup", self.rotate("--copy-only", code=1))
        self.assertIn("apt install rclone", self.execute(
            self.home / "tools/troupe", "backup", "rotate", "all", "--copy-to", TARGET,
            code=COPY_FAILED, PATH="/nowhere"))
        self.config.write_text("")
        self.assertIn("no such remote", self.rotate(code=COPY_FAILED))
        self.config.write_text("[far]\nsecret_access_key hidden\n")  # rclone quotes this line.
        output = self.rotate(code=COPY_FAILED)
        self.assertIn("cannot read its configuration", output)
        self.assertNotIn("hidden", output)
        self.tool("rclone", f"exec {shutil.which('sleep')} 600")
        self.assertIn("did not end", self.rotate("--copy-timeout", "100ms", code=COPY_FAILED))
        self.assertEqual(len(self.backups()), 4)

    def test_a_target_names_a_remote(self) -> None:
        for command in (("backup", "rotate", "all"), ("init", "site", "--members", "a,b,c")):
            for target in ("s3://key:hidden@bucket", ":local,pass=hidden:b", "far,pass=hidden:b",
                           "far/hidden", "/mnt/hidden", "./hidden:b", "--hidden:b", "far:hidden\n"):
                error = self.execute("troupe", *command, f"--copy-to={target}", code=2)
                self.assertNotIn("hidden", error)
        self.execute("troupe", "backup", "rotate", "all", "--copy-to", "", code=2)
        self.execute("troupe", "backup", "rotate", "all", "--copy-only", code=2)
        self.assertFalse((self.home / "all").exists() or (self.home / "site").exists())

    def test_only_a_whole_backup_is_taken_from_the_standard_input(self) -> None:
        self.serve()
        self.troupe("backup", "rotate", "all")
        whole = self.backups()[0].read_bytes()
        before = set(self.home.iterdir())
        for code, command in ((1, ("backup", "verify", "-")),
                              (1, ("backup", "restore", "-", "--data-dir", "restored")),
                              (2, ("init", "site", "--members", "a,b,c", "--restore", "-"))):
            self.assertIn("is empty", self.execute("troupe", *command, code=1))
            for part in (whole[:10], whole[:64], whole[:-16], whole[:-1], whole + whole):
                error = self.execute("troupe", *command, stdin=part, code=code)
                self.assertRegex(error, "standard input.* First check that the command")
                self.assertNotIn("/proc/", error)
            self.assertEqual(set(self.home.iterdir()), before)
            self.execute("troupe", *command, stdin=whole)
            self.assertEqual(list((self.home / "tmp").iterdir()), [])
            before = set(self.home.iterdir())
        self.assertTrue(self.json("inspect", "restored")["valid"])
        self.assertEqual((self.home / "site/a/restore.backup").read_bytes(), whole)


class Interruptions(CopyCase):

    def uploads(self) -> set[str]:
        return {name for name in self.copies() if name.endswith(".partial")}

    def limit_room(self, files: int) -> None:
        self.tool("rclone", f'''
            [ $1 != copyto ] || [ $(ls {self.remote} | wc -l) -lt {files} ] ||
              {{ echo "no space left on device" >&2; exit 1; }}
            exec $rclone "$@"''')

    def start_stalled_upload(self, folder: str) -> tuple[subprocess.Popen[bytes], int]:
        """Returns the command, and the id of its rclone, which has written the file and hangs."""
        pid_file = self.home / f"{folder}.pid"
        self.tool("rclone", f'''
            $rclone "$@" || exit
            [ $1 != copyto ] || {{ echo $$ > {pid_file}; exec {shutil.which("sleep")} 200; }}''')
        command = self.enterContext(subprocess.Popen(
            ["troupe", "backup", "rotate", folder, "--copy-to", TARGET], cwd=self.home,
            env=self.variables(), stdout=subprocess.DEVNULL))
        self.addCleanup(command.kill)
        wait_until(lambda: pid_file.exists() and pid_file.read_text(), "the upload")
        (self.home / "tools/rclone").unlink()
        return command, int(pid_file.read_text())

    def test_a_failed_upload_is_deleted(self) -> None:
        self.serve()
        good = self.copy()
        self.tool("rclone", '$rclone "$@" && [ $1 != copyto ]')
        self.rotate(code=COPY_FAILED)
        self.assertEqual(self.copies(), {good})

    def test_a_signal_ends_rclone(self) -> None:
        def has_ended(pid: int) -> bool:
            try:
                return ") Z " in pathlib.Path(f"/proc/{pid}/stat").read_text()
            except (FileNotFoundError, ProcessLookupError):
                return True

        self.serve()
        for number in (signal.SIGTERM, signal.SIGKILL):
            command, pid = self.start_stalled_upload(number.name)
            command.send_signal(number)
            command.wait(60)
            wait_until(lambda pid=pid: has_ended(pid), "the end of rclone")

    def test_the_remains_of_a_killed_command_make_room(self) -> None:
        self.serve()
        self.copy()
        second = self.copy()
        command, _ = self.start_stalled_upload("all")
        command.kill()
        command.wait()
        self.limit_room(3)
        third = self.copy("--keep", 2)
        self.assertEqual(self.copies(), {second, third})

    def test_a_running_upload_stays(self) -> None:
        self.serve()
        self.start_stalled_upload("other")
        (running,) = self.uploads()
        newest = self.copy("--keep", 1)
        self.limit_room(2)
        self.assertRegex(self.rotate("--keep", 1, code=COPY_FAILED),
                         "the target is full.* of other commands stay in the target: 1")
        self.assertEqual(self.copies(), {running, newest})

    def test_another_machines_upload_goes_an_hour_after_its_deadline(self) -> None:
        self.serve()
        good = self.copy()
        now = int(time.time())
        other_ensemble = f"troupe-20200101T000000Z-{1:016x}-{1:016x}.backup"
        kept = {f"{good}.0123456789abcdef-{now - 600:x}.partial", f"{good}.1.partial",
                f"{other_ensemble}.0123456789abcdef-5e0be100.partial"}
        abandoned = {f"{good}.0123456789abcdef-5e0be100.partial",
                     f"troupe-2020{good[len('troupe-2020'):]}.1.partial"}  # Of release 0.7.
        for name in kept | abandoned:
            (self.remote / name).touch()
        self.limit_room(len(kept) + 2)
        self.copy()
        self.assertEqual(self.uploads(), kept)

    def test_a_failed_renaming_costs_no_good_copy(self) -> None:
        self.serve()
        self.tool("rclone", '[ $1 != moveto ] && exec $rclone "$@"')
        self.rotate(code=COPY_FAILED)
        (verified,) = self.uploads()
        self.limit_room(0)
        self.rotate(code=COPY_FAILED)
        self.assertEqual(self.copies(), {verified})

        self.limit_room(2)
        good = self.copy("--keep", 1)
        self.limit_room(0)
        self.assertEqual((self.copy("--copy-only"), self.copies()), (good, {good}))

    def test_a_restored_backup_has_no_finding_of_a_failed_copy(self) -> None:
        self.serve()
        self.fail_once()
        self.rotate(code=COPY_FAILED)
        self.troupe("backup", "save", "failing.backup")
        self.troupe("backup", "restore", "failing.backup", "--data-dir", "restored")
        self.assertTrue(self.has_finding())
        self.serve(data_dir=self.home / "restored")
        self.assertEqual(self.troupe("get", "/zookeeper/restores").returncode, 0)
        self.assertFalse(self.has_finding())


class Servers(CopyCase):

    def serve_s3(self) -> ObjectStore:
        store = ObjectStore()
        self.addCleanup(store.close)
        self.config.write_text(
            "[far]\ntype = s3\nprovider = Other\nenv_auth = false\naccess_key_id = test\n"
            f"secret_access_key = test\nendpoint = http://127.0.0.1:{store.server_port}\n")
        return store

    def test_an_s3_key_need_not_create_the_bucket(self) -> None:
        self.serve()
        store = self.serve_s3()
        self.copy()
        newest = self.copy("--keep", 1)
        self.assertEqual(store.objects, {f"troupe/{newest}": self.backups()[0].read_bytes()})
        store.max_objects = 1
        self.assertIn("the target is full", self.rotate(code=COPY_FAILED))

    def test_a_missing_bucket_is_created(self) -> None:
        self.serve()
        store = self.serve_s3()
        store.has_bucket = False
        self.assertEqual([f"troupe/{self.copy()}"], list(store.objects))

    def test_sftp_needs_no_writable_configuration(self) -> None:
        """rclone retries a failed write to its configuration for several seconds in each call."""
        def listens() -> bool:
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0

        self.serve()
        port = free_port()
        (self.home / "far").mkdir()
        server = self.enterContext(subprocess.Popen(
            ["rclone", "serve", "sftp", "far", f"--addr=127.0.0.1:{port}", "--user=test",
             "--pass=test", "--dir-cache-time=0"],
            cwd=self.home, env=self.variables(), stderr=subprocess.DEVNULL))
        self.addCleanup(server.kill)
        wait_until(listens, "the SFTP server", 60)
        settings = (f"[far]\ntype = sftp\nhost = 127.0.0.1\nport = {port}\nuser = test\n"
                    f"pass = {self.execute('rclone', 'obscure', 'test')}")
        self.config.write_text(settings)
        self.copy()
        newest = self.copy("--keep", 1)
        self.assertEqual(self.copies(), {newest})
        self.assertEqual(self.config.read_text(), settings)


class Schedulers(CopyCase):

    def test_the_service_repeats_only_the_copy(self) -> None:
        self.serve()
        target = TARGET + """/a "b" $c\\"""
        self.assertIn("rclone config", self.execute(
            "troupe", "init", "site", "--members", "a,b,c", "--copy-to", target))
        self.execute("troupe", "init", "site")
        unit = (ROOT / "runtime/tooling/packaging/troupe-backup.service").read_text()
        line = re.findall(r"(?m)^ExecStart=(.*)", unit.replace("\\\n", " "))[0]
        for written, meant in (("$$", "$"), ("/usr/bin/", ""), ("/var/lib/troupe-backup", "all"),
                               ("$OPTIONS", "")):
            line = line.replace(written, meant)
        service = ("sh", "-c", 'set -a; . site/admin/backup.env; exec "$@"', "sh",
                   *shlex.split(line))
        self.fail_once()
        self.execute(*service)
        (copy,) = (self.home / target.replace(":", "/")).iterdir()
        self.assertEqual([copy.read_bytes()], [file.read_bytes() for file in self.backups()])

        self.execute("troupe", "init", "site", "--copy-to", "none")
        self.assertNotIn("copy", self.execute(*service).split())
        self.assertEqual(len(self.backups()), 2)

    def test_the_chart_copies_and_restores_onto_an_empty_volume(self) -> None:
        self.serve()
        volume = self.home / "volume"
        volume.mkdir()
        script = (ROOT / "configs/kubernetes/chart/scripts/backups.sh").read_text()

        def job(*words: object, code: int = 0) -> str:
            return self.execute("sh", "-c", script.replace("/var/lib/backups", str(volume)), "job",
                                *words, code=code, RELEASE="prod", COPY_TO=TARGET)

        self.remote.mkdir(parents=True)
        self.assertIn("there is no backup latest", job("verify", "latest", code=1))
        oldest = self.copy()
        self.fail_once()
        job("save", 2)
        (saved,) = [file.read_bytes() for file in self.backups("volume")]
        self.assertEqual(len(self.copies()), 2)

        self.backups("volume")[0].unlink()
        job("verify", "latest")
        self.assertEqual([file.read_bytes() for file in self.backups("volume")], [saved])
        self.assertIn(oldest, job("verify", oldest))
        self.assertIn("there is no backup", job("verify", "missing.backup", code=1))

        self.config.write_text("[far]\nsecret_access_key hidden\n")
        self.assertNotIn("hidden", job("verify", "latest", code=1) + job("save", 2, code=6))
        self.assertIn("prod-", job("verify", "latest"))


if __name__ == "__main__":
    main()
