#!/usr/bin/python3
"""Runs three members with sample data, for a look at the web console. Ctrl-C ends everything.

The members use the ports of configs/ensemble-3.yaml and a temporary data directory.
"""

import argparse
import base64
import contextlib
import hashlib
import secrets
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "runtime" / "client" / "python"))

import troupe  # noqa: E402
from samples import Samples  # noqa: E402

MEMBERS = (1, 2, 3)
PORTS = [base + member for base in (2170, 2180, 2190, 2880) for member in MEMBERS]
HTTP = [f"http://127.0.0.1:{2170 + member}" for member in MEMBERS]
NATIVE = ",".join(f"127.0.0.1:{2190 + member}" for member in MEMBERS)
WORKERS = {"worker-1": ["--slots", "4", "--label", "ssd"], "worker-2": ["--slots", "2"]}
# A super user can make the workers run any command, so other users must not know its password.
PASSWORD = secrets.token_hex(8)
SUPER_DIGEST = "super:" + base64.b64encode(
    hashlib.sha1(f"super:{PASSWORD}".encode()).digest()).decode()
STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
START_TIMEOUT_S = 60
STOP_TIMEOUT_S = 5


class DemoError(Exception):
    """The demo cannot start."""


def require_free_ports() -> None:
    """Otherwise the samples could end up in another server."""
    for port in PORTS:
        try:
            socket.create_server(("127.0.0.1", port)).close()
        except OSError as error:
            raise DemoError(f"port {port} is in use; stop the other server or demo") from error


@contextlib.contextmanager
def process(command: list[str], log: Path,
            stop_signal: signal.Signals) -> Iterator[subprocess.Popen[bytes]]:
    """Runs a command that the terminal's Ctrl-C does not reach. It also ends if the demo dies."""
    with log.open("wb") as output:
        child = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", "--", *command], cwd=log.parent,
                                 stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                 start_new_session=True)
    try:
        yield child
    finally:
        # The first signal drains a worker, and a later one stops its commands.
        deadline = time.monotonic() + STOP_TIMEOUT_S
        while child.poll() is None:
            child.send_signal(stop_signal if time.monotonic() < deadline else signal.SIGKILL)
            with contextlib.suppress(subprocess.TimeoutExpired):
                child.wait(0.2)


def wait_until_ready(url: str, members: dict[Path, subprocess.Popen[bytes]]) -> None:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    deadline = time.monotonic() + START_TIMEOUT_S
    while time.monotonic() < deadline:
        for log, member in members.items():
            if member.poll() is not None:
                raise DemoError(f"{log.stem} has ended:\n{log.read_text(errors='replace')}")
        with contextlib.suppress(OSError), opener.open(f"{url}/health/ready", timeout=5):
            return
        time.sleep(0.05)
    raise DemoError(f"{url} is not ready after {START_TIMEOUT_S} s")


def define_jobs(program: str) -> None:
    for job in sorted((HERE / "jobs").glob("*.yaml")):
        result = subprocess.run([program, "--server", NATIVE, "tasks", "define", str(job)],
                                capture_output=True, text=True, check=False)
        if result.returncode != 0:
            raise DemoError(f"cannot define {job}: {result.stderr}")


def run(program: str, stack: contextlib.ExitStack) -> None:
    require_free_ports()
    folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="troupe-demo-")))
    (folder / "peer.secret").write_text(secrets.token_hex(32))
    members = {}
    for member in MEMBERS:
        log = folder / f"member-{member}.log"
        command = [program, "run", str(HERE.parent / "ensemble-3.yaml"), f"--set=node.id={member}",
                   f"--set=native.super_digest={SUPER_DIGEST}",
                   f"--set=peers.secret_file={folder / 'peer.secret'}"]
        # The data is deleted anyway, so a member needs no orderly shutdown.
        members[log] = stack.enter_context(process(command, log, signal.SIGKILL))
    for url in HTTP:
        wait_until_ready(url, members)
    define_jobs(program)
    for name, options in WORKERS.items():
        command = [program, "--server", NATIVE, "worker", "--shell", "--name", name, *options]
        stack.enter_context(process(command, folder / f"{name}.log", signal.SIGTERM))
    samples = Samples(HTTP)
    stack.callback(samples.close)
    samples.create()

    for member, url, child in zip(MEMBERS, HTTP, members.values()):
        print(f"member {member}: {url}, process {child.pid}")
    print(f"logs and data: {folder}\n"
          "The first run of etl fails in half a minute. Click Failed runs to repair it.\n"
          f"To transfer the leadership, sign in as super with the password {PASSWORD}.\n\n"
          f"console: {HTTP[0]}/ui/\n"
          "Ctrl-C stops the demo and deletes its data.", flush=True)
    while True:
        signal.pause()


def interrupt(*_: object) -> None:
    """Later signals must not cut the cleanup short."""
    for number in STOP_SIGNALS:
        signal.signal(number, signal.SIG_IGN)
    raise KeyboardInterrupt


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev run demo", usage="%(prog)s", description=__doc__)
    parser.add_argument("program", type=Path, help=argparse.SUPPRESS)
    program = str(parser.parse_args().program.resolve())
    for number in STOP_SIGNALS:
        signal.signal(number, interrupt)
    try:
        with contextlib.ExitStack() as stack:
            run(program, stack)
    except KeyboardInterrupt:
        return 0
    except (DemoError, troupe.Error) as error:
        print(f"demo: {error}", file=sys.stderr)
    return 1


if __name__ == "__main__":
    sys.exit(main())
