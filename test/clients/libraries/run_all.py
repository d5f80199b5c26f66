#!/usr/bin/python3
"""Runs the tests of this folder in one process, so that each driver is built once."""

import pathlib

from support.case import main


def load_tests(loader, *_):
    scripts = sorted(pathlib.Path(__file__).resolve().parent.glob("test_*.py"))
    # That suite mostly waits, so it has an entry of its own, which runs beside this one.
    return loader.loadTestsFromNames(
        [script.stem for script in scripts if script.stem != "test_worker_faults"])


if __name__ == "__main__":
    main()
