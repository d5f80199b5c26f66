#!/usr/bin/python3
"""A debugger sets a breakpoint by changing a read-only page, which the server must keep."""

import os
import pathlib
import socket
import subprocess
import tempfile
import unittest

from support import servers
from support.case import main

DEADLINE_S = 60
DEPLOYMENT = "{ troupe: 1, node: { id: 1, data_dir: d }, components: { s: { type: storage.wal } } }"
ELF_PADDING = 15  # The offset of an unused byte in the header of a library.


class Debugging(unittest.TestCase):

    def test_a_patched_library_page_survives_the_start(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        os.mkfifo(folder / "deployment")
        manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        manager.bind(str(folder / "notify"))
        manager.settimeout(DEADLINE_S)
        server = self.enterContext(subprocess.Popen(
            [servers.troupe_program(), "run", "deployment"], cwd=folder,
            env={**os.environ, "NOTIFY_SOCKET": str(folder / "notify")}))
        self.addCleanup(server.kill)
        # The server waits for its file, with its libraries loaded.
        with open(folder / "deployment", "w", encoding="utf-8") as deployment:
            maps = pathlib.Path(f"/proc/{server.pid}/maps").read_text().splitlines()
            library = next(line for line in maps if "/libtroupe.so" in line)
            address = int(library.split("-")[0], 16) + ELF_PADDING
            memory = self.enterContext(open(f"/proc/{server.pid}/mem", "r+b", buffering=0))
            os.pwrite(memory.fileno(), b"\xcc", address)
            deployment.write(DEPLOYMENT)
        while b"READY=1" not in manager.recv(4096):
            pass
        self.assertEqual(os.pread(memory.fileno(), 1, address), b"\xcc")


if __name__ == "__main__":
    main()
