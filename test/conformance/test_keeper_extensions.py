#!/usr/bin/python3
"""ClickHouse Keeper's extensions on the wire. ./dev check applications runs ClickHouse itself."""

import json
import pathlib
import subprocess
import tempfile
import unittest

from support import keeper, servers, wire
from support.case import ServerCase, main
from support.ensemble import Ensemble
from support.keeper import (check_not_exists, create_if_not_exists, filtered_list,
                            remove_recursive)
from support.wire import check, create, delete, exists, get_data, set_data

CODES = {name: code for code, name in wire.ERROR_NAMES.items()}
EPHEMERAL, SEQUENTIAL = 1, 2  # Flags of a create.
PRESET = pathlib.Path(servers.troupe_config("clickhouse.yaml")).read_text()


def acl_without(permission):
    return (wire.Acl(wire.PERM_ALL & ~permission, "world", "anyone"),)


class KeeperCase(ServerCase):
    """Each test has a client that has read the flags, and a znode `top` of its own."""

    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.audit_log, config = folder / "audit.log", folder / "audited.yaml"
        config.write_text(
            f"{PRESET}  audit: {{ type: audit.file, path: {cls.audit_log}, writes: true }}\n")
        cls.server_options = {"which": "troupe", "config": config,
                              "options": {"tree.decision_accesses": 200}}
        super().setUpClass()

    def setUp(self):
        self.client = self.wire()
        self.assertEqual(self.client.ok(keeper.FLAGS)["data"], b"\xfa\x20")
        self.top = f"/{self._testMethodName}"
        self.client.ok(create(self.top))

    def make(self, *names):
        for name in names:
            self.client.ok(create(f"{self.top}/{name}"))

    def error(self, request):
        return wire.ERROR_NAMES[self.client.call(request).err]

    def children(self, path):
        return self.client.ok(wire.get_children(path))["children"]

    def tree(self, path):
        return self.client.ok(get_data(path)), {name: self.tree(f"{path}/{name}")
                                                for name in self.children(path)}

    def commit(self, *requests):
        """Returns the values of a multi that must succeed."""
        results = self.client.ok(wire.multi(*requests))
        self.assertEqual([kind for kind, _ in results], [request.opcode for request in requests])
        return [value for _, value in results]

    def expect_failure(self, requests, index, error):
        """ClickHouse takes the first result with an error for the operation that has failed."""
        before = self.tree(self.top)
        codes = [0] * index + [CODES[error]] + [-2] * (len(requests) - index - 1)
        self.assertEqual(self.client.ok(wire.multi(*requests)), [("error", code) for code in codes])
        self.assertEqual(self.tree(self.top), before)


