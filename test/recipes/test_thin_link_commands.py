#!/usr/bin/python3
"""The consuming commands on a link that needs longer for a full batch than a ping may wait."""

from support.case import main
from support.messaging import MessagingCase
from support.python_package import CuttingProxy

SHORT_SESSION = ("--timeout", "4s")  # It leaves a connection after 3 s without a pong.


class ThinLinkCommands(MessagingCase):

    def setUp(self):
        super().setUp()
        proxy = CuttingProxy(int(self.native.partition(":")[2]))
        self.addCleanup(proxy.close)
        proxy.bytes_per_s = 250_000
        self.environment["TROUPE_SERVER"] = f"127.0.0.1:{proxy.server_address[1]}"

    def test_a_topic_consumer_asks_for_less_after_a_fetch_that_cannot_arrive(self):
        self.client.topic(self.name).publish_many(str(number).ljust(62_000) for number in range(16))
        done = self.troupe(*SHORT_SESSION, "topic", "consume", self.name, "--group", "main",
                           "-n", "16", "--wait", "1s")
        self.assertEqual(done.stdout.split(), [str(number) for number in range(16)])

    def test_a_queue_consumer_does_not_begin_with_its_whole_prefetch(self):
        queue = self.client.queue(self.name)
        queue.put_many(str(number).ljust(10_000) for number in range(90))
        done = self.troupe(*SHORT_SESSION, "queue", "consume", self.name, "--prefetch", "99",
                           "--visibility", "8s", "-n", "90", "--",
                           "sh", "-c", 'echo $(cat) "$TROUPE_MESSAGE_DELIVERIES"')
        deliveries = dict(map(str.split, done.stdout.splitlines()))
        self.assertEqual((len(deliveries), deliveries["0"]), (90, "1"))
        self.assertEqual(queue.stats().ready + queue.stats().in_flight, 0)


if __name__ == "__main__":
    main()
