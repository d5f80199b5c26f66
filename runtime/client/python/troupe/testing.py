"""A temporary server and made-up tasks for tests. The manual is docs/use/testing.md."""

import json
import os
import subprocess
import tempfile
import threading

from ._login import foreign_tokens, token_variables
from ._test_tasks import aio_task, task

__all__ = ["TemporaryServer", "aio_task", "task"]

_START_TIMEOUT = 60


class TemporaryServer:
    """Runs `troupe run --temporary`, and returns when the server serves.

    Each setting is a value for `--set`. `http`, `zookeeper` and `native` are HOST:PORT. The program
    is TROUPE_PROGRAM, or `troupe` in PATH. RuntimeError means that it is missing or did not start.
    """

    def __init__(self, *settings: str) -> None:
        program = os.environ.get("TROUPE_PROGRAM") or "troupe"
        command = [program, "run", "--temporary", *(f"--set={setting}" for setting in settings)]
        with tempfile.TemporaryFile() as log:
            try:
                self._process = subprocess.Popen(command, stdin=subprocess.DEVNULL,
                                                 stdout=subprocess.PIPE, stderr=log)
            except OSError as error:
                raise RuntimeError(f"cannot run {program}: {error.strerror}; install Troupe, or "
                                   "set TROUPE_PROGRAM to the program's path") from error
            try:
                addresses = json.loads(self._read_line())
            except ValueError:
                self.close()
                log.seek(0)
                raise RuntimeError(f"{program} run --temporary did not start:\n"
                                   + log.read().decode(errors="replace")) from None
        self.http: str = addresses["http"]
        self.zookeeper: str = addresses["zookeeper"]
        self.native: str = addresses["native"]
        if not any("tokens_file" in setting for setting in settings):
            foreign_tokens[self.http] = token_variables()

    def _read_line(self) -> bytes:
        assert self._process.stdout is not None
        deadline = threading.Timer(_START_TIMEOUT, self._process.kill)
        deadline.start()
        try:
            with self._process.stdout as output:
                return output.readline()
        finally:
            deadline.cancel()

    def close(self) -> None:
        """Ends the server, which loses all its data."""
        foreign_tokens.pop(getattr(self, "http", ""), None)  # A failed start has no address.
        self._process.kill()
        self._process.wait()

    def __enter__(self) -> "TemporaryServer":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
