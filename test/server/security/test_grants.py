#!/usr/bin/python3
"""Unchanged ZooKeeper clients work with only their own grant, and quotas need an administrator."""

import contextlib
import tempfile
import unittest

from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError
from kazoo.security import CREATOR_ALL_ACL, make_digest_acl_credential

from support import curator, servers
from support.access import closed_server
from support.kazoo_case import WAIT_S
from support.skips import main


@contextlib.contextmanager
def kazoo(hosts, credential=None):
    client = KazooClient(hosts, auth_data=[("digest", credential)] if credential else None)
    client.start(WAIT_S)
    try:
        yield client
    finally:
        client.stop()
        client.close()


class Grants(unittest.TestCase):
    def test_kazoo_creates_the_ancestors_of_its_grant_and_uses_a_chroot(self):
        with closed_server() as (server, access):
            login = "ann:" + access.add_user("ann", "read,write /apps/eu/shop")
            with kazoo(server.hosts, login) as client:
                client.ensure_path("/apps/eu/shop")
                self.assertRaises(NoAuthError, client.get_children, "/apps")
                self.assertRaises(NoAuthError, client.ensure_path, "/apps/us")
            with kazoo(server.hosts + "/apps/eu/shop", login) as client:
                with client.Lock("/locks/orders"):
                    client.create("/own/secret", b"1", acl=CREATOR_ALL_ACL, makepath=True)
            rotated = access.troupe("token", "create", "ann").stdout.strip()
            with kazoo(server.hosts, "ann:" + rotated) as client:
                self.assertEqual(client.get("/apps/eu/shop/own/secret")[0], b"1")

    @unittest.skipUnless(curator.curator_installed(), "Curator or javac is not installed")
    def test_curator_takes_a_lock_below_missing_ancestors(self):
        with closed_server() as (server, access), tempfile.TemporaryDirectory() as folder:
            access.add_user("app", "read,write /apps/eu/lock-*", identities=["ip:127.0.0.1"])
            with curator.CuratorLock(server.hosts, "/apps/eu/lock-1", folder) as lock:
                lock.ask("acquire")
                self.assertIn("lock-", access.troupe("ls", "/apps/eu/lock-1").stdout)
                lock.ask("release")

    def test_a_cached_listing_of_an_ancestor_stays_closed(self):
        with closed_server() as (_, access):
            ann = access.api(access.add_user("ann", "read /apps/ann"))
            admin = access.api()
            admin.put("/tree/apps").ok()
            for batch in range(11):  # Only directories of 10,000 children are cached.
                admin.txn(*({"op": "create", "path": f"/apps/n{batch}-{number}"}
                            for number in range(1000))).ok()
            for _ in range(4):
                admin.get("/tree/apps?children&limit=5").ok()
            refusal = ann.get("/tree/apps?children&limit=5")
            self.assertEqual(refusal.outcome, (403, "no_auth"))

    def test_audit_only_logs_what_would_be_denied(self):
        with closed_server(enable=False) as (server, access):
            ann = access.add_user("ann", "read /shop")
            access.troupe("auth", "enable", "--audit-only")
            access.troupe("create", "/shop", "1", token=ann)
            line = servers.wait_until(
                lambda: next((line for line in server.log_path.read_text().splitlines()
                              if "access_would_be_denied" in line), None), "the log line")
            for word in ("user ann", "write", "/shop"):
                self.assertIn(word, line)

    def test_a_recursive_listing_skips_the_policy(self):
        with closed_server() as (_, access):
            listing = access.troupe("ls", "-R", "/zookeeper").stdout
            self.assertIn("/zookeeper/quota", listing)
            self.assertNotIn("/zookeeper/access", listing)

    def test_only_a_configured_administrator_sets_quotas(self):
        hashed = make_digest_acl_credential("ops", "secret")
        settings = {"tree.enforce_quota": "true", "http.admins": f"digest:{hashed}"}
        with closed_server(settings, enable=False) as (server, access):
            access.troupe("create", "/shop")
            refusal = access.troupe("quota-set", "/shop", "-N", "1", code=None)
            self.assertNotEqual(refusal.returncode, 0)
            self.assertIn("only administrators change /zookeeper/quota", refusal.stderr)
            with kazoo(server.hosts) as client:
                self.assertRaises(NoAuthError, client.create, "/zookeeper/quota/shop")
            with kazoo(server.hosts, "ops:secret") as client:
                client.create("/zookeeper/quota/shop")


if __name__ == "__main__":
    main()
