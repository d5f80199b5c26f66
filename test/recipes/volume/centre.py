"""Usage: centre.py SERVERS NAME [LABEL]... Delivers parcels until a signal ends it."""

import json
import sys

from support.python_package import troupe


def deliver(task: troupe.Task) -> str:
    return json.dumps({"parcel": json.loads(task.parameters())["parcel"], "fence": task.fence})


if __name__ == "__main__":
    with troupe.connect(sys.argv[1], session_timeout=4, wait_for_server=True) as client:
        client.worker(jobs=["deliver"], slots=8, name_prefix=sys.argv[2],
                      labels=sys.argv[3:])(deliver).run()
