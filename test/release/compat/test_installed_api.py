#!/usr/bin/python3
"""Sources written for earlier releases build and run with an installation of TROUPE_BUILD.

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
from support.release import (DEADLINE_S, FROZEN, FROZEN_0_2, FROZEN_0_4, FROZEN_0_6, FROZEN_0_7,
                             PROGRAM_LEVEL, Server, expected_of, frozen_since, releases_since)
from support.servers import wait_until

WITH_SCHEDULER = not os.environ.get("TROUPE_WITHOUT_SCHEDULER")
OTHER_COMPILER = "clang++-22" if os.environ["TROUPE_COMPILER_ID"] == "GNU" else "g++"


def run(*command, timeout_s=240):
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=timeout_s, check=False)
    if done.returncode != 0:
        raise AssertionError(f"{' '.join(map(str, command))} exited with {done.returncode}:\n"
                             f"{done.stdout}")
    return done.stdout


class InstalledApi(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="troupe-compat-"))
        cls.work = pathlib.Path(folder)
        cls.prefix = cls.work / "prefix"
        run("cmake", "--install", os.environ["TROUPE_BUILD"], "--prefix", cls.prefix)

    def build(self, project, *options):
        if not programs.find(OTHER_COMPILER):
            self.skipTest(f"{OTHER_COMPILER} is not installed")
        folder = self.work / project.parent.name / project.name
        run("cmake", "-G", "Ninja", "-S", project, "-B", folder,
            f"-DCMAKE_PREFIX_PATH={self.prefix}", f"-DCMAKE_CXX_COMPILER={OTHER_COMPILER}",
            "-DCMAKE_BUILD_TYPE=Debug", "-DCMAKE_CXX_FLAGS_DEBUG=-O0", *options)
        run("cmake", "--build", folder, "--parallel", "1")
        return folder

    def deployment_file(self, plugin, component):
        """The frozen deployment file with a frozen plugin mounted at /COMPONENT."""
        text = (FROZEN / "deployment.yaml").read_text("utf-8")
        text = text.replace("[ lock,", f"[ {plugin}, lock,")
        if not WITH_SCHEDULER:
            text = text.replace(", scheduler ]", " ]").replace("  tasks:", "  # tasks:")
        file = self.work / "deployment.yaml"
        text += f"  {component}: {{ type: recipe.{plugin}, mount: /{component} }}\n"
        file.write_text(text, "utf-8")
        return file

    def test_every_header_schema_and_cmake_file_is_still_installed(self):
        paths = {path for release in frozen_since("0.1.0")
                 for path in (release / "installed_paths.txt").read_text("utf-8").splitlines()}
        if not WITH_SCHEDULER:
            paths.remove("share/troupe/schemas/scheduler.capnp")
        self.assertIn("include/troupe/client/lock.hpp", paths)
        self.assertEqual([path for path in paths if not (self.prefix / path).is_file()], [])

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
        frozen = [fact for release in frozen_since("0.4.0")
                  for fact in expected_of(release, "schemas")]
        facts = {fact for fact in frozen if WITH_SCHEDULER or not fact.startswith("scheduler.")}
        self.assertEqual(facts - set(interfaces.schemas(self.prefix)), set())

    def test_new_fields_leave_the_members_of_request_structs_in_place(self):
        for release in frozen_since("0.4.0"):
            released = set(expected_of(release, "schemas"))
            self.assertEqual(interfaces.displacing_fields(self.prefix, released), [])

    def test_the_plugin_and_the_client_build_and_work(self):
        plugin = self.build(FROZEN / "plugin")
        client = self.build(FROZEN / "client", f"-DWITH_SCHEDULER={WITH_SCHEDULER}")
        server = Server(self.prefix / "bin" / "troupe", self.deployment_file("groups", "group"))
        server.arguments = ["--plugin-path", plugin / "plugins"]
        with server:
            output = run(client / "client", server.native, timeout_s=DEADLINE_S)
            self.assertEqual(output.splitlines(), [
                "lock: held by frozen", "lock: released", "group: size 1", "group: size 2",
                *(["scheduler: revision 1"] if WITH_SCHEDULER else []), "memory_tree: 1 then 0"])
            if WITH_SCHEDULER:
                job = server.json("tasks", "show", "from-client")["job"]
                self.assertEqual(job["tasks"][0]["mostAttempts"], 7)

    def test_the_embedder_sends_request_structs_to_its_session_actors(self):
        def succeeds(*words):
            self.assertIsNone(embedder.poll(), "the embedder has ended")
            return subprocess.run([*troupe, *words], capture_output=True, timeout=DEADLINE_S,
                                  check=False).returncode == 0

        folder, address = self.build(FROZEN_0_4 / "embedder"), f"127.0.0.1:{free_port()}"
        text = (FROZEN_0_4 / "embedder/orders.yaml").read_text("utf-8")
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

    @unittest.skipUnless(WITH_SCHEDULER, "the application needs the scheduler")
    def test_the_application_of_jobs_and_entities_builds_and_works(self):
        shop = self.build(FROZEN_0_6 / "application") / "shop"
        with Server(self.prefix / "bin" / "troupe", FROZEN_0_6 / "deployment.yaml") as server:
            server.wait_for_recipes()
            server.api.call("tasks", "define_job",
                            job={"name": "order", "tasks": [{"name": "t"}]}).ok()
            output = subprocess.check_output([shop, server.native], text=True, timeout=DEADLINE_S)
        self.assertEqual(output.splitlines(), [
            "k-cancelled: run_cancelled",
            "k-high: ann: order 1 in /troupe/groups/carts/partitions/1",
            "k-low: ann: order 2 in /troupe/groups/carts/partitions/1",
            "k-empty: run_failed", "partition: 1"])

    @unittest.skipUnless(WITH_SCHEDULER, "the application needs the scheduler")
    def test_the_application_of_backlogs_and_durable_entities_builds_and_works(self):
        till = self.build(FROZEN_0_7 / "application") / "till"
        with Server(self.prefix / "bin" / "troupe", FROZEN_0_7 / "deployment.yaml") as server:
            server.wait_for_recipes()
            output = subprocess.check_output([till], input=server.native, text=True,
                                             timeout=DEADLINE_S)
        self.assertEqual(output.splitlines(), [
            "bill: 1: new", "bill: 1: old", "bill: 2: new", "last: new", "too many: full",
            "bill: 1 of acme: a", "bill: 2 of acme: ac", "last of acme: acd",
            "acd!", "woken: acd!w", "acd!we", "acd!wef"])

    def test_find_package_accepts_each_released_version(self):
        project = self.work / "versions"
        project.mkdir()
        (project / "CMakeLists.txt").write_text(
            "cmake_minimum_required(VERSION 3.25)\nproject(versions LANGUAGES CXX)\n"
            "find_package(Troupe ${WANTED} REQUIRED)\n")
        for version in (*(f"0.{level}" for level in range(1, PROGRAM_LEVEL + 1)),
                        *releases_since("0.3.0")):
            self.build(project, f"-DWANTED={version}")
        with self.assertRaisesRegex(AssertionError, r'requested\s+version\s+"0.999"'):
            self.build(project, "-DWANTED=0.999")

    def test_the_typed_plugin_builds_and_works(self):
        def read(name):
            return server.api.call("notes", "read", name=name, wait_ms=20_000).ok().json

        plugin = self.build(FROZEN_0_2 / "plugin")
        server = Server(self.prefix / "bin" / "troupe", self.deployment_file("notes", "notes"))
        server.arguments = ["--plugin-path", plugin / "plugins", "--set", "http.api=true"]
        with server:
            server.wait_for_recipes()
            for key, revision in (("a", 1), ("b", 2), ("a", 1)):
                written = server.api.with_key(key).call("notes", "write", name="n", text=key)
                self.assertEqual(written.json, {"revision": revision})
            self.assertEqual(read("n"), {"text": "b", "revision": 2})
            self.assertEqual(server.api.call("notes", "write", name="n", text="x" * 11).outcome,
                             (413, "limit_exceeded"))
            server.run("call", "notes", "remind", "name=later", "delay_ms=100")
            self.assertEqual(read("later")["text"], "from a timer")
            session = server.api.session()
            session.call("notes", "attend").ok()
            session.delete("/sessions").ok()
            self.assertEqual(read("farewell")["text"], "from a batch")


if __name__ == "__main__":
    os.environ.pop("TROUPE_PLUGIN_PATH", None)
    main()
