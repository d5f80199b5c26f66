#!/usr/bin/python3
"""Named receivers, and rules whose tokens expire, are rotated or are revoked."""

import json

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


if __name__ == "__main__":
    main()
