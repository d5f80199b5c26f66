#!/usr/bin/python3
"""Named receivers, and rules whose tokens expire, are rotated or are revoked."""

import json
import threading
import time
import typing

from support import programs
from support.case import main
from support.pki import Authority
from support.receiver_case import URL_SECRET, ReceiverCase, failing_job
from support.secure import run_troupe
from support.servers import wait_until
from support.webhooks import Receiver

HEADER_SECRET = "T0KEN-in-a-header"
FORMATS = ("json", "slack", "discord", "teams", "google-chat")


class Receivers(ReceiverCase):

    def test_each_chat_gets_its_body_and_output_mentions_no_one(self):
        self.start(receivers={name: {"url_file": self.url_file, "format": name} for name in FORMATS}
                   | {"billing": {"url_file": self.url_file, "format": "slack"}})
        bodies = {}
        for name in FORMATS:
            self.assertEqual(self.troupe("trigger", "test-receiver", name).stdout, "status 204\n")
            bodies[name] = self.next_post().event
        card = bodies["teams"]["attachments"][0]["content"]
        for text in (bodies["json"]["text"], bodies["slack"]["text"], bodies["discord"]["content"],
                     bodies["google-chat"]["text"], card["body"][0]["inlines"][0]["text"]):
            self.assertIn("This is a test", text)
        self.assertEqual(list(bodies["google-chat"]), ["text"])
        self.assertEqual(bodies["discord"]["allowed_mentions"], {"parse": []})
        self.define_job(self.token(), "echo '<!channel> no table'; false")
        self.fail_job()
        self.assertRegex(self.next_post().event["text"],
                         "Job billing-etl failed .*\n&lt;!channel&gt; no table")

    def test_a_refusal_is_explained_without_secrets_and_a_reload_repairs_it(self):
        ops = {"url_file": self.url_file,
               "headers_file": self.file("headers", f"Authorization: Bearer {HEADER_SECRET}\n")}
        self.start(receivers={"ops": ops})
        self.receiver.answer = lambda event: 400
        self.receiver.response_body = f"no_channel: /in/{URL_SECRET} {HEADER_SECRET}".encode()
        self.assertIn("status 400: no_channel: *** ***",
                      self.troupe("trigger", "test-receiver", "ops", code=1).stderr)
        self.assertEqual(self.next_post().headers["Authorization"], f"Bearer {HEADER_SECRET}")
        self.troupe("trigger", "define", "r", "/a", "--receiver", "ops", "--max-attempts", "1")
        self.troupe("create", "/a")
        wait_until(lambda: "no_channel" in self.server.log(), "the dead letter")

        moved = Receiver()
        self.addCleanup(moved.close)
        self.file("url", moved.url + URL_SECRET)
        shown = self.troupe("reload").stdout
        self.troupe("trigger", "redrive", "r")
        wait_until(lambda: moved.posts, "the event at the new URL")
        self.assertIn("no receiver", self.troupe("trigger", "test-receiver", "new", code=1).stderr)
        self.deployment(receivers={"ops": ops, "new": ops})
        shown += self.troupe("reload").stdout + self.troupe("trigger", "show", "r").stdout
        self.troupe("trigger", "test-receiver", "new")
        connection = self.access.api().connect()
        connection.request("GET", "/status", headers=self.access.api().headers)
        status = self.access.api().finish(connection).ok().body.decode()
        self.assertIn("receivers.new.url_file", status)
        self.assertNotIn("T0KEN", shown + status + self.server.log())
        stored = b"".join(file.read_bytes() for file in self.server.log_path.parent.rglob("*")
                          if file.is_file() and file != self.server.log_path)
        self.assertEqual((b"no_channel" in stored, b"T0KEN" in stored), (True, False))

    def test_a_team_uses_its_own_and_the_shared_receivers(self):
        self.start(receivers={name: {"url_file": self.url_file, "shared": name == "ops"}
                              for name in ("billing-chat", "ops", "search")})
        token = self.token()
        for name, code in (("billing-chat", 0), ("ops", 0), ("search", 3), ("absent", 3)):
            self.troupe("trigger", "test-receiver", name, token=token, code=code)
            self.troupe("trigger", "define", "billing", "/billing", "--receiver", name, token=token,
                        code=code)
        self.assertEqual(len(self.receiver.posts), 2)
        self.deployment(receivers={"ops": {"url_file": self.url_file}})
        self.troupe("reload")
        self.assertIn("no shared receiver ops", self.troupe("trigger", "list").stdout)

    def test_check_names_mistakes_and_quotes_no_secret(self):
        url = f"http://{self.receiver.host}/{URL_SECRET}"
        for entry, message in (
                (url, "must be a mapping"), ({"url": url}, "lacks the option url_file"),
                ({"url_file": url}, "names no file"), ({"url_file": "absent"}, "cannot read"),
                ({"url_file": self.file("bad", f"see {url}")}, "no spaces"),
                ({"url_file": self.url_file, "headers_file": self.file("h", HEADER_SECRET)},
                 "line 1 is not a header")):
            errors = run_troupe("check", self.deployment(receivers={"ops": entry}), code=2).stderr
            self.assertIn(message, errors)
            self.assertNotIn("T0KEN", errors)


