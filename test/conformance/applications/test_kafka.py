#!/usr/bin/python3
"""Two Kafka brokers in ZooKeeper mode survive the controller's loss.

See ./dev check applications.
"""

import json
import pathlib
import subprocess
import unittest

from solr_package import DEADLINE_S, KAFKA_CLASSPATH, java, start_all

from support import servers, wire
from support.case import main


def read(troupe, path):
    """Returns the JSON in a znode, or None."""
    client = wire.Wire.open(troupe.address)
    reply = client.call(wire.get_data(path))
    client.close()
    return json.loads(reply.value["data"]) if reply.err == 0 else None


class Broker(servers.Server):
    kind = "kafka"

    def __init__(self, number, troupe):
        super().__init__()
        self.number, self.troupe = number, troupe

    def command(self):
        config = self.folder / "server.properties"
        config.write_text(f"broker.id={self.number}\nlisteners=PLAINTEXT://{self.hosts}\n"
                          f"log.dirs={self.data_dir}\nlog.cleaner.enable=false\n"
                          "auto.create.topics.enable=false\n"
                          f"zookeeper.connect={self.troupe.hosts}\n"
                          "zookeeper.session.timeout.ms=10000\n"
                          "zookeeper.connection.timeout.ms=60000\n")
        return java({}, "-cp", KAFKA_CLASSPATH, "kafka.Kafka", config)

    def answers(self):
        return read(self.troupe, f"/brokers/ids/{self.number}")

    def client(self, *arguments):
        source = pathlib.Path(__file__).with_name("KafkaClient.java.in")
        return subprocess.run(
            java({}, "-cp", KAFKA_CLASSPATH, "--source", 17, source, self.hosts, *arguments),
            stdout=subprocess.PIPE, text=True, timeout=DEADLINE_S, check=True).stdout


class Kafka(unittest.TestCase):

    def test_a_topic_survives_the_loss_of_the_controller(self):
        troupe = self.enterContext(servers.Troupe(servers.troupe_config("single.yaml")))
        brokers = start_all(self, [Broker(1, troupe), Broker(2, troupe)])
        self.assertEqual(brokers[0].client("create", 0, 100), "100 records, 100 distinct\n")

        controller = read(troupe, "/controller")["brokerid"]
        killed, survivor = sorted(brokers, key=lambda broker: broker.number != controller)
        killed.kill9()
        states = [f"/brokers/topics/orders/partitions/{number}/state" for number in range(4)]
        servers.wait_until(
            lambda: all(read(troupe, state)["isr"] == [survivor.number] for state in states),
            "the survivor to take over all partitions", DEADLINE_S, 0.2)
        self.assertEqual(read(troupe, "/controller")["brokerid"], survivor.number)
        self.assertEqual(survivor.client("append", 100, 150), "150 records, 150 distinct\n")


if __name__ == "__main__":
    main()
