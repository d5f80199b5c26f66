#!/usr/bin/python3
"""Encryption at rest and compression of the log, with the real program."""

import hashlib
import pathlib
import re
import secrets
import shutil
import signal
import subprocess
import tempfile
import threading

from support import servers, wire
from support.accidents import TRIMMED_LOG, AccidentCase
from support.case import main
from support.ensemble import Ensemble
from support.http import Http
from support.ports import free_port

MARKER = b"x" * 100  # The data of the znodes that AccidentCase.create makes.
ZSTD_MAGIC = b"\x28\xb5\x2f\xfd"
# A few hundred writes make several snapshots and recycle segments.
SHORT_LOG = {"log.segment_bytes": "8KiB", "log.first_segment_bytes": "8KiB",
             "log.snapshot_transactions": "40", "log.snapshots_kept": "2",
             "log.retain_bytes": "16KiB"}


def key_id(key):
    return hashlib.sha256(key.encode()).hexdigest()[:16]


def contents(directory):
    return {str(path.relative_to(directory)): path.read_bytes()
            for path in directory.rglob("*") if path.is_file()}


def readable(directory):
    """Returns the files with plain data, or with a snapshot block that is only compressed."""
    return [name for name, data in contents(directory).items()
            if MARKER in data or (data.startswith(b"troupesn") and data[80:84] == ZSTD_MAGIC)]


def segment_versions(directory):
    return {data[12] for data in contents(directory).values() if data.startswith(b"troupelg")}


def without_plugins(text):
    """Returns the deployment file without recipes, so that only the test writes to the log."""
    return re.sub(r"(?m)^(plugins:|.*recipe\.).*\n", "", text).replace(", api: true", "")


