#!/usr/bin/python3
"""Deployment files that lack new voters, and a second server with a member's id."""

import json
import re
import shutil
import signal
import subprocess

from support import servers
from support.case import main
from support.ensemble import Ensemble
from support.restores import HistoryCase
from support.servers import wait_until

SETTINGS = [f"native.super_digest={servers.SUPER_DIGEST}",
            f"http.admins=digest:{servers.SUPER_DIGEST}", "broadcast.reconfig=true"]


def as_admin(ensemble, number):
    return ["--server", f"127.0.0.1:{ensemble.native_ports[number]}",
            "--auth", f"digest:{servers.SUPER_LOGIN}"]


def findings(ensemble, number, name):
    done = subprocess.run([servers.troupe_program(), *as_admin(ensemble, number), "--json",
                           "doctor"], capture_output=True, timeout=60, check=False)
    return [found for found in json.loads(done.stdout)["findings"] if found["name"] == name]


def wait_for_members(ensemble, number, name, members):
    """Waits until the findings with this name concern exactly these members."""
    def matches():
        found = findings(ensemble, number, name)
        return {member for one in found for member in one["members"]} == members and [found]
    return wait_until(matches, f"{name} for {members}", 60, 0.1)[0]


class OutdatedFiles(HistoryCase):

    def setUp(self):
        """Grows from three voters to five. Only the file of servers 4 and 5 lists all five."""
        self.five = Ensemble("ensemble-5.yaml", SETTINGS)
        self.addCleanup(self.five.remove)
        self.current = self.five.files[4].read_text()
        for number in (1, 2, 3):
            self.five.files[number] = self.five.files[4].with_name(f"old-{number}.yaml")
            self.five.files[number].write_text(re.sub(r"(?m)^      [45]: .*\n", "", self.current))
            self.five.start(number)
        self.five.wait()
        for number in (4, 5):
            self.troupe(*as_admin(self.five, 1), "member", "add", number,
                        "{}:{}".format(*self.five.peers[number]))
            self.five.start(number)
            self.troupe(*as_admin(self.five, 1), "member", "promote", number)
        self.create(self.five.address(1), range(3))

    def test_a_finding_names_each_old_file_until_it_is_reloaded(self):
        wait_until(lambda: [found["members"] for found in findings(self.five, 4, "members_outdated")
                            if "(4, 5)" in found["message"]] == [[1, 2, 3]], "the finding")
        self.five.files[2].write_text(self.current)
        self.troupe(*as_admin(self.five, 2), "reload")
        wait_for_members(self.five, 4, "members_outdated", {1, 3})

    def test_empty_members_begin_no_second_ensemble(self):
        for number in (1, 2, 3):
            self.empty(self.five, number)
        offsets = {number: len(self.five.log_path(number).read_text()) for number in (1, 2, 3)}
        for number in (1, 2, 3):
            self.five.start(number)
            self.alarm(self.five, number, "observer or unlisted server")
        for number in (1, 2, 3):
            self.assert_never_served(self.five, number, offsets[number])
        # As the alarm says, this begins a new ensemble on purpose.
        self.five.end(4)
        self.five.end(5)
        self.five.wait()

    def test_one_empty_member_rejoins_with_its_old_file(self):
        self.empty(self.five, 1)
        self.five.start_all()
        self.assertEqual(self.created(self.five.address(1)), [0, 1, 2])


class Clone(HistoryCase):

    def test_a_finding_names_the_id_until_the_real_member_is_replaced(self):
        real = self.ensemble(SETTINGS)
        self.create(real.address(3), range(3))
        real.end(3, signal.SIGTERM)
        copy = self.stopped_ensemble([*SETTINGS, *(
            "peers.members.{}={}:{}".format(number, *real.peers[number]) for number in (1, 2))])
        shutil.copytree(self.directory(real, 3), self.directory(copy, 3))
        real.start_all()
        self.assertEqual(findings(real, 1, "duplicate_id"), [], "a restart is no duplicate")

        copy.start(3)
        found = wait_for_members(real, 1, "duplicate_id", {3})[0]
        self.assertEqual(found["severity"], "critical")
        self.assertIn("connected from 127.0.0.1", found["message"])
        self.assertIn("start it with an empty one", found["advice"])
        wait_until(lambda: copy.mode(3), "the clone to serve")
        self.create(copy.address(3), range(3, 6))

        copy.end(3)
        for asked in (1, 3):
            wait_for_members(real, asked, "duplicate_id", {3})
        self.empty(real, 3)
        real.start_all()
        wait_for_members(real, 1, "duplicate_id", set())
        self.assertEqual(self.created(real.address(3)), list(range(6)))


if __name__ == "__main__":
    main()
