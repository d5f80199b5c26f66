"""The bank of configs/embedded on three hosts with their own networks, and its customers.

The calling process must be in a private network (`network.enter`). BANK_PROGRAM names a bank that
was built against an installation; the default is that of the build TROUPE_BUILD. The other example
programs are in the same folder.
"""

import collections
import contextlib
import itertools
import json
import os
import pathlib
import queue
import random
import re
import signal
import subprocess
import tempfile
import threading
import time
import unittest
from collections.abc import Callable, Container, Iterable
from typing import Any

from . import isolation, network
from .case import Worker
from .servers import ROOT, SUPER_DIGEST, troupe_program, wait_until

EXAMPLES = ROOT / "configs" / "embedded"
BUILD = pathlib.Path(os.environ.get("TROUPE_BUILD", ROOT / "build" / "release"))
PROGRAM = pathlib.Path(os.environ.get("BANK_PROGRAM", BUILD / "bin" / "bank"))
PLUGINS = {} if "BANK_PROGRAM" in os.environ else {
    "TROUPE_PLUGIN_PATH": str(BUILD / "lib/troupe/plugins")}
BANK_PORT, PEER_PORT = 4242, 2888
DEADLINE_S = 90
# These are constants of bank.cpp.
PARTITIONS, OPENING_BALANCE, MAX_INTEREST, INTEREST_PERIOD_S = 64, 1000, 10, 5
CHECKSUM_MODULUS = 1_000_000_007
CUSTOMERS = [f"customer{number}" for number in range(8)]
SAVERS = [f"saver{number}" for number in range(6)]  # After their first request, only alarms act.


def partition_of(key: str) -> int:
    value = 0xcbf29ce484222325
    for byte in key.encode():
        value = (value ^ byte) * 0x100000001b3 % 2**64
    return (value ^ value >> 32) % PARTITIONS


def example_program(name: str) -> str:
    path = PROGRAM.with_name(name)
    if not path.exists():
        raise FileNotFoundError(f"{path} does not exist; build the target {name}")
    return str(path)


class Host:
    """One run of a program that prints "LINE: ANSWER" for each input line.

    `failures` gets the errors that it prints while it takes requests, and `observe` all its output.
    """

    def __init__(self, command: list[str], log: pathlib.Path, failures: list[str],
                 observe: Callable[[str, str], None] = lambda _line, _answer: None) -> None:
        self.takes_requests = True
        self._observe = observe
        self._log, self._failures, self._lock = log, failures, threading.Lock()
        self._waiting: dict[str, list[queue.SimpleQueue[str]]] = {}
        with log.open("ab") as errors:
            self.process = subprocess.Popen(
                command, cwd=log.parent, env={**os.environ, **PLUGINS}, stdin=subprocess.PIPE,
                stdout=subprocess.PIPE, stderr=errors, text=True)
        self._reader = threading.Thread(target=self._read)
        self._reader.start()

    def _read(self) -> None:
        for text in self.process.stdout or ():
            line, _, answer = text.strip().partition(": ")
            self._observe(line, answer)
            with self._lock:
                if not answer.isdigit() and self.takes_requests:
                    self._failures.append(text.strip())
                for waiting in self._waiting.pop(line, []):
                    waiting.put(answer)
        self._turn_away()

    def _turn_away(self) -> None:
        with self._lock:
            self.takes_requests = False
            for waiting in itertools.chain(*self._waiting.values()):
                waiting.put("")
            self._waiting.clear()

    def send(self, line: str) -> queue.SimpleQueue[str]:
        """The queue gets the answer, or an empty text if the host takes no requests."""
        outcome: queue.SimpleQueue[str] = queue.SimpleQueue()
        with self._lock, contextlib.suppress(BrokenPipeError):  # The reader then sees the end.
            if self.takes_requests:
                self._waiting.setdefault(line, []).append(outcome)
                print(line, file=self.process.stdin, flush=True)
            else:
                outcome.put("")
        return outcome

    def ask(self, line: str) -> str:
        return self.send(line).get(timeout=DEADLINE_S)

    def pause(self) -> None:
        """The customers repeat their transfers elsewhere, so each may arrive twice."""
        self.process.send_signal(signal.SIGSTOP)
        self._turn_away()

    def resume(self) -> None:
        self.process.send_signal(signal.SIGCONT)
        self.takes_requests = True

    def stop(self) -> int:
        self._turn_away()
        if self.process.stdin:
            self.process.stdin.close()
        return self.process.wait(DEADLINE_S)

    def kill(self) -> None:
        self._turn_away()
        with contextlib.suppress(BrokenPipeError), self.process:
            self.process.kill()
            self._reader.join()

    def log(self) -> str:
        return self._log.read_text("utf-8", "replace")


