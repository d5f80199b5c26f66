#!/usr/bin/python3
"""An installation of TROUPE_BUILD has the previous release's names, and the examples work with it.

They are built with the compiler that did not build Troupe. CAF recognises a message by the mangled
name of its type, so only an exchange of messages shows that both compilers agree.
"""

import json
import os
import pathlib
import subprocess
import tempfile
import unittest

from support import interfaces, programs
from support.case import main
from support.ports import free_port
from support.release import (DEADLINE_S, FROZEN_0_8, PROGRAM_LEVEL, Server, expected_of,
                             missing_names)
from support.servers import ROOT, wait_until

WITH_SCHEDULER = not os.environ.get("TROUPE_WITHOUT_SCHEDULER")
OTHER_COMPILER = "clang++-22" if os.environ["TROUPE_COMPILER_ID"] == "GNU" else "g++"
FIND_TROUPE = """cmake_minimum_required(VERSION 3.25)
project(user LANGUAGES CXX)
find_package(Troupe ${WANTED} REQUIRED)
"""
SPAWN = """#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/event_based_actor.hpp>
#include <cstdio>
int main() {
  caf::actor_system_config config;
  caf::actor_system system{config};
  system.spawn([] { std::puts("spawned"); });
}
"""


def run(*command, timeout_s=240):
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=timeout_s, check=False)
    if done.returncode != 0:
        raise AssertionError(f"{' '.join(map(str, command))} exited with {done.returncode}:\n"
                             f"{done.stdout}")
    return done.stdout


def without_scheduler(names):
    """Drops the scheduler's names if the build lacks it."""
    return {name for name in names if WITH_SCHEDULER or "scheduler." not in name}


