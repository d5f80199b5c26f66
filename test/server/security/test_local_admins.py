#!/usr/bin/python3
"""Loopback privileges depend on the user that owns the client's socket."""

import contextlib
import http.client
import os
import pathlib
import pwd
import signal
import ssl
import subprocess
import tempfile
import unittest

from support import pki, programs, servers
from support.access import Access, closed_server
from support.api import DEADLINE_S, Api
from support.case import main
from support.ensemble import Ensemble
from support.ports import free_port
from support.secure import environment
from support.servers import wait_until

USER = "nobody"
JOB = b"name: nightly\ntasks:\n  - { name: dump, command: 'true' }\n"
IPV6 = pathlib.Path("/proc/net/if_inet6")


@contextlib.contextmanager
def as_other_user():
    os.seteuid(pwd.getpwnam(USER).pw_uid)
    try:
        yield
    finally:
        os.seteuid(0)


def with_local_admins(deployment, users):
    return deployment.replace("\nnode:\n", f"\nnode:\n  local_admins: [{users}]\n")


def other_users_command(*words):
    """The capability lets USER reach the program wherever the checkout is."""
    return ["setpriv", f"--reuid={USER}", "--inh-caps=+dac_read_search",
            "--ambient-caps=+dac_read_search", servers.troupe_program(), *words]


def run_as_other_user(access, *words, member=1, token="", stdin=b""):
    return subprocess.run(other_users_command(*words), input=stdin, capture_output=True,
                          env=environment(access.variables(token, member)), timeout=DEADLINE_S,
                          check=False)


class OtherUsersApi(Api):
    """Connects with sockets that USER owns."""

    def connect(self):
        connection = super().connect()
        with as_other_user():
            connection.connect()
        return connection


