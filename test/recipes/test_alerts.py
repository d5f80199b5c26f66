#!/usr/bin/python3
"""Trouble reaches a person: the trigger recipe's findings, and one bad day of a small site."""

import json
import subprocess

from support import isolation, programs, servers
from support.browser import shared_browser
from support.case import main
from support.pki import Authority
from support.receiver_case import ReceiverCase, failing_job
from support.secure import environment, run_troupe
from support.servers import wait_until
from support.webhooks import Receiver

HOSTS = ("127.0.0.1", "127.0.0.2", "127.0.0.3")
CRONTAB = """CRON_TZ=UTC
TROUPE_RECEIVER=billing
@yearly /usr/bin/python3 -c 'raise KeyError("no such " + "invoice")'
"""


class Findings(ReceiverCase):

    def test_paused_and_failing_rules_are_named_until_they_work(self):
        self.start(receivers={"billing": {"url_file": self.url_file}})
        token, job_file = self.token(), self.file("job.yaml", json.dumps(failing_job()))
        self.troupe("tasks", "apply", job_file, token=token)
        self.troupe("token", "revoke", token)
        self.receiver.answer = lambda event: 500
        self.troupe("trigger", "define", "hook", "/a", "--receiver", "billing", "--max-attempts", 0)
        self.troupe("create", "/a")
        self.assertIn("hook", self.wait_for_finding("keeps failing"))
        self.assertRegex(self.wait_for_finding("is paused"), "billing-etl .*revoked")
        self.receiver.answer = lambda event: 200
        self.troupe("trigger", "resume", "hook")
        self.troupe("tasks", "apply", job_file, token=self.token())
        wait_until(lambda: "[recipe]" not in self.troupe("doctor", code=None).stdout, "their end",
                   poll_s=0.5)
        self.assertNotIn("billing-etl", self.troupe("trigger", "list").stdout)


@programs.needs("tinyproxy")
class SmallSite(ReceiverCase):
    """Three members from `troupe init`, whose chat is behind a proxy."""

    def setUp(self):
        try:
            isolation.enter_network_namespace()  # The members have the default ports.
        except OSError as error:
            self.skipTest(f"cannot create a network namespace: {error.strerror}")
        super().setUp()
        self.browser = shared_browser()
        authority = Authority(self.folder, "chat-ca")
        self.chat = Receiver(authority.issue("chat"))
        self.addCleanup(self.chat.close)
        proxy, self.proxy_log = programs.start_proxy(self, self.chat.server_port)
        channel = {"url_file": self.file("chat.url", self.chat.url), "format": "slack"}
        options = json.dumps({"receivers": {"ops": channel, "billing": channel}, "proxy": proxy,
                              "findings_to": "ops", "webhook_ca_file": str(authority.pem)})
        self.site, self.members = self.folder / "site", {}
        run_troupe("init", self.site, "--members", ",".join(HOSTS))
        for host in HOSTS:
            file = self.site / host / "troupe.yaml"
            file.write_text(file.read_text().replace("webhook_hosts: []", options[1:-1]))
            self.members[host] = self.background("run", file)

    def background(self, *words, variables=None):
        process = self.enterContext(subprocess.Popen(
            [servers.troupe_program(), *words], env=environment(variables), cwd=self.folder,
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        self.addCleanup(process.terminate)
        return process

    def troupe(self, *words, login=None, **options):
        return run_troupe("--timeout", "20", *words, **options,
                          variables=login or {"TROUPE_SECURITY_DIR": self.site / "admin"})

    def new_login(self):
        return {"TROUPE_SERVER": ",".join(f"{host}:2190" for host in HOSTS),
                "TROUPE_TLS_CA": self.site / "ca.pem", "TROUPE_AUTH_TOKEN": self.token()}

    def messages(self, *parts):
        """Returns the ids of the messages with all `parts`. A new leader may repeat one."""
        return {post.headers["Idempotency-Key"] for post in self.chat.posts
                if all(part in post.event["text"] for part in parts)}

    def expect(self, *parts):
        try:
            wait_until(lambda: self.messages(*parts), f"a message with {parts}", 240, 0.5)
        except AssertionError as error:
            error.add_note("\n".join(post.event["text"] for post in self.chat.posts))
            raise

    def test_each_cause_reaches_the_chat_and_a_followers_console(self):
        wait_until(lambda: not self.troupe("trigger", "test-receiver", "ops", code=None).returncode,
                   "the ensemble", 60, 0.5)
        self.troupe("member", "transfer-leader", "3")
        self.troupe("auth", "apply", "-", stdin="teams: { billing: {} }")
        old, team = self.new_login(), self.new_login()
        plan = self.troupe("--json", "tasks", "apply", "--crontab", self.file("crontab", CRONTAB),
                           login=old)
        job = json.loads(plan.stdout)["changes"][0]["job"]
        self.assertIn(job, self.troupe("token", "revoke", old["TROUPE_AUTH_TOKEN"],
                                       "--keep-rules").stderr)

        worker = self.background("worker", "--shell", "--name", "billing-1", variables=team)
        self.troupe("tasks", "run", job, login=team)
        self.expect(f"Job {job} failed", "KeyError: 'no such invoice'")
        worker.terminate()
        worker.wait()
        self.troupe("tasks", "run", job, login=team)
        self.expect("Problem", "failed", job)

        dead, member = HOSTS[2], "member 3"
        self.members[dead].kill()
        self.expect("Problem", member)
        self.expect("Problem", "no worker", job)
        self.assertEqual(len(self.messages("Problem", "failed", job)), 1)
        self.assertEqual(self.messages("Resolved", job) | self.messages("paused"), set())
        self.assertGreaterEqual(self.proxy_log.read_text().count(f"CONNECT {self.chat.host}"), 5)

        self.troupe("member", "transfer-leader", "2")
        driver = self.browser.driver
        driver.execute_cdp_cmd("Security.setIgnoreCertificateErrors", {"ignore": True})
        driver.execute_cdp_cmd("Network.enable", {})
        driver.execute_cdp_cmd("Network.setExtraHTTPHeaders", {
            "headers": {"Authorization": f"Bearer {team['TROUPE_AUTH_TOKEN']}"}})
        driver.get(f"https://{HOSTS[0]}:2180/ui/")
        self.browser.see("scheduler_runs_failed", "no worker", job, member.capitalize())
        self.browser.screenshot("alerts-follower")

        self.background("run", self.site / dead / "troupe.yaml")
        self.expect("Resolved", member)


if __name__ == "__main__":
    main()
