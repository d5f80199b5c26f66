#!/usr/bin/python3
"""How ./dev chooses packages and checks its tools, and how .ci/run counts."""

import fcntl
import os
import pathlib
import platform
import shutil
import subprocess
import tempfile
import unittest

from support.case import main
from support.servers import ROOT

# apt and dpkg may write only to the test's folder, so `as_root` needs no privilege.
INSTALL = """
set -euo pipefail
source "$0"
say() { echo "$*" >&2; }
die() { say "$*"; exit 1; }
sudo() { false; }
as_root() { echo "$4" >>root-calls; "$@"; }
apt_wait_s=${APT_WAIT_S:-$apt_wait_s}
build_needs[sample-dev]='<troupe_sample.h>'
min_versions[old-dev]='2.5 cat old-version'
min_versions[zones]='1 false'
install_missing "$@"
"""

TOOLCHAIN = "/opt/troupe-toolchain"
INSTALL_TOOLCHAIN = """
set -euo pipefail
source "$0"
say() { :; }
as_root() { "$@"; }
micromamba() { false; }
install_from_conda() {
  mkdir -p "$1$toolchain_prefix/$2/lib/gcc/machine/16"
  touch "$1$toolchain_prefix/$2/lib/gcc/machine/16/builtin.specs"
  echo new >"$1$toolchain_prefix/$2/lib/libstdc++.so.6.0.36"
}
install_toolchain "${1:?}"
"""