class InstalledApi(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="troupe-compat-"))
        cls.work = pathlib.Path(folder).resolve()
        cls.prefix = cls.work / "prefix"
        cls.configs = cls.prefix / "share/troupe/configs"
        run("cmake", "--install", os.environ["TROUPE_BUILD"], "--prefix", cls.work / "first")
        (cls.work / "first").rename(cls.prefix)

    def build(self, project, *options, target="all"):
        if not programs.find(OTHER_COMPILER):
            self.skipTest(f"{OTHER_COMPILER} is not installed")
        folder = self.work / project.parent.name / project.name
        run("cmake", "-G", "Ninja", "-S", project, "-B", folder,
            f"-DCMAKE_PREFIX_PATH={self.prefix}", f"-DCMAKE_CXX_COMPILER={OTHER_COMPILER}",
            "-DCMAKE_BUILD_TYPE=Debug", "-DCMAKE_CXX_FLAGS_DEBUG=-O0", *options)
        run("cmake", "--build", folder, "--parallel", "1", "--target", target)
        return folder

    def test_every_header_schema_and_cmake_file_is_still_installed(self):
        paths = [str(path.relative_to(self.prefix)) for path in self.prefix.rglob("*")]
        self.assertIn("include/troupe/client/lock.hpp", paths)
        self.assertEqual(without_scheduler(missing_names("paths", paths)), set())

    def test_the_moved_prefix_has_its_own_libstdcxx(self):
        library = self.prefix / "lib/troupe/libstdc++.so.6"
        self.assertEqual(library.resolve(strict=True).parent, library.parent)
        for name in ("bin/troupe", "lib/troupe/troupe-structs", "lib/libtroupe-client.so"):
            self.assertEqual(programs.cxx_library(self.prefix / name), library)

    def test_the_examples_are_installed(self):
        for name in ("orders/manage.py", "orders/shop/__init__.py", "http-clients/go.mod",
                     "nginx/troupe.conf", "kubernetes/chart/Chart.yaml"):
            self.assertTrue((self.configs / name).is_file(), name)
        self.assertTrue(os.access(self.configs / "parcels/centre.py", os.X_OK))

    def test_a_function_without_arguments_spawns_under_libstdcxx_assertions(self):
        project = self.work / "hardened"
        project.mkdir()
        (project / "CMakeLists.txt").write_text(
            FIND_TROUPE + "add_executable(spawn spawn.cpp)\n"
            "target_link_libraries(spawn PRIVATE Troupe::server)\n")
        (project / "spawn.cpp").write_text(SPAWN)
        folder = self.build(project, "-DCMAKE_CXX_FLAGS=-D_GLIBCXX_ASSERTIONS")
        self.assertEqual(run(folder / "spawn"), "spawned\n")

    def test_find_package_refuses_an_old_compiler(self):
        project = self.work / "old_compiler"
        project.mkdir()
        (project / "CMakeLists.txt").write_text(FIND_TROUPE)
        with self.assertRaisesRegex(AssertionError, r"(?s)needs\s+GCC\s+16.*version\s+12\."):
            self.build(project, "-DCMAKE_CXX_COMPILER=g++",
                       "-DCMAKE_CXX_FLAGS=-U__GNUC__ -D__GNUC__=12")

    @unittest.skipUnless(WITH_SCHEDULER, "single.yaml needs the scheduler")
    def test_run_finds_the_installed_deployment_file(self):
        program = self.prefix / "bin" / "troupe"
        server = self.enterContext(subprocess.Popen(
            [program, "run", "--temporary"], cwd=self.work, stdout=subprocess.PIPE))
        self.addCleanup(server.kill)
        native = json.loads(server.stdout.readline())["native"]
        self.assertEqual(run(program, "--server", native, "lock", "a", "--", "echo", "held",
                             timeout_s=DEADLINE_S), "held\n")

    def test_schemas_have_only_grown(self):
        missing = missing_names("schemas", interfaces.schemas(self.prefix))
        self.assertEqual(without_scheduler(missing), set())

    def test_new_fields_leave_the_members_of_request_structs_in_place(self):
        released = set(expected_of(FROZEN_0_8, "schemas"))
        self.assertEqual(interfaces.displacing_fields(self.prefix, released), [])

    def test_the_typed_plugin_and_its_client_build_and_work(self):
        source = ROOT / "plugins/example"
        # libstdc++'s assertions are on, as they are with -fhardened.
        folder = self.build(source, "-DTROUPE_PLUGIN_TESTS=OFF",
                            "-DCMAKE_CXX_FLAGS=-D_GLIBCXX_ASSERTIONS")
        self.assertEqual(programs.cxx_library(folder / "meet"),
                         folder / "troupe-runtime/libstdc++.so.6")
        commands = run("ninja", "-C", folder, "-t", "commands", "plugin_barrier")
        self.assertRegex(commands, r"-std=gnu\+\+23 .*barrier\.cpp")
        self.assertNotIn(".modmap", commands)
        server = Server(self.prefix / "bin" / "troupe", source / "barrier.yaml")
        server.arguments = ["--plugin-path", folder / "plugins"]
        with server:
            self.assertEqual(run("env", f"TROUPE_SERVER={server.native}", folder / "meet", "cooks",
                                 "ann", "1", timeout_s=DEADLINE_S), "ann\n")

    def test_the_embedder_sends_request_structs_to_its_session_actors(self):
        def succeeds(*words):
            self.assertIsNone(embedder.poll(), "the embedder has ended")
            return subprocess.run([*troupe, *words], capture_output=True, timeout=DEADLINE_S,
                                  check=False).returncode == 0

        folder = self.build(self.configs / "embedded", target="orders")
        address = f"127.0.0.1:{free_port()}"
        text = (self.configs / "embedded/orders.yaml").read_text("utf-8")
        (folder / "orders.yaml").write_text(text.replace("127.0.0.1:2190", address), "utf-8")
        output = folder / "output"
        embedder = self.enterContext(subprocess.Popen(
            [folder / "orders"], cwd=folder, stdout=self.enterContext(output.open("wb"))))
        self.addCleanup(embedder.kill)
        troupe = [self.prefix / "bin" / "troupe", "--server", address]
        wait_until(lambda: succeeds("queue", "list"), "the embedded server", DEADLINE_S)
        orders = [f"order {number}" for number in range(7)]  # More than the pool has actors.
        for order in orders:
            run(*troupe, "queue", "put", "orders", order)
        wait_until(lambda: output.read_text().count("\n") >= len(orders), "all orders", DEADLINE_S)
        handled = [line.split(": token ") for line in output.read_text().splitlines()]
        self.assertEqual(sorted(order for order, _ in handled), orders)
        tokens = [int(token) for _, token in handled]
        self.assertEqual(tokens, sorted(set(tokens)))

    @unittest.skipUnless(WITH_SCHEDULER, "the example needs the scheduler")
    def test_the_task_pool_sends_work_to_the_actors_of_an_application(self):
        parcels = self.build(self.configs / "parcels") / "parcels"
        server = Server(self.prefix / "bin" / "troupe")  # Its scheduler has the example's mount.
        server.options["http.api"] = "true"
        with server:
            server.wait_for_recipes()
            centre = self.enterContext(subprocess.Popen(
                [parcels, server.native, "centre", "north", "2", "1"], stdout=subprocess.DEVNULL))
            self.addCleanup(centre.kill)
            self.assertIn("north: 5 delivered",
                          run(parcels, server.native, "depot", "5", timeout_s=DEADLINE_S))

    @unittest.skipUnless(WITH_SCHEDULER, "the deployment file needs the scheduler")
    def test_a_durable_entity_gets_its_requests_and_its_alarm(self):
        auction = self.build(self.configs / "embedded", target="auction") / "auction"
        output = auction.with_name("auction.out")
        with Server(self.prefix / "bin" / "troupe", FROZEN_0_8 / "deployment.yaml") as server:
            server.wait_for_recipes()
            host = self.enterContext(subprocess.Popen(
                [auction, f"--server={server.native}", "--quiet-seconds=1"], text=True,
                stdin=subprocess.PIPE, stdout=self.enterContext(output.open("wb"))))
            self.addCleanup(host.kill)
            print("vase ann 7", file=host.stdin, flush=True)
            wait_until(lambda: "sold" in output.read_text(), "the end of the auction", DEADLINE_S)
            host.stdin.close()
            self.assertEqual(host.wait(DEADLINE_S), 0)
        self.assertCountEqual(output.read_text().splitlines(), ["vase ann 7: 7", "vase sold: 7"])

    def test_find_package_accepts_earlier_versions(self):
        project = self.work / "versions"
        project.mkdir()
        (project / "CMakeLists.txt").write_text(FIND_TROUPE)
        # The projects that `troupe new-plugin` of 0.8.0 has written ask for 0.1.
        for version in ("0.1", "0.8", "0.8.0", f"0.{PROGRAM_LEVEL}"):
            self.build(project, f"-DWANTED={version}")
        with self.assertRaisesRegex(AssertionError, r'requested\s+version\s+"0.999"'):
            self.build(project, "-DWANTED=0.999")


if __name__ == "__main__":
    os.environ.pop("TROUPE_PLUGIN_PATH", None)
    main()
