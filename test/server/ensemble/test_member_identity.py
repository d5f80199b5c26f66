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

SUPER_USER = [f"native.super_digest={servers.SUPER_DIGEST}"]
SETTINGS = [*SUPER_USER, f"http.admins=digest:{servers.SUPER_DIGEST}", "broadcast.reconfig=true"]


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

    def clone(self, real, number):
        """Returns a stopped ensemble whose member `number` knows the other members of `real`."""
        return self.stopped_ensemble([*SUPER_USER, *(
            "peers.members.{}={}:{}".format(other, *real.peers[other])
            for other in real.ports if other != number)])

    def assert_refused(self, real, copy, number):
        other = number % 3 + 1
        lost = real.facts(number, "peers")["links_lost"]
        copy.start(number)
        self.assertIn(f"another server with the id {number} is running",
                      self.wait_for_log(copy, number, "error duplicate_id"))
        found = wait_for_members(real, other, "duplicate_id", {number})[0]
        self.assertEqual(found["severity"], "critical")
        self.assertIn("connected from 127.0.0.1", found["message"])
        self.assertIn(f"with the id {number} is running", copy.http(number).get("/health")[2])
        self.create(real.address(number), range(3, 6))
        self.assertEqual(real.facts(number, "peers")["links_lost"], lost)
        self.assert_never_served(copy, number)

    def test_a_copy_of_a_running_member_stays_out_even_while_that_member_restarts(self):
        real = self.ensemble(SUPER_USER)
        self.create(real.address(3), range(3))
        real.end(3, signal.SIGTERM)
        copy = self.clone(real, 3)
        shutil.copytree(self.directory(real, 3), self.directory(copy, 3))
        real.start_all()
        self.assertEqual(findings(real, 1, "duplicate_id"), [], "a restart is no duplicate")
        self.assert_refused(real, copy, 3)
        real.end(3)
        real.start_all()
        self.assertEqual(self.created(real.address(3)), list(range(6)))
        self.assert_never_served(copy, 3)
        copy.end(3)
        wait_for_members(real, 1, "duplicate_id", set())

    def test_an_empty_server_with_the_lowest_id_stays_out(self):
        real = self.ensemble(SUPER_USER)
        self.assert_refused(real, self.clone(real, 1), 1)

    def test_a_server_at_a_new_address_replaces_a_member_that_does_not_answer(self):
        real = self.ensemble([*SUPER_USER, "peers.silence=5m"])
        self.create(real.address(3), range(3))
        real.wait_until_durable()
        real.send(3, signal.SIGSTOP)  # Its connections stay open.
        real.wait(1, 2)
        moved = self.clone(real, 3)
        moved.start(3)
        wait_until(lambda: moved.mode(3), "the new server to serve", 30)
        self.create(moved.address(3), range(3, 6))

        # The replaced process lacks writes that were acknowledged in its name.
        moved.end(3)
        real.send(3, signal.SIGCONT)
        for asked in (1, 3):
            found = wait_for_members(real, asked, "duplicate_id", {3})[0]
        self.assertIn("start it with an empty one", found["advice"])
        self.empty(real, 3)
        real.start_all()
        wait_for_members(real, 1, "duplicate_id", set())
        self.assertEqual(self.created(real.address(3)), list(range(6)))


if __name__ == "__main__":
    main()
