#!/usr/bin/python3
"""`troupe worker` with real processes, on one server and on an ensemble."""

import json
import os
import signal
import subprocess

from support import servers
from support.case import main
from support.commands import DEADLINE_S, CommandCase
from support.ensemble import Ensemble
from support.servers import wait_until

# Writes its process id, and then blocks until the test writes to the pipe `gate`.
GATED = "echo $$ > pid.$TROUPE_ATTEMPT; cat gate"
# In a background process, this waits until the command itself has exited.
AFTER_EXIT = "tail --pid $$ -s 0.05 -f /dev/null"


def is_alive(pid):
    try:
        with open(f"/proc/{pid}/stat", encoding="utf-8") as stat:
            return stat.read().rpartition(")")[2].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


class WorkerCase(CommandCase):

    def setUp(self):
        super().setUp()
        os.mkfifo(self.home / "gate")
        self.label = self._testMethodName[:60]  # No other test's tasks reach this test's workers.

    def job(self, *tasks, **keys):
        self.define(self.label, *({"labels": self.label, **task} for task in tasks), **keys)

    def worker(self, *words, log="worker.log"):
        with open(self.home / log, "w", encoding="utf-8") as file:
            process = subprocess.Popen(
                [servers.troupe_program(), "worker", "--label", self.label, "--kill-after", "200ms",
                 *(words or ["--shell"])],
                stdin=subprocess.DEVNULL, stdout=file, stderr=file, env=self.environment,
                cwd=self.home)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        self.logged("registered", log)
        return process

    def logged(self, text, log="worker.log", times=1):
        wait_until(lambda: (self.home / log).read_text().count(text) >= times,
                   f"{text!r} in {log}", DEADLINE_S)

    def start(self, *options, code=0):
        return self.troupe("tasks", "run", self.label, "--key", "1", *options, code=code)

    def result(self, task):
        return self.troupe("tasks", "result", self.label, "1", task).stdout

    def log_of(self, task):
        return self.troupe("tasks", "logs", self.label, "1", task).stdout

    def await_cancellation(self):
        wait_until(lambda: self.json("tasks", "explain", self.label, "1")["run"]["state"]
                   == "cancelled", "the run's end", DEADLINE_S)

    def attempts(self):
        return self.json("tasks", "explain", self.label, "1")["tasks"][0]["attempts"]

    def pid_in(self, name):
        file = self.home / name
        return int(wait_until(lambda: file.exists() and file.read_text(), name, DEADLINE_S))

    def wait_for_end_of(self, pid):
        wait_until(lambda: not is_alive(pid), f"the end of process {pid}", DEADLINE_S)

    def open_gate(self, text="done"):
        (self.home / "gate").write_text(text)


