#!/usr/bin/python3
"""The shopping carts of release 0.6.0 on three processes, through a kill and a pause."""

import collections
import itertools
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import threading
import unittest
from collections.abc import Callable

from kazoo.client import KazooClient

from support.case import main
from support.ports import free_port
from support.release import PREVIOUS_PROGRAM, upgrades_from
from support.servers import ROOT, troupe_program, wait_until

EXAMPLES = ROOT / "test/frozen/release-0.6.0/carts"
BUILD = pathlib.Path(os.environ.get("TROUPE_BUILD", ROOT / "build" / "release"))
DEADLINE_S = 90
IN_FLIGHT = 8
UNDELIVERED = {"buffer_full:", "no_owner:", "connect_failed:", "member_stopped:"}


class Shop:
    """One process, and a caller that sends it the next item after each answer."""

    def __init__(self, case: "CartsCase", number: int) -> None:
        self.case, self.is_calling, self.lock = case, True, threading.Lock()
        self.address = f"127.0.0.1:{case.ports[number]['CARTS']}"
        self.answers: list[list[str]] = []
        ports = {name: str(port) for name, port in case.ports[number].items()}
        with open(case.folder / f"{number}.log", "ab") as log:
            self.process = subprocess.Popen(
                [case.program, f"--id={number}", f"--port={ports['CARTS']}"], cwd=case.folder,
                env={**os.environ, **case.environment, **ports}, stdin=subprocess.PIPE,
                stdout=subprocess.PIPE, stderr=log, text=True)
        self.reader = threading.Thread(target=self.call)
        self.reader.start()
        case.addCleanup(self.kill)

    def send(self, line: str) -> None:
        with self.lock:
            if self.is_calling:
                print(line, file=self.process.stdin, flush=True)

    def call(self) -> None:
        for _ in range(IN_FLIGHT):
            self.send(self.case.next_item())
        for line in self.process.stdout:
            self.answers.append(line.split())
            self.send(self.case.next_item())

    def stop_calling(self) -> None:
        with self.lock:
            self.is_calling = False

    def is_paused(self) -> bool:
        return ") T " in pathlib.Path(f"/proc/{self.process.pid}/stat").read_text("ascii")

    def kill(self) -> None:
        self.stop_calling()
        with self.process:
            self.process.kill()
            self.reader.join()


class CartsCase(unittest.TestCase):
    carts = 50
    program = BUILD / "bin" / "carts"
    environment = {"TROUPE_PLUGIN_PATH": str(BUILD / "lib/troupe/plugins")}

    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.items = itertools.count()
        self.shops: dict[int, Shop] = {}
        self.ports = {number: {name: free_port() for name in ("CARTS", "NATIVE", "CLIENTS")}
                      for number in (1, 2, 3)}
        text = (EXAMPLES / "carts.yaml").read_text("utf-8")
        text = re.sub(r"127\.0\.0\.1:288\d", lambda _: f"127.0.0.1:{free_port()}", text)
        text = text.replace("219${node.id}", "${NATIVE}")
        text += '  clients: { type: gateway.zookeeper, listen: "127.0.0.1:${CLIENTS}" }\n'
        (self.folder / "carts.yaml").write_text(text, "utf-8")

    def next_item(self) -> str:
        number = next(self.items)
        return f"customer{number % self.carts} item{number}"

    def wait(self, condition: Callable[[], object], what: str) -> None:
        try:
            wait_until(condition, what, DEADLINE_S)
        except AssertionError as error:
            logs = [log.read_text("utf-8")[-1500:] for log in sorted(self.folder.glob("*.log"))]
            logs += [" ".join(words) for shop in self.shops.values() for words in shop.answers[-3:]]
            raise AssertionError("\n".join([str(error), *logs])) from error

    def owners(self, through: int) -> set[str]:
        done = subprocess.run(
            [troupe_program(), "--server", f"127.0.0.1:{self.ports[through]['NATIVE']}", "--json",
             "group", "describe", "carts"], capture_output=True, text=True, check=False)
        members = json.loads(done.stdout)["members"] if done.returncode == 0 else []
        return {member["member"] for member in members if member["owned"]}

    def await_service(self, numbers: set[int]) -> None:
        """Exactly these processes own partitions, and then each cart takes another item."""
        shops = [self.shops[number] for number in numbers]
        self.wait(lambda: self.owners(min(numbers)) == {shop.address for shop in shops},
                  f"the members {numbers} to share the carts")
        seen = {shop: len(shop.answers) for shop in shops}

        def all_served() -> bool:
            served = [{words[1] for words in shop.answers[seen[shop]:] if words[0] == "added"}
                      for shop in shops]
            return all(served) and len(set().union(*served)) == self.carts
        self.wait(all_served, f"an item in each cart through the members {numbers}")

    def pause_an_owner(self) -> None:
        def failures() -> int:
            return sum(words[2] == "pause" for words in self.shops[2].answers)

        def paused() -> set[int]:
            return {number for number, shop in self.shops.items() if shop.is_paused()}

        while not paused():
            before = failures()
            self.shops[2].send("customer0 pause")
            self.wait(lambda before=before: paused() or failures() > before, "a pause")
        owner = self.shops[min(paused())]
        self.await_service({1, 2, 3} - paused())
        owner.process.send_signal(signal.SIGCONT)
        self.wait(lambda: any(words[0] == "late" for words in owner.answers), "the late write")
        self.assertEqual([words[2] for words in owner.answers if words[0] == "late"], ["fenced"])

    def stored_items(self) -> collections.Counter[tuple[str, str]]:
        client = KazooClient(f"127.0.0.1:{self.ports[1]['CLIENTS']}")
        client.start(DEADLINE_S)
        try:
            client.sync("/carts")
            return collections.Counter(
                (cart, name.split("-")[0]) for cart in client.get_children("/carts")
                for name in client.get_children(f"/carts/{cart}"))
        finally:
            client.stop()
            client.close()

    def check_carts(self) -> None:
        self.shops = {number: Shop(self, number) for number in (1, 2, 3)}
        self.await_service({1, 2, 3})
        killed = self.shops[1]
        killed.kill()
        self.await_service({2, 3})
        self.shops[1] = Shop(self, 1)
        self.await_service({1, 2, 3})
        self.pause_an_owner()
        self.await_service({1, 2, 3})

        for shop in self.shops.values():
            shop.stop_calling()
        answers = [words for shop in (killed, *self.shops.values()) for words in shop.answers]
        stored = self.stored_items()
        added = {(words[1], words[2]) for words in answers if words[0] == "added"}
        failed = [words for words in answers if words[0] == "failed"]
        print(len(added), "items added; errors:", collections.Counter(words[3] for words in failed))
        self.assertEqual(added - set(stored), set())
        self.assertEqual(set(stored.values()), {1})
        self.assertEqual(stored["customer0", "pause"], 0)
        self.assertEqual([words for words in failed
                          if words[3] in UNDELIVERED and (words[1], words[2]) in stored], [])

        self.shops[3].process.stdin.close()
        self.assertEqual(self.shops[3].process.wait(DEADLINE_S), 0)


