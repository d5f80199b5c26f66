#!/usr/bin/python3
"""When the worker of `Job.worker` starts and stops, in whole programs."""

import pathlib
import subprocess
import sys
import tempfile
import textwrap

from support.case import main
from support.python_package import DEADLINE_S, PACKAGE, PythonCase
from support.secure import environment

PROLOGUE = """\
import asyncio, os, sys, threading, troupe, troupe.aio
client = troupe.connect(sys.argv[1])
"""
WORKER = """
job = client.job(sys.argv[2]).define()

@job.worker()
def work(task):
    return later(task.json())
"""


class Scripts(PythonCase):

    def setUp(self) -> None:
        super().setUp()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, name: str, *parts: str) -> None:
        (self.folder / name).write_text(PROLOGUE + "".join(map(textwrap.dedent, parts)))

    def execute(self, *parts: str) -> tuple[str, str]:
        """Returns the script's output and its errors. It must leave no worker behind."""
        self.write("script.py", *parts)
        done = subprocess.run(
            [sys.executable, "-B", "script.py", self.url, self._testMethodName[:60]], text=True,
            cwd=self.folder, env=environment({"PYTHONPATH": str(PACKAGE)}), capture_output=True,
            timeout=2 * DEADLINE_S, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(self.client.recipe("tasks").list_workers()["workers"], [])
        return done.stdout, done.stderr

    def test_a_script_executes_the_run_that_it_waits_for(self) -> None:
        self.assertEqual(self.execute("""
            deliver = client.job("deliver").define(timeout=300, max_attempts=5)

            @deliver.worker(slots=8, processes=True)
            def drive(task):
                parcel = task.json()
                if closed(parcel):
                    raise troupe.RetryLater(0.01)
                return {"driver": "north"}

            def closed(parcel):
                return not os.path.exists("open") and open("open", "w")

            run = deliver.start({"parcel": 7}, key="order:17", tenant="acme", delay=0.01)
            print(run.is_new, run.status().state)
            print(run.json(timeout=30))
            """), ("True active\n{'driver': 'north'}\n", ""))

    def test_an_asyncio_script_does_so_too(self) -> None:
        self.assertEqual(self.execute("""
            async def main():
                async with troupe.aio.connect(sys.argv[1]) as client:
                    job = await client.job(sys.argv[2]).define(timeout=300, max_attempts=5)

                    @job.worker(slots=8)
                    async def drive(task):
                        return {"driver": await task.json()}

                    run = await job.start([7], key="order:17", tenant="acme", delay=0.01)
                    print(run.is_new, (await run.status()).state)
                    print(await run.json(timeout=30))

            asyncio.run(main())
            """), ("True active\n{'driver': [7]}\n", ""))

    def test_no_task_starts_before_the_script_is_ready(self) -> None:
        self.assertEqual(self.execute(WORKER, """
            run = job.start(1)
            print(client.recipe("tasks").list_workers()["workers"], work.__name__)
            later = lambda number: number + 1
            print(run.json())
            later = lambda number: work.stop() or number + 2
            run = job.start(1)
            """, """
            threading.Thread(target=run.wait).start()
            work.run()
            print(run.json())
            """), ("[] work\n2\n3\n", ""))

    def test_run_serves_the_runs_that_the_background_worker_waits_for(self) -> None:
        for processes in (False, True):
            with self.subTest(processes=processes):
                self.assertEqual(self.execute(f"""
                    job = client.job("nested-{processes}".lower()).define(max_attempts=1)

                    @job.worker(slots=2, processes={processes})
                    def work(task):
                        if task.key == "child":
                            return 7
                        # A worker that starts is also listed as draining for a moment.
                        (old,) = client.recipe("tasks").list_workers()["workers"]
                        task.progress("began")
                        while not any(each["draining"] and each["worker"] == old["worker"]
                                      for each in client.recipe("tasks").list_workers()["workers"]):
                            task.cancelled.wait(0.05)
                        return job.start(key="child").json(timeout={DEADLINE_S})

                    parent = job.start(key="parent")
                    threading.Thread(target=lambda: (parent.wait(), work.stop())).start()
                    while not parent.status().progress:
                        threading.Event().wait(0.05)
                    work.run()
                    print(parent.json())
                    """), ("7\n", ""))

    def test_the_exit_does_not_wait_for_a_function_that_has_outlived_its_timeout(self) -> None:
        self.client.recipe("tasks").define_job(job={
            "name": "hang", "cancel_grace_ms": 3_600_000,
            "tasks": [{"name": "main", "timeout_ms": 100}]})
        output, errors = self.execute("""
            began = threading.Event()

            @client.job("hang").worker()
            def work(task):
                began.set()
                threading.Event().wait()

            run = client.job("hang").start()
            while not began.is_set():
                try:
                    run.wait(timeout=0.1)
                except troupe.RunTimeout:
                    pass
            print("end")
            """)
        self.assertEqual(output, "end\n")
        self.assertRegex(errors, r"no longer waits for task hang\.\S+\.main")

    def test_common_mistakes_name_the_right_form(self) -> None:
        output, errors = self.execute(WORKER, """
            import time
            later = lambda _: "done"

            async def coroutine(task):
                pass

            for mistake in (lambda: job.worker()(coroutine), lambda: job.start(delay=time.time()),
                            lambda: troupe.RetryLater(-1), lambda: job.start(1).json()):
                try:
                    print("accepted:", mistake())
                except (TypeError, ValueError, troupe.Error) as error:
                    print(error)
            """)
        self.assertRegex(output, r"^.*use troupe.aio.*\n.* seconds .*`at=.*\n.*not -1.*\n"
                                 r".*a str .*`result\(\).decode\(\)`.*\n$")
        self.assertEqual(errors, "")

    def test_the_first_run_of_another_program_is_reported(self) -> None:
        job = self.client.job(self._testMethodName).define()
        for key in ("first", "second"):
            job.start(0, key=key)
        output, errors = self.execute(WORKER, """
            later = lambda number: number + 1
            print(job.start(1).json())
            """)
        self.assertEqual(output, "2\n")
        self.assertRegex(errors, r"^this script executes run k-(first|second) of job \S+, which it "
                                 r"has not started.*\n$")

    def test_a_run_that_the_scripts_own_task_starts_is_not_reported(self) -> None:
        for processes in (False, True):
            with self.subTest(processes=processes):
                self.assertEqual(self.execute(f"""
                    job = client.job("own-{processes}".lower()).define(max_attempts=1)

                    @job.worker(slots=2, processes={processes})
                    def work(task):
                        return 7 if task.key == "child" else job.start(key="child").json()

                    print(job.start(key="parent").json(timeout={DEADLINE_S}))
                    """), ("7\n", ""))

    def test_a_child_logs_through_the_workers_queue_handlers(self) -> None:
        for make_queue in ("queue.SimpleQueue", "multiprocessing.Queue"):
            with self.subTest(make_queue):
                self.assertEqual(self.execute(f"""
                    import logging, logging.handlers, multiprocessing, queue
                    records, logger = {make_queue}(), logging.getLogger("shop")
                    printer = logging.StreamHandler(sys.stdout)
                    printer.setFormatter(logging.Formatter("%(message)s for %(user)s"))
                    listener = logging.handlers.QueueListener(records, printer)
                    listener.start()
                    logger.addHandler(logging.handlers.QueueHandler(records))
                    logger.warning("started", extra=dict(user="all"))
                    job = client.job(sys.argv[2]).define(max_attempts=1)

                    @job.worker(processes=True, max_tasks_per_child=1)
                    def work(task):
                        logger.warning("order %d", 7, extra=dict(user="ann", lock=threading.Lock()))

                    job.start().result(timeout={DEADLINE_S})
                    listener.stop()
                    """), ("started for all\norder 7 for ann\n", ""))

    def test_a_child_uses_multiprocessing_after_its_parent_has(self) -> None:
        (self.folder / "program.py").write_text(textwrap.dedent(f"""
            import multiprocessing, sys, troupe
            context = multiprocessing.get_context("forkserver")  # The default since Python 3.14.

            def absolute(number):
                with context.Pool(1) as pool:
                    return pool.apply(abs, [number])

            if __name__ == "__main__":
                results = context.Queue()
                results.put(absolute(-1))
                job = troupe.connect(sys.argv[1]).job(sys.argv[2]).define(max_attempts=1)

                @job.worker(processes=True)
                def work(task):
                    results.put(absolute(task.json()))

                print(results.get(timeout={DEADLINE_S}))
                job.start(-2).result(timeout={DEADLINE_S})
                print(results.get(timeout={DEADLINE_S}))
            """))
        self.assertEqual(self.execute("""
            client.close()
            os.execv(sys.executable, [sys.executable, "-B", "program.py", *sys.argv[1:]])
            """), ("1\n2\n", ""))

    def test_processes_on_macos_give_a_warning(self) -> None:
        output, errors = self.execute("""
            job = client.job(sys.argv[2]).define()
            work = job.worker(processes=True)(lambda task: 1)
            sys.platform = "darwin"
            print(job.start().json())
            """)
        self.assertEqual(output, "1\n")
        self.assertRegex(errors, "^processes=True forks without exec.*on macOS.*\n$")

    def test_an_imported_worker_never_starts(self) -> None:
        self.write("module.py", WORKER)
        self.assertEqual(self.execute("""
            import module
            try:
                module.job.start(1).wait(timeout=0.5)
            except troupe.RunTimeout as error:
                print("waits for a worker" in str(error))
            """), ("True\n", ""))

    def test_a_worker_that_never_runs_is_reported(self) -> None:
        self.assertEqual(self.execute(WORKER),
                         ("", "the worker work has never run; call work.run() to execute tasks\n"))
        self.assertEqual(self.execute(WORKER, "job.start(1)"), ("", ""))


if __name__ == "__main__":
    main()
