#!/usr/bin/python3
"""Parts of Troupe build where the libraries of the other parts are absent.

`Configure` compiles nothing. `Build` runs only if TROUPE_SUBPROJECT_DIR names a working folder,
which is kept, so that a later run continues in it.
"""

import json
import os
import re
import shlex
import shutil
import tempfile
import unittest
from collections.abc import Sequence
from pathlib import Path

from hidden_files import files_of, run
from support.ports import free_port
from support.servers import ROOT, Troupe, troupe_program
from support.skips import main

APPLICATION = Path(__file__).resolve().parent / "application"
KEPT_FOLDER = os.environ.get("TROUPE_SUBPROJECT_DIR", "")
JOBS = os.environ.get("TROUPE_JOBS") or str(os.cpu_count())
HOLDS = "holds /troupe/locks/stock"

RECIPE_PACKAGES = ("libvalijson*", "libre2*", "libldns*", "liblemon*")
# The compiler and the linker themselves load some of the shared libraries of these packages.
PROGRAM_PACKAGES = ("libcli11-dev", "libedit-dev", "libmimalloc-dev", "libsnappy-dev")
SERVER_PACKAGES = ("libcaf-dev", "libyaml-cpp-dev", "libspdlog-dev", "libzstd-dev", "libabsl-dev",
                   "libsimdjson-dev", "prometheus-cpp-dev", "libisal-dev", "libxxhash-dev",
                   "liburing-dev", "libsasl2-dev", "libkrb5-dev", "zlib1g-dev", "esbuild")


def unused_by_client() -> list[Path]:
    boost = [path for path in files_of("libboost1*-dev") if "beast" in path.parts]
    return boost + files_of(*RECIPE_PACKAGES, *PROGRAM_PACKAGES, *SERVER_PACKAGES)


