#!/usr/bin/python3
"""The commands that work on a tree, against a real server, as people and scripts use them."""

import contextlib
import json
import os
import pty
import signal
import subprocess
import threading
import unittest

from kazoo.client import KazooClient
from kazoo.exceptions import NoNodeError
from support import servers
from support.case import main
from support.ports import free_port

DEADLINE_S = 60


class Shell(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        port = free_port()
        cls.server = servers.Troupe(config=servers.troupe_config("single.yaml"),
                                    options={"native.listen": f"127.0.0.1:{port}",
                                             "native.max_reply_bytes": "1MiB"})
        cls.addClassCleanup(cls.server.remove)
        cls.addClassCleanup(cls.server.stop)
        cls.server.start()
        cls.environment = {**os.environ, "TROUPE_SERVER": f"127.0.0.1:{port}"}

    def run_it(self, *words, lines=None):
        return subprocess.run([servers.troupe_program(), *words], input=lines, text=True,
                              capture_output=True, timeout=DEADLINE_S, env=self.environment,
                              check=False)

    def said(self, *words):
        done = self.run_it(*words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def kazoo(self):
        client = KazooClient(self.server.hosts, timeout=10.0)
        client.start(DEADLINE_S)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        return client

    def test_single_commands(self):
        self.assertEqual(self.said("create", "/single", "some data"), "/single\n")
        self.assertEqual(self.kazoo().get("/single")[0], b"some data")
        self.assertEqual(self.said("get", "/single"), "some data\n")
        self.said("multi", "create", "/single/a", ",", "create", "/single/b", ",",
                  "set", "/single", "new")
        self.assertEqual(self.said("tree", "/single"), "/single\n  a\n  b\n")
        about = json.loads(self.said("--json", "get", "-s", "/single"))
        self.assertEqual((about["data"], about["stat"]["version"]), ("new", 1))
        self.assertEqual(self.said("deleteall", "/single"), "3\n")
        self.assertIn("standalone", self.said("status"))

    def test_exit_codes(self):
        refused = self.run_it("get", "/none")
        self.assertEqual((refused.returncode, refused.stderr),
                         (3, "troupe: /none: there is no such znode; check the path (NONODE)\n"))
        self.assertEqual(self.run_it("get").returncode, 2)
        orphan = self.run_it("create", "/none/a")
        self.assertEqual((orphan.returncode, orphan.stderr),
                         (3, "troupe: /none: there is no such znode; check the path (NONODE)\n"))
        # An option that would do nothing.
        other = self.run_it("--server", "127.0.0.1:1", "run", servers.troupe_config("single.yaml"))
        self.assertEqual(other.returncode, 2)
        self.assertIn("--server (run does not", other.stderr)
        nobody = self.run_it("--server", f"127.0.0.1:{free_port()}", "--timeout", "1", "ls")
        self.assertEqual(nobody.returncode, 4)
        self.assertIn("--server HOST:PORT", nobody.stderr)
        self.assertIn("Connection refused", nobody.stderr)

    def test_too_large(self):
        done = self.run_it("shell", lines="create /large " + "x" * (1 << 20) + "\n")
        self.assertEqual(done.returncode, 3)
        self.assertIn("max_data_bytes", done.stderr)
        self.assertIn("1048576 over 1048575", done.stderr)

    def test_a_script(self):
        done = self.run_it("shell", "--keep-going",
                           lines="create -e /mine 'a b'\nget /mine\nls /none\nephemerals\n")
        self.assertEqual(done.stdout, "/mine\na b\n/mine\n")
        self.assertEqual(done.stderr,
                         "troupe: /none: there is no such znode; check the path (NONODE)\n")
        self.assertEqual(done.returncode, 0)
        # The session was closed, not left to its timeout.
        self.assertIsNone(self.kazoo().exists("/mine"))

    def test_a_failed_line_stops_a_script(self):
        for line, code in (("get /none", 3), ("gett /", 2), ("get '/", 2), ("\0", 2)):
            with self.subTest(line):
                done = self.run_it("shell", lines=f"# first\n{line}\ncreate /unreached\n")
                self.assertEqual((done.returncode, done.stdout), (code, ""))
                self.assertIn("stdin:2: the script stops", done.stderr)

    def test_blank_lines_and_comments_leave_the_code(self):
        done = self.run_it("shell", "--keep-going", lines="get /none\n\n # the end\n")
        self.assertEqual(done.returncode, 3)
        self.assertEqual(self.run_it("shell", lines="ls /\n# that's all\n").returncode, 0)

    def test_words_are_taken_as_they_are(self):
        self.said("multi", "create", "/list", "[1,2]", ",", "create", "/list/lock", "[]")
        self.assertEqual(self.said("get", "/list") + self.said("get", "/list/lock"), "[1,2]\n[]\n")
        self.said("set", "/list", "--", "-x")
        self.assertEqual(self.said("get", "/list"), "-x\n")

    def test_more_names_than_a_message_takes(self):
        client = self.kazoo()
        names = [f"{number:03}" + "x" * 50_000 for number in range(100)]
        client.create("/wide")
        for made in [client.create_async("/wide/" + name) for name in names]:
            made.get(DEADLINE_S)
        listed = json.loads(self.said("--json", "ls", "-s", "/wide"))
        self.assertTrue(listed["children"] == names)  # a difference would be too long to show
        self.assertEqual(listed["stat"]["num_children"], 100)
        self.assertEqual(len(self.said("tree", "/wide").splitlines()), 101)
        watched = self.run_it("shell", lines="ls -w /wide\ncreate /wide/new\n")
        self.assertEqual(watched.stdout.splitlines()[100:], ["/wide/new", "children_changed /wide"])
        self.assertEqual(self.said("deleteall", "/wide"), "102\n")

    def test_deleteall_outlasts_a_writer(self):
        client = self.kazoo()
        client.create("/busy")
        for first in range(0, 3000, 500):
            batch = client.transaction()
            for number in range(first, first + 500):
                batch.create(f"/busy/leaf-{number}")
            batch.commit()
        created = []

        def write():
            with contextlib.suppress(NoNodeError):
                while len(created) < 20_000:
                    created.append(client.create("/busy/new-", sequence=True))

        writer = threading.Thread(target=write)
        writer.start()
        self.addCleanup(writer.join)
        servers.wait_until(lambda: created, "the writer has begun")
        deleted = int(self.said("deleteall", "/busy"))
        writer.join()
        self.assertEqual(deleted, 3001 + len(created))
        self.assertIsNone(client.exists("/busy"))

    def test_output_that_cannot_be_written(self):
        for words in (["get", "/"], ["watch", "-r", "--contents", "/"]):
            with self.subTest(words), open("/dev/full", "wb") as full:
                done = subprocess.run([servers.troupe_program(), *words], stdout=full, text=True,
                                      stderr=subprocess.PIPE, timeout=DEADLINE_S,
                                      env=self.environment, check=False)
                self.assertEqual((done.returncode, done.stderr),
                                 (1, "troupe: standard output could not be written, so the "
                                     "output is incomplete; check for a full disk or a closed "
                                     "pipe\n"))

    def test_a_reader_that_has_left(self):
        theirs, ours = os.pipe()
        os.close(theirs)
        self.addCleanup(os.close, ours)
        done = subprocess.run([servers.troupe_program(), "watch", "-r", "--contents", "/"],
                              stdout=ours, timeout=DEADLINE_S, env=self.environment, check=False)
        self.assertEqual(done.returncode, -signal.SIGPIPE)

    def test_watches_of_a_shell(self):
        done = self.run_it("shell", "--keep-going",
                           lines="create /seen\naddWatch -m persistentRecursive /seen\n"
                           "set /seen 1\ncreate /seen/a\nremovewatches /seen\nset /seen 2\n"
                           "get -w /seen\nset /seen 3\nremovewatches /seen\n")
        self.assertEqual(done.stdout, "/seen\ndata_changed /seen\n/seen/a\ncreated /seen/a\n"
                                      "2\ndata_changed /seen\n")
        self.assertEqual(done.stderr, "troupe: /seen: this session has no such watch; check the "
                                      "path and the kind of watch (NOWATCHER)\n")
        self.assertEqual(done.returncode, 3)

    def test_one_session_after_the_other(self):
        done = self.run_it("shell", "--keep-going",
                           lines="create -e /former\nconnect\nget /former\nclose\nls /\n")
        self.assertEqual(done.stderr,
                         "troupe: /former: there is no such znode; check the path (NONODE)\n"
                         "troupe: there is no session; open one with `connect`\n")
        self.assertEqual(done.returncode, 4)

    def test_at_a_terminal(self):
        self.said("create", "/typed")
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        shell = subprocess.Popen([servers.troupe_program(), "shell"], stdin=theirs, stdout=theirs,
                                 env={**self.environment, "XDG_STATE_HOME": str(self.server.data_dir.parent)})
        os.close(theirs)
        os.write(ours, b"addWatch /typed\n")
        seen = b""
        # Somebody else changes it until that is seen, while a line is being typed.
        os.write(ours, b"get /ty")
        while b"data_changed /typed" not in seen:
            self.said("set", "/typed", "new")
            seen += os.read(ours, 4096)
        os.write(ours, b"ped\nquit\n")
        while b"new" not in seen:
            seen += os.read(ours, 4096)
        self.assertEqual(shell.wait(DEADLINE_S), 0)

    def test_identities_and_access(self):
        acl = "digest:ann:" + servers.SUPER_DIGEST.split(":")[1] + ":cdrwa"
        self.said("create", "/guarded", "x", acl)
        self.assertEqual(self.run_it("get", "/guarded").returncode, 3)
        self.assertIn("digest  ann:", self.said("whoami", "--auth", "digest:ann:secret"))
        stranger = self.run_it("--auth", "nonsense:x", "ls", "/")
        self.assertEqual(stranger.returncode, 3)
        self.assertIn("unknown authentication scheme", stranger.stderr)

    def test_sessions(self):
        client = self.kazoo()
        client.create("/of-a-session", ephemeral=True)
        everybody = json.loads(self.said("sessions", "--json"))["sessions"]
        mine = [one for one in everybody if one["session"] == hex(client.client_id[0])]
        self.assertEqual([(one["ephemerals"], one["server"]) for one in mine], [("1", "1")])
        self.assertGreater(len(everybody), 1)  # the command has one, too

    def test_watching(self):
        watcher = subprocess.Popen(
            [servers.troupe_program(), "watch", "-r", "-n", "2", "--json", "/watched"],
            stdout=subprocess.PIPE, text=True, env=self.environment)
        self.addCleanup(watcher.stdout.close)
        client = self.kazoo()
        # Until the watch is set nothing is told, so something happens until it is.
        client.create("/watched", b"")
        while watcher.poll() is None:
            client.set("/watched", b"")
        lines = watcher.stdout.read().splitlines()
        watcher.wait(DEADLINE_S)
        self.assertEqual({json.loads(line)["path"] for line in lines}, {"/watched"})
        self.assertEqual(len(lines), 2)

    def test_a_subtree_over_a_crash(self):
        client = self.kazoo()
        client.create("/followed", b"root")
        watcher = subprocess.Popen(
            [servers.troupe_program(), "watch", "-r", "--contents", "-n", "5", "--json",
             "/followed"], stdout=subprocess.PIPE, text=True, env=self.environment)
        self.addCleanup(watcher.stdout.close)

        def told():
            line = json.loads(watcher.stdout.readline())
            return line["event"], line["path"], line.get("data")

        self.assertEqual(told(), ("contents", "/followed", None))
        self.assertEqual(told(), ("present", "/followed", "root"))
        client.create("/followed/a", b"1")
        client.create("/elsewhere", b"")
        self.assertEqual(told(), ("created", "/followed/a", "1"))
        watcher.send_signal(signal.SIGSTOP)  # so that what comes now is told over the crash
        first = client.set("/followed/a", b"2").mzxid
        self.server.kill9()
        self.server.start()
        servers.wait_until(lambda: self.said("get", "/followed/a"), "the server is back")
        self.said("set", "/followed/a", "3")
        watcher.send_signal(signal.SIGCONT)
        self.assertEqual(told(), ("data_changed", "/followed/a", "2"))
        self.assertEqual(told(), ("data_changed", "/followed/a", "3"))
        self.said("delete", "/followed/a")
        self.assertEqual(told(), ("deleted", "/followed/a", None))
        self.assertEqual(watcher.wait(DEADLINE_S), 0)
        # Another process goes on where one has ended.
        self.assertEqual(
            self.said("watch", "-r", "-n", "2", "--after", hex(first), "/followed"),
            "data_changed /followed/a 3\ndeleted /followed/a\n")

    def test_following_what_cannot_be_followed(self):
        refused = self.run_it("watch", "-r", "--after", "0x7fffffffffffffff", "/")
        self.assertEqual(refused.returncode, 3)
        self.assertIn("troupe: /: ", refused.stderr)
        self.assertEqual(self.run_it("watch", "-r", "--after", "soon", "/").returncode, 2)
        self.assertEqual(self.run_it("watch", "--contents", "/").returncode, 2)

    def test_interrupted(self):
        watcher = subprocess.Popen([servers.troupe_program(), "watch", "/"],
                                   stdout=subprocess.PIPE, text=True, env=self.environment)
        self.addCleanup(watcher.stdout.close)
        watcher.send_signal(signal.SIGINT)
        self.assertEqual(watcher.wait(DEADLINE_S), -signal.SIGINT)


JOB = """
name: nightly
schedule: 0 3 * * *
overlap: forbid
tasks:
  - name: fetch
    payload: do fetch
    demand: { needs: { cpu: 2 }, labels: [ eu ] }
  - { name: pack, upstream: [ fetch ], rule: all_done, payload: "7" }
"""


@unittest.skipIf(os.environ.get("TROUPE_WITHOUT_SCHEDULER"), "this tree has no scheduler plugin")
class Tasks(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        port = free_port()
        cls.server = servers.Troupe(config=servers.troupe_config("scheduler.yaml"),
                                    options={"native.listen": f"127.0.0.1:{port}"})
        cls.addClassCleanup(cls.server.remove)
        cls.addClassCleanup(cls.server.stop)
        cls.server.start()
        cls.folder = cls.server.data_dir.parent
        cls.environment = {**os.environ, "TROUPE_SERVER": f"127.0.0.1:{port}"}

    def run_it(self, *words):
        return subprocess.run([servers.troupe_program(), "tasks", *words], text=True,
                              capture_output=True, timeout=DEADLINE_S, env=self.environment,
                              check=False)

    def said(self, *words):
        done = self.run_it(*words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def told(self, *words):
        return json.loads(self.said("--json", *words))

    def refused(self, code, *words):
        done = self.run_it(*words)
        self.assertEqual((done.returncode, done.stdout), (code, ""), done.stderr)
        return done.stderr

    def file(self, name, text):
        path = self.folder / name
        path.write_text(text)
        return str(path)

    def define(self, name, text=JOB):
        self.said("define", self.file(name + ".yaml", text.replace("nightly", name)))

    def test_a_run_with_a_plain_worker(self):
        self.define("daily")
        self.assertEqual(self.said("run", "daily", "--key", "one"), "k-one\n")
        again = self.run_it("run", "daily", "--key", "one")
        self.assertEqual((again.stdout, again.stderr),
                         ("k-one\n",
                          "troupe: a run with this key exists, so no new run was started\n"))
        waiting = servers.wait_until(lambda: self.told("waiting")["ready"], "something waits")
        self.assertEqual((waiting[0]["job"], waiting[0]["labels"]), ("daily", "eu"))
        self.assertRegex(waiting[0]["since"], r"^20..-.*Z$")
        client = KazooClient(self.server.hosts, timeout=10.0)
        client.start(DEADLINE_S)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        client.create("/tasks/workers/w0", b"jobs: *\nlabels: us\n", ephemeral=True)
        servers.wait_until(lambda: "no worker has the label eu\n" in self.said("waiting"),
                           "the missing label")
        self.assertEqual(self.told("waiting")["ready"][0]["why"], "a label is missing")
        client.delete("/tasks/workers/w0")
        self.assertEqual(self.said("runs").splitlines()[0].split()[-1], "promise")
        self.assertLessEqual({"promise", "sla"}, set(self.told("runs")["runs"][0]))
        client.create("/tasks/workers/w1", b"jobs: *\nslots: 4\nlabels: eu\nresource-cpu: 8\n",
                      ephemeral=True)
        for task in ("fetch", "pack"):
            inbox = f"/tasks/inbox/w1/daily.k-one.{task}"
            servers.wait_until(lambda path=inbox: client.exists(path), f"{task} is given out")
            worker = self.told("workers")["workers"][0]
            self.assertEqual((worker["tasks"], worker["load"], worker["used"]),
                             ("1", "1", "cpu=2/8" if task == "fetch" else ""))
            client.create(inbox + "/report", b"state: succeeded\nattempt: 1\nfence: 1\n\n")
        servers.wait_until(
            lambda: self.told("runs", "daily", "--state", "succeeded")["runs"], "it is done")
        self.assertEqual(self.told("runs", "daily", "--state", "failed"), {"runs": []})
        self.assertIn(("daily", "k-one"), [(one["job"], one["run"]) for one in self.told(
            "runs", "--from", "2020-01-01T00:00:00Z")["runs"]])
        self.assertEqual(self.told("runs", "--until", "2020-01-01T00:00:00Z"), {"runs": []})
        self.assertIn("worker=w1", self.said("explain", "daily", "k-one"))
        self.assertEqual(self.told("show", "daily")["job"]["tasks"][0]["demand"],
                         {"needs": {"cpu": 2}, "labels": ["eu"]})

    def test_definitions(self):
        self.define("shown")
        shown = self.file("again.yaml", self.said("show", "shown"))
        self.assertEqual(self.said("define", shown), "1\n")  # the same is no new revision
        job = self.told("show", "shown")["job"]
        self.assertEqual((job["overlap"], job["tasks"][1]["rule"]), ("forbid", "all_done"))
        job["daysKept"] = 7
        self.assertEqual(self.said("define", self.file("more.json", json.dumps(job))), "2\n")
        jobs = {one["job"]: one for one in self.told("jobs")["jobs"]}
        self.assertEqual((jobs["shown"]["state"], jobs["shown"]["revision"]), ("on", "2"))
        self.assertRegex(jobs["shown"]["next"], r"T03:00:00Z$")

    def test_why_a_job_did_not_run(self):
        self.define("silent")
        self.assertRegex(self.said("explain", "silent"), "^job silent last=.* next=.* active=0")
        self.assertEqual(self.said("explain", "silent", "2099-01-01T02:00:00Z"),
                         "no run 20990101T020000Z: the schedule has no such fire time; "
                         "the next one after it is 20990101T030000Z\n")
        self.assertIn("there is no job none", self.refused(3, "explain", "none"))

    def test_bad_definitions(self):
        wrong = self.file("wrong.yaml", "name: x\ntasks:\n  - { name: a, paylod: b }\n"
                                        "  - { name: b, rule: never, weight: -1 }\n")
        why = self.refused(2, "define", wrong)
        self.assertIn("wrong.yaml:3:", why)
        self.assertIn('did you mean "payload"', why)
        self.assertIn('"never" is not all_success', why)
        self.assertIn("-1 is not between 0 and 4294967295", why)
        self.assertIn("No such file", self.refused(2, "define", str(self.folder / "none.yaml")))
        self.assertIn("Is a directory", self.refused(2, "define", str(self.folder)))
        circle = self.file("circle.yaml", "name: x\ntasks: [ { name: a, upstream: [ a ] } ]\n")
        self.assertIn("a", self.refused(3, "define", circle))

    def test_control(self):
        self.define("steered")
        self.said("pause", "steered")
        self.assertIn("paused", self.said("jobs"))
        self.said("resume", "steered")
        self.said("pause", "--all")
        self.assertIn("all paused", self.said("jobs"))
        self.said("resume", "--all")
        self.assertEqual(self.told("pools")["pools"], [])
        self.said("run", "steered", "--key", "two", "--parameters", "some")
        self.said("pause", "steered", "k-two", "fetch")
        self.assertIn("PAUSED", self.said("explain", "steered", "k-two"))
        self.said("resume", "steered", "k-two", "fetch")
        self.said("priority", "steered", "k-two", "fetch", "9")
        self.said("skip", "steered", "k-two", "fetch")
        self.said("cancel", "steered", "k-two", "pack")
        self.assertEqual(self.said("rerun", "steered", "k-two"), "2\n")
        self.said("succeed", "steered", "k-two", "fetch")
        self.said("cancel", "steered", "k-two")
        self.said("backfill", "steered", "2026-01-01T00:00:00Z", "20260102T000000Z")
        servers.wait_until(lambda: [one["run"] for one in self.told("runs", "steered")["runs"]] ==
                           ["20260101T030000Z", "k-two"], "the run of the past begins")
        self.said("stop-backfill", "steered")
        self.assertIn("no backfill", self.refused(3, "stop-backfill", "steered"))
        self.said("delete", "steered", "k-two")
        self.said("delete", "steered")
        self.said("pool", "few", "--limit", "3", "--pause")
        self.assertEqual(self.told("pools")["pools"],
                         [{"pool": "few", "limit": "3", "used": "0", "state": "paused"}])
        self.said("delete-pool", "few")
        self.assertEqual(self.told("pools")["pools"], [])
        self.assertIn('there is no pool "few"', self.refused(3, "delete-pool", "few"))

    def test_an_empty_word_is_not_one_that_is_left_out(self):
        self.define("kept")
        self.said("run", "kept", "--key", "one")
        for words in (("pause", "kept", "k-one", ""), ("resume", "kept", "k-one", ""),
                      ("cancel", "kept", "k-one", ""), ("run", "kept", "--key", ""),
                      ("delete", "kept", ""), ("delete-pool", "")):
            with self.subTest(words):
                self.assertIn("it is empty", self.refused(2, *words))
        self.said("delete", "kept")

    def test_refusals(self):
        self.assertIn("there is no job none", self.refused(3, "runs", "none"))
        self.assertIn("tasks jobs", self.refused(3, "show", "none"))
        self.assertIn("/elsewhere: no recipe is mounted",
                      self.refused(3, "runs", "none", "--mount", "/elsewhere"))
        self.assertIn("troupe recipe list", self.refused(3, "jobs", "--mount", "/elsewhere"))
        self.assertIn("/tasks", self.refused(2, "jobs", "--mount", "elsewhere"))
        self.assertIn("TASK", self.refused(2, "pause", "a", "k-b"))
        self.assertIn("--all", self.refused(2, "pause"))
        self.assertIn("is not a time", self.refused(2, "backfill", "a", "now", "then"))
        self.assertIn("is not a time", self.refused(2, "runs", "--from", "yesterday"))


if __name__ == "__main__":
    main()
