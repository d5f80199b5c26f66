"""The check of the archive's symbol versions, and the program's choice of libstdc++."""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from support import programs, servers
from support.case import main
from support.commands import DEADLINE_S, CommandCase


class SymbolVersions(unittest.TestCase):
    def setUp(self) -> None:
        self.host = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.tree = self.host / "tree"
        self.plugin = self.tree / "lib/plugins/a.so"
        self.plugin.parent.mkdir(parents=True)

    def link(self, output: Path, source: str, *options: str | Path) -> None:
        subprocess.run(["cc", "-shared", "-fPIC", "-nostdlib", "-o", output, "-xc", "-", "-xnone",
                        *options], input=source, text=True, check=True)

    def provide(self, library: Path, version: str) -> None:
        script = self.host / "versions.map"
        script.write_text(version + " { f; };")
        self.link(library, "void f(void) {}",
                  f"-Wl,-soname,{library.name},--version-script,{script}")

    def need(self, name: str, version: str, *options: str) -> None:
        self.provide(self.host / name, version)
        self.link(self.plugin, "void f(void); void g(void) { f(); }", self.host / name, *options)

    def problems(self) -> str:
        script = servers.ROOT / "runtime/tooling/packaging/host_needs.py"
        done = subprocess.run([sys.executable, script, "check", self.tree],
                              capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 1 if done.stderr else 0)
        return done.stderr

    def test_the_limits_of_the_host(self) -> None:
        for name, accepted, refused in (("libc.so.6", "GLIBC_2.34", "GLIBC_2.35"),
                                        ("libc.so.6", "GLIBC_2.4", "GLIBC_ABI_DT_RELR"),
                                        ("libssl.so.3", "OPENSSL_3.0.0", "OPENSSL_3.2.0"),
                                        ("libstdc++.so.6", "GLIBCXX_3.4.29", "GLIBCXX_3.4.30")):
            with self.subTest(refused):
                self.need(name, accepted)
                self.assertEqual(self.problems(), "")
                self.need(name, refused)
                self.assertIn(f"lib/plugins/a.so needs {refused}, which RHEL 9's {name} lacks",
                              self.problems())

    def test_a_bundled_library_replaces_the_hosts(self) -> None:
        self.need("libstdc++.so.6", "GLIBCXX_3.4.30")
        self.provide(self.tree / "lib/libstdc++.so.6", "GLIBCXX_3.4.30")
        self.assertEqual(self.problems(), "")
        self.provide(self.tree / "lib/libstdc++.so.6", "GLIBCXX_3.4.29")
        self.assertIn("which the archive's libstdc++.so.6 lacks", self.problems())

    def test_missing_files(self) -> None:
        self.assertIn("has no program or library", self.problems())
        self.need("libcaf.so.1", "CAF_1")
        self.assertIn("needs libcaf.so.1, which the archive lacks", self.problems())

    def test_arm64_needs_large_pages(self) -> None:
        def problems_with(page_bytes: int) -> str:
            self.need("libc.so.6", "GLIBC_2.17", f"-Wl,-z,max-page-size={page_bytes}")
            with self.plugin.open("r+b") as file:
                file.seek(18)  # e_machine
                file.write(b"\xb7")  # EM_AARCH64
            return self.problems()

        self.assertEqual(problems_with(65536), "")
        self.assertIn("pages of 64 KiB", problems_with(4096))


class BuildFolder(unittest.TestCase):
    """The system's loader need not know the compiler's libraries."""

    def test_everything_finds_the_compilers_library_through_its_run_path(self) -> None:
        build = Path(servers.troupe_program()).resolve().parents[1]
        runtime = build / "lib/troupe"
        for binary in (runtime / "troupe-structs", *build.glob("bin/*"), *build.glob("lib/*.so")):
            with self.subTest(binary.name):  # A program in C has none.
                self.assertIn(programs.cxx_library(binary), (runtime / "libstdc++.so.6", None))
        self.assertTrue(programs.cxx_library(build / "bin/troupe"))
        for library in runtime.glob("*.so*"):
            self.assertRegex(library.name, r"^lib(stdc\+\+|gcc_s|atomic|\w+san)\.")


class BundledLibrary(CommandCase):
    """A copy of the program has the host's libstdc++ in its lib, under another version."""

    folder = "lib"

    def bundle(self, version: str) -> Path:
        program = Path(servers.troupe_program())
        for name in ("bin", "lib/troupe"):
            (self.home / name).mkdir(parents=True)
        shutil.copy(program, self.home / "bin")
        build = program.parents[1]
        for path in (*build.glob("lib/libtroupe*"), build / "lib/troupe/plugins"):
            (self.home / path.relative_to(build)).symlink_to(path)
        maps = Path(f"/proc/{self.server.pid}/maps").read_text()
        c_library = Path(re.findall(r"/.*/libc\.so\.6", maps)[0])
        self.hosts_library = c_library.with_name("libstdc++.so.6").resolve()
        [in_use] = self.cxx_libraries(maps)
        self.is_hosts_usable = self.hosts_library.name == in_use.name
        bundled = self.home.resolve() / self.folder / f"libstdc++.so.{version}"
        shutil.copy(in_use, bundled)
        bundled.with_name("libstdc++.so.6").symlink_to(bundled.name)
        return bundled

    @staticmethod
    def cxx_libraries(maps: str) -> set[Path]:
        return {Path(path) for path in re.findall(r"/.*libstdc\+\+.*", maps)}

    def under_lock(self, script: str, **variables: str) -> str:
        return subprocess.check_output(
            [self.home / "bin/troupe", "lock", "a", "--", "sh", "-c", script], text=True,
            env={"PATH": os.defpath, "TROUPE_SERVER": self.native, **variables}, timeout=DEADLINE_S)

    def loaded(self, **variables: str) -> set[Path]:
        return self.cxx_libraries(self.under_lock("cat /proc/$PPID/maps", **variables))

    def test_a_newer_bundled_library_stays(self) -> None:
        bundled = self.bundle("6.0.100")
        self.assertEqual(self.loaded(), {bundled})
        self.assertNotRegex(self.under_lock("env"), "LD_|PRELOAD")

    def test_the_hosts_newer_library_wins_and_children_do_not_notice(self) -> None:
        self.bundle("6.0.9")
        if not self.is_hosts_usable:
            self.skipTest(f"{self.hosts_library} is older than the compiler's libstdc++")
        self.assertEqual(self.loaded(), {self.hosts_library})
        self.assertNotRegex(self.under_lock("env"), "LD_|PRELOAD")
        for own in ("", "libm.so.6:libdl.so.2"):
            self.assertEqual(self.under_lock("env | grep PRELOAD", LD_PRELOAD=own),
                             f"LD_PRELOAD={own}\n")

    def test_the_users_choice_wins(self) -> None:
        bundled = self.bundle("6.0.9")
        chosen = Path(shutil.copy(bundled, self.home)).resolve()
        (self.home / "libstdc++.so.6").symlink_to(chosen)
        self.assertEqual(self.loaded(LD_LIBRARY_PATH=str(self.home)), {chosen})


class PackagedLibrary(BundledLibrary):
    folder = "lib/troupe"


if __name__ == "__main__":
    main()
