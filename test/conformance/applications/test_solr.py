#!/usr/bin/python3
"""Two SolrCloud nodes keep their state in Troupe, and survive a kill.

See ./dev check applications.
"""

import http.client
import json
import unittest

from solr_package import DEADLINE_S, SOLR, java, start_all

from support import servers, wire
from support.case import main


class SolrNode(servers.Server):
    kind = "solr"

    def __init__(self, troupe):
        super().__init__()
        self.troupe = troupe
        self.name = f"{self.hosts}_solr"

    def command(self):
        self.data_dir.mkdir(exist_ok=True)
        return java({"zkHost": self.troupe.hosts, "zkClientTimeout": 10_000,
                     "solr.host.advertise": "127.0.0.1", "solr.host.bind": "127.0.0.1",
                     "solr.port.listen": self.port,
                     "jetty.home": SOLR / "server", "jetty.base": SOLR / "server",
                     "solr.install.dir": SOLR, "solr.solr.home": self.data_dir,
                     "solr.logs.dir": self.folder, "java.io.tmpdir": self.folder,
                     "solr.configset.default.confdir":
                     SOLR / "server/solr/configsets/_default/conf"},
                    "-jar", SOLR / "server/start.jar", "--module=http")

    def request(self, target, body=None):
        """Returns the JSON of a successful reply."""
        link = http.client.HTTPConnection(*self.address, timeout=DEADLINE_S)
        try:
            link.request("POST" if body else "GET", f"/solr/{target}", body and json.dumps(body),
                         {"Content-Type": "application/json"})
            reply = link.getresponse()
            text = reply.read().decode()
        finally:
            link.close()
        if reply.status != 200:
            raise ConnectionError(f"{target}: {reply.status} {text[:2000]}")
        return json.loads(text)

    def answers(self):
        try:
            return self.request("admin/info/health")["status"] == "OK"
        except OSError:
            return False

    def index(self, ids):
        self.request("books/update?commit=true", [{"id": str(number)} for number in ids])

    def count(self):
        return self.request("books/select?q=*:*&rows=0")["response"]["numFound"]

    def leaders(self):
        """Returns the node of each shard's leader, as far as the shards have one."""
        cluster = self.request("admin/collections?action=CLUSTERSTATUS")["cluster"]
        return [replica["node_name"] for shard in cluster["collections"]["books"]["shards"].values()
                for replica in shard["replicas"].values()
                if replica.get("leader") == "true" and replica["state"] == "active"]


class SolrCloud(unittest.TestCase):

    def test_a_collection_survives_the_loss_of_a_leader(self):
        troupe = self.enterContext(servers.Troupe(servers.troupe_config("single.yaml")))
        nodes = start_all(self, [SolrNode(troupe), SolrNode(troupe)])
        nodes[0].request("admin/collections?action=CREATE&name=books&numShards=2"
                         "&replicationFactor=2&waitForFinalState=true")
        nodes[0].index(range(100))
        self.assertEqual([node.count() for node in nodes], [100, 100])

        leader = nodes[0].leaders()[0]
        killed, survivor = sorted(nodes, key=lambda node: node.name != leader)
        killed.kill9()
        servers.wait_until(lambda: survivor.leaders() == [survivor.name] * 2,
                           "the survivor to lead both shards", DEADLINE_S, 0.2)
        survivor.index(range(100, 150))
        self.assertEqual(survivor.count(), 150)

        client = wire.Wire.open(troupe.address)
        self.addCleanup(client.close)
        self.assertEqual(client.ok(wire.get_children("/live_nodes"))["children"], [survivor.name])


if __name__ == "__main__":
    main()
