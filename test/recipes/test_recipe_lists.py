#!/usr/bin/python3
"""The methods that list locks, jobs and workers, and what they hide from a caller."""

from support.api import ApiCase
from support.case import main
from support.servers import wait_until

OWNER_ONLY = [{"scheme": "auth", "id": "", "permissions": "cdrwa"}]
NO_AUTH = (401, "no_auth")


class RecipeLists(ApiCase):
    def setUp(self):
        self.ann = self.api.as_user("ann:secret")

    def session(self, api):
        session = api.session()
        self.addCleanup(session.delete, "/sessions")
        return session

    def close(self, path):
        self.ann.put(f"/tree{path}?acl", {"acl": OWNER_ONLY}).ok()

    def define(self, job, task="only"):
        self.api.call("tasks", "define_job", job={"name": job, "tasks": [{"name": task}]}).ok()

    def jobs(self, api):
        found, after = {}, ""
        while True:
            page = api.call("tasks", "list_jobs", after=after).ok().json
            self.assertLessEqual(len(page["jobs"]), 100)
            found.update((job["job"], job) for job in page["jobs"])
            if not (after := page["next"]):
                return found

    def test_locks_and_data_follow_the_acls(self):
        holder = self.session(self.ann)
        nodes = {name: holder.acquire(f"/troupe/locks/{name}", data=data).ok().json["locks"][0]
                 for name, data in (("open", "a"), ("closed", "b"), ("secret", "c"),
                                    ("large", "d" * 257))}
        self.close("/troupe/locks/closed")
        self.close(nodes["secret"]["nodes"][0])

        def listed(api, **parameters):
            return {lock["path"].rpartition("/")[2]: lock["claims"][0]["data"]
                    for lock in api.call("locks", "list", **parameters).ok().json["locks"]}
        self.assertEqual(listed(self.api), {"open": "a", "secret": "", "large": ""})
        self.assertEqual(listed(self.ann), {"open": "a", "closed": "b", "secret": "c", "large": ""})
        self.assertEqual(listed(self.ann, path="/troupe/locks/closed"), {"closed": "b"})
        self.assertEqual(self.api.call("locks", "list", path="/troupe/locks/closed").outcome,
                         NO_AUTH)
        self.assertEqual(self.api.call("locks", "list", path="/other").outcome, (400, "bad_path"))

    def test_jobs_come_in_pages(self):
        names = {f"many-{number}" for number in range(101)}
        for name in names:
            self.define(name)
        self.api.call("tasks", "control", action="delete_job", job="many-7").ok()
        self.assertEqual({name for name in self.jobs(self.api) if name in names},
                         names - {"many-7"})

    def test_a_job_has_its_newest_runs_and_their_definitions(self):
        self.define("runs", "old")
        self.api.call("tasks", "start_run", job="runs", key="z").ok()
        self.define("runs", "new")
        for key in "kjihgfedcba":
            self.api.call("tasks", "start_run", job="runs", key=key).ok()
        summary = self.api.call("tasks", "describe_job", job="runs").ok().json["summary"]
        runs = summary["runs"]
        self.assertEqual((summary["revision"], summary["active_runs"], len(runs)), (2, 12, 12))
        self.assertEqual(runs, sorted(runs, key=lambda run: -run["started_ms"]))
        self.assertEqual([run["run"] for run in runs if run["revision"] == 1], ["k-z"])
        self.assertEqual(self.jobs(self.api)["runs"]["runs"], runs[:10])
        first = self.api.call("tasks", "describe_job", job="runs", revision=1).ok().json
        self.assertEqual(first["definition"]["tasks"][0]["name"], "old")
        self.assertEqual(self.api.call("tasks", "describe_job", job="runs", revision=3).outcome,
                         (404, "no_node"))

    def test_a_closed_definition_hides_its_job(self):
        self.define("closed")
        self.close("/troupe/tasks/jobs/closed/" +
                   self.api.get("/tree/troupe/tasks/jobs/closed?children").json["children"][0])
        self.assertNotIn("closed", self.jobs(self.api))
        self.assertIn("closed", self.jobs(self.ann))
        self.assertEqual(self.api.call("tasks", "describe_job", job="closed").outcome, NO_AUTH)

    def test_workers_follow_the_acls(self):
        self.define("work")
        self.api.call("tasks", "start_run", job="work", key="1").ok()
        self.session(self.ann).call("tasks", "register", worker="w", jobs=["*"], slots=50,
                                    labels=["ssd"]).ok()

        def workers(api):
            return api.call("tasks", "list_workers").ok().json["workers"]
        wait_until(lambda: "work.k-1.only" in workers(self.api)[0]["assignments"], "the assignment")
        self.close("/troupe/tasks/inbox/w")
        worker, = workers(self.api)
        self.assertEqual((worker["slots"], worker["labels"], worker["assignments"]),
                         (50, ["ssd"], []))
        self.close("/troupe/tasks/workers/w")
        self.assertEqual((len(workers(self.api)), len(workers(self.ann))), (0, 1))
        self.close("/troupe/tasks/workers")
        self.assertEqual(self.api.call("tasks", "list_workers").outcome, NO_AUTH)


if __name__ == "__main__":
    main()
