"""A base class for tests that slow the links between members, but not those to their clients."""

import contextlib
import itertools
import json
import sys
import unittest
from collections.abc import Iterable, Sequence

from . import network, wire
from .ensemble import Ensemble
from .holders import CommandHolder, Holder, KazooHolder, PythonHolder
from .servers import wait_until

WHY_NOT = network.cannot_throttle()
DEADLINE_S = 60
POLL_S = 0.05
MAX_SESSION_S = 40
KINDS = (CommandHolder, PythonHolder, KazooHolder)


@unittest.skipIf(WHY_NOT, str(WHY_NOT))
class LinkCase(unittest.TestCase):
    """The script calls `network.enter`. A case calls `prepare`, and then `start`."""

    logs = ""
    _lock_numbers = itertools.count(1)

    def prepare(self, settings: Sequence[str] = (), file: str = "ensemble-3.yaml",
                members: Sequence[int] = (1, 2, 3)) -> Ensemble:
        self.network = network.Network(members)
        self.addCleanup(self.network.remove)
        for member in members:
            self.network.bypass(member)
        self.ensemble = Ensemble(file, [*settings, "peers.secret=of-this-test"],
                                 {member: self.network.host(member) for member in members},
                                 {member: self.network.inside(member) for member in members})
        self.addCleanup(self.ensemble.remove)
        return self.ensemble

    def start(self) -> int:
        """Returns the leader."""
        self.ensemble.start_all()
        self.wait_until_ready()
        return self.ensemble.wait()

    def tearDown(self) -> None:
        self.logs = self.ensemble.tails()

    def run(self, result: unittest.TestResult | None = None) -> unittest.TestResult | None:
        failed = len(result.failures) + len(result.errors) if result is not None else 0
        outcome = super().run(result)
        if result is not None and len(result.failures) + len(result.errors) > failed:
            print(f"---- {self.id()}: ends of the logs:\n{self.logs}", file=sys.stderr)
        return outcome

    def others(self, member: int) -> list[int]:
        return [number for number in self.ensemble.running if number != member]

    def is_ready(self, member: int) -> bool:
        return self.ensemble.http(member).answers("/health/ready")

    def wait_until_ready(self) -> None:
        def are_ready() -> bool:
            self.assertEqual(self.ensemble.ended(), [], "these members have ended")
            return all(map(self.is_ready, self.ensemble.running))
        wait_until(are_ready, "all members to be ready", DEADLINE_S, POLL_S)

    def count_logged(self, event: str, *members: int) -> int:
        return sum(self.ensemble.members[member].log().count(f" {event} ")
                   for member in members or self.ensemble.running)

    def lacks_proof(self, member: int) -> bool:
        """Whether the member's readiness check and its log both blame a slow link."""
        status, _, body = self.ensemble.http(member).get("/health/ready")
        return (status == 503 and self.count_logged("quorum_unproven", member) > 0
                and any(finding["name"] == "quorum_unproven" and "slow" in finding["message"]
                        for finding in json.loads(body)["findings"]))

    def read_until_closed(self, link: wire.Wire) -> None:
        """A proof can return briefly while the delay grows past its length."""
        with self.assertRaises(wire.Closed):
            wait_until(lambda: link.call(wire.exists("/")).err, "the member to stop answering",
                       poll_s=POLL_S)

    def hold_locks(self, member: int, session_s: float,
                   kinds: Iterable[type[Holder]] = KINDS) -> list[Holder]:
        """Returns a holder of each kind. Each has a lock of its own."""
        return [kind(self, self.ensemble, member,
                     f"{kind.__name__}-{next(self._lock_numbers)}-at-{member}", session_s)
                for kind in kinds]

    def open_session(self, member: int) -> contextlib.AbstractContextManager[wire.Wire]:
        return contextlib.closing(wire.Wire.open(self.ensemble.address(member),
                                                 MAX_SESSION_S * 1000))

    def count_claims(self, member: int, holder: Holder) -> int:
        def list_claims() -> wire.Reply | None:
            with (contextlib.suppress(wire.Closed, ConnectionError),
                  self.open_session(member) as link):
                link.ok(wire.sync("/"))
                return link.call(wire.get_children(holder.path))
            return None
        reply = wait_until(list_claims, f"the claims of {holder.path}", DEADLINE_S, POLL_S)
        return 0 if reply.err else len(reply.value["children"])

    def lost_locks(self, holders: Iterable[Holder]) -> list[str]:
        """Returns the locks that their holders or the servers regard as lost."""
        self.wait_until_ready()
        leader = self.ensemble.wait()
        return [holder.lock for holder in holders
                if not holder.holds() or not self.count_claims(leader, holder)]

    def outlast_a_session(self, member: int, session_s: float) -> None:
        """Abandons a session at the member, and waits for its expiry. Other sessions of that
        length have then needed a heartbeat."""
        path = f"/abandoned-{next(self._lock_numbers)}"
        link = wire.Wire.open(self.ensemble.address(member), round(session_s * 1000))
        link.ok(wire.create(path, flags=1))
        link.drop()
        with self.open_session(member) as reader:
            wait_until(lambda: reader.call(wire.exists(path)).err,
                       f"the expiry of a session at member {member}", DEADLINE_S, POLL_S)
