#!/usr/bin/python3
"""A logistics centre that knows nothing but ZooKeeper: plain_centre.py HOSTS NAME SLOTS MS.

It has an ephemeral node below /tasks/workers, watches its inbox, and answers by making a node
`report` below what it finds there. The server removes what is done from the inbox.
"""

import sys
import threading
import time

from kazoo import exceptions as errors
from kazoo.client import KazooClient

MOUNT = "/tasks"


def deliver(zk, path, name):
    """One parcel: its assignment read, the way gone, the report written."""
    try:
        head = zk.get(path)[0].decode("utf-8", "replace").split("\n\n", 1)[0]
    except errors.NoNodeError:
        return  # somebody else has it by now
    told = dict(line.split(": ", 1) for line in head.splitlines() if ": " in line)
    if told["state"] == "cancelled":
        return
    report = f"state: succeeded\nattempt: {told['attempt']}\nfence: {told['fence']}\n\n{name}"
    try:
        zk.create(f"{path}/report", report.encode())
    except errors.NodeExistsError:
        return  # said before
    except (errors.NoNodeError, errors.NoAuthError):
        print(f"{name} late {path.rsplit('/', 1)[1]}", flush=True)
        return
    print(f"{name} delivered {path.rsplit('/', 1)[1]}", flush=True)


def main(hosts, name, slots, ms):
    zk = KazooClient(hosts, timeout=2.0)
    zk.start()
    record = f"slots: {slots}\njobs: parcels\n"
    zk.create(f"{MOUNT}/workers/{name}", record.encode(), ephemeral=True)
    inbox, changed = f"{MOUNT}/inbox/{name}", threading.Event()
    while not zk.exists(inbox):  # the server makes it as soon as it has seen the worker
        time.sleep(0.05)
    print(f"{name} open", flush=True)
    while True:
        changed.clear()
        for entry in zk.get_children(inbox, watch=lambda event: changed.set()):
            time.sleep(int(ms) / 1000)  # it is on its way
            deliver(zk, f"{inbox}/{entry}", name)
        changed.wait()


if __name__ == "__main__":
    if len(sys.argv) != 5:
        sys.exit(__doc__)
    main(*sys.argv[1:])
