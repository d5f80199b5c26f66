"""A PostgreSQL server of a test's own, on a loopback port."""

import importlib.util
import os
import pathlib
import pwd
import shutil
import signal
import subprocess
import tempfile
import unittest
from typing import Any

from .ports import free_port
from .servers import wait_until

DEADLINE_S = 60
# Debian keeps the server's programs out of PATH.
_SERVER = max(pathlib.Path("/usr/lib/postgresql").glob("*/bin/postgres"), default=None)

needs_django = unittest.skipUnless(
    _SERVER and importlib.util.find_spec("django")
    and any(map(importlib.util.find_spec, ("psycopg", "psycopg2"))),
    "postgresql, python3-django or python3-psycopg2 is not installed")


class PostgreSql:
    """Has the empty database `shop`. A client finds the server through `environment`."""

    def __init__(self) -> None:
        assert _SERVER is not None
        self._programs = _SERVER.parent
        self._folder = pathlib.Path(tempfile.mkdtemp())
        self._process: subprocess.Popen[bytes] | None = None
        self._as_owner: dict[str, Any] = {"cwd": self._folder, "stdin": subprocess.DEVNULL,
                                          "env": {"LC_ALL": "C"}}
        if os.geteuid() == 0:  # PostgreSQL refuses to run as root.
            nobody = pwd.getpwnam("nobody")
            os.chown(self._folder, nobody.pw_uid, nobody.pw_gid)
            self._as_owner |= {"user": nobody.pw_uid, "group": nobody.pw_gid, "extra_groups": []}
        self.port = free_port()
        self.environment = {"PGHOST": "127.0.0.1", "PGPORT": str(self.port), "PGUSER": "shop",
                            "PGGSSENCMODE": "disable", "PGSSLMODE": "disable"}

    def __enter__(self) -> "PostgreSql":
        try:
            subprocess.run([self._programs / "initdb", "--auth=trust", "--username=shop",
                            "--encoding=UTF8", "--no-sync", "data"],
                           stdout=subprocess.DEVNULL, check=True, **self._as_owner)
            self.start()
            self.query("CREATE DATABASE shop", database="postgres")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()
        shutil.rmtree(self._folder)

    def start(self) -> None:
        log = self._folder / "log"
        with log.open("ab") as output:
            self._process = process = subprocess.Popen(
                [self._programs / "postgres", "-D", "data", "-F", "-h", "127.0.0.1", "-k", "",
                 "-p", str(self.port), "-c", "shared_buffers=16MB"],
                stderr=output, **self._as_owner)

        def is_ready() -> bool:
            assert process.poll() is None, log.read_text()
            return subprocess.call([self._programs / "pg_isready", "--quiet", "--dbname=postgres"],
                                   env=self.environment) == 0

        wait_until(is_ready, "PostgreSQL", DEADLINE_S, 0.1)

    def stop(self) -> None:
        """Ends all connections, and rolls their transactions back."""
        if self._process is not None:
            self._process.send_signal(signal.SIGINT)
            self._process.wait(DEADLINE_S)

    def query(self, statement: str, database: str = "shop") -> str:
        return subprocess.check_output(
            [self._programs / "psql", "--no-psqlrc", "--no-align", "--tuples-only", "--command",
             statement, database], env=self.environment, text=True, timeout=DEADLINE_S).strip()
