"""Usage: released_user.py SERVER. An application of release 0.6.0, for test_released_library.py.

The job `deliver` has room for 42 runs, and one of them waits for tomorrow.
"""

import concurrent.futures
import sys
import unittest

import troupe

check = unittest.TestCase()


def deliver(task: troupe.Task) -> bytes:
    if task.parameters() == b"broken":
        raise ValueError("the parcel is broken")
    return b"delivered " + task.parameters()


def use(client: troupe.Client, pool: concurrent.futures.Executor) -> None:
    check.assertFalse(hasattr(troupe.Job, "define"), "this is a later release of the library")
    job, tasks = client.job("deliver"), client.recipe("tasks")
    runs = {key: job.start(key, key=key, priority=number % 10)
            for number, key in enumerate([*map(str, range(36)), "order:17"])}
    broken, unwanted, tomorrow = job.start("broken"), job.start("unwanted"), job.run("tomorrow")
    job.start("the key has its run", key="35")

    summary = tasks.describe_run(job="deliver", run=runs["35"].name)["summary"]
    check.assertEqual(summary["state"], "active")
    check.assertTrue(summary["waiting"])
    check.assertEqual(len(tasks.list_runs(job="deliver")["runs"]), 2)
    # For over 25 waits, the library lists the active runs, and that list omits the backlog.
    results = {key: pool.submit(run.result, timeout=60) for key, run in runs.items()}
    check.assertRaises(troupe.RunTimeout, tomorrow.wait, timeout=1.5)
    check.assertEqual([key for key, result in results.items() if result.done()], [])

    unwanted.cancel()
    check.assertRaises(troupe.RunCancelled, unwanted.result, timeout=60)
    worker = client.worker(jobs=["deliver"], slots=2)(deliver)
    serving = pool.submit(worker.run)
    try:
        for key, result in results.items():
            check.assertEqual(result.result(), f"delivered {key}".encode())
        check.assertRaisesRegex(troupe.RunFailed, "is broken", broken.result, timeout=60)
        check.assertRaises(troupe.RunTimeout, tomorrow.wait, timeout=0)
        tomorrow.cancel()
        check.assertEqual(tomorrow.wait(timeout=60), "cancelled")
    finally:
        worker.stop()
    serving.result()


if __name__ == "__main__":
    with concurrent.futures.ThreadPoolExecutor(50) as threads, troupe.connect(sys.argv[1]) as own:
        use(own, threads)