class OneServer(WorkerCase):

    def test_a_secret_is_masked_without_its_white_space(self):
        (self.home / "PW").write_text("hunter2 \n\n")
        self.job({"name": "a", "command": "echo login $PW now"}, secrets=["PW"])
        self.worker("--shell", "--secrets-dir", ".")
        self.start("--wait")
        self.assertIn("login *** now", self.log_of("a"))
        done = self.troupe("tasks", "result", self.label, "1", "a", code=1)
        self.assertEqual((done.stdout, "incomplete" in done.stderr), ("", True))

    def test_each_line_of_a_key_is_masked(self):
        (self.home / "KEY").write_text("-----BEGIN KEY-----\r\nMC4CAQAwBQYDK2Vw\r\nBCIEIJ+DYv\r\n")
        self.job({"name": "a", "command": 'echo "$KEY" | tr -d "\\r" | sed "s/^/key: /"'},
                 secrets=["KEY"])
        self.worker("--shell", "--secrets-dir", ".")
        self.start("--wait")
        expected = "key: -----BEGIN KEY-----\nkey: ***\nkey: ***\n"
        self.assertIn(expected, self.troupe("tasks", "logs", self.label, "1", "a").stdout)

    def test_parameters_with_a_zero_byte_are_only_in_their_file(self):
        self.job({"name": "a", "command":
                  'echo "${TROUPE_PARAMETERS-unset}"; wc -c < "$TROUPE_PARAMETERS_FILE"'})
        self.worker()
        (self.home / "binary").write_bytes(b"a\0b")
        self.start("--wait", "--file", "binary")
        self.assertEqual(self.result("a"), "unset\n3\n")

    def test_inputs_reach_the_command_as_data(self):
        self.job({"name": "a", "command": 'printf %s "$TROUPE_PARAMETERS"; cat', "payload": "!"},
                 {"name": "b", "depends_on": "a", "command":
                  'cat "$TROUPE_UPSTREAM_DIR/a"; echo " $TROUPE_RUN $TROUPE_TASK $TROUPE_ATTEMPT '
                  '$TROUPE_FENCE"; yes | head -n 1'})
        self.worker()
        done = self.start("--wait", "--parameters", "$(touch injected); 'x")
        self.assertEqual(done.stdout, "k-1\n")
        self.assertIn("b SUCCEEDED", done.stderr)
        self.assertEqual(self.result("b"), "$(touch injected); 'x! k-1 b 1 1\ny\n")
        self.assertFalse((self.home / "injected").exists())
        self.assertNotIn("Broken pipe", (self.home / "worker.log").read_text())
        wait_until(lambda: not list(self.home.glob("troupe-task-*")), "the cleanup", DEADLINE_S)

    def test_a_fixed_program_gets_the_payload_and_no_task_with_a_command(self):
        self.job({"name": "a", "payload": "abc"},
                 {"name": "b", "priority": 9, "payload": "abc", "command": "echo ran"})
        self.worker("--job", self.label, "--", "tr", "[a-z]", "[A-Z]")
        self.start()
        self.logged("succeeded")
        self.worker(log="shell.log")
        self.start("--wait")
        self.assertEqual((self.result("a"), self.result("b")), ("ABC", "ran\n"))

    def test_secrets_reach_the_command_and_no_output(self):
        (self.home / "secrets").mkdir()
        (self.home / "secrets/TOKEN").write_text("hunter2\n")
        # The last task's result fits only if it is masked before it is cut.
        self.job({"name": "a", "env": {"STAGE": "test"}, "result": "none", "command":
                  'echo "$STAGE ${#TOKEN} $TOKEN $TROUPE_DATE $TROUPE_FIRE_TIME"; '
                  'echo item > "$TROUPE_ITEMS_FILE"'},
                 {"name": "b", "depends_on": "a", "for_each": "a", "max_attempts": 1,
                  "command": 'echo "$TROUPE_ITEM $TOKEN" >&2; exit 1'},
                 {"name": "c", "command":
                  'printf "%65533s$TOKEN" "" > "$TROUPE_RESULT_FILE"'},
                 env={"STAGE": "prod"}, secrets=["TOKEN"])
        self.worker("--shell", "--secrets-dir", "secrets", "--log-dir", "logs")
        self.assertIn("item ***", self.start("--wait", code=1).stderr)
        self.assertRegex(self.log_of("a"), r"^test 7 \*\*\* (\d{4}-\d\d-\d\d) \1T")
        self.assertNotIn("is cut",
                         self.troupe("tasks", "result", self.label, "1", "c", code=1).stderr)
        self.assertIn("7 ***", (self.home / "logs" / self.label / "k-1/a.1.log").read_text())
        self.logged("b~0: item ***")
        self.assertNotIn("hunter", (self.home / "worker.log").read_text())

    def test_masking_changes_no_data_in_silence(self):
        (self.home / "DB_USER").write_text("app")
        path, words = "echo spool/app.tmp", "echo as app"
        self.job({"name": "path", "command": path}, {"name": "words", "command": words},
                 {"name": "none", "command": path, "result": "none"},
                 {"name": "last", "command": path},
                 {"name": "file", "command": f"{path} > $TROUPE_RESULT_FILE"},
                 {"name": "items", "command": f"{words} > $TROUPE_ITEMS_FILE"},
                 {"name": "next", "depends_on": ["path", "words", "none", "file", "items"],
                  "for_each": "items", "command": "./load.sh"}, secrets=["DB_USER"])
        self.worker("--shell", "--secrets-dir", ".")
        self.start("--wait", code=1)
        tasks = {task["name"]: task["attempts"]
                 for task in self.json("tasks", "explain", self.label, "1")["tasks"]}
        for name in ("path", "words", "file", "items"):
            self.assertEqual([attempt["reason"] for attempt in tasks[name]], ["non_retryable"])
            self.assertIn("the value of a secret", tasks[name][0]["error"])
        note = "masked a secret in the result"
        self.assertEqual([(tasks[name][0]["reason"], tasks[name][0].get("note"))
                          for name in ("last", "none")],
                         [("completed", note), ("completed", None)])
        self.assertIn(note, self.log_of("last"))

    def test_a_task_ends_with_its_last_process(self):
        self.job({"name": "a", "command": "#!/bin/bash\necho data | tee >(cat gate; cat > dump)"},
                 {"name": "b", "depends_on": "a", "command": "cat dump"})
        self.worker()
        self.start()
        self.logged("waiting for its background processes: ")
        self.open_gate()
        self.start("--wait")
        self.assertEqual((self.result("a"), self.result("b")), ("data\ndone", "data\n"))

    def test_a_timeout_fails_a_task_whose_background_process_runs(self):
        self.job({"name": "a", "timeout": "1s", "max_attempts": 1,
                  "command": "cat gate & echo $! > pid"})
        self.worker()
        self.assertIn("timeout", self.start("--wait", code=1).stderr)
        self.wait_for_end_of(self.pid_in("pid"))

    def test_a_daemon_outlives_its_task_and_the_next_one(self):
        # The daemon leaves the session only after the command has exited.
        self.job({"name": "a", "command": f"({AFTER_EXIT}; exec setsid cat gate) & echo $! > pid"},
                 {"name": "b", "depends_on": "a", "max_attempts": 1, "command": "kill -9 $$"})
        self.worker()
        self.start("--wait", code=1)
        daemon = self.pid_in("pid")
        self.assertTrue(is_alive(daemon))
        os.kill(daemon, signal.SIGKILL)

    def test_a_cancellation_ends_background_processes_and_daemons(self):
        self.job({"name": "a", "command":
                  f"setsid cat gate & ({AFTER_EXIT}; echo $! > pid; cat gate) &"})
        self.worker()
        self.start()
        daemon = self.pid_in("pid")
        self.troupe("tasks", "cancel", self.label, "1")
        self.await_cancellation()
        self.wait_for_end_of(daemon)

    def test_a_fixed_program_gets_only_allowed_variables(self):
        def once(name, error_class, **keys):
            return {"name": name, "errors": [{"error_class": error_class, "retry": False}],
                    "max_attempts": 100, **keys}

        self.job({"name": "a", "env": {"STAGE": "prod"}},
                 once("b", "env_not_allowed", env={"BASH_ENV": "x"}),
                 once("c", "env_not_allowed", secrets=["OTHER"]),
                 once("d", "missing_secret", secrets=["TOKEN"]))
        self.worker("--job", self.label, "--allow-env", "STAGE,TOKEN", "--secrets-dir", ".", "--",
                    "printenv", "STAGE")
        self.start("--wait", code=1)
        self.assertEqual(self.result("a"), "prod\n")
        for text in ("sets BASH_ENV", "sets OTHER", "cannot read the secret TOKEN"):
            self.logged(text)
        self.assertNotIn("attempt 2", (self.home / "worker.log").read_text())

    def test_a_scheduled_job_fans_out_and_collects(self):
        self.job({"name": "list", "command": 'printf "x\\ny\\n" > "$TROUPE_ITEMS_FILE"'},
                 {"name": "each", "depends_on": "list", "for_each": "list",
                  "command": 'echo "<$TROUPE_ITEM>"'},
                 {"name": "sum", "depends_on": "each",
                  "command": 'cat "$TROUPE_UPSTREAM_DIR"/* > sum.tmp; mv sum.tmp sum'},
                 schedule="* * * * * *", overlap="forbid")
        self.addCleanup(self.troupe, "tasks", "pause", self.label)
        self.worker("--shell", "--slots", "2")
        wait_until((self.home / "sum").exists, "the last task", DEADLINE_S)
        self.assertEqual((self.home / "sum").read_text(), "<x>\n<y>\n")

    def test_the_end_of_stderr_is_the_error(self):
        self.job({"name": "a", "command": "seq 2000 >&2; printf 'bad\\033[2J' >&2; exit 3",
                  "max_attempts": 2, "backoff": "1ms"})
        self.worker()
        done = self.start("--wait", code=1)
        self.assertIn("bad\\x1b[2J", done.stderr)
        errors = [attempt["error"] for attempt in self.attempts()]
        self.assertEqual(len(errors), 2)
        self.assertRegex(errors[1], r"(?s)^exit code 3: .*2000\nbad\x1b\[2J$")
        self.assertNotIn("\x1b", (self.home / "worker.log").read_text())

    def test_too_much_output_for_dependents_fails_once(self):
        self.job({"name": "a", "command": "head -c 30000000 /dev/zero"},
                 {"name": "b", "command": "true", "depends_on": "a"})
        self.worker()
        self.assertIn("wrote 30000000 bytes", self.start("--wait", code=1).stderr)
        self.assertEqual(len(self.attempts()), 1)

    def test_cancellation_kills_the_whole_tree(self):
        self.job({"name": "a", "command":
                  """setsid sh -c 'trap "" TERM; echo $$ > pid; cat gate' & cat gate"""})
        self.worker()
        self.start()
        stubborn = self.pid_in("pid")
        self.troupe("tasks", "cancel", self.label, "1")
        self.await_cancellation()
        self.assertFalse(is_alive(stubborn))
        self.assertEqual(self.attempts()[0]["reason"], "cancel_acknowledged")

    def test_a_timeout_kills_the_command(self):
        self.job({"name": "a", "command": GATED, "timeout": "2s", "max_attempts": 1})
        self.worker()
        self.assertIn("timeout", self.start("--wait", code=1).stderr)
        self.wait_for_end_of(self.pid_in("pid.1"))
        # The reason depends on whether the leader or the worker notices the timeout first.
        self.logged(f"troupe: stopping {self.label}.k-1.a attempt 1: ")

    def test_heartbeats_keep_a_silent_task_alive(self):
        # The second task's delay is the clock: it outlasts the heartbeat limit and the grace.
        self.job({"name": "a", "command": GATED, "heartbeat_timeout": "1500ms"},
                 {"name": "clock", "command": "echo > gate", "delay": "4s"}, worker_grace="1ms")
        self.worker("--shell", "--slots", "2")
        self.start("--wait")
        self.assertEqual(len(self.attempts()), 1)

    def test_sigterm_drains(self):
        self.job({"name": "a", "command": GATED},
                 {"name": "b", "command": "true", "depends_on": "a"})
        worker = self.worker()
        self.start()
        self.pid_in("pid.1")
        worker.terminate()
        wait_until(lambda: "yes" in [each["draining"] for each in
                                     self.json("tasks", "workers")["workers"]],
                   "draining", DEADLINE_S)
        self.open_gate()
        self.assertEqual(worker.wait(DEADLINE_S), 0)
        self.assertEqual(self.result("a"), "done")
        self.troupe("tasks", "result", self.label, "1", "b", code=3)
        self.assertNotIn(self.label, self.troupe("tasks", "workers").stdout)

    def test_a_second_signal_stops_the_commands(self):
        self.job({"name": "a", "command": GATED})
        worker = self.worker()
        self.start()
        command = self.pid_in("pid.1")
        worker.terminate()
        self.logged("draining")
        # The worker ignores a signal that follows the first one at once.
        wait_until(lambda: not is_alive(command) or worker.terminate(), "the stop", DEADLINE_S, 0.2)
        self.assertEqual(worker.wait(DEADLINE_S), 0)

    def test_two_signals_that_arrive_together_only_drain(self):
        self.job({"name": "a", "command": GATED})
        worker = self.worker()
        self.start()
        self.pid_in("pid.1")
        for number in (signal.SIGSTOP, signal.SIGTERM, signal.SIGHUP, signal.SIGCONT):
            worker.send_signal(number)
        self.logged("draining")
        self.open_gate()
        self.assertEqual(worker.wait(DEADLINE_S), 0)
        self.assertEqual(self.result("a"), "done")

    def test_it_registers_again_and_keeps_its_command(self):
        self.job({"name": "a", "command": GATED}, worker_grace="1m")
        worker = self.worker("--shell", "--timeout", "1s", "--name", "paused")
        self.start()
        self.pid_in("pid.1")
        worker.send_signal(signal.SIGSTOP)
        wait_until(lambda: "paused" not in self.troupe("tasks", "workers").stdout, "the expiry",
                   DEADLINE_S)
        worker.send_signal(signal.SIGCONT)
        self.logged("registered", times=2)
        self.open_gate()
        self.start("--wait")
        self.assertEqual(len(self.attempts()), 1)

    def test_it_says_why_it_stops_a_task_and_cannot_register_again(self):
        self.job({"name": "a", "command": GATED, "max_attempts": 1}, worker_grace="1ms")
        worker = self.worker("--shell", "--timeout", "1s", "--name", "taken")
        self.start()
        self.pid_in("pid.1")
        worker.send_signal(signal.SIGSTOP)
        wait_until(lambda: "taken" not in self.troupe("tasks", "workers").stdout, "the expiry",
                   DEADLINE_S)
        # The second worker holds the name, as a lost session does until it expires.
        self.worker("--shell", "--name", "taken", "--job", "none", log="second.log")
        worker.send_signal(signal.SIGCONT)
        self.logged("attempt 1: the worker has been without a session for longer than the job's "
                    "worker_grace")
        self.logged("the name taken is still registered")
        self.assertNotIn("another name", (self.home / "worker.log").read_text())

    def test_a_restarted_worker_gets_a_new_fence(self):
        self.job({"name": "a", "command": f"echo $TROUPE_FENCE >> fences; {GATED}"},
                 worker_grace="2s")
        options = ("--shell", "--timeout", "1s", "--name", "restarted")
        first = self.worker(*options)
        self.start()
        command = self.pid_in("pid.1")
        first.kill()
        self.wait_for_end_of(command)
        self.worker(*options)
        self.pid_in("pid.2")
        self.assertEqual((self.home / "fences").read_text(), "1\n2\n")

    def test_a_stalled_log_reader_does_not_stall_the_worker(self):
        self.job({"name": "a", "command": "seq 200000 >&2"})
        with subprocess.Popen([servers.troupe_program(), "worker", "--shell", "--label",
                               self.label], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, env=self.environment) as worker:
            try:
                self.start("--wait")
                worker.terminate()
                self.assertIn("lines of this log were dropped",
                              worker.communicate(timeout=DEADLINE_S)[0])
            finally:
                worker.kill()

    def test_a_worker_without_a_temporary_directory_stops_taking_tasks(self):
        self.job({"name": "a", "command": "true", "backoff": "1ms"})
        self.environment["TMPDIR"] = str(self.home / "tmp")
        self.assertIn("TMPDIR", self.troupe("worker", "--shell", code=2).stderr)
        (self.home / "tmp").mkdir()
        worker = self.worker()
        (self.home / "tmp").rmdir()
        self.start()
        self.assertEqual(worker.wait(DEADLINE_S), 1)
        (self.home / "tmp").mkdir()
        self.worker()
        self.start("--wait")

    def test_more_slots_than_open_files_are_refused(self):
        done = subprocess.run(["prlimit", "--nofile=100", servers.troupe_program(), "worker",
                               "--shell", "--slots", "40"], capture_output=True, text=True,
                              env=self.environment, timeout=DEADLINE_S, check=False)
        self.assertIn("40 slots need 264 open files", done.stderr)

    def test_resources_limit_the_tasks(self):
        self.job({"name": "a", "command": "true", "resources": {"cpu": 4}})
        self.worker("--shell", "--resource", "cpu=2", "--name", "small")
        self.start()
        self.worker("--shell", "--resource", "cpu=4", "--name", "large", log="large.log")
        self.start("--wait")
        self.assertEqual(self.attempts()[0]["worker"], "large")

    def test_mistakes_on_the_command_line_are_named(self):
        for words, message in ((["worker"], "either --shell"),
                               (["worker", "--shell", "--", "cat"], "either --shell"),
                               (["worker", "--", "./missing"], "not an executable file"),
                               (["worker", "--shell", "--resource", "cpu"], "NAME=AMOUNT"),
                               (["worker", "--shell", "--secrets-dir", "gate"], "name a directory"),
                               (["worker", "--shell", "--allow-env", "A"], "cannot limit --shell"),
                               (["worker", "--shell", "--label", "a b"], "is not a name")):
            self.assertIn(message, self.troupe(*words, code=2).stderr)
        self.assertIn("cannot register this worker",
                      self.troupe("worker", "--shell", "--mount", "/none", code=3).stderr)
        self.troupe("worker", "--shell", "--server", "127.0.0.1:1", "--timeout", "200ms", code=4)


