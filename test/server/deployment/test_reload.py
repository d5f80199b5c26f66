#!/usr/bin/python3
"""`troupe reload` and SIGUSR1 apply an edited deployment file to a running server."""

import concurrent.futures
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import unittest
import urllib.error
import urllib.request
from http.client import IncompleteRead

from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError, NotReadOnlyCallError

from support import servers
from support.case import main
from support.commands import DEADLINE_S
from support.ensemble import Ensemble
from support.http import Http
from support.kazoo_case import Inbox
from support.ports import free_port
from support.servers import wait_until

DEPLOYMENT = """troupe: 1
node: { id: 1, data_dir: data }
plugins: [ lock ]
components:
  log: { type: storage.memory }
  tree: { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions: { type: session.replicated }
  audit: { type: audit.file }
  clients: { type: gateway.zookeeper }
  native: { type: gateway.rpc, listen: "${NATIVE}" }
  http: { type: gateway.http, api: true }
  local: { type: gateway.local }
  locks: { type: recipe.lock, mount: /locks }
"""
COUNTERS = "  counters: { type: recipe.sync, mount: /counters }\n"


class Commands(unittest.TestCase):
    native = None

    def troupe(self, *words, code=0, server=None):
        done = subprocess.run([servers.troupe_program(), "--server", server or self.native, *words],
                              capture_output=True, text=True, timeout=DEADLINE_S, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done

    def reload(self, *words, **kwargs):
        """Returns the kind of each change by its subject."""
        report = json.loads(self.troupe("--json", "reload", *words, **kwargs).stdout)
        return {change["subject"]: change["change"] for change in report["changes"]}

    def kazoo(self, hosts):
        client = KazooClient(hosts)
        client.start()
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        return client


class OneServer(Commands):

    def setUp(self):
        self.native, self.http = f"127.0.0.1:{free_port()}", Http(free_port())
        self.server = servers.Deployment("troupe.yaml",
                                         {"http.listen": f"127.0.0.1:{self.http.port}"})
        self.server.set_option("clients.listen", self.server.hosts)
        self.server.variables = {"NATIVE": self.native}
        self.file = self.server.folder / "troupe.yaml"
        self.file.write_text(DEPLOYMENT)
        self.enterContext(self.server)
        wait_until(lambda: self.http.answers("/health"), "all components")

    def edit(self, old, new):
        text = self.file.read_text()
        self.assertIn(old, text)
        self.file.write_text(text.replace(old, new))

    def set(self, component, options):
        self.edit(f"  {component}: {{", f"  {component}: {{ {options},")

    def add_counters(self):
        self.edit("[ lock ]", "[ lock, sync ]")
        self.edit("components:\n", "components:\n" + COUNTERS)

    def converse(self, *words):
        """Starts a command whose input and output are pipes."""
        process = self.enterContext(subprocess.Popen(
            [servers.troupe_program(), "--server", self.native, *words], text=True, bufsize=1,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT))
        self.addCleanup(process.kill)
        return process

    def post(self, path, body, token=None):
        headers = {"Content-Type": "application/json"}
        if token:
            headers["Authorization"] = f"Bearer {token}"
        request = urllib.request.Request(f"http://127.0.0.1:{self.http.port}{path}",
                                         json.dumps(body).encode(), headers)
        try:
            with urllib.request.urlopen(request, timeout=DEADLINE_S) as answer:
                return answer.status
        except urllib.error.HTTPError as answer:
            with answer:
                return answer.code

    def test_the_http_port_is_named_as_the_wrong_one(self):
        done = self.troupe("--timeout", "1s", "get", "/", code=4,
                           server=f"127.0.0.1:{self.http.port}")
        self.assertIn("is an HTTP port", done.stderr)

    def test_a_deleted_super_digest_is_no_longer_accepted(self):
        def read_as_super_user():
            client = self.kazoo(self.server.hosts)
            client.add_auth("digest", servers.SUPER_LOGIN)
            return client.get("/closed")[0]

        option = f"super_digest: '{servers.SUPER_DIGEST}'"
        self.troupe("create", "/closed", "secret")
        self.troupe("setacl", "/closed", "world:anyone:c")
        self.set("clients", option)
        self.reload()
        self.assertEqual(read_as_super_user(), b"secret")
        self.edit(f" {option},", "")
        self.assertIn("clients.super_digest: removed", self.troupe("reload").stdout)
        self.assertRaises(NoAuthError, read_as_super_user)

    def test_a_guard_tells_a_container_from_the_lock_of_a_removed_mount(self):
        client = self.kazoo(self.server.hosts)

        def guard(path, code=0):
            self.troupe("multi", "guard", path, str(client.exists(path).czxid), code=code)

        token = self.troupe("lock", "/locks/a", "--", "printenv", "TROUPE_LOCK_TOKEN").stdout
        self.assertEqual(int(token), client.exists("/locks/a").czxid)
        self.edit("  locks: { type: recipe.lock, mount: /locks }\n", "")
        self.assertEqual(self.reload()["locks"], "removed")

        client.create("/app")
        for path, data, code in (("/top", "", 0), ("/app/data", "x", 0), ("/app/empty", "", 3)):
            with self.subTest(path):
                self.troupe("create", "--container", path, data)
                guard(path)
                client.create(f"{path}/stays")
                client.create(f"{path}/goes")
                guard(path)
                client.delete(f"{path}/goes")
                guard(path, code)
        guard("/locks/a", code=3)

    def test_every_interface_sees_a_mount_come_move_and_go(self):
        def count():
            return self.post("/v1/recipes/counters/add", {"name": "n"})

        def in_shell(line):
            print(line, file=shell.stdin)
            return shell.stdout.readline().strip()

        left_data = re.compile(r'"unmounted:\d+": ?"/counters"')

        def is_shown():
            pages = ("/v1/recipes", "/v1/openapi.json", "/status", "/metrics")
            shown = {"/counters" in left_data.sub("", self.http.get(page)[2]) for page in pages}
            shown.add("counters" in self.troupe("call").stdout)
            self.assertEqual(len(shown), 1)
            return shown.pop()

        shell = self.converse("shell")
        self.assertEqual(in_shell("create /started"), "/started")
        self.add_counters()
        added = {"counters": "added", "plugin sync": "added"}
        self.assertEqual(self.reload("--dry-run"), added)
        self.assertEqual((is_shown(), count()), (False, 404))
        self.assertEqual(self.reload(), added)
        self.assertEqual((is_shown(), count()), (True, 200))
        self.assertEqual(in_shell("counter add n 1"), "2")
        self.assertRegex(self.troupe("reload").stdout,
                         rf"^member 1 \({self.native}\), troupe.yaml: no changes\n$")

        self.edit("/counters", "/moved")
        self.assertEqual(self.reload(code=1), {"counters.mount": "needs_restart"})
        self.edit("  counters:", "  renamed:")
        self.assertEqual(self.reload(), {"counters": "removed", "renamed": "added"})
        self.edit("  renamed:", "  counters:")
        self.reload()
        self.assertEqual((count(), in_shell("counter add n 1")), (200, "2"))
        self.edit(COUNTERS.replace("/counters", "/moved"), "")
        self.assertEqual(self.reload(), {"counters": "removed"})
        self.assertEqual((is_shown(), count()), (False, 404))
        self.assertRegex(self.http.get("/status")[2], left_data)
        self.edit("components:\n", "components:\n" + COUNTERS)
        self.reload()
        self.assertEqual(in_shell("counter add n 1"), "3")

    def test_locks_watches_and_connections_outlast_changes_of_the_lock_recipe(self):
        client, states, events = self.kazoo(self.server.hosts), Inbox(), Inbox()
        client.add_listener(states)
        client.exists("/watched", watch=events)
        holder = self.converse("lock", "a", "--", "sh", "-c", "echo held; read line")
        self.assertEqual(holder.stdout.readline(), "held\n")
        waiter = self.converse("lock", "a", "--wait", "1m", "--", "echo", "next")
        wait_until(lambda: len(client.get_children("/locks/a")) == 2, "the waiter")
        claims = sorted(client.get_children("/locks/a"))
        for option, kind in (("max_claims: 2", "changed"), ("watchdog: 1m", "restarted")):
            self.set("locks", option)
            self.assertEqual(list(self.reload().values()), [kind])
            self.assertEqual(sorted(client.get_children("/locks/a")), claims)
            self.troupe("lock", "a", "--wait", "5s", "--", "true", code=3)
        self.assertEqual((holder.communicate("\n", DEADLINE_S)[0], holder.returncode), ("", 0))
        self.assertEqual(waiter.communicate(timeout=DEADLINE_S)[0], "next\n")
        client.create("/watched")
        self.assertEqual(events.take().path, "/watched")
        self.assertTrue(states.empty)

        with self.assertRaises(NoAuthError):
            client.create("/locks/a/0123456789abcdef0123456789abcdef__lock__", sequence=True,
                          ephemeral=True, makepath=True)
        self.edit(self.file.read_text().splitlines()[-1], "")
        self.assertEqual(self.reload(), {"locks": "removed"})
        client.create("/locks/a/0123456789abcdef0123456789abcdef__lock__", sequence=True,
                      ephemeral=True, makepath=True)

    def test_a_mistyped_mount_and_a_cut_off_file_leave_a_lock_held(self):
        holder = self.converse("lock", "a", "--", "sh", "-c", "echo held; read line")
        self.assertEqual(holder.stdout.readline(), "held\n")
        for text, reason in ((DEPLOYMENT.replace("/locks", "/lock"), "would stay at /locks"),
                             (DEPLOYMENT.partition("  local:")[0], "may be cut off")):
            self.file.write_text(text)
            self.assertRegex(self.troupe("reload", code=1).stdout,
                             f"needs restart  locks.*{reason}")
            self.assertIn("busy",
                          self.troupe("lock", "a", "--wait", "0", "--", "true", code=3).stderr)

    def test_an_incomplete_library_is_one_error_and_forbids_a_restart(self):
        library = self.server.folder / "libmine.so"
        code = pathlib.Path(os.environ["UNSTABLE_PLUGIN"]).read_bytes()
        self.edit("[ lock ]", "[ lock, { path: libmine.so } ]")
        self.edit("components:\n", "components:\n  mine: { type: recipe.unstable, mount: /mine }\n")
        library.write_bytes(code)
        self.reload()
        library.write_bytes(code[:len(code) // 3])
        self.assertRegex(self.troupe("reload", code=2).stderr,
                         r"(?s)libmine.so is incomplete.*do not restart this server.*\n1 error;")
        self.troupe("call", "mine", "run")

        (self.server.folder / "libnew.so").write_bytes(code[:len(code) // 3])
        self.file.write_text(DEPLOYMENT.replace("[ lock ]", "[ lock, { path: libnew.so } ]")
                             + "  new: { type: recipe.boom, mount: /new }\n")
        self.assertRegex(self.troupe("reload", code=2).stderr,
                         r"(?s)libnew.so is incomplete.*\n1 error; nothing was changed\n$")

    def test_a_session_reaches_a_mount_that_it_has_missed_before(self):
        shell = self.converse("--json", "shell", "--keep-going")
        print("lock a --mount /more", file=shell.stdin)
        self.assertIn("no recipe is mounted", shell.stdout.readline())
        self.file.write_text(DEPLOYMENT + "  more: { type: recipe.lock, mount: /more }\n")
        self.reload()
        output = shell.communicate("lock a --mount /more\n", DEADLINE_S)[0]
        self.assertIn("claims", json.loads(output))

    def test_an_invalid_file_changes_nothing(self):
        self.add_counters()
        self.set("clients", "super_digest: 'super:hidden', max_conections: 1")
        refused = self.troupe("reload", code=2)
        self.assertIn("not reloaded", refused.stdout)
        self.assertRegex(refused.stderr, r"troupe.yaml:\d+:\d+: error: .*max_conections")
        self.assertNotIn("counters", self.troupe("call").stdout)
        self.assertRegex(self.server.log(), "error reload_failed .*max_conections")
        self.assertNotIn("hidden", self.server.log())
        self.assertRegex(self.troupe("doctor", "--ignore", "open_port", code=1).stdout,
                         r"warning \[deployment\] .*max_conections")
        self.assertNotIn("max_conections", self.http.get("/health")[2])
        self.file.write_text(DEPLOYMENT)
        self.reload()
        self.assertNotIn("deployment_invalid", self.http.get("/health")[2])
        self.file.write_text(DEPLOYMENT + COUNTERS)
        self.assertIn('needs the plugin "sync"', self.troupe("reload", code=2).stderr)
        libraries = pathlib.Path(f"/proc/{self.server.pid}/maps").read_text()
        self.assertNotIn("libtroupe_queue", libraries)
        self.file.unlink()
        os.mkfifo(self.file)
        self.assertIn("not a regular file", self.troupe("reload", code=2).stderr)

    def test_limits_and_the_log_level_apply_beside_a_change_that_needs_a_restart(self):
        client = self.kazoo(self.server.hosts)
        self.edit("${NATIVE}", f"127.0.0.1:{free_port()}")
        self.edit("plugins:", "runtime: { log_level: warning }\nplugins:")
        self.set("clients", "max_connections: 1")
        self.set("native", "max_data_bytes: 1KiB")
        self.set("tree", "max_bytes: 512KiB")
        self.set("locks", "max_mount_bytes: 64KiB")
        self.assertEqual(self.reload(code=1), {
            "native.listen": "needs_restart", "runtime.log_level": "changed",
            "clients.max_connections": "changed", "native.max_data_bytes": "changed",
            "tree.max_bytes": "changed", "locks.max_mount_bytes": "changed"})
        self.assertIsNone(self.server.mode())
        self.troupe("create", "/native", "x" * 2000, code=3)
        for path, size in (("/large", 600_000), ("/locks", 100_000)):
            with self.assertRaises(NotReadOnlyCallError):
                client.create(path + "/x", b"x" * size, makepath=True)
        self.assertNotIn("info reloaded", self.server.log())
        again = self.troupe("reload", code=1)
        self.assertRegex(again.stdout, r"reloaded\n  needs restart  native.listen: .*->.*\n$")

    def test_tokens_and_administrators(self):
        first, second, tokens = "a" * 16, "b" * 16, self.server.folder / "tokens"
        tokens.write_text(f"{first} sasl:ann\n")
        self.set("http", f"tokens_file: {tokens}")
        self.reload()
        self.assertEqual(self.post("/v1/sessions", {}, first), 200)
        tokens.write_text(f"{second} sasl:ann\n")
        self.assertEqual(self.reload(), {"http.tokens_file": "changed"})
        self.assertEqual([self.post("/v1/sessions", {}, token) for token in (first, second)],
                         [401, 200])

        self.troupe("setacl", "/", "world:anyone:r")
        self.assertIn("refuses the reload", self.troupe("reload", "--dry-run", code=3).stderr)
        self.set("native", f"super_digest: '{servers.SUPER_DIGEST}'")
        self.server.process.send_signal(signal.SIGUSR1)
        wait_until(lambda: "trigger=signal" in self.server.log(), "the reload")
        self.set("http", f"admins: [ 'digest:{servers.SUPER_DIGEST}' ]")
        login = ("--auth", "digest:" + servers.SUPER_LOGIN)
        self.assertEqual(self.reload(*login), {"http.admins": "changed"})
        self.troupe("top", code=3)
        self.assertEqual(self.server.stop(), 0)
        records = map(json.loads, (self.server.data_dir / "audit.log").read_text().splitlines())
        self.assertEqual([(record["operation"], record["outcome"]) for record in records
                          if record.get("operation", "").startswith("reload")],
                         [("reload", "ok")] * 2 + [("reload_dry_run", "denied"), ("reload", "ok")])

    def test_a_watch_ends_when_its_token_leaves_the_file(self):
        def watch(token):
            request = urllib.request.Request(f"http://127.0.0.1:{self.http.port}/v1/watch/watched",
                                             headers={"Authorization": f"Bearer {token}"})
            return self.enterContext(urllib.request.urlopen(request, timeout=DEADLINE_S))

        def shows_creation(stream):
            try:
                return any(b"/watched" in line for line in stream)
            except (IncompleteRead, ConnectionError):
                return False

        removed, renamed, kept = "a" * 16, "b" * 16, "c" * 16
        tokens = self.server.folder / "tokens"
        tokens.write_text(f"{removed} sasl:ann\n{renamed} sasl:ann\n{kept} sasl:ann\n")
        self.set("http", f"tokens_file: {tokens}")
        self.reload()
        streams = [watch(token) for token in (removed, renamed, kept)]
        tokens.write_text(f"{renamed} sasl:bob\n{kept} sasl:ann\n")
        self.reload()
        self.troupe("create", "/watched")
        self.assertEqual([shows_creation(stream) for stream in streams], [False, False, True])

    def test_new_code_is_loaded_only_for_a_plugin_that_does_not_run(self):
        def version():
            return self.http.json("/status")["plugins"].get("unstable")
        library = self.server.folder / "libmine.so"
        shutil.copyfile(os.environ["UNSTABLE_PLUGIN"], library)
        self.edit("[ lock ]", "[ lock, { path: libmine.so } ]")
        self.assertIn("version 1.0.0", self.troupe("reload", "--dry-run").stdout)
        self.assertIsNone(version())
        shutil.copyfile(os.environ["FIXED_PLUGIN"], library)
        self.assertIn("version 1.0.1", self.troupe("reload").stdout)
        shutil.copyfile(os.environ["UNSTABLE_PLUGIN"], library)
        self.edit("components:\n", "components:\n  mine: { type: recipe.unstable, mount: /mine }\n")
        self.assertEqual(self.reload(code=1), {"mine": "added", "plugin unstable": "needs_restart"})
        self.assertEqual(self.reload(code=1), {"plugin unstable": "needs_restart"})
        self.assertEqual(version(), "1.0.1")
        self.troupe("call", "mine", "run")

    def test_a_recipe_that_cannot_start_leaves_the_server_running(self):
        # The check reads no device, so only the start finds that the key is empty.
        self.file.write_text(
            DEPLOYMENT + "  bad: { type: recipe.lock, mount: /bad, token_key_file: /dev/null }\n")
        self.assertRegex(self.troupe("reload", code=1).stdout, "failed +bad: .*/dev/null is empty")
        self.assertEqual(self.http.json("/health/ready")["status"], "degraded")
        self.assertIn("is empty", self.troupe("call", "bad", "claims", code=3).stderr)
        self.troupe("lock", "/locks/a", "--", "true")
        self.file.write_text(DEPLOYMENT)
        self.assertEqual(self.reload(), {"bad": "removed"})
        self.assertEqual(self.http.json("/health")["status"], "serving")
        self.assertNotIn("/bad", self.troupe("call").stdout)

    def test_concurrent_reloads_apply_a_change_once(self):
        self.add_counters()
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            reports = list(pool.map(lambda _: self.reload(), range(4)))
        self.assertEqual(sorted(map(len, reports)), [0, 0, 0, 2])

    def test_a_signal_during_the_start_waits(self):
        self.server.stop()
        pipe = self.server.config = self.server.folder / "pipe"
        os.mkfifo(pipe)
        self.server.spawn()
        with open(pipe, "w", encoding="utf-8") as text:  # The server is reading its file now.
            self.server.process.send_signal(signal.SIGUSR1)
            text.write(DEPLOYMENT)
        wait_until(lambda: "trigger=signal" in self.server.log(), "the reload")
        self.troupe("ls", "/")


class OtherDeployments(Commands):

    def test_a_zoo_cfg(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        server = servers.Deployment("zoo.cfg", folder=folder)
        text = (f"dataDir={folder}/zk\nclientPort={server.port}\nclientPortAddress=127.0.0.1\n"
                "admin.enableServer=false\n")
        (folder / "zoo.cfg").write_text(text)
        self.native = f"127.0.0.1:{free_port()}"
        server.set_option("native.listen", self.native)
        with server:
            wait_until(lambda: " ready " in server.log(), "all components")
            self.assertEqual(self.reload(), {})
            (folder / "zoo.cfg").write_text(text + "maxClientCnxns=7\n")
            self.assertEqual(self.reload(), {"clients.max_connections_per_address": "changed"})

    def test_members_reload_one_by_one_and_without_a_quorum(self):
        ensemble = Ensemble()
        self.addCleanup(ensemble.remove)
        leader = ensemble.start_all()
        follower = leader % 3 + 1
        address = {number: f"127.0.0.1:{port}" for number, port in ensemble.native_ports.items()}
        self.native = address[follower]
        file = ensemble.files[leader]
        original = file.read_text()
        file.write_text(original + COUNTERS)
        self.assertIn(f"member {follower} ", self.troupe("reload").stdout)
        wait_until(lambda: ensemble.wait() == follower, "the handover")
        self.assertEqual(self.reload(server=address[leader]), {"counters": "added"})
        self.troupe("call", "counters", "add", "name=n")

        for number in set(ensemble.running) - {follower}:
            ensemble.end(number)
        wait_until(lambda: ensemble.mode(follower) is None, "the loss of the quorum")
        file.write_text(original + COUNTERS.replace("counters", "other"))
        self.assertEqual(self.reload(), {"counters": "removed", "other": "added"})
        self.troupe("reload", server=address[leader], code=4)


if __name__ == "__main__":
    main()
