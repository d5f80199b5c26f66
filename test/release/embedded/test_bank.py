#!/usr/bin/python3
"""The bank and the auction of configs/embedded on three hosts, under load and through faults."""

import json
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest

from bench.runner.relays import DelayProxy
from support import network
from support.auctions import Auctions
from support.bank import (BANK_PORT, DEADLINE_S, EXAMPLES, MAX_INTEREST, PEER_PORT, PROGRAM, SAVERS,
                          Bank, Host)
from support.case import main
from support.secure import run_troupe
from support.servers import ROOT, SUPER_LOGIN, wait_until

WHY_NOT = network.impossible()


@unittest.skipIf(WHY_NOT, WHY_NOT)
class BankCase(unittest.TestCase):

    def setUp(self):
        self.bank = Bank(self)

    def restart_in_turn(self, *numbers):
        for number in numbers:
            self.bank.stop(number)
            self.bank.start(number)
            self.bank.await_service(1, 2, 3)

    def pause_and_resume(self, number):
        """The host resumes with accounts that have moved, so only the fence stops its saves."""
        self.bank.hosts[number].pause()
        self.bank.await_service(*{1, 2, 3} - {number})
        self.bank.hosts[number].resume()
        self.bank.await_service(1, 2, 3)

    def vanish_and_return(self, number):
        """Returns the host's old address, at which all packets are dropped."""
        address = self.bank.vanish(number)
        self.bank.start(number)
        self.bank.await_service(1, 2, 3)
        return address


class Compact(BankCase):

    def test_a_restart_fails_no_request_and_a_paused_or_a_vanished_host_loses_no_money(self):
        self.bank.open()
        self.restart_in_turn(1, 2, 3)
        self.assertEqual(self.bank.failures, [])
        self.pause_and_resume(3)
        self.vanish_and_return(2)
        self.bank.audit()


@unittest.skipIf(WHY_NOT, WHY_NOT)
class Upgrade(unittest.TestCase):

    def test_the_accounts_of_release_0_7_0_keep_their_money_and_their_numbers(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / "test/frozen/release-0.7.0/bank", folder / "bank-data/1")
        ensemble = (EXAMPLES / "bank.yaml").read_text("utf-8")
        (folder / "bank.yaml").write_text(re.sub(r', [23]: "[^"]*"', "", ensemble), "utf-8")
        network.ip("link", "set", "lo", "up")
        host = Host([str(PROGRAM)], folder / "bank.log", [])
        self.addCleanup(host.kill)

        def is_settled():
            """Bob has received the second transfer, and only that."""
            states = [run_troupe("--server", "127.0.0.1:2191", "group", "state", "accounts",
                                 name).stdout for name in ("ann", "bob")]
            ledgers = [json.loads(state) for state in states if state.startswith("{")]
            return len(ledgers) == 2 and ledgers[1]["checksums"] == {"ann": 2} and ledgers

        for line in ("ann 1 bob 70", "ann 2 bob 10"):  # The first transfer is a repetition.
            wait_until(lambda line=line: host.ask(line).isdigit(), line, DEADLINE_S)
        ledgers = wait_until(is_settled, "the credit", DEADLINE_S, 0.2)
        self.assertEqual([ledger["balance"] - ledger["interest"] for ledger in ledgers],
                         [1000 - 70 + 5 - 10, 1000 + 70 - 5 + 10])


