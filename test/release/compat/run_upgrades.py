#!/usr/bin/python3
"""Runs every case whose `upgrades_from` names TROUPE_PREVIOUS_RELEASE. --list only prints them.

It then runs test_older_peer.py, which is skipped unless TROUPE_OLDER_PROGRAM is set.
"""

import os
import pathlib
import subprocess
import sys

from support import selection, skips, suites

OLDER_PEER = pathlib.Path(__file__).with_name("test_older_peer.py")


def main() -> None:
    count, failures = 0, []
    environment = os.environ | {"PYTHONPATH": str(selection.TEST_FOLDER)}
    for script in suites.scripts():
        if "@upgrades_" not in script.read_text():
            continue
        names = [name for name, releases in selection.list_cases(script, environment).items()
                 if releases and selection.applies(releases)]
        count += len(names)
        for name in names:
            print(f"upgrade: {script.name} {name}", flush=True)
        if names and sys.argv[1:] != ["--list"]:
            if subprocess.call([sys.executable, "-B", script, *names], env=environment) != 0:
                failures.append(f"FAILED: {script}")
    if count == 0:
        sys.exit("no case upgrades from TROUPE_PREVIOUS_RELEASE; run ./dev check upgrade")
    if sys.argv[1:] != ["--list"]:
        code = subprocess.call([sys.executable, "-B", OLDER_PEER], env=environment)
        if code not in (0, skips.SKIP_RETURN_CODE):
            failures.append(f"FAILED: {OLDER_PEER}")
    if failures:
        sys.exit("\n".join(failures))
    print(f"upgrade: {count} cases")


if __name__ == "__main__":
    main()
