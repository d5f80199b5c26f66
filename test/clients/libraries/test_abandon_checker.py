#!/usr/bin/python3
"""The checker of `./dev check history` finds planted violations, and accepts their neighbours."""

import unittest

from abandon.history import (CLEANUP_S, Call, Claim, History, Listing, QueueTotals, timeline,
                             violations)
from support.case import main


def call(name, kind, granted, releasing, target="x", **fields):
    return Call(name, fields.pop("client", "http"), kind, target, began=0, granted=granted,
                releasing=releasing, ended=releasing + 1, **{"result": name, **fields})


def history(*calls, **fields):
    return History({each.name: each for each in calls}, **fields)


def found(*calls, **fields):
    return [(each.kind, *each.calls) for each in violations(history(*calls, **fields))]


def listed(time, *claims):
    return [Listing(time, time + 1, [Claim(*claim) for claim in claims])]


class Locks(unittest.TestCase):

    def test_only_readers_share_a_lock(self):
        for first, second in (("exclusive", "exclusive"), ("leader", "leader"), ("write", "write"),
                              ("read", "write"), ("write", "read")):
            with self.subTest(first=first, second=second):
                holder = call("a", first, 1, 5)
                self.assertEqual(found(holder, call("b", second, 4, 6)),
                                 [("second holder", "a", "b")])
                self.assertEqual(found(holder, call("b", second, 5, 6)), [])
                self.assertEqual(found(holder, call("b", second, 4, 6, target="y")), [])
        self.assertEqual(found(call("a", "read", 1, 5), call("b", "read", 4, 6)), [])

    def test_a_grant_that_arrives_after_its_cancellation_is_not_held(self):
        self.assertEqual(found(call("a", "exclusive", 1, 9), call("b", "exclusive", 4, 3)), [])

    def test_permits_are_added_up(self):
        holders = [call("a", "permits", 1, 5, count=2), call("b", "permits", 2, 9)]
        self.assertEqual(found(*holders, call("c", "permits", 6, 7, count=2)), [])
        self.assertEqual(found(*holders, call("c", "permits", 3, 4)),
                         [("second holder", "a", "b", "c")])

    def test_a_grant_must_be_listed_until_its_release(self):
        holder = call("a", "exclusive", 1, 5)
        self.assertEqual(found(holder, listings=listed(2, ("a", "a", True))), [])
        for claims in ([], [("a", "a", False)], [("a", "other token", True)]):
            self.assertEqual(found(holder, listings=listed(2, *claims)), [("lost grant", "a")])
        self.assertEqual(found(holder, listings=listed(0.5) + listed(4.5)), [])

    def test_a_claim_may_outlast_its_call_only_briefly(self):
        cancelled = call("a", "exclusive", float("inf"), 5, result=None, is_cancelled=True)
        self.assertEqual(found(cancelled, listings=listed(7, ("a", "1", True))), [])
        self.assertEqual(found(cancelled, listings=listed(7 + CLEANUP_S, ("a", "1", True))),
                         [("orphan", "a")])

    def test_a_released_lock_is_not_taken_again(self):
        self.assertEqual(found(call("a", "read", 1, 5), listings=listed(7, ("a", "new", False))),
                         [("orphan", "a")])

    def test_a_call_queues_once(self):
        twice = listed(2, ("a", "a", True), ("a", "a", True))
        self.assertEqual(found(call("a", "permits", 1, 5, count=2), listings=twice), [])
        self.assertEqual(found(call("a", "permits", 1, 5), listings=twice),
                         [("doubled effect", "a")])

    def test_all_attempts_get_one_result(self):
        self.assertEqual(found(call("a", "read", 1, 5, other_results=["a"], replayed_result="a")),
                         [])
        for fields in ({"other_results": ["a", "new"]}, {"replayed_result": "new"}):
            self.assertEqual(found(call("a", "read", 1, 5, **fields)), [("doubled effect", "a")])

    def test_errors_are_violations(self):
        self.assertEqual(found(call("a", "read", 1, 5, error="lost"),
                               call("b", "read", float("inf"), 5, result=None, error="deadlock")),
                         [("lost grant", "a"), ("failed call", "b")])

    def test_a_timeline_has_the_calls_and_the_kills_between_them(self):
        lines = timeline(history(call("a", "read", 1, 5), kills=[(3, 2), (30, 1)]), ["a"])
        self.assertEqual([line.split(maxsplit=1)[1] for line in lines], [
            "a of http begins: read x", "a of http gets a", "the leader, member 2, is killed",
            "a of http releases", "a of http ends: ok"])


class QueuesAndCounters(unittest.TestCase):

    def takes(self, second, *totals):
        return found(call("a", "take", 1, 2, result="m1"), call("b", "take", 3, 4, result=second),
                     queues={"x": QueueTotals(*totals)})

    def adds(self, second, value, **fields):
        return found(call("a", "add", 1, 2, result="1"),
                     call("b", "add", 3, 4, result=second, **fields), counters={"x": value})

    def test_each_message_is_ready_or_has_gone_to_one_take(self):
        self.assertEqual(self.takes("m2", 3, 1, 0), [])
        self.assertEqual(self.takes("m1", 3, 2, 0), [("second holder", "a", "b")])
        self.assertEqual(self.takes("m2", 3, 0, 1), [("orphan",)])
        self.assertEqual(self.takes("m2", 3, 0, 0), [("wrong total",)])
        self.assertEqual(self.takes("m2", 3, 2, 0), [("wrong total",)])

    def test_a_purge_deletes_nothing_after_its_end(self):
        purge = call("a", "purge", 1, 2, result="0")
        self.assertEqual(found(purge, queues={"x": QueueTotals(1, 1, 0)}), [])
        self.assertEqual(found(purge, queues={"x": QueueTotals(1, 0, 0)}), [("late effect", "a")])

    def test_each_add_counts_once(self):
        self.assertEqual(self.adds("2", 2), [])
        self.assertEqual(self.adds("3", 3), [("doubled effect",)])
        self.assertEqual(self.adds("1", 1), [("lost grant", "a", "b"), ("lost grant",)])

    def test_a_failed_add_may_have_counted(self):
        for value in (1, 2):
            self.assertEqual(self.adds(None, value, error="unknown"), [("failed call", "b")])


if __name__ == "__main__":
    main()