@unittest.skipUnless(shutil.which("apt-get"), "this system has no apt")
class Packages(unittest.TestCase):
    """The real apt and dpkg, with a private root and a repository of empty packages."""

    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in ("etc/apt/apt.conf.d", "etc/apt/preferences.d", "var/lib/apt/lists/partial",
                       "var/cache/apt/archives/partial", "var/lib/dpkg", "var/log/apt", "pool"):
            (self.root / folder).mkdir(parents=True)
        database = self.root / "var/lib/dpkg"
        (database / "status").touch()
        (self.root / "etc/apt/sources.list").write_text(
            f"deb [trusted=yes] copy:{self.root}/pool ./\n")
        (self.root / "apt.conf").write_text(
            f'Dir "{self.root}"; Dir::State::status "{database}/status";\n'
            f'DPkg::Options {{ "--root={self.root}"; "--force-not-root"; "--log=/dev/null"; }};\n')
        self.environment = {**os.environ, "APT_CONFIG": self.root / "apt.conf",
                            "DPKG_ADMINDIR": database, "CPATH": self.root}

    def offer(self, *names):
        index = ""
        for name in names:
            control = (f"Package: {name}\nVersion: 1\nArchitecture: all\nMaintainer: Test\n"
                       "Description: empty\n")
            source, package = self.root / "pool" / name, self.root / "pool" / f"{name}.deb"
            (source / "DEBIAN").mkdir(parents=True)
            (source / "DEBIAN/control").write_text(control)
            subprocess.run(["dpkg-deb", "--nocheck", "--build", source, package], check=True,
                           capture_output=True)
            digest = subprocess.check_output(["sha256sum", package], text=True).split()[0]
            index += (f"{control}Filename: {package.name}\nSize: {package.stat().st_size}\n"
                      f"SHA256: {digest}\n\n")
        (self.root / "pool/Packages").write_text(index)

    def start(self, *entries):
        script = ROOT / "runtime/tooling/dev/packages.sh"
        return subprocess.Popen(["bash", "-c", INSTALL, script, *entries], cwd=self.root,
                                env=self.environment, stdin=subprocess.DEVNULL,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def hold(self, lock):
        """Takes one of apt's locks, until the returned file is closed."""
        file = self.enterContext((self.root / lock).open("w"))
        fcntl.lockf(file, fcntl.LOCK_EX)
        return file

    def install(self, *entries, code=0):
        """Returns the verbs of apt-get that needed root."""
        calls = self.root / "root-calls"
        calls.write_text("")
        with self.start(*entries) as setup:
            self.messages, _ = setup.communicate()
        self.assertEqual(setup.returncode, code, self.messages)
        return calls.read_text().split()

    def installed(self):
        return subprocess.check_output(["dpkg-query", "-W", "-f=${Package} "], text=True,
                                       env=self.environment).split()

    def test_the_first_choice_that_exists_is_installed_once(self):
        self.offer("tidy-19", "tidy-20", "zones", "x++")
        entries = ("tidy-22|tidy-20|tidy-19", "zones|", "compiler|", "x++")
        self.assertEqual(self.install(*entries), ["update", "install"])
        self.assertEqual(self.installed(), ["tidy-20", "x++", "zones"])
        self.assertEqual(self.install(*entries), [])

    def test_an_optional_or_better_package_is_added_later(self):
        self.offer("tidy-19", "tidy-22", "compiler")
        self.install("tidy-19")
        self.install("tidy-22|tidy-19", "compiler|")
        self.assertEqual(self.installed(), ["compiler", "tidy-19", "tidy-22"])

    def test_a_library_that_apt_lacks_can_come_from_source(self):
        self.offer("zones")
        self.assertEqual(self.install("zones", "sample-dev", code=1), ["update"])
        self.assertRegex(self.messages, r"(?s)sources lack: sample-dev\n.*in-debian.*from source")
        (self.root / "troupe_sample.h").touch()
        self.assertEqual(self.install("zones", "sample-dev"), ["update", "install"])
        self.assertEqual(self.install("zones", "sample-dev"), [])

    def test_nothing_is_installed_if_a_package_is_too_old(self):
        self.offer("zones", "old-dev")
        self.install("zones", "old-dev", "tidy-22|tidy-19", code=1)
        self.assertIn("lack: old-dev 2.5 or later, tidy-22 or tidy-19\n", self.messages)
        self.assertEqual(self.installed(), [])
        (self.root / "old-version").write_text("old version 2.10.1\n")
        self.assertEqual(self.install("zones", "old-dev"), ["update", "install"])

    def test_it_waits_for_each_lock_of_another_apt(self):
        self.offer("zones")
        locks = {name: self.hold(name) for name in (
            "var/lib/apt/lists/lock", "var/lib/dpkg/lock-frontend", "var/cache/apt/archives/lock")}
        with self.start("zones") as setup:
            for name, file in locks.items():
                with file:
                    notice = next((line for line in setup.stdout if "waiting" in line), "")
                self.assertIn(f"{name}. It is held by process {os.getpid()}", notice)
            rest, _ = setup.communicate()
        self.assertEqual(setup.returncode, 0, rest)
        self.assertEqual(self.installed(), ["zones"])

    def test_the_wait_for_a_lock_ends(self):
        self.offer("zones")
        self.hold("var/lib/apt/lists/lock")
        self.environment["APT_WAIT_S"] = "0"
        self.install("zones", code=1)
        self.assertRegex(self.messages, r"(?s)Could not get lock.*apt-get update failed")

    def test_another_error_is_not_repeated(self):
        self.assertEqual(self.install("zones", code=1), ["update"])
        self.assertIn("apt-get update failed", self.messages)


class Toolchain(unittest.TestCase):
    """./dev with tools that report a version, and a dpkg-query that ends the installation."""

    def build(self, gcc, cmake, tools_in="bin", **environment):
        """Returns the messages of `./dev build`, and whether it has begun to install packages."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        # The copy does not see this machine's toolchain.
        scripts = shutil.copytree(ROOT / "runtime/tooling/dev", folder / "runtime/tooling/dev")
        script = scripts / "toolchain.sh"
        script.write_text(script.read_text().replace(TOOLCHAIN, f"{folder}/toolchain"))
        tools = folder / tools_in
        tools.mkdir(parents=True)
        for name, command in {"g++": f"echo {gcc}", "cmake": f"echo cmake version {cmake}",
                              "apt-get": "false", "dpkg-query": f"touch {folder}/asked; kill 0"
                              }.items():
            (tools / name).write_text(f"#!/bin/sh\n{command}\n")
            (tools / name).chmod(0o755)
        done = subprocess.run([shutil.copy(ROOT / "dev", folder), "build"], capture_output=True,
                              text=True, check=False, start_new_session=True,
                              env={"PATH": f"{folder}/bin:/usr/bin:/bin", **environment})
        self.assertNotEqual(done.returncode, 0)
        return done.stderr, (folder / "asked").exists()

    def test_old_tools_are_named_before_anything_is_installed(self):
        messages, installs = self.build(gcc="12.2.0", cmake="3.25.1")
        self.assertFalse(installs)
        self.assertIn("g++ 16 or later, but the PATH has 12.2.0", messages)
        self.assertIn("cmake 4.4 or later, but the PATH has 3.25.1", messages)
        self.assertIn("./dev toolchain", messages)

    def test_versions_compare_as_numbers(self):
        self.assertEqual(self.build(gcc="16.1.0", cmake="4.10.0"), ("", True))
        self.assertFalse(self.build(gcc="9.5.0", cmake="4.10.0")[1])

    def test_another_compiler_is_left_to_cmake(self):
        self.assertEqual(self.build(gcc="12.2.0", cmake="4.4.0", CXX="clang++-22"), ("", True))

    def test_the_installed_toolchain_need_not_be_in_the_path(self):
        messages, _ = self.build(gcc="7.7.7", cmake="4.4.0", tools_in="toolchain/bin")
        self.assertIn("but the PATH has 7.7.7", messages)


class ToolchainInstallation(unittest.TestCase):
    """A folder is the system. The download is replaced by a few small files."""

    def setUp(self):
        self.system = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.library = f"usr/lib/{platform.machine()}-linux-gnu/libstdc++.so.6.0.36"
        self.write({"etc/ld.so.conf": "", "etc/ld.so.conf.d/libc.conf": "/usr/local/lib\n",
                    "usr/local/bin/other": "", "var/lib/dpkg/status": "",
                    self.library.replace(".36", ".30"): "Debian's"})

    def write(self, files):
        for name, text in files.items():
            (self.system / name).parent.mkdir(parents=True, exist_ok=True)
            (self.system / name).write_text(text)

    def files(self):
        """Returns the names outside the toolchain, without the caches of ldconfig."""
        names = {str(path.relative_to(self.system)) for path in self.system.rglob("*")
                 if not path.is_dir()}
        return {name for name in names if not f"/{name}".startswith(TOOLCHAIN)
                and not name.endswith("cache")}

    def install(self):
        subprocess.run(["bash", "-c", INSTALL_TOOLCHAIN, ROOT / "runtime/tooling/dev/toolchain.sh",
                        self.system], check=True, stderr=subprocess.DEVNULL)
        self.assertTrue((self.system / TOOLCHAIN[1:] / "bin/g++").is_file())

    def register(self, prefix):
        """Makes the compiler in `prefix` the system's default, as release 0.8.0 did."""
        self.write({"etc/ld.so.conf.d/00-gcc.conf": f"{prefix}/gcc/lib\n", self.library: "new\n",
                    "usr/local/bin/g++": f"#!/bin/sh\nexec {prefix}/gcc/bin/g++\n",
                    f"usr/lib/llvm-22/bin/{platform.machine()}-pc-linux-gnu.cfg":
                    f"--gcc-install-dir={prefix}/gcc/lib/gcc\n",
                    f"{TOOLCHAIN[1:]}/gcc/lib/libstdc++.so.6.0.36": "new\n"})
        (self.system / "usr/local/bin/cmake").symlink_to(f"{prefix}/tools/bin/cmake")

    def test_nothing_changes_outside_the_prefix(self):
        before = self.files()
        self.install()
        self.assertEqual(self.files(), before)

    def test_the_changes_of_an_earlier_run_are_undone(self):
        before = self.files()
        self.register(TOOLCHAIN)
        self.install()
        self.assertEqual(self.files(), before)
        self.assertTrue((self.system / "etc/ld.so.cache").exists())

    def test_the_files_of_another_installation_stay(self):
        self.register("/opt/other")
        before = self.files()
        self.install()
        self.assertEqual(self.files(), before)

    def test_a_library_that_has_been_replaced_stays(self):
        self.register(TOOLCHAIN)
        self.write({self.library: "another build"})
        self.install()
        self.assertIn(self.library, self.files())

    @unittest.skipUnless(shutil.which("dpkg-query"), "this system has no dpkg")
    def test_a_library_of_a_debian_package_stays(self):
        self.register(TOOLCHAIN)
        self.write({"var/lib/dpkg/info/libstdc++6.list": f"/{self.library}\n",
                    "var/lib/dpkg/status": "Package: libstdc++6\nStatus: install ok installed\n"
                                           "Version: 16\nArchitecture: all\n"})
        self.install()
        self.assertIn(self.library, self.files())


class ContinuousIntegration(unittest.TestCase):
    """.ci/run with a ./dev whose steps are given as shell commands."""

    def outcome(self, setup=":", test="echo 100 passed, 0 failed, 3 skipped",
                rest="echo 1000 passed, 0 failed, 0 skipped",
                integration="echo 20 passed, 0 failed, 1 skipped", lint="echo 5 passed, 0 failed"):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / ".ci", root / ".ci")
        (root / "dev").write_text(f"#!/bin/sh\ncase $* in setup*) {setup};; lint*) {lint};;\n"
                                  f"*--integration*) {integration};; *--rest*) {rest};;\n"
                                  f"*) {test};; esac\n")
        (root / "dev").chmod(0o755)
        done = subprocess.run([root / ".ci/run"], capture_output=True, text=True, check=False)
        return done.returncode, done.stdout.splitlines()[-1]

    def test_the_counts_add_up(self):
        self.assertEqual(self.outcome(), (0, "1125 passed, 0 failed, 4 skipped"))

    def test_the_other_steps_run_after_a_failure(self):
        self.assertEqual(self.outcome(test="echo 98 passed, 2 failed, 3 skipped; false"),
                         (1, "1123 passed, 2 failed, 4 skipped"))

    def test_a_failure_without_a_count_is_counted(self):
        self.assertEqual(self.outcome(integration="false", lint="echo 5 passed, 0 failed; false"),
                         (1, "1105 passed, 2 failed, 3 skipped"))
        self.assertEqual(self.outcome(setup="false"), (1, "0 passed, 1 failed, 0 skipped"))


if __name__ == "__main__":
    main()