class Configure(unittest.TestCase):

    def setUp(self) -> None:
        self.build = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def configure(self, *options: str, source: Path = ROOT, hidden: Sequence[Path] = (),
                  status: int = 0) -> str:
        return run("cmake", "-G", "Ninja", "-S", source, "-B", self.build, *options, hidden=hidden,
                   status=status)

    def products(self) -> set[str]:
        """The names of the shared libraries and programs that the build would link."""
        targets = run("ninja", "-C", self.build, "-t", "targets", "all")
        return set(re.findall(r"([^/ ]+): CXX_(?:SHARED|MODULE|EXECUTABLE)", targets))

    def test_a_lock_subproject_needs_no_library_of_the_program_or_of_other_recipes(self) -> None:
        self.configure(f"-DTROUPE_SOURCES={ROOT}", "-DTROUPE_BUILD_PROGRAM=OFF", source=APPLICATION,
                       hidden=files_of(*RECIPE_PACKAGES, *PROGRAM_PACKAGES))
        self.assertEqual(self.products(), {
            "take_lock", "embed_lock", "troupe-structs", "libtroupe.so", "libtroupe_lock.so",
            "libtroupe-client.so", "libtroupe-lock-client.so", "libtroupe-singleton.so",
            "libtroupe-testing.so"})

    def test_the_client_needs_no_library_of_the_server(self) -> None:
        self.configure("-DTROUPE_CLIENT_ONLY=ON", hidden=unused_by_client())
        self.assertEqual(self.products(), {"troupe-structs", "libtroupe-client.so",
                                           "libtroupe-lock-client.so", "libtroupe-job-client.so"})

    def test_the_default_names_each_missing_package_with_its_part_and_option(self) -> None:
        errors = self.configure(hidden=unused_by_client(), status=1).split("CMake Error")[1:]
        for part, packages, option in (
                ("server", (*SERVER_PACKAGES, "libboost-dev"), "CLIENT_ONLY=ON"),
                ("program", PROGRAM_PACKAGES, "BUILD_PROGRAM=OFF"),
                ("recipe config", ("libvalijson-dev", "libre2-dev"), "RECIPES=discovery,dns,"),
                ("recipe dns", ("libldns-dev",), "RECIPES=config,discovery,group,"),
                ("recipe scheduler", ("liblemon-dev",), r"RECIPES=\S+,queue,sync,")):
            for package in packages:
                self.assertRegex("\n".join(errors), f"{part} needs .*{package}.* -DTROUPE_{option}")
        self.assertEqual([error for error in errors if "did not find. Install" not in error], [])

    @unittest.skipUnless(shutil.which("clang++-22"), "clang-22 is not installed")
    def test_the_fuzz_preset_finds_its_libraries(self) -> None:
        self.configure("--preset", "fuzz")
        self.assertIn("fuzz_zookeeper_files", self.products())

    def test_a_later_ccache_compiles_nothing_again(self) -> None:
        programs = Path(self.enterContext(tempfile.TemporaryDirectory()))
        installed = [Path(path).resolve() for path in [shutil.which("ccache")] if path]
        self.configure("-DTROUPE_CLIENT_ONLY=ON", f"-DCMAKE_PROGRAM_PATH={programs}",
                       "-DCMAKE_CXX_COMPILER_LAUNCHER=",  # ./dev gives its tests another launcher.
                       hidden=[path for path in installed if path.is_relative_to("/usr")])
        commands = run("ninja", "-C", self.build, "-t", "commands")
        (programs / "ccache").touch(0o755)
        self.configure()
        self.assertEqual(run("ninja", "-C", self.build, "-t", "commands"), commands)
        self.configure("-UTROUPE_CCACHE")
        self.assertIn(f"{programs}/ccache", run("ninja", "-C", self.build, "-t", "commands"))

    def test_a_mold_that_cannot_link_is_not_used(self) -> None:
        programs = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("mold", "ld.mold"):
            (programs / name).symlink_to("/bin/false")
        self.configure("-DTROUPE_CLIENT_ONLY=ON", f"-DCMAKE_PROGRAM_PATH={programs}",
                       f"-DCMAKE_CXX_FLAGS=-B{programs}")
        self.assertNotIn("-fuse-ld=mold", run("ninja", "-C", self.build, "-t", "commands"))

    def test_only_the_warning_of_abseil_is_hidden(self) -> None:
        self.configure("-DTROUPE_RECIPES=none", "-DTROUPE_PCH=OFF",
                       "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON")
        entries = json.loads((self.build / "compile_commands.json").read_text())
        words = shlex.split(next(entry["command"] for entry in entries
                                 if "/troupe.dir/" in entry["command"]))
        source = self.build / "probe.cpp"
        source.write_text("#include <absl/base/config.h>\n#warning unfinished\n")
        output = run(*words[:words.index("-o")], "-fsyntax-only", source)
        self.assertIn("unfinished", output)
        self.assertNotIn("ciso646", output)

    def test_a_wrong_selection_is_refused(self) -> None:
        for recipes, error in (("queue,locks", '"locks", which is not a recipe.* group, lock, '),
                               ("", "is empty"), ("lock;dns", "Add discovery, or remove dns")):
            self.assertRegex(self.configure(f"-DTROUPE_RECIPES={recipes}", status=1), error)
        self.assertIn("need all of Troupe",
                      self.configure("-DTROUPE_RECIPES=lock", "-DTROUPE_TESTS=ON", status=1))

    def test_the_deployments_follow_the_selection(self) -> None:
        configs = self.build / "share/troupe/configs"
        for selection, recipes in (("none", set()), ("trigger,lock", {"lock", "trigger"})):
            self.configure(f"-DTROUPE_RECIPES={selection}")
            member = self.build / "runtime/generated/member_files.cpp"
            for text in (run(troupe_program(), "check", configs / "single.yaml"),
                         (configs / "ensemble-3.yaml").read_text(), member.read_text()):
                self.assertEqual(set(re.findall(r"recipe\.(\w+)", text)), recipes)
        self.configure("-DTROUPE_RECIPES=all")
        self.assertEqual(configs.resolve(), ROOT / "configs")

    def test_the_default_has_all_released_libraries_and_needs_no_snappy_pc(self) -> None:
        self.configure(hidden=[path for path in files_of("libsnappy-dev") if path.suffix == ".pc"])
        recipes = "config discovery group lock queue scheduler sync topic trigger".split()
        libraries = "client commands lock-client queue-pool singleton task-pool testing"
        released = {"troupe", "troupe-structs", "libtroupe.so", "libtroupe_dns.so",
                    *(f"libtroupe-{name}.so" for name in libraries.split()),
                    *(f"libtroupe_{name}.so" for name in recipes),
                    *(f"troupe_{name}_commands.so" for name in recipes)}
        self.assertEqual(released - self.products(), set())