class Operations(KeeperCase):

    def test_other_clients_get_zookeepers_replies(self):
        plain = self.wire()
        self.assertNotIn("keeper", plain.ok(wire.get_children("/"))["children"])
        self.assertEqual(plain.ok(wire.multi_read(get_data("/none"))), [("error", CODES["NONODE"])])
        for request in wire.multi_read(exists("/")), wire.multi(check_not_exists("/none")):
            self.assertEqual(plain.call(request).err, CODES["MARSHALLINGERROR"])
        self.assertEqual(plain.call(remove_recursive(self.top)).err, CODES["UNIMPLEMENTED"])
        plain.wait_closed()
        self.assertEqual(self.error(exists(self.top)), "OK")

    def test_a_request_before_the_flags_keeps_zookeepers_format(self):
        client = self.wire()
        missing = get_data("/none")
        tickets, packets = zip(*map(client.encode, (
            wire.multi_read(missing), keeper.FLAGS, keeper.multi_read(missing))))
        client.send_bytes(b"".join(packets))
        self.assertEqual([client.wait(ticket).value for ticket in tickets[::2]],
                         [[("error", CODES["NONODE"])], [(CODES["NONODE"], None)]])

    def test_multi_read(self):
        top, closed = self.top, f"{self.top}/closed"
        self.client.ok(create(closed, acl=acl_without(wire.PERM_READ)))
        reads = [read(path) for path in (top, "/none", closed) for read in (
            exists, get_data, wire.get_children, wire.get_children2, filtered_list)]
        results = self.client.ok(keeper.multi_read(*reads))
        self.assertEqual([wire.ERROR_NAMES[error] for error, _ in results],
                         ["OK"] * 5 + ["NONODE"] * 5 + ["NOAUTH"] * 5)
        self.assertEqual([value for _, value in results[:5]], list(map(self.client.ok, reads[:5])))
        self.assertEqual(self.client.ok(keeper.multi_read()), [])
        self.client.ok(keeper.multi_read(exists(top, True), filtered_list(top, watch=True)))
        self.commit(set_data(top, b"new"), delete(closed))
        self.assertEqual(self.client.settled_events(), [])

    def test_filtered_list(self):
        top = self.top
        self.make("p")
        self.client.ok(create(f"{top}/e", flags=EPHEMERAL))
        for which, names in enumerate((["e", "p"], ["p"], ["e"])):
            listed = self.client.ok(filtered_list(top, which, watch=True))
            self.assertEqual((listed["children"], listed["stat"].num_children), (names, 2))
            self.assertEqual(self.client.ok(keeper.multi_read(filtered_list(top, which))),
                             [(0, listed)])
            self.commit(create(f"{top}/x"), delete(f"{top}/x"))
            self.assertEqual([event.path for event in self.client.settled_events()], [top])
        self.client.ok(create(f"{top}/closed", acl=acl_without(wire.PERM_READ)))
        self.assertEqual([self.error(filtered_list(top, which)) for which in range(4)],
                         ["OK", "NOAUTH", "NOAUTH", "MARSHALLINGERROR"])

    def test_a_list_with_stats_and_data(self):
        self.client.ok(create(f"{self.top}/e", b"ephemeral", flags=EPHEMERAL))
        self.client.ok(create(f"{self.top}/p", b"persistent"))
        whole = keeper.detailed_list(self.top, True, True)
        names, parent, stats, data = found = self.client.ok(whole)
        self.assertEqual((sorted(names), parent.num_children), (["e", "p"], 2))
        self.assertEqual([{"data": text, "stat": stat} for text, stat in zip(data, stats)],
                         [self.client.ok(get_data(f"{self.top}/{name}")) for name in names])
        results = self.client.ok(keeper.multi_read(
            whole, keeper.detailed_list("/none", True, True),
            keeper.detailed_list(self.top, True, False),
            keeper.detailed_list(self.top, False, True, keeper.PERSISTENT)))
        self.assertEqual(results, [(0, found), (CODES["NONODE"], None),
                                   (0, (names, parent, stats, [])),
                                   (0, (["p"], parent, [], [b"persistent"]))])
        self.client.ok(create(f"{self.top}/closed", b"secret", acl_without(wire.PERM_READ)))
        self.assertEqual(self.error(whole), "NOAUTH")

    def test_check_stat_notices_a_lease_that_was_created_again(self):
        lease, entry = f"{self.top}/lease", f"{self.top}/entry"
        # ClickHouse takes the zxid of the reply for the lease's czxid.
        held = keeper.check_stat(lease, czxid=self.client.call(wire.multi(create(lease))).zxid)
        self.commit(held, keeper.check_stat(lease, 0, version=0), create(entry))
        self.assertEqual([self.error(request) for request in (
            held, keeper.check_stat(lease, 1), keeper.check_stat(lease, version=1),
            keeper.check_stat(lease, mzxid=1))],
            ["OK", "BADVERSION", "BADVERSION", "MARSHALLINGERROR"])
        self.expect_failure([held, create(entry)], 1, "NODEEXISTS")
        self.client.ok(delete(lease))
        self.expect_failure([held, delete(entry)], 0, "NONODE")
        self.client.ok(create(lease))
        self.expect_failure([delete(entry), held], 1, "BADVERSION")

    def test_long_lists(self):
        names = [f"{number:04}" for number in range(5000)]
        for first in range(0, len(names), 500):  # Each multi exceeds the budget of a script.
            self.commit(*(create(f"{self.top}/{name}") for name in names[first:first + 500]))
        whole, ephemerals = filtered_list(self.top), filtered_list(self.top, keeper.EPHEMERAL)
        self.assertEqual(self.client.ok(whole)["children"], names)
        missing, listed = self.client.ok(keeper.multi_read(exists("/none"), whole))
        self.assertEqual((missing[0], listed[1]["children"]), (CODES["NONODE"], names))
        filtered = self.client.ok(keeper.multi_read(*[ephemerals] * 51))
        self.assertEqual([error for error, _ in filtered], [0] * 50 + [CODES["SYSTEMERROR"]])

    def test_each_outcome_alone_and_inside_a_multi(self):
        top = self.top
        self.make("tree", "tree/a", "tree/a/b", "kept")
        self.client.ok(create(f"{top}/closed", acl=acl_without(wire.PERM_READ)))
        self.client.ok(create(f"{top}/kept/fixed", acl=acl_without(wire.PERM_DELETE)))
        self.client.ok(create(f"{top}/full", acl=acl_without(wire.PERM_CREATE)))
        self.make("kept/fixed/child", "kept/free")
        # These take one, two and three results of the script, and must not shift the index.
        passing = [check_not_exists("/none", 0), remove_recursive(f"{top}/kept/free"),
                   check_not_exists(top, 7), remove_recursive("/none"),
                   create_if_not_exists(f"{top}/new")]
        for request, error in (
                (check_not_exists(top), "NODEEXISTS"), (check_not_exists(top, 0), "NODEEXISTS"),
                (check_not_exists(f"{top}/closed", 7), "NOAUTH"),
                (check_not_exists("no path"), "BADARGUMENTS"),
                (create_if_not_exists("/none/child"), "NONODE"),
                (create_if_not_exists(f"{top}/s-", flags=SEQUENTIAL), "BADARGUMENTS"),
                (create_if_not_exists(f"{top}/full/child"), "NOAUTH"),
                (remove_recursive(f"{top}/tree", 2), "NOTEMPTY"),
                (remove_recursive(f"{top}/tree/a/b", 0), "NOTEMPTY"),
                (remove_recursive(f"{top}/kept"), "NOAUTH"),
                (remove_recursive("/"), "BADARGUMENTS"), (delete(f"{top}/tree"), "NOTEMPTY")):
            with self.subTest(str(request)):
                self.assertEqual(self.error(request), error)
                before = self.client.ok(exists(top))
                results = self.client.ok(wire.multi(*passing, request, check(top)))
                self.assertEqual([code for _, code in results], [0] * 5 + [CODES[error], -2])
                self.assertEqual(self.client.ok(exists(top)), before)
        values = self.commit(*passing, create_if_not_exists(f"{top}/closed"), set_data(top, b"x"))
        self.assertEqual(values[:-1], [None] * 4 + [f"{top}/new", f"{top}/closed"])
        self.assertEqual(values[-1], self.client.ok(exists(top)))
        for request in passing:
            self.assertEqual(self.error(request), "OK", request)

    def test_create_if_not_exists_changes_no_existing_znode(self):
        path = f"{self.top}/a"
        self.assertEqual(self.client.ok(create_if_not_exists(path, b"1", flags=EPHEMERAL)), path)
        first = self.client.ok(get_data(path))
        self.assertEqual(first["stat"].ephemeral_owner, self.client.session_id)
        self.assertEqual(self.client.ok(create_if_not_exists(path, b"2")), path)
        self.assertEqual(self.client.ok(get_data(path)), first)

    def test_remove_recursive_is_one_transaction_with_an_event_for_each_znode(self):
        self.make("a", "a/b")
        self.client.ok(wire.add_watch(self.top, 1))
        removed = self.client.call(remove_recursive(self.top, 3))
        self.assertEqual([(event.type, event.path, event.zxid)
                          for event in self.client.settled_events()],
                         [(wire.DELETED, self.top + name, removed.zxid)
                          for name in ("/a/b", "/a", "")])

    def test_the_budget_of_scripts_gives_errors_that_zookeeper_has(self):
        self.commit(*(create(f"{self.top}/{number}") for number in range(300)))
        self.assertEqual(self.error(remove_recursive(self.top)), "NOTEMPTY")
        self.expect_failure([check_not_exists("/none")] * 201, 200, "QUOTAEXCEEDED")
        self.assertEqual(self.error(wire.multi(*[check_not_exists("/none", 0)] * 100_001)),
                         "MARSHALLINGERROR")

    def test_quotas(self):
        quota = f"/zookeeper/quota{self.top}"
        for request in (create(quota), create(f"{quota}/zookeeper_limits", b"countHardLimit=2"),
                        create(f"{quota}/zookeeper_stats", b"count=0,bytes=0")):
            self.client.ok(request)
        first, second = (create_if_not_exists(f"{self.top}/{name}") for name in "ab")
        self.assertEqual([self.error(request) for request in (first, first, second)],
                         ["OK", "OK", "QUOTAEXCEEDED"])
        self.expect_failure([first, second], 1, "QUOTAEXCEEDED")
        self.client.ok(remove_recursive(f"{self.top}/a"))
        self.client.ok(second)

    def test_audit_log(self):
        top = self.top
        self.commit(check_not_exists(f"{top}/a"), create_if_not_exists(f"{top}/a"),
                    remove_recursive(f"{top}/a"))
        self.client.ok(create(f"{top}/closed", acl=acl_without(wire.PERM_READ)))
        self.make("closed/child")
        self.client.call(remove_recursive(f"{top}/closed"))
        self.client.call(keeper.multi_read(exists(top), exists(f"{top}/closed")))
        self.client.call(filtered_list(top, keeper.PERSISTENT))
        expected = {("create_if_absent", f"{top}/a", "ok"), ("delete_tree", f"{top}/a", "ok"),
                    ("delete_tree", f"{top}/closed", "denied"),
                    ("exists", f"{top}/closed", "denied"), ("get_children", top, "denied")}

        def logged():
            lines = map(json.loads, self.audit_log.read_text().split("\n")[:-1])
            return {tuple(map(line.get, ("operation", "path", "outcome"))) for line in lines}
        servers.wait_until(lambda: expected <= logged(), f"the lines {expected}")

    def test_a_packet_of_two_megabytes(self):
        self.commit(*(create(f"{self.top}/{number}", b"x" * 500_000) for number in range(4)))


