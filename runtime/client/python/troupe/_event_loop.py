"""Finds the application's event loop without importing asyncio, which is slow to import."""

import sys
from typing import Any


def running_loop() -> Any:
    """Returns the event loop that runs in this thread, or None."""
    # The function is also missing while another thread imports asyncio.
    find = getattr(sys.modules.get("asyncio"), "_get_running_loop", None)
    return None if find is None else find()


def current_task() -> object:
    """Returns the asyncio task that runs in this thread, or None."""
    return None if running_loop() is None else sys.modules["asyncio"].current_task()
