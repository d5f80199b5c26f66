#!/usr/bin/python3
"""ACLs protect the objects of recipes while access control is off."""

import contextlib
import http.client
import json
import pathlib
import tempfile
import unittest

from kazoo.exceptions import NoAuthError
from kazoo.security import OPEN_ACL_UNSAFE, make_digest_acl

from support import servers
from support.api import DEADLINE_S
from support.case import main
from support.pki import Authority
from support.ports import free_port
from support.recipe_access import RecipeAccessCase
from support.secure import exchange, run_troupe
from support.servers import wait_until
from support.webhooks import Receiver

ANN, BOB = "ann:secret", "bob:secret"
ANN_ONLY, BOB_ONLY = ([make_digest_acl(name, "secret", all=True)] for name in ("ann", "bob"))


class ClosedCase(RecipeAccessCase):
    options = {"audit.writes": "true"}

    def setUp(self):
        super().setUp()
        self.ann, self.bob = self.anonymous.as_user(ANN), self.anonymous.as_user(BOB)
        self.ann_zk, self.bob_zk = self.kazoo(ANN), self.kazoo(BOB)


class Objects(ClosedCase):

    def test_a_job_has_its_own_acl(self):
        self.define_job(self.ann, "payroll").ok()
        self.ann_zk.set_acls("/troupe/tasks/jobs/payroll", ANN_ONLY)
        run = self.start_job(self.ann, "payroll").ok().json["run"]
        self.assertIn("write on /troupe/tasks/jobs/payroll",
                      self.assert_denied(self.define_job(self.bob, "payroll", "id")))
        self.assert_denied(self.start_job(self.bob, "payroll", "2"))
        self.assert_denied(self.bob.call("tasks", "control", action="delete_job", job="payroll"))
        self.assert_denied(self.bob.call("tasks", "describe_run", job="payroll", run=run))
        self.assert_denied(self.define_job(self.bob, "follower", follows=["payroll"]))
        self.assert_denied(self.bob.call("triggers", "define", name="r", path="/a", job="payroll"))
        self.assertRaises(NoAuthError, self.bob_zk.create, "/troupe/tasks/events/payroll/x")
        self.assertRaises(NoAuthError, self.bob_zk.set_acls, "/troupe/tasks/runs/payroll", BOB_ONLY)
        for method in ("list_jobs", "list_runs"):
            self.assertNotIn(b"payroll", self.bob.call("tasks", method).ok().body)
            self.assertIn(b"payroll", self.ann.call("tasks", method).ok().body)
        self.ann_zk.create("/troupe/tasks/events/payroll/x")
        self.define_job(self.bob, "own").ok()

    def test_a_worker_takes_only_the_jobs_that_it_names(self):
        for job in ("foreign", "mine-a", "exact"):
            self.define_job(self.ann, job, f"echo {job}").ok()
            self.start_job(self.ann, job).ok()

        def state(job):
            task = self.ann.call("tasks", "describe_task", job=job, run="k-1", task="a")
            return task.ok().json["state"]
        with self.access.background("worker", "--shell", "--slots", "3", "--job", "mine-*,exact"):
            wait_until(lambda: state("mine-a") == state("exact") == "succeeded", "the named jobs")
            self.assertEqual(state("foreign"), "ready")
            wait_until(lambda: "no worker may take this job"
                       in self.access.troupe("tasks", "waiting").stdout, "the reason")
        self.access.troupe("worker", "--shell", "--job", "", code=2)

    def test_a_deleted_key_keeps_its_acl(self):
        path = "/troupe/config/password"
        self.ann.call("config", "set", key="password", data="secret").ok()
        self.ann_zk.set_acls(path, ANN_ONLY)
        self.bob_zk.delete(path)
        for attempt in range(3):
            self.assert_denied(self.bob.call("config", "get", key="password", revision=1))
            self.assert_denied(self.bob.call("config", "rollback", key="password", revision=1))
            # Neither the mount's ACL nor that of a later znode replaces the deleted one.
            self.bob_zk.set_acls("/troupe/config", BOB_ONLY)
            self.bob.call("config", "set", key="password", data=f"bob's {attempt}").ok()
            self.bob.call("config", "delete", key="password").ok()
        self.bob_zk.set_acls("/troupe/config", OPEN_ACL_UNSAFE)
        first = self.ann.call("config", "get", key="password", revision=1)
        self.assertEqual(first.ok().json["data"], "secret")
        self.assert_denied(self.ann.call("config", "get", key="password", revision=3))

    def register(self, service, address):
        self.ann.call("services", "register", service=service, address=address, port=80,
                      id=address, ttl_ms=600_000).ok()

    def test_the_page_of_a_closed_service_is_for_its_owner(self):
        self.register("closed", "10.0.0.1")
        self.ann_zk.set_acls("/troupe/services/closed", ANN_ONLY)
        for path in ("/troupe/services", "/troupe/services/closed"):
            self.assertIn(b"10.0.0.1", self.page(self.ann, path).ok().body)
            self.assertNotIn(b"10.0.0.1", self.page(self.bob, path).body)
        self.assertEqual(self.page(self.bob, "/troupe/services/closed").status, 403)

    def test_a_closed_instance_is_hidden(self):
        for address in ("10.0.1.1", "10.0.1.2"):
            self.register("web", address)
        self.ann_zk.set_acls("/troupe/services/web/10.0.1.1", ANN_ONLY)

        def picks(caller):
            return {caller.call("services", "pick", service="web").json["id"] for _ in range(4)}
        self.assertEqual(picks(self.bob), {"10.0.1.2"})
        self.assertEqual(picks(self.ann), {"10.0.1.1", "10.0.1.2"})
        for response in (self.bob.call("services", "list", service="web"),
                         self.page(self.bob, "/troupe/services/web")):
            self.assertIn(b"10.0.1.2", response.ok().body)
            self.assertNotIn(b"10.0.1.1", response.body)

    def test_the_audit_log_names_the_object(self):
        self.ann.call("queues", "put", queue="invoices", data="x").ok()
        self.ann.call("queues", "stats", queue="missing")
        self.define_job(self.ann, "audited").ok()
        self.ann.session().acquire("/troupe/locks/audited").ok()
        self.audited(operation="put", outcome="ok", path="/troupe/queues/invoices")
        self.audited(operation="stats", outcome="failed", path="/troupe/queues/missing")
        self.audited(operation="define_job", outcome="ok", path="/troupe/tasks/jobs/audited")
        self.audited(operation="acquire", outcome="ok", path="/troupe/locks/audited")


