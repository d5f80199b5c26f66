#!/usr/bin/python3
"""Recipes slice their work, or keep it independent of what other clients store, and take turns."""

from support.case import Worker, main
from support.messaging import MessagingCase
from support.python_package import DEADLINE_S
from support.servers import wait_until

HOUR = 3600


class Costs(MessagingCase):

    def decisions(self, mount):
        return self.metric("troupe_recipe_decisions_total", mount=f"/troupe/{mount}")

    def filled_queue(self, batches, **options):
        queue = self.client.queue(self.name)
        for _ in range(batches):
            queue.put_many(["x"] * 500, **options)
        return queue

    def test_an_ack_unblocks_more_data_than_one_transaction_holds(self):
        queue = self.client.queue(self.name)
        for group in range(30):
            queue.put_many(["first", "x" * 200_000, "third"], group=str(group))
        receipts = [message.receipt for message in queue.take_many(30, visibility=HOUR)]
        results = self.client.recipe("queues").ack(queue=self.name, receipts=[*receipts, "a:1"])
        self.assertEqual(results["stale"], ["a:1"])
        for _ in range(30):
            self.assertEqual(len(queue.take(wait=DEADLINE_S, visibility=HOUR).data), 200_000)
        self.assertEqual((queue.stats().ready, queue.stats().blocked), (0, 30))

    def test_an_expiry_does_not_read_the_backlog(self):
        queue = self.filled_queue(12, ttl=HOUR)

        def expire_one():
            expired = self.metric("queue_events_total", event="expired")
            queue.put("brief", ttl=0.001)
            wait_until(lambda: self.metric("queue_events_total", event="expired") > expired,
                       "the expiry")
        expire_one()
        before = self.decisions("queues")
        expire_one()
        self.assertLess(self.decisions("queues") - before, 20)

    def test_a_session_end_does_not_read_the_messages_of_other_sessions(self):
        queue = self.filled_queue(8)
        take = {"queue": self.name, "visibility_ms": HOUR * 1000, "release_with_session": True}
        for _ in range(8):
            self.client.recipe("queues").take(max=500, **take)
        queue.put("mine")
        consumer = self.connect()
        consumer.recipe("queues").take(**take)
        before = self.client.put("/clock", "").mzxid
        consumer.close()
        self.assertEqual(queue.take(wait=DEADLINE_S, visibility=HOUR).data, b"mine")
        self.assertLess(self.client.put("/clock", "").mzxid - before, 12)

    def test_a_large_service_is_decoded_in_slices_and_listed_in_pages(self):
        kazoo, path = self.kazoo(), f"/troupe/services/{self.name}"
        kazoo.ensure_path(path)
        ids = [f"{number:04}" for number in range(1000)]
        batch = kazoo.transaction()
        for name in ids:
            batch.create(f"{path}/{name}", b'{"address":"h","port":1}')
        before = self.decisions("services")
        batch.commit()
        page = self.client.recipe("services").list(service=self.name, max=2, after="0007")
        self.assertEqual([instance["id"] for instance in page["instances"]], ids[8:10])
        self.assertGreaterEqual(self.decisions("services") - before, 10)
        service = self.client.service(self.name)
        self.assertEqual([instance.id for instance in service.instances()], ids)
        with service.balancer() as balancer:
            self.assertEqual(balancer.instances(), service.instances())

    def test_a_python_waiter_keeps_its_place_ahead_of_smaller_requests(self):
        limit = self.client.sync.rate_limit(self.name)
        limit.set(5, burst=1000)
        self.assertTrue(limit.acquire(1000))
        large = Worker(lambda: limit.acquire(1000, wait=DEADLINE_S))
        wait_until(lambda: self.metric("troupe_recipe_calls_open", mount="/troupe/sync") == 1,
                   "the large request to wait")
        self.assertFalse(limit.acquire(wait=1.6))
        limit.set(100_000, burst=1000)
        self.assertTrue(large.finish(DEADLINE_S))


if __name__ == "__main__":
    main()
