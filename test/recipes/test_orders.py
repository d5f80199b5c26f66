#!/usr/bin/python3
"""Runs the Django project configs/orders under gunicorn, through outages and deployments."""

import concurrent.futures
import http.client
import json
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from typing import Any, NamedTuple

from support import programs
from support.case import main
from support.ensemble import Ensemble
from support.ports import free_port
from support.postgresql import PostgreSql, needs_django
from support.python_package import PACKAGE, troupe
from support.secure import environment
from support.servers import ROOT, wait_until

DEADLINE_S = 60
SLOTS = 4
TENANTS = 20
[WORK] = re.findall(r"time\..* # Stands for the work\.",
                    programs.shipped("orders/shop/jobs.py", {}))
THREADS = {", processes=True, max_tasks_per_child=1000": ""}
PROCESSES = {"max_tasks_per_child=1000": "max_tasks_per_child=20"}
NEW_CODE = {"in a box": "in a bag", "timeout=60": "timeout=300"}


class Attempt(NamedTuple):
    key: str
    listed_connections: str
    open_connections: str


@needs_django
@programs.needs("gunicorn")
class ShopCase(unittest.TestCase):

    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / "configs/orders", self.folder, dirs_exist_ok=True)
        shutil.copy(pathlib.Path(__file__).with_name("orders_probe.py"), self.folder)
        (self.folder / "attempts").touch()
        self.log = self.enterContext((self.folder / "log").open("ab"))
        self.database = self.enterContext(PostgreSql())
        self.ensemble = Ensemble("single.yaml")
        self.addCleanup(self.ensemble.remove)
        self.url = f"127.0.0.1:{self.ensemble.members[1].http_port}"
        self.client = self.enterContext(troupe.Client(self.url, timeout=DEADLINE_S))
        self.port = free_port()
        self.manage("migrate")
        self.start("web", "-m", "gunicorn", "--workers", "2", "--preload", "--log-level", "error",
                   "--bind", f"127.0.0.1:{self.port}", "shop.wsgi")
        self.wait(lambda: programs.listens(self.port), "gunicorn")

    def wait(self, condition: Any, subject: str, deadline_s: float = DEADLINE_S) -> Any:
        try:
            return wait_until(condition, subject, deadline_s, poll_s=0.05)
        except AssertionError:
            print(self.output()[-5000:], file=sys.stderr)
            raise

    def output(self) -> str:
        return (self.folder / "log").read_text()

    def start(self, name: str, *arguments: str) -> subprocess.Popen[bytes]:
        process = self.enterContext(subprocess.Popen(
            [sys.executable, "-B", *arguments], cwd=self.folder, stdin=subprocess.DEVNULL,
            stdout=self.log, stderr=self.log, env=environment({
                "PYTHONPATH": PACKAGE, "TROUPE_URL": self.url, "PGAPPNAME": name,
                "HOME": self.folder, **self.database.environment})))
        self.addCleanup(process.terminate)
        return process

    def manage(self, *arguments: str) -> None:
        self.assertEqual(self.start("manage", "manage.py", *arguments).wait(DEADLINE_S), 0,
                         self.output())

    def deploy(self, name: str, changes: dict[str, str]) -> subprocess.Popen[bytes]:
        """Returns a new worker when it has registered. The web processes keep their old code."""
        (self.folder / "shop/jobs.py").write_text(programs.shipped(
            "orders/shop/jobs.py", {WORK: '__import__("orders_probe").work(task)'} | changes))
        worker = self.start(name, "manage.py", "worker")
        self.addCleanup(worker.kill)
        self.wait(lambda: f"-{worker.pid}-" in str(self.client.recipe("tasks").list_workers()),
                  f"the worker {name}")
        return worker

    def request(self, method: str, key: str, body: str | None = None) -> tuple[int, Any]:
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=DEADLINE_S)
        try:
            connection.request(method, "/" + key.replace(":", "/"), body)
            response = connection.getresponse()
            is_json = response.getheader("Content-Type") == "application/json"
            return response.status, json.load(response) if is_json else {}
        finally:
            connection.close()

    def order(self, key: str, item: str = "tea") -> int:
        return self.request("PUT", key, item)[0]

    def place(self, key: str) -> None:
        """Repeats the request after a 503, as the shop's callers must."""
        self.wait(lambda: self.order(key) in (200, 201), f"order {key} to be accepted")

    def await_status(self, key: str, text: str) -> Any:
        def page() -> Any:
            found = self.request("GET", key)[1]
            return text in found.get("status", "") and found
        return self.wait(page, f"order {key} to show {text!r}")

    def parcel(self, key: str) -> str:
        return str(self.await_status(key, "packed")["parcel"])

    def hold(self, key: str) -> None:
        (self.folder / f"{key}.held").touch()
        self.place(key)
        self.await_status(key, "active: packing")
        self.wait(lambda: self.attempts(key), f"the work on order {key}")

    def release(self, key: str) -> None:
        (self.folder / f"{key}.held").unlink()

    def attempts(self, key: str = "") -> list[Attempt]:
        lines = (self.folder / "attempts").read_text().splitlines()
        return [Attempt(*line.split()) for line in lines if not key or line.startswith(f"{key} ")]

    def timeout_s(self) -> int:
        job = self.client.recipe("tasks").describe_job(job="packing")["definition"]
        return int(job["tasks"][0]["timeout_ms"]) // 1000

    def serve(self, runs: int, mode: dict[str, str]) -> None:
        """PostgreSQL restarts after a third of the orders, and a deployment follows the second."""
        self.ensemble.start_all()
        old = self.deploy("old", mode)
        keys = [f"tenant-{index % TENANTS}:{index}" for index in range(runs)]
        first, second, third = keys[:runs // 3], keys[runs // 3:-runs // 3], keys[-runs // 3:]
        callers = self.enterContext(concurrent.futures.ThreadPoolExecutor(4))
        list(callers.map(self.place, first))
        self.hold("held:1")
        placed = callers.map(self.place, second)
        self.database.stop()
        self.release("held:1")
        self.assertEqual(self.order("held:2"), 503)
        self.wait(lambda: "(key 'held:1') failed" in self.output(), "a failure")
        self.database.start()
        list(placed)
        self.parcel("held:1")
        placed = callers.map(self.place, third[:-1])
        new = self.deploy("new", mode | NEW_CODE)
        old.terminate()
        self.assertEqual(old.wait(DEADLINE_S), 0)
        list(placed)
        self.place(third[-1])

        job = self.client.job("packing")
        self.assertEqual({job.run(key).wait(timeout=5 * DEADLINE_S) for key in keys}, {"succeeded"})
        self.assertEqual(self.database.query("SELECT count(*), count(NULLIF(parcel, '')) FROM "
                                             "shop_order"), f"{runs + 1}|{runs + 1}")
        self.assertEqual((self.parcel(third[-1]), self.timeout_s()), ("tea in a bag", 300))
        attempts = self.attempts()
        listed = max(int(attempt.listed_connections) for attempt in attempts)
        print(f"{len(attempts)} attempts; at most {listed} listed connections", file=sys.stderr)
        self.assertLessEqual(max(int(attempt.open_connections) for attempt in attempts), SLOTS)
        self.wait(lambda: self.database.query("SELECT count(*) FROM pg_stat_activity WHERE "
                                              "application_name = 'new'") == "0", "no connection")
        self.assertIsNone(new.poll())


class Orders(ShopCase):

    def test_threads_outlast_the_database_and_a_deployment(self) -> None:
        self.serve(60, THREADS)

    def test_the_shop_stays_open(self) -> None:
        self.work_without_troupe()
        self.ensemble.start_all()
        self.take_orders_without_a_worker()
        old = self.deploy("old", {})
        self.assertEqual(self.parcel("acme:1"), "tea in a box")
        self.limit_a_tenant()
        new = self.replace_worker(old)
        self.pass_an_outage_of_the_database()
        self.pass_an_outage_of_troupe()
        new.terminate()
        self.assertEqual(new.wait(DEADLINE_S), 0)
        self.kill_a_hung_handler()

    def work_without_troupe(self) -> None:
        self.manage("makemigrations", "--check", "--dry-run")
        self.manage("test")
        self.assertIn("Ran 2 tests", self.output())

    def take_orders_without_a_worker(self) -> None:
        self.assertEqual([self.order("acme:1"), self.order("acme:1", "coffee")], [201, 200])
        self.assertEqual(self.request("GET", "acme:2")[0], 404)
        for item in ("", "\xff", "a\0", "a" * 101):
            self.assertEqual(self.order("acme:2", item), 400)
        self.await_status("acme:1", "waits for a worker")  # gunicorn's processes are no workers.

    def limit_a_tenant(self) -> None:
        self.hold("busy:1")
        self.hold("busy:2")
        self.place("busy:3")
        self.await_status("busy:3", "has reached the job's tenant_limit")
        self.place("other:1")
        self.parcel("other:1")
        self.assertEqual(self.attempts("busy:3"), [])
        self.release("busy:1")
        self.release("busy:2")
        self.parcel("busy:3")

    def replace_worker(self, old: subprocess.Popen[bytes]) -> subprocess.Popen[bytes]:
        self.hold("acme:old")
        new = self.deploy("new", NEW_CODE)
        old.terminate()
        self.wait(lambda: any(worker["draining"] and f"-{old.pid}-" in worker["worker"] for worker
                              in self.client.recipe("tasks").list_workers()["workers"]), "a drain")
        self.place("acme:new")
        self.assertEqual((self.parcel("acme:new"), self.timeout_s()), ("tea in a bag", 300))
        self.assertIsNone(old.poll())
        self.release("acme:old")
        self.assertEqual(self.parcel("acme:old"), "tea in a box")
        self.assertEqual((old.wait(DEADLINE_S), len(self.attempts("acme:old"))), (0, 1))
        return new

    def pass_an_outage_of_the_database(self) -> None:
        self.hold("acme:rolled-back")
        self.database.stop()
        self.database.start()
        self.release("acme:rolled-back")
        self.assertEqual(self.parcel("acme:rolled-back"), "tea in a bag")
        self.assertEqual(len(self.attempts("acme:rolled-back")), 2)

    def pass_an_outage_of_troupe(self) -> None:
        self.hold("before:1")
        self.ensemble.end(1, signal.SIGKILL)
        self.release("before:1")
        self.assertEqual(self.order("during:1"), 503)
        self.assertEqual(self.parcel("before:1"), "tea in a bag")
        self.ensemble.start_all()
        self.await_status("during:1", "not started")
        self.place("during:1")
        self.assertEqual(self.parcel("during:1"), "tea in a bag")
        self.client.job("packing").run("before:1").result(timeout=DEADLINE_S)
        self.assertEqual(len(self.attempts("before:1")), 1)

    def kill_a_hung_handler(self) -> None:
        self.deploy("impatient", {"timeout=60": "timeout=3"})
        self.place("hung:1")
        self.assertEqual(self.parcel("hung:1"), "tea in a box")
        hung = pathlib.Path("/proc", (self.folder / "hung.pid").read_text().strip())
        self.wait(lambda: not hung.exists(), "the end of the hung process")


class FullSize(ShopCase):

    def test_threads(self) -> None:
        self.serve(3000, THREADS)

    def test_processes(self) -> None:
        self.serve(3000, PROCESSES)


if __name__ == "__main__":
    main()