class ClosedQueueMount(ClosedCase):
    options = {}

    def setUp(self):
        super().setUp()
        self.ann_zk.ensure_path("/troupe/queues")
        self.ann_zk.set_acls("/troupe/queues", ANN_ONLY)

    def test_a_message_from_kazoo_gets_the_acl_of_the_mount(self):
        self.ann_zk.LockingQueue("/troupe/queues/mail").put(b"secret")
        entries = "/troupe/queues/mail/entries"
        entry = f"{entries}/{self.ann_zk.get_children(entries)[0]}"
        self.assertEqual(self.ann_zk.get_acls(entry)[0], ANN_ONLY)
        self.assertRaises(NoAuthError, self.bob_zk.get, entry)
        self.assertRaises(NoAuthError, self.bob_zk.set, entry, b"forged")
        self.assert_denied(self.bob.call("queues", "take", queue="mail"))
        self.assertEqual(self.ann_zk.LockingQueue("/troupe/queues/mail").get(DEADLINE_S), b"secret")
        # Outside a mount, ZooKeeper's rule holds.
        self.ann_zk.create("/closed", acl=ANN_ONLY)
        self.assertEqual(self.bob_zk.get(self.ann_zk.create("/closed/open", b"x"))[0], b"x")

    def test_the_doctor_reports_an_open_message(self):
        self.ann.call("queues", "put", queue="old", data="x").ok()
        entries = "/troupe/queues/old/entries"
        entry = f"{entries}/{self.ann_zk.get_children(entries)[0]}"
        self.ann_zk.set_acls(entry, OPEN_ACL_UNSAFE)

        def findings():
            report = json.loads(self.access.troupe("--json", "doctor", code=None).stdout)
            return [found for found in report["findings"] if found["check"] == "open_acl"]
        self.assertIn(entry, wait_until(findings, "the finding", poll_s=0.5)[0]["message"])

    def test_a_list_shows_the_queues_that_name_the_caller(self):
        self.assert_denied(self.bob.call("queues", "list"))
        for name in ("ann", "bob"):
            self.ann.call("queues", "put", queue=name, data="x").ok()
        self.ann_zk.set_acls("/troupe/queues/bob", ANN_ONLY + BOB_ONLY)
        listed = self.bob.call("queues", "list").ok().json["queues"]
        self.assertEqual([queue["queue"] for queue in listed], ["bob"])
        self.assertEqual(self.bob.call("queues", "list", after="bob").ok().json["queues"], [])

    def test_the_definition_of_a_rule_is_always_audited(self):
        self.ann.call("triggers", "define", name="hook", path="/a", webhook=self.receiver.url).ok()
        self.audited(operation="define", outcome="ok", path="/troupe/triggers/hook")
        self.assertEqual(self.bob.call("triggers", "describe", name="hook").json["owner"],
                         "digest:ann")