class Tokens(ReceiverCase):

    def setUp(self):
        super().setUp()
        self.start(receivers={"billing": {"url_file": self.url_file}})
        self.troupe("create", "/billing")

    def define_both(self, token):
        team = self.access.api(token)
        team.call("triggers", "define", name="billing-r", path="/billing", receiver="billing").ok()
        team.call("tasks", "define_job", job=failing_job()).ok()

    def assert_both_work(self):
        self.troupe("set", "/billing", "1")
        self.assertEqual(self.next_post().event["event"], "changed")
        self.fail_job()
        self.assertIn("no such table", self.next_post().event["failed_tasks"][0]["log"])

    def pause(self):
        return json.loads(self.troupe("--json", "trigger", "show", "billing-r").stdout)["paused"]

    def test_rules_outlive_their_token_but_not_its_user(self):
        token = self.token("--expires", "3s")
        self.define_both(token)
        wait_until(lambda: self.access.api(token).get("/tree/billing").status == 401, "the expiry",
                   poll_s=0.2)
        self.assert_both_work()
        self.token()  # It removes the expired token from the list.
        self.assert_both_work()
        self.troupe("user", "revoke", "billing", "billing")
        self.assertIn("user billing lacks", self.pause())
        self.troupe("user", "remove", "billing")
        self.troupe("auth", "apply", "-", stdin="teams: { billing: {} }")
        self.assertIn("revoked", self.pause())

    def test_a_rotation_keeps_the_rules_and_a_revocation_pauses_them(self):
        token = self.token()
        self.define_both(token)
        kept = self.troupe("token", "revoke", token, "--keep-rules").stderr
        self.assertRegex(kept, "billing-r .* now acts.*\n.*on_failure:tasks:billing-etl .* now")
        self.assertEqual(self.access.api(token).get("/tree/billing").status, 401)
        self.assertNotIn("billing", self.troupe("token", "list").stdout)
        self.assert_both_work()

        paused = self.troupe("token", "revoke", token).stderr
        self.assertRegex(paused, "billing-r .* is paused.*\n.*billing-etl .* is paused")
        self.troupe("set", "/billing", "2")
        self.fail_job()
        self.assertEqual(self.receiver.posts, [])
        token = self.token()
        self.define_both(token)
        self.assertCountEqual([self.next_post().event["event"] for _ in range(2)],
                              ["gap", "run_failed"])
        self.access.api().delete(f"/tokens/{token}?keep_rules").ok()
        self.assert_both_work()