class ReplicatedInsert(KeeperCase):
    """The three multis of an insert into a ReplicatedMergeTree, as ClickHouse's source has them in
    allocateBlockNumber, createEphemeralLockInZooKeeper, ReplicatedMergeTreeSink::commitPart and
    getCommitPartOps. A commit ends with the check of ZooKeeper::addCheckSessionOp."""

    def setUp(self):
        super().setUp()
        self.make("block_numbers", "blocks", "log", "quorum", "replica", "replica/host",
                  "replica/is_active", "replica/parts", "session")
        self.session_version = 0
        self.commit(*self.partition_requests("all"))

    def partition_requests(self, partition):
        return [check(f"{self.top}/replica/host"), create(f"{self.top}/block_numbers/{partition}"),
                set_data(f"{self.top}/block_numbers")]

    def lock_requests(self, *blocks):
        """Takes a block number unless one of the blocks is a duplicate."""
        return [*(check_not_exists(f"{self.top}/blocks/{block}") for block in blocks),
                create(f"{self.top}/block_numbers/all/block-", flags=EPHEMERAL | SEQUENTIAL)]

    def lock(self, *blocks):
        return self.commit(*self.lock_requests(*blocks))[-1]

    def commit_requests(self, lock, *blocks, quorum=False):
        top, part = self.top, f"all_{int(lock[-10:])}"
        quorum_requests = [create(f"{top}/quorum/status"), check(f"{top}/replica/is_active", 0),
                           check(f"{top}/replica/host", 0)]
        return [create(f"{top}/log/log-", part.encode(), flags=SEQUENTIAL), delete(lock),
                *(quorum_requests if quorum else ()),
                *(create(f"{top}/blocks/{block}", part.encode()) for block in blocks),
                create(f"{top}/replica/parts/{part}"),
                check(f"{top}/session", self.session_version)]

    def insert(self, block, quorum=False):
        return self.commit(*self.commit_requests(self.lock(block), block, quorum=quorum))

    def test_inserts_get_consecutive_numbers(self):
        for number, block in enumerate("ab"):
            self.assertEqual(self.insert(block), [
                f"{self.top}/log/log-{number:010}", None, f"{self.top}/blocks/{block}",
                f"{self.top}/replica/parts/all_{number}", None])
        self.assertEqual(self.children(f"{self.top}/block_numbers/all"), [])

    def test_another_replica_has_added_the_partition(self):
        self.expect_failure(self.partition_requests("all"), 1, "NODEEXISTS")

    def test_the_table_is_being_dropped(self):
        self.client.ok(delete(f"{self.top}/replica/host"))
        self.expect_failure(self.partition_requests("other"), 0, "NONODE")
        self.client.ok(remove_recursive(f"{self.top}/block_numbers"))
        self.expect_failure(self.lock_requests("a"), 1, "NONODE")

    def test_a_duplicate_block_takes_no_number(self):
        self.insert("a")
        self.expect_failure(self.lock_requests("a"), 0, "NODEEXISTS")
        # An asynchronous insert has several blocks, and then looks up the duplicates' parts.
        self.expect_failure(self.lock_requests("b", "c", "a", "d"), 2, "NODEEXISTS")
        found = self.client.ok(keeper.multi_read(*(get_data(f"{self.top}/blocks/{block}")
                                                   for block in "ba")))
        self.assertEqual((found[0], found[1][1]["data"]), ((CODES["NONODE"], None), b"all_0"))
        self.assertEqual(self.lock("b", "c", "d"), f"{self.top}/block_numbers/all/block-0000000001")

    def test_another_replica_commits_the_block_first(self):
        lock = self.lock("a", "b")
        self.insert("b")
        self.expect_failure(self.commit_requests(lock, "a", "b"), 3, "NODEEXISTS")

    def test_truncate_or_the_end_of_the_session_removes_the_lock(self):
        lock = self.lock("a")
        self.client.ok(delete(lock))
        self.expect_failure(self.commit_requests(lock, "a"), 1, "NONODE")
        lock = self.lock("a")
        self.client.close()
        self.client = self.wire()
        self.expect_failure(self.commit_requests(lock, "a"), 1, "NONODE")

    def test_a_new_session_fences_the_commit_of_the_old_one(self):
        late = self.commit_requests(self.lock("a"), "a")
        old, self.client = self.client, self.wire()
        self.client.ok(keeper.FLAGS)
        self.session_version = self.client.ok(set_data(f"{self.top}/session"))["stat"].version
        self.assertEqual([code for _, code in old.ok(wire.multi(*late))],
                         [0] * 4 + [CODES["BADVERSION"]])
        self.assertEqual(self.insert("a")[-2], f"{self.top}/replica/parts/all_1")

    def test_a_part_with_the_long_header(self):
        """Without use_minimalistic_part_header_in_zookeeper, a part's znode has two children."""
        *first, last = self.commit_requests(self.lock("a"), "a")
        part = f"{self.top}/replica/parts/all_0"
        requests = [*first, create(f"{part}/columns"), create(f"{part}/checksums"), last]
        self.client.ok(create(part))
        self.expect_failure(requests, 3, "NODEEXISTS")
        self.client.ok(delete(part))
        self.commit(*requests)

    def test_an_earlier_quorum_insert_is_unfinished(self):
        self.insert("a", quorum=True)
        self.expect_failure(self.commit_requests(self.lock("b"), "b", quorum=True), 2, "NODEEXISTS")

    def test_the_replica_restarts_during_a_quorum_insert(self):
        requests = self.commit_requests(self.lock("a"), "a", quorum=True)
        self.client.ok(delete(f"{self.top}/replica/is_active"))
        self.expect_failure(requests, 3, "NONODE")
        self.commit(create(f"{self.top}/replica/is_active"), set_data(f"{self.top}/replica/host"))
        self.expect_failure(requests, 4, "BADVERSION")

    def test_a_commit_with_shared_parts(self):
        """With zero-copy replication, the commit also creates a lock and its missing ancestors."""
        shared = [create_if_not_exists(f"{self.top}/{name}") for name in ("shared", "shared/part")]
        first, second = (self.commit_requests(self.lock("a"), "a") for _ in range(2))
        self.assertEqual(self.commit(*first[:2], *shared, *first[2:])[0],
                         f"{self.top}/log/log-0000000000")
        self.expect_failure([*second[:2], *shared, *second[2:]], 4, "NODEEXISTS")


