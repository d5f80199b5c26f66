"""The auction of configs/embedded on the hosts and servers of a `Bank`, and its bidders."""

import collections
import dataclasses
import itertools
import random
import threading
import time

from .bank import DEADLINE_S, Bank, Host, example_program
from .case import Worker

QUIET_PERIOD_S = 2


@dataclasses.dataclass
class Lot:
    """What the bidders have seen of one lot. All times are monotonic."""
    bid_times: dict[int, float] = dataclasses.field(default_factory=dict)  # By their amounts.
    shown_price: int = 0  # The highest price in an answer.
    closed_at: float = float("inf")  # When the first answer or announcement said so.
    announced_prices: list[int] = dataclasses.field(default_factory=list)


class Auctions:

    def __init__(self, bank: Bank) -> None:
        self.bank, self.case = bank, bank.case
        self.hosts: dict[int, Host] = {}
        self.failures: list[str] = []
        self._lots: dict[str, Lot] = collections.defaultdict(Lot)
        self._finished: collections.Counter[str] = collections.Counter()  # Lots, by bidder.
        self._closing = threading.Event()
        self._bidders: dict[str, Worker] = {}

    def start(self, number: int, program: str = "auction") -> None:
        host = self.hosts[number] = Host(
            [*self.bank.network.inside(number), example_program(program),
             f"--server=127.0.0.1:219{number}", f"--host=host-{number}",
             "--trusted-network", f"--quiet-seconds={QUIET_PERIOD_S}"],
            self.bank.folder / f"auction-{number}.log", self.failures, self._observe)
        self.case.addCleanup(host.kill)

    def stop(self, number: int) -> None:
        self.case.assertEqual(self.hosts[number].stop(), 0, self.hosts[number].log()[-2000:])

    def open(self) -> None:
        for number in (1, 2, 3):
            self.start(number)
        self._bidders = {name: Worker(self._buy_lots, name) for name in ("ann", "bob", "eve")}
        self.case.addCleanup(self._closing.set)
        self.await_service(1, 2, 3)

    def _observe(self, line: str, answer: str) -> None:
        """Takes each line of output, also an answer that has come too late for its bidder."""
        name, *rest = line.split()
        lot = self._lots[name]
        if answer.isdigit():
            lot.shown_price = max(lot.shown_price, int(answer))
        if rest == ["sold"]:
            lot.announced_prices.append(int(answer))
        if rest == ["sold"] or answer == "closed":
            lot.closed_at = min(lot.closed_at, time.monotonic())

    def _ask(self, line: str) -> str:
        hosts = [host for host in list(self.hosts.values()) if host.takes_requests]
        return random.choice(hosts).ask(line) if hosts else ""

    def _buy_lots(self, bidder: str) -> None:
        """Bids at random times, some of them around the lot's closing, and then awaits that."""
        for count in itertools.count():
            name = f"{bidder}{count}"
            lot = self._lots[name]
            while lot.shown_price == 0 or (len(lot.bid_times) < 2 and not lot.announced_prices):
                amount = len(lot.bid_times) + 1
                lot.bid_times[amount] = time.monotonic()
                self._ask(f"{name} {bidder} {amount}")
                self._ask(name)
                self._closing.wait(random.uniform(0, QUIET_PERIOD_S * 1.1))
            self.bank.wait(lambda name=name: self._ask(f"{name} {bidder} 0") == "closed",
                           f"{name} to close")
            self._finished[bidder] += 1
            if self._closing.is_set():
                return

    def await_service(self, *numbers: int) -> None:
        """Exactly these hosts own partitions, and each bidder's current lot closes."""
        self.bank.await_owners(numbers, "lots")
        before = self._finished.copy()
        self.bank.wait(lambda: all(self._finished[name] > before[name] for name in self._bidders),
                       "a lot of each bidder to close")

    def audit(self) -> None:
        self._closing.set()
        for bidder in self._bidders.values():
            bidder.finish(DEADLINE_S)
        lots = {name: lot for name, lot in self._lots.items() if lot.bid_times}
        states = {name: self.bank.stored_state("lots", name) for name in lots}
        for name, lot in lots.items():
            state = states[name]
            context = f"{name}: {state}, {lot}"
            self.case.assertTrue(state["is_closed"], context)
            self.case.assertGreaterEqual(state["price"], lot.shown_price, context)
            self.case.assertIn(lot.announced_prices, ([], [state["price"]]), context)
            self.case.assertEqual(state.get("wakes", 1), 1, context)
            self.case.assertGreaterEqual(lot.closed_at - lot.bid_times[state["price"]],
                                         QUIET_PERIOD_S, context)
        self.case.assertEqual({"wakes" in state for state in states.values()}, {False, True},
                              "both versions must have closed lots")
        announced = sum(len(lot.announced_prices) for lot in lots.values())
        self.case.assertGreater(announced, 0)
        print(f"{len(lots)} lots have closed, {announced} with an announcement")
