#!/usr/bin/python3
"""The current program opens the data directory, deployment file and job file of release 0.1.0."""

import json
import logging
import shutil
import unittest

from kazoo.exceptions import NoAuthError
from support.answers import comparable
from support.case import main
from support.release import (FROZEN, OWNER, PROGRAM_LEVEL, Server, assert_same_tree, dump_tree,
                             finish_task, marked_level, wait_for_run)
from support.servers import troupe_program, wait_until


def expected(name):
    return json.loads((FROZEN / "expected" / f"{name}.json").read_text("utf-8"))


class StoredState(unittest.TestCase):
    maxDiff = None

    def open_copy(self, options=()):
        server = Server(troupe_program(), now=expected("context")["time"])
        server.options.update(options)
        shutil.copytree(FROZEN / "stored", server.data_dir)
        return self.enterContext(server)

    def test_every_znode_has_its_data_acl_and_stat_and_only_indexes_are_added(self):
        server = self.open_copy()
        client = server.connect()
        for job, entry in (("paused", b"s0000000100000033.20250601T120000Z"),
                           ("render", b"s0000000300000025.k-waiting"),
                           ("report", b"f0000000300000013.k-failed"), ("report", b"bk-archived")):
            chunk = f"/tasks/triggers/{job}/order/z"
            wait_until(lambda chunk=chunk, entry=entry:
                       client.exists(chunk) and entry in client.get(chunk)[0], entry.decode())
        assert_same_tree(self, dump_tree(server), expected("tree"))
        self.assertEqual(marked_level(server.data_dir), PROGRAM_LEVEL)

    def test_json_output_keeps_every_field(self):
        server = self.open_copy()
        commands = expected("commands")
        commands["tasks workers"]["workers"][0]["draining"] = "no"  # The changelog has this break.
        for line, frozen in commands.items():
            with self.subTest(line):
                self.assertEqual(comparable(server.json(*line.split()), frozen), frozen)

    def test_acls_and_quotas_are_enforced(self):
        server = self.open_copy()
        anonymous = server.connect()
        self.assertRaises(NoAuthError, anonymous.get, "/app/private")
        self.assertRaises(NoAuthError, anonymous.set, "/app/read-only", b"")
        owner = server.connect(auth_data=[("digest", OWNER)])
        self.assertEqual(owner.get("/app/private")[0], b"for ann")
        server.run("create", "/limited/second", expect=3)
        server.run("delete", "/limited/only")
        server.run("create", "/limited/second")

    def test_a_sequence_continues_after_its_deleted_last_entry(self):
        client = self.open_copy().connect()
        self.assertEqual(client.create("/app/queue/entry-", sequence=True),
                         "/app/queue/entry-0000000004")

    def test_containers_and_ttl_nodes_keep_their_kind(self):
        client = self.open_copy({"tree.reap_interval": "50ms"}).connect()
        wait_until(lambda: not client.exists("/app/ttl-second"), "the expired node to be removed")
        client.delete("/app/container/child")
        wait_until(lambda: not client.exists("/app/container"), "the container to be removed")
        self.assertTrue(client.exists("/app/ttl-day"))

    def test_a_held_lock_fences_and_passes_to_its_waiter(self):
        server = self.open_copy()
        lock = "/locks/backup"
        claims = expected("commands")[f"lock {lock}"]["claims"]
        holder, waiter = (claim["token"] for claim in claims)
        server.run("lock", lock, "--wait", 0, "--", "true", expect=3)
        server.run("multi", "guard", lock, holder)
        server.run("multi", "guard", lock, waiter, expect=3)
        server.run("lock", lock, "--revoke", holder, "--force")
        server.run("multi", "guard", lock, holder, expect=3)
        server.run("multi", "guard", lock, waiter)
        token = server.run("lock", "/locks/released", "--", "printenv", "TROUPE_LOCK_TOKEN")
        self.assertGreater(int(token), int(waiter))

    def test_the_worker_resumes_its_session_and_completes_the_active_run(self):
        server, context = self.open_copy(), expected("context")
        session = (context["worker_session"], bytes.fromhex(context["worker_password"]))
        worker = server.connect(client_id=session, timeout=60)
        self.assertEqual(worker.client_id, session)
        finish_task(worker, "report.k-active.pack")
        finish_task(worker, "report.k-active.send")
        wait_for_run(server, "report", "k-active", "succeeded")
        self.assertEqual(server.json("tasks", "pools")["pools"][0]["used"], "0")

    def test_the_job_file_defines_the_same_job(self):
        server = self.open_copy()
        server.run("tasks", "define", FROZEN / "job.yaml")
        frozen = expected("job")
        self.assertEqual(comparable(server.json("tasks", "show", "everything"), frozen), frozen)


if __name__ == "__main__":
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    main()