@unittest.skipUnless(os.geteuid() == 0, "only root can act as another user")
class LocalAdmins(unittest.TestCase):

    def start(self, options=None, config=None):
        self.server, access = self.enterContext(closed_server(options, False, config))
        self.root = access.api()
        self.other = OtherUsersApi(self.root.port)
        return access

    def open_session(self):
        return self.root.post("/sessions", {"timeout_ms": 40_000}).ok().json

    def expect_refusal(self, response):
        self.assertEqual(response.status, 401, response.body[:200])
        self.assertIn(b"local_admins", response.body)
        self.assertIn(f"user id {pwd.getpwnam(USER).pw_uid}".encode(), response.body)

    @programs.needs("nginx")
    def test_nginx_with_http_1_1_and_no_forwarding_header_gives_no_privilege(self):
        self.start()
        proxy = Api(free_port())
        programs.start_nginx(self, proxy.port, f"""
            server {{
                listen 127.0.0.1:{proxy.port};
                location / {{
                    proxy_pass http://127.0.0.1:{self.root.port};
                    proxy_http_version 1.1;
                    proxy_set_header Connection "";
                }}
            }}""", USER)
        own, victim = self.open_session(), self.open_session()
        proof = {"Troupe-Session": own["token"]}
        for response in (proxy.page("/commands/snapshot"), proxy.post("/users/eve", {}),
                         proxy.get(f"/sessions/{victim['id']}"),
                         proxy.delete(f"/sessions/{victim['id']}", proof),
                         proxy.post("/quarantines/resume", {"name": "queues"})):
            self.expect_refusal(response)
        self.assertFalse(proxy.get("/sessions").ok().json["privileged"])
        proxy.put("/tree/data").ok()
        proxy.delete(f"/sessions/{own['id']}", proof).ok()
        self.assertEqual(self.root.get(f"/sessions/{own['id']}").status, 404)
        self.root.get(f"/sessions/{victim['id']}").ok()
        self.root.page("/commands/snapshot").ok()

    def test_a_reload_applies_the_option_and_acls_keep_the_address(self):
        config = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "troupe.yaml")
        original = (servers.ROOT / "configs/single.yaml").read_text("utf-8")
        config.write_text(original)
        access = self.start(config=config)
        self.root.txn({"op": "create", "path": "/local", "acl": [
            {"scheme": "ip", "id": "127.0.0.1", "permissions": "r"}]}).ok()
        self.other.get("/tree/local").ok()
        for users, status in (("", 401), (f"no-such-user, {USER}", 200), ("1", 401),
                              (pwd.getpwnam(USER).pw_uid, 200)):
            config.write_text(with_local_admins(original, users))
            access.troupe("reload")
            wait_until(lambda: self.other.get("/users").status == status, f"status {status}")
        self.assertRegex(self.server.log(), "deployment_warning.*no-such-user")

    def test_an_administrator_with_a_loopback_address_needs_the_socket_too(self):
        access = self.start()
        access.add_user("local", "admin /", identities=["ip:127.0.0.1"])
        access.troupe("auth", "enable")
        for path in ("/v1/tree/", "/v1/users", "/status", "/commands/snapshot"):
            self.expect_refusal(self.other.page(path))
            self.root.page(path).ok()
        self.assertNotEqual(run_as_other_user(access, "get", "/").returncode, 0)
        access.troupe("get", "/")

    def test_the_native_port_refuses_another_user(self):
        access = self.start()
        victim = self.open_session()
        for words in (["backup", "save", "-"], ["user", "add", "eve"], ["reload"], ["du", "/"],
                      ["undo", "/app", "--to", "0s"], ["sessions", "close", victim["id"]]):
            with self.subTest(words):
                refused = run_as_other_user(access, *map(str, words))
                self.assertNotEqual(refused.returncode, 0)
                self.assertEqual(refused.stdout, b"")
                self.assertIn(b"node.local_admins", refused.stderr)
        self.root.get(f"/sessions/{victim['id']}").ok()
        self.assertEqual(run_as_other_user(access, "create", "/data").returncode, 0)

    def test_a_native_connection_loses_its_privileges_at_a_reload(self):
        config = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "troupe.yaml")
        original = (servers.ROOT / "configs/single.yaml").read_text("utf-8")
        config.write_text(with_local_admins(original, USER))
        access = self.start(config=config)
        output = config.with_name("output")
        shell = self.enterContext(subprocess.Popen(
            other_users_command("shell", "--keep-going"), env=environment(access.variables()),
            text=True, stdin=subprocess.PIPE, stdout=self.enterContext(output.open("w")),
            stderr=subprocess.STDOUT))
        self.addCleanup(shell.kill)
        print("user add early", file=shell.stdin, flush=True)
        wait_until(lambda: self.root.get("/users/early").status == 200, "the first user")
        config.write_text(original)
        self.assertIn("node.local_admins", access.troupe("reload").stdout)

        def is_refused():
            if "node.local_admins" in output.read_text():
                return True
            print("user list", file=shell.stdin, flush=True)
            return False
        wait_until(is_refused, "a refusal in the same shell")

    def test_a_follower_marks_the_calls_that_may_store_a_command(self):
        ensemble = Ensemble()
        self.addCleanup(ensemble.remove)
        ensemble.start_all()
        access = Access({number: (member.native_port, member.http_port)
                         for number, member in ensemble.members.items()})
        for member in ensemble.members:
            job = JOB.replace(b"nightly", b"job-%d" % member)
            refused = run_as_other_user(access, "tasks", "define", "-", member=member, stdin=job)
            self.assertIn(b"node.local_admins", refused.stderr)
            access.troupe("tasks", "define", "-", member=member, stdin=job.decode())
        token = access.add_user("ops", "admin /troupe/tasks/jobs/nightly")
        granted = run_as_other_user(access, "tasks", "define", "-", token=token, stdin=JOB)
        self.assertEqual(granted.returncode, 0, granted.stderr)

    def test_a_closed_socket_does_not_count_as_roots(self):
        self.start()
        session = self.open_session()

        def refusals():
            return self.root.page("/metrics").body.count(b'status="4xx"} 1')
        self.server.process.send_signal(signal.SIGSTOP)
        try:
            self.other.start("DELETE", f"/sessions/{session['id']}").close()
        finally:
            self.server.process.send_signal(signal.SIGCONT)
        wait_until(refusals, "the refusal")
        self.root.get(f"/sessions/{session['id']}").ok()

    @unittest.skipUnless(IPV6.exists() and IPV6.read_text(), "loopback has no IPv6 address")
    def test_the_owner_is_found_with_tls_and_both_address_families(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        authority = pki.Authority(folder, "ca")
        keys, port = authority.issue("server"), free_port()
        options = {"http.listen": f"[::]:{port}", "http.tls": "optional",
                   "http.tls_certificate": str(keys.pem), "http.tls_key": str(keys.key_file)}
        context = ssl.create_default_context(cafile=authority.pem)
        context.check_hostname = False
        with servers.Troupe(servers.troupe_config("single.yaml"),
                            {"native.listen": "127.0.0.1:0", **options}):
            wait_until(Api(port).serves, "the HTTP API")
            for host in ("127.0.0.1", "::1", "::ffff:127.0.0.1"):
                for user, status in ((contextlib.nullcontext, 200), (as_other_user, 401)):
                    connection = http.client.HTTPSConnection(host, port, timeout=DEADLINE_S,
                                                             context=context)
                    with user():
                        connection.connect()
                    connection.request("GET", "/v1/users")
                    self.assertEqual(Api.finish(connection).status, status, host)


if __name__ == "__main__":
    main()
