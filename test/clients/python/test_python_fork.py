#!/usr/bin/python3
"""A forked child of a Python client has its own connections and session, and leaves its parent's
alone. Each case is a program of its own, because its children unwind the whole stack."""

import os
import shutil
import signal
import subprocess
import sys
import tempfile
import textwrap

from support.case import main
from support.python_package import DEADLINE_S, PACKAGE, PythonCase

PRELUDE = """
import asyncio, contextlib, ctypes, logging, multiprocessing, os, sys, threading, time, warnings
import troupe, troupe.aio

# Python 3.12 and later warn of every fork in a process with threads.
warnings.filterwarnings("ignore", "This process .* is multi-threaded", DeprecationWarning)
URL, NAME = sys.argv[1:]
PATH = f"/{NAME}"
processes = multiprocessing.get_context("fork")

def join_child():
    assert os.wait()[1] == 0, "the child has failed"

def fork_and_exit():
    if os.fork() == 0:
        sys.exit()
    join_child()

def in_child(function):
    child = processes.Process(target=function)
    child.start()
    child.join()
    assert child.exitcode == 0, "the child has failed"

def raises(kind, function):
    try:
        function()
    except kind as error:
        assert "parent process" in str(error), error
    else:
        raise AssertionError(f"no {kind.__name__}")

def wait_until(condition):
    while not condition():
        time.sleep(0.01)  # polling
"""


class ForkCase(PythonCase):

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        # The programs share the byte code of a copy, so that only the first one compiles it.
        cls.package = cls.enterClassContext(tempfile.TemporaryDirectory())
        shutil.copytree(PACKAGE / "troupe", f"{cls.package}/troupe")

    def run_source(self, source):
        name = self._testMethodName[5:45]
        with subprocess.Popen([sys.executable, "-Suc", PRELUDE + source, self.url, name],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              env={"PYTHONPATH": self.package}, start_new_session=True) as program:
            try:
                output = program.communicate(timeout=DEADLINE_S)[0]
            except subprocess.TimeoutExpired:
                os.killpg(program.pid, signal.SIGKILL)
                self.fail(f"the program hangs: {program.communicate()[0]}")
        self.assertEqual((program.returncode, output), (0, ""), output)


