#!/usr/bin/python3
"""The HTTP API on three members: tokens work everywhere and outlive a leader."""

import functools
import unittest

from support.api import Api
from support.case import main, together
from support.ensemble import Ensemble
from support.servers import wait_until


class Members(unittest.TestCase):
    """Each test starts with three serving members."""

    @classmethod
    def setUpClass(cls):
        cls.ensemble = Ensemble()
        cls.addClassCleanup(cls.ensemble.remove)

    def setUp(self):
        self.leader_id = self.ensemble.start_all()
        self.follower_ids = [number for number in self.ensemble.ports if number != self.leader_id]
        self.members = [Api(self.ensemble.http(number).port)
                        for number in (self.leader_id, *self.follower_ids)]
        for member in self.members:
            wait_until(member.serves, "the API of every member")

    def test_one_token_on_all_members(self):
        session = self.members[1].session()
        for key, member in enumerate(self.members * 3, 1):
            session.on(member).with_key(key).put("/tree/round", str(key)).ok()
            self.assertEqual(self.members[key % 3].get("/tree/round").body.decode(), str(key))

        def create_ephemerals(member):
            created = 0
            while created < 10:
                response = session.on(member).put("/tree/round/n-?ephemeral&sequential")
                if response.status != 201:
                    self.assertEqual(response.outcome, (503, "session_moved"))
                created += response.status == 201

        together(*(functools.partial(create_ephemerals, member) for member in self.members))
        self.assertEqual(session.get("/tree/round?stat").json["num_children"], 30)
        session.on(self.members[2]).delete("/sessions").ok()
        self.assertEqual(session.get("/tree/round").outcome, (410, "session_expired"))
        self.assertEqual(self.members[1].get("/tree/round?stat").json["num_children"], 0)

    def test_session_key_and_watch_survive_the_leader(self):
        leader, first, second = self.members
        session = leader.session()
        watch = leader.watch("/jobs?recursive")
        self.addCleanup(watch.close)
        path = "/tree/jobs/n-?ephemeral&sequential&parents"
        created = session.with_key(1).put(path).ok().json
        self.assertEqual([watch.change()["path"] for _ in range(2)], ["/jobs", created["path"]])

        self.ensemble.end(self.leader_id)
        self.ensemble.wait()
        self.assertEqual(session.on(first).with_key(1).put(path).ok().json, created)
        later = session.on(second).with_key(2).put(path).ok().json
        resumed = first.watch("/jobs?recursive", {"Last-Event-ID": watch.last_id})
        self.addCleanup(resumed.close)
        self.assertEqual(resumed.change()["path"], later["path"])

    def test_lock_and_its_queue_survive_the_leader(self):
        leader, first, second = self.members
        path = "/troupe/locks/survivor"
        holder, waiter = leader.session(), second.session()
        token = holder.acquire(path).token
        waiting = waiter.start_acquire(path)
        wait_until(lambda: len(first.claims(path)) == 2, "the waiter's claim")

        self.ensemble.end(self.leader_id)
        self.ensemble.wait()
        self.assertEqual([one["token"] for one in first.claims(path) if one["holds"]], [token])
        released = holder.on(first).call("locks", "release", path=path, token=token)
        self.assertEqual(released.json, {"released": True})
        granted = Api.finish(waiting)
        if granted.status == 504:  # The election was slow.
            granted = Api.finish(waiter.start_acquire(path))
        self.assertGreater(int(granted.token), int(token))

    def test_disconnect_cancels_a_wait_on_a_follower(self):
        path = "/troupe/locks/abandoned"
        self.members[0].session().acquire(path).ok()
        waiting = self.members[1].session().start_acquire(path)
        wait_until(lambda: len(self.members[2].claims(path)) == 2, "the waiter's claim")
        waiting.close()
        wait_until(lambda: len(self.members[2].claims(path)) == 1, "the end of that claim", 10)

    def test_member_without_quorum_ends_watches_and_refuses(self):
        survivor = self.members[1]
        session = survivor.session()
        watch = survivor.watch("/quiet")
        self.addCleanup(watch.close)
        self.ensemble.end(self.leader_id)
        self.ensemble.end(self.follower_ids[1])
        self.assertEqual(watch.change()["code"], "unavailable")
        for response in (session.post("/sessions/keepalive"), survivor.put("/tree/quiet"),
                         survivor.get("/tree/?consistency=local")):
            self.assertEqual(response.outcome, (503, "unavailable"))


if __name__ == "__main__":
    main()