class WithAuctions(BankCase):
    """Each host runs a process of the bank and one of the auction, which fail together."""

    def setUp(self) -> None:
        super().setUp()
        self.auctions = Auctions(self.bank)
        self.programs = (self.auctions, self.bank)  # An auction needs the bank's server to stop.

    def await_service(self, *numbers: int) -> None:
        for program in self.programs:
            program.await_service(*numbers)

    def kill_and_pause(self, killed: int, paused: int) -> None:
        for program in self.programs:
            program.hosts[killed].kill()
        self.await_service(*{1, 2, 3} - {killed})
        for program in self.programs:
            program.start(killed)
        self.await_service(1, 2, 3)
        for program in self.programs:
            program.hosts[paused].pause()
        self.await_service(*{1, 2, 3} - {paused})
        for program in self.programs:
            program.hosts[paused].resume()
        self.await_service(1, 2, 3)

    def fill_the_quota(self) -> None:
        payer, payee = self.bank.new_account_at(1), self.bank.new_account_at(2)
        self.assertIsNotNone(self.bank.troupe(1, "quota-set", "/troupe/groups", "--hard-bytes=1"))
        teller, auctioneer = self.bank.hosts[3], self.auctions.hosts[3]
        self.bank.wait(lambda: teller.ask(f"{payer} 1 {payee} 7").startswith("quota_exceeded"),
                       "the refusal of a transfer")
        balance = wait_until(lambda: (answer := teller.ask(payer)).isdigit() and answer,
                             "the payer's balance", DEADLINE_S)
        self.assertEqual(int(balance) % MAX_INTEREST, 0)
        self.assertEqual([self.bank.capital(name) for name in (payer, payee)], [1000, 1000])
        self.bank.wait(lambda: "quota" in auctioneer.ask("vase ann 7"), "the refusal of a bid")
        price = wait_until(lambda: (answer := auctioneer.ask("vase")).isdigit() and answer,
                           "the price", DEADLINE_S)
        self.assertEqual(price, "0")
        self.assertIsNotNone(self.bank.troupe(1, "quota-remove", "/troupe/groups"))
        self.bank.transfer(payer, payee, 7, 3)
        self.await_service(1, 2, 3)

    def upgrade(self, number: int) -> None:
        for program in self.programs:
            program.stop(number)
        self.bank.start(number, "bank_upgraded")
        self.auctions.start(number, "auction_upgraded")
        self.await_service(1, 2, 3)

    def test_kills_a_pause_a_full_quota_and_an_upgrade_that_adds_a_field(self) -> None:
        self.bank.open()
        self.auctions.open()
        self.kill_and_pause(killed=3, paused=2)
        self.fill_the_quota()
        self.upgrade(1)
        # Old hosts take over states with the new field.
        for program in self.programs:
            program.hosts[1].kill()
        self.await_service(2, 3)
        self.bank.start(1, "bank_upgraded")
        self.auctions.start(1, "auction_upgraded")
        self.await_service(1, 2, 3)
        self.upgrade(2)
        self.upgrade(3)
        self.auctions.audit()
        self.bank.audit()
        for name in SAVERS:
            self.assertGreater(self.bank.stored_state("accounts", name)["wakes"], 0)


