#!/usr/bin/python3
"""A command while its name server is silent."""

import pathlib
import socket
import subprocess
import tempfile
import unittest

from support import isolation
from support.case import main
from support.secure import run_troupe


class NameOutage(unittest.TestCase):

    def test_a_cancelled_lookup_prints_no_exception(self):
        settings = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "resolv.conf")
        settings.write_text("nameserver 127.0.0.1\noptions timeout:1 attempts:1\n")
        try:
            isolation.enter_network_namespace()
            isolation.enter_mount_namespace()
            subprocess.run(["mount", "--bind", settings, "/etc/resolv.conf"], check=True)
        except (OSError, subprocess.CalledProcessError) as error:
            self.skipTest(f"cannot create the namespaces: {error}")
        self.enterContext(socket.socket(type=socket.SOCK_DGRAM)).bind(("127.0.0.1", 53))
        done = run_troupe("--server", "a.test:2190,b.test:2190,c.test:2190", "--timeout", "1500ms",
                          "ls", "/", code=None)
        self.assertIn("no session", done.stderr)
        self.assertNotIn("kj/", done.stderr)


if __name__ == "__main__":
    main()
