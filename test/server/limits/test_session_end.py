#!/usr/bin/python3
"""Sessions with more ephemeral znodes than one transaction deletes."""

from support import wire
from support.api import ApiCase
from support.case import main
from support.servers import wait_until

BATCHES, BATCH = 11, 1000
EPHEMERAL = 1


class LargeSession(ApiCase):

    options = {"sessions.timeout.min": "2s", "sessions.tick": "50ms"}

    def setUp(self):
        super().setUp()
        self.witness = self.wire()
        self.witness.ok(wire.create(self.root))

    def batches(self):
        return [[f"{self.root}/{batch}-{n}" for n in range(BATCH)] for batch in range(BATCHES)]

    def owner(self, timeout_ms):
        client = wire.Wire.open(self.address, timeout_ms)
        self.addCleanup(client.drop)
        for paths in self.batches():
            client.ok(wire.multi(*(wire.create(path, flags=EPHEMERAL) for path in paths)))
        self.assertEqual(self.remaining(), BATCHES * BATCH)
        return client

    def remaining(self):
        return self.witness.ok(wire.exists(self.root))["stat"].num_children

    def test_a_close_takes_several_transactions_and_is_answered_after_the_last(self):
        owner = self.owner(20_000)
        before = owner.last_zxid
        reply = owner.call(wire.close_session())
        self.assertEqual((reply.err, self.remaining()), (0, 0))
        self.assertGreater(reply.zxid - before, BATCHES)

    def test_an_expired_session_cannot_be_resumed_while_znodes_remain(self):
        owner = self.owner(2000)
        owner.drop()
        wait_until(lambda: self.remaining() < BATCHES * BATCH, "the expiry")
        self.assertTrue(wire.Wire.open(self.address, 2000, owner.session_id,
                                       password=owner.password).expired)
        wait_until(lambda: self.remaining() == 0, "the last step")

    def test_a_close_over_http_is_answered_after_the_last_transaction(self):
        session = self.api.session()
        for paths in self.batches():
            session.txn(*({"op": "create", "path": path, "ephemeral": True} for path in paths)).ok()
        self.assertEqual(self.remaining(), BATCHES * BATCH)
        self.assertEqual((session.delete("/sessions").status, self.remaining()), (204, 0))


if __name__ == "__main__":
    main()
