"""Replaces the work of configs/orders in test_orders.py. It runs in the worker's tasks."""

import os
import pathlib
import re
import time
from typing import Any

from django.db import connection

SLOTS = 4
ESTABLISHED = "01"


def _note(name: str, *values: object) -> None:
    with open(name, "a") as file:
        print(*values, file=file)


def _count_connections() -> tuple[int, int]:
    """Returns how many of this worker's connections the database lists, and how many are open.

    PostgreSQL still lists a closed connection until its process has had the time to exit.
    """
    with connection.cursor() as cursor:
        cursor.execute("SELECT client_port FROM pg_stat_activity WHERE application_name = %s",
                       [os.environ["PGAPPNAME"]])
        ports = [port for port, in cursor.fetchall()]
    if len(ports) <= SLOTS:
        return len(ports), len(ports)
    table = pathlib.Path("/proc/net/tcp").read_text()
    server = f"0100007F:{int(os.environ['PGPORT']):04X}"
    return len(ports), sum(f":{port:04X} {server} {ESTABLISHED}" in table for port in ports)


def work(task: Any) -> None:
    """Notes the attempt, and waits for as long as the test holds the order."""
    _note("attempts", task.key, *_count_connections())
    if task.key.startswith("hung:") and not os.path.exists("hung.pid"):
        _note("hung.pid", os.getpid())
        re.match("(a*)*b", "a" * 80)  # It never ends, and holds the interpreter's lock.
    while os.path.exists(f"{task.key}.held"):
        time.sleep(0.02)  # polling