class Small(CartsCase):

    def test_each_acknowledged_item_is_stored_once(self) -> None:
        self.check_carts()


@upgrades_from("0.6.0")
class BesideRelease6(CartsCase):

    def start_server(self, number: int) -> subprocess.Popen[bytes]:
        ports = {name: str(port) for name, port in self.ports[number].items()}
        with open(self.folder / f"{number}.log", "ab") as log:
            server = self.enterContext(subprocess.Popen(
                [str(PREVIOUS_PROGRAM), "run", "carts.yaml", "--set", f"node.id={number}"],
                cwd=self.folder, env={**os.environ, **ports}, stderr=log))
        self.addCleanup(server.kill)
        return server

    def await_write(self, through: int) -> None:
        command = [troupe_program(), "--server", f"127.0.0.1:{self.ports[through]['NATIVE']}",
                   "set", "/", "ready"]
        self.wait(lambda: subprocess.run(command, capture_output=True, check=False).returncode == 0,
                  f"a write through the member {through}")

    def test_a_member_joins_and_stops_under_a_leader_of_that_release(self) -> None:
        servers = {number: self.start_server(number) for number in (1, 2, 3)}
        for number in servers:
            self.await_write(number)
        servers[1].terminate()
        servers[1].wait(DEADLINE_S)
        self.await_write(2)
        self.shops = {1: Shop(self, 1)}
        self.await_service({1})
        self.shops[1].stop_calling()
        self.shops[1].process.stdin.close()
        self.assertEqual(self.shops[1].process.wait(DEADLINE_S), 0)


class Installed(CartsCase):
    carts = 1000
    environment = {}

    def test_a_thousand_carts_built_outside_the_checkout(self) -> None:
        prefix, source = self.folder / "prefix", self.folder / "application"
        shutil.copytree(EXAMPLES, source)
        for words in (["--install", BUILD, "--prefix", prefix],
                      ["-G", "Ninja", "-S", source, "-B", source / "build",
                       f"-DCMAKE_PREFIX_PATH={prefix}", "-DCMAKE_CXX_FLAGS=-Wall -Wextra -Werror"],
                      ["--build", source / "build", "--target", "carts"]):
            done = subprocess.run(["cmake", *words], capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.program = source / "build" / "carts"
        self.check_carts()


if __name__ == "__main__":
    main()
