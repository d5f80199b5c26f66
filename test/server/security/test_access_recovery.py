#!/usr/bin/python3
"""configs/secure-ensemble.yaml, the way back in after a lockout, and users in a backup."""

import json
import pathlib
import shutil
import signal
import tempfile
import unittest

from kazoo.client import KazooClient
from support.access import ANONYMOUS, closed_ensemble, closed_server
from support.case import main
from support.ensemble import Ensemble
from support.python_package import troupe
from support.secure import run_troupe
from support.servers import SUPER_DIGEST, SUPER_LOGIN, wait_until

EXIT_REFUSED, EXIT_UNREACHABLE = 3, 4


class SecureEnsemble(unittest.TestCase):

    def setUp(self):
        self.ensemble = Ensemble("secure-ensemble.yaml")
        self.addCleanup(self.ensemble.remove)
        self.keys = pathlib.Path(self.ensemble.folder, "keys")
        run_troupe("init-security", self.keys)
        for number in self.ensemble.members:
            self.ensemble.environment[number] = {"TROUPE_SECURITY_DIR": str(self.keys)}
            self.ensemble.start(number)

    def troupe(self, *words, member=1, token="", code=0):
        """Without a token, the command presents the admin certificate."""
        return run_troupe(*words, code=code, variables={
            "TROUPE_SERVER": f"127.0.0.1:{self.ensemble.native_ports[member]}",
            "TROUPE_SECURITY_DIR": self.keys, "TROUPE_AUTH_TOKEN": token})

    def test_tokens_and_certificates_get_only_their_grants(self):
        self.troupe("--timeout", "30s", "auth", "enable")
        run_troupe("init-security", self.keys, "--issue-client", "ann")
        for words in ("create /shop open", "create /payroll secret", "role grant shop read /shop",
                      "user add ann --identity x509:CN=ann", "user grant ann shop"):
            self.troupe(*words.split())
        token = self.troupe("token", "create", "ann").stdout.strip()
        certificate = ("--tls-certificate", self.keys / "ann.pem",
                       "--tls-key", self.keys / "ann-key.pem")
        for member in self.ensemble.members:
            self.troupe("sync", member=member)
            for flags, login in (((), token), (certificate, "")):
                done = self.troupe(*flags, "get", "/shop", member=member, token=login)
                self.assertEqual((done.stdout, done.stderr), ("open\n", ""))
                denied = self.troupe(*flags, "get", "/payroll", member=member, token=login,
                                     code=EXIT_REFUSED)
                self.assertIn("user ann", denied.stderr)

        ca, member = str(self.keys / "ca.pem"), self.ensemble.members[2]
        native = ("--server", f"127.0.0.1:{member.native_port}", "get", "/shop")
        run_troupe(*native, "--tls-ca", ca, code=EXIT_REFUSED)
        run_troupe(*native, code=EXIT_UNREACHABLE)
        with troupe.connect(f"127.0.0.1:{member.http_port}", tls_ca=ca, token=token) as client:
            self.assertEqual(client.get("/shop").data, b"open")
        kazoo = KazooClient(member.hosts, use_ssl=True, ca=ca,
                            auth_data=[("digest", f"ann:{token}")])
        self.addCleanup(kazoo.close)
        self.addCleanup(kazoo.stop)
        kazoo.start()
        self.assertEqual(kazoo.get("/shop")[0], b"open")
        wait_until(lambda: "/payroll" in (member.data_dir / "audit.log").read_text(), "the audit")