class Bank:
    """Keeps its own books, from the transfers that the bank has confirmed."""

    def __init__(self, case: unittest.TestCase) -> None:
        self.case = case
        self.folder = pathlib.Path(case.enterContext(tempfile.TemporaryDirectory()))
        self.network = network.Network((1, 2, 3))
        case.addCleanup(self.network.remove)
        self.addresses = {number: self.network.host(number) for number in (1, 2, 3)}
        self.hosts: dict[int, Host] = {}
        self.failures: list[str] = []
        self._transfers: collections.Counter[str] = collections.Counter()
        self._capital = dict.fromkeys(CUSTOMERS + SAVERS, OPENING_BALANCE)
        self._checksums: dict[str, dict[str, int]] = collections.defaultdict(dict)
        self._books, self._closing = threading.Lock(), threading.Event()
        self._customers: list[Worker] = []
        self._opened_at = time.monotonic()
        (self.folder / "hosts").touch()
        self._write_names()
        isolation.enter_mount_namespace()
        subprocess.run(["mount", "--bind", self.folder / "hosts", "/etc/hosts"], check=True)
        case.addCleanup(subprocess.run, ["umount", "-l", "/etc/hosts"], check=True)

    def _write_names(self) -> None:
        """The file keeps its size, so a concurrent lookup finds every name."""
        with (self.folder / "hosts").open("r+") as names:
            names.writelines(f"{address:15} host-{number}\n"
                             for number, address in self.addresses.items())

    def run(self, number: int, *words: str) -> str:
        return subprocess.check_output([*self.network.inside(number), *words], text=True)

    def troupe(self, number: int, *words: str, codes: Container[int] = (0,)) -> Any:
        """Returns a command's JSON, or None if it has failed."""
        done = subprocess.run(
            [*self.network.inside(number), troupe_program(), "--server", f"127.0.0.1:219{number}",
             "--json", *words], capture_output=True, text=True, timeout=DEADLINE_S, check=False)
        return json.loads(done.stdout) if done.returncode in codes else None

    def wait(self, condition: Callable[[], object], what: str) -> None:
        try:
            wait_until(condition, what, DEADLINE_S, poll_s=0.1)
        except AssertionError as error:
            logs = [f"host {number}: {host.log()[-2000:]}" for number, host in self.hosts.items()]
            raise AssertionError("\n".join([str(error), *self.failures[-5:], *logs])) from error

    def start(self, number: int, program: str = "bank") -> None:
        host = self.hosts[number] = Host(
            [*self.network.inside(number), example_program(program), f"--id={number}",
             f"--host=host-{number}", "--trusted-network"],
            self.folder / f"{number}.log", self.failures)
        self.case.addCleanup(host.kill)

    def stop(self, number: int) -> None:
        self.case.assertEqual(self.hosts[number].stop(), 0, self.hosts[number].log()[-2000:])

    def vanish(self, number: int) -> str:
        """Ends a host without a packet, and gives its name a new address. Returns the old one."""
        old, new = self.addresses[number], self.network.host(number + 10)
        network.ip("link", "set", f"member{number}", "nomaster")
        self.hosts[number].kill()
        for other in self.hosts.keys() - {number}:  # A failed ARP request would be an answer.
            self.run(other, "ip", "neighbour", "replace", old, "lladdr", "02:00:00:00:00:01", "dev",
                     "up0", "nud", "permanent")
        self.run(number, "ip", "address", "del", f"{old}/24", "dev", "up0")
        self.run(number, "ip", "address", "add", f"{new}/24", "dev", "up0")
        network.ip("link", "set", f"member{number}", "master", "members")
        self.addresses[number] = new
        self._write_names()
        return old

    def open(self, first_server: str = "host-1", serving: tuple[int, ...] = (1, 2, 3)) -> None:
        """Starts the hosts, opens the accounts, and lets each customer make transfers."""
        text = (EXAMPLES / "bank.yaml").read_text("utf-8")
        text = text.replace("127.0.0.1:2881", f"{first_server}:{PEER_PORT}")
        text = re.sub(r"127\.0\.0\.1:288(\d)", rf"host-\1:{PEER_PORT}", text)
        text = text.replace("peer.tcp,", f'peer.tcp, listen: "0.0.0.0:{PEER_PORT}", '
                                         "secret: a-secret-of-the-three-hosts,")
        text = text.replace("gateway.rpc,", f'gateway.rpc, super_digest: "{SUPER_DIGEST}",')
        (self.folder / "bank.yaml").write_text(text, "utf-8")
        for number in (1, 2, 3):
            self.start(number)
        self.await_owners(serving)
        self._opened_at = time.monotonic()
        self._confirm_all((name, *serving) for name in self._capital)
        self._customers = [Worker(self._pay_others, name, serving) for name in CUSTOMERS]
        self.case.addCleanup(self._closing.set)
        self.await_service(*serving)

    def _confirm(self, line: str, *numbers: int) -> None:
        """Repeats a line until one of these hosts has confirmed it."""
        def is_confirmed() -> bool:
            hosts = [self.hosts[number] for number in numbers if self.hosts[number].takes_requests]
            return bool(hosts) and random.choice(hosts).ask(line).isdigit()
        wait_until(is_confirmed, f"the confirmation of '{line}'", 3 * DEADLINE_S)

    def _confirm_all(self, requests: Iterable[tuple[Any, ...]]) -> None:
        for request in [Worker(self._confirm, *words) for words in requests]:
            request.finish(DEADLINE_S)

    def transfer(self, payer: str, payee: str, amount: int, *through: int) -> None:
        self._confirm(f"{payer} {self._transfers[payer] + 1} {payee} {amount}", *through)
        with self._books:
            self._transfers[payer] += 1
            self._capital[payer] -= amount
            self._capital[payee] += amount
            checksum = self._checksums[payee].get(payer, 0) * 31 + self._transfers[payer]
            self._checksums[payee][payer] = checksum % CHECKSUM_MODULUS

    def _pay_others(self, name: str, through: tuple[int, ...]) -> None:
        while not self._closing.is_set():
            amount = random.randint(1, 5) if self._capital[name] > OPENING_BALANCE // 2 else 0
            payee = random.choice(CUSTOMERS)
            self.transfer(name, payee, amount, *through)
            self._confirm(payee, *through)  # Otherwise payments could pile up at a slow account.

    def partitions(self, through: int, name: str = "accounts") -> dict[int, set[int]]:
        """The partitions of each member, by its host. Empty while partitions move."""
        group = self.troupe(through, "group", "describe", name)
        owned = {int(re.findall(r"\d", member["member"])[0]):
                 {grant["partition"] for grant in member["owned"]}
                 for member in (group["members"] if group else [])}
        return owned if sum(map(len, owned.values())) == PARTITIONS else {}

    def await_owners(self, numbers: tuple[int, ...], group: str = "accounts") -> None:
        def is_shared() -> bool:
            owned = self.partitions(min(numbers), group)
            return owned.keys() == set(numbers) and all(owned.values())
        self.wait(is_shared, f"the hosts {numbers} to share the {group}")

    def await_service(self, *numbers: int) -> None:
        """Exactly these hosts own partitions, each serves each customer, and all customers pay."""
        self.await_owners(numbers)
        self._confirm_all(itertools.product(CUSTOMERS, numbers))
        before = self._transfers.copy()
        self.wait(lambda: all(self._transfers[name] > before[name] + 2 for name in CUSTOMERS),
                  "three more transfers of each customer")

    def await_failure(self, code: str) -> None:
        seen = len(self.failures)
        self.wait(lambda: any(f": {code}: " in text for text in self.failures[seen:]), code)

    def new_account_at(self, number: int) -> str:
        owned = self.partitions(number)[number]
        name = next(name for name in (f"guest{count}" for count in itertools.count())
                    if partition_of(name) in owned and name not in self._capital)
        self._confirm(name, number)
        self._capital[name] = OPENING_BALANCE
        return name

    def end_load(self) -> None:
        self._closing.set()
        for customer in self._customers:
            customer.finish(DEADLINE_S)

    def stored_state(self, group: str, name: str) -> dict[str, Any]:
        """This starts no entity."""
        through = min(number for number, host in self.hosts.items() if host.takes_requests)
        stored = wait_until(lambda: self.troupe(through, "group", "state", group, name),
                            f"the state of {name}", DEADLINE_S)
        return json.loads(stored["data"])

    def _ledger(self, name: str) -> dict[str, Any]:
        return self.stored_state("accounts", name)

    def capital(self, name: str) -> int:
        ledger = self._ledger(name)
        return ledger["balance"] - ledger["interest"]

    def _await_exact(self, name: str, old_interest: int) -> None:
        def is_exact() -> bool:
            ledger = self._ledger(name)
            interest = ledger["interest"]
            if name in SAVERS:  # A wake that came early or counted twice would pay too much.
                self.case.assertLessEqual(interest / MAX_INTEREST * INTEREST_PERIOD_S,
                                          time.monotonic() - self._opened_at, name)
            # A lost, repeated or reordered transfer changes a checksum.
            return (interest > old_interest and ledger["checksums"] == self._checksums[name]
                    and ledger["balance"] - interest == self._capital[name])
        try:
            self.wait(is_exact, f"{name} to have {self._capital[name]}, the checksums "
                                f"{self._checksums[name]}, and more interest")
        except AssertionError as error:
            raise AssertionError(f"{self._ledger(name)}: {error}") from error

    def audit(self) -> None:
        """Without further requests, every balance becomes exact, and every alarm fires again."""
        self.end_load()
        for name, interest in [(name, self._ledger(name)["interest"]) for name in self._capital]:
            self._await_exact(name, interest)
        codes = collections.Counter(text.split(": ")[1] for text in self.failures)
        print(f"{self._transfers.total()} transfers; failed requests: {dict(codes)}")
