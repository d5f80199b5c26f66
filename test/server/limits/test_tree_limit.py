#!/usr/bin/python3
"""The tree stops growing before the server runs out of memory."""

import subprocess

from kazoo.client import KazooClient
from kazoo.exceptions import NotReadOnlyCallError

from support import servers, wire
from support.accidents import AccidentCase
from support.api import Api
from support.case import main

NOT_READ_ONLY = -119
MEGABYTE = b"x" * 1_000_000


class TreeLimit(AccidentCase):

    def fill(self, address):
        """Creates 300 MB in pipelined writes. Returns the paths that were created."""
        link, created = self.connect(address), []
        for start in range(0, 300, 10):
            paths = [f"/{number}" for number in range(start, start + 10)]
            tickets = [link.submit(wire.create(path, MEGABYTE)) for path in paths]
            errors = [link.wait(ticket).err for ticket in tickets]
            self.assertLessEqual(set(errors), {0, NOT_READ_ONLY})
            created += [path for path, error in zip(paths, errors) if error == 0]
            if NOT_READ_ONLY in errors:
                break
        return created

    def test_default_follows_the_memory_limit(self):
        limited = dict.fromkeys((1, 2, 3), ["prlimit", f"--data={400 << 20}"])
        ensemble = self.ensemble(wrapped=limited)
        created = self.fill(ensemble.address(ensemble.leader() % 3 + 1))
        self.assertGreater(len(created), 10)
        self.assertLess(len(created), 200)
        for number in ensemble.ports:
            link = self.connect(ensemble.address(number))
            link.ok(wire.sync("/"))
            self.assertEqual(link.ok(wire.get_data(created[-1]))["data"], MEGABYTE)

    def test_http_and_locks_name_the_limit(self):
        ensemble = self.ensemble(["tree.max_bytes=1MiB"])
        api = Api(ensemble.http(1).port).session()
        for size in (1 << shift for shift in range(19, -1, -1)):
            while (refused := api.put("/tree/n-?sequential", b"x" * size)).status == 201:
                pass
        self.assertEqual(refused.outcome, (507, "tree_full"))
        self.assertEqual(refused.json["limit"], 1 << 20)
        for number in range(10_000):  # Recipes may use a reserve.
            refused = api.acquire(f"/troupe/locks/{number}-{'x' * 200}")
            if refused.status != 200:
                break
        self.assertEqual(refused.outcome, (507, "tree_full"))
        self.assertIn("max_bytes", refused.json["detail"])

    def test_full_tree_serves_everything_but_growth(self):
        ensemble = self.ensemble(["tree.max_bytes=5MiB"])
        member = ensemble.leader() % 3 + 1
        http = ensemble.http(member)
        self.assertNotIn("warnings", http.json("/health"))
        self.assertEqual(len(self.fill(ensemble.address(member))), 5)

        self.assertIn("max_bytes", http.json("/health")["warnings"][0])
        self.assertRegex(http.get("/metrics")[2], r"troupe_tree_nearly_full{.*} 1\n")
        self.wait_for_log(ensemble, member, "tree_nearly_full")
        self.wait_for_log(ensemble, ensemble.leader(), "error tree_full")

        client = KazooClient(ensemble.hosts_of(member))
        client.start(30)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        with self.assertRaises(NotReadOnlyCallError):
            client.create("/more", MEGABYTE)
        client.set("/0", b"y" * len(MEGABYTE))
        client.create("/rest", b"x" * 200_000)
        command = subprocess.run(
            [servers.troupe_program(), "--server", f"127.0.0.1:{ensemble.native_ports[member]}",
             "create", "/typed", "x" * 100_000], capture_output=True, text=True, timeout=60,
            check=False)
        self.assertIn("limit of 5242880 bytes (max_bytes", command.stderr)
        client.delete("/0")
        client.create("/more", MEGABYTE)


if __name__ == "__main__":
    main()