class Encryption(AccidentCase):

    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="keys-"))
        self.addCleanup(shutil.rmtree, self.folder)
        self.key_file = self.folder / "storage.key"
        self.key = secrets.token_hex(32)
        self.key_file.write_text(self.key + "\n")
        self.encrypted = {"log.encryption_key_file": str(self.key_file)}
        self.config = self.folder / "single.yaml"
        self.config.write_text(
            without_plugins(pathlib.Path(servers.troupe_config("single.yaml")).read_text()))

    def single(self, options=None, **kwargs):
        server = super().single(options, **kwargs)
        server.config = str(self.config)
        return server

    def filled(self, options):
        """Returns a killed server with 200 writes."""
        server = self.single({**SHORT_LOG, **options}).start()
        self.create(server.address, range(200))
        servers.wait_until(lambda: "snapshot_written" in server.log_tail(1000), "a snapshot")
        server.kill9()
        return server

    def restart_and_read(self, server, count=200):
        server.stop()
        server.start()
        self.assertEqual(self.created(server.address), list(range(count)))

    def test_acknowledged_writes_survive_kill9_and_no_file_is_readable(self):
        server = self.single({**SHORT_LOG, **self.encrypted, "log.compression": "zstd"})
        acknowledged = []

        def write_until_killed(link, first):
            try:
                for begin in range(first, first + 100_000, 10):
                    numbers = range(begin, begin + 10)
                    xids = [link.submit(wire.create(f"/all/{n}", MARKER)) for n in numbers]
                    acknowledged.extend(n for n, xid in zip(numbers, xids)
                                        if link.wait(xid).err == 0)
            except (OSError, wire.Closed, wire.Torn):
                return

        for life in range(3):
            self.create(server.start().address, [])
            writer = threading.Thread(target=write_until_killed,
                                      args=(self.connect(server.address), life * 100_000))
            wanted = len(acknowledged) + 200
            writer.start()
            servers.wait_until(lambda: len(acknowledged) >= wanted, "200 more writes")
            server.kill9()
            writer.join()
            self.assertEqual(readable(server.data_dir), [])
        self.assertLessEqual(set(acknowledged), set(self.created(server.start().address)))
        self.assertNotIn(self.key, server.log_tail(10_000))

    def test_a_wrong_or_missing_key_changes_nothing(self):
        server = self.filled({**self.encrypted, "log.damage": "replace"})
        self.assertEqual(readable(server.data_dir), [])
        before = contents(server.data_dir)
        needs = rf"{server.data_dir}/log/\w+\.log is encrypted with the key {key_id(self.key)}, "
        other = secrets.token_hex(32)
        self.key_file.write_text(other)
        self.assertRegex(self.refusal(server), f"{needs}but .* has only {key_id(other)}")
        self.key_file.write_text(self.key[1:])
        self.assertIn(f"{self.key_file} is unusable: line 1 must have 64 digits, but has 63",
                      self.refusal(server))
        self.key_file.unlink()
        self.assertIn(f"{self.key_file} is unusable", self.refusal(server))
        server.set_option("log.encryption_key_file", None)
        self.assertRegex(self.refusal(server), needs + "but encryption_key_file is not set")
        self.assertEqual(contents(server.data_dir), before)

    def test_switching_on_and_rotation_end_with_the_start(self):
        port = free_port()
        server = self.filled({"http.listen": f"127.0.0.1:{port}"})
        self.assertTrue(any(name.endswith(".snapshot") for name in readable(server.data_dir)))
        shutil.copytree(server.data_dir / "log", server.data_dir / "replaced" / "log")

        def outdated():
            text = Http(port).get("/metrics")[2]
            return int(re.search(r"(?m)^troupe_storage_outdated_files\S* (\d+)", text)[1])

        server.set_option("log.encryption_key_file", str(self.key_file))
        self.restart_and_read(server)
        self.assertRegex(server.log_tail(), r"encryption_incomplete path=\S+/replaced ")
        self.assertNotIn("encryption_complete", server.log_tail())
        servers.wait_until(Http(port).answers, "the HTTP gateway")
        servers.wait_until(outdated, "the metric to count the plain copy")
        shutil.rmtree(server.data_dir / "replaced")
        servers.wait_until(lambda: outdated() == 0, "the metric to drop to 0")
        self.assertIn(f"encryption_complete key_id={key_id(self.key)}", server.log_tail())
        self.assertEqual(readable(server.data_dir), [])

        new = secrets.token_hex(32)
        self.key_file.write_text(f"{new}\n{self.key} # retired\n")
        self.restart_and_read(server)
        self.assertIn(f"encryption_complete key_id={key_id(new)}", server.log_tail())
        self.create(server.address, range(200, 400))
        self.key_file.write_text(new)
        self.restart_and_read(server, 400)
        self.assertEqual(readable(server.data_dir), [])

    def test_compression_can_be_switched_at_any_restart(self):
        server = self.single()
        sizes = []
        for step, (compression, versions) in enumerate(
                (("none", {1}), ("zstd", {1, 2}), ("none", {1}))):
            server.set_option("log.compression", compression)
            self.create(server.start().address, [step])
            self.connect(server.address).ok(wire.create(f"/large{step}", MARKER * 1000))
            self.assertEqual(self.created(server.address), list(range(step + 1)))
            server.stop()
            self.assertEqual(segment_versions(server.data_dir), versions)
            sizes.append(sum(len(data) for data in contents(server.data_dir / "log").values()
                             if data.startswith(b"troupelg")))
        self.assertLess(sizes[1] - sizes[0], 10_000)

    def test_check_reports_a_bad_key_file(self):
        def check():
            return subprocess.run(
                [servers.troupe_program(), "check", self.config,
                 "--set", f"log.encryption_key_file={self.key_file}"],
                capture_output=True, text=True, check=False, cwd=self.folder)

        self.assertEqual(check().returncode, 0)
        self.key_file.write_text(f"# keys\n{self.key}z\n")
        malformed = check()
        self.key_file.unlink()
        for done, reason in ((malformed, "line 2 has a character"), (check(), "cannot read")):
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(f"encryption_key_file: {reason}", done.stderr)
            self.assertNotIn(self.key, done.stdout + done.stderr)

    def test_members_with_different_keys_or_none_exchange_snapshots(self):
        """Member 3 is plain; members 1 and 2 have keys of their own."""
        ensemble = Ensemble(settings=TRIMMED_LOG)
        self.addCleanup(ensemble.remove)
        text = without_plugins(ensemble.files[1].read_text())
        ensemble.files[3].write_text(text)
        for number in (1, 2):
            key_file = self.folder / f"{number}.key"
            key_file.write_text(secrets.token_hex(32))
            ensemble.files[number] = self.folder / f"{number}.yaml"
            ensemble.files[number].write_text(text.replace(
                "storage.wal", f"storage.wal, encryption_key_file: {key_file}"))
        ensemble.start_all()
        count = 0
        # Only the source has the newest writes when the receiver returns, so it must lead.
        for source, receiver, third in ((1, 3, 2), (3, 2, 1), (2, 1, 3)):
            ensemble.end(receiver, signal.SIGTERM)
            ensemble.wait()
            self.create(ensemble.address(source), range(count, count + 300))
            count += 300
            ensemble.end(third, signal.SIGTERM)
            ensemble.start(receiver)
            self.assertEqual(ensemble.wait(), source)
            self.wait_for_log(ensemble, receiver, "history_replaced")
            self.assertEqual(self.created(ensemble.address(receiver)), list(range(count)))
            ensemble.start_all()
        for number in (1, 2):
            ensemble.end(number)
            self.assertTrue(list((self.directory(ensemble, number) / "replaced/log").iterdir()))
            self.assertEqual(readable(self.directory(ensemble, number)), [])


if __name__ == "__main__":
    main()