TLS_DEPLOYMENT = """troupe: 1
node: { id: 1, data_dir: . }
plugins: [ trigger ]
x-tls: &tls { tls: required, tls_certificate: server.pem, tls_key: server.key, tls_ca: ca.pem }
components:
  log: { type: storage.memory }
  tree: { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions: { type: session.replicated }
  native: { <<: *tls, type: gateway.rpc, tls_crl: native.crl }
  http: { <<: *tls, type: gateway.http, api: true, tls_crl: http.crl }
  local: { type: gateway.local }
  triggers: { type: recipe.trigger, mount: /troupe/triggers }
"""


class RevokedCertificates(unittest.TestCase):

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.ca = Authority(self.folder, "ca")
        self.ca.issue("server")
        self.ports = {"native": free_port(), "http": free_port()}
        for name in self.ports:
            (self.folder / f"{name}.crl").write_bytes(self.ca.crl())
        (self.folder / "troupe.yaml").write_text(TLS_DEPLOYMENT)
        self.receiver = Receiver()
        self.addCleanup(self.receiver.close)
        server = servers.TlsDeployment("troupe.yaml", folder=self.folder)
        server.options = {"triggers.webhook_hosts": self.receiver.host} | {
            f"{name}.listen": f"127.0.0.1:{port}" for name, port in self.ports.items()}
        self.addCleanup(server.stop)
        server.start()
        self.server = server

    def shell(self, credential, *words):
        return run_troupe("--server", f"127.0.0.1:{self.ports['native']}", "--tls-ca", self.ca.pem,
                          "--tls-certificate", credential.pem, "--tls-key", credential.key_file,
                          *words).stdout

    def test_a_rule_ends_with_the_certificate_of_its_owner(self):
        owners = {name: self.ca.issue(name) for name in ("native", "http", "kept")}
        for name in ("native", "kept"):
            self.shell(owners[name], "trigger", "define", name, "/data", "--webhook",
                       self.receiver.url)
        with contextlib.closing(http.client.HTTPSConnection(
                "127.0.0.1", self.ports["http"], timeout=DEADLINE_S,
                context=self.ca.client_context(owners["http"]))) as connection:
            rule = {"name": "http", "path": "/data", "webhook": self.receiver.url}
            self.assertEqual(exchange(connection, "/v1/recipes/triggers/define", rule)[0], 200)
        self.shell(owners["kept"], "create", "/data", "first")
        wait_until(lambda: len(self.receiver.posts) == 3, "the three webhooks")

        for name in self.ports:
            (self.folder / "new.crl").write_bytes(self.ca.crl(owners[name]))
            (self.folder / "new.crl").replace(self.folder / f"{name}.crl")
        wait_until(lambda: self.server.log().count("tls_reloaded") == 2, "the revocations")
        self.shell(owners["kept"], "set", "/data", "second")
        wait_until(lambda: self.server.log().count("trigger_paused") == 2, "the paused rules", 5)
        wait_until(lambda: len(self.receiver.posts) == 4, "the remaining webhook")
        self.assertEqual(self.receiver.posts[-1].event["rule"], "kept")
        self.assertRegex(self.shell(owners["kept"], "trigger", "list"), "x509:CN=native .*revoked")

        renewed = self.ca.issue("renewed", owners["native"].certificate.subject)
        self.shell(renewed, "trigger", "resume", "native")
        wait_until(lambda: self.receiver.posts[-1].event["event"] == "gap", "the resumed rule")


if __name__ == "__main__":
    main()
