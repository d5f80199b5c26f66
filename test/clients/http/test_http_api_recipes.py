#!/usr/bin/python3
"""Recipes over the HTTP API: locks, the scheduler, and a plugin without any code for HTTP."""

import json
import pathlib
import re
import tempfile

from support import servers
from support.api import Api, ApiCase
from support.case import main
from support.servers import wait_until


class Recipes(ApiCase):
    """The shipped configuration, and the example plugin."""

    @classmethod
    def setUpClass(cls):
        text = pathlib.Path(servers.troupe_config("single.yaml")).read_text("utf-8")
        config = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()), "recipes.yaml")
        config.write_text(text.replace("plugins: [ ", "plugins: [ barrier, ")
                          + "  meetings: { type: recipe.barrier, mount: /meetings }\n", "utf-8")
        cls.config = str(config)
        super().setUpClass()

    def setUp(self):
        super().setUp()
        self.lock = "/troupe/locks" + self.root

    def queue_behind_a_holder(self):
        """Returns the holder, its token, a waiter and the waiter's connection."""
        holder, waiter = self.api.session(), self.api.session()
        token = holder.acquire(self.lock).token
        waiting = waiter.start_acquire(self.lock)
        self.addCleanup(waiting.close)
        wait_until(lambda: len(self.api.claims(self.lock)) == 2, "the waiter's claim")
        return holder, token, waiter, waiting

    def test_lock_passes_on_at_release_and_fences_its_old_holder(self):
        holder, token, _, waiting = self.queue_behind_a_holder()
        other = self.api.session()
        self.assertEqual(other.acquire(self.lock).outcome, (409, "busy"))
        self.assertEqual(other.acquire(self.lock, wait_ms=20).outcome, (409, "timed_out"))
        guard = {"op": "guard", "path": self.lock, "token": token}
        self.api.txn(guard).ok()
        self.assertEqual(holder.call("locks", "release", path=self.lock, token=token).json,
                         {"released": True})
        self.assertGreater(int(Api.finish(waiting).token), int(token))
        self.assertEqual(self.api.txn(guard).outcome, (409, "fenced"))

    def test_each_call_without_an_owner_is_a_contender(self):
        session = self.api.session()
        for method, request in (("acquire", {"locks": [{"path": self.lock}]}),
                                ("acquire_permits", {"path": f"{self.lock}-s", "count": 1,
                                                     "permits": 1})):
            with self.subTest(method):
                first = session.with_key(method)
                token = first.call("locks", method, **request).token
                for owner in ({}, {"owner": ""}):
                    self.assertEqual(session.call("locks", method, **request, **owner).outcome,
                                     (409, "busy"))
                self.assertEqual(first.call("locks", method, **request).token, token)

    def test_a_second_call_of_a_session_gets_the_lock_after_the_first(self):
        session = self.api.session()
        token = session.acquire(self.lock).token
        waiting = session.start_acquire(self.lock)
        self.addCleanup(waiting.close)
        wait_until(lambda: len(self.api.claims(self.lock)) == 2, "the second claim")
        held = {"path": self.lock, "token": token}
        own_id = session.post("/sessions/keepalive").json["id"]
        self.assertIn("needs the field owner",
                      session.call("locks", "transfer", **held, session=own_id).json["detail"])
        session.call("locks", "release", **held).ok()
        self.assertGreater(int(Api.finish(waiting).token), int(token))

    def test_unlimited_wait_keeps_its_place_across_connections(self):
        holder, waiter = self.api.session(), self.api.session().with_key("k")
        token = holder.acquire(self.lock).token
        request = {"locks": [{"path": self.lock}], "owner": "first", "wait_ms": -1}
        replaced = waiter.start("POST", "/recipes/locks/acquire", request)
        wait_until(lambda: len(self.api.claims(self.lock)) == 2, "the first waiter's claim")
        later = self.api.session().start("POST", "/recipes/locks/acquire",
                                         {**request, "wait_ms": 3_600_000})
        self.addCleanup(later.close)
        renewed = waiter.start("POST", "/recipes/locks/acquire", request)
        wait_until(lambda: self.fact("native", "recipe_calls") == "3", "three attempts")
        replaced.close()
        wait_until(lambda: self.fact("native", "recipe_calls") == "2", "the end of one attempt")
        holder.call("locks", "release", path=self.lock, token=token).ok()
        Api.finish(renewed).ok()

    def test_end_of_a_session_frees_its_lock_and_ends_its_wait(self):
        holder, _, waiter, waiting = self.queue_behind_a_holder()
        waiter.delete("/sessions").ok()
        self.assertEqual(Api.finish(waiting).outcome, (410, "session_expired"))
        holder.delete("/sessions").ok()
        self.api.session().acquire(self.lock).ok()

    def test_disconnect_cancels_a_wait(self):
        _, _, waiter, waiting = self.queue_behind_a_holder()
        waiting.close()
        wait_until(lambda: len(self.api.claims(self.lock)) == 1, "the end of the claim", 10)
        waiter.post("/sessions/keepalive").ok()
        self.wait_until_idle()

    def test_connection_is_reused_after_a_wait(self):
        holder, token, _, waiting = self.queue_behind_a_holder()
        waiting.sock.sendall(b"GET /v1/tree/?stat HTTP/1.1\r\nHost: localhost\r\nX-Padding: "
                             + b"x" * 1000 + b"\r\nConnection: close\r\n\r\n")
        holder.call("locks", "release", path=self.lock, token=token).ok()
        with waiting.sock.makefile("rb") as answers:
            self.assertEqual(re.findall(rb"HTTP/1.1 (\d+) ", answers.read()), [b"200", b"200"])

    def test_holder_learns_of_a_loss(self):
        holder = self.api.session()
        held = holder.acquire(self.lock).ok().json["locks"][0]
        waiting = holder.start("POST", "/recipes/locks/await_revoke",
                               {"path": self.lock, "token": held["token"], "wait_ms": 25_000})
        wait_until(lambda: self.fact("native", "recipe_calls") == "1", "the waiting call")
        self.api.call("locks", "revoke", path=self.lock, token=held["token"], force=True).ok()
        self.assertEqual(Api.finish(waiting).outcome, (409, "not_held"))

    def test_stop_does_not_wait_for_a_long_poll(self):
        self.queue_behind_a_holder()
        self.assertEqual(self.server.stop(), 0)
        self.server.start()
        wait_until(self.api.serves, "the restarted server")

    def test_invalid_calls(self):
        session = self.api.session()
        for response, outcome in (
                (self.api.call("nothing", "acquire"), (404, "unknown_recipe")),
                (self.api.call("locks", "aquire"), (404, "unknown_method")),
                (self.api.get("/recipes/locks/claims"), (405, "method_not_allowed")),
                (self.api.post("/recipes/locks/claims", "{}"), (415, "unsupported_media_type")),
                (self.api.call("locks", "claims", pth="/"), (400, "unknown_field")),
                (self.api.acquire(self.lock), (400, "session_required")),
                (session.acquire("/elsewhere"), (400, "bad_path")),
                (self.api.call("locks", "observe", path=self.lock, wait_ms=300_001),
                 (400, "invalid_value")),
                (session.call("queues", "take", queue="q", wait_ms=-1), (400, "invalid_value")),
                (session.with_key("k" * 257).acquire(self.lock), (400, "bad_request"))):
            with self.subTest(outcome=outcome):
                self.assertEqual(response.outcome, outcome)

    def test_a_type_chooses_the_component(self):
        def typed(name):
            return self.api.with_headers({"Troupe-Recipe-Type": f"recipe.{name}"})

        typed("queue").call("renamed", "put", queue="typed", data="x").ok()
        self.assertEqual(self.api.call("queues", "stats", queue="typed").ok().json["ready"], 1)
        meetings = {"component": "meetings", "type": "recipe.barrier", "mount": "/meetings"}
        for target in ("barriers", "locks", "barriers?path=/meetings/a"):
            self.assertEqual(typed("barrier").get(f"/recipes/{target}").ok().json, meetings)
        self.assertEqual(typed("barrier").get("/recipes/barriers?path=/meetingsx/a").outcome,
                         (400, "bad_path"))
        self.assertEqual(typed("none").get("/recipes/meetings").ok().json, meetings)
        self.assertEqual(typed("none").call("none", "put").outcome, (404, "unknown_recipe"))

    def test_a_nack_backs_off_unless_it_has_a_delay(self):
        for index, (delay, waits) in enumerate((({}, True), ({"delay_ms": -1}, True),
                                                ({"delay_ms": 0}, False))):
            def call(method, queue=f"nack-{index}", **parameters):
                return self.api.call("queues", method, queue=queue, **parameters).ok().json

            call("put", data="x")
            for _ in range(8):  # The eighth delivery backs off for two minutes.
                message, = call("take")["messages"]
                last = message["deliveries"] == 8
                call("nack", receipt=message["receipt"], **(delay if last else {"delay_ms": 0}))
            self.assertEqual(call("stats")["delayed"], int(waits), delay)

    def test_acls_apply_to_calls(self):
        ann = self.api.as_user("ann:secret")
        ann.txn({"op": "create", "path": "/troupe", "if_absent": True},
                {"op": "create", "path": "/troupe/locks", "if_absent": True},
                {"op": "create", "path": self.lock,
                 "acl": [{"scheme": "auth", "id": "", "permissions": "cdrwa"}]}).ok()
        session = self.api.session()
        self.assertEqual(session.acquire(self.lock).outcome, (401, "no_auth"))
        session.as_user("ann:secret").acquire(self.lock).ok()

    def test_key_makes_a_call_without_a_session_happen_once(self):
        self.api.call("tasks", "define_job",
                      job={"name": "once", "tasks": [{"name": "a", "labels": ["none"]}]}).ok()
        started = [self.api.with_key(key).call("tasks", "start_run", job="once", key="k").ok()
                   .json["started"] for key in ("first", "first", "second")]
        self.assertEqual(started, [True, True, False])

    def test_worker_runs_a_task(self):
        job = {"name": "greet", "tasks": [{"name": "say", "payload": "hello"}]}
        self.api.call("tasks", "define_job", job=job).ok()
        worker = self.api.session()
        worker.call("tasks", "register", worker="w1", jobs=["*"], slots=1).ok()
        polling = worker.start("POST", "/recipes/tasks/poll", {"worker": "w1", "wait_ms": 25_000})
        run = self.api.call("tasks", "start_run", job="greet", key="k").ok().json["run"]
        [task] = Api.finish(polling).ok().json["assignments"]
        self.assertEqual(task["payload"], "hello")
        report = {**{key: task[key] for key in ("name", "attempt", "fence")},
                  "state": "succeeded", "output": "HELLO"}
        self.assertEqual(worker.call("tasks", "report", worker="w1", reports=[report]).json,
                         {"replies": ["accepted"], "next": []})
        done = self.api.call("tasks", "describe_task", job="greet", run=run, task="say")
        self.assertEqual(done.ok().json["result"], "HELLO")

    def test_call_without_a_token_has_a_temporary_session(self):
        def join(api, member):
            return api.call("meetings", "join", group="g", member=member)

        self.assertEqual(join(self.api.session(), "stays").ok().json, {"size": 1})
        self.assertEqual(join(self.api, "visits").ok().json, {"size": 2})
        wait_until(lambda: self.api.get("/tree/meetings/g?children").json["children"] == ["stays"],
                   "the end of the temporary session", 8)
        keyed = self.api.with_key("k")
        first = join(keyed, "x").ok().json
        join(self.api.session(), "later").ok()
        self.assertEqual(join(keyed, "x").ok().json, first)

    def test_listing_and_openapi_cover_every_method(self):
        recipes = self.api.get("/recipes").ok().json["recipes"]
        self.assertLessEqual({"locks": "/troupe/locks", "tasks": "/troupe/tasks",
                              "meetings": "/meetings"}.items(),
                             {one["component"]: one["mount"] for one in recipes}.items())
        document = self.api.get("/openapi.json").ok().json
        calls = {f"/v1/recipes/{one['component']}/{method['name']}"
                 for one in recipes for method in one["methods"]}
        self.assertIn("/v1/recipes/meetings/meet", calls)
        self.assertEqual(set(document["paths"]) - calls,
                         {"/v1/tree/{path}", "/v1/txn", "/v1/watch/{path}", "/v1/sessions",
                          "/v1/sessions/keepalive", "/v1/recipes", "/v1/openapi.json",
                          "/v1/sessions/{id}", "/v1/sessions/ended", "/v1/members",
                          "/v1/members/reports", "/v1/quarantines", "/v1/quarantines/resume",
                          "/v1/members/transfer-leader", "/v1/identity", "/v1/top", "/v1/quotas",
                          "/v1/members/top", "/v1/du/{path}", "/v1/recipes/{component}",
                          "/v1/auth", "/v1/auth/explain", "/v1/users", "/v1/users/{user}",
                          "/v1/users/{user}/remove-identities", "/v1/users/{user}/roles/{role}",
                          "/v1/users/{user}/tokens", "/v1/tokens/{token}", "/v1/roles",
                          "/v1/roles/{role}", "/v1/roles/{role}/grant", "/v1/roles/{role}/revoke"})
        self.assertLess(calls, set(document["paths"]))
        for call, header in (("tasks/start_run", "Troupe-Task"),
                             ("locks/acquire", "Troupe-Recipe-Type")):
            parameters = document["paths"][f"/v1/recipes/{call}"]["post"]["parameters"]
            self.assertIn(header, [each["name"] for each in parameters])
        for kind, name in re.findall(r'"#/components/(\w+)/([^"]+)"', json.dumps(document)):
            self.assertIn(name, document["components"][kind])
        self.assertEqual(set(document["components"]["schemas"]["Stat"]["properties"]),
                         set(self.api.get("/tree/?stat").json))


if __name__ == "__main__":
    main()
