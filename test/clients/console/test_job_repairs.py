#!/usr/bin/python3
"""Failed jobs on the scheduler's page, and the buttons that repair them."""

import tempfile

from support import servers
from support.api import Api
from support.browser import HOSTILE, LONG_SESSIONS, SESSION_MS, BrowserCase
from support.case import main
from support.ports import free_port
from support.secure import run_troupe
from support.servers import wait_until


def chain(name, *tasks, **keys):
    """A job whose tasks each depend on the one before."""
    return {"name": name, **keys, "tasks": [
        {"name": task, "max_attempts": 1, "depends_on": tasks[max(0, index - 1):index]}
        for index, task in enumerate(tasks)]}


class JobRepairs(BrowserCase):

    def serve(self, **options):
        self.api = Api(free_port())
        self.server = self.enterContext(servers.Troupe(servers.troupe_config("single.yaml"), {
            "http.listen": f"127.0.0.1:{self.api.port}", **LONG_SESSIONS, **options}))
        wait_until(self.api.serves, "the API")
        self.worker = self.api.session(SESSION_MS)
        self.worker.call("tasks", "register", worker="w1", jobs=["*"]).ok()
        return self.browser

    def call(self, method, **parameters):
        return self.api.call("tasks", method, **parameters).ok().json

    def open(self, view=""):
        self.browser.open(self.api.port, f"recipes/tasks/{view}".rstrip("/"))

    def finish(self, task, state="succeeded", output=""):
        """Ends the worker's next task, which must be `task`."""
        given, = wait_until(
            lambda: self.worker.call("tasks", "poll", worker="w1").ok().json["assignments"], task)
        self.assertEqual(given["task"], task)
        attempt = {name: given[name] for name in ("name", "attempt", "fence")}
        self.worker.call("tasks", "report", worker="w1",
                         reports=[{**attempt, "state": state, "output": output}]).ok()

    def run_job(self, job, key, **outcomes):
        self.call("start_run", job=job, key=key)
        for task, state in outcomes.items():
            self.finish(task, state, "connection refused" if state == "failed" else "42")

    def see_jobs(self, count, *first):
        def matches():
            names = self.browser.texts("main > :last-child tbody td:first-child")
            return len(names) == count and names[:len(first)] == list(first)
        self.browser.wait(matches, f"{count} jobs that begin with {first}")

    def test_failed_jobs_come_first_and_have_a_filter(self):
        browser = self.serve()
        self.open("failed")
        browser.see("No failed runs")
        for name in [f"job-{number:03}" for number in range(101)] + ["warehouse"]:
            self.call("define_job", job=chain(name, "only"))
        for job, key, state in (("job-000", "a", "failed"), ("job-000", "b", "succeeded"),
                                ("job-050", "a", "failed"), ("warehouse", "a", "succeeded"),
                                ("warehouse", "b", "failed")):
            self.run_job(job, key, only=state)
        browser.click("Jobs")
        self.see_jobs(101, "job-050", "warehouse", "job-000", "job-001")
        self.assertEqual(browser.texts("tbody .badge")[:3], ["failed", "failed", "idle"])
        successes = browser.texts("td[data-heading='Last success']")[:4]
        self.assertEqual([text != "–" for text in successes], [False, True, True, False])
        browser.screenshot("jobs-failed-first")
        browser.click("Next page")
        browser.see("job-100", within="table")

        browser.click("Failed jobs")
        self.see_jobs(2, "job-050", "warehouse")
        browser.screenshot("jobs-failed")
        browser.fill(search="job-0")
        self.see_jobs(1, "job-050")
        browser.driver.refresh()
        self.see_jobs(1, "job-050")

    def see_failed_runs(self, *runs):
        self.browser.wait(lambda: self.browser.texts("td[data-heading='Run']") == list(runs),
                          f"the runs {runs}")

    def test_a_failed_run_is_listed_after_a_later_success(self):
        browser = self.serve()
        for job in ("etl", "mail"):
            self.call("define_job", job=chain(job, "load"))
        for job, key, state in (("etl", "a", "failed"), ("mail", "b", "failed"),
                                ("etl", "c", "succeeded"), ("mail", "d", "succeeded")):
            self.run_job(job, key, load=state)
        self.open("failed")
        self.see_failed_runs("k-b", "k-a")
        browser.see("connection refused", within="table")
        browser.fill(search="ET")
        self.see_failed_runs("k-a")
        browser.click("etl")
        browser.see("Runs to repair", "connection refused", "Latest runs")
        browser.screenshot("job-with-failed-run")

        browser.click("Overview")
        browser.see("needs attention", "Jobs", within=".verdict")
        browser.click("Failed runs: 2")
        browser.click("Rerun", row="k-a")
        browser.confirm("Rerun")
        self.finish("load")
        self.see_failed_runs("k-b")
        browser.click("Delete")
        browser.confirm("Delete")
        browser.see("No failed runs")

    def test_a_task_that_occupies_the_only_worker_is_cancelled(self):
        browser = self.serve()
        for job in ("hung", "mail"):
            self.call("define_job", job=chain(job, "only"))
        self.run_job("hung", "a")
        self.open("workers")
        browser.see("hung › only")
        self.run_job("mail", "a")
        browser.see("Tasks that wait for a worker", "mail")
        browser.screenshot("workers-occupied")
        browser.click("Cancel task")
        browser.confirm("Cancel task")
        task, = self.call("describe_run", job="hung", run="k-a")["tasks"]
        self.assertIn(task["state"], ("cancelling", "cancelled"))

    def test_a_hung_handler_is_shown_with_its_task(self):
        browser = self.serve()
        self.worker.call("tasks", "register", worker="w1",
                         record="jobs: *\nslots: 0\nhung-slots: 1\nhung: pay.k-a.charge\n").ok()
        self.open("workers")
        browser.see("1 hung", "pay › charge")

    def test_reruns(self):
        browser = self.serve()
        job = chain("etl", "extract", "load")
        self.call("define_job", job=job)
        self.run_job("etl", "a", extract="succeeded", load="failed")
        self.open("job/etl/k-a/extract")
        browser.click("Rerun task")
        browser.see("all tasks below it", within="dialog")
        self.assertNotIn("latest", browser.text("dialog"))
        browser.confirm("Rerun")
        self.finish("extract")
        self.finish("load", "failed", "connection refused")

        self.call("define_job", job=chain("etl", "other"))
        browser.click("Rerun")
        browser.fill(latest=True)
        browser.click("Rerun")
        browser.see("extract", within="dialog .notice")
        browser.confirm("Cancel")

        job["tasks"][1]["payload"] = "load --retry"
        self.call("define_job", job=job)
        browser.click("load")
        browser.see("Task load")
        browser.screenshot("run-failed")
        browser.click("Rerun task", row="load")
        browser.see("revision 3", "keeps revision 1", within="dialog")
        browser.fill(latest=True)
        browser.screenshot("rerun-latest")
        browser.confirm("Rerun")
        self.finish("load")
        browser.see("2 of 2", "load --retry")
        self.assertEqual(browser.texts(".stats dd")[-1], "3")

    def test_dead_tasks_are_marked_as_succeeded_or_skipped(self):
        browser = self.serve()
        self.call("define_job", job=chain("etl", "extract", "load"))
        self.run_job("etl", "a", extract="failed")
        self.open("job/etl/k-a")
        browser.click("Mark succeeded", row="extract")
        browser.see("etl k-a extract", within="dialog")
        browser.screenshot("mark-succeeded")
        browser.confirm("Mark succeeded")
        self.finish("load", "failed")
        browser.click("Skip", row="load")
        browser.confirm("Skip")
        browser.see("skipped", within="table")
        outcome = self.call("describe_run", job="etl", run="k-a")
        self.assertEqual([part["state"] for part in (outcome["summary"], *outcome["tasks"])],
                         ["succeeded", "succeeded", "skipped"])

    def test_a_waiting_repair_with_its_users_followers_and_definition(self):
        browser = self.serve()
        job = chain("etl", "extract", "load", overlap="forbid")
        job["tasks"][1].update(payload="load --all", timeout_ms=600_000)
        self.call("define_job", job=job)
        self.call("define_job", job=chain("mail", "send", follows=["etl"]))
        self.api.post("/users/ann", {}).ok()
        token = self.api.post("/users/ann/tokens", {}).ok().json["token"]
        self.api = self.api.with_headers({"Authorization": f"Bearer {token}"})
        self.run_job("etl", "a", extract="succeeded", load="succeeded", send="succeeded")
        self.run_job("etl", "b")
        self.open("job/etl/k-a/load")
        browser.click("Rerun task")
        browser.see("all tasks below it", within="dialog")
        browser.click("Rerun")
        browser.see("keep the old result", "mail", within="dialog")
        browser.screenshot("rerun-followers")
        browser.confirm("Close")
        self.call("rerun", job="etl", run="k-a", task="extract")
        browser.see("waits its turn", "k-b", within=".notice")
        browser.see("waiting", "Started by", "Repaired by", "ann", within=".stats")
        browser.screenshot("run-waiting")
        browser.click("etl")
        browser.see("waiting", "by ann", within="table")
        browser.screenshot("job-waiting")
        browser.click("Definition")
        browser.see("load --all", '"overlap": "forbid"')
        self.call("define_job", job=chain("etl", "other"))
        self.open("definition/etl/1")
        browser.see("load --all", "New runs use revision 2")
        browser.screenshot("job-definition")

    def test_an_archived_run_offers_no_repair(self):
        browser = self.serve(**{"tasks.keep_runs": "0s"})
        self.call("define_job", job=chain("etl", "load"))
        self.run_job("etl", "old", load="succeeded")
        self.run_job("etl", "new", load="succeeded")
        # A change of the job makes the leader move its old runs now, instead of within a minute.
        self.call("control", action="pause_job", job="etl")
        self.open("job/etl/k-old/load")
        browser.see("It cannot be repaired", "Task load")
        self.assertEqual(browser.texts("main button"), [])
        browser.screenshot("run-archived")
        for skip, runs in ((False, ["k-new", "k-old"]), (True, ["k-new"])):
            listed = self.call("list_runs", skip_history=skip)["runs"]
            self.assertEqual([run["run"] for run in listed], runs)

    def test_backfill_takes_dates_in_the_zone_of_the_job(self):
        browser = self.serve()
        self.call("define_job", job=chain("etl", "load", schedule="0 0 * * *",
                                          timezone="Europe/Berlin"))
        self.open("job/etl")
        browser.click("Backfill")
        browser.see("Dates are in Europe/Berlin", within="dialog")
        browser.fill(**{"from": "2025-02-30", "until": "2025-03-30"})
        browser.click("Start")
        browser.see("is not a date", within="dialog")
        browser.fill(**{"from": "2025-03-30"})
        browser.click("Start")
        self.see_report(1, 1, 0)
        browser.confirm("Close")
        self.finish("load", "failed")
        self.wait_for_end_of_backfill()

        # Summer time begins on March 30.
        browser.click("Backfill")
        browser.fill(**{"from": "2025-03-29", "until": "2025-03-31"})
        browser.screenshot("backfill")
        browser.click("Start")
        self.see_report(3, 2, 1)
        browser.see("20250329T230000Z", "failed", within="dialog table")
        browser.screenshot("backfill-report")
        browser.confirm("Close")
        self.finish("load")
        self.finish("load")
        browser.see("20250328T230000Z", "20250330T220000Z", within="table")

    def test_a_long_backfill_says_that_it_leaves_out_lost_fire_times(self):
        native = f"127.0.0.1:{free_port()}"
        browser = self.serve(**{"native.listen": native})
        backup = self.enterContext(tempfile.TemporaryDirectory()) + "/saved"
        self.call("define_job", job=chain("etl", "load", schedule="@every 1s"))
        run_troupe("backup", "save", backup, "--server", native)
        known = len(self.call("list_runs", job="etl")["runs"])
        wait_until(lambda: len(self.call("list_runs", job="etl")["runs"]) > known, "a lost run")
        self.server.stop()
        run_troupe("backup", "restore", backup, "--replace",
                   "--data-dir", str(self.server.data_dir))
        self.server.start()
        self.open("job/etl")
        browser.see("may have run before a restore")
        browser.see("Release the runs")
        browser.screenshot("job-held")
        browser.click("Dismiss")
        browser.confirm("Dismiss")
        browser.see_no("may have run before a restore")
        browser.click("Backfill")
        browser.fill(**{"from": "2025-01-01", "until": "2099-01-01"})
        browser.click("Start")
        browser.see("Left out: some of the fire times", within="dialog")

    def see_report(self, *counts):
        self.browser.wait(lambda: self.browser.texts("dialog .stats dd") == list(map(str, counts)),
                          f"the counts {counts}")

    def wait_for_end_of_backfill(self):
        wait_until(lambda: self.api.call("tasks", "control", action="stop_backfill",
                                         job="etl").status == 404, "the end of the backfill")

    def test_the_job_shows_its_inputs_and_its_failure_action(self):
        browser = self.serve()
        self.call("define_job", job=chain("page-oncall", "only"))
        job = chain("etl", "extract", "load", schedule="0 3 1 1 *", parameters="region=eu",
                    env=[{"name": "STAGE", "value": HOSTILE}], secrets=["DB_PASSWORD"],
                    skip_dates=["12-25"], on_failure={"job": "page-oncall"}, job_set="nightly")
        job["tasks"][1].update(env=[{"name": "BATCH", "value": "500"}], secrets=["S3_KEY"])
        self.call("define_job", job=job)
        self.open("job/etl")
        browser.see("region=eu", "STAGE=" + HOSTILE, "DB_PASSWORD", "12-25", "job page-oncall",
                    "nightly", "Last success", within=".properties")
        browser.see("BATCH=500", "S3_KEY", within="table")
        browser.screenshot("job-keys")
        browser.click("page-oncall")
        browser.see_no("On failure")
        browser.see("Overlap")
        self.assertNotIn("Backfill", browser.texts("main button"))


if __name__ == "__main__":
    main()
