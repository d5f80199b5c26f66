#!/usr/bin/python3
"""A command says what it waits for, and does not wait at a wrong address."""

import os
import pty
import signal
import subprocess

from support import servers
from support.case import main
from support.commands import DEADLINE_S, CommandCase
from support.ports import free_port

# Each command that waits, its exit code, and its reason. LIMIT stands for --max-wait.
WAITS = {
    "lock busy LIMIT -- true": (3, r"locks/busy, held by session 0x\w+ \(db-2\)"),
    "barrier wait gate LIMIT": (3, "troupe barrier remove gate"),
    "barrier enter step --parties 2 LIMIT": (3, "all 2 parties"),
    "latch wait shards LIMIT": (3, "troupe latch count-down shards"),
    "queue take mail LIMIT": (3, "a message in the queue mail"),
    "topic consume news LIMIT": (0, "a message in the topic news"),
    "group join crawlers one LIMIT -- true": (3, "the other member one"),
    "call queues take queue=mail LIMIT": (0, "`take` from queues"),
    "get -w / LIMIT": (3, "a change of /"),
    "tasks run etl LIMIT": (3, "there is no worker"),
    "tasks rerun again k-1 LIMIT": (3, "there is no worker"),
    "ls -w / LIMIT": (3, "a change of /"),
    "stat -w / LIMIT": (3, "a change of /"),
    "ratelimit acquire slow LIMIT": (0, "tokens of the rate limit slow"),
}


class WaitCase(CommandCase):

    def start(self, line: str, stderr: int = subprocess.PIPE) -> subprocess.Popen[str]:
        process = self.enterContext(subprocess.Popen(
            [servers.troupe_program(), *line.split()], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=stderr, text=True, env=self.environment))
        self.addCleanup(process.kill)
        return process

    def hold(self, line: str) -> subprocess.Popen[str]:
        """Returns when the command runs its program, which ends with its stdin."""
        holder = self.start(line + " -- cat")
        print("running", file=holder.stdin, flush=True)
        self.read_until(holder.stdout.fileno(), "running")
        return holder


class Waits(WaitCase):

    def test_each_wait_is_explained_once_and_limited(self) -> None:
        self.hold("lock busy --data db-2")
        self.hold("group join crawlers one")
        for job in ("etl", "again"):
            self.define(job, {"name": "a", "command": "true"})
        for line in ("barrier set gate", "latch create shards 2", "topic configure news --create",
                     "tasks run again --key 1", "tasks cancel again k-1",
                     "ratelimit set slow 1 --per 5s", "ratelimit acquire slow"):
            self.troupe(*line.split())
        running = [self.start("--timeout 20s " + line.replace("LIMIT", "--max-wait 5s"))
                   for line in WAITS]
        quiet = self.start("lock busy --wait 5s -- true")
        for process, (line, (code, reason)) in zip(running, WAITS.items(), strict=True):
            with self.subTest(line):
                stdout, stderr = process.communicate(timeout=DEADLINE_S)
                self.assertRegex(stderr, f"waiting.*{reason}")
                self.assertEqual(stderr.count("--max-wait DURATION limits the wait"), 1)
                self.assertNotIn("waiting", stdout)
                self.assertEqual(process.returncode, code)
        self.assertNotIn("waiting for", quiet.communicate(timeout=DEADLINE_S)[1])

    def test_a_terminal_gets_the_reason_and_the_wait_goes_on(self) -> None:
        holder = self.hold("lock shared")
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        waiter = self.start("lock shared -- echo mine", stderr=theirs)
        self.read_until(ours, "held by session")
        holder.stdin.close()
        self.assertEqual(waiter.communicate(timeout=DEADLINE_S)[0], "mine\n")

    def test_an_interrupted_waiter_leaves_the_queue(self) -> None:
        self.hold("lock left")
        waiter = self.start("--timeout 20s lock left -- true")
        servers.wait_until(lambda: len(self.json("lock", "left")["claims"]) == 2, "the waiter")
        waiter.send_signal(signal.SIGTERM)
        waiter.wait(DEADLINE_S)
        self.assertEqual(len(self.json("lock", "left")["claims"]), 1)


class Outage(WaitCase):

    def test_max_outage_ends_a_watch(self) -> None:
        watcher = self.start("--timeout 2s watch -r --contents / --max-outage 100ms")
        self.assertIn("contents", watcher.stdout.readline())
        self.server.pause()
        self.addCleanup(self.server.unpause)
        self.assertIn("--max-outage", watcher.communicate(timeout=DEADLINE_S)[1])
        self.assertEqual(watcher.returncode, 4)


class BusyWorkers(WaitCase):

    def test_a_run_says_that_no_worker_is_free(self) -> None:
        self.define("slow", *({"name": name, "command": "sleep 600"} for name in "ab"))
        self.start("worker --shell --slots 1")
        servers.wait_until(lambda: self.json("tasks", "workers")["workers"], "the worker")
        self.read_until(self.start("tasks run slow --wait").stderr.fileno(), "no worker is free")


class Addresses(WaitCase):

    @classmethod
    def setUpClass(cls) -> None:
        cls.http = f"127.0.0.1:{free_port()}"
        cls.options = {"http.listen": cls.http}
        super().setUpClass()

    def test_a_wrong_address_does_not_wait_for_the_timeout(self) -> None:
        for address, reason in ((self.server.hosts, "is a ZooKeeper port"),
                                (f"{self.server.hosts},{self.http}", "is a ZooKeeper port"),
                                (self.http, "is an HTTP port"),
                                (f"http://{self.http}/", "not a URL")):
            for line in ("ls /", "status", "worker --shell"):
                with self.subTest(address=address, line=line):
                    done = self.troupe("--server", address, "--timeout", "1h", *line.split(),
                                       code=4)
                    self.assertRegex(done.stderr, f"{reason}; .*127.0.0.1:2190")

    def test_a_command_waits_for_a_server_that_starts_later(self) -> None:
        late = f"127.0.0.1:{free_port()}"
        commands = [self.start(f"--server {addresses} --timeout 60s ls /")
                    for addresses in (late, f"{late},{self.server.hosts},http://{self.http}")]
        for command in commands:
            self.read_until(command.stderr.fileno(), f"waiting for a server at {late}")
        server = servers.Troupe(config=servers.troupe_config(self.deployment_file),
                                options={"native.listen": late})
        self.addCleanup(server.remove)
        self.addCleanup(server.stop)
        server.start()
        for command in commands:
            self.assertEqual(command.wait(DEADLINE_S), 0)


if __name__ == "__main__":
    main()
