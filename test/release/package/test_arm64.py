"""Runs the archive for arm64 under qemu, beside two members of this build.

usage: test_arm64.py ARCHIVE SYSROOT

qemu keeps this machine's memory order, so the test cannot find a missing fence. It refuses
PR_SET_CHILD_SUBREAPER, so the emulated program cannot run a command under a lock or as a task.
"""

import os
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from support import pki, servers
from support.case import main
from support.ensemble import Ensemble
from support.recipe_load import RecipeLoad
from support.release import SUPER_USER, make_leader

ARCHIVE, SYSROOT = (Path(sys.argv.pop(1)).resolve() for _ in range(2))
# The emulated host has no libstdc++, and none of the other libraries that the archive must include.
HOST_LIBRARIES = ("ld-linux-aarch64", "libc", "libm", "libdl", "librt", "libpthread", "libgcc_s",
                  "libssl", "libcrypto", "libz", "libzstd")
FREQUENT_SNAPSHOTS = ("log.snapshot_transactions=100", "broadcast.keep_bytes=4KiB")
# In UTF-8, the order of these names depends on the sign of char.
NAMES = ("z", "é", "日本")


class MixedEnsemble(unittest.TestCase):
    def setUp(self) -> None:
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["tar", "-xf", ARCHIVE, "--strip-components=1", "-C", self.home], check=True)
        libraries = self.home / "host/lib"
        libraries.mkdir(parents=True)
        for name in HOST_LIBRARIES:
            for folder in ("lib", "usr/lib"):
                for path in SYSROOT.glob(f"{folder}/aarch64-linux-gnu/{name}.so.?"):
                    shutil.copy(path, libraries)
        self.qemu = ["qemu-aarch64-static", "-L", str(libraries.parent)]
        self.program = str(self.home / "bin/troupe")
        authority = pki.Authority(self.home, "ca")
        own = authority.issue("server")
        self.environment = {**os.environ, "TROUPE_TLS_CA": str(authority.pem)}
        self.ensemble = Ensemble(settings=[
            SUPER_USER, *FREQUENT_SNAPSHOTS, "native.tls=required",
            f"native.tls_certificate={own.pem}", f"native.tls_key={own.key_file}"])
        self.addCleanup(self.ensemble.remove)

    def start(self, arm_member: int) -> None:
        for number, member in self.ensemble.members.items():
            is_arm = number == arm_member
            member.launcher = self.qemu if is_arm else []
            self.ensemble.programs[number] = self.program if is_arm else servers.troupe_program()
        self.ensemble.start_all()

    def troupe(self, member: int, *words: str, arm: bool = False) -> str:
        program = [*self.qemu, self.program] if arm else [servers.troupe_program()]
        return subprocess.check_output(
            [*program, "--server", f"127.0.0.1:{self.ensemble.native_ports[member]}", *words],
            env=self.environment, text=True, timeout=120)

    def expect_names_everywhere(self) -> None:
        for member in self.ensemble.running:
            self.troupe(member, "sync", "/")
            self.assertEqual(self.troupe(member, "ls", "/names").split(), list(NAMES))
            self.assertEqual(self.troupe(member, "get", f"/names/{NAMES[-1]}").strip(), NAMES[-1])

    def test_arm64_follows_leads_and_shares_its_files(self) -> None:
        self.start(arm_member=1)
        self.troupe(1, "create", "/names")
        with RecipeLoad(self.ensemble) as load:
            for leader, name in zip((2, 3, 1), NAMES):
                make_leader(self.ensemble, leader)
                self.troupe(leader, "create", f"/names/{name}", name, arm=True)
                load.advance()
            self.ensemble.end(1)
            load.advance()
            self.ensemble.start_all()
            load.advance()
        self.expect_names_everywhere()

        # Members 1 and 2 swap their processors. Neither may replace files that it cannot read.
        for member in self.ensemble.running:
            self.assertTrue(any(self.ensemble.members[member].data_dir.rglob("*.snapshot")))
            self.assertEqual(self.ensemble.end(member, signal.SIGTERM), 0)
        self.ensemble.settings.append("log.damage=stop")
        self.start(arm_member=2)
        self.expect_names_everywhere()
        for member in self.ensemble.running:
            self.assertNotIn("snapshot_unusable", self.ensemble.log_path(member).read_text())


if __name__ == "__main__":
    main()