class Deployments(unittest.TestCase):

    def test_a_multi_read_may_take_half_of_the_ports_memory(self):
        server = self.enterContext(servers.Troupe(options={
            "clients.keeper_extensions": "true", "clients.max_held_bytes": "140MiB"}))
        client = wire.Wire.open(server.address)
        self.addCleanup(client.drop)
        client.ok(keeper.FLAGS)
        client.ok(create("/row", bytes(1_000_000)))
        client.call(exists("/watched", True))
        # The event arrives while the reply is unsent.
        tickets, packets = zip(*map(client.encode, (
            keeper.multi_read(*[get_data("/row")] * 75), create("/watched"))))
        client.send_bytes(b"".join(packets))
        self.assertEqual([error for error, _ in client.wait(tickets[0]).value], [0] * 74 + [-1])
        self.assertEqual(client.wait(tickets[1]).err, 0)
        servers.wait_until(lambda: "read_too_large" in server.log(), "the log line")

    def test_without_the_option_there_are_no_flags(self):
        server = self.enterContext(servers.Troupe())
        client = wire.Wire.open(server.address)
        self.addCleanup(client.drop)
        self.assertEqual(client.call(keeper.FLAGS).err, CODES["NONODE"])
        self.assertEqual(client.call(check_not_exists("/none")).err, CODES["UNIMPLEMENTED"])

    def test_a_server_that_follows_zookeeper_refuses_the_option(self):
        config = self.enterContext(tempfile.NamedTemporaryFile("w", suffix=".yaml"))
        config.write(PRESET.replace("broadcast.local",
                                    'broadcast.zookeeper, members: [ "127.0.0.1:2888" ]'))
        config.flush()
        checked = subprocess.run([servers.troupe_program(), "check", config.name], text=True,
                                 capture_output=True, timeout=servers.START_DEADLINE_S, check=False)
        self.assertNotEqual(checked.returncode, 0)
        self.assertRegex(checked.stderr, "error: .*lacks Keeper's extensions")

    def test_a_follower_serves_them_while_the_feature_level_is_held(self):
        ensemble = Ensemble(settings=["clients.keeper_extensions=true", "broadcast.max_level=8"])
        self.addCleanup(ensemble.remove)
        ensemble.start_all()
        client = wire.Wire.open(ensemble.address(ensemble.leader() % 3 + 1))
        self.addCleanup(client.drop)
        client.ok(keeper.FLAGS)
        requests = [create_if_not_exists("/a"), create("/a/b"), check_not_exists("/a", 7),
                    remove_recursive("/a/b"), remove_recursive("/a/b")]
        self.assertEqual(client.ok(wire.multi(*requests)),
                         [(502, "/a"), (1, "/a/b"), (501, None), (503, None), (503, None)])
        self.assertEqual(client.ok(wire.multi(*requests, check_not_exists("/a", 0), check("/a"))),
                         [("error", code) for code in [0] * 5 + [CODES["NODEEXISTS"], -2]])


if __name__ == "__main__":
    main()
