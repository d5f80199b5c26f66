"""The base class of tests that import generated ZooKeeper files."""

import json
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from . import servers, wire
from .zookeeper_files import read_tree


def contents(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


class ImportCase(unittest.TestCase):

    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.source, self.target = self.home / "zookeeper", self.home / "troupe"

    def clear(self):
        for folder in self.home.iterdir():
            shutil.rmtree(folder)

    def troupe(self, *words):
        return subprocess.run([servers.troupe_program(), *map(str, words)], capture_output=True,
                              text=True, timeout=30, check=False)

    def run_import(self, *flags):
        return self.troupe("import", self.source, "--data-dir", self.target, "--json", *flags)

    def imported(self, *flags):
        done = self.run_import(*flags)
        self.assertEqual(done.returncode, 0, done.stderr)
        return {**json.loads(done.stdout), "stderr": done.stderr}

    def refusal(self, *flags):
        done = self.run_import(*flags)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertFalse(self.target.exists())
        return done.stderr

    def server(self, options=None):
        server = servers.Troupe(servers.troupe_config("single.yaml"), data_dir=self.target,
                                options={"tree.reap_interval": "1h", **(options or {})})
        self.addCleanup(server.remove)
        self.addCleanup(server.stop)
        return server

    def served_tree(self, options=None):
        with self.server(options) as server:
            return read_tree(wire.Wire.open(server.address))

    def newest(self, prefix):
        return max((self.source / "version-2").glob(f"{prefix}.*"),
                   key=lambda path: int(path.name.split(".")[1], 16))

    def importing_server(self, options=None):
        return self.server({"node.zookeeper_data_dir": self.source, **(options or {})})

    def start_error(self):
        with self.assertRaises(servers.ServerError) as refused:
            self.importing_server().start()
        return str(refused.exception)
