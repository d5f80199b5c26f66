"""A worker with two child processes, for test_python_processes.py. Like a script, it has no guard.

usage: process_worker.py blocking|asyncio HOST:PORT JOB FOLDER SESSION_TIMEOUT_S

A run's parameters name one of the functions below. FOLDER holds the secrets.
"""

import asyncio
import ctypes
import faulthandler
import multiprocessing
import os
import pathlib
import signal
import socket
import subprocess
import sys
from collections.abc import Callable
from typing import Any

from support.servers import wait_until

import troupe
import troupe.aio

flavour, address, job, folder = sys.argv[1:5]
SESSION_TIMEOUT_S = int(sys.argv[5])
OPTIONS: dict[str, Any] = {"jobs": [job], "slots": 2, "processes": True, "secrets_dir": folder}
listener = socket.create_server(("127.0.0.1", 0))
database = socket.create_connection(listener.getsockname())
listener.accept()[0].sendall(b"a reply for the parent")
worker: Any
print("loaded")  # It is still in the buffer at the fork.


def pid(_task: Any) -> int:
    return os.getpid()


def use_everything(task: Any) -> object:
    print("the password is", task.secrets["PASSWORD"])
    task.log.write(b"bytes\n")
    task.items = [task.key, task.env["STAGE"], len(task.payload)]
    return {"inherited": database.recv(100).decode()}


def use_multiprocessing(_task: Any) -> int:
    with multiprocessing.get_context("fork").Pool(1) as pool:
        pool.apply_async(signal.pause)
    for _ in range(20):  # The signal arrives before the new process has run.
        process = multiprocessing.get_context("fork").Process(target=signal.pause)
        process.start()
        process.terminate()
        process.join()
    return os.getpid()


def raise_error(task: Any) -> None:
    raise KeyError(task.secrets["PASSWORD"])


def segfault(_task: Any) -> None:
    print("last words")
    faulthandler.disable()
    ctypes.string_at(0)


def exit_early(_task: Any) -> None:
    os._exit(3)


def run_out_of_memory(_task: Any) -> None:
    os.kill(os.getpid(), signal.SIGKILL)


def hold_interpreter(task: Any) -> int:
    ctypes.PyDLL(None).sleep(SESSION_TIMEOUT_S + 1)
    return int(task.attempt)


def hang(task: Any) -> None:
    """Starts a subprocess and a daemon, and then not even the process's other threads can run."""
    sleeper = subprocess.Popen(["sleep", "600"])
    daemon = subprocess.check_output("sleep 600 >&- & echo $!", shell=True, start_new_session=True)
    task.progress([os.getpid(), sleeper.pid, int(daemon)])
    ctypes.PyDLL(None).sleep(600)


def stop(_task: Any) -> None:
    worker.stop()


def await_file(task: Any) -> int:
    task.progress([os.getpid()])
    wait_until(pathlib.Path(folder, task.key).exists, "the test's file", 600)
    return os.getpid()


def handle(task: troupe.Task) -> object:
    if (name := task.json()) == "obey":
        task.progress([os.getpid()])
        task.cancelled.wait()
        print("cleaning up")
        return None
    if name == "use_client":
        return client.create(f"/{job}", task.result_of(task.name), ephemeral=True)
    function: Callable[[Any], object] = globals()[name]
    return function(task)


async def serve_asyncio() -> None:
    global worker

    async def handle(task: troupe.aio.Task) -> object:
        if (name := await task.json()) == "obey":
            task.progress([os.getpid()])
            try:
                await asyncio.Event().wait()
            finally:
                print("cleaning up")
        if name == "use_client":
            return await own.create(f"/{job}", await task.result_of(task.name), ephemeral=True)
        return globals()[name](task)

    async with troupe.aio.connect(address, session_timeout=SESSION_TIMEOUT_S) as own:
        worker = own.worker(**OPTIONS)(handle)
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, worker.stop)
        await worker.run()


signal.signal(signal.SIGINT, signal.default_int_handler)  # A shell may have disabled it.
if pathlib.Path(folder, "two-tasks-each").exists():
    OPTIONS["max_tasks_per_child"] = 2
if pathlib.Path(folder, "stillborn").exists():
    faulthandler.enable = lambda *_, **__: os._exit(4)  # A child calls it before its first task.
if flavour == "asyncio":
    asyncio.run(serve_asyncio())
else:
    with troupe.connect(address, session_timeout=SESSION_TIMEOUT_S) as client:
        worker = client.worker(**OPTIONS)(handle)
        worker.run()