class Delivery(ReceiverCase):

    def fire(self, body_format, rules):
        """Fires all rules together. One failed attempt makes a dead letter."""
        self.start(receivers={"ops": {"url_file": self.url_file, "format": body_format}})
        for name in rules:
            self.access.api().call("triggers", "define", name=name, path="/a", receiver="ops",
                                   max_attempts=1).ok()
        self.troupe("create", "/a")

        def done_counts():
            found = [self.access.api().call("triggers", "describe", name=name).ok().json
                     for name in rules]
            if all(status["done"] or status["dead"] for status in found):
                return [status["done"] for status in found]
            return None
        return wait_until(done_counts, "the end of all deliveries", poll_s=0.2)

    def limit_rate(self):
        accepted, lock = {}, threading.Lock()

        def answer(event):
            with lock:
                if accepted and time.monotonic() < max(accepted) + 1:
                    return 429
                accepted[time.monotonic()] = event
                return 200
        self.receiver.answer = answer
        self.receiver.response_headers["Retry-After"] = "1"
        return accepted.values()

    def test_a_chat_gets_a_burst_as_a_summary(self):
        accepted = self.limit_rate()
        self.assertEqual(self.fire("slack", [f"r{number}" for number in range(20)]), [1] * 20)
        self.assertEqual(sum(body["text"].count("/a was created") for body in accepted), 20)
        self.assertLess(len(accepted), 20)

    def test_json_keeps_one_event_in_each_request_under_a_rate_limit(self):
        accepted = self.limit_rate()
        self.assertEqual(self.fire("json", "abc"), [1, 1, 1])
        self.assertCountEqual([event["rule"] for event in accepted], "abc")

    def refuse_with_429(self, path: str, wait: int, rules: str) -> None:
        """Defines a rule for each znode /RULE, and lets the first one meet a rate limit."""
        url_file = self.file("discord", f"http://{self.receiver.host}{path}")
        self.start(receivers={"ops": {"url_file": url_file, "format": "discord"}})
        self.receiver.answer = lambda _: 429
        self.receiver.response_headers["Retry-After"] = str(wait)
        self.receiver.response_body = json.dumps(
            {"message": "You are being rate limited.", "retry_after": wait, "global": False}
        ).encode()
        for name in rules:
            self.troupe("trigger", "define", name, f"/{name}", "--receiver", "ops")
        self.troupe("create", f"/{rules[0]}")
        wait_until(lambda: "429" in self.status(rules[0])["last_error"], "the refusal")
        self.receiver.answer = lambda _: 200

    def status(self, rule: str) -> dict[str, typing.Any]:
        return self.access.api().call("triggers", "describe", name=rule).ok().json

    def test_the_url_that_discord_gives_out_has_waits_in_milliseconds(self) -> None:
        self.refuse_with_429("/api/webhooks/1/token", 1500, "a")
        wait_until(lambda: self.status("a")["done"], "the delivery", poll_s=0.2)

    def test_resuming_any_rule_ends_the_pause_of_its_receiver(self) -> None:
        self.refuse_with_429("/api/v10/webhooks/1/token", 1500, "ab")
        self.troupe("create", "/b")
        wait_until(lambda: self.status("b")["pending"], "the event")
        self.assertEqual(len(self.receiver.posts), 1)
        self.troupe("trigger", "resume", "b")
        wait_until(lambda: all(self.status(rule)["done"] for rule in "ab"), "both deliveries",
                   poll_s=0.2)

    def test_an_event_that_spoils_a_summary_fails_alone(self):
        self.receiver.answer = lambda body: 400 if "Rule c" in body["text"] else 200
        self.assertEqual(self.fire("slack", "abcd"), [1, 1, 0, 1])
        self.wait_for_finding("The rule c has 1 dead letter.")

    def test_coloured_output_is_plain_in_the_chat_and_the_log(self):
        self.start(receivers={"billing": {"url_file": self.url_file, "format": "slack"}})
        self.define_job(self.token(), r"printf '\033[1;31mno \302\2330mtable\033[0m' >&2; false")
        self.fail_job()
        self.assertRegex(self.next_post().event["text"], "code 1: no table\nno table\n")
        self.assertNotRegex(self.server.log(), "[\x1b\x9b]")


@programs.needs("tinyproxy")
class Proxy(ReceiverCase):

    def test_http_and_https_pass_a_proxy_with_a_login(self):
        authority = Authority(self.folder, "ca")
        secure, forged, barred = (Receiver(authority.issue(name, host=host)) for name, host in (
            ("secure", "127.0.0.1"), ("forged", "127.0.0.2"), ("barred", "127.0.0.1")))
        receivers = {"plain": {"url_file": self.url_file}}
        for name, receiver in (("secure", secure), ("forged", forged), ("barred", barred)):
            self.addCleanup(receiver.close)
            receivers[name] = {"url_file": self.file(f"{name}.url", receiver.url)}
        receivers["direct"] = {**receivers["barred"], "direct": True}
        proxy, log = programs.start_proxy(self, secure.server_port, forged.server_port)
        self.start(receivers=receivers, proxy=proxy, webhook_ca_file=str(authority.pem))
        for name in ("plain", "secure"):
            self.troupe("trigger", "test-receiver", name)
        self.assertIn("tinyproxy", self.next_post().headers["Via"])
        self.assertIn(f"CONNECT {secure.host}", log.read_text())
        (post,) = secure.posts
        self.assertEqual((post.path, post.headers["Host"], post.headers["Proxy-Authorization"]),
                         ("/hook?key=secret", secure.host, None))
        for name, reason in (("forged", "certificate|mismatch"), ("barred", "proxy.*status 403")):
            self.assertRegex(self.troupe("trigger", "test-receiver", name, code=1).stderr, reason)
        self.assertEqual(forged.posts + barred.posts, [])
        self.troupe("trigger", "test-receiver", "direct")
        self.assertIsNone(barred.posts[0].headers["Proxy-Authorization"])


if __name__ == "__main__":
    main()
