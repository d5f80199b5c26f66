"""Usage: quiet_client.py SERVERS. Takes a lock 100 times a second, until its input ends.

It prints the start and the end of each cycle, in seconds of the monotonic clock.
"""

import select
import sys
import time

from support.python_package import troupe

if __name__ == "__main__":
    with troupe.connect(sys.argv[1], timeout=60, session_timeout=40) as client:
        while not select.select([sys.stdin], [], [], 0.01)[0]:
            start = time.monotonic()
            with client.lock("quiet"):
                pass
            print(start, time.monotonic(), flush=True)
