#!/usr/bin/python3
"""The shipped recipes after a restore of a real server."""

import contextlib
import json
import os
import pty
import re
import shutil
import signal
import subprocess
import threading
import time

from kazoo.client import KazooClient

from support.api import Api
from support.case import main
from support.commands import DEADLINE_S, CommandCase
from support.ports import free_port
from support.python_package import troupe
from support.release import PREVIOUS_PROGRAM, PREVIOUS_RELEASE, upgrades_from
from support.servers import troupe_program, wait_until

HTTP_PORT = free_port()


class AfterRestore(CommandCase):

    options = {"http.listen": f"127.0.0.1:{HTTP_PORT}"}

    def setUp(self):
        super().setUp()
        self.api = Api(HTTP_PORT)

    def call(self, component, method, /, **parameters):
        return self.api.call(component, method, **parameters).ok().json

    def start(self):
        self.server.start()
        wait_until(self.api.serves, "the HTTP port")

    def back_up(self):
        self.troupe("backup", "save", "saved")

    def copy_directory(self):
        self.server.stop()
        shutil.copytree(self.server.data_dir, self.home / "copy")
        self.start()

    def restore(self, words="saved --replace"):
        self.server.stop()
        self.troupe("backup", "restore", *words.split(), "--data-dir", str(self.server.data_dir))
        self.start()

    def background(self, *words, program=None):
        """Returns a function that reads the command's output so far."""
        with open(self.home / "output", "w", encoding="utf-8") as output:
            self.process = self.enterContext(subprocess.Popen(
                [program or troupe_program(), *words], env=self.environment, cwd=self.home,
                stdout=output, stderr=output))
        self.addCleanup(self.process.kill)
        return (self.home / "output").read_text

    @contextlib.contextmanager
    def paused_command(self):
        self.process.send_signal(signal.SIGSTOP)
        yield
        self.process.send_signal(signal.SIGCONT)

    def finding(self, name):
        findings = self.api.page("/health").json["ensemble_findings"]
        return "".join(found["message"] for found in findings if found["name"] == name)

    def held_finding(self):
        return self.finding("scheduler_runs_held")

    def dismiss_on_terminal(self, *words, expected):
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        done = subprocess.run([troupe_program(), "tasks", "dismiss", *words], stderr=theirs,
                              stdout=subprocess.PIPE, env=self.environment, timeout=DEADLINE_S,
                              check=True)
        self.assertEqual(done.stdout, b"")
        self.read_until(ours, expected)

    def runs(self, job):
        return {run["run"] for run in self.call("tasks", "list_runs", job=job)["runs"]}

    def test_fire_times_of_the_lost_interval_wait_for_the_operator(self):
        self.define("pay", {"name": "t", "command": "echo $TROUPE_RUN $TROUPE_FENCE >> paid"},
                    schedule="@every 1s")
        self.addCleanup(self.troupe, "tasks", "delete", "pay")
        self.back_up()
        known = self.runs("pay")
        wait_until(lambda: len(self.runs("pay") - known) >= 3, "three runs", poll_s=0.2)
        first, second, third = sorted(self.runs("pay") - known)[:3]
        self.restore()
        self.assertRegex(wait_until(self.held_finding, "the finding", poll_s=0.2), r"pay \(\w+ to ")
        wait_until(lambda: self.runs("pay") - known, "a later fire time", poll_s=0.2)
        self.assertIn("it is held", self.troupe("tasks", "explain", "pay").stdout)
        self.dismiss_on_terminal("pay", first, expected=f"job pay: dismissed {first}")
        self.assertIn("no held", self.troupe("tasks", "dismiss", "pay", first, code=3).stderr)
        backfill = self.troupe("tasks", "backfill", "pay", first, second)
        self.assertIn("leaving out 1 fire time", backfill.stderr)
        self.assertIn("starting 1 run\n", backfill.stdout)
        (paid := self.home / "paid").touch()
        self.background("worker", "--shell", "--job=pay")
        line = wait_until(lambda: re.search(second + r" (\d+)\n", paid.read_text()), "the backfill")
        self.assertGreater(int(line[1]), 1 << 32)
        self.dismiss_on_terminal("--all", expected="job pay: dismissed all held fire times")
        self.troupe("tasks", "release", "--all")  # The backup may have unfinished runs.
        wait_until(lambda: not self.held_finding(), "the end of the finding", poll_s=0.2)
        self.dismiss_on_terminal("--all", expected="no job has held fire times")
        self.assertEqual(self.runs("pay") & {first, second, third}, {second})
        self.restore("saved --replace --run-missed")
        wait_until(lambda: self.runs("pay") >= {first, second, third}, "the missed runs")

    def test_dismissing_all_cancels_booked_runs_and_keeps_those_in_line(self):
        self.define("bill", {"name": "t", "command": "true"}, schedule="@every 1s", max_active=1,
                    backlog=5)
        self.addCleanup(self.troupe, "tasks", "delete", "bill", "--force")
        for key in "abc":
            self.troupe("tasks", "run", "bill", "--key", key)
        self.troupe("tasks", "run", "bill", "--key", "booked", "--in", "3s")
        self.troupe("tasks", "run", "bill", "--key", "later", "--in", "24h")
        self.back_up()
        was_booked = "its start time" in self.troupe("tasks", "explain", "bill", "booked").stdout
        saved = time.time()
        wait_until(lambda: time.time() > saved + 3, "both times in the lost interval")
        self.restore()
        wait_until(lambda: ", and " in self.held_finding(), "both kinds of held work", poll_s=0.2)
        dismissal = self.troupe("tasks", "dismiss", "--all").stderr
        self.assertRegex(dismissal, "keeps . held runs, because .*`troupe tasks dismiss bill`")
        if was_booked:  # A slow backup may already have the run in line.
            self.assertIn("cancelled 1 held run\n", dismissal)
        explanation = self.troupe("tasks", "explain", "bill").stdout
        self.assertNotRegex(explanation, "no run .*it is held")
        self.assertRegex(explanation, "backlog: . runs held.*\nheld: .*k-b .*k-later")
        self.assertRegex(self.troupe("tasks", "dismiss", "bill").stderr, "cancelled . held runs")

    def test_the_finding_says_that_a_dropped_fire_time_may_have_run(self):
        self.define("mail", {"name": "t", "command": "true"}, schedule="@every 1s",
                    misfire="skip", misfire_tolerance="1s")
        self.addCleanup(self.troupe, "tasks", "delete", "mail")
        self.back_up()
        known = self.runs("mail")
        wait_until(lambda: len(self.runs("mail") - known) >= 4, "four runs", poll_s=0.2)
        self.restore()
        self.define("busy", {"name": "t", "command": "true"}, schedule="@every 1s",
                    overlap="forbid")
        self.addCleanup(self.troupe, "tasks", "delete", "busy")
        wait_until(lambda: "busy" in self.finding("scheduler_runs_missed"), "the finding",
                   poll_s=0.2)
        message = self.finding("scheduler_runs_missed")
        self.assertIn("mail (it may have run before a restore)", message)
        self.assertNotIn("busy (", message)
        wait_until(lambda: "also if you backfill" in self.troupe(
            "doctor", "--ignore", "open_port").stdout, "doctor's advice", poll_s=0.2)

    def test_a_counter_repeats_no_id(self):
        self.troupe("counter", "release")
        self.troupe("counter", "reserve", "orders", "10")
        self.back_up()
        for _ in range(2):  # The second restore takes data in which the first was released.
            self.restore()
            for method, name in (("add", "orders"), ("reserve", "orders"), ("add", "missing")):
                self.assertEqual(self.api.call("sync", method, name=name).outcome[1], "fenced")
            with troupe.connect(f"127.0.0.1:{HTTP_PORT}") as client:
                session = client.session
                self.assertRaises(troupe.Fenced, client.sync.counter("orders").reserve, 5)
                self.assertIs(client.session, session)
            wait_until(lambda: self.finding("sync_counters_held"), "the finding", poll_s=0.2)
            self.troupe("counter", "set", "orders", "50")
            self.assertEqual(self.troupe("counter", "reserve", "orders", "5").stdout, "51 55\n")
            self.assertIn("counter release", self.troupe("counter", "add", "other", code=3).stderr)
            self.troupe("counter", "release")
            self.troupe("counter", "add", "other")
            self.back_up()
        self.restore("saved --replace --run-missed")
        self.assertEqual(self.troupe("counter", "add", "orders").stdout, "56\n")

    def test_a_run_does_not_overlap_one_of_the_lost_interval(self):
        self.define("sync", {"name": "t", "command": "true"}, overlap="forbid", cancel_grace="1h")
        self.addCleanup(self.troupe, "tasks", "delete", "sync")
        self.back_up()
        self.troupe(*(run := ("tasks", "run", "sync", "--key")), "lost")
        self.restore()
        self.assertIn("a run that the restore has lost", self.troupe(*run, "next").stderr)
        self.troupe("tasks", "release", "sync", "--no-wait")
        wait_until(lambda: "waits" not in self.troupe(*run, "next").stderr, "the run's turn")

    def test_a_paused_job_backfills_lost_fire_times_with_force(self):
        self.define("bill", {"name": "t", "command": "true"}, schedule="@every 1s")
        self.addCleanup(self.troupe, "tasks", "delete", "bill")
        self.troupe("tasks", "pause", "bill")
        self.back_up()
        known = self.runs("bill")
        self.troupe("tasks", "resume", "bill")
        wait_until(lambda: len(self.runs("bill") - known) >= 2, "two runs", poll_s=0.2)
        lost = min(self.runs("bill") - known)
        self.restore()
        self.troupe("tasks", "backfill", "bill", lost, lost, "--force")
        self.troupe("tasks", "resume", "bill")
        wait_until(lambda: lost in self.runs("bill"), "the backfill", poll_s=0.2)

    def test_a_surviving_session_gets_tokens_above_the_lost_ones(self):
        def fence():
            polled = wait_until(lambda: self.call("tasks", "poll", worker="w", wait_ms=1000)[
                "assignments"], "an assignment")
            return int(polled[0]["fence"])

        def token():
            return int(self.call("groups", "assignment", **member)["owned"][0]["token"])

        self.api = self.api.session(40_000)
        self.define("etl", {"name": "t", "backoff": "1ms"}, worker_grace="100ms")
        self.addCleanup(self.troupe, "tasks", "delete", "etl", "--force")
        self.troupe("tasks", "run", "etl", "--key", "1")
        self.call("tasks", "register", worker="w", jobs=["etl"])
        self.call("groups", "configure", group="g", partitions=1, settle_ms=0)
        member = {"group": "g", "member": "ann"}
        member["incarnation"] = self.call("groups", "join", **member)["incarnation"]
        report = {"name": "etl.k-1.t", "attempt": 1, "fence": str(fence()), "state": "failed"}
        self.copy_directory()
        self.call("tasks", "report", worker="w", reports=[report])
        self.call("groups", "release", grants=[{"partition": 0, "token": str(token())}], **member)
        for _ in range(2):
            lost_fence, lost_token = fence(), token()
            self.restore("--from-data-dir copy")
            self.assertEqual(self.call("tasks", "report", worker="w", reports=[report])["replies"],
                             ["stale"])
            status = self.call("tasks", "describe_run", job="etl", run="k-1")
            self.assertIn("it is held", status["waiting"])
            self.troupe("tasks", "release", "etl", "k-1")
            self.assertGreater(fence(), lost_fence)
            self.assertGreater(token(), lost_token)

    def test_a_new_task_does_not_go_to_a_worker_that_no_longer_exists(self):
        self.define("once", {"name": "t", "max_losses": 0})
        ended = self.api.session(40_000)
        ended.call("tasks", "register", worker="ended", jobs=["once"]).ok()
        self.back_up()
        self.copy_directory()
        for source in ("saved --replace", "--from-data-dir copy"):
            self.restore(source)
            self.troupe("tasks", "run", "once", "--key=1")
            live = self.api.session(40_000)
            live.call("tasks", "register", worker="live", jobs=["once"]).ok()
            polled = live.call("tasks", "poll", worker="live", wait_ms=5000).ok().json
            self.assertEqual([task["attempt"] for task in polled["assignments"]], [1])
        ended.call("tasks", "poll", worker="ended", wait_ms=0).ok()  # It was only cut off.
        self.assertEqual(live.call("tasks", "register", worker="ended", jobs=["*"]).outcome[1],
                         "node_exists")

    def test_a_worker_returns_before_its_restored_session_has_expired(self):
        client = self.enterContext(troupe.connect(f"127.0.0.1:{HTTP_PORT}", session_timeout=40))
        worker = client.worker(jobs=["back"])(lambda task: None)
        thread = threading.Thread(target=worker.run)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(worker.stop)
        self.define("back", {"name": "t", "max_losses": 0})
        self.troupe("tasks", "run", "back", "--wait")
        self.api.session(30_000).call("tasks", "register", worker="witness", jobs=["none"]).ok()
        self.back_up()
        with self.assertLogs("troupe", "WARNING") as log:
            self.restore()
            wait_until(lambda: "has reconnected" in str(log.output), "the worker's return")
        self.troupe("tasks", "run", "back", "--wait")
        self.assertIn("witness", self.troupe("tasks", "workers").stdout)

    def test_a_surviving_worker_that_makes_no_calls_gets_tasks_again(self):
        self.define("quiet", {"name": "t"})
        client = KazooClient(f"127.0.0.1:{self.server.port}", timeout=30)
        client.start()
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        client.create("/troupe/tasks/workers/quiet", b"jobs: quiet\n", ephemeral=True)
        self.restore(f"--from-data-dir {self.server.data_dir}")
        self.troupe("tasks", "run", "quiet", "--key=1")
        wait_until(lambda: client.retry(client.exists, "/troupe/tasks/inbox/quiet/quiet.k-1.t"),
                   "the assignment", 90, poll_s=0.5)

    def test_an_owner_whose_release_was_lost_gets_a_new_token(self):
        def acquire():
            return self.call("locks", "acquire", locks=[{"path": path}],
                             owner="a")["locks"][0]["token"]

        self.api, path = self.api.session(40_000), "/troupe/locks/a"
        first = acquire()
        self.copy_directory()
        self.call("locks", "release", path=path, token=first)
        lost = acquire()
        self.restore("--from-data-dir copy")
        self.assertGreater(int(acquire()), int(lost))

    def test_a_waiter_gets_a_token_above_that_of_a_lost_transfer(self):
        holder, waiter, heir = (self.api.session(40_000) for _ in range(3))
        path = "/troupe/locks/transferred"
        first = holder.acquire(path).token
        self.addCleanup(waiter.start_acquire(path).close)
        wait_until(lambda: len(self.api.claims(path)) == 2, "the waiter")
        self.server.kill9()  # A regular stop would end the wait.
        self.copy_directory()
        heir_id = heir.post("/sessions/keepalive").json["id"]
        lost = holder.call("locks", "transfer", path=path, token=first, session=heir_id,
                           owner="heir").token
        self.restore("--from-data-dir copy")
        holder.delete("/sessions").ok()
        token = Api.finish(waiter.start_acquire(path)).token
        self.assertGreater(int(token), int(lost))
        self.assertEqual(Api.finish(waiter.start_acquire(path)).token, token)
        waiter.call("locks", "release", path=path, token=token).ok()
        self.assertEqual(self.api.claims(path), [])

    def test_a_native_session_that_saw_a_lost_write_expires(self):
        output = self.background("--timeout=20s", "watch", "/native")
        self.wait_for_watch("/native", output)
        self.copy_directory()
        wait_until(lambda: self.troupe("create", "-s", "/native/lost-") and "children" in output(),
                   "a lost write")
        self.restore("--from-data-dir copy")
        wait_until(lambda: "the session is lost" in output(), "the end of the session")
        wait_until(lambda: output().endswith("children_changed /native\n"), "the restored state")

    def wait_for_watch(self, path, output):
        """Leaves the znode without children, and the output at its last change."""
        wait_until(lambda: self.api.put("/tree" + path).ok() and path in output(), "the watch",
                   poll_s=0.1)
        self.api.delete("/tree" + path).ok()
        self.api.put("/tree" + path).ok()
        wait_until(lambda: output().endswith(f"deleted {path}\ncreated {path}\n"), "the events")

    def test_a_watch_prints_the_changes_between_two_connections(self):
        def expect(changes, *lines):
            before = output()
            with self.paused_command():
                self.server.stop()
                self.start()
                for method, path in changes:
                    self.api.send(method, "/tree" + path).ok()
            wait_until(lambda: output().count("\n") >= before.count("\n") + len(lines), lines[0])
            self.assertEqual(output()[len(before):].splitlines(), list(lines))

        output = self.background("watch", "/v")
        self.wait_for_watch("/v", output)
        expect([("PUT", "/v")], "data_changed /v")
        expect([("PUT", "/v/child")], "children_changed /v")
        expect([("DELETE", "/v/child"), ("DELETE", "/v"), ("PUT", "/v")],
               "deleted /v", "created /v")
        expect([("DELETE", "/v")], "deleted /v")
        expect([("PUT", "/v")], "created /v")

    def test_watchers_of_a_group_skip_no_view(self):
        def join(group, *members):
            for member in members:
                self.call("groups", "join", group=group, member=member)

        self.api = self.api.session(40_000)
        client = self.enterContext(troupe.connect(f"127.0.0.1:{HTTP_PORT}"))
        join("w", "a", "b")
        self.copy_directory()
        join("w", "lost")
        join("young", "lost")
        watch, of_young = (self.enterContext(contextlib.closing(client.group(name).watch()))
                           for name in ("w", "young"))
        self.assertEqual(next(of_young).members, ["lost"])
        oldest = next(watch).number - 2
        output = self.background("group", "views", "w", "--follow")
        wait_until(lambda: "lost joined" in output(), "the lost view")
        for first, second in ("cd", "ef"):
            self.restore("--from-data-dir copy")
            join("w", first, second)
            expected = [["a", "b"], ["a", "b", first], ["a", "b", first, second]]
            for members, is_first in zip(expected, (True, False, False)):
                view = next(watch)
                self.assertEqual(view.members, members)
                self.assertEqual((view.restored, view.missed), (is_first, int(is_first)))
            slow = client.group("w").views(oldest)
            self.assertEqual([(view.members, view.missed) for view in slow],
                             [(members, 0) for members in [["a", "b"], *expected]])
            wait_until(lambda last=second: output().endswith(f"{last} joined\n"), "the new views")
            self.assertIn(f"{first} joined", output())
            self.assertEqual(next(of_young).members, [])
            join("young", first)
            view = next(of_young)
            self.assertEqual((view.members, view.missed), ([first], 0))
        self.assertEqual(output().count("a restore has lost the view"), 2)

    def test_readers_of_a_topic_skip_no_new_message(self):
        self.api = self.api.session(40_000)
        topic = self.enterContext(troupe.connect(f"127.0.0.1:{HTTP_PORT}")).topic("news")
        topic.publish("kept")
        consumer = {"topic": "news", "group": "g"}
        consumer["token"] = self.call("topics", "join", **consumer)["token"]
        output = self.background("topic", "consume", "news")
        wait_until(lambda: "kept" in output(), "the reader")
        self.copy_directory()
        topic.publish_many(["lost-1", "lost-2"])
        wait_until(lambda: "lost-2" in output(), "the lost messages")
        before = topic.read()
        self.restore("--from-data-dir copy")
        with contextlib.suppress(troupe.SessionExpired):  # A keepalive may notice it first.
            topic.stats()
        self.assertEqual(topic.publish_many(["a", "b", "c"]), [1, 2, 3])
        stored = self.call("topics", "read", topic="news", offset=before.next_offset,
                           generation=str(before.generation))
        self.assertEqual([message["data"] for message in stored["messages"]], ["a", "b", "c"])
        page = topic.read(before.next_offset)
        self.assertEqual((page.lost, len(page.messages), page.restored), (2, 3, True))
        self.assertEqual(topic.read(page.next_offset).lost, 0)
        wait_until(lambda: output().endswith("a\nb\nc\n"), "the new messages")
        self.assertIn("a restore has lost 2 ", output())
        self.assertNotIn("deleted", output())
        self.assertIn("lower --from by 2 ",
                      self.troupe("topic", "consume", "news", "--from=3", "-n1").stderr)
        with self.assertLogs("troupe", "WARNING"):
            self.assertEqual(topic.read(3).reused, 2)
        self.assertEqual(self.api.call("topics", "commit", offset=3, **consumer).outcome[1],
                         "fenced")

    @upgrades_from(PREVIOUS_RELEASE)
    def test_a_released_reader_neither_skips_nor_repeats(self):
        def publish(*texts):
            self.call("topics", "publish", topic="old", messages=[{"data": text} for text in texts])
            wait_until(lambda: output().endswith(texts[-1] + "\n"), "the reader")

        output = self.background("topic", "consume", "old", program=PREVIOUS_PROGRAM)
        publish("kept")
        self.back_up()
        publish("lost-1", "lost-2")
        self.restore()
        publish("new-1", "new-2", "new-3")
        publish("new-4")
        self.assertEqual([line for line in output().splitlines() if not line.startswith("troupe")],
                         ["kept", "lost-1", "lost-2", "new-1", "new-2", "new-3", "new-4"])

    def test_consumers_join_again(self):
        topic = self.enterContext(troupe.connect(f"127.0.0.1:{HTTP_PORT}")).topic("orders")
        topic.publish("kept")
        output = self.background("topic", "consume", "orders", "--group", "shell")
        committing, fetching = (self.enterContext(topic.consumer(group)) for group in "ab")
        wait_until(lambda: "kept" in output(), "the consumer")
        self.copy_directory()
        topic.publish("lost")
        for consumer in (committing, fetching):
            self.assertEqual([next(consumer).data for _ in range(2)], [b"kept", b"lost"])
        fetching.commit()
        self.restore("--from-data-dir copy")
        self.troupe("topic", "publish", "orders", "new")
        self.assertEqual([next(committing).data, committing.commit()], [b"kept", None])
        self.assertEqual([next(each).data for each in (fetching, fetching, committing)],
                         [b"kept", b"new", b"new"])
        wait_until(lambda: output().endswith("new\n"), "the new message")
        fetching.commit()
        self.restore(f"--from-data-dir {self.server.data_dir}")  # The sessions survive this one.
        self.troupe("topic", "publish", "orders", "last")
        self.assertEqual([next(committing).data, next(fetching).data], [b"new", b"last"])
        wait_until(lambda: output().endswith("last\n"), "the last message")

    def test_a_consumer_whose_group_was_lost_skips_no_new_message(self):
        topic = self.enterContext(troupe.connect(f"127.0.0.1:{HTTP_PORT}")).topic("late")
        self.copy_directory()
        consumer = self.enterContext(topic.consumer("g", start="latest"))
        self.restore("--from-data-dir copy")
        self.troupe("topic", "publish", "late", "new")
        self.assertEqual(next(consumer).data, b"new")

    def test_a_trigger_sends_one_gap_that_names_the_restore(self):
        def next_event():
            taken = self.call("queues", "take", queue="events", wait_ms=20_000)
            return json.loads(taken["messages"][0]["data"])

        self.call("triggers", "define", name="conf", path="/conf", queue="events")
        self.back_up()
        self.restore()
        self.troupe("create", "/conf")
        self.assertEqual(next_event()["reason"], "a restore has lost changes")
        self.assertEqual(next_event()["event"], "created")
        self.assertEqual(self.troupe("delete", "/zookeeper/restores", code=3).stdout, "")

    def test_a_watcher_of_a_service_forgets_a_lost_instance(self):
        def register(name):
            self.call("services", "register", service="web", id=name, address="host", port=80,
                      ttl_ms=600_000)

        register("kept")
        self.back_up()
        register("lost")
        version = self.call("services", "list", service="web")["version"]
        self.restore()
        self.call("services", "list", service="web")
        register("new")
        self.assertTrue(self.call("services", "list", service="web", version=version)["complete"])


if __name__ == "__main__":
    main()
