#!/usr/bin/env python3
"""Usage: seq 3000 | depot.py SERVERS. Submits each parcel as it arrives; every tenth is urgent."""

import sys

import troupe

if len(sys.argv) != 2:
    sys.exit(__doc__)

with troupe.connect(sys.argv[1]) as client:
    client.recipe("tasks").define_job(job={
        "name": "deliver", "max_active": 3000, "worker_grace_ms": 1000,
        "tasks": [{"name": "drive"}]})
    deliver = client.job("deliver")
    # With these keys, a restarted depot finds its runs again, and delivers no parcel twice.
    runs = [deliver.start({"parcel": parcel}, key=f"parcel-{parcel}",
                          priority=9 if parcel % 10 == 0 else 0)
            for parcel in map(int, sys.stdin)]
    for run in runs:
        print(run.result().decode(), flush=True)