class Lockout(unittest.TestCase):
    """Follows docs/operate/access-control.md, through a follower."""

    def edit_and_reload(self, ensemble, old, new):
        file = ensemble.files[1]
        self.assertIn(old, file.read_text())
        file.write_text(file.read_text().replace(old, new))
        for number, member in ensemble.members.items():
            before = member.log().count(" reloaded")
            ensemble.send(number, signal.SIGUSR1)
            wait_until(lambda: member.log().count(" reloaded") > before, "the reload")

    def test_the_deployment_file_lets_an_administrator_back_in(self):
        ensemble, access = self.enterContext(closed_ensemble())
        follower = min(set(ensemble.members) - {ensemble.leader()})
        access.admin = ANONYMOUS  # The only administrator's token is lost.

        def rescue(code):
            return access.troupe("--auth", f"digest:{SUPER_LOGIN}", "token", "create", "root",
                                 member=follower, code=code).stdout.strip()
        rescue(EXIT_REFUSED)
        super_user = f'type: gateway.rpc, super_digest: "{SUPER_DIGEST}",'
        self.edit_and_reload(ensemble, "type: gateway.rpc,", super_user)
        rescue(0)

        self.edit_and_reload(ensemble, "api: true", 'api: true, admins: [ "x509:CN=lost" ]')
        rescue(EXIT_REFUSED)
        self.edit_and_reload(ensemble, '"x509:CN=lost"', f'"x509:CN=lost", "digest:{SUPER_DIGEST}"')
        access.admin = rescue(0)

        self.edit_and_reload(ensemble, super_user, "type: gateway.rpc,")
        self.edit_and_reload(ensemble, f', "digest:{SUPER_DIGEST}"', "")
        rescue_token, access.admin = access.admin, ANONYMOUS
        rescue(EXIT_REFUSED)
        access.troupe("user", "list", token=rescue_token, member=follower)


class Backup(unittest.TestCase):

    def test_a_restored_server_is_closed_and_has_the_users_of_the_backup(self):
        server, access = self.enterContext(closed_server())
        backup = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "backup")
        access.troupe("create", "/shop", "open")
        ann = access.add_user("ann", "read /shop", identities=["sasl:ann"])

        def policy():
            return [json.loads(access.troupe("--json", *words.split()).stdout)
                    for words in ("auth status", "user list", "role list")]
        saved = policy()
        access.troupe("backup", "save", backup, token=ann, code=EXIT_REFUSED)
        access.troupe("backup", "save", backup)
        self.assertNotIn(ann.encode(), backup.read_bytes())
        later = access.add_user("later", "read /shop")

        server.stop()
        shutil.rmtree(server.data_dir)
        run_troupe("backup", "restore", backup, "--data-dir", server.data_dir)
        server.start()
        wait_until(access.api().serves, "the restored server")
        self.assertEqual(policy(), saved)
        self.assertEqual(access.troupe("get", "/shop", token=ann).stdout, "open\n")
        for token in (ANONYMOUS, later):
            access.troupe("get", "/shop", token=token, code=EXIT_REFUSED)

    def test_a_restore_keeps_the_revocations_of_the_data_that_it_replaces(self):
        server, access = self.enterContext(closed_server())
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

        def restore(name):
            server.stop()
            done = run_troupe("backup", "restore", folder / name, "--replace",
                              "--data-dir", server.data_dir)
            server.start()
            wait_until(access.api().serves, "the restored server")
            return done.stderr

        ann, bob = (access.add_user(name, "read /") for name in ("ann", "bob"))
        access.troupe("backup", "save", folder / "monday")
        second = access.troupe("token", "create", "bob").stdout.strip()
        access.troupe("backup", "save", folder / "tuesday")
        access.troupe("token", "revoke", ann)
        self.assertIn("no token left: ann.", restore("monday"))
        access.troupe("ls", "/", token=ann, code=EXIT_REFUSED)
        access.troupe("ls", "/", token=bob)
        # Monday's data lacks Bob's second token, but has not revoked it.
        restore("tuesday")
        access.troupe("ls", "/", token=ann, code=EXIT_REFUSED)
        access.troupe("ls", "/", token=second)

        access.add_user("eve", "read /")
        carl = access.add_user("carl", "read /", "write /shop")
        access.troupe("backup", "save", folder / "wednesday")
        access.troupe("user", "remove", "eve")
        access.troupe("role", "revoke", "carl", "write", "/shop")
        access.troupe("role", "remove", "eve")
        policy = [access.troupe(kind, "list").stdout for kind in ("user", "role")]
        self.assertIn("users: 1, grants: 2, tokens: 1", restore("wednesday"))
        self.assertEqual([access.troupe(kind, "list").stdout for kind in ("user", "role")], policy)
        access.troupe("ls", "/", token=carl)
        access.troupe("create", "/shop", token=carl, code=EXIT_REFUSED)


if __name__ == "__main__":
    main()
