#!/usr/bin/python3
"""`troupe run` without a file, and `troupe run --temporary`."""

import json
import os
import pathlib
import select
import signal
import subprocess
import sys
import tempfile
import unittest
import urllib.error
import urllib.request

from support import servers
from support.case import main
from support.isolation import UNSHARE
from support.ports import free_port
from support.secure import run_troupe

# Starts the server from a thread that ends, prints its process id and its line, and waits.
PARENT = """
import concurrent.futures, subprocess, sys
def start():
    server = subprocess.Popen([sys.argv[1], "run", "--temporary"], stdout=subprocess.PIPE)
    return server, server.stdout.readline().decode()
with concurrent.futures.ThreadPoolExecutor() as pool:
    server, line = pool.submit(start).result()
print(server.pid, line, end="", flush=True)
sys.stdin.read()
"""


def status_of(address, path, host=None):
    request = urllib.request.Request(f"http://{address}{path}", headers={"Host": host or address})
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(request, timeout=servers.START_DEADLINE_S) as response:
            return response.status
    except urllib.error.HTTPError as error:
        with error:
            return error.code


class RunCase(unittest.TestCase):

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()

    def spawn(self, *command, **streams):
        process = self.enterContext(subprocess.Popen(
            command, cwd=self.folder, env={**os.environ, "TMPDIR": self.folder}, text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, **streams))
        self.addCleanup(process.kill)
        return process

    def line(self, stream):
        self.assertTrue(select.select([stream], [], [], servers.START_DEADLINE_S)[0], "no output")
        return stream.readline()


class Temporary(RunCase):

    def start(self, *words):
        process = self.spawn(servers.troupe_program(), "run", "--temporary", *words)
        return process, json.loads(self.line(process.stdout))

    def test_two_servers_serve_as_soon_as_they_print_their_line(self):
        ports = set()
        for _ in range(2):
            _, addresses = self.start()
            self.assertEqual(status_of(addresses["http"], "/health"), 200)
            self.assertEqual(list(addresses), ["zookeeper", "native", "http"])
            for address in addresses.values():
                self.assertRegex(address, r"^127\.0\.0\.1:[1-9]\d*$")
            host, port = addresses["zookeeper"].split(":")
            self.assertIn("Mode: standalone", servers.four_letter((host, int(port)), "srvr"))
            run_troupe("--server", addresses["native"], "create", "/new", "")
            run_troupe("--server", addresses["native"], "lock", "backup", "--", "true")
            ports.update(addresses.values())
        self.assertEqual(len(ports), 6)

    def test_it_prints_one_line_and_touches_no_file(self):
        members_file = self.folder / "data" / "ensemble"
        members_file.parent.mkdir()
        members_file.write_text("of a real server")
        process, addresses = self.start()
        run_troupe("--server", addresses["native"], "create", "/new", "")
        process.terminate()
        self.assertEqual(process.wait(servers.STOP_DEADLINE_S), 0)
        self.assertEqual(process.stdout.read(), "")
        self.assertEqual(sorted(self.folder.rglob("*")), [members_file.parent, members_file])

    def test_it_outlives_the_starting_thread_but_not_its_killed_parent(self):
        parent = self.spawn(sys.executable, "-c", PARENT, servers.troupe_program())
        pid, line = self.line(parent.stdout).split(" ", 1)
        server = os.pidfd_open(int(pid))
        self.addCleanup(os.close, server)
        run_troupe("--server", json.loads(line)["native"], "create", "/new", "")
        parent.kill()
        if not select.select([server], [], [], servers.STOP_DEADLINE_S)[0]:
            signal.pidfd_send_signal(server, signal.SIGKILL)
            self.fail("the server outlived its parent")

    def test_set_takes_a_port_and_lists(self):
        for hosts in ("[a.test,b.test]", "[ 'a.test', \"b.test\" ]", "a.test, b.test"):
            with self.subTest(hosts):
                http = f"127.0.0.1:{free_port()}"
                _, addresses = self.start("--set", f"http.listen={http}",
                                          "--set", f"http.allowed_hosts={hosts}")
                self.assertEqual(addresses["http"], http)
                self.assertEqual([status_of(http, "/v1/identity", host) == 200
                                  for host in ("a.test", "b.test", "c.test")], [True, True, False])

    def test_a_mistake_ends_it_without_a_line(self):
        _, taken = self.start()
        for words, code, message in (
                (["--set", "http.allowed_hosts=[a,b"], 2, "--set #1: error: a bracket"),
                (["--set", f"http.listen={taken['http']}"], 1, "Address already in use"),
                ([servers.troupe_config()], 2, "excludes")):
            with self.subTest(words):
                ended = run_troupe("run", "--temporary", *words, cwd=self.folder, code=code)
                self.assertIn(message, ended.stderr)
                self.assertEqual(ended.stdout, "")


class Shipped(RunCase):

    def test_it_listens_on_loopback_and_says_where_its_data_is(self):
        """The server has its own network namespace, because it takes the default ports."""
        if subprocess.run([*UNSHARE, "--net", "true"], check=False).returncode != 0:
            self.skipTest("network namespaces are not permitted")
        log = self.folder / "log"
        with log.open("w") as output:
            self.spawn(*UNSHARE, "--net", "sh", "-c", 'ip link set lo up && exec "$0" run',
                       servers.troupe_program(), stderr=output)
        servers.wait_until(lambda: log.read_text().count("listening") >= 3, "the three ports")
        self.assertIn(f"the data directory is {self.folder}/data\n", log.read_text())
        for port in (2181, 2190, 2180):
            self.assertIn(f"127.0.0.1:{port}", log.read_text())
        servers.wait_until(lambda: any(self.folder.glob("data/*")), "the server's files")


if __name__ == "__main__":
    main()
