#!/usr/bin/python3
"""Wrote runs.backup. Usage: PYTHONPATH=test generate_runs.py PROGRAM

PROGRAM is that of release 0.4.0 (commit dc12339f). Do not run this script with a later program.
"""

import sys

from support.old_runs import player_of
from support.release import FROZEN_0_4, Server, expected_of

with Server(sys.argv[1], FROZEN_0_4 / "deployment.yaml",
            expected_of(FROZEN_0_4, "context")["time"] - 60) as server:
    server.wait_for_recipes()
    player_of(server, "old").begin("frozen")
    server.run("backup", "save", FROZEN_0_4 / "runs.backup")
