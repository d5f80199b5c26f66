"""Runs a test script on Python 3.10. It adds what the tests need to unittest, and nothing else.

usage: on_python_3_10.py SCRIPT [CASE...]
"""

import runpy
import sys
import unittest
from typing import Any


def enter(case: Any, manager: Any) -> Any:
    entered = manager.__enter__()
    add_cleanup = case.addCleanup if isinstance(case, unittest.TestCase) else case.addClassCleanup
    add_cleanup(manager.__exit__, None, None, None)
    return entered


async def enter_async(case: Any, manager: Any) -> Any:
    entered = await manager.__aenter__()
    case.addAsyncCleanup(manager.__aexit__, None, None, None)
    return entered


if __name__ == "__main__":
    assert sys.version_info[:2] == (3, 10), sys.version
    for name, method in (("enterContext", enter), ("enterClassContext", classmethod(enter)),
                         ("enterAsyncContext", enter_async)):
        setattr(unittest.TestCase, name, method)
    del sys.argv[0]
    runpy.run_path(sys.argv[0], run_name="__main__")
