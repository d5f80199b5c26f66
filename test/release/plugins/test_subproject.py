#!/usr/bin/python3
"""The project in parent/ gets Troupe from a git URL and keeps its own settings.

Building it compiles all of Troupe again, so that case runs only if TROUPE_SUBPROJECT_DIR names a
working folder. The folder is kept, and a later run continues the build in it.
"""

import json
import os
import pathlib
import shlex
import shutil
import subprocess
import tempfile
import unittest

from support.ports import free_port
from support.servers import ROOT, Deployment
from support.skips import main

KEPT_FOLDER = os.environ.get("TROUPE_SUBPROJECT_DIR")
JOBS = os.environ.get("TROUPE_JOBS", str(os.cpu_count()))


def run(*command, cwd=None):
    done = subprocess.run([str(word) for word in command], cwd=cwd, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode != 0:
        raise AssertionError(f"{shlex.join(done.args)} exited with {done.returncode}:\n"
                             f"{done.stdout}")
    return done.stdout


def commit_working_tree(repository):
    """Makes a repository of the sources as they are now, with uncommitted changes."""
    git = ["git", f"--git-dir={repository}", "-c", "user.name=test", "-c",
           "user.email=test@example.org", "-c", "commit.gpgSign=false"]
    run(*git, "init", "--bare", "--initial-branch=main")
    run(*git, f"--work-tree={ROOT}", "add", "--all", cwd=ROOT)
    if run(*git, f"--work-tree={ROOT}", "status", "--porcelain", cwd=ROOT):
        run(*git, f"--work-tree={ROOT}", "commit", "--message=Troupe", cwd=ROOT)


class Subproject(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        folder = KEPT_FOLDER or cls.enterClassContext(tempfile.TemporaryDirectory())
        work = pathlib.Path(folder).resolve()
        cls.source, cls.build = work / "parent", work / "build"
        for origin, name in (("test/release/plugins/parent", "."), ("plugins/example", "example"),
                             ("test/release/parts/application", "application")):
            shutil.copytree(ROOT / origin, cls.source / name, dirs_exist_ok=True)
        commit_working_tree(work / "troupe.git")
        run("cmake", "-G", "Ninja", "-S", cls.source, "-B", cls.build, "-DCMAKE_CXX_FLAGS=-DPARENT",
            "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON", f"-DTROUPE_URL={(work / 'troupe.git').as_uri()}")

    def compile_command(self, source):
        entries = json.loads((self.build / "compile_commands.json").read_text())
        entry, = (entry for entry in entries if entry["file"] == str(source))
        return shlex.split(entry["command"])

    def test_the_parent_keeps_its_build_type_and_version(self):
        cache = (self.build / "CMakeCache.txt").read_text().splitlines()
        self.assertIn("CMAKE_BUILD_TYPE:STRING=", cache)
        self.assertEqual([line for line in cache if line.startswith("CPACK_")], [])
        self.assertEqual((self.build / "version.txt").read_text(), "")

    def test_the_parent_keeps_its_flags(self):
        command = self.compile_command(self.build / "unrelated.cpp")
        flags = [flag for flag in command[1:command.index("-o")] if flag != "-std=gnu++17"]
        self.assertEqual(flags, ["-DPARENT", "-fvisibility=hidden"])
        command = self.compile_command(self.source / "application/embed_lock.cpp")
        self.assertEqual([flag for flag in command if flag.startswith(("-W", "-O", "-g"))], [])

    def test_troupe_writes_nothing_into_the_parents_build_folder(self):
        names = {path.name for path in self.build.iterdir()}
        self.assertEqual(names & {"CPackConfig.cmake", "CPackSourceConfig.cmake", "bin", "lib",
                                  "include", "share", "modules"}, set())

    def test_ctest_lists_only_the_parents_tests(self):
        tests = json.loads(run("ctest", "--test-dir", self.build, "--show-only=json-v1"))["tests"]
        self.assertEqual([test["name"] for test in tests if "barrier" not in test["name"]],
                         ["unrelated"])

    def test_a_plugin_and_an_embedder_compile(self):
        commands = map(self.compile_command, (self.source / "example/barrier.cpp",
                                              self.source / "application/embed_lock.cpp"))
        run("ninja", "-C", self.build, *(words[words.index("-o") + 1] for words in commands))

    @unittest.skipUnless(KEPT_FOLDER, "set TROUPE_SUBPROJECT_DIR to build Troupe inside the parent")
    def test_the_plugin_and_the_embedder_build_and_run(self):
        run("ninja", "-C", self.build, "-j", JOBS, "all", "embed_lock")
        self.assertIn("plugin:barrier:", run("ctest", "--test-dir", self.build))
        home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.assertIn("holds /troupe/locks/stock", run(self.build / "application/embed_lock",
                                                       ROOT / "configs/single.yaml", cwd=home))

        troupe, address = (self.build / "program.txt").read_text(), f"127.0.0.1:{free_port()}"
        self.assertIn("recipe.scheduler", run(troupe, "check", ROOT / "configs/single.yaml"))
        server = Deployment(self.source / "example/barrier.yaml", program=troupe)
        server.options = {"clients.listen": server.hosts, "native.listen": address}
        server.arguments = ["--plugin-path", self.build / "plugins"]
        self.enterContext(server)
        self.assertEqual(run("env", f"TROUPE_SERVER={address}", self.build / "example/meet",
                             "cooks", "ann", "1"), "ann\n")


if __name__ == "__main__":
    main()
