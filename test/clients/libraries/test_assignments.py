#!/usr/bin/python3
"""How each library's worker gets tasks: its load and resources, and the replies to its reports."""

import os
import pathlib
import tempfile
from typing import Any

from driver import Command
from proxied import ProxiedCase
from support.api import Api
from support.case import main
from support.servers import wait_until


class Assignments(ProxiedCase):

    def call(self, method: str, **parameters: Any) -> Any:
        return Api(self.http.port).call("tasks", method, **parameters).ok().json

    def work(self, driver: Any, name: str, count: int, vans: int = 1, **fields: str) -> Command:
        """Starts a worker, and a run whose tasks have their numbers as payloads."""
        driver.proxy.requests = []
        self.call("define_job", job={"name": name, "tasks": [
            {"name": f"t{number}", "payload": str(number), "labels": [name],
             "resources": [{"name": "vans", "amount": vans}]} for number in range(count)]})
        self.call("start_run", job=name, key="1")
        worker: Command = driver.send("work", label=name, secrets_dir="", **fields)
        return worker

    def complete(self, worker: Command, name: str, count: int) -> None:
        """Finishes the last tasks, and checks that each task of the run has had one attempt."""
        for _ in range(count):
            worker.next("task")
            worker.finish()
        worker.stop()
        for task in self.call("describe_run", job=name, run="k-1")["tasks"]:
            self.assertEqual((task["state"], len(task["attempts"])), ("succeeded", 1))

    def test_load(self) -> None:
        def scenario(driver: Any, name: str) -> None:
            def await_load(load: int) -> None:
                wait_until(lambda: any((entry["labels"], entry["load"]) == ([name], load) for entry
                                       in self.call("list_workers")["workers"]), f"the load {load}")

            source = folder / name
            source.write_text("50")
            worker = self.work(driver, name, 3, vans=3, load_file=str(source))
            worker.next("task")
            await_load(50)
            source.write_text("unknown")
            wait_until(lambda: "load stays 50" in driver.log_tail(), "the warning")
            if driver.language != "go":  # Its load is an integer.
                for fraction in (0.2, 0.8):
                    source.write_text(str(fraction))
                    await_load(round(fraction))
            source.write_text("7")
            await_load(7)
            source.unlink()
            os.mkfifo(source)
            with source.open("w"):  # The load function now hangs in its read.
                worker.finish()
                self.complete(worker, name, 2)

        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.play(scenario)

    def test_polls_and_reports_bring_the_details(self) -> None:
        def scenario(driver: Any, name: str) -> None:
            self.complete(self.work(driver, name, 10), name, 10)
            self.assertNotIn(b"/describe_task", b"".join(driver.proxy.requests))

        self.play(scenario)

    def test_lost_replies(self) -> None:
        def scenario(driver: Any, name: str) -> None:
            worker = self.work(driver, name, 5)
            for _ in range(3):
                worker.next("task")
                driver.proxy.drops = {b'"succeeded"': 1}
                worker.finish()
            self.complete(worker, name, 2)
            self.assertTrue(driver.proxy.dropped)

        self.play(scenario)

    def test_a_deleted_task_is_reported(self) -> None:
        def scenario(driver: Any, name: str) -> None:
            worker = self.work(driver, name, 2)
            worker.next("task")
            worker.finish()
            worker.next("task")
            worker.send("stop").result()
            self.call("control", action="delete_job", job=name)
            worker.next("cancelled")
            worker.result()
            self.assertIn(b'"cancelled"', b"".join(driver.proxy.requests))

        self.play(scenario)


if __name__ == "__main__":
    main()