@unittest.skipUnless(KEPT_FOLDER, "./dev check subproject compiles the parts")
class Build(unittest.TestCase):

    work = Path(KEPT_FOLDER).resolve() / "parts"
    hidden: Sequence[Path] = ()

    def build(self, source: Path, name: str, *options: str) -> Path:
        folder = self.work / name
        run("cmake", "-G", "Ninja", "-S", source, "-B", folder, *options, hidden=self.hidden)
        run("ninja", "-C", folder, "-j", JOBS, "-k", "0", hidden=self.hidden)
        return folder

    def install(self, folder: Path, name: str) -> Path:
        prefix = self.work / name
        shutil.rmtree(prefix, ignore_errors=True)
        run("cmake", "--install", folder, "--prefix", prefix, hidden=self.hidden)
        return prefix

    def build_locks(self, program: str) -> Path:
        """Both values share one folder, so the server is compiled once."""
        return self.build(APPLICATION, "locks", f"-DTROUPE_SOURCES={ROOT}",
                          f"-DTROUPE_BUILD_PROGRAM={program}")

    def assert_lacks(self, prefix: Path, part: str) -> None:
        self.assertIn(f"has no component {part}",
                      run("cmake", "-G", "Ninja", APPLICATION, f"-DCMAKE_PREFIX_PATH={prefix}",
                          f"-DPARTS={part}", status=1))

    def serve(self, config: Path, program: Path | None = None) -> str:
        address = f"127.0.0.1:{free_port()}"
        self.enterContext(Troupe(config, {"native.listen": address}, program=program))
        return address

    def test_an_embedded_server_with_locks(self) -> None:
        self.hidden = files_of(*RECIPE_PACKAGES, *PROGRAM_PACKAGES)
        subproject = self.build_locks("OFF")
        prefix = self.install(subproject, "server-prefix")
        self.assertFalse((prefix / "bin").exists())
        installed = self.build(APPLICATION, "server-user", f"-DCMAKE_PREFIX_PATH={prefix}",
                               "-DPARTS=server;lock")
        config = prefix / "share/troupe/configs/single.yaml"
        for folder in (subproject, installed):
            self.assertIn(HOLDS, run(folder / "embed_lock", config, hidden=self.hidden))
        self.assert_lacks(prefix, "queue")
        self.assert_lacks(prefix, "program")

    def test_the_program_with_locks(self) -> None:
        self.hidden = files_of(*RECIPE_PACKAGES)
        prefix = self.install(self.build_locks("ON"), "program-prefix")
        program = prefix / "bin/troupe"
        address = self.serve(prefix / "share/troupe/configs/single.yaml", program)
        self.assertIn("/troupe/locks/stock",
                      run("env", f"TROUPE_SERVER={address}", program, "lock", "stock", "--",
                          "printenv", "TROUPE_LOCK_PATH", hidden=self.hidden))
        self.assertIn('there is no plugin "queue"',
                      run(program, "check", ROOT / "configs/single.yaml", status=2))

    def test_the_client(self) -> None:
        self.hidden = unused_by_client()
        client = self.build(ROOT, "client", "-DTROUPE_CLIENT_ONLY=ON", "-DCMAKE_BUILD_TYPE=None")
        prefix = self.install(client, "client-prefix")
        user = self.build(APPLICATION, "client-user", f"-DCMAKE_PREFIX_PATH={prefix}")
        address = self.serve(ROOT / "configs/single.yaml")
        self.assertIn(HOLDS, run(user / "take_lock", address, hidden=self.hidden))
        self.assert_lacks(prefix, "server")


if __name__ == "__main__":
    main()
