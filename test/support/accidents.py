"""Base class for tests of operators' mistakes with the data directory of a real server."""

import unittest

from . import servers, wire
from .ensemble import Ensemble

# Members keep so little log that a member which is 300 writes behind needs a snapshot.
TRIMMED_LOG = ("log.segment_bytes=16KiB", "log.first_segment_bytes=16KiB",
               "log.snapshot_transactions=50", "log.snapshots_kept=1", "broadcast.keep_bytes=1KiB")


class AccidentCase(unittest.TestCase):
    """Makes servers that end with the test, and writes and reads the children of /all."""

    def single(self, options=None, **kwargs):
        """Returns a single server with its data on disk. The caller starts it."""
        server = servers.Troupe(servers.troupe_config("single.yaml"), options, **kwargs)
        self.addCleanup(server.remove)
        self.addCleanup(server.stop)
        return server

    def ensemble(self, settings=(), **kwargs):
        """Returns three members that serve."""
        ensemble = Ensemble(settings=settings, **kwargs)
        self.addCleanup(ensemble.remove)
        ensemble.start_all()
        return ensemble

    @staticmethod
    def directory(ensemble, number):
        return ensemble.members[number].data_dir

    @staticmethod
    def ensemble_id(ensemble):
        """Waits until the running members are strict about one id, and returns it."""
        def agreed():
            facts = [ensemble.facts(number, "broadcast") for number in ensemble.running]
            ids = {one["ensemble_id"] for one in facts}
            return all(one["ensemble_strict"] == "true" for one in facts) and len(ids) == 1 \
                and ids.pop()
        return servers.wait_until(agreed, "one ensemble id on all members", 30.0)

    @staticmethod
    def wait_for_log(ensemble, number, text):
        """Returns the first line with `text` in the member's log."""
        def find():
            lines = ensemble.log_path(number).read_text().splitlines()
            return next((line for line in lines if text in line), None)
        return servers.wait_until(find, f"{text} in the log of member {number}", 30.0)

    def connect(self, address):
        link = wire.Wire.open(address)
        self.addCleanup(link.drop)
        return link

    def create(self, address, numbers):
        """Creates /all/NUMBER for each number, one batch of the log each."""
        link = self.connect(address)
        link.call(wire.create("/all"))
        for number in numbers:
            link.ok(wire.create(f"/all/{number}", b"x" * 100))

    def created(self, address):
        link = self.connect(address)
        link.ok(wire.sync("/"))
        return sorted(map(int, link.ok(wire.get_children("/all"))["children"]))

    def refusal(self, server):
        """Starts a server that must refuse to serve, and returns its last line."""
        with self.assertRaisesRegex(servers.ServerError, "ended with exit code 1 "):
            server.start()
        return server.log_tail(1)