class Blocking(ForkCase):

    def check(self, body):
        self.run_source("with troupe.connect(URL) as client:\n"
                        + textwrap.indent(textwrap.dedent(body), "    "))

    def test_children_read_their_own_znodes_in_their_own_sessions(self):
        self.check("""
            def work(number):
                together.wait()
                for _ in range(100):
                    assert client.get(f"{PATH}/{number}").data == b"%d" % number
                client.put(f"{PATH}/{number}", "written")
                return client.session.id

            for number in range(4):
                client.put(f"{PATH}/{number}", str(number), parents=True)
            session, together = client.session, processes.Barrier(4)
            with processes.Pool(4) as pool:
                assert len({session.id, *pool.map(work, range(4), 1)}) == 5
            assert client.put(f"{PATH}/0", "parent").version == 2
            assert client.session is session""")

    def test_an_exit_leaves_locks_and_sessions_to_the_parent(self):
        self.check("""
            client.create(PATH, ephemeral=True)
            with client.lock(NAME) as held, client.election(NAME + "-term") as term:
                fork_and_exit()
                client.transaction(held.guard(), term.guard(), {"op": "delete", "path": PATH})""")

    def test_a_fork_without_pythons_handlers(self):
        self.check("""
            session = client.session
            client.create(PATH, ephemeral=True)
            if ctypes.PyDLL(None).fork() == 0:
                assert client.exists(PATH) and client.session.id != session.id
                client.close()
                os._exit(0)
            join_child()
            assert client.exists(PATH) and client.session is session""")

    def test_a_child_does_not_hold_its_parents_lock(self):
        self.check("""
            def child():
                assert held.lost and session.lost and session.wait_lost()
                raises(troupe.SessionExpired, lambda: held.proclaim("child"))
                raises(troupe.LockLost, lambda: lock.__exit__(None, None, None))
                with contextlib.suppress(troupe.LockTimeout), client.lock(NAME, timeout=0):
                    raise AssertionError("the child has got the lock too")

            session, lock = client.session, client.lock(NAME, on_lost=lambda: print("lost"))
            with lock as held:
                in_child(child)
                client.transaction(held.guard())""")

    def test_a_childs_session_is_kept_alive(self):
        self.check("""
            def child():
                deadline = (session := brief.session._core)._deadline
                assert session.id != parents
                wait_until(lambda: session._deadline > deadline)

            with troupe.connect(URL, session_timeout=4) as brief:
                parents = brief.session.id
                in_child(child)""")

    def test_a_write_of_another_thread_does_not_block_the_child(self):
        self.check("""
            async def hold():
                entered.set()
                leave.wait()

            entered, leave = threading.Event(), threading.Event()
            sessions = client._core._sessions
            with sessions.closed._cond:  # As a waiter holds it for a moment.
                threading.Thread(target=troupe._threads.run,
                                 args=(sessions.shared._mutex.run(hold),), daemon=True).start()
                entered.wait()
                in_child(lambda: [client.create(PATH), client.close()])
            leave.set()
            assert client.exists(PATH)""")

    def test_a_child_keeps_no_share_of_its_parents_sockets(self):
        self.check("""
            def sockets():
                with os.scandir("/proc/self/fd") as entries:
                    return [one for one in entries if os.readlink(one).startswith("socket:")]

            def child():
                assert set(map(os.readlink, sockets())).isdisjoint(own)

            others = set(map(os.readlink, sockets()))
            with client.watch(PATH), client.watch(PATH):
                assert (own := set(map(os.readlink, sockets())) - others)
                in_child(child)""")

    def test_both_processes_get_each_event_of_a_watch(self):
        self.check("""
            def child():
                client.create(PATH, "a")
                assert next(watch).data == b"a"
                watch.close()

            with client.watch(PATH) as watch:
                seen = []
                reader = threading.Thread(target=lambda: seen.append(next(watch).data))
                reader.start()
                wait_until(lambda: watch._core._is_receiving)
                in_child(child)
                reader.join()
                client.set(PATH, "b")
                assert seen + [next(watch).data] == [b"a", b"b"]""")

    def test_a_childs_mirror_catches_up_and_follows(self):
        self.check("""
            def child():
                client.set(PATH, "b")
                assert (mirror.get(PATH).data, mirror.stale) == (b"b", False)
                client.set(PATH, "c")
                wait_until(lambda: changes[-1][0].data == b"c")
                mirror.close()

            client.create(PATH, "a")
            changes = []
            with client.mirror(PATH, on_change=changes.append) as mirror:
                wait_until(lambda: changes)
                in_child(child)
                client.set(PATH, "d")
                wait_until(lambda: mirror.get(PATH).data == b"d")""")

    def test_a_handlers_child_does_not_settle_the_message(self):
        self.check("""
            def handle(message):
                fork_and_exit()
                if os.fork() == 0:
                    return
                join_child()
                assert (queue.stats().in_flight, queue.stats().ready) == (1, 0)
                stop.set()

            queue, stop, parent = client.queue(NAME), threading.Event(), os.getpid()
            queue.put("a")
            try:
                queue.consume(handle, stop=stop)
            except troupe.Closed:
                assert os.getpid() != parent
            else:
                assert (os.getpid(), queue.stats().in_flight) == (parent, 0)""")

    def test_a_child_neither_commits_nor_leaves_for_a_consumer(self):
        self.check("""
            topic = client.topic(NAME)
            topic.publish_many(["a", "b"])
            with topic.consumer("g", name="parent") as records:
                next(records)
                in_child(lambda: raises(troupe.Closed, lambda: next(records)))
                fork_and_exit()
                assert topic.stats().groups["g"] == troupe.GroupStats(0, 2, 0, "parent")""")

    def test_a_child_does_not_end_a_membership_or_a_subscription(self):
        self.check("""
            group, config = client.group(NAME), client.config()
            config.set(NAME, "a")
            with (group.member("parent", rejoin=True) as member,
                  contextlib.closing(config.subscribe(NAME, "parent")) as values):
                next(values)
                in_child(lambda: raises(troupe.Closed, member.assignment))
                fork_and_exit()
                assert [one.incarnation for one in group.members()] == [member.incarnation]
                assert list(config.status(NAME).applied) == ["parent"]""")

    def test_a_childs_balancer_and_instances_are_its_own(self):
        self.check("""
            def child():
                service.register("127.0.0.1", 2, instance_id="child")
                wait_until(lambda: len(balancer.instances()) == 2)
                logging.disable()  # The helpers report the lost session.
                client.session.close()
                wait_until(lambda: len(service.instances()) == 2)  # It is registered again.
                client.close()

            service = client.service(NAME)
            service.register("127.0.0.1", 1, instance_id="parent")
            with service.balancer() as balancer:
                in_child(child)
            assert [one.id for one in service.instances()] == ["parent"]""")

    def test_a_tasks_child_reads_its_inputs_and_reports_nothing(self):
        self.check("""
            @client.worker(jobs=[NAME])
            def worker(task):
                def child():
                    assert task.parameters() == b"given"
                try:
                    in_child(child)
                finally:
                    worker.stop()
                fork_and_exit()
                return "from the parent"

            tasks = client.recipe("tasks")
            tasks.define_job(job={"name": NAME, "tasks": [{"name": "t", "max_attempts": 1}]})
            run = tasks.start_run(job=NAME, key="a", parameters="given")["run"]
            in_child(worker.run)  # A worker that the parent has only defined.
            wait_until(lambda: tasks.describe_run(job=NAME, run=run)["summary"]["state"]
                       != "running")
            assert tasks.describe_task(job=NAME, run=run, task="t")["result"] == "from the parent"
            """)


