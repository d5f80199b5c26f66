"""Usage: released_user.py SERVER RELEASE. An application of RELEASE, for test_released_library.py.

The job `deliver` has room for 42 runs, and one of them waits for tomorrow.
"""

import concurrent.futures
import pathlib
import sys
import unittest

import troupe

check = unittest.TestCase()


def deliver(task: troupe.Task) -> bytes:
    if task.parameters() == b"broken":
        raise ValueError("the parcel is broken")
    return b"delivered " + task.parameters()


def use(client: troupe.Client, pool: concurrent.futures.Executor) -> None:
    job, tasks = client.job("deliver"), client.recipe("tasks")
    runs = {key: job.start(key, key=key, priority=number % 10)
            for number, key in enumerate([*map(str, range(36)), "order:17"])}
    broken, unwanted, tomorrow = job.start("broken"), job.start("unwanted"), job.run("tomorrow")
    job.start("35", key="35")

    summary = tasks.describe_run(job="deliver", run=runs["35"].name)["summary"]
    check.assertEqual(summary["state"], "active")
    check.assertTrue(summary["waiting"])
    check.assertEqual(len(tasks.list_runs(job="deliver")["runs"]), 1)  # No worker runs yet.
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


def define_and_retry_later(client: troupe.Client, pool: concurrent.futures.Executor) -> None:
    job, deferred = client.job("quote").define(max_attempts=1), set()

    @job.worker(slots=2)
    def price(task: troupe.Task) -> dict[str, object]:
        if task.key not in deferred:
            deferred.add(task.key)
            raise troupe.RetryLater(0)
        return {"city": task.json()["city"], "tenant": task.tenant}

    run, same = (job.start({"city": "Lima"}, key="order:17", tenant="acme") for _ in range(2))
    check.assertEqual((run.is_new, same.is_new), (True, False))
    serving = pool.submit(price.run)
    try:
        check.assertEqual(same.json(timeout=60), {"city": "Lima", "tenant": "acme"})
    finally:
        price.stop()
    serving.result()
    check.assertEqual(run.status().state, "succeeded")


def crawl(client: troupe.Client, pool: concurrent.futures.Executor) -> None:
    """The handler's starts meet `max_active`."""
    job = client.job("crawl").define(max_active=2, max_attempts=1)

    @client.worker(jobs=["crawl"], slots=2)
    def fetch(task: troupe.Task) -> bytes:
        if task.key != "root":
            return task.parameters()
        return [job.start(f"page {page}", key=page) for page in range(9)][-1].result(timeout=30)

    serving = pool.submit(fetch.run)
    try:
        check.assertEqual(job.start(key="root").result(timeout=60), b"page 8")
        check.assertEqual(job.run(7).result(timeout=60), b"page 7")
    finally:
        fetch.stop()
    serving.result()


if __name__ == "__main__":
    server, release = sys.argv[1:]
    project = pathlib.Path(troupe.__file__).parents[1] / "pyproject.toml"
    check.assertIn(f'version = "{release}"', project.read_text(), "this is another library")
    with concurrent.futures.ThreadPoolExecutor(50) as threads, troupe.connect(server) as own:
        use(own, threads)
        define_and_retry_later(own, threads)
        crawl(own, threads)
