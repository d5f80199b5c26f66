#!/usr/bin/python3
"""Handlers that crash, hang or stall are named in the log and reported to the other members."""

import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import unittest

from support import pki, servers
from support.case import main
from support.ensemble import Ensemble
from support.ports import free_port
from support.servers import wait_until

DEADLINE_S = 30
PLUGINS = f"plugins: [ {{ path: {os.environ['UNSTABLE_PLUGIN']} }} ]\n"
MOUNTS = ("a", "b", "c")
SAMPLE = servers.ROOT / "test/frozen/peer/handler_fault.0123456789abcdef"


def with_unstable_recipes(text):
    text = re.sub(r"(?m)^(plugins:.*|.*type: recipe\..*)\n", "", text)
    recipes = "".join(f"  {name}: {{ type: recipe.unstable, mount: /{name} }}\n" for name in MOUNTS)
    return text.replace("\ncomponents:\n", f"\n{PLUGINS}components:\n{recipes}")


class FaultCase(unittest.TestCase):

    def begin(self, port, *words):
        """Starts a command whose server may never answer."""
        command = subprocess.Popen(
            [servers.troupe_program(), "--server", f"127.0.0.1:{port}", *words],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(command.wait)
        self.addCleanup(command.kill)
        return command

    def finish(self, port, *words):
        self.assertEqual(self.begin(port, *words).wait(DEADLINE_S), 0, words)


class SingleServer(FaultCase):

    def start(self, watchdog="10s"):
        port = free_port()
        server = servers.Troupe(servers.troupe_config("single.yaml"), {
            "native.listen": f"127.0.0.1:{port}", "tree.decision_watchdog": watchdog})
        self.addCleanup(server.remove)
        text = with_unstable_recipes(pathlib.Path(server.config).read_text())
        server.config = server.folder / "unstable.yaml"
        server.config.write_text(text)
        server.start()
        self.addCleanup(server.kill9)
        wait_until(lambda: " info ready " in server.log(), "the server's recipes")
        return server, port

    def assert_reported(self, server, number, event):
        self.assertEqual(server.process.wait(DEADLINE_S), -number, server.log_tail())
        self.assertRegex(server.log(), f" error {event} .*stored=yes")
        self.assertRegex(server.log(), r"recipe_backtrace .*/libtroupe_unstable\.so offset=0x")
        notice = int(re.search(r" error .* notice=0x(\w+)", server.log())[1], 16)
        self.assertTrue((server.data_dir / f"handler_fault.{notice:016x}").exists())

    def test_each_signal_in_each_kind_of_handler(self):
        for number, handler, *commands in (
                (signal.SIGFPE, "a kind=call handler=run session=0x", "call /a run fault=divide"),
                (signal.SIGSEGV, "a kind=call handler=other", "call /a other fault=overflow"),
                (signal.SIGSEGV, "a kind=call handler=run", "call /a run fault=locked-segv"),
                (signal.SIGBUS, r"a kind=timer handler=alarm timer=\S+", "call /a arm fault=bus"),
                (signal.SIGSEGV, "b kind=hook handler=receive", "call /a send mount=/b fault=segv"),
                (signal.SIGILL, "a kind=hook handler=change", "call /a run",
                 "create /a/hook-illegal"),
                (signal.SIGABRT, "a kind=guard handler=objection", "call /a run",
                 "create /a/guard-terminate", "delete /a/guard-terminate")):
            with self.subTest(commands[-1]):
                server, port = self.start()
                for command in commands[:-1]:
                    self.finish(port, *command.split())
                self.begin(port, *commands[-1].split())
                self.assert_reported(
                    server, number, r"recipe_crashed plugin=unstable version=1\.0\.0 component=\w "
                    f"mount=/{handler}.* cause={number.name}")

    def test_a_hang_ends_the_process_whatever_locks_it_holds(self):
        for fault in ("loop", "block", "locked-block"):
            with self.subTest(fault):
                server, port = self.start(watchdog="200ms")
                self.begin(port, "call", "/a", "run", f"fault={fault}")
                self.assert_reported(server, signal.SIGABRT,
                                     "decision_hangs plugin=unstable .*kind=call handler=run")

    def test_a_paused_process_has_not_hung(self):
        paused, port = self.start(watchdog="300ms")
        call = self.begin(port, "call", "/a", "run", "fault=stop")
        self.assertTrue(os.WIFSTOPPED(os.waitpid(paused.pid, os.WUNTRACED)[1]))
        # A server with a longer limit measures the pause.
        reference, port = self.start(watchdog="600ms")
        self.begin(port, "call", "/a", "run", "fault=block")
        reference.process.wait(DEADLINE_S)
        paused.unpause()
        self.assertEqual(call.wait(DEADLINE_S), 0)
        self.assertNotRegex(paused.log(), "_hangs|recipe_crashed")

    def test_a_signal_from_outside_is_no_fault_of_the_running_handler(self):
        server, port = self.start(watchdog="0s")
        self.begin(port, "call", "/a", "run", "fault=block")
        wait_until(lambda: "recipe_slow plugin=unstable" in server.log(), "the slow handler")
        server.process.send_signal(signal.SIGSEGV)
        self.assertEqual(server.process.wait(DEADLINE_S), -signal.SIGSEGV)
        self.assertNotIn("recipe_crashed", server.log())
        self.assertEqual(list(server.data_dir.glob("handler_fault.*")), [])


class PlainLinks(FaultCase):

    def link_settings(self):
        return ["peers.secret=a-secret-that-all-members-share"]

    def setUp(self):
        self.ensemble = Ensemble("mixed-lock/mixed-lock.yaml", self.link_settings())
        self.addCleanup(self.ensemble.remove)
        file = self.ensemble.files[1]
        file.write_text(with_unstable_recipes(file.read_text()))

    def log(self, member):
        return self.ensemble.log_path(member).read_text()

    def provoke(self, mount, fault):
        """Calls the leader through a follower. Returns the leader and the followers' logs from the
        call until one of them leads."""
        leader = self.ensemble.start_all()
        begins = {one: len(self.log(one)) for one in self.ensemble.ports if one != leader}
        self.begin(self.ensemble.native_ports[min(begins)], "call", mount, "run", f"fault={fault}")

        def logs():
            return [self.log(one)[begin:] for one, begin in begins.items()]
        wait_until(lambda: any(" info leading " in log for log in logs()), "a new leader")
        return leader, [re.split(" info (?:leading|following) ", log)[0] for log in logs()]

    def assert_received(self, logs, reporter, outcome, mount):
        for log in logs:
            self.assertIn(f"recipe_fault_received server={reporter} outcome={outcome} "
                          f"plugin=unstable version=1.0.0 mount={mount} kind=call handler=run", log)

    def test_the_followers_have_the_notice_before_they_elect_a_leader(self):
        for mount, fault in (("/a", "overflow"), ("/b", "locked-segv")):
            leader, logs = self.provoke(mount, fault)
            self.assert_received(logs, leader, "crashed", mount)
            self.assertEqual(self.ensemble.wait_for_end(leader), -signal.SIGSEGV)
        leader, logs = self.provoke("/c", "loop")
        self.assert_received(logs, leader, "slow", "/c")
        self.assertRegex(self.log(leader), "recipe_slow plugin=unstable .*mount=/c .*handler=run")

    def test_a_restarted_member_sends_its_stored_notice(self):
        directory = self.ensemble.members[1].data_dir
        directory.mkdir(parents=True)
        shutil.copy(SAMPLE, directory)
        (directory / "hung_calls").write_text("a at /a (session 0x7, request 9)\n")
        self.ensemble.start_all()
        received = "recipe_fault_received server=1 outcome=hung plugin=orders version=1.2.0"
        wait_until(lambda: received in self.log(2) and received in self.log(3), "the notice")


class TlsLinks(PlainLinks):

    def link_settings(self):
        authority = pki.Authority(self.enterContext(tempfile.TemporaryDirectory()), "ca")
        member = authority.issue("member")
        return ["peers.tls=required", f"peers.tls_certificate={member.pem}",
                f"peers.tls_key={member.key_file}", f"peers.tls_ca={authority.pem}"]


if __name__ == "__main__":
    main()