class Asyncio(ForkCase):

    def check(self, body):
        # The parent's loop sends no keepalive while it waits for a child.
        self.run_source("async def main():\n"
                        "    async with troupe.aio.connect(URL, session_timeout=20) as client:\n"
                        + textwrap.indent(textwrap.dedent(body), " " * 8) + "\nasyncio.run(main())")

    def test_a_child_must_open_its_own_mirror(self):
        self.check("""
            async with client.mirror(PATH) as mirror:
                in_child(lambda: raises(troupe.Closed, mirror.snapshot))""")

    def test_a_child_uses_the_client_in_its_own_loop(self):
        self.check("""
            async def child():
                assert held.lost and (await client.session()).id != session.id
                await asyncio.gather(*(client.put(PATH, "child") for _ in range(40)))
                assert (await anext(watch)).data == b"child"
                await service.register("127.0.0.1", 2)
                while len(balancer.instances()) < 2:
                    await asyncio.sleep(0.01)  # polling
                async with client.lock(NAME + "-child"):
                    pass
                await client.close()

            session, service = await client.session(), client.service(NAME)
            await service.register("127.0.0.1", 1)
            balancer = await service.balancer()
            await asyncio.gather(*(client.exists(PATH) for _ in range(40)))
            async with client.lock(NAME) as held, client.watch(PATH) as watch:
                async with client.lock(NAME + "-spare"):
                    pass
                in_child(lambda: asyncio.run(child()))
                await client.transaction(held.guard())
                assert (await anext(watch)).data == b"child"
            assert await client.session() is session and len(await service.instances()) == 1""")

    def test_a_child_that_unwinds_the_parents_loop_releases_nothing(self):
        self.check("""
            await client.create(PATH, ephemeral=True)
            async with (client.lock(NAME, on_lost=lambda: print("lost")) as held,
                        client.election(NAME + "-term") as term):
                fork_and_exit()
                await client.transaction(held.guard(), term.guard(), {"op": "delete", "path": PATH})
            """)


if __name__ == "__main__":
    main()
