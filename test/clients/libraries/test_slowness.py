#!/usr/bin/python3
"""No library or command acts on a response that reaches it after the deadline of its session."""

import contextlib
import itertools
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import threading

import grants
from driver import Command, Driver, installed, selected_languages
from network import SlowLink
from scenario import play, wait_until
from support import servers
from support.api import ApiCase
from support.case import Worker, main
from support.ports import free_port
from support.secure import environment

SESSION_S = 6
SUSPENDED_CLOCK = servers.ROOT / "test/clients/shell/suspended_clock.c"


class Commands:
    """Stands in for a driver, with one `troupe` process for each command."""

    def __init__(self, cleanup, address, launcher):
        self._cleanup, self._address = cleanup, address
        self._program = [*launcher, servers.troupe_program(), "--timeout", f"{SESSION_S}s"]
        self._processes = []

    def send(self, op, path="", group="", **_):
        words = {"lock": ["lock", path], "elect": ["lock", "--kind", "leader", path],
                 "partitions": ["group", "join", group, "driver", "--rejoin"]}[op]
        process = self._cleanup.enter_context(subprocess.Popen(
            [*self._program, *words, "--", "sh", "-c",
             "echo $TROUPE_LOCK_TOKEN $TROUPE_TOKENS; exec tail -f /dev/null"],
            env=environment({"TROUPE_SERVER": self._address}), text=True, stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL))
        self._cleanup.callback(process.kill)
        self._processes.append(process)
        command = Command(self, words)
        threading.Thread(target=self._read, args=(process, command), daemon=True).start()
        return command

    @staticmethod
    def _read(process, command):
        for line in filter(str.strip, process.stdout):
            command.events.put({"event": "held", "token": line})
        command.events.put({"event": "error", "code": f"exit code {process.wait()}"})

    def pause(self):
        for process in self._processes:
            process.send_signal(signal.SIGSTOP)

    def resume(self):
        for process in self._processes:
            process.send_signal(signal.SIGCONT)

    def log_tail(self):
        return ""


class SlownessCase(ApiCase):
    """Each client has a process and a link of its own, and all of them run side by side."""

    names = itertools.count()

    @classmethod
    def setUpClass(cls):
        cls.native_port = free_port()
        cls.options = {"native.listen": f"127.0.0.1:{cls.native_port}",
                       "sessions.timeout.max": "10m"}
        for build in [Worker(installed, language) for language in selected_languages()]:
            build.join()
        super().setUpClass()

    def client(self, kind, launcher=()):
        cleanup = self.enterContext(contextlib.ExitStack())
        is_native = kind in grants.NATIVE
        link = cleanup.enter_context(SlowLink(self.native_port if is_native else self.http.port))
        if kind == "command":
            client = Commands(cleanup, link.address, launcher)
        else:
            client = cleanup.enter_context(Driver(kind.removesuffix("-leases"), launcher))
            client.connect([link.address if is_native else f"http://{link.address}"], SESSION_S,
                           **({"leases": True} if kind == "cpp-leases" else {})).result()
        client.language, client.link = kind, link
        return client

    def play(self, scenario, without=(), launcher=(), faults=()):
        kinds = [kind for kind in (*selected_languages(), *grants.NATIVE) if kind not in without]
        play(self, [self.client(kind, launcher) for kind in kinds], scenario, faults)

    def rival(self, kind):
        return kind(self.api, f"thing-{next(self.names)}")


class LateGrants(SlownessCase):

    def start_calls(self, client):
        """Returns the row, the rival and the command of each call, once all of them wait."""
        waiting = []
        for call in grants.CALLS:
            if client.language in call.clients:
                rival = self.rival(call.rival)
                rival.begin()
                waiting.append((call, rival, client.send(call.op, **rival.fields(), **call.fields)))
        for call, rival, _ in waiting:
            wait_until(lambda: rival.has_waiter(client.link.requests.chunks), f"{call.op} to wait")
        return waiting

    @staticmethod
    def grant_and_take_over(waiting):
        """Returns the numbers of the rivals' new grants, which follow the end of the sessions."""
        for _, rival, _ in waiting:
            rival.release()
        return [rival.take() for _, rival, _ in waiting]

    def expect_no_stale_grant(self, waiting, numbers):
        """A call may fail, or wait again for a newer grant."""
        stale = []
        for (call, rival, command), number in zip(waiting, numbers):
            rival.release()
            event = command.next(call.event, "error", "lost")
            if event["event"] == "error":
                self.assertRegex(event["code"], "session.(expired|lost)|fenced|exit code 4", event)
            elif event["event"] == "lost" or rival.number_in(event) <= number:
                stale.append(call.op)
        self.assertEqual(stale, [], "these calls have returned the grant of a lost session")

    def test_a_process_is_paused_while_its_grant_arrives(self):
        def scenario(client):
            waiting = self.start_calls(client)
            client.pause()
            numbers = self.grant_and_take_over(waiting)
            client.resume()
            self.expect_no_stale_grant(waiting, numbers)
        self.play(scenario)

    def test_a_link_delivers_the_grant_after_the_loss_of_the_session(self):
        def scenario(client):
            waiting = self.start_calls(client)
            client.link.responses.is_open.clear()
            numbers = self.grant_and_take_over(waiting)
            client.link.responses.is_open.set()
            self.expect_no_stale_grant(waiting, numbers)
        self.play(scenario)

    def test_a_machine_reads_the_grant_after_a_suspend(self):
        """No timer fires when a machine resumes, so no other thread notices the loss first."""
        def scenario(client):
            waiting = self.start_calls(client)
            yield
            client.link.requests.is_open.clear()  # A new session must not overtake the rivals.
            numbers = self.grant_and_take_over(waiting)
            client.link.requests.is_open.set()
            self.expect_no_stale_grant(waiting, numbers)

        if not shutil.which("cc"):
            self.skipTest("the C compiler `cc` is not installed")
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        library, minutes = folder / "suspended_clock.so", folder / "minutes"
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, SUSPENDED_CLOCK], check=True)
        launcher = ["env", f"LD_PRELOAD={library}", f"SUSPENDED_MINUTES={minutes}",
                    f"ASAN_OPTIONS={os.environ.get('ASAN_OPTIONS', '')}:verify_asan_link_order=0"]
        # Go reads its clocks without the C library.
        self.play(scenario, ("go",), launcher, [lambda: minutes.write_text("m")])


class LateConfirmations(SlownessCase):

    def test_a_holder_counts_its_timeout_from_the_sending_of_a_keepalive(self):
        def scenario(client):
            rival, link = self.rival(grants.Lock), client.link
            holder = client.send("lock", **rival.fields())
            holder.next("held")
            link.responses.delay_s = SESSION_S / 3
            count = len(link.responses.chunks)
            wait_until(lambda: len(link.responses.chunks) >= count + 4, "delayed keepalives")
            link.requests.is_open.clear()
            rival.take()
            self.assertEqual(holder.send("check").result(), "lost")
        self.play(scenario, without=("cpp-leases", "command"))


if __name__ == "__main__":
    main()