class ClosedMount(WorkerCase):

    def test_an_acl_closes_the_mount(self):
        self.job({"name": "a", "command": "echo 42"})
        admin = ("--auth", "digest:admin:secret")
        self.troupe(*admin, "setacl", "-R", "/troupe/tasks", "auth::cdrwa")
        self.troupe("tasks", "define", "-", stdin="{name: x, tasks: [{name: a}]}", code=3)
        self.troupe("create", f"/troupe/tasks/events/{self.label}/e", code=3)
        self.troupe("worker", "--shell", code=3)
        self.worker("--shell", *admin)
        self.troupe(*admin, "tasks", "run", self.label, "--wait")


class ThreeMembers(WorkerCase):

    @classmethod
    def setUpClass(cls):
        cls.ensemble = Ensemble(settings=["sessions.timeout.min=1s"])
        cls.addClassCleanup(cls.ensemble.remove)
        cls.ensemble.start_all()
        cls.native = ",".join(f"127.0.0.1:{port}" for port in cls.ensemble.native_ports.values())

    def test_a_run_survives_its_leader_and_its_worker(self):
        self.job({"name": "a", "command": GATED},
                 {"name": "b", "depends_on": "a", "command": 'cat "$TROUPE_UPSTREAM_DIR/a"'},
                 worker_grace="500ms")
        first = self.worker("--shell", "--timeout", "2s")
        with subprocess.Popen([servers.troupe_program(), "--json", "tasks", "run", self.label,
                               "--key", "1", "--wait"], stdout=subprocess.PIPE,
                              stderr=subprocess.DEVNULL, env=self.environment) as waiting:
            try:
                command = self.pid_in("pid.1")
                self.ensemble.end(self.ensemble.leader())
                first.kill()
                self.wait_for_end_of(command)
                self.worker(log="second.log")
                self.pid_in("pid.2")
                self.open_gate("survived")
                outcome = json.loads(waiting.communicate(timeout=DEADLINE_S)[0])
            finally:
                waiting.kill()
        self.assertEqual((waiting.returncode, outcome["state"]), (0, "succeeded"))
        self.assertEqual(self.result("b"), "survived")

    def test_a_fire_time_and_a_key_start_one_run_across_leaders(self):
        def wait_for_more_runs():
            goal = len(record.read_text().splitlines()) + 2
            wait_until(lambda: len(record.read_text().splitlines()) >= goal, "runs", DEADLINE_S)

        record = self.home / "attempts"
        record.touch()
        self.ensemble.start_all()
        self.addCleanup(self.ensemble.start_all)
        # A run is named after its fire time or key, so a second one would repeat a line.
        self.job({"name": "a", "command": 'echo "$TROUPE_RUN $TROUPE_ATTEMPT" >> attempts'},
                 schedule="* * * * * *", overlap="allow")
        self.addCleanup(self.troupe, "tasks", "pause", self.label)
        self.worker()
        self.start("--wait")
        wait_for_more_runs()
        self.ensemble.end(self.ensemble.wait())
        self.ensemble.wait()
        self.start("--wait")
        wait_for_more_runs()
        lines = record.read_text().splitlines()
        self.assertIn("k-1 1", lines)
        self.assertCountEqual(lines, set(lines))


if __name__ == "__main__":
    main()
