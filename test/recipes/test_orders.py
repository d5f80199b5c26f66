#!/usr/bin/python3
"""Runs configs/orders under gunicorn, through a deployment, an outage and a hung handler."""

import http.client
import json
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import unittest
from typing import Any

from support import programs
from support.api import Api
from support.case import main
from support.ensemble import Ensemble
from support.ports import free_port
from support.python_package import PACKAGE
from support.secure import environment
from support.servers import wait_until

DEADLINE_S = 60
[WORK] = re.findall(r"time\..* # Stands for the work\.", programs.shipped("orders/orders.py", {}))
# Notes each attempt's process, and waits for as long as the test holds the order.
HELD_WORK = """with open(f"{task.key}.pids", "a") as pids:
        print(os.getpid(), file=pids)
    while os.path.exists(f"{task.key}.held"):
        time.sleep(0.02)  # polling"""
# The regular expression never ends, and holds the interpreter's lock.
HANGING_WORK = f"""{HELD_WORK}
    __import__("re").match("(a*)*b", "a" * (80 if task.attempt == 1 else 1))"""


@programs.needs("gunicorn")
class Orders(unittest.TestCase):

    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.ensemble = Ensemble("single.yaml")
        self.addCleanup(self.ensemble.remove)
        self.ensemble.start_all()
        self.port = free_port()
        self.install({})
        self.start(programs.find("gunicorn"), "--workers", "2", "--preload", "--log-level", "error",
                   "--bind", f"127.0.0.1:{self.port}", "orders:app")
        wait_until(lambda: programs.listens(self.port), "gunicorn", DEADLINE_S)

    def install(self, changes: dict[str, str]) -> None:
        (self.folder / "orders.py").write_text(programs.shipped("orders/orders.py", changes))

    def start(self, *command: str) -> subprocess.Popen[bytes]:
        process = self.enterContext(subprocess.Popen(
            command, cwd=self.folder, stdin=subprocess.DEVNULL, env=environment({
                "PYTHONPATH": str(PACKAGE), "PYTHONDONTWRITEBYTECODE": "1",
                "TROUPE_URL": f"127.0.0.1:{self.ensemble.members[1].http_port}"})))
        self.addCleanup(process.terminate)
        return process

    def deploy(self, changes: dict[str, str]) -> subprocess.Popen[bytes]:
        self.install({WORK: HELD_WORK} | changes)
        worker = self.start(sys.executable, "orders.py")
        self.addCleanup(worker.kill)
        return worker

    def request(self, method: str, number: str, body: str | None = None) -> tuple[int, Any]:
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=DEADLINE_S)
        try:
            connection.request(method, f"/{number}", body)
            response = connection.getresponse()
            return response.status, json.load(response)
        finally:
            connection.close()

    def order(self, number: str, item: str = "tea") -> int:
        return self.request("PUT", number, json.dumps({"item": item}))[0]

    def await_status(self, number: str, text: str) -> Any:
        def page() -> Any:
            found = self.request("GET", number)[1]
            return text in found.get("status", "") and found
        return wait_until(page, f"order {number} to show {text!r}", DEADLINE_S, poll_s=0.05)

    def parcel(self, number: str) -> str:
        return str(self.await_status(number, "succeeded")["result"]["parcel"])

    def hold(self, number: str) -> None:
        (self.folder / f"{number}.held").touch()
        self.assertEqual(self.order(number), 201)
        self.await_status(number, "active: packing")

    def release(self, number: str) -> None:
        (self.folder / f"{number}.held").unlink()

    def attempts(self, number: str) -> list[str]:
        return (self.folder / f"{number}.pids").read_text().split()

    def test_the_shop_stays_open(self) -> None:
        self.assertLess(len(programs.shipped("orders/orders.py", {}).splitlines()), 50)
        self.take_orders_without_a_worker()
        old = self.deploy({})
        self.assertEqual(self.parcel("order:1"), "tea in a box")
        new = self.replace_worker(old)
        self.pass_an_outage()
        new.terminate()
        self.assertEqual(new.wait(DEADLINE_S), 0)
        self.kill_a_hung_handler()

    def take_orders_without_a_worker(self) -> None:
        self.assertEqual([self.order("order:1"), self.order("order:1", "coffee")], [201, 200])
        self.assertEqual(self.request("GET", "2")[0], 404)
        self.assertEqual(self.request("PUT", "2", "tea")[0], 400)
        self.await_status("order:1", "waits for a worker")  # gunicorn's processes are no workers.

    def replace_worker(self, old: subprocess.Popen[bytes]) -> subprocess.Popen[bytes]:
        self.hold("old")
        new = self.deploy({"in a box": "in a bag"})
        old.terminate()
        numbers = iter(range(1000))
        wait_until(lambda: self.order(number := f"new-{next(numbers)}") == 201
                   and self.parcel(number) == "tea in a bag", "the new code", DEADLINE_S)
        self.assertIsNone(old.poll())
        self.release("old")
        self.assertEqual((self.parcel("old"), len(self.attempts("old"))), ("tea in a box", 1))
        self.assertEqual(old.wait(DEADLINE_S), 0)
        return new

    def pass_an_outage(self) -> None:
        self.hold("before")
        self.ensemble.end(1, signal.SIGKILL)
        self.release("before")
        self.assertEqual(self.order("during"), 503)
        self.ensemble.start_all()
        self.assertEqual(self.order("during"), 201)
        self.assertEqual([self.parcel("before"), self.parcel("during")], ["tea in a bag"] * 2)
        self.assertEqual(len(self.attempts("before")), 1)

    def kill_a_hung_handler(self) -> None:
        self.deploy({WORK: HANGING_WORK, "timeout=60": "timeout=2"})
        api = Api(self.ensemble.members[1].http_port)
        wait_until(lambda: api.call("tasks", "describe_job", job="orders").ok().json[
            "definition"]["tasks"][0]["timeout_ms"] == 2000, "the new definition", DEADLINE_S)
        self.assertEqual(self.order("hung"), 201)
        self.assertEqual(self.parcel("hung"), "tea in a box")
        hung = pathlib.Path("/proc", self.attempts("hung")[0])
        wait_until(lambda: not hung.exists(), "the end of the hung process", DEADLINE_S)


if __name__ == "__main__":
    main()
