#!/usr/bin/python3
"""The lock and the scheduler on znodes that have ACLs."""

import json
import subprocess
import threading

from kazoo.client import KazooClient
from kazoo.exceptions import NoNodeError
from kazoo.security import make_digest_acl

from support import servers
from support.case import Worker, main
from support.commands import DEADLINE_S, CommandCase
from support.http import Http
from support.ports import free_port
from support.servers import wait_until

ADMIN = ("--auth", "digest:admin:secret")
ADMIN_ONLY = [make_digest_acl("admin", "secret", all=True)]


class AclCase(CommandCase):

    @classmethod
    def setUpClass(cls):
        cls.http = Http(free_port())
        cls.options = {**cls.options, "http.listen": f"127.0.0.1:{cls.http.port}"}
        super().setUpClass()
        wait_until(lambda: cls.http.answers("/troupe/locks"), "the page of the lock mount")

    def close_mount(self, mount):
        self.troupe(*ADMIN, "setacl", "-R", mount, "auth::cdrwa")

    def open_znodes(self, client, path):
        """Returns the znodes at and below `path` whose ACL is not ADMIN_ONLY."""
        try:
            found = [] if client.get_acls(path)[0] == ADMIN_ONLY else [path]
            names = client.get_children(path)
        except NoNodeError:
            return []
        return found + [one for name in names for one in self.open_znodes(client, f"{path}/{name}")]

    def hold(self, *words):
        """Takes a lock until the end of the test, or until the returned process loses its stdin."""
        holder = self.background(*words, "--", "sh", "-c", "echo held; cat")
        self.assertEqual(holder.stdout.readline(), "held\n")
        return holder

    def admin_client(self, **options):
        client = KazooClient(hosts=self.server.hosts, auth_data=[("digest", "admin:secret")],
                             **options)
        client.start(timeout=DEADLINE_S)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        return client

    def background(self, *words):
        process = self.enterContext(subprocess.Popen(
            [servers.troupe_program(), *words], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            text=True, env=self.environment, cwd=self.home))
        self.addCleanup(process.kill)
        return process


class ChangesOfClosedZnodes(AclCase):
    options = {"locks.dialect": "kazoo"}

    def test_a_native_waiter_follows_a_holder_that_has_an_acl(self):
        self.admin_client().ensure_path("/troupe/locks/a")
        client = self.admin_client(default_acl=ADMIN_ONLY)
        with client.Lock("/troupe/locks/a"):
            waiter = self.background("lock", "a", "--", "echo", "granted")
            wait_until(lambda: len(client.get_children("/troupe/locks/a")) == 2, "the waiter")
        self.assertEqual(waiter.communicate(timeout=20)[0], "granted\n")


class ClosedScheduler(AclCase):

    def test_new_znodes_are_closed_too(self):
        self.define("before", {"name": "a", "command": "true", "payload": "confidential"})
        self.close_mount("/troupe/tasks")
        job = {"name": "pay", "tasks": [{"name": "a", "command": "cat", "payload": "confidential"}]}
        self.troupe(*ADMIN, "tasks", "define", "-", stdin=json.dumps(job))
        self.background(*ADMIN, "worker", "--shell")
        self.troupe(*ADMIN, "tasks", "run", "pay", "--wait")

        self.troupe("setacl", "/troupe/tasks/jobs/pay", "world:anyone:cdrwa", code=3)
        self.assertEqual(self.open_znodes(self.admin_client(), "/troupe/tasks"), [])
        self.troupe("create", "/last", "x")
        watcher = self.background("watch", "-r", "--contents", "/")
        self.troupe("set", "/last", "end")
        shown = ""
        while "/last end" not in shown:
            line = watcher.stdout.readline()
            self.assertTrue(line, shown)
            shown += line
        self.assertNotIn("/troupe/tasks", shown.replace("skipped /troupe/tasks\n", ""))


class BusyScheduler(AclCase):

    def test_znodes_created_while_the_mount_is_being_closed(self):
        self.define("job", {"name": "a"})  # Returns when the scheduler has its directories.
        client = self.admin_client()
        closed = threading.Event()

        def register_workers():
            for number in range(500):
                client.create(f"/troupe/tasks/workers/w{number}", b"jobs: *", acl=ADMIN_ONLY,
                              ephemeral=True)
                if closed.is_set():
                    return

        registering = Worker(register_workers)
        wait_until(lambda: client.get_children("/troupe/tasks/inbox"), "the first inbox")
        try:
            self.close_mount("/troupe/tasks")
        finally:
            closed.set()
        registering.finish()
        self.assertEqual(self.open_znodes(client, "/troupe/tasks"), [])


class ClosedLocks(AclCase):

    def test_a_mount_is_closed_before_its_first_lock(self):
        self.close_mount("/troupe/locks")
        self.hold(*ADMIN, "lock", "team/a")
        self.assertEqual(self.open_znodes(self.admin_client(), "/troupe/locks"), [])
        self.troupe("lock", "team/a", "--wait", "0", "--", "true", code=3)
        self.assertIn("lacks the permission read on /troupe/locks",
                      self.http.json("/troupe/locks", status=403)["error"])
        self.http.json("/troupe/locks/team/a", status=403)


class ContainerMount(AclCase):

    def test_a_closed_mount_outlives_its_last_lock(self):
        client = self.admin_client()
        client.delete("/troupe/locks")
        holder = self.hold("lock", "a")  # Creates the mount as a container.
        self.close_mount("/troupe/locks")
        holder.communicate(timeout=DEADLINE_S)
        wait_until(lambda: not client.exists("/troupe/locks/a"), "the deletion of the lock")
        self.troupe("shell", stdin="create -c /later\ncreate /later/child\ndelete /later/child\n")
        wait_until(lambda: not client.exists("/later"), "a later round of the reaper")
        self.troupe("lock", "a", "--", "true", code=3)


class RetiredOption(AclCase):
    options = {"tasks.inherit_acl": "false", "locks.inherit_acl": "false"}

    def test_the_later_runs_of_a_closed_job_are_closed(self):
        self.define("pay", {"name": "a"})
        self.troupe("tasks", "run", "pay", "--key", "1")
        for kind in ("jobs", "runs"):
            self.close_mount(f"/troupe/tasks/{kind}/pay")
        self.troupe(*ADMIN, "tasks", "run", "pay", "--key", "2")
        self.assertEqual(self.open_znodes(self.admin_client(), "/troupe/tasks/runs/pay"), [])
        self.troupe("get", "/troupe/tasks/runs/pay/k-2", code=3)

    def test_the_claims_of_a_closed_lock_are_closed(self):
        self.troupe("create", "-p", "/troupe/locks/team")
        self.close_mount("/troupe/locks/team")
        self.hold(*ADMIN, "lock", "team/a")
        self.assertEqual(self.open_znodes(self.admin_client(), "/troupe/locks/team"), [])


class LockPage(AclCase):

    def test_closed_locks_are_left_out(self):
        for name in ("open", "closed", "private/open"):
            self.hold("lock", name)
        for name in ("closed", "private"):
            self.troupe(*ADMIN, "setacl", f"/troupe/locks/{name}", "auth::cdrwa")
        page = self.http.json("/troupe/locks")
        self.assertEqual([lock["path"] for lock in page["locks"]], ["/troupe/locks/open"])


if __name__ == "__main__":
    main()
