#!/usr/bin/python3
"""Takes turns on a lock with the package `troupe`.

Usage: python_turns.py URLS PATH mutex NAME STORE_PORT TURNS
"""

import socket
import sys

import troupe


def main(urls: str, path: str, kind: str, name: str, store_port: str, turns: str) -> None:
    with (troupe.connect(urls) as client,
          socket.create_connection(("127.0.0.1", int(store_port))) as link,
          link.makefile("rw") as store):
        for _ in range(int(turns)):
            try:
                with client.lock(path) as held:
                    for part in ("begin", "end"):
                        print(part, kind, held.token, name, file=store, flush=True)
                        if store.readline() != "ok\n":
                            break
            except (troupe.LockLost, troupe.SessionExpired) as error:
                print(f"{name}: {error}", file=sys.stderr)


if __name__ == "__main__":
    main(*sys.argv[1:])