class Faults(BankCase):

    def test_kills_and_pauses_of_each_host(self):
        self.bank.open()
        for number in (1, 2, 3):
            self.bank.hosts[number].kill()
            self.bank.await_service(*{1, 2, 3} - {number})
            self.bank.start(number)
            self.bank.await_service(1, 2, 3)
            self.pause_and_resume(number)
        self.bank.audit()

    def move_leadership(self, number):
        words = [f"--auth=digest:{SUPER_LOGIN}", "member", "transfer-leader", str(number)]
        self.bank.wait(lambda: self.bank.troupe(number, *words) == {"leader": number},
                       f"host {number} to lead")

    def test_the_leadership_moves_to_each_host(self):
        self.bank.open()
        for number in (1, 2, 3, 1):  # Host 1 may lead at the start.
            self.move_leadership(number)
            self.bank.await_service(1, 2, 3)
        self.bank.audit()

    def test_accounts_move_to_a_lagging_follower(self):
        relay = self.enterContext(DelayProxy(PEER_PORT, PEER_PORT,
                                             hosts=(network.CLIENTS, self.bank.addresses[1])))
        relay.one_way_s = 0.15
        threading.Thread(target=relay.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(relay.shutdown)
        # Server 1 cannot dial, so all its links pass the relay.
        self.bank.run(1, "ip", "rule", "add", "dport", str(PEER_PORT), "blackhole")
        self.bank.open(first_server=network.CLIENTS)
        self.restart_in_turn(1, 1)  # A slow account may outlast stop_timeout, and fail requests.
        self.bank.audit()

    def test_each_host_vanishes_and_returns_with_another_address(self):
        self.bank.open()
        for number in (1, 2, 3):
            address = self.vanish_and_return(number)
            for other in {1, 2, 3} - {number}:
                words = ["ss", "-Htn", "state", "established",
                         f"dst {address} and ( sport = {BANK_PORT} or dport = {BANK_PORT} )"]
                self.bank.wait(lambda other=other, words=words: not self.bank.run(other, *words),
                               f"host {other} to close its connection to {address}")
        self.bank.audit()

    def test_the_quorum_is_lost_by_kills_and_by_the_network(self):
        self.bank.open()
        for number in (2, 3):
            self.bank.hosts[number].kill()
        self.bank.await_failure("no_owner")
        for number in (2, 3):
            self.bank.start(number)
        self.bank.await_service(1, 2, 3)
        earlier = {host: len(host.log()) for host in self.bank.hosts.values()}

        def count_logs_with(text):
            return sum(text in host.log()[size:] for host, size in earlier.items())
        for number in (1, 2):
            network.ip("link", "set", f"member{number}", "nomaster")
        # Host 1 has just lost a session, and does not repeat its warning within a minute.
        self.bank.wait(lambda: count_logs_with("session_lost") >= 2, "the loss of the sessions")
        for number in (1, 2):
            network.ip("link", "set", f"member{number}", "master", "members")
        self.bank.await_service(1, 2, 3)
        # The new leader keeps the lost sessions for their timeout, but no host waits for its own.
        self.assertEqual(count_logs_with("another session has the address"), 0)
        self.bank.audit()

    def await_cuts(self, expected):
        def matches():
            report = self.bank.troupe(2, "doctor", codes=(0, 1, 2))
            return report and expected == [
                f"host-1:{BANK_PORT}" in found["message"] for found in report["findings"]
                if found.get("name") == "group_members_unreachable"]
        self.bank.wait(matches, f"{len(expected)} findings of doctor that name host 1")

    def test_doctor_reports_a_cut_and_an_interrupted_transfer_arrives(self):
        self.bank.open()
        self.bank.end_load()
        self.move_leadership(3)  # The pause of host 2 must not start an election.
        payer, payee = self.bank.new_account_at(1), self.bank.new_account_at(2)
        rules = [["ip", "rule", "add", side, str(BANK_PORT), "blackhole"]
                 for side in ("sport", "dport")]
        for rule in rules:
            self.bank.run(1, *rule)
        self.bank.transfer(payer, payee, 70, 1)
        self.bank.hosts[2].send(payer)
        self.await_cuts([True])
        # The credit travels through the ensemble, so the cut does not stop it.
        self.bank.wait(lambda: [self.bank.capital(name) for name in (payer, payee)] == [930, 1070],
                       "the credit to arrive during the cut")

        # The payer's host dies before the payee's host can handle the second credit.
        self.bank.hosts[2].pause()
        self.bank.transfer(payer, payee, 30, 1)
        self.bank.hosts[1].kill()
        self.bank.hosts[2].resume()
        self.await_cuts([])
        self.bank.audit()

    def test_a_member_that_cannot_listen_takes_no_partitions(self):
        squatter = self.enterContext(subprocess.Popen(
            [*self.bank.network.inside(3), sys.executable, "-c",
             f"import socket; held = socket.create_server(('', {BANK_PORT})); print(flush=True); "
             "input()"], stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(squatter.kill)
        squatter.stdout.readline()
        self.bank.open(serving=(1, 2))
        self.bank.wait(lambda: f"cannot listen at host-3:{BANK_PORT}" in self.bank.hosts[3].log(),
                       "host 3 to log the reason")
        self.assertEqual(set(self.bank.partitions(1)), {1, 2})
        squatter.kill()
        self.bank.await_service(1, 2, 3)
        self.bank.audit()


if __name__ == "__main__":
    network.enter()
    main()
