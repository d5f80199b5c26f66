#!/usr/bin/env python3
"""Usage: centre.py SERVERS NAME. Delivers parcels. The file NAME.load states its other work."""

import json
import pathlib
import sys
import time

import troupe

if len(sys.argv) != 3:
    sys.exit(__doc__)
servers, name = sys.argv[1:]


def other_work() -> int:
    file = pathlib.Path(f"{name}.load")
    return int(file.read_text() or 0) if file.exists() else 0


with troupe.connect(servers, session_timeout=5, wait_for_server=True) as client:
    @client.worker(jobs=["deliver"], slots=10, load=other_work, name_prefix=name)
    def deliver(task: troupe.Task) -> str:
        parcel = json.loads(task.parameters())["parcel"]
        time.sleep(0.02)  # The drive.
        return f"parcel {parcel} delivered by {name}"

    deliver.run()
