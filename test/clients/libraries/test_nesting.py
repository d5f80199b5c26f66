#!/usr/bin/python3
"""A lock inside a lock, and a start, a put and a lock inside a handler."""

import itertools

from driver import Command, Driver
from proxied import ProxiedCase
from scenario import ScenarioCase, Subject, wait_until
from support.api import Api
from support.case import main
from support.ports import free_port


def nest(driver: Driver, path: str, inner: str, **fields: object) -> Command:
    command = driver.send("nest", path=f"/troupe/locks/{path}", inner=f"/troupe/locks/{inner}",
                          **fields)
    command.next("held")
    return command


def go_on(command: Command) -> Command:
    command.send("stop").result()
    return command


class NestedLocks(ProxiedCase):

    @classmethod
    def setUpClass(cls) -> None:
        cls.native = f"127.0.0.1:{free_port()}"
        cls.options = {"native.listen": cls.native}
        super().setUpClass()

    def await_waiter(self, name: str) -> None:
        wait_until(lambda: len(Api(self.http.port).claims(f"/troupe/locks/{name}")) == 2,
                   f"a waiter for {name}")

    def test_the_newer_of_two_opposite_calls_fails_in_any_pair_of_libraries(self) -> None:
        drivers = list(self.drivers)
        for leases in (False, True):
            drivers.append(self.enterContext(Driver("cpp")))
            drivers[-1].connect([self.native], leases=leases).result()
        for number, (older, newer) in enumerate(itertools.product(drivers, repeat=2)):
            with self.subTest(older=older.language, newer=newer.language):
                a, b = f"pair-{number}-a", f"pair-{number}-b"
                first, second = nest(older, a, b), nest(newer, b, a)
                go_on(first)
                self.await_waiter(b)
                error = go_on(second).next("error")
                self.assertEqual(error["code"], "deadlock")
                self.assertRegex(error["message"], f"{a}.*{b}|{b}.*{a}")
                self.assertNotIn("deadlock: deadlock:", error["message"])
                first.result()

    def test_a_lock_inside_itself_fails_and_inside_another_is_granted(self) -> None:
        def scenario(driver: Driver, name: str) -> None:
            self.assertEqual(go_on(nest(driver, name, name)).error(), "deadlock")
            go_on(nest(driver, name, f"{name}-other")).result()
        self.play(scenario)

    def test_a_permit_inside_a_permit_fails_only_if_no_holder_can_go_on(self) -> None:
        def scenario(driver: Driver, name: str) -> None:
            go_on(nest(driver, name, name, permits=2)).result()
            both = [nest(driver, name, name, permits=2) for _ in range(2)]
            ends = [command.next("done", "error") for command in list(map(go_on, both))]
            self.assertCountEqual([end.get("code") for end in ends], ["deadlock", None])
        self.play(scenario)

    def test_a_wait_with_a_timeout_is_part_of_no_deadlock(self) -> None:
        def scenario(driver: Driver, name: str) -> None:
            self.assertEqual(go_on(nest(driver, name, name, timeout_ms=500)).error(), "timed_out")
            other = f"{name}-other"
            timed, patient = nest(driver, name, other, timeout_ms=1500), nest(driver, other, name)
            go_on(patient)
            self.await_waiter(name)
            self.assertEqual(go_on(timed).error(), "timed_out")
            patient.result()
        self.play(scenario)

    def test_a_lock_that_another_thread_or_task_releases_is_awaited(self) -> None:
        def scenario(driver: Driver, name: str) -> None:
            driver.proxy.requests = []
            command = nest(driver, name, name, apart=True)
            self.await_waiter(name)
            go_on(command).result()
            self.assertNotIn(b'"holding"', b"".join(driver.proxy.requests))
        self.play(scenario)


class CallsInHandlers(ScenarioCase):

    def check_calls(self, subject: Subject) -> None:
        self.assertEqual(self.cluster.backlog(f"{subject.name}-inner"), {"ready": 1})
        self.assertEqual(subject.send("name", job=subject.name, key="inner").result(), "k-inner")
        subject.task("k-inner")
        subject.lock().stop()

    def test_a_task_waits_for_a_lock_and_starts_its_own_job(self) -> None:
        def scenario(subject: Subject) -> None:
            subject.connect_securely().result()
            worker, holder = subject.work(), subject.lock()
            run = subject.start_run()
            worker.next("task")
            worker.finish(f"nested {subject.name}")
            wait_until(lambda: len(self.cluster.api.claims(subject.lock_path)) == 2, "the handler")
            holder.stop()
            self.assertEqual(subject.outcome(run), (1, f"nested {subject.name}"))
            worker.next("task")
            worker.finish("second")
            self.assertEqual(subject.outcome("k-inner"), (1, "second"))
            self.check_calls(subject)
        self.play(scenario)

    def test_the_handlers_of_a_draining_worker_and_consumer_make_their_calls(self) -> None:
        def scenario(subject: Subject) -> None:
            subject.connect_securely().result()
            worker = subject.work()
            run = subject.start_run()
            worker.next("task")
            go_on(worker).finish(f"nested {subject.name}")
            self.assertEqual(subject.outcome(run), (1, f"nested {subject.name}"))
            self.check_calls(subject)

            consumer = subject.consume()
            subject.put("outer").result()
            consumer.next("message")
            go_on(consumer).finish(f"nested {subject.name}")
            consumer.result()
            subject.wait_for_backlog()
            self.assertEqual(self.cluster.backlog(f"{subject.name}-inner"), {"ready": 2})
        self.play(scenario)


if __name__ == "__main__":
    main()
