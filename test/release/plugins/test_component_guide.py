#!/usr/bin/python3
"""Builds the manual's example component as a plugin, and runs it in a server that crashes.

Usage: test_component_guide.py BUILD
"""

import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

from support import servers, wire
from support.case import main

GUIDES = servers.ROOT / "docs" / "extend"
BUILD = sys.argv.pop(1)


def first_block(page, language):
    return re.search(rf"^```{language}\n(.*?)^```$", (GUIDES / page).read_text(), re.S | re.M)[1]


class Presence(unittest.TestCase):

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        prefix = self.folder / "prefix"
        source = first_block("components.md", "cpp").partition("\n")[2]
        source += first_block("writing-a-plugin.md", "cpp")
        (self.folder / "presence.cpp").write_text("#include <troupe/sdk/plugin.hpp>\n" + source)
        (self.folder / "CMakeLists.txt").write_text(first_block("writing-a-plugin.md", "cmake"))
        for words in (["--install", BUILD, "--prefix", prefix],
                      ["-S", ".", "-B", "build", f"-DCMAKE_PREFIX_PATH={prefix}"],
                      ["--build", "build"], ["--install", "build", "--prefix", prefix]):
            subprocess.run(["cmake", *words], cwd=self.folder, check=True,
                           stdout=subprocess.DEVNULL)
        config = self.folder / "server.yaml"
        config.write_text(
            "troupe: 1\nnode: { id: 1, data_dir: data }\nplugins: [ presence ]\ncomponents:\n"
            "  log: { type: storage.wal }\n  tree: { type: tree.znode }\n"
            "  broadcast: { type: broadcast.local }\n  sessions: { type: session.replicated }\n"
            "  clients: { type: gateway.zookeeper }\n" + first_block("components.md", "yaml"))
        self.server = self.enterContext(servers.Troupe(config, program=prefix / "bin" / "troupe"))

    def owner(self):
        """Returns the session that owns the example's znode, or None."""
        self.server.check_alive()
        client = wire.Wire.open(self.server.address)
        found = client.call(wire.exists("/here")).value
        client.drop()
        return found and found["stat"].ephemeral_owner

    def test_the_znode_returns_after_a_crash(self):
        crashed = servers.wait_until(self.owner, "the znode")
        self.server.kill9()
        self.server.start()
        servers.wait_until(lambda: self.owner() not in (None, crashed), "the new session's znode",
                           timeout_s=60.0, poll_s=0.5)
        self.assertNotIn(" error ", self.server.log())


if __name__ == "__main__":
    main()
