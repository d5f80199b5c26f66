#!/usr/bin/python3
"""Gives the commands, and so the C++ client, one address or one name for three members."""

import pathlib
import signal
import socket
import subprocess
import tempfile
import unittest

from support import programs, servers
from support.case import main
from support.ensemble import Ensemble
from support.isolation import UNSHARE
from support.ports import free_port
from support.secure import environment, run_troupe

SESSION_S = 6
DEADLINE_S = 60
ADDRESSES = ("127.0.0.2", "127.0.0.3", "127.0.0.4")  # The certificate has none of them.


@programs.needs("haproxy")
class NativeFailover(unittest.TestCase):

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        keys = self.folder / "keys"
        run_troupe("init-security", keys)
        self.ensemble = Ensemble(settings=[
            "native.tls=required", "native.tls_client_certificates=optional",
            f"native.tls_ca={keys}/ca.pem", f"native.tls_certificate={keys}/server.pem",
            f"native.tls_key={keys}/server-key.pem"])
        self.addCleanup(self.ensemble.remove)
        self.ensemble.start_all()
        self.port = free_port()
        self.launcher = []
        self.options = ["--tls-ca", keys / "ca.pem", "--timeout", str(SESSION_S)]

    def forward(self, address, *members):
        """HAProxy has no health checks, so it keeps sending connections to a frozen member."""
        def listens():
            with socket.socket() as probe:
                return probe.connect_ex((address, self.port)) == 0

        file = self.folder / f"{address}.cfg"
        file.write_text(
            "global\n  maxconn 400\ndefaults\n  mode tcp\n  timeout connect 5s\n"
            f"  timeout client 6m\n  timeout server 6m\nlisten all\n  bind {address}:{self.port}\n"
            # Each member gets two connections in a row.
            + "".join(f"  server m{number}{copy} 127.0.0.1:{self.ensemble.native_ports[number]}\n"
                      for number in members for copy in "ab"))
        process = self.enterContext(subprocess.Popen([programs.find("haproxy"), "-f", file],
                                                     stdin=subprocess.DEVNULL))
        self.addCleanup(process.kill)
        servers.wait_until(listens, "HAProxy")

    def give_localhost_three_addresses(self):
        hosts = self.folder / "hosts"
        hosts.write_text("".join(f"{address} localhost\n" for address in ADDRESSES))
        self.launcher = [*UNSHARE, "--mount", "sh", "-c",
                         'mount --bind "$0" /etc/hosts && exec "$@"', hosts]
        tried = subprocess.run([*self.launcher, "true"], capture_output=True, text=True)
        if tried.returncode != 0:
            self.skipTest(f"cannot mount a private hosts file: {tried.stderr.strip()}")

    def command(self, *words, host="localhost"):
        return [*self.launcher, servers.troupe_program(), "--server", f"{host}:{self.port}",
                *self.options, *words]

    def run_command(self, *words, host="localhost", code=0):
        done = subprocess.run(self.command(*words, host=host), env=environment({}), text=True,
                              capture_output=True, timeout=DEADLINE_S)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done

    def hold_a_lock_while_each_member_freezes(self):
        holder = self.enterContext(subprocess.Popen(
            self.command("lock", "held", "--", "sh", "-c", "echo held; cat"), text=True,
            env=environment({}), stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(holder.kill)
        self.assertEqual(holder.stdout.readline(), "held\n")
        for number in self.ensemble.members:
            self.ensemble.send(number, signal.SIGSTOP)
            with self.assertRaises(subprocess.TimeoutExpired, msg="the lock is lost"):
                holder.wait(SESSION_S + 1)
            self.run_command("create", f"/without-{number}")
            self.ensemble.send(number, signal.SIGCONT)
            self.ensemble.wait()
        holder.stdin.close()
        self.assertEqual(holder.wait(DEADLINE_S), 0)

    def test_a_frozen_member_behind_a_balancer_costs_no_session(self):
        self.forward("127.0.0.1", *self.ensemble.members)
        self.hold_a_lock_while_each_member_freezes()

    def test_a_frozen_member_behind_a_name_costs_no_session(self):
        self.give_localhost_three_addresses()
        for address, number in zip(ADDRESSES, self.ensemble.members):
            self.forward(address, number)
        self.hold_a_lock_while_each_member_freezes()

    def test_only_the_last_address_answers(self):
        """The first drops SYNs, because its backlog is full. The second refuses them."""
        self.give_localhost_three_addresses()
        self.enterContext(socket.create_server((ADDRESSES[0], self.port), backlog=0))
        self.enterContext(socket.create_connection((ADDRESSES[0], self.port)))
        self.forward(ADDRESSES[2], 1)
        for words in (["status"], ["reload", "--dry-run"],
                      ["backup", "save", self.folder / "saved.backup"]):
            with self.subTest(words[0]):
                self.run_command(*words)
        by_address = self.run_command("status", host=ADDRESSES[2], code=4)
        self.assertIn("is not valid for", by_address.stderr)


if __name__ == "__main__":
    main()
