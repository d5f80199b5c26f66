#!/usr/bin/python3
"""Accidents with the data directory of a running server."""

import os
import re
import shutil

from support.accidents import AccidentCase
from support.case import main
from support.servers import wait_until

SEGMENT = "log/0000000000000001.log"


def remove(directory):
    shutil.rmtree(directory)


def remove_log(directory):
    shutil.rmtree(directory / "log")


def move(directory):
    directory.rename(directory.with_name("moved"))


def replace_with_a_copy(directory):
    """Swaps a symbolic link, so that the path is never missing."""
    shutil.copytree(directory, directory.with_name("copy"))
    directory.with_name("link").symlink_to("copy")
    directory.with_name("link").replace(directory)


def empty_the_segment(directory):
    os.truncate(directory / SEGMENT, 0)


class DirectoryInUse(AccidentCase):

    def test_a_server_stops_when_it_loses_its_files(self):
        for accident in (remove, remove_log, move, replace_with_a_copy, empty_the_segment):
            with self.subTest(accident.__name__):
                server = self.single()
                if accident is replace_with_a_copy:
                    server.data_dir.with_name("original").mkdir()
                    server.data_dir.symlink_to("original")
                server.start()
                self.create(server.address, range(3))
                accident(server.data_dir)
                wait_until(lambda: not server.running(), "the server to stop", 10.0)
                self.assertEqual(server.stop(), 1)
                # The clean-up after the start may notice the loss before the periodic check does.
                path = re.escape(str(server.data_dir))
                self.assertRegex(server.log_tail(1), f"the data directory ({path} was changed|"
                                                     f"cannot be read: cannot (list|open) {path})")

    def test_a_second_server_is_refused_without_the_lock_file(self):
        first = self.single().start()
        self.create(first.address, range(3))
        (first.data_dir / "lock").unlink()
        second = self.single(data_dir=first.data_dir)
        self.assertIn("another server uses the data directory", self.refusal(second))
        self.create(first.address, range(3, 6))
        first.kill9()
        second.start()
        self.assertEqual(self.created(second.address), list(range(6)))


if __name__ == "__main__":
    main()
