#!/usr/bin/python3
"""The workers of `Job.worker`, in whole programs."""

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

def served(worker, run):
    threading.Thread(target=lambda: (run.wait(), worker.stop())).start()
    worker.run()
    return run
"""
WORKER = """
job = client.job(sys.argv[2]).define()

@job.worker()
def work(task):
    return "done"
"""


class Scripts(PythonCase):

    def setUp(self) -> None:
        super().setUp()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def execute(self, *parts: str) -> tuple[str, str]:
        """Returns the script's output and its errors. It must leave no worker behind."""
        (self.folder / "script.py").write_text(PROLOGUE + "".join(map(textwrap.dedent, parts)))
        done = subprocess.run(
            [sys.executable, "-B", "script.py", self.url, self._testMethodName[:60]], text=True,
            cwd=self.folder, env=environment({"PYTHONPATH": str(PACKAGE)}), capture_output=True,
            timeout=2 * DEADLINE_S, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(self.client.recipe("tasks").list_workers()["workers"], [])
        return done.stdout, done.stderr

    def test_a_script_that_waits_executes_no_run(self) -> None:
        other = self.client.job(self._testMethodName).define().start()
        self.assertEqual(self.execute(WORKER, """
            try:
                job.start(1).wait(timeout=0.5)
            except troupe.RunTimeout as error:
                print("there is no worker" in str(error), work.__name__)
            """), ("True work\n", ""))
        self.assertEqual(other.status().state, "active")

    def test_an_asyncio_script_runs_its_worker_beside_its_wait(self) -> None:
        self.assertEqual(self.execute("""
            async def main():
                async with troupe.aio.connect(sys.argv[1]) as client:
                    job = await client.job(sys.argv[2]).define(timeout=300, max_attempts=5)

                    @job.worker(slots=8)
                    async def drive(task):
                        return {"driver": await task.json()}

                    run = await job.start([7], key="order:17", tenant="acme", delay=0.01)
                    print(run.is_new, (await run.status()).state)
                    worker = asyncio.create_task(drive.run())
                    print(await run.json(timeout=30))
                    drive.stop()
                    await worker

            asyncio.run(main())
            """), ("True active\n{'driver': [7]}\n", ""))

    def test_a_task_waits_for_a_run_of_its_own_worker(self) -> None:
        for processes in (False, True):
            with self.subTest(processes=processes):
                self.assertEqual(self.execute(f"""
                    job = client.job("own-{processes}".lower()).define(max_attempts=1)

                    @job.worker(slots=2, processes={processes})
                    def work(task):
                        return 7 if task.key == "child" else job.start(key="child").json()

                    print(served(work, job.start(key="parent")).json())
                    """), ("7\n", ""))

    def test_common_mistakes_name_the_right_form(self) -> None:
        output, errors = self.execute(WORKER, """
            import time

            async def coroutine(task):
                pass

            for mistake in (lambda: job.worker()(coroutine), lambda: job.start(delay=time.time()),
                            lambda: troupe.RetryLater(-1),
                            lambda: served(work, job.start()).json()):
                try:
                    print("accepted:", mistake())
                except (TypeError, ValueError, troupe.Error) as error:
                    print(error)
            """)
        self.assertRegex(output, r"^.*use troupe.aio.*\n.* seconds .*`at=.*\n.*not -1.*\n"
                                 r".*a str .*`result\(\).decode\(\)`.*\n$")
        self.assertEqual(errors, "")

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

                    served(work, job.start()).result()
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
                    work.stop()

                print(results.get(timeout={DEADLINE_S}))
                job.start(-2)
                work.run()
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
            print(served(work, job.start()).json())
            """)
        self.assertEqual(output, "1\n")
        self.assertRegex(errors, "^processes=True forks without exec.*on macOS.*\n$")


if __name__ == "__main__":
    main()
